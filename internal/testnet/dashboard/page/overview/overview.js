/** @import { World } from "../lib/types.js" */
import { byId } from "../lib/dom.js";
import { drawDAG } from "./dag.js";
import { drawLatest } from "./latest.js";
import { drawNodes } from "./nodes.js";
import { drawPlots } from "./plots.js";
import { drawTopology } from "./topology.js";
import { drawTree } from "./tree.js";

/** @param {World} world */
export function drawOverview({ state, network }) {
  if (byId("overview").hidden) return;
  drawTree(state);
  drawDAG(state.dag);
  drawLatest(state);
  drawTopology(state.nodes);
  drawPlots(state);
  drawNodes(state, network.controls);
}
