// Shows what has become of the form's payments.

/** @import { World } from "../lib/types.js" */
/** @import { Payment } from "./payments.js" */
import { withNames } from "../explorer/accounts.js";
import { eventTable } from "../explorer/events.js";
import { withdrawalNote } from "../explorer/staking.js";
import { outcome } from "../explorer/transaction.js";
import { html } from "../lib/dom.js";
import { short } from "../lib/format.js";
import { badge, code, link } from "../lib/widgets.js";
import { isPending } from "./payments.js";

/** Says what to do if a payment waits for a node that was stopped. @param {Payment} payment @param {World} world */
function stoppedNote(payment, { state }) {
  const node = state.nodes[payment.order.through];
  if (!isPending(payment) || !node || node.state === "running") return undefined;
  const other = state.nodes.some((n) => n.state === "running") ? ", or send the same values through another node" : "";
  return html("p", { class: "warn" }, `${node.name} is ${node.state}, and the transaction may still run. ` +
    `${node.state === "down" ? "Restart" : "Resume"} ${node.name}${other}.`);
}

/** @param {Payment} payment @param {World} world */
export function receiptOf(payment, world) {
  const { order, state, tx, error } = payment;
  const rejected = state === "refused" && error !== undefined; // Without an error, the node's status has the reason.
  const reason = tx?.receipt?.reason ?? tx?.reason;
  const status = tx && !rejected
    ? [link("tx", tx.hash, code(short(tx.hash)), { node: order.node }), " ", outcome(tx),
      tx.block && ` in block ${tx.block.height}`, reason && `: ${withNames(reason, world)}`]
    : [rejected ? badge("not paid", "warn") : badge("sending", "quiet")];
  const stopped = stoppedNote(payment, world);
  return html("div", { class: "payment" },
    html("div", { class: "quiet" }, order.summary, order.fee && `, fee ${order.fee}`), ...status,
    stopped ?? (error && html("span", { class: rejected ? "bad" : "warn" }, ` ${withNames(error, world)}`, !rejected && "; trying again")),
    eventTable(tx?.receipt?.events, world), withdrawalNote(tx?.receipt?.events, world));
}
