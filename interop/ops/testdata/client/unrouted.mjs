// Pays and reads through a proxy that gives 404s of its own. Arguments: a node's URL and a seed.
import assert from "node:assert/strict";
import test from "node:test";
import { connect, keyFromSeed } from "@synodkit/client";

const [url, seed] = process.argv.slice(2);
const key = await keyFromSeed(seed);
const To = "66".repeat(32);
let paid = 0n;

/** Pays, and returns the stages that the client has reported. */
async function pay(client) {
  const stages = [];
  await client.send(key, "send", { To, Amount: 1n }, { onStatus: ({ stage }) => stages.push(stage) });
  assert.equal(await client.balance(To), ++paid);
  return stages;
}

for (const body of ["404 page not found", '{"message": "no route"}', '{"error": "Not Found"}']) {
  test(`an outage after the payment has left: ${body}`, async () => {
    let unrouted = 0;
    const client = await connect(url, { poll: 20, fetch: async (url, options) => {
      if (unrouted-- > 0) return new Response(body, { status: 404 });
      if (url.endsWith("/tx") && unrouted < -1) unrouted = 6;
      return fetch(url, options);
    } });
    assert.ok(!(await pay(client)).includes("unknown"));
    unrouted = 3;
    assert.equal(await client.balance(To), paid);
  });
}

test("a proxy without the route of a transaction's status", async () => {
  const client = await connect(url, { poll: 20, fetch: async (url, options) =>
    url.includes("/tx/") ? Response.json({ message: "no route" }, { status: 404 }) : fetch(url, options) });
  assert.deepEqual(await pay(client), []);
});

test("a node's own 404 is reported", async () => {
  let lost = false;
  const client = await connect(url, { poll: 20, fetch: async (url, options) => {
    if (lost || !url.endsWith("/tx")) return fetch(url, options);
    lost = true;
    return Response.json({}, { status: 202 });
  } });
  assert.equal((await pay(client))[0], "unknown");
});
