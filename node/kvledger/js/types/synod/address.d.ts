/**
 * Returns an address of either form in lower-case hexadecimal. Errors begin with path.
 * @param {unknown} address @returns {string}
 */
export function toHexAddress(address: unknown, path?: string): string;
/** Returns an address with a checksum in hexadecimal, and any other text as it is. @param {string} text */
export function hexIfAddress(text: string): string;
export function toChecksumAddress(address: string | Uint8Array): string;
