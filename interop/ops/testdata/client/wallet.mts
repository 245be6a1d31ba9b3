// Uses the packed module's types. It is checked, and not run.
import { connect, fileJournal, type Client, type Key, type Outcome } from "@synodkit/client";

declare const key: Key;
const client: Client = await connect("http://127.0.0.1:7700", { journal: fileJournal("payments") });
export const outcome: Outcome = await client.send(key, "send", { Amount: 5n }, { id: "order 17" });
// @ts-expect-error A balance is a bigint.
export const balance: number = await client.balance(key.address);
export const past: bigint = await client.at(outcome.height).balance(key.address);
for await (const block of client.blocks(1)) client.blocks(block.height + 1, { prev: block.hash, prevTime: block.time });
export const newest: number = await client.height();
export const answer: unknown = await client.at(newest).call("owned", { Owner: key.address });
for await (const entry of client.list("bank.balances", { backward: true })) client.query("bank.balances", entry.key);
