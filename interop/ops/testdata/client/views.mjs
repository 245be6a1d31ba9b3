// Counts the requests for the schema that views cause, also when the node's program changes. The node is a mock.
import assert from "node:assert/strict";
import { mock } from "node:test";
import { connect } from "@synodkit/client";

const types = { None: { kind: "struct" }, uint: { kind: "uint", bits: 64 }, string: { kind: "string" } };
let views = [{ name: "count", args: "None", answer: "uint" }];
let answer = "07";
let schemas = 0;

async function fetch(url) {
  if (!url.endsWith("/ledger")) return Response.json({ value: JSON.stringify(answer) });
  schemas++;
  return Response.json({ genesis: "ab".repeat(32), actions: [], types, views });
}

mock.timers.enable({ apis: ["Date"] });
const client = await connect("http://127.0.0.1", { fetch });
for (let i = 0; i < 5; i++) assert.equal(await client.call("count"), 7n);
assert.equal(schemas, 1);

// The answer has another type.
views = [{ name: "count", args: "None", answer: "string" }];
answer = "6137";
assert.equal(await client.call("count"), "7");
assert.equal(schemas, 2);

// The view is new.
views = [{ name: "total", args: "None", answer: "string" }];
assert.equal(await client.call("total"), "7");
assert.equal(schemas, 3);

// The schema is old.
mock.timers.tick(10_000);
await client.call("total");
await client.call("total");
assert.equal(schemas, 4);
