/** @import { DAG, Vertex } from "../lib/types.js" */
import { byId, patch, svg } from "../lib/dom.js";

const left = 76, top = 34, column = 76, row = 28, radius = 10;

/** Draws one node's view, with a row for each member and a column for each round. @param {DAG} [dag] */
export function drawDAG(dag) {
  byId("dag-panel").hidden = !dag;
  if (!dag) return;
  const canvas = byId("dag"), { node, members, vertices } = dag;
  const columns = Math.max(2, Math.floor((canvas.clientWidth - left - 2 * radius) / column) + 1);
  const rounds = [...new Set(vertices.map((v) => v.round))].sort((a, b) => a - b).slice(-columns);
  const x = (/** @type {{round: number}} */ v) => left + rounds.indexOf(v.round) * column;
  const y = (/** @type {{member: string}} */ v) => top + members.indexOf(v.member) * row;
  const links = { thin: "", link: "" };
  /** @type {Map<string, Vertex[]>} */
  const cells = new Map();
  for (const v of vertices.filter((v) => rounds.includes(v.round))) {
    const place = `${x(v)} ${y(v)}`;
    cells.set(place, [...(cells.get(place) ?? []), v]);
    for (const parent of v.parents.map((i) => vertices[i])) {
      if (rounds.includes(parent.round)) links[parent.leader ? "link" : "thin"] += `M${x(parent)} ${y(parent)}L${place}`;
    }
  }
  const marks = [...cells].map(([place, versions]) => {
    const v = versions.find((v) => v.height) ?? versions[0];
    const kind = versions.length > 1 ? "bad" : v.height ? "final" : "selected";
    return svg("g", { class: v.leader ? `${kind} leader` : kind, transform: `translate(${place})` },
      svg("title", {}, `Round ${v.round}, ${v.member}${v.leader ? ", leader" : ""}\n${v.height ? `final in block ${v.height}` : "not ordered"}`),
      svg("circle", { r: radius }),
      svg("text", { y: 4 }, v.height ? String(v.height).slice(-2) : ""));
  });
  patch(byId("dag-node"), `at ${node}`);
  canvas.setAttribute("height", String(top + (members.length - 0.5) * row));
  patch(canvas,
    ...Object.entries(links).map(([kind, d]) => svg("path", { class: kind, d })),
    ...members.map((member) => svg("text", { class: "axis", x: left - 30, y: y({ member }) + 4 }, member)),
    svg("text", { class: "axis", x: left - 30, y: 12 }, "round"),
    ...rounds.map((round) => svg("text", { class: "quiet", x: x({ round }), y: 12 }, round)),
    ...marks);
}
