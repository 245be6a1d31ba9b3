// Counts the transactions and requests of payments that begin together. Arguments: a node's URL and a seed.
import assert from "node:assert/strict";
import test from "node:test";
import { setTimeout } from "node:timers/promises";
import { connect, keyFromSeed } from "@synodkit/client";

const [url, seed] = process.argv.slice(2);
const key = await keyFromSeed(seed);
const schema = await (await connect(url)).schema();
const [action] = schema.actions;
const argsOf = (n) => Object.fromEntries(schema.types[action.type].fields.map(({ name, type }) =>
  [name, schema.types[type].kind === "address" ? "77".repeat(32) : String(n)]));
const account = async () => (await fetch(`${url}/account/${key.address}`)).json();
const range = (length) => Array.from({ length }, (_, i) => i);
const txsOf = ({ body }) => JSON.parse(body).txs ?? [JSON.parse(body).tx];
const isSubmission = (url) => /\/txs?$/.test(url);
const codesOf = (settled) => settled.map(({ reason }) => reason?.code ?? reason?.name ?? "paid");

function journalIn(items = new Map()) {
  return { getItem: (name) => items.get(name), setItem: (name, value) => items.set(name, value), removeItem: (name) => items.delete(name) };
}

/** Returns a client whose requests take 40 ms. These tests count transactions, so only rehearse decides a dry run. */
function through(forward, { rehearse = () => Response.json({}), ...options } = {}) {
  return connect(url, { journal: journalIn(), ...options, fetch: async (url, options) => {
    await setTimeout(40, undefined, { signal: options.signal });
    const response = await forward(url, options);
    return url.endsWith("/simulate") ? rehearse(txsOf(options)[0]) : response;
  } });
}

/** A transaction that fails has run too. */
const send = (client, id, terms, n = 1) =>
  client.send(key, action.name, argsOf(n), { id: String(id), ...terms }).catch((error) => error.outcome ?? Promise.reject(error));

/** Checks that a task spends so many nonces, or as many as it returns. */
async function spends(count, task) {
  const before = await account();
  const returned = await task();
  assert.equal((await account()).next_nonce - before.next_nonce, count ?? returned);
}

const runs = (count, name, task) => test(name, () => spends(count, task));

runs(1000, "a payout shares its requests, and none of its payments times out", async () => {
  const counts = {};
  let dryRuns = 0, dryRunsPeak = 0;
  const client = await through(async (url, options) => {
    const request = `${options.method ?? "GET"} /${new URL(url).pathname.split("/")[1]}`;
    counts[request] = (counts[request] ?? 0) + 1;
    if (!url.endsWith("/simulate")) return fetch(url, options);
    dryRunsPeak = Math.max(dryRunsPeak, ++dryRuns);
    return fetch(url, options).finally(() => dryRuns--);
  });
  const outcomes = await Promise.all(range(1000).map((i) => send(client, i)));
  console.log(counts);
  assert.equal(new Set(outcomes.map(({ hash }) => hash)).size, 1000);
  assert.ok(counts["GET /ledger"] < 100 && counts["GET /tx"] < 3000 && dryRunsPeak <= 33, JSON.stringify({ counts, dryRunsPeak }));
  assert.equal(counts["POST /txs"] > 0, schema.rules > 0, "equal payments under Rules 0 need If-None-Match");
});

runs(64, "only the first of a key's pending payments polls", async () => {
  const polls = new Map();
  let stalled = true;
  const client = await through(async (url, options) => {
    if (!stalled || !url.includes("/tx/")) return fetch(url, options);
    polls.set(url, (polls.get(url) ?? 0) + 1);
    stalled = polls.get(url) < 6;
    return Response.json({ stage: "pending" });
  });
  await Promise.all(range(64).map((i) => send(client, i)));
  assert.ok([...polls.values()].filter((count) => count > 2).length < 4, String([...polls.values()]));
});

