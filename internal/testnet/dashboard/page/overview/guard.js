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
  /** The payment that the last click was about. @type {Payment | undefined} */
  #watched;
  /** What the result looked like when it was last brought into view. */
  #revealed = "";
  /** The page has been loaded during a payment, and the user has not moved yet. */
  #resuming = false;

  /** @param {World} world */
  constructor(world) {
    this.world = world;
    this.payments = new Payments(world.network.genesis ?? "", () => this.draw());
    this.#watched = this.payments.list.find(({ state }) => state === "unchecked" || state === "open");
    this.#resuming = this.#watched !== undefined;
    for (const move of ["wheel", "pointerdown", "keydown", "hashchange"]) addEventListener(move, () => this.#stopResuming(), { once: true });
    byId("send").oninput = () => {
      this.reply = undefined;
      this.#drawList();
    };
    byId("sent").onclick = (event) => {
      const order = this.reply?.offer?.order;
      // The first half of a double click on Send may have moved this button under the pointer.
      if (order && event.target instanceof HTMLButtonElement && !isRepeatedClick(event)) this.#handle(() => this.#pay(order));
    };
  }

  #stopResuming() {
    if (!this.#resuming) return;
    this.#resuming = false;
    this.#revealed = this.#look();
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
      this.#watched = amendable;
      return undefined; // Its receipt shows what the node answers.
    }
    const repeated = amendable ?? equal.find((payment) => !isPending(payment));
    if (repeated) return { text: "You have sent this already.", tone: "warn", offer: { order, button: "Send again" }, about: repeated };
    const waits = earlier.some(isPending);
    const doubts = [
      waits && `an earlier transaction of ${order.from.name} was pending, and this one does not replace it`,
      order.movesNothing && "the amount is 0, and the fee is charged all the same",
    ].filter(Boolean);
    if (doubts.length === 0) return this.#pay(order);
    return { text: `Not sent yet: ${doubts.join("; ")}.`, tone: "warn", offer: { order, button: waits ? "Send as well" : "Send anyway" } };
  }

  /** @param {Order} order @returns {undefined} */
  #pay(order) {
    this.payments.add(order);
    this.#watched = this.payments.list[0];
  }

  /** Replaces the last reply by what a click leads to. @param {() => Reply | undefined} step */
  #handle(step) {
    this.#watched = undefined;
    try {
      this.reply = step();
    } catch (error) {
      this.reply = { text: messageOf(error), tone: "bad" };
    }
    this.#watched ??= this.reply?.about;
    this.#drawList();
    this.#reveal();
  }

  /** Keeps a result in view as it grows, unless the user has scrolled away from it. */
  draw() {
    const { top, bottom } = byId("sent").getBoundingClientRect(), inView = top < innerHeight && bottom > 0;
    this.#drawList();
    const follows = this.#resuming || (inView && this.#revealed !== "");
    if (follows && this.#revealed !== this.#look()) this.#reveal();
  }

  /** Returns the receipt that the user waits for, and the reply. The reply comes last, and so wins if there is no room for both. */
  #results() {
    const receipt = this.#watched && byId("sent").querySelectorAll(".payment")[this.payments.list.indexOf(this.#watched)];
    return [receipt, this.reply && byId("sent").firstElementChild].filter((element) => element instanceof Element);
  }

  /** After a load, the cards above the form still grow, so the place counts too. */
  #look() {
    return [...this.#results().map((element) => element.textContent), this.#resuming ? byId("sent").offsetTop : ""].join("");
  }

  #reveal() {
    for (const element of this.#results()) element.scrollIntoView({ block: "nearest" });
    this.#revealed = this.#look();
  }

  #drawList() {
    if (this.reply?.about?.state === "refused") this.reply = undefined;
    const { reply } = this, offer = reply?.offer;
    patch(byId("sent"),
      reply && html("p", { id: offer && "question", class: reply.tone }, reply.text, offer && " ", offer && html("button", {}, offer.button)),
      ...this.payments.list.map((payment) => receiptOf(payment, this.world)));
  }
}
