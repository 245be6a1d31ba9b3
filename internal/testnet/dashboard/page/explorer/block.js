/** @import { Block, Header, Lane, Page, Visit } from "../lib/types.js" */
import { find, get, ifAbsent } from "../lib/api.js";
import { byId, html } from "../lib/dom.js";
import { grouped, short, utc } from "../lib/format.js";
import { bestNode } from "../lib/state.js";
import { address, badge, blockAddress, blockLink, card, code, facts, heading, link, note, pager, pairs, table } from "../lib/widgets.js";
import { diagram, legend } from "../timeline/diagram.js";
import { blockedRules, stepLog } from "../timeline/rules.js";
import { markRivals } from "../timeline/steps.js";
import { finality, isFinalOn, proposerLink } from "./blocks.js";
import { eventTable } from "./events.js";
import { fieldsOf, outcome } from "./transaction.js";

const perPage = 10;

/** Lists a page of a block's transactions with their results. @param {Block} block @param {Visit} visit */
async function transactionsCard({ hash, height, transfers }, visit) {
  const { node } = visit, first = Math.max(0, parseInt(visit.params.get("first") ?? "") || 0);
  const rows = await Promise.all(transfers.slice(first, first + perPage).map(async (tx) => {
    const status = (await find("tx", tx.hash, visit).catch(ifAbsent))?.value, { action, ...fields } = fieldsOf(tx, visit);
    const ranHere = status?.block?.hash === hash; // In a rival block it may have had another result.
    return {
      Hash: link("tx", tx.hash, code(short(tx.hash)), { node }), Action: action,
      Details: pairs(fields), Result: ranHere && status?.receipt && outcome(status),
    };
  }));
  const from = (/** @type {number} */ index, /** @type {string} */ label) => blockLink({ hash, height }, label, { node, first: String(index) });
  return rows.length > 0 && card(heading(`Transactions ${first + 1} to ${first + rows.length} of ${grouped(transfers.length)}`,
    pager(first > 0 && from(first - perPage, "← Earlier"), first + perPage < transfers.length && from(first + perPage, "Later →"))), table(rows));
}

/** @param {Lane[]} lanes @param {Header[]} blocks */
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
  const withSteps = (/** @type {string} */ steps) => address("block", id, { ...Object.fromEntries(params), steps });
  const choices = active.map(({ node }) => (node === chosen.node ? html("strong", {}, node) : html("a", { href: withSteps(node) }, node)));
  const start = Math.min(...active.map((lane) => lane.steps?.[0].micros ?? Infinity));
  return chosen && card(heading(`Steps of ${chosen.node}`, html("div", { class: "pairs" }, ...choices)), stepLog(chosen, start));
}

/** @param {number} height @param {string | undefined} hash @param {Visit} visit */
const lanesOf = async (height, hash, { signal }) => markRivals(await get("timeline", { height: String(height) }, signal), hash);

/** Links to the other recent blocks of a block's height. @param {Header} block @param {Visit} visit */
function rivalLinks({ hash, height }, { state }) {
  const rivals = state.blocks?.filter((b) => b.height === height && b.hash !== hash) ?? [];
  return rivals.length > 0 && html("div", { class: "pairs" }, ...rivals.map((b) => blockLink(b, code(short(b.hash)))));
}

/** Shows a block and how it came about. @param {{node: string, value: Block}} found @param {Visit} visit @returns {Promise<Page>} */
async function heldPage({ node, value: block }, visit) {
  const { state } = visit, { hash, height } = block;
  const lanes = await lanesOf(height, hash, visit), final = isFinalOn(node, block, visit);
  const params = { ...Object.fromEntries(visit.params), node, height: String(height) };
  const pinned = { ...visit, id: hash, node, params: new URLSearchParams(params) };
  const previous = height > 1 && blockLink({ hash: block.prev, height: height - 1 }, "← Previous", { node });
  const top = card(heading(`Block ${height}`, pager(previous, link("block", height + 1, "Next →", { node }))), facts({
    Status: html("span", {}, finality(final), ` on ${node}`), Hash: code(hash), Rivals: rivalLinks(block, visit), Slot: block.slot,
    Time: utc(block.time), Proposer: proposerLink(block),
    Signers: block.signers && html("div", { class: "pairs" }, ...block.signers.map((name) => link("validators", name))),
    Transactions: grouped(block.transfers.length), Bytes: grouped(block.body_bytes),
  }));
  const events = block.events && card(heading("Events of the block"), eventTable(block.events, visit));
  return {
    content: [top, timelineCard(lanes, [...state.blocks ?? [], block]), events, await transactionsCard(block, pinned), stepsCard(lanes, pinned)],
    live: !final || state.nodes.some((n) => !n.silent && n.status.height < height),
    pinned: blockAddress(block, params),
  };
}

/** Shows a block that no answering node has, with the one that has its height. @param {{node: string, value: Block}} rival @param {Visit} visit @returns {Promise<Page>} */
async function abandonedPage({ node, value: rival }, visit) {
  const { id: hash, state } = visit, lanes = await lanesOf(rival.height, hash, visit);
  const mayBeHeld = state.nodes.some((n) => n.silent) && !isFinalOn(node, rival, visit); // A silent node may still have it.
  const top = card(heading(`Block ${rival.height}`), facts({
    Status: html("span", {}, mayBeHeld ? badge("unknown", "quiet") : badge("abandoned", "warn"), " No node that answers has it on its chain."),
    Hash: code(hash),
    "In its place": html("span", {}, blockLink(rival, code(short(rival.hash)), { node }), ` on ${node}`),
  }));
  return { content: [top, timelineCard(lanes, state.blocks ?? []), stepsCard(lanes, visit)], live: true };
}

/** Shows why a height has no block yet. @param {number} height @param {Visit} visit @returns {Promise<Page>} */
async function openPage(height, visit) {
  const lanes = await lanesOf(height, undefined, visit);
  const previous = height > 1 && link("block", height - 1, "← Previous", { node: visit.node });
  const top = card(heading(`Block ${height}`, pager(previous)), note("No node that answers has this block yet."));
  return { content: [top, timelineCard(lanes, []), stepsCard(lanes, visit)], live: true };
}

/** Shows the block that the address names. A height stands for the block that has it now, and then keeps to that one. @param {Visit} visit @returns {Promise<Page>} */
export async function blockPage(visit) {
  const { id, params, state } = visit, next = bestNode(state).status.height + 1;
  if (id === String(next)) {
    const found = await find("block", id, visit).catch(ifAbsent);
    return found ? heldPage(found, visit) : openPage(next, visit);
  }
  // The height is tried first, since a node searches only its newer blocks for a hash.
  const height = params.get("height") ?? state.blocks?.find((b) => b.hash === id)?.height;
  const atHeight = height ? await find("block", String(height), visit).catch(ifAbsent) : undefined;
  if (!atHeight) return heldPage(await find("block", id, visit), visit);
  const found = atHeight.value.hash === id ? atHeight : await find("block", id, visit).catch(ifAbsent);
  return found ? heldPage(found, visit) : abandonedPage(atHeight, visit);
}
