/** @import { World } from "./lib/types.js" */
import { byId, html, patch } from "./lib/dom.js";
import { grouped } from "./lib/format.js";
import { bestNode } from "./lib/state.js";

/** @param {string} text @param {string} tone */
function drawVerdict(text, tone) {
  patch(byId("verdict"), text);
  byId("verdict").className = `badge ${tone}`;
  document.title = `${text} · Synod`;
}

/** Dims what is out of date, and disables the controls, which would act on it. @param {boolean} stale */
function setStale(stale) {
  document.body.classList.toggle("stale", stale);
  for (const controls of document.querySelectorAll("fieldset")) controls.disabled = stale;
}

/** Draws the verdict and the main figures. @param {World} world */
export function drawHeader({ state, ledger }) {
  const { nodes, verdict } = state, { status } = bestNode(state);
  const figures = {
    Consensus: status.consensus,
    Nodes: `${nodes.filter((n) => !n.silent).length} of ${nodes.length}`,
    Height: grouped(status.height),
    Final: status.final && grouped(status.final),
  };
  setStale(false);
  drawVerdict(verdict.text, verdict.tone);
  patch(byId("network"), ledger.name === "synod" ? "" : ledger.name); // the heading says Synod already
  patch(byId("summary"), ...Object.entries(figures).map(([name, value]) => value && html("div", {}, html("dt", {}, name), " ", html("dd", {}, value))));
}

/** Marks all that is shown as out of date. @param {string} reason */
export function drawLost(reason) {
  setStale(true);
  drawVerdict(reason, "bad");
}
