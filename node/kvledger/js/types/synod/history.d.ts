import type { HistoryFilter, HistoryItem, HistoryPage, HistoryProgress } from "./types.js";
import type { Connection } from "./connection.js";
/**
 * @param {Connection} node @param {HistoryFilter & {before?: string, signal?: AbortSignal}} options
 * @returns {Promise<HistoryPage>}
 */
export declare function readHistory(node: Connection, { signal, ...parameters }: HistoryFilter & {
    before?: string;
    signal?: AbortSignal;
}): Promise<HistoryPage>;
/**
 * Yields each item once.
 * @param {Connection} node @param {HistoryFilter & {after?: string, signal?: AbortSignal}} options
 * @returns {AsyncGenerator<HistoryItem, void>}
 */
export declare function followHistory(node: Connection, options: HistoryFilter & {
    after?: string;
    signal?: AbortSignal;
}): AsyncGenerator<HistoryItem, void>;
/**
 * Yields each event that moves the cursor, over as many connections as that takes. EventSource would not do,
 * since it gives up for good at the status 503 of a node that is starting.
 * @param {Connection} node @param {HistoryFilter & {after?: string, signal?: AbortSignal}} options
 * @returns {AsyncGenerator<HistoryProgress, void>}
 */
export declare function followProgress(node: Connection, { signal, after, ...filter }: HistoryFilter & {
    after?: string;
    signal?: AbortSignal;
}): AsyncGenerator<HistoryProgress, void>;
