// Named locks.

/** For each lock in use, the end of its queue. @type {Map<string, Promise<unknown>>} */
const queues = new Map();

/**
 * Runs the tasks of one name in turn: in a browser, across all tabs. The signal ends the wait.
 * @template T @param {string} name @param {AbortSignal | undefined} signal @param {() => Promise<T>} task
 * @returns {Promise<T>}
 */
export async function locked(name, signal, task) {
  if (globalThis.navigator?.locks) return navigator.locks.request(name, { signal }, task);
  signal?.throwIfAborted();
  return new Promise((resolve, reject) => {
    const abort = () => reject(signal?.reason);
    signal?.addEventListener("abort", abort);
    const turn = Promise.resolve(queues.get(name)).then(async () => {
      signal?.removeEventListener("abort", abort);
      if (!signal?.aborted) await task().then(resolve, reject);
      if (queues.get(name) === turn) queues.delete(name);
    });
    queues.set(name, turn);
  });
}
