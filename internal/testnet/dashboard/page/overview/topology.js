/** @import { NodeState } from "../lib/types.js" */
import { byId, patch, svg } from "../lib/dom.js";
import { healthOf } from "../lib/state.js";

/** Returns the host of a node's URL: without a domain, and with its port only if another node shares it. @param {NodeState} node @param {NodeState[]} nodes */
function hostOf(node, nodes) {
  const machine = (/** @type {NodeState} */ n) => {
    const { hostname } = new URL(n.url);
    return /^[\d.]+$/.test(hostname) ? hostname : hostname.split(".")[0];
  };
  const host = machine(node), { port } = new URL(node.url);
  return port && nodes.some((n) => n !== node && n.url && machine(n) === host) ? `${host}:${port}` : host;
}

/** Returns the text in a node's circle. A node that has never answered has only its URL for a name. @param {NodeState[]} nodes @param {number} i @param {boolean} roomy */
function labelOf(nodes, i, roomy) {
  const { name, url } = nodes[i];
  if (name === url) return hostOf(nodes[i], nodes);
  return roomy && name.length < 8 ? name : name.match(/\d*$/)?.[0] || `${i}`;
}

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
    const label = labelOf(nodes, i, radius > 22), shrink = Math.max(0.7, Math.min(1, 7 / label.length));
    return svg("g", { class: `${tone} ${role}`, transform: `translate(${places[i]})` },
      svg("title", {}, `${n.name}: ${health}, height ${n.status.height}${role === "leader" ? ", leader" : ""}`),
      svg("circle", { r: radius }),
      svg("text", { y: 4, transform: `scale(${shrink * Math.min(1.05, radius / 10)})` }, label));
  });
  patch(byId("topology"), svg("path", { class: "link", d: links.join("") }), ...dots);
}
