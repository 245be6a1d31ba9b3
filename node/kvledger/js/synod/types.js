// The types that users of the module meet.

/**
 * @typedef {Uint8Array<ArrayBuffer>} Bytes
 * @typedef {bigint | number | string} Integer A number must be a safe integer, and text decimal.
 * @typedef {{name: string, type: string, int_key?: number, omit?: string,
 *   flag?: string, help?: string, default?: string, own_text?: boolean}} Field
 * @typedef {{kind: string, bits?: number, duration?: boolean, length?: number, key?: string, elem?: string, fields?: Field[]}} Type
 * @typedef {Record<string, Type>} Types
 * @typedef {{genesis: string, version: number, rules: number, default_fee: Integer, types: Types, checksum_addresses?: boolean,
 *   actions: {name: string, help?: string, type: string}[],
 *   table_types?: {name: string, key: string, value: string, other_values?: string[], of_other_version?: boolean}[],
 *   views?: {name: string, args: string, answer: string, versions: number[]}[]}} Schema
 * @typedef {{prefix?: object, from?: unknown, backward?: boolean}} Span prefix has the first fields of a key, and from is a whole key.
 * @typedef {{address: string, sign(message: Bytes): Promise<Uint8Array>}} Key
 * @typedef {Record<string, unknown>} Args The fields of an action, by their names in the schema.
 * @typedef {{fee?: Integer, budget?: Integer, expires?: Integer | Date | {epochMilliseconds: number}}} Terms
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

/**
 * @typedef {{kind?: string, value?: string}} HistoryFilter The kind of any event, and the sender or any value of any event.
 * @typedef {{cursor: string, height: number, time: string, tx?: string, action?: string, from?: string, receipt: Receipt}} HistoryItem
 * @typedef {{items: HistoryItem[], next?: string, since: number, height: number, latest: string, truncated?: number[]}} HistoryPage
 * @typedef {{cursor: string, height: number, item?: HistoryItem, truncated: boolean}} HistoryProgress
 */

export {};
