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

/** The ID of the last order. Only that one is shown. */
let newest = "";

/** The calls of the module by ID, so that a repeated order can take over. @type {Map<string, AbortController>} */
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
 * Sends to a kvledger chain. Until the page has shown it in a block, the same order is the same
 * payment, even after a reload or through another node.
 * @param {Order} order
 */
export async function sendWithModule({ through, node, from, action, args, fee }) {
  const open = JSON.stringify([from.address, action, args], (_, value) => (typeof value === "bigint" ? String(value) : value));
  const id = sessionStorage.getItem(open) ?? crypto.randomUUID();
  sessionStorage.setItem(open, id);
  newest = id;
  let included = false;
  /** @param {Parameters<typeof showStatus>[2]} tx */
  const onStatus = (tx) => {
    included = tx.stage === "included";
    if (included && sessionStorage.getItem(open) === id) sessionStorage.removeItem(open);
    showStatus(id, node, tx);
  };
  waiting.get(id)?.abort();
  const wait = new AbortController();
  waiting.set(id, wait);
  const timer = setTimeout(() => wait.abort(new Error("no block within two minutes")), 120_000);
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

/** Lets the server encode a transaction from the text of its flags. @param {Order} order */
export async function sendWithFlags({ through, node, from, action, args }) {
  const id = crypto.randomUUID();
  newest = id;
  try {
    show(id, "sending");
    const { hash } = await post("send", { node: through, action, from: from.name, args });
    for (; id === newest; await sleep(500)) {
      const tx = await find("tx", hash, { node }).then((found) => found.value, () => undefined);
      showStatus(id, node, tx ?? { hash, stage: "accepted" });
      if (tx?.block || (tx?.stage === "refused" && !tx.retrying)) return;
    }
  } catch (error) {
    showError(error, id);
  }
}
