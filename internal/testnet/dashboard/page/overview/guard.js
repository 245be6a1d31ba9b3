// Decides whether a click on Send is a new payment, and asks if it may not be meant as one.

/** @import { Order, World } from "../lib/types.js" */
/** @import { Payment } from "./payments.js" */
import { messageOf } from "../lib/api.js";
import { byId, html, patch } from "../lib/dom.js";
import { isEqual, isPending, isRefused, Payments } from "./payments.js";
import { receiptOf } from "./receipts.js";

export class Guard {
  /** The last payment, until the form is edited. @type {Payment | undefined} */
  unedited;
  /** An order that waits for the user's answer. @type {{order: Order, text: string, button: string} | undefined} */
  question;
  /** Why the form cannot be sent. */
  mistake = "";

  /** @param {World} world */
  constructor(world) {
    this.world = world;
    this.payments = new Payments(world.network.genesis ?? "", () => this.#draw());
    byId("send").oninput = () => {
      this.unedited = undefined;
      this.#handle(() => {});
    };
    byId("sent").onclick = ({ target }) => {
      const order = this.question?.order;
      if (order && target instanceof HTMLButtonElement) this.#handle(() => this.#pay(order));
    };
    this.#draw();
  }

  /** @param {() => Order} read Throws if an input is wrong. */
  submit(read) {
    this.#handle(() => {
      const order = read();
      const pending = this.payments.list.filter((payment) => isPending(payment) && payment.order.from.address === order.from.address);
      const equal = pending.find((payment) => isEqual(payment.order, order));
      const last = this.unedited;
      if (equal) {
        this.payments.amend(equal, order);
        this.question = { order, text: "You have sent this already.", button: "Send again" };
      } else if (last && isEqual(last.order, order) && !isRefused(last)) { // Its block may come between two clicks.
        this.question = { order, text: "You have sent this already.", button: "Send again" };
      } else if (pending.length > 0) {
        this.question = { order, text: `Not sent yet: an earlier transaction of ${order.from.name} was pending, and this one does not replace it.`, button: "Send as well" };
      } else {
        this.#pay(order);
      }
    });
  }

  /** @param {Order} order */
  #pay(order) {
    this.unedited = this.payments.add(order);
  }

  /** Replaces the last question or mistake by what a step leads to. @param {() => void} step */
  #handle(step) {
    this.question = undefined;
    this.mistake = "";
    try {
      step();
    } catch (error) {
      this.mistake = messageOf(error);
    }
    this.#draw();
  }

  #draw() {
    const { question, mistake } = this;
    patch(byId("sent"),
      mistake && html("p", { class: "bad" }, mistake),
      question && html("p", { id: "question", class: "warn" }, `${question.text} `, html("button", {}, question.button)),
      ...this.payments.list.map((payment) => receiptOf(payment, this.world)));
  }
}
