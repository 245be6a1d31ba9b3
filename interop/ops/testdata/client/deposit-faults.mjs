// Takes the watcher through faults of a model network, and follows the guide after a restore and a relaunch.
// Its credits must equal the chain's transfers. The argument is the number of seeds.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { connect } from "@synodkit/client";
import { customers, Network } from "./model-network.mjs";
import { watchDeposits } from "./watcher.mjs";

// A pause between attempts takes no time, and no timeout is reached.
const realTimeout = setTimeout;
globalThis.setTimeout = (callback, delay) => (delay === 0 ? void setImmediate(callback) : realTimeout(callback, delay));
console.warn = () => {};

function randomOf(seed) {
  let draws = 0;
  return (limit) => createHash("sha256").update(`${seed}/${draws++}`).digest().readUInt32BE() % limit;
}

/** An exchange, whose database has a record of each step: the watcher's state, and the sums of the credits. */
class Exchange {
  records = [{
    state: { accounts: new Map(customers.map((address) => [address, { spent: 0n, received: 0n }])) },
    credited: Object.fromEntries(customers.map((address) => [address, 0])),
  }];

  constructor(network) {
    this.network = network;
  }

  get height() {
    return this.records.at(-1).state.last?.height ?? 0;
  }

  /** Runs the watcher up to a height. Now and then it is killed before it has stored a step. */
  async watchUntil(height) {
    const { network } = this;
    while (this.height < height) {
      const client = await connect("http://127.0.0.1", { fetch: network.fetch, poll: 0, timeout: Infinity });
      const { state, credited } = structuredClone(this.records.at(-1));
      for await (const deposits of watchDeposits(client, state)) {
        if (network.random(6) === 0) break;
        for (const { address, amount } of deposits) credited[address] += Number(amount);
        const { paid } = network.blocks[state.last.height];
        for (const address of customers) assert.ok(credited[address] <= paid[address], "a credit has no transfer");
        this.records.push(structuredClone({ state, credited }));
        if (this.height >= height) break;
      }
    }
  }

  /** Takes back the steps above a height. */
  goBackTo(height) {
    while (this.height > height) this.records.pop();
  }
}

async function trial(seed) {
  const network = new Network(randomOf(seed)), exchange = new Exchange(network);
  const watchSome = () => exchange.watchUntil(network.tip.height + 3 + network.random(8));
  const earlierHeight = () => network.since + network.random(exchange.height - network.since);
  const faults = [
    function prune() {
      const heights = exchange.records.map(({ state }) => state.last?.height ?? 0);
      network.since = heights.findLast((height) => height < exchange.height); // A restore needs a step to go back to.
    },
    function upgrade() {
      network.upgrade();
    },
    async function restore() {
      const height = earlierHeight();
      network.restore(height);
      await assert.rejects(exchange.watchUntil(Infinity), { code: "gap" });
      exchange.goBackTo(height);
    },
    async function relaunch() {
      const height = earlierHeight();
      network.relaunch(height);
      await assert.rejects(exchange.watchUntil(Infinity), { code: "gap" });
      exchange.goBackTo(height);
      delete exchange.records.at(-1).state.last;
      exchange.records = exchange.records.slice(-1);
    },
  ];
  while (faults.length > 0) {
    await watchSome();
    await faults.splice(network.random(faults.length), 1)[0]();
  }
  await watchSome();
  network.calm = true;
  await watchSome();
  assert.deepEqual(exchange.records.at(-1).credited, network.tip.paid);
  return network.met;
}

// A sweep of many addresses reads its block once.
{
  const network = new Network(() => 1);
  network.calm = true;
  network.grow();
  network.tip.transfers = customers.map((from) => ({ hash: from, action: "send", from, to: from, amount: 1, fee: 0, tx_receipt: {} }));
  let reads = 0;
  const client = await connect("http://127.0.0.1", { fetch(url) {
    if (url.includes("/chain?")) reads++;
    return network.fetch(url);
  } });
  for await (const _ of watchDeposits(client, new Exchange(network).records[0].state)) break;
  assert.equal(reads, 1);
}

let met = new Set();
for (let seed = 0; seed < Number(process.argv[2] ?? 50); seed++) {
  met = met.union(await trial(seed).catch((cause) => {
    throw new Error(`seed ${seed}`, { cause });
  }));
}
assert.deepEqual(met, new Set(["a killed node", "no route", "a lagging node", "a pruned state", "a cut stream"]));
