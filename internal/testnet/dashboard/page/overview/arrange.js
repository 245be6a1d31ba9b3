// Decides which blocks the tree shows, and where.

/** @import { Header, State } from "../lib/types.js" */
import { known } from "../lib/state.js";

/** @typedef {Header & {lane: number, kind: string, holders: string[], base?: number}} Placed base is the height that its lane leaves the first at. */

/** Gives each block a lane and a kind. Each chain has a lane, and each node's tip is included. @param {State} state */
export function arrange({ nodes, blocks, chains }) {
  const headers = new Map((blocks ?? []).map((b) => [b.hash, b]));
  /** @type {Map<string, Placed>} */
  const tree = new Map();
  for (const { name, status, chain } of nodes.filter(known).sort((a, b) => a.chain - b.chain)) {
    const tip = status.height > 0 ? status.tip : status.genesis, base = chains[chain].shared;
    /** @type {Header | undefined} */
    let header = headers.get(tip) ?? { height: status.height, slot: 0, hash: tip, prev: "" };
    for (; header; header = headers.get(header.prev)) {
      const lane = header.height <= (base ?? -1) ? 0 : chain;
      const block = tree.get(header.hash) ?? { ...header, lane, base, kind: lane > 0 ? "fork" : "selected", holders: [] };
      if (block.lane === 0 && block.height <= (status.final ?? 0)) block.kind = "final";
      tree.set(block.hash, block);
    }
    tree.get(tip)?.holders.push(name);
  }
  placeAbandoned(tree, blocks ?? []);
  return [...tree.values()].sort((a, b) => a.height - b.height || a.lane - b.lane);
}

/** Adds the blocks that have lost their height to another. @param {Map<string, Placed>} tree @param {Header[]} headers by height */
function placeAbandoned(tree, headers) {
  const taken = new Set([...tree.values()].map((b) => `${b.height} ${b.lane}`));
  for (const header of headers.filter((h) => !tree.has(h.hash) && taken.has(`${h.height} 0`))) {
    let lane = tree.get(header.prev)?.lane ?? 0;
    while (taken.has(`${header.height} ${lane}`)) lane++;
    taken.add(`${header.height} ${lane}`);
    tree.set(header.hash, { ...header, lane, kind: "abandoned", holders: [] });
  }
}

/**
 * Returns the heights of all tips, even if they do not fit, and then as many others as do: the
 * places of forks, and the blocks nearest below the end of each lane.
 * @param {Placed[]} blocks by height
 * @param {number} columns
 */
export function visibleHeights(blocks, columns) {
  const tips = blocks.filter((b) => b.holders.length > 0), ends = new Map(tips.map((b) => [b.lane, b.height]));
  const forks = blocks.filter((b) => b.lane === 0 && tips.some((tip) => tip.lane > 0 && tip.base === b.height));
  const depth = (/** @type {Placed} */ b) => (ends.get(b.lane) ?? 0) - b.height;
  const others = blocks.filter((b) => b.kind !== "abandoned").sort((a, b) => depth(a) - depth(b));
  const heights = new Set(tips.map((b) => b.height));
  for (const b of [...forks, ...others]) if (heights.size < columns) heights.add(b.height);
  return [...heights].sort((a, b) => a - b);
}
