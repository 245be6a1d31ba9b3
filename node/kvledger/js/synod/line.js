// Spares polls. A key's payments that the node holds stand in a line, by their nonces. None can be final before
// the first, so the others rest until one leaves. A line only delays polls, and decides no outcome.

/** @import { Payment } from "./payment.js" */
import { requestsAtOnce } from "./batch.js";

/** A payment rests for at most so many milliseconds, since the node may have dropped it. */
const restMax = 10_000;

/** @typedef {{payment: Payment, nonce: number, woken: PromiseWithResolvers<void>}} Place */

/** The lines of one client. */
export class Lines {
  /** @type {Map<string, Place[]>} */
  #byAccount = new Map();

  /** Puts a payment into its key's line, unless it is there. @param {Payment} payment */
  enter(payment) {
    const line = this.#byAccount.get(payment.account) ?? [];
    if (line.some((place) => place.payment === payment)) return;
    const { nonce } = payment.entry;
    line.splice(line.findLastIndex((place) => place.nonce <= nonce) + 1, 0, { payment, nonce, woken: Promise.withResolvers() });
    this.#byAccount.set(payment.account, line);
  }

  /** Takes a payment out of its line, and wakes the first ones. Whatever has become of it may have become of them. @param {Payment} payment */
  leave(payment) {
    const line = this.#byAccount.get(payment.account) ?? [];
    const index = line.findIndex((place) => place.payment === payment);
    if (index < 0) return;
    line.splice(index, 1);
    if (line.length === 0) this.#byAccount.delete(payment.account);
    for (const { woken } of line.slice(0, requestsAtOnce)) woken.resolve();
  }

  /** Returns once a payment should poll, or is aborted. @param {Payment} payment */
  async rest(payment) {
    const line = this.#byAccount.get(payment.account) ?? [];
    const place = line.find((place) => place.payment === payment);
    if (!place || place === line[0] || payment.signal.aborted) return;
    const wake = () => place.woken.resolve();
    const timer = setTimeout(wake, restMax);
    payment.signal.addEventListener("abort", wake);
    await place.woken.promise;
    clearTimeout(timer);
    payment.signal.removeEventListener("abort", wake);
    place.woken = Promise.withResolvers();
  }
}
