/** @import { Page, Roster, State, Visit } from "../lib/types.js" */
import { find, Refusal } from "../lib/api.js";
import { html } from "../lib/dom.js";
import { grouped, utc } from "../lib/format.js";
import { bestNode, healthOf, isForked } from "../lib/state.js";
import { badge, card, code, facts, figure, heading, link, note, table } from "../lib/widgets.js";
import { accountLink } from "./names.js";
import { blockShares, fractions } from "./shares.js";

const tones = { active: "good", absent: "bad", unknown: "quiet", leaving: "warn", joining: "selected", jailed: "bad", waiting: "quiet" };

/** @param {number} part @param {number} whole */
const share = (part, whole) => whole > 0 && figure(html("meter", { value: part / whole, "aria-hidden": "true" }), `${((100 * part) / whole).toFixed(1)}%`);

/** Prefers a node that knows who takes part, which a full node of a log does not. @param {State} state */
const observer = (state) => state.nodes.find((n) => !n.silent && n.chain === 0 && !n.status.stall && n.consensus.spare_weight !== undefined) ?? bestNode(state);

/**
 * A node calls a validator active for a while after its last sign, and for long under a lottery. This takes
 * that back, with all that follows from it, for those whose nodes the dashboard sees stopped or cut off.
 * While a longest chain is split, each side goes on, and no node knows what the network can spare.
 * @param {Roster} roster @param {string} source the node that has given it @param {State} state @returns {Roster}
 */
function withoutOldNews(roster, source, { nodes }) {
  const from = nodes.find((n) => n.name === source);
  const cutOff = nodes.filter((n) => from && (n.silent || n.group !== from.group || (n.chain !== from.chain && (isForked(n) || isForked(from)))));
  const doubted = roster.validators?.filter((v) => v.state === "active" && cutOff.some((n) => n.consensus.self === v.name)) ?? [];
  const isSplit = from?.consensus.quorum === 0 && cutOff.some((n) => !n.silent);
  if (!roster.validators || doubted.length === 0) return isSplit ? { ...roster, spare: undefined } : roster;
  return {
    ...roster, spare: undefined, summary: `Validators in epoch ${roster.epoch}`,
    validators: roster.validators.map((v) => (doubted.includes(v) ? { ...v, state: "unknown", remark: `${source} may no longer hear from it` } : v)),
  };
}

/** @param {Roster} roster */
function spareWeight({ spare, voting, alarm }) {
  const text = spare === undefined ? "unknown" : `${grouped(spare)} of ${grouped(voting)}`;
  return html("p", { id: "spare" }, `Weight that may still fail: ${text}. `, alarm && html("strong", { class: "bad" }, alarm));
}

/** Lists the validators, or shows the one that the address names. @param {Visit} visit @returns {Promise<Page>} */
export async function validatorsPage(visit) {
  const { id, state, signal } = visit;
  const [{ node: source, value: reported }, shares] = await Promise.all([
    find("validators", "", { node: visit.node || observer(state).name, signal }), blockShares(visit),
  ]);
  const roster = withoutOldNews(reported, source, state);
  const validators = roster.validators ?? [];
  const counts = validators.map((v) => (v.weight ? shares.of(v.name) : undefined)), parts = fractions(counts);
  const rows = validators.map((v, i) => {
    const node = state.nodes.find((n) => n.consensus.self === v.name), seated = Boolean(v.weight), part = parts[i];
    return {
      Validator: link("validators", v.key, v.name), State: badge(v.state, tones[v.state]),
      "Bonded tokens": v.bonded !== undefined && figure(grouped(v.bonded)), Weight: seated && figure(grouped(v.weight)),
      "Coming weight": v.coming_weight !== undefined && html("span", {}, figure(grouped(v.coming_weight)), roster.coming_epoch !== undefined && ` from epoch ${roster.coming_epoch}`),
      "Share of weight": seated && share(Number(v.weight), Number(roster.weight)),
      "Share of blocks": part !== undefined && share(part, 1), Made: seated && figure(counts[i]?.join(" of ") ?? "unknown"),
      "Last seen": (id || v.state !== "active") && utc(v.last_seen), "Missed blocks": v.missed_turns !== undefined && grouped(v.missed_turns),
      Node: node && badge(...healthOf(node)), Account: accountLink(v.address, visit), Remark: v.remark,
    };
  });
  const election = validators.some((v) => v.bonded) ? ["Bonded tokens give the coming weight at the next election, which ends each of the chain's periods."] : [];
  const notes = [...roster.notes, ...election, `States are as ${source} sees them. ${shares.source}`].map((text) => note(text));
  if (!id) {
    const list = html("div", { class: "validators scroll" }, table(rows));
    return { content: [card(heading(roster.summary.replace(/\.$/, "")), spareWeight(roster), list, ...notes)], live: true };
  }
  const i = validators.findIndex((v) => v.key === id || v.name === id);
  if (i < 0) throw new Refusal(`${id} is not a validator of epoch ${roster.epoch}`, 404);
  const { name, key } = validators[i];
  return { content: [card(heading(`Validator ${name}`), facts({ ...rows[i], Validator: null, Key: code(key) }), ...notes)], live: true };
}
