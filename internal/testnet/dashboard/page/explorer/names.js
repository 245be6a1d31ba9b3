// Shows addresses as people know them.

/** @import { Network, World } from "../lib/types.js" */
import { span } from "../lib/format.js";
import { code, link } from "../lib/widgets.js";
import { toChecksumAddress } from "../synod.js";

/** Returns all names that stand for an address. An account comes before a node of the same name. @param {Network} network */
export const addressBook = (network) => [...network.accounts ?? [], ...network.payees ?? []];

/** @param {string} address @param {Network} network */
export const nameOf = (address, network) => addressBook(network).find((a) => a.address === address)?.name;

/** Returns a ledger's message with names for the known addresses, and with the wait of package staking in a larger unit. @param {string} text @param {World} world */
export const readable = (text, { network }) => text
  .replace(/\b[0-9a-f]{64}\b/g, (address) => nameOf(address, network) ?? address)
  .replace(/(?<=the tokens are due in )(\d+) seconds/, (_, seconds) => span(Number(seconds)));

/** Returns an address with its checksum, if the chain's programs take that form. @param {string} address @param {World} world */
export const shownAddress = (address, { ledger }) => (ledger.checksum_addresses && /^[0-9a-f]{64}$/.test(address) ? toChecksumAddress(address) : address);

/** @param {string} address @param {World} world */
export function shortAddress(address, world) {
  const shown = shownAddress(address, world);
  return shown.length > 16 ? `${shown.slice(0, shown === address ? 8 : 12)}…${shown.slice(-4)}` : shown;
}

/** @param {string} address @param {World} world */
export const accountLink = (address, world) => link("account", address, nameOf(address, world.network) ?? code(shortAddress(address, world)));
