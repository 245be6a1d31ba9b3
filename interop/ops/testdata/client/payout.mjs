// Checks what concurrent payments ask of navigator.locks, which Node scans at each step. The node is a mock.
import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { connect, keyFromSeed } from "@synodkit/client";

const schema = {
  genesis: "ab".repeat(32), version: 1, rules: 2, default_fee: 1, actions: [{ name: "pay", type: "Pay" }],
  types: { Pay: { kind: "struct", fields: [{ name: "Amount", type: "uint64" }] }, uint64: { kind: "uint", bits: 64 } },
};
let posted = 0;
let reachable = true;
let failed = Promise.withResolvers();

async function fetch(url, { body }) {
  const { pathname } = new URL(url);
  let answer = { next_nonce: posted };
  if (!reachable) {
    failed.resolve();
    throw new TypeError("fetch failed");
  }
  if (pathname === "/ledger") answer = schema;
  if (pathname === "/tx") answer = { nonce: posted++ };
  if (pathname === "/txs") {
    answer = { results: JSON.parse(body).txs.map(() => ({ status: 202 })) };
    posted += answer.results.length;
  }
  if (pathname.startsWith("/tx/")) answer = { stage: "included", final: true, block: { height: 1 }, receipt: {} };
  return Response.json(answer);
}

const items = new Map();
const journal = { getItem: (name) => items.get(name), setItem: (name, text) => items.set(name, text), removeItem: (name) => items.delete(name) };
const client = await connect("http://127.0.0.1", { fetch, journal });
const key = await keyFromSeed("01".repeat(32));
const pay = (id, signal) => client.send(key, "pay", { Amount: 1 }, { id, signal });

const request = navigator.locks.request.bind(navigator.locks);
let open = 0;
let peak = 0;
navigator.locks.request = (...args) => {
  peak = Math.max(peak, ++open);
  return request(...args).finally(() => open--);
};

// The number of held and waiting locks does not grow with a payout, and equal calls are one payment.
// Each payment of a batch holds one, and three batches may overlap.
const size = 1000;
const batchMax = 64;
await Promise.all(Array.from({ length: 2 * size }, (_, i) => pay(`wage ${i % size}`)));
assert.equal(posted, size);
assert.ok(peak > 0 && peak < 3 * batchMax, `${peak} locks at once`);

// A payment that another tab or thread holds waits for it, and holds up no other.
const held = Promise.withResolvers();
const release = Promise.withResolvers();
request(`synod/${key.address}/id/held`, () => {
  held.resolve();
  return release.promise;
});
await held.promise;
const impatient = new AbortController();
const [aborted, waiting] = [pay("held", impatient.signal), pay("held")];
await pay("first");
await pay("second");
assert.equal(posted, size + 2);
impatient.abort();
await assert.rejects(aborted, { code: "pending" });
release.resolve();
await waiting;
assert.equal(posted, size + 3);

// A recorded outcome does not wait behind new payments. Those have had no effect if they give up in the queue.
reachable = false;
const outage = new AbortController();
const stuck = Promise.allSettled(["a", "b", "c"].map((id) => pay(id, outage.signal)));
assert.equal((await pay("first")).height, 1);
outage.abort();
for (const { status, reason } of await stuck) {
  assert.equal(status, "rejected");
  assert.notEqual(reason.code, "pending");
}
reachable = true;
await pay("b");
assert.equal(posted, size + 4);

// A payment that another tab or thread has sent while this call stood in the queue is not called ineffective.
await pay("shared");
const name = `synod/${key.address}/id/shared`;
const record = items.get(name);
items.delete(name);
reachable = false;
failed = Promise.withResolvers();
const late = new AbortController();
const asked = Promise.withResolvers();
journal.getItem = (item) => {
  if (item === name) asked.resolve();
  return items.get(item);
};
const ahead = Promise.all(Array.from({ length: batchMax }, (_, i) => assert.rejects(pay(`ahead ${i}`, late.signal))));
await failed.promise;
while (open <= batchMax) await setImmediate(); // They and their key have their locks.
const queued = pay("shared", late.signal);
await asked.promise;
items.set(name, record);
late.abort();
await assert.rejects(queued, { code: "pending" });
await ahead;
