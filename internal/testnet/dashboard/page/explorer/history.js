/** @import { HistoryItem, Transaction, Visit } from "../lib/types.js" */
import { find, messageOf } from "../lib/api.js";
import { html } from "../lib/dom.js";
import { short, utc } from "../lib/format.js";
import { badge, card, code, heading, link, note, pager, pairs, table } from "../lib/widgets.js";
import { eventLines } from "./events.js";
import { accountLink, readable } from "./names.js";
import { fieldsOf } from "./transaction.js";

/** The failed transactions of the page that was shown last, which is loaded again and again. @type {Map<string | undefined, Transaction>} */
let failed = new Map();

/**
 * Reads the failed transactions from their blocks, since no event says what they have asked for. A node
 * may have pruned a block, and the row then does without.
 * @param {HistoryItem[]} items @param {Visit} visit
 */
async function readFailed(items, visit) {
  const wanted = items.filter(({ tx, receipt }) => tx && receipt.failure);
  const heights = new Set(wanted.filter(({ tx }) => !failed.has(tx)).map(({ height }) => height));
  const blocks = await Promise.all([...heights].map((height) => find("block", String(height), visit).catch(() => undefined)));
  const all = [...failed.values(), ...blocks.flatMap((block) => block?.value.transfers ?? [])];
  failed = new Map(all.filter(({ hash }) => wanted.some(({ tx }) => tx === hash)).map((tx) => [tx.hash, tx]));
}

/** @param {HistoryItem} item @param {Visit} visit */
function failureOf({ tx, receipt: { failure, reason } }, visit) {
  if (!failure) return undefined;
  const content = failed.get(tx);
  const fields = Object.entries(content ? fieldsOf(content, visit) : {}).filter(([name]) => !["action", "from"].includes(name));
  return html("div", {}, badge("failed", "bad"), ` ${readable(reason || failure, visit)}`, pairs(Object.fromEntries(fields)));
}

/** Explains the item that stands for the events which a block has lost. @param {HistoryItem} item */
function lossOf({ tx, receipt: { events } }) {
  if (tx || !events?.some(({ kind }) => kind === "truncated")) return undefined;
  return note("This block has lost events, so a payment may be missing here.");
}

/** The history has only final blocks, so a height names one. @param {HistoryItem} item @param {Visit} visit */
function rowOf(item, visit) {
  const { height, time, tx, action, from, receipt } = item;
  return {
    Block: link("block", height, height, { node: visit.node }), Time: utc(time), Transaction: tx && link("tx", tx, code(short(tx))), Action: action,
    From: from && accountLink(from, visit), Result: failureOf(item, visit) ?? lossOf(item),
    Events: eventLines(receipt.events, visit),
  };
}

/** Shows a page of an account's history, or why there is none. @param {string} address @param {Visit} visit */
export async function historyCard(address, visit) {
  const before = visit.params.get("before") ?? "";
  let found;
  try {
    found = await find("history", `${before}+${address}`, visit);
  } catch (error) {
    return card(heading("History"), note(messageOf(error))); // the balance above is still worth showing
  }
  const { node, value: page } = found, atNode = { ...visit, node };
  await readFailed(page.items, atNode);
  const links = () => pager(page.next && link("account", address, "← Older", { before: page.next }), before && link("account", address, "Newest →"));
  const list = page.items.length > 0 && html("div", { id: "history" }, table(page.items.map((item) => rowOf(item, atNode))));
  const blocks = `the final blocks ${page.since + 1} to ${page.height}`;
  const extent = page.next ? `This page is only a part of ${blocks}. The history goes on under "Older".` : `${list ? "From" : "Nothing in"} ${blocks}.`;
  return card(heading("History", links()), list, note(page.height > page.since ? extent : "The node has no final block to list yet."), links());
}
