/** @import { NodeState, World } from "./lib/types.js" */
import { byId, html, patch } from "./lib/dom.js";
import { some } from "./lib/format.js";
import { healthOf, partitioned } from "./lib/state.js";
import { code, link } from "./lib/widgets.js";
import { ruleLabel } from "./timeline/steps.js";

/** Returns what is wrong with a node, unless it is only starting or was stopped on purpose. @param {NodeState} node */
function troubleOf({ conditions, error }) {
  const first = conditions?.find((c) => !c.warning) ?? conditions?.[0];
  if (!first) return error;
  return first.kind === "starting" ? undefined : [first.cause, first.remedy].filter(Boolean).join("; ");
}

/** Returns the kind and the tone of a node's trouble. A ready node may warn of others. @param {NodeState} node */
function kindOf(node) {
  const own = healthOf(node);
  const warning = node.conditions?.[0];
  return own[1] === "good" && warning ? [warning.kind.replaceAll("_", " "), "warn"] : own;
}

/**
 * Names the known nodes in a text that has their peer addresses or IDs. It drops the quoted error of a dial, which
 * repeats the address. The table of nodes has the whole text.
 * @param {string | undefined} text @param {World} world
 */
function withNodeNames(text = "", { state }) {
  const names = new Map(state.nodes.map((n) => [n.status.peer_id, n.name]));
  return text
    .replace(/\/\S+\/p2p\/(\w+)(: "(?:[^"\\]|\\.)*")?/g, (whole, id) => names.get(id) ?? whole)
    .replace(/\w{40,}/g, (id) => names.get(id) ?? id);
}

/** Explains one kind of trouble in the words of the first node that has it. @param {NodeState[]} nodes @param {World} world */
function notice(nodes, world) {
  const [first] = nodes, [kind, tone] = kindOf(first), waits = (kind === "no quorum" && first.waits) || [];
  const likeliest = waits.slice(0, 2).flatMap((w, i) => [i > 0 && ", or for ", "the condition ", code(w.condition), " in rule ", code(ruleLabel(w.rule))]);
  const alike = nodes.filter((n) => troubleOf(n) === troubleOf(first)), others = nodes.filter((n) => !alike.includes(n));
  return html("div", { class: `notice ${tone}` },
    html("strong", {}, `${some(alike.map((n) => n.name))}: `),
    html("span", {}, `${withNodeNames(troubleOf(first), world)}.`, others.length > 0 && ` Also ${kind}: ${some(others.map((n) => n.name))}.`),
    waits.length > 0 && html("p", {}, `${first.name} waits for `, ...likeliest, ". ",
      link("block", first.status.height + 1, "See the timeline", { node: first.name })),
    kind !== "upgrade needed" && partitionNote(world));
}

/** Names the cause that no node can know, whose remedies would lead astray. @param {World} world */
function partitionNote({ state, network }) {
  if (!partitioned(state)) return undefined;
  const sides = [...Map.groupBy(state.nodes, (n) => n.group).values()].map((side) => some(side.map((n) => n.name)));
  return html("p", {}, `A partition separates ${sides.join(" from ")}. Press Heal${network.controls ? "" : " on the page with the controls"} to end it.`);
}

/** Gives a missing upgrade a notice of its own, so that no other trouble hides its deadline. @param {NodeState} node @returns {NodeState[]} */
function splitUpgrade(node) {
  const all = node.conditions ?? [];
  const upgrade = all.filter((c) => c.kind === "upgrade_needed");
  if (upgrade.length === 0) return [node];
  return [{ ...node, conditions: all.filter((c) => !upgrade.includes(c)) }, { ...node, conditions: upgrade }];
}

/** Names the nodes that were stopped on purpose, of which the others only report the effects. @param {NodeState[]} nodes */
function stoppedNotices(nodes) {
  const states = Map.groupBy(nodes.filter((n) => n.state !== "running"), (n) => n.state);
  return [...states].map(([state, stopped]) => html("div", { class: `notice ${healthOf(stopped[0])[1]}` },
    html("strong", {}, some(stopped.map((n) => n.name))), html("span", {}, ` ${stopped.length > 1 ? "are" : "is"} ${state}. `)));
}

/** Draws the causes and remedies that the nodes' health model reports. @param {World} world */
export function drawNotices(world) {
  const { nodes } = world.state;
  const ready = (/** @type {NodeState} */ n) => Number(healthOf(n)[1] === "good");
  const kinds = Map.groupBy(nodes.flatMap(splitUpgrade).filter(troubleOf).sort((a, b) => ready(a) - ready(b)), (n) => kindOf(n).join());
  patch(byId("notices"), ...stoppedNotices(nodes), ...[...kinds.values()].map((alike) => notice(alike, world)));
}
