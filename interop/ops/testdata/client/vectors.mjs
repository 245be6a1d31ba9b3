// Tests the module without a node.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import test from "node:test";
import { inspect } from "node:util";
import { connect, decodeValue, encodeKey, encodeValue, keyFromSeed, parseJSON, signTransaction, toChecksumAddress, toHexAddress } from "@synodkit/client";

const vectors = JSON.parse(readFileSync(new URL("vectors.json", import.meta.url)));
const schema = { ...vectors.ledger, genesis: vectors.genesis };
const { types } = schema;
const key = await keyFromSeed(vectors.seed);
const asInVectors = (value) => JSON.parse(JSON.stringify(value, (_, v) => typeof v === "bigint" ? String(v) : v));
const fakeNode = (answer) => connect("", { fetch: async (path) => new Response(path === "/ledger" ? JSON.stringify(schema) : answer) });

test("the vectors", async () => {
  assert.equal(key.address, vectors.address);
  for (const v of vectors.valid) {
    assert.deepEqual(await signTransaction(schema, key, v.action, v.args, v), { tx: v.tx, hash: v.id });
    const { type } = schema.actions.find(({ name }) => name === v.action);
    assert.deepEqual(asInVectors(decodeValue(types, type, v.args_hex)), v.args);
  }
  for (const entry of vectors.entries) {
    const table = schema.table_types.find(({ name }) => name === entry.table);
    assert.equal(encodeKey(types, table.key, entry.key), entry.key_hex);
    assert.deepEqual(asInVectors(decodeValue(types, table.value, entry.value_hex)), entry.value);
  }
});

test("the content of an invalid vector is refused, or signed in a valid form", async () => {
  const envelope = { items: { kind: "list", elem: "item" }, item: { kind: "cbor" }, bytes: { kind: "bytes" } };
  const signed = [];
  for (const { why, tx } of vectors.invalid) {
    const [, , nonce, fee, name, encoded] = decodeValue(envelope, "items", tx);
    const action = decodeValue(types, "string", name);
    const { type } = schema.actions.find(({ name }) => name === action.toLowerCase());
    const args = decodeValue(types, type, decodeValue(envelope, "bytes", encoded));
    const terms = { nonce: decodeValue(types, "uint64", nonce), fee: decodeValue(types, "uint64", fee) };
    const result = await signTransaction(schema, key, action, args, terms).catch((error) => assert.equal(error.code, "invalid", why));
    assert.notEqual(result?.tx, tx, why);
    if (result) signed.push(why);
  }
  assert.doesNotMatch(signed.join(), /missing|lower case|short address|negative|unknown action/);
});

test("the refusal of an invalid vector ends a payment", async () => {
  for (const { error } of vectors.invalid) {
    const fetch = async (path, { body }) => body ? Response.json({ error }, { status: 400 }) : Response.json(path === "/ledger" ? schema : {});
    const client = await connect("", { fetch });
    await assert.rejects(client.send(key, "pay", { To: key.address, Amount: 1 }), { code: "refused", message: error });
  }
});

test("an entry that another version has written keeps its value", async () => {
  const upgraded = { ...schema, table_types: [{ name: "notes", key: "string", value: "string", other_values: ["uint64"] }] };
  const client = await connect("", { fetch: async (path) => Response.json(path === "/ledger" ? upgraded : { value: '"07"' }) });
  assert.equal(await client.query("notes", "old"), 7n);
});

test("a query refuses an answer about another key", async () => {
  const fetch = async (path) => {
    if (path === "/ledger") return Response.json(schema);
    const key = decodeURIComponent(path).replace("/query/", "").replace("//", "/");
    if (key === "../status") return Response.json({ height: 4 });
    if (!key.includes("absent")) return Response.json({ key, value: "true" });
    return Response.json({ error: `${JSON.stringify(key.slice(0, 200))} has no value at height 4` }, { status: 404 });
  };
  const client = await connect("", { fetch });
  assert.equal(await client.query("t/a/b"), true);
  for (const query of ['t/"absent"', "t/absent\n", "t/absent" + "x".repeat(200)]) assert.equal(await client.query(query), undefined);
  for (const query of ["t/a//b", 't//"absent"', "../status"]) await assert.rejects(client.query(query), /must pass paths on unchanged/);
});

test("a login is sent, but never shown", async () => {
  const requests = [];
  const fetch = async (url, { headers }) => {
    requests.push(`${url} ${headers.Authorization}`);
    if (!url.endsWith("/ledger") && !url.includes("/account/")) throw new Error(`cannot reach ${url}`);
    return Response.json(schema);
  };
  const hidden = (error) => error.name === "SynodError" && !inspect(error).includes("sesame");
  const client = await connect("https://me:open%2Fsesame@127.0.0.1/chain/", { fetch });
  await assert.rejects(client.simulate(key, "pay", { To: key.address, Amount: 1 }), hidden);
  const login = `Basic ${btoa("me:open/sesame")}`;
  assert.equal(requests.at(0), `https://127.0.0.1/chain/ledger ${login}`);
  assert.equal(requests.at(-1), `https://127.0.0.1/chain/simulate ${login}`);
  for (const url of ["https://me:open/sesame@127.0.0.1", "me:sesame@127.0.0.1"]) await assert.rejects(connect(url, { fetch }), hidden);
});

