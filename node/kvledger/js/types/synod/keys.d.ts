import type { Types } from "./types.js";
/**
 * The inverse of encodeKey. A string that is not UTF-8 becomes a Uint8Array.
 * @param {Types} types @param {string} name @param {string} hex @returns {any}
 */
export declare function decodeKey(types: Types, name: string, hex: string): any;
/**
 * Encodes the first fields of a struct, or the first elements of a list. rest completes the key, as queries want it.
 * @param {Types} types @param {string} name @param {any} prefix
 */
export declare function encodePrefix(types: Types, name: string, prefix: any): {
    fields: number;
    given: string;
    rest: string;
};
