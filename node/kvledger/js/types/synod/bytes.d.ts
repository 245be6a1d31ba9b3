/** @param {Uint8Array} bytes */
export declare const toHex: (bytes: Uint8Array) => string;
/** @param {string} hex */
export declare const fromHex: (hex: string) => Uint8Array<ArrayBuffer>;
/** @param {bigint | number} n @param {number} bytes */
export declare const bigEndian: (n: bigint | number, bytes: number) => string;
/** @param {string} hex */
export declare const sha256: (hex: string) => Promise<string>;
/** @param {unknown} value */
export declare function utf8(value: unknown, path?: string): string;
/** @param {unknown} value @param {string} path @param {number} [length] */
export declare function checkedBytes(value: unknown, path: string, length?: number): string;
