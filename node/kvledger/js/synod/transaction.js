// Keys and signed transactions.

/** @import { Args, Integer, Key, Schema, Terms } from "./types.js" */
import { toHexAddress } from "./address.js";
import { bigEndian, checkedBytes, fromHex, sha256, toHex, utf8 } from "./bytes.js";
import { cborInteger, cborString, header, Major } from "./cbor.js";
import { need } from "./errors.js";
import { checkedInteger } from "./integers.js";
import { checkedTime } from "./time.js";
import { encodeValue } from "./values.js";

/**
 * Returns the key of a 32-byte seed, such as the text of an unencrypted key file.
 * @param {string | Uint8Array} seed @returns {Promise<Key>}
 */
export async function keyFromSeed(seed) {
  const pkcs8Prefix = "302e020100300506032b657004220420";
  const hex = checkedBytes(typeof seed === "string" ? seed.trim() : seed, "seed", 32);
  const secret = await crypto.subtle.importKey("pkcs8", fromHex(pkcs8Prefix + hex), "Ed25519", true, ["sign"]);
  const { kty, crv, x } = await crypto.subtle.exportKey("jwk", secret);
  const publicKey = await crypto.subtle.importKey("jwk", { kty, crv, x }, "Ed25519", true, ["verify"]);
  return {
    address: toHex(new Uint8Array(await crypto.subtle.exportKey("raw", publicKey))),
    sign: async (message) => new Uint8Array(await crypto.subtle.sign("Ed25519", secret, message)),
  };
}

/**
 * Returns all of a transaction but its signature.
 * @param {Schema} schema @param {string} sender @param {string} action @param {Args} args
 * @param {Terms & {nonce: Integer}} terms
 */
export function txContent(schema, sender, action, args, terms) {
  const type = schema.actions.find(({ name }) => name === action)?.type;
  need(type, `unknown action "${action}"; the chain has ${schema.actions.map(({ name }) => name).join(", ")}`);
  const items = [
    cborInteger(BigInt(schema.version)),
    cborString(toHexAddress(sender, "sender")),
    cborInteger(checkedInteger(terms.nonce, "nonce")),
    cborInteger(checkedInteger(terms.fee ?? schema.default_fee, "fee")),
    cborString(utf8(action), Major.text),
    cborString(encodeValue(schema.types, type, args, action)),
  ];
  const budget = checkedInteger(terms.budget ?? 0, "budget", "uint", 32);
  const expires = checkedTime(terms.expires ?? 0, "expires");
  if (budget || expires) {
    need(schema.rules >= 1, "a budget or an expiry needs Rules 1, and the chain has Rules 0");
    items.push(cborInteger(budget), cborInteger(expires));
  }
  return header(Major.array, items.length + 1) + items.join("");
}

/**
 * Signs without a node, and returns the transaction and its ID in hexadecimal.
 * @param {Schema} schema @param {Key} key @param {string} action @param {Args} args
 * @param {Terms & {nonce: Integer}} terms
 */
export async function signTransaction(schema, key, action, args, terms) {
  const content = txContent(schema, key.address, action, args, terms);
  const domain = utf8("synod/sign/1") + bigEndian(11, 2) + utf8("kvledger/tx") + bigEndian(1, 2);
  const message = domain + checkedBytes(schema.genesis, "genesis", 32) + bigEndian(content.length / 2, 8) + content;
  const tx = content + cborString(checkedBytes(await key.sign(fromHex(message)), "signature", 64));
  return { tx, hash: await sha256(tx) };
}

/**
 * Returns a random expiry, millennia away, which makes equal payments of two wallets differ.
 * It returns 0 if the terms have an expiry or the chain allows none.
 * @param {Schema} schema @param {Terms} terms
 */
export function randomExpiry(schema, terms) {
  if (!schema.rules || checkedTime(terms.expires ?? 0, "expires")) return 0;
  return 2 ** 36 + Number(crypto.getRandomValues(new BigUint64Array(1))[0] % 2n ** 37n);
}
