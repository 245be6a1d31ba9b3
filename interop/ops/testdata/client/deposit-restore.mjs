// Takes the watcher from a chain to its restore. Arguments: a payer's seed, the chain's URL, and that of the restored chain.
// Without the last, it only makes the deposit that the backup keeps.

import assert from "node:assert/strict";
import { connect, keyFromSeed } from "@synodkit/client";
import { watchDeposits } from "./watcher.mjs";

const [seed, lostURL, restoredURL] = process.argv.slice(2);
const payer = await keyFromSeed(seed), customer = "11".repeat(32);
const pay = (client, Amount) => client.send(payer, "send", { To: customer, Amount });
const lost = await connect(lostURL, { poll: 20 });
if (!restoredURL) {
  await pay(lost, 100n);
  process.exit();
}

const records = [{ state: { accounts: new Map([[customer, { spent: 0n, received: 0n }]]) }, credited: 0n }];

/** Goes on from the last record up to a height, and returns the sum of the credits. */
async function creditUpTo(client, height) {
  let { state, credited } = structuredClone(records.at(-1));
  for await (const deposits of watchDeposits(client, state)) {
    for (const { amount } of deposits) credited += amount;
    records.push(structuredClone({ state, credited }));
    if (state.last.height >= height) return credited;
  }
}

assert.equal(await creditUpTo(lost, (await pay(lost, 20n)).height), 120n);

const restored = await connect(restoredURL, { poll: 20 });
await assert.rejects(creditUpTo(restored, Infinity), { code: "gap" });
const { origin } = await (await fetch(`${restoredURL}/status`)).json();
while (records.at(-1).state.last?.height > origin.height) records.pop();
assert.equal(records.at(-1).credited, 100n);
assert.equal(await creditUpTo(restored, (await pay(restored, 3n)).height), 103n);
