// Words and colours for the steps of a timeline.

/** @import { Lane, Step } from "../lib/types.js" */
import { short } from "../lib/format.js";

/** The names of votes in the order in which they first appeared, so that each keeps its colour. @type {string[]} */
const votes = [];

/** @param {Step} step */
export const isMessage = ({ kind }) => kind === "proposal" || kind === "vote";

/** Returns the class that colours a step. @param {Step} step */
export function toneOf({ kind, name, about }) {
  if (about) return about === "rival" ? "fork" : "quiet";
  if (kind !== "vote") return kind === "proposal" ? "hue0" : ["block", "timeout", "rule"].find((k) => k === kind) ?? "host";
  if (!votes.includes(name)) votes.push(name);
  return `hue${1 + (votes.indexOf(name) % 4)}`;
}

/**
 * A node records by height, so its steps may select several blocks. This marks those that are about a rival of the given
 * block. A step that has passed over the height names no block, and may be about either.
 * @param {Lane[]} lanes @param {string} [hash] The default is the first that a node has selected. @returns {Lane[]}
 */
export function markRivals(lanes, hash) {
  const selected = lanes.flatMap((lane) => lane.steps ?? []).filter((s) => s.kind === "block" && s.detail).map((s) => s.detail);
  const shown = hash ?? selected[0];
  if (selected.every((other) => other === shown)) return lanes;
  /** @param {Step} step @returns {Step} */
  const marked = (step) => (step.kind !== "block" || step.detail === shown ? step : { ...step, about: step.detail ? "rival" : "unknown" });
  return lanes.map((lane) => ({ ...lane, steps: lane.steps?.map(marked) ?? null }));
}

/** These rules also fire when all is well, which their names deny. Programs use the names, so only the page replaces them. */
const ruleLabels = new Map([
  ["L34 prevotes differ", "L34 start prevote timer"],
  ["L47 precommits differ", "L47 start precommit timer"],
  ["data loss: announce servers with a log", "announce servers with a log"],
  ["data loss: servers with a log", "note servers with a log"],
  ["data loss: candidate without a log", "answer a candidate without a log"],
  ["data loss: suspect", "recall acknowledged entries"],
  ["data loss: note a rejection", "note a rejection"],
  ["data loss: acknowledged entries", "check acknowledged entries"],
  ["Timeout: send PING", "send PING"],
  ["Timeout: answer PING", "answer PING"],
  ["Timeout of learners", "check the learners"],
]);

/** @param {string} name */
export const ruleLabel = (name) => ruleLabels.get(name) ?? name;

/** The host's events; any other appears by its name. */
const hostEvents = new Map(Object.entries({
  epoch: "started the rules", built: "built a block", validated: "checked a block", preferred: "preferred a branch",
  discarded: "discarded a block", stalled: "repeated its messages", offence: "found an offence",
}));

/** @param {Step} step @param {Lane} lane */
export function describe(step, { self }) {
  const { kind, name, member, round = 0, detail } = step;
  if (isMessage(step)) return member === self ? `sent ${name}, round ${round}` : `received ${name} of ${member}, round ${round}`;
  if (kind === "rule") return `fired ${ruleLabel(name)}`;
  if (kind === "timeout") return `fired ${ruleLabel(name)}, as ${detail} expired`;
  if (kind === "block") return `${name} ${detail ? `${step.about ? "the rival " : ""}block ${short(detail)}` : "a later block"}`;
  if (name === "round") return `entered round ${round}${member ? `, led by ${member}` : ""}`;
  return [hostEvents.get(name) ?? name, member, detail].filter(Boolean).join(": ");
}
