/** @import { Answers } from "./types.js" */
import { parseJSON } from "../synod.js";

/** An error that the server has answered with. */
export class Refusal extends Error {
  /** @param {string} reason @param {number} status */
  constructor(reason, status) {
    super(reason);
    this.status = status;
  }
}

/** A request that the server has not answered, which says nothing about what was asked. */
export class NoAnswer extends Error {}

/** The server ends a look-up sooner, so only one that hangs takes so many milliseconds. */
const readTimeout = 20_000;

/** @param {unknown} error */
export const messageOf = (error) => (error instanceof Error ? error.message : String(error));

/** @param {string} path @param {RequestInit} options */
async function request(path, options) {
  let response, answer;
  try {
    response = await fetch(`api/${path}`, options);
    answer = await response.json();
  } catch (cause) {
    throw new NoAnswer("the dashboard does not answer", { cause });
  }
  if (!response.ok) throw new Refusal(answer.error, response.status);
  return answer;
}

/** @param {string} path @param {Record<string, string>} [query] @param {AbortSignal} [signal] */
export function get(path, query, signal) {
  const timeout = AbortSignal.timeout(readTimeout);
  return request(`${path}?${new URLSearchParams(query)}`, { signal: signal ? AbortSignal.any([signal, timeout]) : timeout });
}

/** @param {string} path @param {object} body */
export const post = (path, body) => request(path, { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(body) });

/** Parses JSON, and keeps as a string each integer that a number would round. @param {string} text */
export const parseExact = (text) => parseJSON(text, String);

/**
 * Looks something up, first at the given node.
 * @template {keyof Answers} Kind
 * @param {Kind} kind
 * @param {string} q
 * @param {{node?: string, signal?: AbortSignal}} options
 * @returns {Promise<{node: string, value: Answers[Kind]}>}
 */
export async function find(kind, q, { node = "", signal }) {
  const found = await get("find", { kind, q, node }, signal);
  return { node: found.node, value: parseExact(found.text) };
}

/** Turns a look-up that finds nothing into undefined. @param {unknown} error */
export function ifAbsent(error) {
  if (error instanceof Refusal && error.status === 404) return undefined;
  throw error;
}

/** @param {number} millis */
export const sleep = (millis) => new Promise((resolve) => setTimeout(resolve, millis));
