// Checks history and follow against a node that is a script of answers.

import assert from "node:assert/strict";
import { mock } from "node:test";
import { connect } from "@synodkit/client";

const event = (cursor, value) => `id: ${cursor}\ndata: ${JSON.stringify({ cursor, receipt: { events: [{ kind: "k", values: [value] }] } })}\n\n`;
const refusal = (status, error) => Response.json({ error }, { status });

/** Delivers one byte at a time, so that characters and events are split everywhere. */
const trickle = (text) => new Response(ReadableStream.from([...new TextEncoder().encode(text)].map((byte) => Uint8Array.of(byte))));

async function scripted(...answers) {
  const asked = [];
  const fetch = async (url) => {
    if (url.endsWith("/ledger")) return Response.json({ genesis: "g", actions: [] });
    asked.push(new URL(url).search);
    return answers.shift();
  };
  return { client: await connect("http://127.0.0.1:1", { fetch, poll: 1 }), asked };
}

{
  const { client, asked } = await scripted(
    trickle("id: start\n\n"),
    trickle(event("a", "é\n\nid: x") + event("b", "cut").slice(0, -1)),
    refusal(503, "the node is starting"),
    new Response("no route", { status: 404 }),
    trickle(`: a proxy's comment\n\n${event("b", "whole")}id: later\n\n`),
    refusal(409, "the cursor is of another chain"),
  );
  const values = [];
  await assert.rejects(async () => {
    for await (const item of client.follow({ kind: "k" })) values.push(item.receipt.events[0].values[0]);
  }, { code: "gap" });
  assert.deepEqual(values, ["é\n\nid: x", "whole"]);
  assert.deepEqual(asked, ["", "&after=start", "&after=a", "&after=a", "&after=a", "&after=later"].map((rest) => `?kind=k${rest}`));
}

{
  const off = () => refusal(404, "this node keeps no history: start it with --history");
  const { client } = await scripted(off(), off(), refusal(410, "pruned"), refusal(409, "another chain"));
  await assert.rejects(client.history(), { code: "refused", message: /--history/ });
  await assert.rejects(client.follow().next(), { code: "refused", message: /--history/ });
  await assert.rejects(client.follow({ after: "0" }).next(), { code: "gap" });
  await assert.rejects(client.history({ before: "x" }), { code: "gap" });
  await assert.rejects(client.history({ account: "alice" }), { code: "invalid", message: /unknown option "account"/ });
  await assert.rejects(client.follow({ value: "" }).next(), { code: "invalid" });
}

{
  const { client } = await scripted(new Response(event("a", "1") + event("b", "2")));
  const stop = new AbortController();
  const items = client.follow({ signal: stop.signal });
  await items.next();
  stop.abort();
  await assert.rejects(items.next(), { name: "AbortError" });
}

{
  const answers = () => [new Response(`id: 5.end\n\nid: 6.0\ntruncated: 6\n\n${event("6.1", "x")}id: 6.1\n\nid: 9.end\n\n`), refusal(410, "pruned")];
  const steps = [];
  await assert.rejects(async () => {
    const { client } = await scripted(...answers());
    for await (const { cursor, height, item, truncated } of client.followProgress({ kind: "k", after: "5.end" })) {
      steps.push([cursor, height, Boolean(item), truncated]);
    }
  }, { code: "gap" });
  assert.deepEqual(steps, [["6.0", 6, false, true], ["6.1", 6, true, false], ["9.end", 9, false, false]]);

  const warn = mock.method(console, "warn", () => {});
  const { client } = await scripted(...answers());
  assert.equal((await client.follow({ kind: "k" }).next()).value.cursor, "6.1");
  assert.match(warn.mock.calls[0].arguments[0], /block 6 has lost events/);
}

// The ends of streams on a quiet chain use up no retries.
{
  const answers = [Response.json({ actions: [] }), new Response("id: a\n\n"), new Response("id: a\n\n"), new Response(event("b", "1"))];
  const client = await connect("http://127.0.0.1:1", { fetch: async () => answers.shift(), poll: 1, timeout: 0 });
  assert.equal((await client.follow().next()).value.cursor, "b");
}

// In a browser a stream gives up its connection, and a hidden tab opens no other.
{
  globalThis.location = {};
  globalThis.document = Object.assign(new EventTarget(), { hidden: true });
  mock.timers.enable({ apis: ["setTimeout"] });
  const open = new Set(), asked = [];
  async function fetch(url, { signal }) {
    if (url.endsWith("/ledger")) return Response.json({ actions: [] });
    asked.push(new URL(url).search);
    open.add(signal);
    return new Response(new ReadableStream({ start(stream) {
      stream.enqueue(new TextEncoder().encode(asked.length === 1 ? "id: a\n\n" : event("b", "1")));
      signal.onabort = () => {
        open.delete(signal);
        stream.error(signal.reason);
      };
    } }));
  }
  async function pass(milliseconds) {
    for (let passed = 0; passed < milliseconds; passed += 100) {
      await new Promise(setImmediate);
      mock.timers.tick(100);
    }
  }
  const first = (await connect("http://127.0.0.1:1", { fetch })).follow().next();
  await pass(1000);
  assert.equal(open.size, 1);
  await pass(2000);
  assert.equal(open.size, 0);
  await pass(60_000);
  assert.deepEqual(asked, [""]);
  document.hidden = false;
  document.dispatchEvent(new Event("visibilitychange"));
  assert.equal((await first).value.cursor, "b");
  assert.deepEqual(asked, ["", "?after=a"]);
}
