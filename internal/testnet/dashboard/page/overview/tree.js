/** @import { State } from "../lib/types.js" */
/** @import { Placed } from "./arrange.js" */
import { byId, patch, svg } from "../lib/dom.js";
import { short } from "../lib/format.js";
import { blockAddress } from "../lib/widgets.js";
import { arrange, visibleHeights } from "./arrange.js";

const column = 80, row = 60, width = 62, height = 38;

/** @param {Placed} block @param {number} x @param {number} y */
function box({ hash, kind, holders, height: number }, x, y) {
  const tip = holders.length > 0;
  return svg("a", { class: tip ? `${kind} tip` : kind, href: number > 0 && blockAddress({ hash, height: number }), transform: `translate(${x} ${y})` },
    svg("title", {}, `Block ${number}, ${kind}${tip ? `, tip of ${holders.join(", ")}` : ""}`),
    svg("rect", { width, height, rx: 8 }),
    svg("text", { class: "strong", x: width / 2, y: 17 }, number || "genesis"),
    svg("text", { class: "hash", x: width / 2, y: 30 }, short(hash)),
    svg("text", { x: width / 2, y: 53 }, holders.length > 1 ? `${holders.length} nodes` : holders[0]));
}

/** Draws the chains side by side. A dashed link stands for blocks that are left out. @param {State} state */
export function drawTree(state) {
  const blocks = arrange(state), heights = visibleHeights(blocks, Math.floor((byId("tree").clientWidth + 12) / column));
  const shown = blocks.filter((b) => heights.includes(b.height));
  const x = (/** @type {Placed} */ b) => heights.indexOf(b.height) * column + 3, y = (/** @type {Placed} */ b) => b.lane * row + 3;
  const links = { link: "", "link gap": "" };
  for (const b of shown) {
    const parent = shown.find((a) => a.hash === b.prev);
    const from = parent ?? shown.findLast((a) => a.height < b.height && ![a.kind, b.kind].includes("abandoned") &&
      (a.lane === b.lane || (a.lane === 0 && a.height <= (b.base ?? -1))));
    if (!from) continue;
    const drop = y(b) - y(from);
    links[parent ? "link" : "link gap"] += `M${x(from) + width} ${y(from) + height / 2}c12 0 6 ${drop} ${column - width} ${drop}H${x(b)}`;
  }
  const size = { width: Math.max(0, heights.length * column - 12), height: row * Math.max(1, ...shown.map((b) => b.lane + 1)) };
  const focused = byId("tree").querySelector("a:focus")?.getAttribute("href");
  patch(byId("tree"), svg("svg", { ...size, role: "group", "aria-label": "Block tree" },
    ...Object.entries(links).map(([kind, d]) => svg("path", { class: kind, d })),
    ...shown.map((b) => box(b, x(b), y(b)))));
  // The keyboard's focus moves along with its block.
  [...byId("tree").querySelectorAll("a")].find((a) => a.getAttribute("href") === focused)?.focus({ preventScroll: true });
}
