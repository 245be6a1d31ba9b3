// Checks that a worker thread makes its payment after it has waited for another thread's lock. The node is a mock.
import assert from "node:assert/strict";
import { once } from "node:events";
import { setTimeout } from "node:timers/promises";
import { isMainThread, parentPort, Worker } from "node:worker_threads";
import { connect, keyFromSeed } from "@synodkit/client";

const key = await keyFromSeed("01".repeat(32));
const lock = `synod/${key.address}/id/wage`;

if (isMainThread) {
  const said = [];
  let exit;
  await navigator.locks.request(lock, async () => {
    const worker = new Worker(import.meta.filename).on("message", (text) => said.push(text));
    exit = once(worker, "exit");
    await once(worker, "message");
    await Promise.race([exit, setTimeout(1000)]); // A thread that nothing keeps alive ends meanwhile.
  });
  await exit;
  assert.deepEqual(said, ["sending", "paid"]);
} else {
  const schema = { genesis: "ab".repeat(32), version: 1, rules: 2, default_fee: 1, actions: [{ name: "pay", type: "Pay" }], types: { Pay: { kind: "struct" } } };
  const fetch = async (url) => Response.json(url.endsWith("/ledger") ? schema : { next_nonce: 0, stage: "included", final: true, block: { height: 1 }, receipt: {} });
  const items = new Map();
  const journal = { getItem: (name) => items.get(name), setItem: (name, text) => items.set(name, text), removeItem: (name) => items.delete(name) };
  const client = await connect("http://127.0.0.1", { fetch, journal });
  parentPort.postMessage("sending");
  client.send(key, "pay", {}, { id: "wage" }).then(() => parentPort.postMessage("paid"));
}
