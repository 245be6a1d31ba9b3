// Questions about the network's state.

/** @import { NodeState, State } from "./types.js" */

/** Returns the answering node with the longest chain, or any node if none answers. @param {State} state */
export const bestNode = ({ nodes, chains }) => nodes[chains[0].head];

/** Reports whether a node has ever answered. @param {NodeState} node */
export const known = (node) => node.status.name !== "";

/** @param {State} state */
export const partitioned = ({ nodes }) => nodes.some((n) => n.group !== nodes[0].group);

/** Reports whether a node has left the longest chain for more than a short fork. @param {NodeState} node */
export const isForked = ({ chain, short_fork }) => chain > 0 && !short_fork;

/** A state that is older than so many milliseconds is out of date. The server's own timeouts add up to less. */
export const stateAgeMax = 12_000;

/** The warnings that are about other nodes than the one that reports them. */
const aboutOthers = ["absent_validators", "unreachable"];

/** Returns a node's state in a word or two, and its tone. @param {NodeState} node @returns {[string, string]} */
export function healthOf(node) {
  const { state, silent, conditions } = node;
  if (state !== "running") return [state, state === "down" ? "bad" : "warn"];
  const first = conditions?.find((c) => !c.warning) ?? conditions?.find((c) => !aboutOthers.includes(c.kind));
  if (!first) return silent ? ["no answer", "bad"] : isForked(node) ? ["on a fork", "warn"] : ["ready", "good"];
  return [first.kind.replaceAll("_", " "), first.kind === "starting" ? "quiet" : first.warning ? "warn" : "bad"];
}
