// A space-time diagram of one height: a line for each node, and a curve from the signing of each
// message to each arrival, whichever nodes relayed it.

/** @import { Header, Lane, Step } from "../lib/types.js" */
import { html, svg } from "../lib/dom.js";
import { duration, instant } from "../lib/format.js";
import { timeAxis } from "./axis.js";
import { describe, isMessage, toneOf } from "./steps.js";

/** @typedef {{step: Step, lane: Lane, x: number, y: number, own: boolean}} Point */

const left = 62, top = 16;
const detailedMax = 10; // lanes; beyond that, received votes and their curves would hide all else

/** @param {Lane[]} lanes */
export function legend(lanes) {
  const order = ["proposal", "vote", "timeout", "rule", "block"];
  const steps = order.flatMap((kind) => lanes.flatMap((lane) => lane.steps ?? []).filter((s) => s.kind === kind));
  const names = new Map([["rule", "rule fired"], ["timeout", "timer expired"], ["block", "block selected"],
    ["rival", "rival block selected"], ["unknown", "later block selected"]]);
  const entries = new Map(steps.map((s) => [names.get(s.about ?? s.kind) ?? s.name, toneOf(s)]));
  return html("p", { class: "legend" }, ...[...entries].map(([name, tone]) => html("span", { class: tone }, name)));
}

/** @param {Point} point */
function mark({ step, lane, x, y, own }) {
  const title = svg("title", {}, [`${lane.node} ${describe(step, lane)}`, ...(step.held ?? [])].join("\n✓ "));
  const look = { class: `mark ${toneOf(step)}${own ? " sent" : ""}` };
  if (isMessage(step)) return svg("circle", { ...look, cx: x, cy: y, r: own ? 6.5 : 2.8 }, title);
  if (step.kind === "block") return svg("rect", { ...look, x: x - 7, y: y - 7, width: 14, height: 14, rx: 3.5 }, title);
  if (step.kind === "timeout") return svg("path", { ...look, d: `M${x} ${y - 6}l6 6-6 6-6-6z` }, title);
  return svg("rect", { ...look, x: x - 0.75, y: y - 6, width: 1.5, height: 12 }, title);
}

/** Links each arrival to its message. It leaves out messages that it cannot tell apart. @param {Point[]} points */
function flights(points) {
  const key = (/** @type {Point} */ { step }) => (isMessage(step) ? `${step.member} ${step.name} ${step.round}` : step.detail);
  const sent = Map.groupBy(points.filter((p) => p.own), key);
  return points.flatMap((to) => {
    const [from, other] = sent.get(key(to)) ?? [];
    if (!from || other || from.lane === to.lane) return [];
    const middle = (from.x + to.x) / 2;
    return [svg("path", { class: `flight ${toneOf(to.step)}`, d: `M${from.x} ${from.y}C${middle} ${from.y} ${middle} ${to.y} ${to.x} ${to.y}` })];
  });
}

/** @param {Lane[]} lanes @param {number} width @param {Header[]} headers that may name the authors of blocks */
export function diagram(lanes, width, headers) {
  const row = Math.max(18, Math.min(64, 190 / lanes.length)), bottom = top + row * lanes.length;
  const y = (/** @type {number} */ i) => Math.round(top + row * (i + 0.5));
  const authors = new Map(headers.map((h) => [h.hash, h.author]));
  const events = lanes.flatMap((lane, i) => (lane.steps ?? []).map((step) => {
    const own = (isMessage(step) ? step.member : authors.get(step.detail ?? "")) === lane.self;
    return { step, lane, own, y: y(i) };
  })).filter(({ step, own }) => step.kind !== "host" && (lanes.length <= detailedMax || own || !["vote", "rule"].includes(step.kind)));
  const marks = events.map(({ step, own }) => ({ micros: step.micros, radius: step.kind === "rule" ? 0.5 : isMessage(step) && !own ? 2 : 7 }));
  const axis = timeAxis(marks, left, width - 24);
  const points = events.map((e) => ({ ...e, x: axis.x(e.step.micros) })).sort((a, b) => Number(a.own) - Number(b.own));
  return svg("svg", { class: "diagram", viewBox: `0 0 ${width} ${bottom + 18}`, role: "img", "aria-label": "Messages and rules by node and time" },
    ...axis.pauses.map((p) => svg("g", { class: "quiet" },
      svg("rect", { class: "pause", x: p.x + 6, y: top, width: p.width - 12, height: bottom - top, rx: 5 }),
      svg("text", { x: p.x + p.width / 2, y: 10 }, `+${duration(p.micros)}`))),
    ...axis.ticks.map((t) => svg("text", { class: "quiet", x: t.x, y: bottom + 14 }, instant(t.micros))),
    ...lanes.map((lane, i) => svg("g", {},
      svg("path", { class: lane.note && "gap", d: `M${left - 10} ${y(i)}H${width}` }),
      svg("text", { class: "start", x: 0, y: y(i) + 4 }, lane.node.slice(-8)),
      svg("text", { class: "axis", x: width, y: y(i) - 5 }, lane.note))),
    svg("g", {}, ...flights(points)),
    svg("g", {}, ...points.map(mark)));
}
