/** @import { Block, Lane, Page, Visit } from "../lib/types.js" */
import { find, get, ifAbsent } from "../lib/api.js";
import { byId, html } from "../lib/dom.js";
import { grouped, short, utc } from "../lib/format.js";
import { bestNode } from "../lib/state.js";
import { card, code, facts, heading, link, note, pager, table } from "../lib/widgets.js";
import { diagram, legend } from "../timeline/diagram.js";
import { blockedRules, stepLog } from "../timeline/rules.js";
import { finality, proposerLink } from "./blocks.js";
import { eventTable } from "./events.js";
import { fieldsOf, outcome } from "./transaction.js";

const perPage = 10;

/** Lists a page of a block's transactions with their results. @param {Block} block @param {Visit} visit */
async function transactionsCard({ hash, transfers }, visit) {
  const { node } = visit, first = Math.max(0, parseInt(visit.params.get("first") ?? "") || 0);
  const rows = await Promise.all(transfers.slice(first, first + perPage).map(async (tx) => {
    const status = (await find("tx", tx.hash, visit).catch(ifAbsent))?.value, { action, ...fields } = fieldsOf(tx, visit);
    const pairs = Object.entries(fields).map(([name, value]) => html("span", {}, html("span", { class: "quiet" }, `${name} `), value));
    return {
      Hash: link("tx", tx.hash, code(short(tx.hash)), { node }), Action: action,
      Details: pairs.length > 0 && html("div", { class: "pairs" }, ...pairs), Result: status?.receipt && outcome(status),
    };
  }));
  const from = (/** @type {number} */ index, /** @type {string} */ label) => link("block", hash, label, { first: String(index) });
  return rows.length > 0 && card(heading(`Transactions ${first + 1} to ${first + rows.length} of ${grouped(transfers.length)}`,
    pager(first > 0 && from(first - perPage, "← Earlier"), first + perPage < transfers.length && from(first + perPage, "Later →"))), table(rows));
}

/** @param {Lane[]} lanes @param {Block[]} blocks */
function timelineCard(lanes, blocks) {
  const padding = 34;
  return card(heading("Timeline", legend(lanes)),
    lanes.some((lane) => lane.steps?.length) ? diagram(lanes, byId("page").clientWidth - padding, blocks)
      : note("Nothing was recorded. Nodes record recent heights, and only while a dashboard is open."),
    blockedRules(lanes));
}

/** Shows the log of the node that the address names, or of the first. @param {Lane[]} lanes @param {Visit} visit */
function stepsCard(lanes, { id, params }) {
  const active = lanes.filter((lane) => lane.steps?.length), chosen = active.find((lane) => lane.node === params.get("steps")) ?? active[0];
  const choices = active.map(({ node }) => (node === chosen.node ? html("strong", {}, node) : link("block", id, node, { steps: node })));
  const start = Math.min(...active.map((lane) => lane.steps?.[0].micros ?? Infinity));
  return chosen && card(heading(`Steps of ${chosen.node}`, html("div", { class: "pairs" }, ...choices)), stepLog(chosen, start));
}

/** Shows a block and how it came about or, for the next height, why there is none yet. @param {Visit} visit @returns {Promise<Page>} */
export async function blockPage(visit) {
  const { id, state, signal } = visit, next = bestNode(state).status.height + 1;
  const found = await find("block", id, visit).catch(id === String(next) ? ifAbsent : undefined), height = found?.value.height ?? next;
  /** @type {Lane[]} */
  const lanes = await get("timeline", { height: String(height) }, signal);
  const previous = height > 1 && link("block", found?.value.prev ?? height - 1, "← Previous");
  if (!found) {
    const top = card(heading(`Block ${height}`, pager(previous)), note("No node that answers has this block yet."));
    return { content: [top, timelineCard(lanes, []), stepsCard(lanes, visit)], live: true };
  }
  const { node, value: block } = found, final = height <= (state.nodes.find((n) => n.name === node)?.status.final ?? 0);
  const top = card(heading(`Block ${height}`, pager(previous, link("block", height + 1, "Next →", { node }))), facts({
    Status: html("span", {}, finality(final), ` on ${node}`), Hash: code(block.hash), Slot: block.slot,
    Time: utc(block.time), Proposer: proposerLink(block),
    Signers: block.signers && html("div", { class: "pairs" }, ...block.signers.map((name) => link("validators", name))),
    Transactions: grouped(block.transfers.length), Bytes: grouped(block.body_bytes),
  }));
  const events = block.events && card(heading("Events of the block"), eventTable(block.events, visit));
  return {
    content: [top, timelineCard(lanes, [block]), events, await transactionsCard(block, { ...visit, node }), stepsCard(lanes, visit)],
    live: !final || state.nodes.some((n) => !n.silent && n.status.height < height),
  };
}
