/** @import { Network, Page, Visit, World } from "../lib/types.js" */
import { find, ifAbsent } from "../lib/api.js";
import { html } from "../lib/dom.js";
import { grouped } from "../lib/format.js";
import { card, code, facts, heading, link, note, table } from "../lib/widgets.js";
import { toChecksumAddress } from "../synod.js";
import { historyCard } from "./history.js";

/** Returns all names that stand for an address. An account comes before a node of the same name. @param {Network} network */
export const addressBook = (network) => [...network.accounts ?? [], ...network.payees ?? []];

/** @param {string} address @param {Network} network */
export const nameOf = (address, network) => addressBook(network).find((a) => a.address === address)?.name;

/** Replaces the known addresses in a ledger's message by their names. @param {string} text @param {World} world */
export const withNames = (text, { network }) => text.replace(/\b[0-9a-f]{64}\b/g, (address) => nameOf(address, network) ?? address);

/** Returns an address with its checksum, if the chain's programs take that form. @param {string} address @param {World} world */
export const shownAddress = (address, { ledger }) => (ledger.checksum_addresses && /^[0-9a-f]{64}$/.test(address) ? toChecksumAddress(address) : address);

/** @param {string} address @param {World} world */
export function shortAddress(address, world) {
  const shown = shownAddress(address, world);
  return shown.length > 16 ? `${shown.slice(0, shown === address ? 8 : 12)}…${shown.slice(-4)}` : shown;
}

/** @param {string} address @param {World} world */
export const accountLink = (address, world) => link("account", address, nameOf(address, world.network) ?? code(shortAddress(address, world)));

/** @param {Visit} visit @returns {Promise<Page>} */
export async function accountPage(visit) {
  const { node, value: { address, balance, next_nonce } } = await find("account", visit.id, visit);
  const shown = shownAddress(address, visit);
  const summary = facts({
    Address: code(shown), "In hexadecimal": shown !== address && code(address),
    Balance: grouped(balance), "Next nonce": next_nonce, "Read on": node,
  });
  return { content: [card(heading(`Account ${nameOf(address, visit.network) ?? ""}`), summary), await historyCard(address, visit)], live: true };
}

/** Lists the ways into the ledger's state: its tables, and the accounts that have names. @param {Visit} visit @returns {Promise<Page>} */
export async function ledgerPage(visit) {
  const { ledger, network } = visit;
  const rows = await Promise.all((network.accounts ?? []).map(async ({ address }) => {
    const account = (await find("account", address, visit).catch(ifAbsent))?.value;
    return { Name: accountLink(address, visit), Address: code(shownAddress(address, visit)), Balance: account && grouped(account.balance), "Next nonce": account?.next_nonce };
  }));
  return {
    content: [
      ledger.tables.length > 0 && card(heading("Tables"), html("div", { class: "pairs" }, ...ledger.tables.map((name) => link("query", name)))),
      card(heading("Accounts"), rows.length > 0 && table(rows), note("Search for any address, or for any key that the query command takes.")),
    ],
    live: true,
  };
}
