// Calls a view, lists tables, and signs times and durations on the chain rentals. Arguments: a node's URL and a seed.
import assert from "node:assert/strict";
import { connect, decodeValue, encodeValue, keyFromSeed } from "@synodkit/client";

const [url, seed] = process.argv.slice(2);
const key = await keyFromSeed(seed);
const Tenant = key.address;
const client = await connect(url, { poll: 20 });

const right = { Term: 172_800_000_000_000n, Until: 1_800_000_000n };
const { types, actions: [{ type }] } = await client.schema();
for (const same of [
  { Term: 172_800e9 }, { Term: Temporal.Duration.from({ hours: 48 }) }, { Term: Temporal.Duration.from({ days: 2 }) }, { Until: new Date(1_800_000_000_999) },
  { Until: Temporal.Instant.fromEpochMilliseconds(1.8e12) }, { Until: Temporal.ZonedDateTime.from("2027-01-15T09:00+01:00[+01:00]") },
]) {
  assert.deepEqual(decodeValue(types, type, encodeValue(types, type, { ...right, ...same })), right);
}
for (const wrong of [
  { Term: 172_800 }, { Term: 30 * 86_400_000 }, { Term: 172_800_000n }, { Term: "-5" }, { Term: Temporal.Duration.from({ months: 1 }) }, { Term: Temporal.Duration.from({ weeks: 52_000 }) },
  { Term: new Date() }, { Until: 1.8e12 }, { Until: new Date(NaN) }, { Until: Temporal.PlainDate.from("2030-01-01") },
]) {
  await assert.rejects(client.send(key, "send", { ...right, ...wrong }), { code: "invalid" });
}
await assert.rejects(client.send(key, "send", right, { expires: Date.now() + 60_000 }), { code: "invalid", message: /not milliseconds/ });
const shares = { map: { kind: "map", key: "address", elem: "uint" }, address: { kind: "address" }, uint: { kind: "uint", bits: 64 } };
assert.throws(() => encodeValue(shares, "map", [[Tenant, 500], [Tenant, 1]]), { code: "invalid", message: /stands twice/ });

// The chain holds values that a bare number may not give, and they come back exactly.
const odd = { Term: Temporal.Duration.from({ milliseconds: 5 }), Until: Temporal.Instant.fromEpochMilliseconds(1.8e15) };
const stored = { Term: 5_000_000n, Until: 1_800_000_000_000n };
const { hash, height } = await client.send(key, "send", odd, { expires: Temporal.Now.instant().add({ hours: 1 }) });
assert.ok(await client.height() >= height);
assert.deepEqual(await client.call("rented", { Tenant }), [stored]);
assert.deepEqual(await client.at(height - 1).call("rented", { Tenant }), []);
await assert.rejects(client.call("rent"), { code: "invalid", message: /the node has rented/ });
await assert.rejects(client.call("rented"), { code: "invalid", message: /Tenant is missing/ });
assert.deepEqual(await Array.fromAsync(client.list("leases", { prefix: { Tenant } })), [{ key: { Tenant, ID: hash }, value: stored }]);
assert.deepEqual(await Array.fromAsync(client.at(height - 1).list("leases")), []);

// Each block rewrites every locker, so one value in all of them shows one state.
const heights = new Set();
for await (const { value } of client.list("lockers")) {
  while (heights.size === 0 && await client.height() <= value);
  heights.add(value);
}
assert.equal(heights.size, 1);

// The first page comes alone, and the request for the second asks for those that follow.
const queries = [];
const observed = await connect(url, {
  fetch(resource, options) {
    if (resource.includes("/query/")) queries.push(new URL(resource).searchParams.get("paged"));
    return fetch(resource, options);
  },
});
await Array.fromAsync(observed.list("lockers"));
assert.deepEqual(queries.slice(0, 2), [null, "true"]);

const locker = (Room, Number) => ({ Room, Number, Corner: [1n, 2n] });
const binary = Uint8Array.of(0xff);
for (const [span, count, first, last] of [
  [{}, 360, locker("a", -1n), locker(binary, 118n)],
  [{ prefix: { Room: "a\0\x01" }, backward: true }, 120, locker("a\0\x01", 118n), locker("a\0\x01", -1n)],
  [{ prefix: { Room: "a", Number: 7 } }, 1, locker("a", 7n), locker("a", 7n)],
  [{ prefix: { Room: "a" }, from: locker("a", 5n) }, 114, locker("a", 5n), locker("a", 118n)],
  [{ from: locker(binary, 117n) }, 2, locker(binary, 117n), locker(binary, 118n)],
]) {
  const entries = await Array.fromAsync(client.list("lockers", span));
  assert.deepEqual([entries.length, entries[0].key, entries.at(-1).key], [count, first, last]);
}
for (const span of [{ prefix: { Number: 7 } }, { prefix: {} }, { prefix: "a" }, { prefix: { Room: "b" }, from: locker("a", 1n) }, { limit: 5 }]) {
  await assert.rejects(Array.fromAsync(client.list("lockers", span)), { code: "invalid" });
}
