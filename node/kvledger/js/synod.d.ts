/**
 * Like JSON.parse, but an integer that a number cannot hold exactly becomes a bigint, or
 * whatever large makes of its digits.
 * @param {string} text @param {(digits: string) => unknown} large @returns {any}
 */
export function parseJSON(text: string, large?: (digits: string) => unknown): any;
/**
 * Returns the CBOR of a value of the named type, in hexadecimal. Errors begin with path.
 * @param {Types} types @param {string} name @param {any} value @returns {string}
 */
export function encodeValue(types: Types, name: string, value: any, path?: string): string;
/**
 * The inverse of encodeValue. Integers and times become bigints, and bytes hexadecimal text.
 * @param {Types} types @param {string} name @param {string} hex @returns {any}
 */
export function decodeValue(types: Types, name: string, hex: string): any;
/**
 * Returns a table's key in hexadecimal, as queries take it.
 * @param {Types} types @param {string} name @param {any} value @returns {string}
 */
export function encodeKey(types: Types, name: string, value: any, path?: string): string;
/**
 * Returns the key of a 32-byte seed, such as the text of an unencrypted key file.
 * @param {string | Uint8Array} seed @returns {Promise<Key>}
 */
export function keyFromSeed(seed: string | Uint8Array): Promise<Key>;
/**
 * Signs without a node, and returns the transaction and its ID in hexadecimal.
 * @param {Schema} schema @param {Key} key @param {string} action @param {Args} args
 * @param {Terms & {nonce: Integer}} terms
 */
export function signTransaction(schema: Schema, key: Key, action: string, args: Args, terms: Terms & {
    nonce: Integer;
}): Promise<{
    tx: string;
    hash: string;
}>;
/** @typedef {Awaited<ReturnType<typeof connect>>} Client */
/**
 * Returns a client of the node at url, on either of its ports. It fails at once if the node is down.
 * @param {string | URL} url @param {Options} options
 */
export function connect(url: string | URL, options?: Options): Promise<{
    /** Returns the schema of the version in force. */
    schema: () => Promise<Schema>;
    /**
     * Sends an action and waits until it is final. All calls with one key and id are one payment.
     * Without an id, a call continues an equal one that has ended as "pending" or was interrupted.
     * @param {Key} key @param {string} action @param {Args} args
     * @param {SendOptions} terms @returns {Promise<Outcome>}
     */
    send(key: Key, action: string, args: Args, terms?: SendOptions): Promise<Outcome>;
    /**
     * Runs an action on the newest state without signing or sending it. A failure is in the receipt.
     * @param {{address: string}} key @param {string} action @param {Args} args @param {Terms} terms
     * @returns {Promise<{height: number, receipt: Receipt, work: number, space: number}>}
     */
    simulate(key: {
        address: string;
    }, action: string, args: Args, terms?: Terms): Promise<{
        height: number;
        receipt: Receipt;
        work: number;
        space: number;
    }>;
    /** Returns a balance in the newest state, which may not be final. @param {string} address */
    balance(address: string): Promise<bigint>;
    /**
     * Returns a table's entry in the newest state, or undefined. Without a key, table is any query
     * of the formats page, and the result is its JSON.
     * @param {string} table @param {unknown} [key] @returns {Promise<any>}
     */
    query(table: string, key?: unknown, ...args: any[]): Promise<any>;
    /**
     * Yields each final block from a height on, and waits for more. It throws rather than skip one.
     * @param {number} from @param {{prev?: string, signal?: AbortSignal}} options prev is the hash of the block before.
     * @returns {AsyncGenerator<Block, void>}
     */
    blocks(from?: number, { prev, signal }?: {
        prev?: string;
        signal?: AbortSignal;
    }): AsyncGenerator<Block, void>;
}>;
/**
 * @typedef {Uint8Array<ArrayBuffer>} Bytes
 * @typedef {bigint | number | string} Integer A number must be a safe integer, and text decimal.
 * @typedef {{name: string, type: string, int_key?: number, omit?: string,
 *   flag?: string, help?: string, default?: string}} Field
 * @typedef {{kind: string, bits?: number, length?: number, key?: string, elem?: string, fields?: Field[]}} Type
 * @typedef {Record<string, Type>} Types
 * @typedef {{genesis: string, version: number, rules: number, default_fee: Integer, types: Types,
 *   actions: {name: string, help?: string, type: string}[],
 *   table_types?: {name: string, key: string, value: string}[]}} Schema
 * @typedef {{address: string, sign(message: Bytes): Promise<Uint8Array>}} Key
 * @typedef {Record<string, unknown>} Args The fields of an action, by their names in the schema.
 * @typedef {{fee?: Integer, budget?: Integer, expires?: Integer}} Terms
 * @typedef {{kind: string, values?: string[], hex?: string[]}} LedgerEvent
 * @typedef {{failure?: string, reason?: string, events?: LedgerEvent[]}} Receipt
 * @typedef {{hash: string, height: number, receipt: Receipt}} Outcome
 * @typedef {{hash: string, stage: string, block?: {height: number}, final?: boolean,
 *   receipt?: Receipt, reason?: string}} TxStatus
 * @typedef {Terms & {id?: string, signal?: AbortSignal, onStatus?(status: TxStatus): void}} SendOptions
 * @typedef {{hash: string, action: string, from?: string, nonce?: bigint, fee?: bigint,
 *   tx_receipt: Receipt, [flag: string]: unknown}} Transfer
 * @typedef {{height: number, hash: string, prev: string, time: string,
 *   events: LedgerEvent[], transfers: Transfer[]}} Block
 * @typedef {{getItem(name: string): string | null | undefined | Promise<string | null | undefined>,
 *   setItem(name: string, value: string): unknown, removeItem(name: string): unknown}} Journal
 * @typedef {{genesis?: string, journal?: Journal, timeout?: number, poll?: number, fetch?: typeof fetch}} Options
 */
