// Bytes and text. Encodings are hexadecimal text, which joins, compares and sorts as the bytes do.

import { need } from "./errors.js";

/** @param {Uint8Array} bytes */
export const toHex = (bytes) => bytes.toHex();
/** @param {string} hex */
export const fromHex = (hex) => Uint8Array.fromHex(hex);
/** @param {bigint | number} n @param {number} bytes */
export const bigEndian = (n, bytes) => n.toString(16).padStart(2 * bytes, "0");
/** @param {string} hex */
export const sha256 = async (hex) => toHex(new Uint8Array(await crypto.subtle.digest("SHA-256", fromHex(hex))));

/** @param {unknown} value */
export function utf8(value, path = "text") {
  need(typeof value === "string" && value.isWellFormed(), `${path}: want well-formed text`);
  return toHex(new TextEncoder().encode(value));
}

/** @param {unknown} value @param {string} path @param {number} [length] */
export function checkedBytes(value, path, length) {
  const hex = value instanceof Uint8Array ? toHex(value) : value;
  need(typeof hex === "string" && /^([0-9a-f]{2})*$/i.test(hex), `${path}: want bytes in hexadecimal`);
  need(length === undefined || hex.length === 2 * length, `${path}: ${hex.length / 2} bytes, want ${length}`);
  return hex.toLowerCase();
}
