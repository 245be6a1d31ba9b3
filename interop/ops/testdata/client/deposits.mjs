// Runs the watcher on the chain of testdata/misleading. Arguments: a step, a node's URL and a file for the watcher's state.
// The step "genesis" prints the chain's first balances. "relaunched" needs a chain from an export after "first".
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { deserialize, serialize } from "node:v8";
import { connect, keyFromSeed } from "@synodkit/client";
import { watchDeposits } from "./watcher.mjs";

const [step, url, file] = process.argv.slice(2);
const [payer, customer, winner, owner, heir] = await Promise.all([1, 2, 3, 4, 5].map((n) => keyFromSeed(`0${n}`.repeat(32))));
const cold = "77".repeat(32);
const inheritance = 2n ** 60n + 77n; // A number cannot hold this.

if (step === "genesis") {
  console.log(`${payer.address},1000000000\n${heir.address},${inheritance}\n${owner.address},9`);
  process.exit();
}

// Without dry runs, failed transactions reach the blocks that the watcher reads.
const withoutDryRun = (url, options) => (url.endsWith("/simulate") ? Promise.reject(new Error("lost")) : fetch(url, options));
const client = await connect(url, { poll: 20, fetch: withoutDryRun });
const send = (key, action, To, Amount) => client.send(key, action, { To, Amount: BigInt(Amount) });
const newState = () => ({ accounts: new Map([customer, winner, owner, heir].map(({ address }) => [address, { spent: 0n, received: 0n }])) });

/** Returns the sums of the deposits up to a height, by address. With restarts, the watcher begins anew after each of its steps. */
async function credit(client, state, height, restarts = false) {
  const credited = {};
  while ((state.last?.height ?? 0) < height) {
    for await (const deposits of watchDeposits(client, state)) {
      for (const { address, amount } of deposits) credited[address] = (credited[address] ?? 0n) + amount;
      if (restarts || state.last.height === height) break;
    }
  }
  return credited;
}

async function eventsUpTo(height) {
  const events = [];
  for await (const block of client.blocks(1)) {
    events.push(...block.events, ...block.transfers.flatMap((tx) => tx.tx_receipt.events ?? []));
    if (block.height === height) return events;
  }
}

/** Returns what a watcher that trusts events would credit. */
const byEvents = (events, { address }) =>
  events.filter(({ kind, values }) => kind === "transfer" && values[1] === address).reduce((sum, { values }) => sum + BigInt(values[2]), 0n);

async function first() {
  const assigned = await send(payer, "assign", owner.address, 0);
  await send(payer, "send", customer.address, 1000);
  await send(payer, "pretend", customer.address, 900_000);
  await assert.rejects(send(payer, "send", customer.address, 1e15), { code: "failed" });
  await send(customer, "send", cold, 300);
  await send(customer, "send", customer.address, 50);
  await assert.rejects(send(customer, "send", cold, 1e15), { code: "failed" });
  await send(heir, "send", cold, 2n ** 53n + 1n);
  await send(payer, "send", customer.address, 20);
  await send(payer, "award", winner.address, 5);
  for await (const block of client.blocks(assigned.height + 1)) {
    if (block.events.some(({ kind }) => kind === "reward")) break;
  }
  await client.send(payer, "slash", {});
  const { height } = await send(payer, "send", cold, 1);

  const events = await eventsUpTo(height);
  for (const kind of ["truncated", "slash", "burn"]) assert.ok(events.some((event) => event.kind === kind), kind);
  assert.deepEqual([customer, winner, heir].map((key) => byEvents(events, key)), [1000n + 900_000n + 50n + 20n, 0n, 0n]);
  const commission = byEvents(events, owner);
  assert.ok(commission > 0n);
  const want = { [customer.address]: 1020n, [winner.address]: 5n, [heir.address]: inheritance, [owner.address]: 9n + commission };

  const state = newState();
  assert.deepEqual(await credit(client, state, height), want);
  assert.deepEqual(await credit(client, newState(), height, true), want, "with restarts");

  let refusals = 0;
  const pruned = await connect(url, { poll: 20, fetch: async (url, options) => {
    if (!url.includes("?height=") || url.endsWith(`?height=${height}`)) return fetch(url, options);
    refusals++;
    return Response.json({ error: "the state is not retained" }, { status: 404 });
  } });
  assert.deepEqual(await credit(pruned, newState(), height), want, "at a node without the earlier states");
  assert.ok(refusals > 0);

  const old = await connect(url, { fetch: (url, options) => fetch(url.replace(/\?height=.*/, ""), options) });
  await assert.rejects(credit(old, newState(), height), /too old/);

  // A node lists no flags once it has dropped their version, and a chain may give them other names or a text form.
  for (const [listed, changed] of [['"amount":300', '"tokens":300'], ['"amount":300', '"amount":"3.00"'], ['"to":', '"payee":']]) {
    const other = await connect(url, { fetch: async (url, options) => {
      const answer = await fetch(url, options);
      if (!url.includes("/chain?")) return answer;
      return new Response((await answer.text()).replaceAll(listed, changed), { status: answer.status });
    } });
    await assert.rejects(credit(other, newState(), height), /whose cost is unknown/, changed);
  }

  await assert.rejects(credit(client, { ...newState(), last: { height: 1, hash: "00" } }, height), /lacks the cursor/);

  // The export is of this height, so the following blocks are lost.
  writeFileSync(file, serialize(state));
  const taken = await send(payer, "take", heir.address, 7);
  await assert.rejects(credit(client, structuredClone(state), taken.height), /has lost 7 tokens/);
  const other = await send(customer, "pretend", cold, 1);
  state.accounts.delete(heir.address);
  await assert.rejects(credit(client, state, other.height), /has signed pretend/);
  console.log(height);
}

async function relaunched() {
  const { accounts } = deserialize(readFileSync(file));
  const { height } = await send(payer, "send", customer.address, 3);
  assert.deepEqual(await credit(client, { accounts }, height), { [customer.address]: 3n });
}

await { first, relaunched }[step]();
