// Which validators take part, in the view of one node.

/** @import { State } from "../lib/types.js" */
import { grouped } from "../lib/format.js";
import { bestNode } from "../lib/state.js";
import { badge, note } from "../lib/widgets.js";

const tones = { active: "good", absent: "bad", unknown: "quiet" };

/** Prefers a node that knows, which a full node of a log does not. @param {State} state */
const observer = (state) => state.nodes.find((n) => !n.silent && n.chain === 0 && !n.status.stall && n.consensus.spare_weight !== undefined) ?? bestNode(state);

/** Returns a validator's columns. @param {State} state @param {string} key */
export function attendance(state, key) {
  const seen = observer(state).consensus.participation?.find((v) => v.key === key);
  const presence = seen?.presence ?? "unknown";
  return {
    Presence: badge(presence, tones[presence]),
    "Last seen": seen?.last_seen ? new Date(seen.last_seen).toLocaleString() : "unknown",
    "Missed turns": seen?.missed_turns === undefined ? "unknown" : grouped(seen.missed_turns),
  };
}

/** @param {State} state */
export function spareWeight(state) {
  const { name, consensus } = observer(state);
  const spare = consensus.spare_weight === undefined ? "unknown" : grouped(consensus.spare_weight);
  return note(`Presence is as ${name} sees it. Weight that may still fail: ${spare}.`);
}
