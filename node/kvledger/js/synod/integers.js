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
  // Node 20 shows a reviver no source text, so each number is replaced by its index in this list.
  /** @type {unknown[]} */
  const numbers = [];
  const indexed = text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g, (token) => {
    if (token.startsWith('"')) return token;
    const number = JSON.parse(token);
    numbers.push(Number.isSafeInteger(number) || /[.eE]/.test(token) ? number : large(token));
    return String(numbers.length - 1);
  });
  return JSON.parse(indexed, (_, value) => typeof value === "number" ? numbers[value] : value);
}
