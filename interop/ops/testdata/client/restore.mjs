// Pays across a restore. Arguments: the URLs of a chain and of its restored copy, and a seed.
import assert from "node:assert/strict";
import { fileURLToPath } from "node:url";
import { connect, fileJournal, keyFromSeed } from "@synodkit/client";

const [lost, restored, seed] = process.argv.slice(2);
const key = await keyFromSeed(seed);
const To = "44".repeat(32);
let node = lost;
let era = 0; // If set, it replaces the node's own.
async function forward(url, options) {
  const response = await fetch(url.replace(lost, node), options);
  if (!era || !url.includes("/account/")) return response;
  return Response.json({ ...await response.json(), origin: { era, height: 1 } });
}
const client = await connect(lost, { poll: 20, timeout: 60_000, fetch: forward, journal: fileJournal(fileURLToPath(new URL("journal", import.meta.url))) });
const pay = (Amount) => client.send(key, "send", { To, Amount }, { id: String(Amount) });

await pay(1n);
const second = await pay(10n);
node = restored;
await pay(100n); // It takes the nonce of the first.
assert.equal(await client.balance(To), 100n);
assert.equal((await pay(10n)).hash, second.hash);
const first = await pay(1n);
assert.deepEqual(await pay(1n), first);
assert.equal(await client.balance(To), 111n);

// After a second restore, a node that has missed it reopens nothing.
era = 2;
const paid = await pay(1000n);
node = lost;
era = 1;
assert.deepEqual(await pay(1000n), paid);
