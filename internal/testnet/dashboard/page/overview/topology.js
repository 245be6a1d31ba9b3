/** @import { NodeState } from "../lib/types.js" */
import { byId, patch, svg } from "../lib/dom.js";
import { healthOf } from "../lib/state.js";

/** Returns a URL's IP address or the first part of its name, and its port with the colon. `new URL` throws at the zone of an IPv6 address. @param {string} url */
function splitHost(url) {
  const [, host = "", port = ""] = url.match(/\/\/(\[.*\]|[^:/]*)(:\d+)?/) ?? [];
  return { host: /^(\[|[\d.]+$)/.test(host) ? host : host.split(".")[0], port };
}

/** Returns a node's host, with its port only if another node has the same host. @param {NodeState} node @param {NodeState[]} nodes */
function hostOf(node, nodes) {
  const { host, port } = splitHost(node.url);
  return nodes.some((n) => n !== node && splitHost(n.url).host === host) ? host + port : host;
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
