// Sends the form's transaction, and shows what becomes of it.

/** @import { Content, NamedAccount, TxStatus } from "../lib/types.js" */
/** @import { Args, Key } from "../synod.js" */
import { eventTable, outcome } from "../explorer/transaction.js";
import { find, messageOf, post, sleep } from "../lib/api.js";
import { byId, html, patch } from "../lib/dom.js";
import { short } from "../lib/format.js";
import { code, link } from "../lib/widgets.js";
import { connect, fromHex, SynodError, toHex } from "../synod.js";

/** @typedef {{through: number, node: string, from: NamedAccount, action: string, args: Args, fee?: string}} Order */

/** An order is followed for so many milliseconds. */
const waitMax = 120_000;

/** The ID of the last order. Only that one is shown. */
let newest = "";

/** The running calls by ID, so that a repeated order can take over. @type {Map<string, AbortController>} */
const waiting = new Map();

/** @param {string} id @param {Content[]} content */
function show(id, ...content) {
  if (id === newest) patch(byId("sent"), ...content);
}

/** @param {unknown} error */
export const showError = (error, id = newest) => show(id, html("span", { class: "bad" }, messageOf(error)));

/** @param {string} id @param {string} node @param {Omit<TxStatus, "block"> & {block?: {height: number}}} tx */
function showStatus(id, node, tx) {
  const reason = tx.receipt?.reason ?? tx.reason;
  show(id, link("tx", tx.hash, code(short(tx.hash)), { node }), " ", outcome(tx),
    tx.block && ` in block ${tx.block.height}`, reason && `: ${reason}`, eventTable(tx.receipt?.events));
}

/** Returns a key that stays in the server. @param {NamedAccount} account @returns {Key} */
const remoteKey = ({ name, address }) => ({
  address, sign: async (message) => fromHex(await post("sign", { from: name, message: toHex(message) })),
});

/**
 * Names an order's payment, and makes it the one that is shown. Until close is called, the same order
 * has the same ID, even after a reload, through another node or with another fee.
 * @param {NamedAccount} from @param {string} action @param {Args} args
 */
function openPayment(from, action, args) {
  const item = JSON.stringify([from.address, action, args], (_, value) => (typeof value === "bigint" ? String(value) : value));
  const id = sessionStorage.getItem(item) ?? crypto.randomUUID();
  sessionStorage.setItem(item, id);
  newest = id;
  const close = () => {
    if (sessionStorage.getItem(item) === id) sessionStorage.removeItem(item);
  };
  return { id, close };
}

/** Sends to a kvledger chain. The payment is open until the page has shown it in a block. @param {Order} order */
export async function sendWithModule({ through, node, from, action, args, fee }) {
  const { id, close } = openPayment(from, action, args);
  let included = false;
  /** @param {Parameters<typeof showStatus>[2]} tx */
  const onStatus = (tx) => {
    included = tx.stage === "included";
    if (included) close();
    showStatus(id, node, tx);
  };
  waiting.get(id)?.abort();
  const wait = new AbortController();
  waiting.set(id, wait);
  const timer = setTimeout(() => wait.abort(new Error("no block within two minutes")), waitMax);
  try {
    show(id, "sending");
    const client = await connect(`api/node/${through}`, { journal: sessionStorage });
    const { hash, height, receipt } = await client.send(remoteKey(from), action, args, { id, fee, onStatus, signal: wait.signal }).catch((error) => {
      if (error instanceof SynodError && error.outcome) return error.outcome;
      throw error;
    });
    onStatus({ hash, stage: "included", block: { height }, receipt });
  } catch (error) {
    if (!included && waiting.get(id) === wait) showError(error, id); // On a longest chain, finality can outlast the wait.
  } finally {
    clearTimeout(timer);
    if (waiting.get(id) === wait) waiting.delete(id);
  }
}

/**
 * Lets the server encode a transaction from the text of its flags. On a kvledger chain, the payment is
 * open as in sendWithModule. On others the server ignores the ID.
 * @param {Order} order
 */
export async function sendWithFlags({ through, node, from, action, args }) {
  const { id, close } = openPayment(from, action, { ...args, fee: undefined });
  const call = new AbortController();
  waiting.set(id, call);
  const deadline = Date.now() + waitMax; // An order that is no longer shown must be closed too.
  const isFollowed = () => waiting.get(id) === call && (id === newest || Date.now() < deadline);
  try {
    show(id, "sending");
    const { hash } = await post("send", { node: through, action, from: from.name, args, id });
    for (; isFollowed(); await sleep(500)) {
      const tx = await find("tx", hash, { node }).then((found) => found.value, () => undefined);
      if (!isFollowed()) return;
      showStatus(id, node, tx ?? { hash, stage: "accepted" });
      if (tx?.block) close();
      if (tx?.block || (tx?.stage === "refused" && !tx.retrying)) return;
    }
  } catch (error) {
    if (isFollowed()) showError(error, id);
  } finally {
    if (waiting.get(id) === call) waiting.delete(id);
  }
}
