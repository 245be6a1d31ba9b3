/** @param {unknown} value */
export function utf8(value: unknown, path?: string): string;
/** @param {unknown} value @param {string} path @param {number} [length] */
export function checkedBytes(value: unknown, path: string, length?: number): string;
export function toHex(bytes: Uint8Array): string;
export function fromHex(hex: string): Uint8Array<ArrayBuffer>;
export function bigEndian(n: bigint | number, bytes: number): string;
export function sha256(hex: string): Promise<string>;
