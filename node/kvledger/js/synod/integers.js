// Integers that stay exact beyond 2^53.

import { need } from "./errors.js";

/** @param {any} value @param {string} path */
export function checkedInteger(value, path, kind = "uint", bits = 64) {
  const decimal = typeof value === "string" && /^-?\d+$/.test(value);
  need(decimal || typeof value === "bigint" || Number.isSafeInteger(value),
    `${path}: "${value}" is not an exact integer; want decimal text, a bigint or a whole number below 2^53`);
  const n = BigInt(value);
  const wrapped = kind === "uint" ? BigInt.asUintN(bits, n) : BigInt.asIntN(bits, n);
  need(kind === "bigint" || n === wrapped, `${path}: ${n} does not fit ${kind}${bits}`);
  return n;
}

/**
 * Like JSON.parse, but an integer that a number cannot hold exactly becomes a bigint, or
 * whatever large makes of its digits.
 * @param {string} text @param {(digits: string) => unknown} large @returns {any}
 */
export function parseJSON(text, large = BigInt) {
  return JSON.parse(text, (_, value, { source = "" }) => {
    const inexact = /^-?\d+$/.test(source) && !Number.isSafeInteger(value);
    return inexact ? large(source) : value;
  });
}