// A step is a write to the journal, or the beginning or the end of a request. The restarted wallet repeats its
// payments one at a time, the last first, so each may find earlier nonces missing.
test("a kill at each step", async () => {
  const ids = range(3);
  for (let step = 0, finished = false; !finished; step++) {
    await spends(ids.length, async () => {
      const items = new Map();
      const killed = new AbortController();
      let left = Infinity, survived, journalled = false;
      const pass = () => {
        if (left-- === 0) {
          survived = new Map(items);
          killed.abort();
        }
        killed.signal.throwIfAborted();
      };
      const journal = { ...journalIn(items), setItem(name, value) {
        pass();
        journalled = true;
        items.set(name, value);
      } };
      const client = await through(async (url, options) => {
        if (url.includes("/tx/") || (!journalled && !url.endsWith("/simulate"))) return fetch(url, options); // These change nothing.
        pass();
        return fetch(url, options).finally(pass);
      }, { journal });
      left = step;
      await Promise.allSettled(ids.map((id) => send(client, id, { signal: killed.signal })));
      finished = !survived;
      if (finished) return assert.ok(step > 4 * ids.length);
      const restarted = await connect(url, { journal: journalIn(survived), poll: 20, fetch: (url, options) =>
        url.endsWith("/simulate") ? Response.json({}) : fetch(url, options) });
      for (const id of ids.toReversed()) await send(restarted, id);
    });
  }
});

for (const hurried of [0, 1]) { // The first leads the batch.
  for (const step of ["/account/", "/simulate", "sign", "/tx"]) {
    runs(undefined, `payment ${hurried} is aborted at ${step}, and the others go on`, async () => {
      const aborted = new AbortController();
      const client = await through(async (url, options) => {
        if (url.includes(step)) aborted.abort();
        return fetch(url, options);
      });
      let signatures = 0;
      const slowKey = { address: key.address, sign(message) {
        if (step === "sign" && ++signatures === 3) aborted.abort();
        return key.sign(message);
      } };
      const pay = (i) => client.send(slowKey, action.name, argsOf(1), { id: String(i), signal: i === hurried ? aborted.signal : undefined });
      const codes = codesOf(await Promise.allSettled(range(4).map(pay)));
      const [code] = codes.splice(hurried, 1);
      assert.ok(codes.every((code) => code === "paid" || code === "failed"), String(codes));
      if (code !== "pending") return 3;
      await send(client, hurried);
      return 4;
    });
  }
}

runs(3, "a failed dry run behind another payment is repeated, and a refused one leaves no gap", async () => {
  const failure = (current) => Response.json({ current, receipt: { failure: "refused" } });
  const answers = [failure(true), Response.json({}), Response.json({ error: "no" }, { status: 400 }), failure(true), Response.json({}), failure(false)];
  const client = await through((url, options) => url.endsWith("/simulate") || fetch(url, options), { rehearse: () => answers.shift() });
  const codes = codesOf(await Promise.allSettled(range(5).map((i) => send(client, i))));
  assert.deepEqual(codes.sort(), ["paid", "paid", "paid", "refused", "refused"]);
  assert.deepEqual(answers, []);
});

runs(7, "a refusal in the middle", async () => {
  const { signal } = new AbortController(); // It never fires.
  const journal = journalIn();
  let submissions = 0, refused;
  const submit = async (tx, headers) => {
    if (++submissions === 2) refused = tx;
    if (tx !== refused) return fetch(`${url}/tx`, { method: "POST", body: JSON.stringify({ tx }), headers });
    return Response.json({ error: "lacks funds" }, { status: 400 });
  };
  const forward = async (url, options) => {
    if (!isSubmission(url)) return fetch(url, options);
    if (url.endsWith("/tx")) return submit(txsOf(options)[0], options.headers);
    const results = [];
    for (const tx of txsOf(options)) results.push({ status: (await submit(tx, options.headers)).status });
    return Response.json({ results });
  };
  const impatient = await through(forward, { journal, poll: 20, timeout: 5000 });
  const settled = await Promise.allSettled(range(4).map((i) => send(impatient, i, { signal })));
  const client = await through(forward, { journal, poll: 20 });
  assert.equal(codesOf(settled).filter((code) => code === "pending").length, 3);
  assert.ok(settled.some(({ reason }) => /waits for nonce/.test(reason?.message)));
  await Promise.all(range(3).map((i) => send(client, `new ${i}`, {}, 2))); // The first takes the missing nonce.
  await Promise.all(range(4).map((i) => send(client, i)));
});

