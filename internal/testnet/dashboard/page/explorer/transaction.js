/** @import { Page, Transaction, TxStatus, Visit, World } from "../lib/types.js" */
import { find, ifAbsent } from "../lib/api.js";
import { html } from "../lib/dom.js";
import { short } from "../lib/format.js";
import { badge, blockLink, card, code, facts, heading } from "../lib/widgets.js";
import { accountLink, readable } from "./names.js";
import { finality } from "./blocks.js";
import { eventTable } from "./events.js";

/** Says what became of a transaction. One in a block can still have failed. @param {Omit<TxStatus, "block">} status */
export function outcome({ stage, receipt, retrying }) {
  if (receipt) return receipt.failure ? badge("failed", "bad") : badge("succeeded", "good");
  if (retrying) return badge("refused for now", "warn");
  return badge(stage, stage === "included" ? "good" : stage === "refused" ? "bad" : "quiet");
}

/** Returns what the ledger says of a transaction, with links for its addresses. @param {Transaction} tx @param {World} world */
export function fieldsOf(tx, world) {
  const addresses = ["from", ...(new Map(Object.entries(world.ledger.addresses)).get(String(tx.action)) ?? [])];
  const names = [...new Set(["action", ...addresses, ...Object.keys(tx)])].filter((name) => name !== "hash" && name !== "tx_receipt" && name in tx);
  return Object.fromEntries(names.map((name) => [name, addresses.includes(name) ? accountLink(String(tx[name]), world) : tx[name]]));
}

/** @param {Visit} visit @returns {Promise<Page>} */
export async function transactionPage(visit) {
  const { node, value: status } = await find("tx", visit.id, visit), { hash, block, receipt, final = false } = status;
  const body = block && (await find("block", String(block.height), { ...visit, node }).catch(ifAbsent)); // it may be pruned
  const tx = body?.value.transfers.find((t) => t.hash === hash), fields = tx && Object.keys(tx).length > 1 && fieldsOf(tx, visit);
  const reason = receipt?.reason ?? status.reason;
  const summary = facts({
    Status: html("span", {}, outcome(status), ` on ${node}`), Failure: receipt?.failure, Reason: reason && readable(reason, visit), Hash: code(hash),
    Block: block && html("span", {}, blockLink(block, block.height, { node }), " ", finality(final)),
    History: status.searched_from && `It may be in a block below ${status.searched_from}, which this node cannot search.`,
  });
  const events = eventTable(receipt?.events, visit);
  return {
    content: [card(heading(`Transaction ${short(hash)}`), summary), fields && card(heading("Content"), facts(fields)), events && card(heading("Events"), events)],
    live: !final,
  };
}
