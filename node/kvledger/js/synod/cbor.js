// Single items of deterministic CBOR.

import { bigEndian, fromHex, toHex } from "./bytes.js";
import { need } from "./errors.js";

export const Major = { uint: 0, negative: 1, bytes: 2, text: 3, array: 4, map: 5, tag: 6 };
export const Simple = { false: "f4", true: "f5", null: "f6" };

/** Returns the shortest header of a CBOR item. @param {number} major @param {bigint | number} n */
export function header(major, n) {
  if (n < 24) return bigEndian(major * 32 + Number(n), 1);
  const size = [1, 2, 4, 8].findIndex((bytes) => n < 256 ** bytes);
  return bigEndian(major * 32 + 24 + size, 1) + bigEndian(n, 2 ** size);
}

/** @param {string} hex */
export const cborString = (hex, major = Major.bytes) => header(major, hex.length / 2) + hex;
/** @param {string[]} items */
export const cborArray = (items) => header(Major.array, items.length) + items.join("");
/** @param {string[][]} pairs */
export const cborMap = (pairs) => header(Major.map, pairs.length) + pairs.map((pair) => pair.join("")).sort().join("");

/** @param {bigint} n */
export function cborInteger(n) {
  const magnitude = n < 0n ? -1n - n : n;
  if (magnitude < 2n ** 64n) return header(n < 0n ? Major.negative : Major.uint, magnitude);
  const length = Math.ceil(magnitude.toString(16).length / 2);
  return header(Major.tag, n < 0n ? 3 : 2) + cborString(bigEndian(magnitude, length));
}

/** @param {number} x */
export function cborFloat(x) {
  if (Number.isNaN(x)) return "f97e00";
  const bytes = new Uint8Array(8);
  const view = new DataView(bytes.buffer);
  if (Math.fround(x) !== x) {
    view.setFloat64(0, x);
    return "fb" + toHex(bytes);
  }
  view.setFloat32(0, x);
  const sign = view.getUint16(0) & 0x8000;
  if (!Number.isFinite(x)) return "f9" + bigEndian(sign + 0x7c00, 2);
  // A float of 16 bits has an exponent from -14 to 15, and ten bits after the point.
  const exponent = Math.max(-14, ((view.getUint16(0) >> 7) & 0xff) - 127);
  const significand = Math.abs(x) * 2 ** (10 - exponent);
  if (exponent > 15 || !Number.isInteger(significand)) return "fa" + toHex(bytes.subarray(0, 4));
  return "f9" + bigEndian(sign + (exponent + 14) * 1024 + significand, 2);
}

/** @param {string} hex The two, four or eight bytes of a float. */
export function readFloat(hex) {
  const view = new DataView(fromHex(hex).buffer);
  if (view.byteLength === 8) return view.getFloat64(0);
  if (view.byteLength === 4) return view.getFloat32(0);
  const bits = view.getUint16(0);
  const sign = bits & 0x8000 ? -1 : 1;
  const exponent = (bits >> 10) & 31;
  const fraction = bits & 1023;
  if (exponent === 31) return fraction ? NaN : sign * Infinity;
  if (exponent === 0) return sign * fraction * 2 ** -24;
  return sign * (1024 + fraction) * 2 ** (exponent - 25);
}

/**
 * Splits the first CBOR item of hex into its header's number n, a string's payload, and its children.
 * @param {string} hex
 * @returns {{major: number, n: bigint, payload: string, children: string[], encoded: string}}
 */
export function readItem(hex) {
  let end = 0;
  /** @param {number} bytes */
  const take = (bytes) => {
    end += 2 * bytes;
    need(end <= hex.length, "a CBOR item ends early");
    return hex.slice(end - 2 * bytes, end);
  };
  const first = parseInt(take(1), 16);
  const major = first >> 5;
  const size = first & 31;
  const n = BigInt(size < 24 ? size : "0x" + take(2 ** (size - 24)));
  const payload = major === Major.bytes || major === Major.text ? take(Number(n)) : "";
  const count = { [Major.array]: n, [Major.map]: 2n * n, [Major.tag]: 1n }[major] ?? 0n;
  const children = [];
  while (children.length < count) {
    children.push(take(readItem(hex.slice(end)).encoded.length / 2));
  }
  return { major, n, payload, children, encoded: hex.slice(0, end) };
}