test("every float of 16 bits keeps its encoding", () => {
  for (let bits = 0; bits < 65536; bits++) {
    const hex = "f9" + bits.toString(16).padStart(4, "0");
    const value = decodeValue(types, "float64", hex);
    assert.equal(encodeValue(types, "float64", value), Number.isNaN(value) ? "f97e00" : hex);
  }
});

test("bad arguments are refused by name", async () => {
  const amounts = [2 ** 53, 1.5, -1, 2n ** 64n, "", "0x10", "1e3", NaN, null, undefined, true, [1]];
  for (const change of [...amounts.map((Amount) => ({ Amount })), { To: "11" }, { To: "bob" }, { Memo: 1 }]) {
    await assert.rejects(signTransaction(schema, key, "pay", { To: key.address, Amount: 1, ...change }, { nonce: 0 }),
      { code: "invalid", message: new RegExp(Object.keys(change)[0]) });
  }
  assert.throws(() => encodeValue(types, "string", "\ud800"), { code: "invalid" });
});

test("large integers are exact", async () => {
  assert.deepEqual(parseJSON('[-9007199254740993, 7, 1e30, "\\"9007199254740993"]'), [-9007199254740993n, 7, 1e30, '"9007199254740993']);
  const client = await fakeNode('{"balance": 10000000000000001}');
  assert.equal(await client.balance(key.address), 10000000000000001n);
});

test("a gap is an error, and only final blocks count", async () => {
  const block = { height: 5, prev: "a" };
  const first = async (page, signal) => (await fakeNode(JSON.stringify({ final: 9, ...page }))).blocks(5, { prev: "a", signal }).next();
  assert.equal((await first({ blocks: [block] })).value.height, 5);
  await assert.rejects(first({ oldest: 6 }), { code: "gap" });
  for (const change of [{ height: 6 }, { prev: "b" }, { transfers: [{ hash: "without a receipt" }] }]) {
    await assert.rejects(first({ blocks: [{ ...block, ...change }] }), { code: "gap" });
  }
  await assert.rejects(first({ blocks: [block], final: 4 }, AbortSignal.timeout(100)), { name: "TimeoutError" });
});

const checksummed = "synod1emxp2p7urhwh99v4rs5s3z8sjkkmjpzdrdead9hxmur966pm6n7q98lsax"; // of docs/formats.md

test("both forms of an address are one payment", async () => {
  assert.equal(toChecksumAddress(key.address), checksummed);
  for (const hex of ["00".repeat(32), "ff".repeat(32)]) assert.equal(toHexAddress(toChecksumAddress(hex)), hex);
  const signed = (address) => signTransaction(schema, { ...key, address }, "pay", { To: address, Amount: 1 }, { nonce: 0 });
  const nested = { list: { kind: "list", elem: "address" }, address: { kind: "address" }, text: { kind: "string" } };
  for (const form of [checksummed, checksummed.toUpperCase()]) {
    assert.deepEqual(await signed(form), await signed(key.address));
    assert.equal(encodeKey(nested, "list", [form]), key.address);
    assert.deepEqual(decodeValue(nested, "list", encodeValue(nested, "list", [form])), [key.address]);
    assert.equal(decodeValue(nested, "text", encodeValue(nested, "text", form)), form);
  }

  const items = new Map();
  const journal = { getItem: (name) => items.get(name), setItem: (name, value) => items.set(name, value), removeItem: (name) => items.delete(name) };
  const posted = new Set();
  for (const To of [key.address, checksummed]) {
    const stop = new AbortController();
    const fetch = async (path, { body }) => {
      if (path === "/tx") {
        posted.add(String(body));
        stop.abort();
      }
      return path.startsWith("/tx") ? Response.json({ error: "unknown" }, { status: 404 }) : Response.json(path === "/ledger" ? schema : {});
    };
    const client = await connect("", { fetch, journal, poll: 1 });
    await assert.rejects(client.send(key, "pay", { To, Amount: 1 }, { signal: stop.signal }), { code: "pending" });
  }
  assert.equal(posted.size, 1);
});

test("every change of one character in an address is refused before signing", async () => {
  const unused = { address: key.address, sign: () => assert.fail("it has signed") };
  const characters = ["", "\u212a", "\u017f", ...Array.from({ length: 128 }, (_, code) => String.fromCharCode(code))];
  for (const valid of [checksummed, checksummed.toUpperCase()]) {
    for (let i = 0; i < valid.length; i++) {
      for (const character of characters.filter((other) => other !== valid[i])) {
        const To = valid.slice(0, i) + character + valid.slice(i + 1);
        await assert.rejects(signTransaction(schema, unused, "pay", { To, Amount: 1 }, { nonce: 0 }), { code: "invalid", message: /^pay.To: / });
      }
    }
  }
  const client = await fakeNode("{}");
  await assert.rejects(client.send(unused, "pay", { To: checksummed.replace("q", "p"), Amount: 1 }), { code: "invalid", message: /checksum/ });
});
