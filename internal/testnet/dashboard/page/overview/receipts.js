// Shows what has become of the form's payments.

/** @import { World } from "../lib/types.js" */
/** @import { Payment } from "./payments.js" */
import { readable } from "../explorer/names.js";
import { eventTable } from "../explorer/events.js";
import { withdrawalNote } from "../explorer/staking.js";
import { outcome } from "../explorer/transaction.js";
import { html } from "../lib/dom.js";
import { short } from "../lib/format.js";
import { badge, code, link } from "../lib/widgets.js";
import { isPending, wanted } from "./payments.js";

/** Says what to do if a payment waits for a node that was stopped. @param {Payment} payment @param {World} world */
function stoppedNote(payment, { state }) {
  const node = state.nodes[wanted(payment).through];
  if (!isPending(payment) || !node || node.state === "running") return undefined;
  const other = state.nodes.some((n) => n.state === "running") ? ", or send the same values through another node" : "";
  return html("p", { class: "warn" }, `${node.name} is ${node.state}, and the transaction may still run. ` +
    `${node.state === "down" ? "Restart" : "Resume"} ${node.name}${other}.`);
}

/** Says how far another node or fee has come. @param {Payment} payment @param {World} world */
function changeNote(payment, world) {
  const { change } = payment;
  if (!change || payment.state === "refused") return undefined;
  const { node, fee } = change.terms, pending = isPending(payment);
  const withFee = fee ? ` with the fee ${fee}` : "";
  if (change.state === "refused") {
    const text = `${node} has refused the change${fee ? ` to the fee ${fee}` : ""}: ${readable(change.reason ?? "", world)}.`;
    const isOutbid = /is spent|underpriced/.test(change.reason ?? ""); // The pending transaction holds the nonce.
    return html("p", { class: "change warn" }, text, pending && isOutbid && " A replacement needs a higher fee.", pending && " The earlier transaction goes on.");
  }
  const text = change.state === "asked"
    ? `Asking ${node} to take it${withFee}. It has not answered yet.`
    : `The pending transaction goes on through ${node}${withFee}. It runs only once.`;
  return pending && html("p", { class: "change quiet" }, text);
}

/** Once a transaction has run, only its block can give its fee. @param {Payment} payment */
function feeOf({ order, tx, charged }) {
  if (!tx?.block) return order.fee;
  return charged?.hash === tx.hash ? String(charged.fee) : undefined;
}

/** @param {Payment} payment @param {World} world */
export function receiptOf(payment, world) {
  const { order, state, tx, error } = payment;
  const rejected = state === "refused" && error !== undefined; // Without an error, the node's status has the reason.
  const reason = tx?.receipt?.reason ?? tx?.reason;
  const status = tx && !rejected
    ? [link("tx", tx.hash, code(short(tx.hash)), { node: order.node }), " ", outcome(tx),
      tx.block && ` in block ${tx.block.height}`, reason && `: ${readable(reason, world)}`]
    : [rejected ? badge("not paid", "warn") : badge("sending", "quiet")];
  const stopped = stoppedNote(payment, world), fee = feeOf(payment);
  return html("div", { class: "payment" },
    html("div", { class: "quiet" }, order.summary, fee && `, fee ${fee}`), ...status,
    stopped ?? (error && html("span", { class: rejected ? "bad" : "warn" }, ` ${readable(error, world)}`, !rejected && "; trying again")),
    changeNote(payment, world), eventTable(tx?.receipt?.events, world), withdrawalNote(tx?.receipt?.events, world));
}
