/** Returns the shortest header of a CBOR item. @param {number} major @param {bigint | number} n */
export function header(major: number, n: bigint | number): string;
/** @param {bigint} n */
export function cborInteger(n: bigint): string;
/** @param {number} x */
export function cborFloat(x: number): string;
/** @param {string} hex The two, four or eight bytes of a float. */
export function readFloat(hex: string): number;
/**
 * Splits the first CBOR item of hex into its header's number n, a string's payload, and its children.
 * @param {string} hex
 * @returns {{major: number, n: bigint, payload: string, children: string[], encoded: string}}
 */
export function readItem(hex: string): {
    major: number;
    n: bigint;
    payload: string;
    children: string[];
    encoded: string;
};
export namespace Major {
    let uint: number;
    let negative: number;
    let bytes: number;
    let text: number;
    let array: number;
    let map: number;
    let tag: number;
}
export namespace Simple {
    let _false: string;
    export { _false as false };
    let _true: string;
    export { _true as true };
    let _null: string;
    export { _null as null };
}
export function cborString(hex: string, major?: number): string;
export function cborArray(items: string[]): string;
export function cborMap(pairs: string[][]): string;
