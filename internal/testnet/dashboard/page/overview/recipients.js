// Keeps a mistyped address from burning a payment.

/** @import { Order } from "../lib/types.js" */
/** @import { Schema, Types } from "../synod.js" */
import { get } from "../lib/api.js";

/**
 * Yields the addresses within a valid value that are text in hexadecimal.
 * @param {Types} types @param {string} name @param {any} value @returns {Generator<string>}
 */
function* withoutChecksum(types, name, value) {
  const { kind, key = "", elem = "", fields = [] } = types[name];
  if (value === null || value === undefined) return;
  if (kind === "address" && typeof value === "string" && /^[0-9a-f]+$/i.test(value)) yield value.toLowerCase();
  if (kind === "optional") yield* withoutChecksum(types, elem, value);
  for (const item of kind === "list" ? value : []) yield* withoutChecksum(types, elem, item);
  for (const pair of kind === "map" ? value : []) {
    yield* withoutChecksum(types, key, pair[0]);
    yield* withoutChecksum(types, elem, pair[1]);
  }
  for (const field of fields) yield* withoutChecksum(types, field.type, value[field.name]);
}

/**
 * Returns the reason for a refusal if an argument is an address without its checksum that has no balance, has sent nothing and is no validator.
 * A chain whose commands lack the form with a checksum is exempt, since its users have no other to give.
 * @param {Order} order @param {AbortSignal} signal @returns {Promise<string | undefined>}
 */
export async function findMistypedRecipient({ through, from, action, args }, signal) {
  /** @param {string} path */
  const ask = (path) => get(`node/${through}/${path}`, {}, signal);
  /** @type {Schema} */
  const schema = await ask("ledger");
  const type = schema.actions.find(({ name }) => name === action)?.type;
  if (!schema.checksum_addresses || !type) return undefined;
  for (const address of new Set(withoutChecksum(schema.types, type, args))) {
    if (address === from.address) continue;
    const account = await ask(`account/${address}`);
    if (account.balance > 0 || account.next_nonce > 0) continue;
    const { validators, upcoming, former } = await ask("validators");
    if ([validators, upcoming, former].flat().some((validator) => validator?.key === address)) continue;
    return `nothing was sent: ${address} is not known to be in use, and 64 hexadecimal digits may hide a typing mistake: ` +
      "ask its owner for the address with a checksum, which begins with synod1";
  }
  return undefined;
}
