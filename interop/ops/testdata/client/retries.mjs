// Counts the transactions that sends cause over a faulty connection. Arguments: a node's URL and a seed.
import assert from "node:assert/strict";
import test from "node:test";
import { connect, keyFromSeed } from "@synodkit/client";

const [url, seed] = process.argv.slice(2);
const key = await keyFromSeed(seed);
const journal = newJournal();
// These tests count transactions, so a failed dry run must not hold one back.
const unheeded = (fetch) => async (url, options) => {
  const response = await fetch(url, options);
  return url.endsWith("/simulate") && response.ok ? Response.json({}) : response;
};
const through = (fetch, options) => connect(url, { fetch: unheeded(fetch), journal, poll: 20, ...options });
const client = await through(fetch);
const schema = await client.schema();
const [action] = schema.actions;
const argsOf = (n) => Object.fromEntries(schema.types[action.type].fields.map(({ name, type }) =>
  [name, schema.types[type].kind === "address" ? "22".repeat(32) : String(n)]));
// A transaction that fails has run too.
const send = (client, terms, n = 1) => client.send(key, action.name, argsOf(n), terms).catch((error) => error.outcome ?? Promise.reject(error));
const account = async () => (await fetch(`${url}/account/${key.address}`)).json();

function newJournal() {
  const items = new Map();
  return { getItem: (name) => items.get(name), setItem: (name, value) => items.set(name, value), removeItem: (name) => items.delete(name) };
}

function runs(count, name, body) {
  test(name, async () => {
    const before = await account();
    await body();
    assert.equal((await account()).next_nonce - before.next_nonce, count);
  });
}

/** Gives up at the first attempt, which reaches the node or not. */
async function interrupt(delivered, terms, options) {
  const controller = new AbortController();
  const faulty = await through(async (url, options) => {
    if (url.endsWith("/simulate")) throw new Error("lost"); // An expired payment then gets as far.
    if (!url.endsWith("/tx")) return fetch(url, options);
    if (delivered) await fetch(url, options);
    controller.abort();
    throw new Error("lost");
  }, options);
  await assert.rejects(send(faulty, { ...terms, signal: controller.signal }), { code: "pending" });
}

for (const delivered of [true, false]) {
  runs(1, `a retry with a higher fee; delivered: ${delivered}`, async () => {
    await interrupt(delivered);
    await send(client, { fee: 100 });
  });
  for (const n of [1, 2]) {
    runs(2, `a retry after a payment of ${n}; delivered: ${delivered}`, async () => {
      const id = `${delivered} ${n}`;
      await interrupt(delivered, { id });
      assert.notEqual((await send(client, {}, n)).hash, (await send(client, { id })).hash);
    });
  }
}

runs(1, "one id is one payment", async () => {
  const [first, second] = await Promise.all([send(client, { id: "once" }), send(client, { id: "once" })]);
  assert.deepEqual(first, second);
  await assert.rejects(send(client, { id: "once" }, 2), { code: "pending", message: /other arguments/ });
});

runs(1, "an open payment is not made again after a relaunch", async () => {
  await interrupt(true, { id: "relaunch" });
  const relaunched = await through(async (url, options) => {
    assert.ok(!url.endsWith("/tx"), "it pays again");
    return url.endsWith("/ledger") ? Response.json({ ...schema, genesis: "33".repeat(32) }) : fetch(url, options);
  }, { timeout: 5000 });
  await assert.rejects(send(relaunched, { id: "relaunch" }), { code: "pending", message: /has genesis/ });
  await send(client, { id: "relaunch" });
});

runs(16, "equal payments at once, while requests and replies are lost", async () => {
  const lossy = await through(async (url, options) => {
    const fate = url.endsWith("/ledger") ? 1 : Math.random();
    if (fate < 0.2) throw new Error("lost request");
    const response = await fetch(url, options);
    return fate < 0.4 ? new Response("Bad gateway", { status: 502 }) : response;
  });
  const outcomes = await Promise.all(Array.from({ length: 16 }, (_, i) => send(lossy, i < 4 ? {} : { id: `equal ${i}` })));
  assert.equal(new Set(outcomes.map(({ hash }) => hash)).size, 16);
});

runs(2, "a node that lags gives a spent nonce", async () => {
  const stale = await account();
  const lagging = await through(async (url, options) => url.includes("/account/") ? Response.json(stale) : fetch(url, options));
  await send(lagging);
  await send(lagging);
});

runs(0, "a key that signs wrongly is refused", async () => {
  const broken = { address: key.address, sign: async () => new Uint8Array(64) };
  await assert.rejects(client.send(broken, action.name, argsOf(1)), { code: "refused" });
});

runs(2, "a node that lags gives a spent nonce after a restart", async () => {
  const stale = [await account()];
  await send(client);
  const lagging = async (url, options) => url.includes("/account/") && stale.length ? Response.json(stale.pop()) : fetch(url, options);
  await send(await through(lagging, { journal: newJournal() }), {}, schema.rules ? 1 : 2);
});

runs(2, "the node drops an abandoned payment that another waits for", async () => {
  const before = await account();
  await interrupt(false, { id: "abandoned" });
  const whilePending = [{ ...before, next_nonce: before.next_nonce + 1 }];
  const dropping = async (url, options) => url.includes("/account/") && whilePending.length ? Response.json(whilePending.pop()) : fetch(url, options);
  await send(await through(dropping), {}, 2);
  await send(client, { id: "abandoned" });
});

if (schema.rules) {
  runs(3, "equal payments of wallets that share a key", async () => {
    await Promise.all([1, 2, 3].map(async () => send(await through(fetch, { journal: newJournal() }))));
  });
  runs(0, "a lost payment expires", async () => {
    await interrupt(false, { expires: 1 });
    await assert.rejects(send(client, { expires: 1 }), { code: "refused", message: /has not run/ });
  });
  runs(1, "an earlier form outlives the expiry of a retry", async () => {
    await interrupt(true);
    await send(client, { expires: 1 });
  });
}

runs(0, "nothing leaves before it is in the journal", async () => {
  const journal = { getItem: () => null, setItem: () => Promise.reject(new Error("disk full")) };
  await assert.rejects(send(await through(fetch, { journal })), /disk full/);
});

runs(1, "a damaged entry pays nothing twice", async () => {
  const journal = newJournal();
  const name = `synod/${key.address}/id/damaged`;
  await interrupt(true, { id: "damaged" }, { journal });
  const whole = journal.getItem(name);
  const resumed = await through(fetch, { journal });
  for (const field of ["nonce", "lastExpiry", "hashes"]) {
    journal.setItem(name, whole.replace(new RegExp(`("${field}":\\D*)(\\d)`), (_, before, digit) => before + (digit ^ 1)));
    await assert.rejects(send(resumed, { id: "damaged" }), { code: "pending", message: /is damaged/ });
  }

  const rewritten = JSON.stringify({ ...JSON.parse(whole), searchFrom: 0 }); // as by an earlier release
  journal.setItem(name, rewritten.replace(/("hashes":\D*)(\d)/, (_, before, digit) => before + (digit ^ 1)));
  await assert.rejects(send(resumed, { id: "damaged" }), { code: "pending", message: /is damaged/ });
  journal.setItem(name, rewritten.replace(/("tx":")./, "$1z"));
  await assert.rejects(send(resumed, { id: "damaged" }), { code: "pending", message: /is damaged/ });
  journal.setItem(name, rewritten.replace('"searchFrom":0', '"searchFrom":1'));
  assert.deepEqual(await send(resumed, { id: "damaged" }), await send(resumed, { id: "damaged" }));
});
