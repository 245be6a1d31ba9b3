// The payments that the form has made. Each is followed until it is in a block or refused, also after a reload.

/** @import { Order } from "../lib/types.js" */
/** @import { Progress } from "./send.js" */
import { messageOf, sleep } from "../lib/api.js";
import { Rejection, send } from "./send.js";

/** @typedef {{order: Order, tx?: Progress, error?: string, rejected?: boolean, call?: AbortController}} Payment */

/** On a longest chain, a payment is watched for a rollback for so many milliseconds after its block. */
const rollbackWait = 120_000;
const retryPause = 1000;

/** Integers become decimal text, which the module takes too. @param {unknown} value */
const toJSON = (value) => JSON.stringify(value, (_, part) => (typeof part === "bigint" ? String(part) : part));

/** @param {Payment} payment */
export const isRefused = ({ rejected, tx }) => Boolean(rejected || (tx?.stage === "refused" && !tx.retrying));

/** The module sends a refused transaction again, so only a block or a rejection ends its payment. @param {Payment} payment */
export const isPending = (payment) => !payment.tx?.block && !(payment.order.flags ? isRefused(payment) : payment.rejected);

/** Reports whether two orders differ at most in their node and fee. @param {Order} a @param {Order} b */
export function isEqual(a, b) {
  const content = (/** @type {Order} */ o) => toJSON([o.from.address, o.action, o.flags && o.hasFee ? { ...o.args, fee: undefined } : o.args]);
  return content(a) === content(b);
}

export class Payments {
  /** The newest comes first. @type {Payment[]} */
  list = [];

  /** Goes on with the pending orders of this tab. @param {string} genesis @param {() => void} onChange */
  constructor(genesis, onChange) {
    this.item = `orders/${genesis}`; // Another network may run at this address later.
    this.onChange = onChange;
    this.list = JSON.parse(sessionStorage.getItem(this.item) ?? "[]").map((/** @type {Order} */ order) => ({ order }));
    for (const payment of this.list) this.#follow(payment, false);
  }

  /** Begins a payment, and drops the finished ones. It throws unless the order is stored. @param {Order} order */
  add(order) {
    const payment = { order };
    const list = [payment, ...this.list.filter(isPending)];
    this.#store(list);
    this.list = list;
    this.#follow(payment, true);
    return payment;
  }

  /** Goes on with a pending payment through the node, and with the fee, of an equal order. @param {Payment} payment @param {Order} order */
  amend(payment, order) {
    const amended = { ...order, id: payment.order.id };
    if (toJSON(amended) === toJSON(payment.order)) return;
    payment.order = amended;
    this.#store(this.list);
    this.#follow(payment, false);
  }

  /** @param {Payment[]} list */
  #store(list) {
    sessionStorage.setItem(this.item, toJSON(list.filter(isPending).map(({ order }) => order)));
  }

  /** Repeats an order until it has an outcome. It takes over from an earlier call. @param {Payment} payment @param {boolean} first */
  async #follow(payment, first) {
    payment.call?.abort();
    const call = payment.call = new AbortController();
    /** @param {Partial<Payment>} change */
    const update = (change) => {
      if (call.signal.aborted) return;
      Object.assign(payment, change);
      this.#store(this.list);
      this.onChange();
    };
    /** @param {Progress} tx */
    const onStatus = (tx) => {
      if (tx.block && !payment.tx?.block) sleep(rollbackWait).then(() => payment.tx?.block && call.abort());
      update({ tx, error: undefined });
    };
    for (; !call.signal.aborted; first = false) {
      try {
        return await send(payment.order, { first, signal: call.signal, onStatus });
      } catch (error) {
        if (!isPending(payment)) return;
        update({ error: messageOf(error), rejected: error instanceof Rejection });
        if (error instanceof Rejection) return;
      }
      await sleep(retryPause);
    }
  }
}
