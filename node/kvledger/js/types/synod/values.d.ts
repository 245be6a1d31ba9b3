import type { Types } from "./types.js";
/**
 * Returns the CBOR of a value of the named type, in hexadecimal. Errors begin with path.
 * @param {Types} types @param {string} name @param {any} value @returns {string}
 */
export declare function encodeValue(types: Types, name: string, value: any, path?: string): string;
/**
 * The inverse of encodeValue. Integers and times become bigints, and bytes hexadecimal text.
 * @param {Types} types @param {string} name @param {string} hex @returns {any}
 */
export declare function decodeValue(types: Types, name: string, hex: string): any;
/**
 * Decodes by the first of the named types that explains every byte, or else by the first.
 * @param {Types} types @param {string[]} names @param {string} hex
 */
export declare function decodeOneOf(types: Types, names: string[], hex: string): any;
/** Reports whether a type writes a value with exactly these bytes. @param {Types} types @param {string} name @param {string} hex */
export declare function hasType(types: Types, name: string, hex: string): boolean;
/**
 * Returns a table's key in hexadecimal, as queries take it.
 * @param {Types} types @param {string} name @param {any} value @returns {string}
 */
export declare function encodeKey(types: Types, name: string, value: any, path?: string): string;
