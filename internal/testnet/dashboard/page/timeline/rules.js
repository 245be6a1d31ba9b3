// The timeline in words: the rules that fired, those that cannot, and each node's log.

/** @import { Lane } from "../lib/types.js" */
import { html } from "../lib/dom.js";
import { instant, some } from "../lib/format.js";
import { note, table } from "../lib/widgets.js";
import { describe, ruleLabel, toneOf } from "./steps.js";

/** @param {string[]} [held] @param {string} [blocked] */
const conditions = (held = [], blocked) => (held.length > 0 || blocked) && html("div", { class: "chips" },
  ...held.map((name) => html("span", { class: "good" }, `✓ ${name}`)), blocked && html("span", { class: "bad" }, `✗ ${blocked}`));

/** Lists, once each, the last guarded rules that the first active node fired. @param {Lane[]} lanes */
export function firedRules(lanes) {
  const lane = lanes.find((l) => l.steps?.some((s) => s.held)), rules = Map.groupBy(lane?.steps?.filter((s) => s.held) ?? [], (s) => ruleLabel(s.name));
  const latest = [...rules].slice(-7);
  return lane && html("div", { class: "chips quiet" }, `${lane.node} fired`,
    rules.size > latest.length && " …", ...latest.map(([name, all]) => html("span", { class: toneOf(all[0]), title: all[0].held?.join("\n") }, name, all.length > 1 && ` ×${all.length}`)));
}

/** Shows the conditions that nodes wait for. Nodes that wait alike share a table. @param {Lane[]} lanes */
export function blockedRules(lanes) {
  const likeliest = 4;
  const groups = Map.groupBy(lanes.filter((lane) => lane.waits?.length), (lane) => JSON.stringify(lane.waits));
  return html("div", { id: "waits" }, ...[...groups.values()].map((alike) => {
    const rows = (alike[0].waits ?? []).map((w) => ({ Rule: ruleLabel(w.rule), Conditions: conditions(w.held, w.condition) }));
    return html("div", {}, html("h3", {}, `What blocks the rules of ${some(alike.map((lane) => lane.node))}`), table(rows.slice(0, likeliest)),
      rows.length > likeliest && html("details", {}, html("summary", {}, "Other rules"), table(rows.slice(likeliest))));
  }));
}

/** Lists every step of one node. @param {Lane} lane @param {number} start in microseconds */
export function stepLog(lane, start) {
  return html("div", { id: "steps" },
    lane.partial && note("Recording began within this height."),
    lane.dropped && note(`${lane.dropped} steps in the middle are left out.`),
    table((lane.steps ?? []).map((step) => ({
      Time: instant(step.micros - start),
      Step: html("span", { class: step.kind !== "rule" && toneOf(step) }, describe(step, lane)),
      Because: conditions(step.held),
    }))));
}
