// Pays across a restore. Arguments: the URLs of a chain and of its restored copy, and a seed.
import assert from "node:assert/strict";
import { connect, keyFromSeed } from "@synodkit/client";

const [lost, restored, seed] = process.argv.slice(2);
const key = await keyFromSeed(seed);
const To = "44".repeat(32);
let node = lost;
const client = await connect(lost, { poll: 20, timeout: 60_000, fetch: (url, options) => fetch(url.replace(lost, node), options) });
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
