/** @import { HistoryItem, Visit } from "../lib/types.js" */
import { find, messageOf } from "../lib/api.js";
import { html } from "../lib/dom.js";
import { short, utc } from "../lib/format.js";
import { badge, card, code, heading, link, note, pager, table } from "../lib/widgets.js";
import { accountLink } from "./accounts.js";
import { eventLines } from "./events.js";

/** @param {HistoryItem} item @param {Visit} visit */
function rowOf({ height, time, tx, action, from, receipt }, visit) {
  return {
    Block: link("block", height), Time: utc(time), Transaction: tx && link("tx", tx, code(short(tx))), Action: action,
    From: from && accountLink(from, visit), Result: receipt.failure && badge("failed", "bad"),
    Events: eventLines(receipt.events, visit),
  };
}

/** Shows a page of an account's history, or why there is none. @param {string} address @param {Visit} visit */
export async function historyCard(address, visit) {
  const before = visit.params.get("before") ?? "";
  let page;
  try {
    page = (await find("history", `${before}+${address}`, visit)).value;
  } catch (error) {
    return card(heading("History"), note(messageOf(error))); // the balance above is still worth showing
  }
  const links = pager(page.next && link("account", address, "← Older", { before: page.next }), before && link("account", address, "Newest →"));
  const list = page.items.length > 0 && html("div", { id: "history" }, table(page.items.map((item) => rowOf(item, visit))));
  const extent = `${list ? "From" : "Nothing in"} the final blocks ${page.since + 1} to ${page.height}.`;
  return card(heading("History", links), list, note(page.height > page.since ? extent : "The node has no final block to list yet."));
}
