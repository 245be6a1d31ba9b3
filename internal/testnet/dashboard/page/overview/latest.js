// The overview's timeline, which follows the newest block.

/** @import { Lane, State } from "../lib/types.js" */
import { get } from "../lib/api.js";
import { byId, html, patch } from "../lib/dom.js";
import { bestNode } from "../lib/state.js";
import { blockLink, heading, link } from "../lib/widgets.js";
import { diagram, legend } from "../timeline/diagram.js";
import { firedRules } from "../timeline/rules.js";
import { markRivals } from "../timeline/steps.js";

const shownMillis = 2500, lanesMax = 8;

/** @type {{height: number, hash?: string, open: boolean, lanes: Lane[]} | undefined} */
let shown;
let due = 0, drawnWidth = 0;

/** Returns the newest height that the nodes which keep up all have, or the open one in a stall. @param {State} state */
function heightToShow(state) {
  const { height, stall } = bestNode(state).status;
  const near = state.nodes.filter((n) => !n.silent && !n.status.stall && n.status.height >= height - 1);
  return stall ? height + 1 : Math.max(1, Math.min(height, ...near.map((n) => n.status.height)));
}

/** Returns the hash of a recent block of the longest chain. @param {number} height @param {State} state */
function hashAt(height, state) {
  const headers = new Map(state.blocks?.map((b) => [b.hash, b]));
  let header = headers.get(bestNode(state).status.tip);
  while (header && header.height > height) header = headers.get(header.prev);
  return header?.height === height ? header.hash : undefined;
}

/** @param {State} state */
function draw(state) {
  if (!shown || byId("overview").hidden) return;
  const { height, hash, open, lanes } = shown, votes = state.nodes.some((n) => n.consensus.quorum > 0);
  const [before, after] = open ? ["Why there is no ", " yet"] : ["How ", votes ? " came about" : " spread"];
  const part = lanes.length < state.nodes.length && html("span", { class: "quiet" }, ` on ${lanes.length} of ${state.nodes.length} nodes`);
  const label = `block ${height}`, block = hash ? blockLink({ hash, height }, label) : link("block", height, label);
  drawnWidth = byId("latest").clientWidth;
  patch(byId("latest"), heading(html("span", {}, before, block, after, part), legend(lanes)),
    diagram(lanes, drawnWidth, state.blocks ?? []), firedRules(lanes));
}

/** Moves on every few seconds, but not while the user points at the diagram. @param {State} state */
export async function drawLatest(state) {
  if (drawnWidth !== byId("latest").clientWidth) draw(state);
  if (performance.now() < due || (matchMedia("(hover)").matches && byId("latest").querySelector(".mark:hover"))) return;
  due = Infinity;
  const height = heightToShow(state);
  /** @type {Lane[] | undefined} */
  const lanes = await get("timeline", { height: String(height), limit: String(lanesMax) }).catch(() => undefined); // the header reports it
  due = performance.now() + (lanes?.some((lane) => lane.steps?.length && !lane.partial) ? shownMillis : 0);
  const hash = hashAt(height, state);
  if (lanes) shown = { height, hash, lanes: markRivals(lanes, hash), open: height > bestNode(state).status.height };
  draw(state);
}
