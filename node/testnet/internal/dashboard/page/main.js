import { call, sleep } from "./api.js";
import { drawDAG } from "./dag.js";
import { byId, setText } from "./dom.js";
import { setUpForms } from "./forms.js";
import { drawNodes } from "./nodes.js";
import { drawPlots } from "./plots.js";
import { drawTopology } from "./topology.js";
import { arrange, drawTree } from "./tree.js";

const unready = ({ status }) => status.health && !status.health.warning;

function verdict(live, chains) {
  if (live.length === 0) return ["No node answers", "bad"];
  if (chains > 1) return [`Forked into ${chains} chains`, "fork"];
  if (live.every((n) => n.status.stall)) return ["Stalled", "bad"];
  if (live.some((n) => n.status.health?.kind === "forked")) return ["Forked", "fork"];
  if (live.some(unready)) return [`${live.filter(unready).length} not ready`, "bad"];
  return ["One chain", "good"];
}

function draw(state) {
  const { nodes } = state, live = nodes.filter((n) => !n.silent);
  const { tree, chains } = arrange(state);
  const worst = live.find((n) => n.status.stall) ?? live.find(unready) ?? live.find((n) => n.status.health);
  const protocol = nodes.find((n) => n.status.consensus)?.status.consensus ?? "starting";
  const height = Math.max(...nodes.map((n) => n.status.height));
  const final = Math.max(...nodes.map((n) => n.status.final ?? 0));
  setText(byId("summary"), `${protocol} · ${live.length} of ${nodes.length} nodes · height ${height} · final ${final}`);
  setText(byId("verdict"), ...verdict(live, chains));
  setText(byId("stall"), worst ? `${worst.name}: ${worst.status.health?.cause}; ${worst.status.health?.remedy}` : "");
  drawTree(tree);
  drawDAG(state.dag);
  drawTopology(nodes);
  drawPlots(state);
  drawNodes(nodes);
}

// run polls one request at a time, and less often for large networks.
async function run() {
  let network, lost = false;
  for (let pause = 500; ; await sleep(pause)) {
    if (document.hidden && network) continue;
    let state;
    try {
      state = await call("state");
      if (!network) {
        network = await call("network");
        setText(byId("network"), network.network);
        setUpForms(network.accounts ?? [], network.actions ?? []);
      }
    } catch (error) {
      lost = error instanceof TypeError;
      setText(byId("verdict"), lost ? "The testnet has stopped" : error.message, "bad");
      continue;
    }
    if (lost) return location.reload(); // another network may be running here now
    draw(state);
    pause = Math.max(400, 20 * state.nodes.length);
  }
}

run();
