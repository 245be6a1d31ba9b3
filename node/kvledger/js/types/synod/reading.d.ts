import type { Connection } from "./connection.js";
import type { Args, Span, Types } from "./types.js";
/**
 * Calls a view with a recent schema. If that does not fit, the node may run a new program, so it fetches the schema.
 * @param {Connection} node @param {string} name @param {Args} args @param {number} [height]
 */
export declare function callView(node: Connection, name: string, args: Args, height?: number): Promise<any>;
/** Returns the schema's types, and those of one table. @param {Connection} node @param {string} table */
export declare function describeTable(node: Connection, table: string): Promise<{
    types: Types;
    key: string;
    values: string[];
}>;
/**
 * Yields the entries of one state, which the first page fixes unless height does.
 * @param {Connection} node @param {string} table @param {Span} span @param {number} [height]
 * @returns {AsyncGenerator<{key: any, value: any}, void>}
 */
export declare function listEntries(node: Connection, table: string, span: Span, height?: number): AsyncGenerator<{
    key: any;
    value: any;
}, void>;
