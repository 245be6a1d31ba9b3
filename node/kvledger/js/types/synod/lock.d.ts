/**
 * Waits until the earlier turns of a name in this tab or thread have ended. The signal ends the wait.
 * @param {string} name @param {AbortSignal | undefined} signal
 * @param {number} atOnce So many turns of the name may overlap.
 * @returns {Promise<() => void>} A function that ends the turn, and may be called again.
 */
export declare function takeTurn(name: string, signal: AbortSignal | undefined, atOnce?: number): Promise<() => void>;
/**
 * Runs a task while no other tab or thread runs one of that name. The caller has the name's turn.
 * @template T @param {string} name @param {AbortSignal | undefined} signal @param {() => Promise<T>} task
 * @param {() => void} [onWait] Is called if another tab or thread holds the lock.
 * @returns {Promise<T>}
 */
export declare function withSharedLock<T>(name: string, signal: AbortSignal | undefined, task: () => Promise<T>, onWait?: () => void): Promise<T>;
/**
 * Runs the tasks of one name in turn, across all tabs and threads. The signal ends the wait.
 * @template T @param {string} name @param {AbortSignal | undefined} signal @param {() => Promise<T>} task
 * @returns {Promise<T>}
 */
export declare function locked<T>(name: string, signal: AbortSignal | undefined, task: () => Promise<T>): Promise<T>;
