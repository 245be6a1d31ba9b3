export declare const Major: {
    uint: number;
    negative: number;
    bytes: number;
    text: number;
    array: number;
    map: number;
    tag: number;
};
export declare const Simple: {
    false: string;
    true: string;
    null: string;
};
/** Returns the shortest header of a CBOR item. @param {number} major @param {bigint | number} n */
export declare function header(major: number, n: bigint | number): string;
/** @param {string} hex */
export declare const cborString: (hex: string, major?: number) => string;
/** @param {string[]} items */
export declare const cborArray: (items: string[]) => string;
/** @param {string[][]} pairs */
export declare const cborMap: (pairs: string[][]) => string;
/** @param {bigint} n */
export declare function cborInteger(n: bigint): string;
/** @param {number} x */
export declare function cborFloat(x: number): string;
/** @param {string} hex The two, four or eight bytes of a float. */
export declare function readFloat(hex: string): number;
/**
 * Splits the first CBOR item of hex into its header's number n, a string's payload, and its children.
 * @param {string} hex
 * @returns {{major: number, n: bigint, payload: string, children: string[], encoded: string}}
 */
export declare function readItem(hex: string): {
    major: number;
    n: bigint;
    payload: string;
    children: string[];
    encoded: string;
};
