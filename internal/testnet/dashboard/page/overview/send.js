// Takes an order into a block. An order's ID makes all attempts one payment, also through another node or with another fee.

/** @import { Order, TxStatus } from "../lib/types.js" */
/** @import { Key } from "../synod.js" */
import { find, ifAbsent, post, Refusal, sleep } from "../lib/api.js";
import { connect, fromHex, SynodError, toHex } from "../synod.js";
import { checkRecipients } from "./recipients.js";

/** @typedef {Omit<TxStatus, "block"> & {block?: {height: number}}} Progress */

/** An error after which an order has not run, and never will. */
export class Rejection extends Error {}

/**
 * Makes one attempt. After any error but a Rejection, the payment may run, and the order must be repeated.
 * @param {Order} order
 * @param {{first: boolean, signal: AbortSignal, onStatus(tx: Progress): void}} attempt first says that nothing has left yet.
 * @returns {Promise<void>}
 */
export const send = (order, attempt) => (order.flags ? sendWithFlags : sendWithModule)(order, attempt);

/** Returns a key that stays in the server. @param {Order["from"]} account @returns {Key} */
const remoteKey = ({ name, address }) => ({
  address, sign: async (message) => fromHex(await post("sign", { from: name, message: toHex(message) })),
});

/** Sends to a kvledger chain, and returns once the block is final. @type {typeof send} */
async function sendWithModule(order, { first, signal, onStatus }) {
  const { id, through, from, action, args, fee } = order;
  if (first) {
    await checkRecipients(order, signal).catch((error) => {
      throw new Rejection(error.message);
    });
  }
  const client = await connect(`api/node/${through}`, { journal: sessionStorage }).catch((error) => {
    throw first ? new Rejection(error.message) : error;
  });
  const { hash, height, receipt } = await client.send(remoteKey(from), action, args, { id, fee, onStatus, signal }).catch((error) => {
    const code = error instanceof SynodError && error.code;
    if (code === "failed") return error.outcome;
    throw code === "pending" ? error : new Rejection(error.message);
  });
  onStatus({ hash, stage: "included", block: { height }, receipt });
}

/** Lets the server encode a transaction from the text of its flags, and returns once that is in a block. @type {typeof send} */
async function sendWithFlags({ id, through, node, from, action, args }, { first, signal, onStatus }) {
  const { hash } = await post("send", { node: through, action, from: from.name, args, id }).catch((error) => {
    const status = error instanceof Refusal && error.status; // The server's function Uncertain explains these.
    throw status === 400 || (first && status && status !== 504) ? new Rejection(error.message) : error;
  });
  for (; !signal.aborted; await sleep(500)) {
    const tx = (await find("tx", hash, { node }).catch(ifAbsent))?.value;
    if (!tx) throw new Error("no running node has it");
    onStatus(tx);
    if (tx.block || (tx.stage === "refused" && !tx.retrying)) return;
  }
}
