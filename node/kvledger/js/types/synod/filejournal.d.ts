import type { Journal } from "./types.js";
/**
 * Returns a journal with a file for each item, in a directory that it creates. A crash leaves an item's old or
 * new value. One process at a time may use it. If two begin a payment with one id, the second fails.
 * @param {string} directory @returns {Journal}
 */
export declare function fileJournal(directory: string): Journal;
