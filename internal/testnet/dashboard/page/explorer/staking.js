// Explains the records of package staking, which count shares and seconds, in tokens and dates.

/** @import { Receipt, Visit, World } from "../lib/types.js" */
/** @import { Entry } from "./entries.js" */
import { find, ifAbsent, parseExact } from "../lib/api.js";
import { span, utc } from "../lib/format.js";
import { note } from "../lib/widgets.js";

/** @typedef {{Tokens: number | string, Shares: number | string}} Fund */
/** @typedef {{Bonded: number | string, Unbonding: number | string, Due: number}} Delegation */

/** The note of a receipt is read again after so many milliseconds, since another unbonding moves its date. */
const noteAge = 5000;

/** Reports whether a table has the values of package staking. @param {World} world @param {string} table @param {string} type */
const holds = ({ ledger }, table, type) => Boolean(ledger.table_types?.some(({ name, value }) => name === table && value === `staking.${type}`));

/** Reports whether an input names a validator. @param {World} world @param {string} action @param {string} label */
export const namesValidator = (world, action, label) =>
  holds(world, "staking.validators", "Validator") && (label === "validator" || (action === "bond" && label === "to"));

/** @param {number} seconds A Unix time, or 0 for none. */
const date = (seconds) => (seconds ? utc(new Date(1000 * seconds).toISOString()) : "–");

/** @param {Delegation} delegation @param {World} world */
function due({ Unbonding, Due }, { state }) {
  if (!Unbonding) return "–";
  const left = Due - state.millis / 1000;
  return `${date(Due)}, ${left > 0 ? `in ${span(left)}` : "which has passed"}`;
}

/** Rounds down, as Fund.Value does. @param {Fund} fund @param {number | string} shares */
const worth = ({ Tokens, Shares }, shares) => (Shares ? (BigInt(Tokens) * BigInt(shares)) / BigInt(Shares) : 0n);

/** @param {string} query @param {{node?: string, signal?: AbortSignal}} options */
const read = async (query, options) => parseExact((await find("query", query, options)).value.value);

/** @param {Entry[]} entries @param {Visit} visit @returns {Promise<Entry[]>} */
async function withTokens(entries, visit) {
  /** The node reads the names in a typed key in any case. @param {Entry} entry */
  const validatorOf = ({ key }) => key.match(/"validator"\s*:\s*"(\w+)"/i)?.[1];
  /** @type {Map<string | undefined, {Bonded: Fund, Unbonding: Fund} | undefined>} */
  const validators = new Map();
  await Promise.all([...new Set(entries.map(validatorOf))].map(async (key) => {
    validators.set(key, key && await read(`staking.validators/${key}`, visit).catch(ifAbsent));
  }));
  return entries.map((entry) => {
    const delegation = /** @type {Delegation} */ (entry.value), funds = validators.get(validatorOf(entry));
    const value = {
      "Bonded tokens": funds ? worth(funds.Bonded, delegation.Bonded) : "unknown",
      "Bonded shares": BigInt(delegation.Bonded),
      "Unbonding tokens": funds ? worth(funds.Unbonding, delegation.Unbonding) : "unknown",
      Due: due(delegation, visit),
    };
    return { ...entry, value };
  });
}

/** Returns a table's entries as people read them. Those of other packages stay as they are. @param {string} table @param {Entry[]} entries @param {Visit} visit */
export async function explained(table, entries, visit) {
  if (entries.some(({ value }) => typeof value !== "object")) return entries; // A query with @hex gives the stored bytes.
  if (holds(visit, table, "Delegation")) return withTokens(entries, visit);
  if (!holds(visit, table, "schedule")) return entries;
  const dates = (/** @type {Record<string, number>} */ times) => Object.fromEntries(Object.entries(times).map(([name, time]) => [name, date(time)]));
  return entries.map((entry) => ({ ...entry, value: dates(/** @type {Record<string, number>} */ (entry.value)) }));
}

/** The delegations that receipts have asked for, by their queries. @type {Map<string, {askedAt: number, delegation?: Delegation}>} */
const asked = new Map();

/**
 * Says when the tokens of an unbonding can be withdrawn. It does not wait for the answer, which a later call shows.
 * @param {Receipt["events"]} events @param {World} world
 */
export function withdrawalNote(events, world) {
  const [Validator, Delegator] = events?.find(({ kind }) => kind === "unbond")?.values ?? [];
  if (!Delegator || !holds(world, "staking.delegations", "Delegation")) return undefined;
  const query = `staking.delegations/${JSON.stringify({ Delegator, Validator })}`;
  const known = asked.get(query) ?? { askedAt: 0 };
  asked.set(query, known);
  if (Math.abs(world.state.millis - known.askedAt) > noteAge) {
    known.askedAt = world.state.millis;
    read(query, {}).catch(() => undefined).then((delegation) => (known.delegation = delegation)); // A withdrawal may have deleted it.
  }
  return known.delegation?.Unbonding ? note(`The tokens are due for withdrawal at ${due(known.delegation, world)}.`) : undefined;
}
