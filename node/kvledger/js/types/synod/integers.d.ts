/** @param {any} value @param {string} path */
export declare function checkedInteger(value: any, path: string, kind?: string, bits?: number): bigint;
/**
 * Like JSON.parse, but an integer that a number cannot hold exactly becomes a bigint, or
 * whatever large makes of its digits.
 * @param {string} text @param {(digits: string) => unknown} large @returns {any}
 */
export declare function parseJSON(text: string, large?: (digits: string) => unknown): any;
