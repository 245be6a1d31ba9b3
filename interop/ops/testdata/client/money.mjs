// Pays on the chain of cmd/synod, and indexes it. Arguments: a node's URL and a seed.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import test from "node:test";
import { fileURLToPath } from "node:url";
import { connect, fileJournal, keyFromSeed } from "@synodkit/client";

const [url, seed] = process.argv.slice(2);
const key = await keyFromSeed(seed);
const client = await connect(url, { poll: 20 });
const beside = (name) => fileURLToPath(new URL(name, import.meta.url));

test("a payment, a failure and a refusal", async () => {
  const To = "33".repeat(32);
  const dry = await client.simulate(key, "send", { To, Amount: 5 });
  assert.equal(await client.query("bank.balances", To), undefined);
  assert.deepEqual((await client.send(key, "send", { To, Amount: 5 }, { budget: dry.work })).receipt, dry.receipt);
  const tooMuch = { To, Amount: 10000000000000001n };
  const balance = await client.balance(key.address);
  await assert.rejects(client.send(key, "send", tooMuch), { code: "refused", message: /^nothing was sent.*insufficient funds/ });
  assert.equal(await client.balance(key.address), balance);
  const outdated = await connect(url, { poll: 20, fetch: async (url, options) => {
    const response = await fetch(url, options);
    return url.endsWith("/simulate") ? Response.json({ ...await response.json(), current: false }) : response;
  } });
  const failed = await outdated.send(key, "send", tooMuch).catch((error) => error);
  assert.equal(failed.code, "failed");
  const { value: block } = await client.blocks(failed.outcome.height).next();
  assert.equal(block.transfers.find(({ hash }) => hash === failed.outcome.hash).amount, 10000000000000001n);
  await assert.rejects(client.send(key, "send", { To, Amount: 5 }, { fee: 0 }), { code: "refused" });
  assert.equal(await client.query("bank.balances", To), 5n);
  assert.equal(typeof await client.query("bank.supply", {}), "bigint");
  assert.equal((await client.query("@version")).version, 2);
  await assert.rejects(connect(url, { genesis: To }), { code: "invalid" });
});

test("an id needs a journal, and a file journal outlasts its process", async () => {
  const To = "99".repeat(32);
  await assert.rejects(client.send(key, "send", { To, Amount: 5 }, { id: "order 17" }), { code: "invalid", message: /fileJournal/ });
  const rivals = [fileJournal(beside("journals/rivals")), fileJournal(beside("journals/rivals"))];
  const item = "synod/alice/id/order 17";
  for (const journal of rivals) assert.equal(await journal.getItem(item), null);
  await rivals[0].setItem(item, "first");
  await assert.rejects(rivals[1].setItem(item, "second"), { code: "pending", message: /another process/ });
  assert.equal(await rivals[1].getItem(item), "first");

  const program = `import { connect, fileJournal, keyFromSeed } from "@synodkit/client";
    const [url, seed, To] = process.argv.slice(1);
    const client = await connect(url, { poll: 20, journal: fileJournal("journals/alice") });
    await client.send(await keyFromSeed(seed), "send", { To, Amount: 5n }, { id: "../order 17" });`;
  for (let run = 0; run < 2; run++) {
    const child = spawn(process.execPath, ["--input-type=module", "-e", program, url, seed, To], { cwd: beside("."), stdio: "inherit" });
    assert.deepEqual(await once(child, "exit"), [0, null]);
  }
  assert.equal(await client.balance(To), 5n);
});

test("an indexer that is killed at random sees each event once", async () => {
  const To = "44".repeat(32);
  const amounts = Array.from({ length: 60 }, (_, i) => i + 1);
  let last = Infinity;
  const paying = Promise.all(amounts.map((Amount) => client.send(key, "send", { To, Amount }))).then((outcomes) => {
    last = Math.max(...outcomes.map(({ height }) => height));
  });
  let state;
  for (let kills = 0; kills < 10 || state.next <= last; kills++) {
    const child = spawn(process.execPath, [beside("indexer.mjs"), url, beside("index.json")], { stdio: ["ignore", "pipe", "inherit"] });
    child.stdout.once("data", () => setTimeout(() => child.kill("SIGKILL"), Math.random() * 5 * kills));
    assert.deepEqual(await once(child, "exit"), [null, "SIGKILL"]);
    state = JSON.parse(readFileSync(beside("index.json")));
  }
  await paying;
  const seen = state.events.filter(({ values }) => values?.[1] === To).map(({ values }) => Number(values[2]));
  assert.deepEqual(seen.sort((a, b) => a - b), amounts);

  const all = [];
  for (let height = 1; height < state.next; height++) {
    const block = await (await fetch(`${url}/block/${height}`)).json();
    all.push(...block.events ?? [], ...block.transfers.flatMap((tx) => tx.tx_receipt.events ?? []));
  }
  assert.deepEqual(state.events, all);
});
