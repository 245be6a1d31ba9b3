/** @import { Page, Visit } from "../lib/types.js" */
import { find, ifAbsent } from "../lib/api.js";
import { html } from "../lib/dom.js";
import { grouped } from "../lib/format.js";
import { card, code, facts, heading, link, note, table } from "../lib/widgets.js";
import { historyCard } from "./history.js";
import { accountLink, nameOf, shownAddress } from "./names.js";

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
