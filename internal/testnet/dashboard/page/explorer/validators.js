/** @import { Page, Visit } from "../lib/types.js" */
import { find, Refusal } from "../lib/api.js";
import { html } from "../lib/dom.js";
import { grouped } from "../lib/format.js";
import { healthOf } from "../lib/state.js";
import { badge, card, code, facts, heading, link, note, table } from "../lib/widgets.js";
import { accountLink } from "./accounts.js";
import { attendance, spareWeight } from "./participation.js";
import { blockShares, fractions } from "./shares.js";

/** @param {number} part @param {number} whole */
const share = (part, whole) => whole > 0 && html("span", {}, html("meter", { value: part / whole, "aria-hidden": "true" }), `${((100 * part) / whole).toFixed(1)}%`);

/** Lists the validators, or shows the one that the address names. @param {Visit} visit @returns {Promise<Page>} */
export async function validatorsPage(visit) {
  const { id, state } = visit;
  const [{ value: { epoch, validators } }, shares] = await Promise.all([find("validators", "", visit), blockShares(visit)]);
  const total = validators.reduce((sum, v) => sum + Number(v.weight), 0);
  validators.sort((a, b) => Number(b.weight) - Number(a.weight) || a.name.localeCompare(b.name, "en", { numeric: true }));
  const counts = validators.map((v) => shares.of(v.name)), parts = fractions(counts);
  const rows = validators.map(({ name, key, address, weight }, i) => {
    const node = state.nodes.find((n) => n.consensus.self === name), made = counts[i], part = parts[i];
    return {
      Validator: link("validators", name), State: node && badge(...healthOf(node)), ...attendance(state, key),
      Account: accountLink(address, visit), Stake: grouped(weight),
      "Share of stake": share(Number(weight), total), "Share of blocks": part !== undefined && share(part, 1), Made: made ? made.join(" of ") : "unknown",
    };
  });
  if (!id) return { content: [card(heading("Validators", note(`Epoch ${epoch}`)), table(rows), spareWeight(state), note(shares.source))], live: true };
  const i = validators.findIndex((v) => v.name === id);
  if (i < 0) throw new Refusal(`${id} is not a validator of epoch ${epoch}`, 404);
  return { content: [card(heading(`Validator ${id}`), facts({ ...rows[i], Validator: null, Key: code(validators[i].key) }), note(shares.source))], live: true };
}
