// Questions about the network's state.

/** @import { NodeState, State } from "./types.js" */

/** Returns the answering node with the longest chain, or any node if none answers. @param {State} state */
export const bestNode = ({ nodes, chains }) => nodes[chains[0].head];

/** Reports whether a node has ever answered. @param {NodeState} node */
export const known = (node) => node.status.name !== "";

/** @param {State} state */
export const partitioned = ({ nodes }) => nodes.some((n) => n.group !== nodes[0].group);

/** The warnings that are about other nodes than the one that reports them. */
const aboutOthers = ["absent_validators", "unreachable"];

/** Returns a node's state in a word or two, and its tone. @param {NodeState} node @returns {[string, string]} */
export function healthOf({ state, silent, conditions, chain }) {
  if (state !== "running") return [state, state === "down" ? "bad" : "warn"];
  const first = conditions?.find((c) => !c.warning) ?? conditions?.find((c) => !aboutOthers.includes(c.kind));
  if (!first) return silent ? ["no answer", "bad"] : chain > 0 ? ["on a fork", "warn"] : ["ready", "good"];
  return [first.kind.replaceAll("_", " "), first.kind === "starting" ? "quiet" : first.warning ? "warn" : "bad"];
}
