// A model of a chain behind a load balancer, as a client's fetch sees it. Time is virtual: it moves with each request.

import assert from "node:assert/strict";

export const customers = ["11", "22", "33"].map((digits) => digits.repeat(32));
const [payer, cold, fees] = ["aa", "bb", "cc"].map((digits) => digits.repeat(32));
const refusal = (status, error) => Response.json({ error }, { status });
const transfer = (...values) => ({ kind: "transfer", values: values.map(String) });

export class Network {
  /** The faults that the client has met. */
  met = new Set();
  /** While this is set, the chain has no new payments, and the nodes have no faults. */
  calm = false;
  /** The node has pruned the blocks up to this height. */
  since = 0;
  /** The number of requests for which an upgrade still keeps the nodes down. */
  #downFor = 0;
  #version = 1;
  #serial = 0;
  #returning = [];

  /** random returns an integer below its argument. */
  constructor(random) {
    this.random = random;
    const balances = { [payer]: 1e9, [cold]: 0, [fees]: 0, [customers[0]]: 500, [customers[1]]: 0, [customers[2]]: 0 };
    const paid = Object.fromEntries(customers.map((address) => [address, balances[address]]));
    this.#begin({ balances, paid });
  }

  /** Each block has the balances after it, and in paid the sum of the true transfers to each customer. */
  #begin({ balances, paid }) {
    this.blocks = [{ height: 0, hash: `genesis${++this.#serial}`, events: [], transfers: [], balances, paid }];
    this.since = 0;
  }

  get tip() {
    return this.blocks.at(-1);
  }

  /** Drops the blocks above a height. Their transactions return in later blocks. */
  restore(height) {
    this.#returning = this.blocks.splice(height + 1).flatMap((block) => block.transfers);
  }

  relaunch(height) {
    this.#begin(this.blocks[height]);
  }

  upgrade() {
    this.#version++;
    this.#downFor = 20;
  }

  #newTransaction() {
    const customer = customers[this.random(customers.length)];
    const [action, from, to] = [
      ["send", payer, customer], ["send", payer, customer], ["pretend", payer, customer],
      ["send", customer, cold], ["send", customer, customers[this.random(customers.length)]],
    ][this.random(5)];
    return { hash: `tx${++this.#serial}`, action, from, to, amount: 1 + this.random(300), fee: 1 + this.random(3) };
  }

  grow() {
    const { height, hash, balances, paid } = this.tip;
    const block = { height: height + 1, prev: hash, hash: `block${++this.#serial}`, events: [], transfers: [], balances: { ...balances }, paid: { ...paid } };
    const move = (from, to, amount) => {
      block.balances[from] -= amount;
      block.balances[to] += amount;
      if (to in block.paid && to !== from) block.paid[to] += amount;
    };
    if (!this.calm && this.random(8) === 0) {
      move(payer, customers[this.random(customers.length)], 7);
      block.events.push({ kind: "truncated" });
    }
    for (let count = this.calm ? 0 : this.random(4); count > 0; count--) {
      const tx = this.#returning.shift() ?? this.#newTransaction();
      if (block.balances[tx.from] < tx.fee) continue;
      move(tx.from, fees, tx.fee);
      const tx_receipt = { events: [transfer(tx.from, fees, tx.fee)] };
      if (block.balances[tx.from] < tx.amount) {
        tx_receipt.failure = "refused";
      } else {
        if (tx.action === "send") move(tx.from, tx.to, tx.amount);
        // The second version of the ledger names the same addresses in an event of another shape.
        tx_receipt.events.push(this.#version === 1 ? transfer(tx.from, tx.to, tx.amount) : { kind: "paid", values: [tx.to, tx.from] });
      }
      block.transfers.push({ ...tx, tx_receipt });
    }
    this.blocks.push(block);
  }

  #faulty(name, odds) {
    if (this.calm || this.random(odds) > 0) return false;
    this.met.add(name);
    return true;
  }

  fetch = async (url) => {
    const { pathname, searchParams } = new URL(url);
    if (pathname === "/ledger") return Response.json({ genesis: this.blocks[0].hash, actions: [] });
    if (this.random(4) === 0) this.grow();
    if (this.#downFor-- > 0) return refusal(503, "the node is starting");
    if (this.#faulty("a killed node", 12)) throw new TypeError("fetch failed");
    if (this.#faulty("no route", 20)) return new Response("no route", { status: 404 });
    const final = this.#faulty("a lagging node", 5) ? Math.max(this.since, this.tip.height - this.random(10)) : this.tip.height;
    if (pathname === "/history") return this.#stream(searchParams.get("after"), final);
    if (pathname === "/chain") {
      const from = Number(searchParams.get("from"));
      assert.ok(from > this.since);
      return Response.json({ final, blocks: this.blocks.slice(from, final + 1).slice(0, 2).map((block) => ({ ...block, time: "2030-01-01T00:00:00Z" })) });
    }
    const height = Number(searchParams.get("height"));
    if (height > final || this.#faulty("a pruned state", 6)) return refusal(404, "the state is not retained");
    return Response.json({ height, final: height, balance: this.blocks[height].balances[pathname.split("/").at(-1)] });
  };

  #stream(after, final) {
    const [height, number, hash] = after === "0" ? [0, "end", this.blocks[0].hash] : after.split(".");
    if (Number(height) < this.since) return refusal(410, "pruned");
    if (this.blocks[height]?.hash !== hash) return refusal(409, "the cursor is of another chain");
    let text = "", at = after;
    for (const block of this.blocks.slice(Number(height), final + 1)) {
      const items = [
        ...block.events.map((event) => ({ receipt: { events: [event] } })),
        ...block.transfers.map((tx) => ({ tx: tx.hash, action: tx.action, from: tx.from, receipt: tx.tx_receipt })),
      ];
      for (const [i, item] of items.entries()) {
        if (block.height === Number(height) && (number === "end" || i <= Number(number))) continue;
        const cursor = `${block.height}.${i}.${block.hash}`;
        text += `id: ${cursor}\ndata: ${JSON.stringify({ cursor, height: block.height, ...item })}\n\n`;
        if (this.random(5) === 0) text += `id: ${cursor}\n\n`; // A step of the node ends inside a block.
      }
      at = `${block.height}.end.${block.hash}`;
      if (this.random(4) === 0) text += `id: ${at}\n\n`;
    }
    text += `id: ${at}\n\n`;
    return new Response(this.#faulty("a cut stream", 3) ? text.slice(0, this.random(text.length)) : text);
  }
}