runs(4, "the lowest fee gets the first nonce, and a payment without a dry run the last", async () => {
  const terms = [{ fee: 257 }, { fee: 280 }, { fee: "270" }, { fee: 260n }];
  const items = new Map();
  const firstFee = "190101"; // This is 257 in CBOR.
  const rehearse = (tx) => Response.json({}, { status: tx.includes(firstFee) ? 503 : 200 });
  const client = await through(fetch, { journal: journalIn(items), rehearse });
  await Promise.all(terms.map((terms, i) => send(client, i, terms)));
  const nonceOf = (i) => JSON.parse(items.get(`synod/${key.address}/id/${i}`)).nonce;
  assert.deepEqual(range(4).sort((a, b) => nonceOf(a) - nonceOf(b)), [3, 2, 1, 0]);
});

for (const takesEffect of [true, false]) {
  runs(4, `a failed write is pending, and holds up no other payment; it takes effect: ${takesEffect}`, async () => {
    const items = new Map();
    let entries = 0, failed;
    const journal = { ...journalIn(items), setItem(name, value) {
      const fails = name.includes("/id/") && ++entries === 2;
      if (!fails || takesEffect) items.set(name, value);
      if (!fails) return;
      failed = name.split("/").at(-1);
      throw new Error("the disk has failed");
    } };
    const client = await through(fetch, { journal, timeout: 20_000 });
    const codes = codesOf(await Promise.allSettled(range(4).map((i) => send(client, i, {}, 1 + i))));
    assert.deepEqual(codes, range(4).map((i) => (i === Number(failed) ? "pending" : "paid")));
    await send(client, failed, {}, 1 + Number(failed));
  });
}

for (const [name, onBatch] of Object.entries({
  "lacks the route": () => new Response("no route", { status: 404 }),
  "loses the answer": (url, options) => fetch(url, options).then(() => new Response("", { status: 504 })),
  "accepts and drops all": (_, options) => Response.json({ results: txsOf(options).map(() => ({ status: 202 })) }),
})) {
  runs(40, `a proxy ${name}`, async () => {
    const client = await through((url, options) => (url.endsWith("/txs") ? onBatch : fetch)(url, options));
    await Promise.all(range(40).map((i) => send(client, i)));
  });
}

runs(20, "two wallets with one key", async () => {
  const wallets = [await through(fetch), await through(fetch)];
  await Promise.all(range(20).map((i) => send(wallets[i % 2], i, {}, 1 + i % 2)));
});

runs(undefined, "two wallets that sign the same bytes notice it", async () => {
  const wallets = [await through(fetch), await through(fetch)];
  const terms = schema.rules ? { expires: 2 ** 35 } : {};
  const settled = await Promise.allSettled(range(6).map((i) => send(wallets[i % 2], i, terms)));
  assert.ok(settled.every(({ reason }) => !reason || /the same bytes/.test(reason.message)));
  return codesOf(settled).filter((code) => code === "paid").length;
});

if (schema.rules) {
  runs(80, "a balancer repeats requests, and has a node that lags", async () => {
    const stale = await account();
    let turn = 0;
    const client = await through(async (url, options) => {
      const lagging = ++turn % 3 === 0;
      if (lagging && url.includes("/account/")) return Response.json(stale);
      if (lagging && url.includes("/tx/")) return Response.json({ error: "it is unknown here" }, { status: 404 });
      if (isSubmission(url)) await fetch(url, options);
      return fetch(url, options);
    });
    await Promise.all(range(80).map((i) => send(client, i)));
  });
}
