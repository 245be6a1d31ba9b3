// Shows what has become of the form's payments.

/** @import { World } from "../lib/types.js" */
/** @import { Payment } from "./payments.js" */
import { withNames } from "../explorer/accounts.js";
import { eventTable } from "../explorer/events.js";
import { outcome } from "../explorer/transaction.js";
import { html } from "../lib/dom.js";
import { short } from "../lib/format.js";
import { badge, code, link } from "../lib/widgets.js";

/** @param {Payment} payment @param {World} world */
export function receiptOf({ order, tx, error, rejected }, world) {
  const reason = tx?.receipt?.reason ?? tx?.reason;
  const status = tx && !rejected
    ? [link("tx", tx.hash, code(short(tx.hash)), { node: order.node }), " ", outcome(tx),
      tx.block && ` in block ${tx.block.height}`, reason && `: ${withNames(reason, world)}`]
    : [rejected ? badge("not paid", "warn") : badge("sending", "quiet")];
  return html("div", { class: "payment" },
    html("div", { class: "quiet" }, order.summary), ...status,
    error && html("span", { class: rejected ? "bad" : "warn" }, ` ${withNames(error, world)}`),
    eventTable(tx?.receipt?.events, world));
}
