/**
 * Returns an address of either form in lower-case hexadecimal. Errors begin with path.
 * @param {unknown} address @returns {string}
 */
export declare function toHexAddress(address: unknown, path?: string): string;
/**
 * Returns an address of either form with its checksum, as people should see it.
 * @param {string | Uint8Array} address @returns {string}
 */
export declare const toChecksumAddress: (address: string | Uint8Array) => string;
/** Returns an address with a checksum in hexadecimal, and any other text as it is. @param {string} text */
export declare function hexIfAddress(text: string): string;
