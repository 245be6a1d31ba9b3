/**
 * Runs the tasks of one name in turn: in a browser, across all tabs. The signal ends the wait.
 * @template T @param {string} name @param {AbortSignal | undefined} signal @param {() => Promise<T>} task
 * @returns {Promise<T>}
 */
export declare function locked<T>(name: string, signal: AbortSignal | undefined, task: () => Promise<T>): Promise<T>;
