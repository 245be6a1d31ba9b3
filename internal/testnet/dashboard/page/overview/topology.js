/** @import { NodeState } from "../lib/types.js" */
import { byId, patch, svg } from "../lib/dom.js";
import { healthOf } from "../lib/state.js";

/** Puts the nodes on an ellipse. A thick ring marks a node that believes it leads. @param {NodeState[]} nodes */
export function drawTopology(nodes) {
  const radius = Math.min(24, 290 / nodes.length), spread = Math.min(1, nodes.length - 1);
  const places = nodes.map((_, i) => {
    const angle = (2 * Math.PI * i) / nodes.length;
    return `${(110 * spread * Math.sin(angle)).toFixed(1)} ${(-96 * spread * Math.cos(angle)).toFixed(1)}`;
  });
  const placeOf = new Map(nodes.map((n, i) => [n.status.peer_id, places[i]]));
  const links = nodes.flatMap((n, i) => (n.silent ? [] : n.peers ?? []).filter((id) => placeOf.has(id)).map((id) => `M${places[i]}L${placeOf.get(id)}`));
  const dots = nodes.map((n, i) => {
    const [health, tone] = healthOf(n), role = n.silent ? "silent" : n.consensus.leader === n.consensus.self ? "leader" : "";
    return svg("g", { class: `${tone} ${role}`, transform: `translate(${places[i]})` },
      svg("title", {}, `${n.name}: ${health}, height ${n.status.height}${role === "leader" ? ", leader" : ""}`),
      svg("circle", { r: radius }),
      svg("text", { y: 4, transform: `scale(${Math.min(1.05, radius / 10)})` }, radius > 22 && n.name.length < 8 ? n.name : n.name.match(/\d*$/)?.[0] || i));
  });
  patch(byId("topology"), svg("path", { class: "link", d: links.join("") }), ...dots);
}
