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

/** @param {unknown} error */
export const messageOf = (error) => (error instanceof Error ? error.message : String(error));

/** @param {string} path @param {RequestInit} options */
async function request(path, options) {
  const response = await fetch(`api/${path}`, options);
  const answer = await response.json();
  if (!response.ok) throw new Refusal(answer.error, response.status);
  return answer;
}

/** @param {string} path @param {Record<string, string>} [query] @param {AbortSignal} [signal] */
export const get = (path, query, signal) => request(`${path}?${new URLSearchParams(query)}`, { signal });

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
