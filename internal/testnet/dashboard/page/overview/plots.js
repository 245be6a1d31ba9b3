/** @import { State } from "../lib/types.js" */
import { byId, html, patch, svg } from "../lib/dom.js";
import { rounded } from "../lib/format.js";
import { healthOf } from "../lib/state.js";
import { heading } from "../lib/widgets.js";
import { samples } from "./samples.js";

/** @typedef {{id: string, title: string, now: string, low: number, high: number, series: {tone: string, values: number[]}[]}} Plot */

const top = 6, bottom = 84, gap = 24;
const labelRows = 5, labelHeight = 16, letterWidth = 7;

/** @param {State} state @returns {Plot} */
function heightPlot({ nodes }) {
  const heights = samples.flatMap((s) => s.heights).filter(Number.isFinite), low = heights.length > 0 ? Math.min(...heights) : 0;
  const series = nodes.map((n, i) => ({ tone: healthOf(n)[1], values: samples.map((s) => s.heights[i]) }));
  series.sort((a, b) => Number(a.tone === "good") - Number(b.tone === "good")); // where lines coincide, the healthy one shows
  return { id: "heights", title: "Height of each node", now: "", low, high: Math.max(low + 1, ...heights), series };
}

/** @param {"throughput" | "latency"} id @param {string} title @param {string} unit @param {string} tone @returns {Plot} */
function trafficPlot(id, title, unit, tone) {
  const values = samples.map((s) => s[id]), last = values[values.length - 1];
  const high = rounded(1.15 * Math.max(0, ...values.filter(Number.isFinite))) || 1;
  return { id, title, now: Number.isFinite(last) ? `${rounded(last)} ${unit}` : "no transactions", low: 0, high, series: [{ tone, values }] };
}

/**
 * Puts each fault's label into the first row where it covers no other, the newest first. A fault for which
 * no row has room keeps its line, and shows its text under the pointer.
 * @param {number[]} xs of the samples @param {number} width
 */
function faultMarks(xs, width) {
  const takenFrom = Array(labelRows).fill(Infinity); // the left edge of each row's labels
  return samples.flatMap((s, i) => s.faults.map((fault) => ({ ...fault, x: xs[i] }))).reverse().map(({ text, tone, x }) => {
    const length = letterWidth * text.length, start = Math.min(x + 4, width - length);
    const row = takenFrom.findIndex((edge) => start + length <= edge);
    if (row >= 0) takenFrom[row] = start;
    return svg("g", { class: `fault ${tone}` },
      svg("path", { d: `M${x} ${top}V${bottom}` }),
      row >= 0 ? svg("text", { class: "start", x: start, y: top + 9 + labelHeight * row }, text) : svg("title", {}, text));
  }).reverse();
}

/** @param {Plot} plot @param {number} width */
function draw({ id, title, now, low, high, series }, width) {
  const end = samples[samples.length - 1].millis, span = Math.max(2_000, end - samples[0].millis);
  const left = 8 + 7 * Math.max(3, String(high).length), right = width - 2;
  const xs = samples.map((s) => Math.round(right - ((right - left) * (end - s.millis)) / span));
  const line = (/** @type {number[]} */ values) => values.map((value, i) => {
    if (!Number.isFinite(value)) return "";
    const point = `${xs[i]} ${(bottom - ((bottom - top) * (value - low)) / (high - low)).toFixed(1)}`;
    return Number.isFinite(values[i - 1]) ? `L${point}` : `M${point}h0`;
  }).join("");
  return html("div", { id }, heading(title, html("span", { id: `${id}-now`, class: "quiet" }, now)),
    svg("svg", { class: "plot", viewBox: `0 0 ${width} ${bottom + 18}`, role: "img", "aria-label": title },
      svg("path", { d: [top, (top + bottom) / 2, bottom].map((y) => `M${left} ${y}H${right}`).join("") }),
      svg("text", { class: "axis", x: left - 6, y: top + 4 }, high),
      svg("text", { class: "axis", x: left - 6, y: bottom + 2 }, low),
      svg("text", { class: "axis start ago", x: left, y: bottom + 15 }, `${Math.round(span / 1000)} s ago`),
      svg("text", { class: "axis ago", x: right, y: bottom + 15 }, "now"),
      ...series.map(({ tone, values }) => svg("path", { class: `series ${tone}`, d: line(values) })),
      ...faultMarks(xs, width)));
}

/** Draws the heights and, while there are transactions to show, throughput and latency. @param {State} state */
export function drawPlots(state) {
  const plots = [heightPlot(state)], panel = byId("plots");
  if (samples.some((s) => s.throughput > 0)) {
    plots.push(trafficPlot("throughput", "Throughput", "transactions/s", "selected"), trafficPlot("latency", "Time to a block", "s", "hue0"));
  }
  const abreast = getComputedStyle(panel).flexDirection === "row" ? plots.length : 1;
  patch(panel, ...plots.map((plot) => draw(plot, (panel.clientWidth + gap) / abreast - gap)));
}
