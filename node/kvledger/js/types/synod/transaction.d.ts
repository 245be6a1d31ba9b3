import type { Args, Integer, Key, Schema, Terms } from "./types.js";
/**
 * Returns the key of a 32-byte seed, such as the text of an unencrypted key file.
 * @param {string | Uint8Array} seed @returns {Promise<Key>}
 */
export declare function keyFromSeed(seed: string | Uint8Array): Promise<Key>;
/**
 * Returns all of a transaction but its signature.
 * @param {Schema} schema @param {string} sender @param {string} action @param {Args} args
 * @param {Terms & {nonce: Integer}} terms
 */
export declare function txContent(schema: Schema, sender: string, action: string, args: Args, terms: Terms & {
    nonce: Integer;
}): string;
/**
 * Signs without a node, and returns the transaction and its ID in hexadecimal.
 * @param {Schema} schema @param {Key} key @param {string} action @param {Args} args
 * @param {Terms & {nonce: Integer}} terms
 */
export declare function signTransaction(schema: Schema, key: Key, action: string, args: Args, terms: Terms & {
    nonce: Integer;
}): Promise<{
    tx: string;
    hash: string;
}>;
/**
 * Returns a random expiry, millennia away, which makes equal payments of two wallets differ.
 * It returns 0 if the terms have an expiry or the chain allows none.
 * @param {Schema} schema @param {Terms} terms
 */
export declare function randomExpiry(schema: Schema, terms: Terms): number;
