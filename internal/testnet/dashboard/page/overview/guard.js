// Decides whether a click on Send is a new payment, and asks if it may not be meant as one.

/** @import { Order, World } from "../lib/types.js" */
/** @import { Payment } from "./payments.js" */
import { messageOf } from "../lib/api.js";
import { byId, html, isRepeatedClick, patch } from "../lib/dom.js";
import { isPending, Payments } from "./payments.js";
import { receiptOf } from "./receipts.js";

/**
 * @typedef {object} Reply What the form says to a click, besides the list of payments.
 * @property {string} text
 * @property {string} tone
 * @property {{order: Order, button: string}} [offer] An order that waits for the user's answer.
 * @property {Payment} [about] The reply is void once this payment is refused.
 */

export class Guard {
  /** @type {Reply | undefined} */
  reply;
  /** The text of the newest result when it was last brought into view. */
  #revealed = "";

  /** @param {World} world */
  constructor(world) {
    this.world = world;
    this.payments = new Payments(world.network.genesis ?? "", () => this.#drawChange());
    byId("send").oninput = () => {
      this.reply = undefined;
      this.draw();
    };
    byId("sent").onclick = (event) => {
      const order = this.reply?.offer?.order;
      // The first half of a double click on Send may have moved this button under the pointer.
      if (order && event.target instanceof HTMLButtonElement && !isRepeatedClick(event)) this.#handle(() => this.#pay(order));
    };
  }

  /** @param {() => Order} read Throws if an input is wrong. */
  submit(read) {
    this.#handle(() => this.#decide(read()));
  }

  /** Looks only at the stored payments, so that no edit or reload changes the outcome. @param {Order} order @returns {Reply | undefined} */
  #decide(order) {
    const earlier = this.payments.list.filter((payment) => payment.state !== "refused" && payment.order.from.address === order.from.address);
    const equal = earlier.filter((payment) => payment.order.content === order.content);
    const amendable = equal.find((payment) => isPending(payment) && (order.canChangeFee || payment.order.fee === order.fee));
    if (amendable && this.payments.amend(amendable, order)) {
      const fee = order.fee ? ` with the fee ${order.fee}` : "";
      return { text: `The pending transaction goes on through ${order.node}${fee}. It runs only once.`, tone: "quiet", about: amendable };
    }
    const repeated = amendable ?? equal.find((payment) => !isPending(payment));
    if (repeated) return { text: "You have sent this already.", tone: "warn", offer: { order, button: "Send again" }, about: repeated };
    if (!earlier.some(isPending)) return this.#pay(order);
    const text = `Not sent yet: an earlier transaction of ${order.from.name} was pending, and this one does not replace it.`;
    return { text, tone: "warn", offer: { order, button: "Send as well" } };
  }

  /** @param {Order} order @returns {undefined} */
  #pay(order) {
    this.payments.add(order);
  }

  /** Replaces the last reply by what a click leads to. @param {() => Reply | undefined} step */
  #handle(step) {
    try {
      this.reply = step();
    } catch (error) {
      this.reply = { text: messageOf(error), tone: "bad" };
    }
    this.draw();
    this.#reveal();
  }

  /** Keeps a result in view as it grows, unless the user has scrolled away from it. */
  #drawChange() {
    const inView = byId("sent").getBoundingClientRect().top < innerHeight;
    this.draw();
    const changed = this.#revealed !== "" && this.#revealed !== byId("sent").firstElementChild?.textContent;
    if (inView && changed) this.#reveal();
  }

  #reveal() {
    const newest = byId("sent").firstElementChild;
    newest?.scrollIntoView({ block: "nearest" });
    this.#revealed = newest?.textContent ?? "";
  }

  draw() {
    if (this.reply?.about?.state === "refused") this.reply = undefined;
    const { reply } = this, offer = reply?.offer;
    patch(byId("sent"),
      reply && html("p", { id: offer && "question", class: reply.tone }, reply.text, offer && " ", offer && html("button", {}, offer.button)),
      ...this.payments.list.map((payment) => receiptOf(payment, this.world)));
  }
}