/** After the code "pending", a payment may have run or may still run. The README lists all codes. */
export class SynodError extends Error {
    /**
     * @param {"invalid" | "refused" | "failed" | "pending" | "gap" | "unavailable"} code
     * @param {string} message
     * @param {{cause?: unknown, status?: number, outcome?: Outcome}} details
     */
    constructor(code: "invalid" | "refused" | "failed" | "pending" | "gap" | "unavailable", message: string, details?: {
        cause?: unknown;
        status?: number;
        outcome?: Outcome;
    });
    code: "invalid" | "refused" | "failed" | "pending" | "gap" | "unavailable";
    status: number | undefined;
    outcome: Outcome | undefined;
}
export function toHex(bytes: Uint8Array): string;
export function fromHex(hex: string): Uint8Array<ArrayBuffer>;
export type Client = Awaited<ReturnType<typeof connect>>;
export type Bytes = Uint8Array<ArrayBuffer>;
/**
 * A number must be a safe integer, and text decimal.
 */
export type Integer = bigint | number | string;
export type Field = {
    name: string;
    type: string;
    int_key?: number;
    omit?: string;
    flag?: string;
    help?: string;
    default?: string;
};
export type Type = {
    kind: string;
    bits?: number;
    length?: number;
    key?: string;
    elem?: string;
    fields?: Field[];
};
export type Types = Record<string, Type>;
export type Schema = {
    genesis: string;
    version: number;
    rules: number;
    default_fee: Integer;
    types: Types;
    actions: {
        name: string;
        help?: string;
        type: string;
    }[];
    table_types?: {
        name: string;
        key: string;
        value: string;
    }[];
};
export type Key = {
    address: string;
    sign(message: Bytes): Promise<Uint8Array>;
};
/**
 * The fields of an action, by their names in the schema.
 */
export type Args = Record<string, unknown>;
export type Terms = {
    fee?: Integer;
    budget?: Integer;
    expires?: Integer;
};
export type LedgerEvent = {
    kind: string;
    values?: string[];
    hex?: string[];
};
export type Receipt = {
    failure?: string;
    reason?: string;
    events?: LedgerEvent[];
};
export type Outcome = {
    hash: string;
    height: number;
    receipt: Receipt;
};
export type TxStatus = {
    hash: string;
    stage: string;
    block?: {
        height: number;
    };
    final?: boolean;
    receipt?: Receipt;
    reason?: string;
};
export type SendOptions = Terms & {
    id?: string;
    signal?: AbortSignal;
    onStatus?(status: TxStatus): void;
};
export type Transfer = {
    hash: string;
    action: string;
    from?: string;
    nonce?: bigint;
    fee?: bigint;
    tx_receipt: Receipt;
    [flag: string]: unknown;
};
export type Block = {
    height: number;
    hash: string;
    prev: string;
    time: string;
    events: LedgerEvent[];
    transfers: Transfer[];
};
export type Journal = {
    getItem(name: string): string | null | undefined | Promise<string | null | undefined>;
    setItem(name: string, value: string): unknown;
    removeItem(name: string): unknown;
};
export type Options = {
    genesis?: string;
    journal?: Journal;
    timeout?: number;
    poll?: number;
    fetch?: typeof fetch;
};
