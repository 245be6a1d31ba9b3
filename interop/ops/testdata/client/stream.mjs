// Checks history and follow against a node that is a script of answers.

import assert from "node:assert/strict";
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
