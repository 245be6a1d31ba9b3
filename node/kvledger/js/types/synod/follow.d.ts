import type { Block } from "./types.js";
import type { Connection } from "./connection.js";
/**
 * Yields each final block from a height on. prev and prevTime are those of the block before, if they are known.
 * @param {Connection} node @param {number} from @param {{prev?: string, prevTime?: string, signal?: AbortSignal}} options
 * @returns {AsyncGenerator<Block, void>}
 */
export declare function follow(node: Connection, from: number, { prev, prevTime, signal }: {
    prev?: string;
    prevTime?: string;
    signal?: AbortSignal;
}): AsyncGenerator<Block, void>;
