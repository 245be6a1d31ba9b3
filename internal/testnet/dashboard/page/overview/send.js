// Takes an order into a block. An order's ID makes all attempts one payment, also through another node or with another fee.

/** @import { Order, TxStatus } from "../lib/types.js" */
/** @import { Key } from "../synod.js" */
import { find, ifAbsent, post, Refusal, sleep } from "../lib/api.js";
import { connect, fromHex, SynodError, toHex } from "../synod.js";
import { journal, signedFor } from "./journal.js";
import { findMistypedRecipient } from "./recipients.js";

/** @typedef {Omit<TxStatus, "block"> & {block?: {height: number}}} Progress */

/**
 * @typedef {object} Attempt
 * @property {boolean} first Nothing has left yet.
 * @property {AbortSignal} signal
 * @property {(tx: Progress) => void} onStatus
 * @property {(refusal?: string) => void} [onAnswer] Is told whether the node has taken the transaction with this order's fee.
 * @property {string} [replaces] The hash of an earlier transaction with another fee.
 */

/** An error after which an order has not run, and never will. */
export class Rejection extends Error {}

/**
 * Throws a Rejection if an order must not be sent. It is for an order of which nothing has left, so that any
 * refusal, such as that of a stopped node, can end it. After another error the check must be repeated.
 * @param {Order} order @param {AbortSignal} signal
 */
export async function check(order, signal) {
  if (order.flags) return; // The server checks these in each attempt.
  const mistake = await findMistypedRecipient(order, signal).catch((error) => {
    throw error instanceof Refusal ? new Rejection(error.message) : error;
  });
  if (mistake) throw new Rejection(mistake);
}

/**
 * Makes one attempt. After any error but a Rejection, the payment may run, and the order must be repeated.
 * @param {Order} order
 * @param {Attempt} attempt
 * @returns {Promise<void>}
 */
export const send = (order, attempt) => (order.flags ? sendWithFlags : sendWithModule)(order, attempt);

/** Returns a key that stays in the server. @param {Order["from"]} account @returns {Key} */
const remoteKey = ({ name, address }) => ({
  address, sign: async (message) => fromHex(await post("sign", { from: name, message: toHex(message) })),
});

/**
 * Returns a fetch that reports the node's answers to an order's transaction. The module keeps them to itself,
 * since no refusal ends a payment that may run.
 * @param {Order} order @param {Attempt["onAnswer"]} onAnswer @returns {typeof fetch}
 */
const reportingFetch = (order, onAnswer) => async (url, options) => {
  // The module also submits the earlier payments that this one waits for.
  const isOwn = String(url).endsWith("/tx") && JSON.parse(String(options?.body)).tx === signedFor(order);
  const response = await fetch(url, options);
  const isPassing = response.status >= 500 || [408, 429].includes(response.status);
  if (isOwn && !isPassing) {
    const refusal = response.ok ? undefined : (await response.clone().json()).error;
    onAnswer?.(refusal?.startsWith("included") ? undefined : refusal); // A node that has it in a block can follow it.
  }
  return response;
};

/** Sends to a kvledger chain, and returns once the block is final. @type {typeof send} */
async function sendWithModule(order, { signal, onStatus, onAnswer }) {
  const { id, through, from, action, args, fee } = order;
  const client = await connect(`api/node/${through}`, { journal, fetch: reportingFetch(order, onAnswer) });
  const { hash, height, receipt } = await client.send(remoteKey(from), action, args, { id, fee, onStatus, signal }).catch((error) => {
    const code = error instanceof SynodError && error.code;
    if (code === "failed") return error.outcome;
    // Once the payment may run, every error has the code "pending". Before that, only an answer ends it.
    const isAnswer = code === "invalid" || code === "refused" || (error instanceof Refusal && error.status === 400);
    throw isAnswer ? new Rejection(error.message) : error;
  });
  onStatus({ hash, stage: "included", block: { height }, receipt });
}

/** Lets the server encode a transaction from the text of its flags, and returns once that is in a block. @type {typeof send} */
async function sendWithFlags({ id, through, node, from, action, args, fee }, { first, signal, onStatus, onAnswer, replaces }) {
  const { hash } = await post("send", { node: through, action, from: from.name, args: { fee, ...args }, id }).catch((error) => {
    const status = error instanceof Refusal && error.status; // The server's function Uncertain explains these.
    throw status === 400 || (first && status && status !== 504) ? new Rejection(error.message) : error;
  });
  onAnswer?.(hash === replaces ? "it keeps the earlier transaction" : undefined);
  for (; !signal.aborted; await sleep(500)) {
    const tx = (await find("tx", hash, { node }).catch(ifAbsent))?.value;
    if (!tx) throw new Error("no running node has it");
    onStatus(tx);
    if (tx.block || (tx.stage === "refused" && !tx.retrying)) return;
  }
}

/**
 * Reads the fee of a transaction from its block, since any of those that were signed for an order may be the one that ran.
 * @param {Progress} tx @param {string} node
 */
export async function chargedFee({ hash, block }, node) {
  const { transfers } = (await find("block", String(block?.height), { node })).value;
  return transfers.find((tx) => tx.hash === hash)?.fee;
}
