/** @import { State, World } from "./lib/types.js" */
import { messageOf, post } from "./lib/api.js";
import { byId, isRepeatedClick, patch } from "./lib/dom.js";
import { some } from "./lib/format.js";

/** @param {string} command @param {object} body */
async function control(command, body) {
  patch(byId("problem"));
  await post(`control/${command}`, body).catch((error) => patch(byId("problem"), `${command}: ${messageOf(error)}`));
}

/** Returns the nodes that Partition would cut off, and a sentence that says so. @param {State} state */
function planPartition({ nodes, minority }) {
  const ticked = [...byId("nodes").querySelectorAll("input")].flatMap((box, i) => (box.checked ? [i] : []));
  if (ticked.length > 0) return { cut: ticked, text: "Partition cuts off the ticked nodes." };
  const cut = minority.length > 0 ? minority : [nodes.length - 1];
  const effect = minority.length > 0 ? ", and the others go on" : "; this network can spare no validator";
  return { cut, text: `Partition cuts off ${some(cut.map((i) => nodes[i].name))}${effect}. Tick nodes to choose.` };
}

/** Draws and connects the buttons for traffic and faults. @param {World} world */
export function drawControls({ state, network }) {
  byId("controls").hidden = !network.controls;
  byId("read-only").hidden = network.controls;
  patch(byId("controls-at"), network.controls_at && `To send transactions and inject faults, open ${network.controls_at}.`);
  if (!network.controls) return;

  byId("traffic").hidden = state.traffic === undefined;
  byId("traffic").onclick = (event) => {
    if (!isRepeatedClick(event)) control("traffic", { on: !state.traffic });
  };
  patch(byId("traffic"), state.traffic ? "Stop traffic" : "Start traffic");

  for (const id of ["partition", "partition-plan", "heal"]) byId(id).hidden = state.nodes.length < 2;
  byId("partition").onclick = () => control("partition", { groups: [planPartition(state).cut] });
  byId("partition").title = planPartition(state).text;
  patch(byId("partition-plan"), byId("partition").title);
  byId("heal").onclick = () => control("heal", {});

  byId("nodes").onclick = (event) => {
    const { target } = event; // Kill may have become Restart between the two halves of a double click.
    if (target instanceof HTMLButtonElement && !isRepeatedClick(event)) control(target.value, { node: Number(target.dataset.node) });
  };
}
