// The history behind the plots. The tab's storage carries it over a reload.

/** @import { NodeState, State } from "../lib/types.js" */
import { bestNode, partitioned, stateAgeMax } from "../lib/state.js";

/**
 * @typedef {object} Sample
 * @property {number} millis
 * @property {number[]} heights by node; NaN while it is silent
 * @property {number} included running sum over the network
 * @property {number} seconds running sum of their latencies
 * @property {number} throughput moving average
 * @property {number} latency moving average; NaN without transactions
 * @property {{text: string, tone: string}[]} faults that began or ended since the sample before
 * @property {boolean} [gap] It has no figures, and stands for a time in which the page has seen nothing.
 */

const keptMillis = 120_000, averagedMillis = 4_000;

/** Oldest first. @type {Sample[]} */
export let samples = [];

/** @type {State | undefined} */
let previous;
let interrupted = false;

/** Says that the page is missing what happens, so that the plots draw nothing up to the next sample. */
export function interruptSamples() {
  interrupted = true;
}

/** @param {NodeState} node */
const liveness = ({ state, silent }) => (state !== "running" ? state : silent ? "silent" : "back");

/** Compares two states, so that it finds faults whoever has caused them. @param {State} before @param {State} now */
function faultsBetween(before, now) {
  const changed = Map.groupBy(now.nodes.filter((n, i) => liveness(n) !== liveness(before.nodes[i])), liveness);
  const faults = [...changed].map(([change, nodes]) => ({
    text: `${nodes.length > 1 ? `${nodes.length} nodes` : nodes[0].name} ${change}`, tone: change === "back" ? "good" : "bad",
  }));
  if (now.nodes.some((n, i) => n.group !== before.nodes[i].group)) {
    faults.push(partitioned(now) ? { text: "partition", tone: "warn" } : { text: "healed", tone: "good" });
  }
  return faults;
}

/** @param {State} state */
const networkOf = (state) => [bestNode(state).status.genesis, ...state.nodes.map((n) => n.url)].join();

/** Takes over the stored history, if it is recent and of this network. @param {State} state */
function restore(state) {
  try {
    const stored = JSON.parse(sessionStorage.getItem("plots") ?? "null");
    if (stored?.network !== networkOf(state) || Math.abs(state.millis - stored.previous.millis) > keptMillis) return;
    samples = JSON.parse(stored.samples, (_, value) => value ?? NaN); // JSON writes NaN as null
    previous = stored.previous;
    interrupted ||= stored.interrupted;
  } catch {
    // Without usable storage, the plots begin anew.
  }
}

addEventListener("pagehide", () => {
  if (previous) sessionStorage.setItem("plots", JSON.stringify({ network: networkOf(previous), previous, interrupted, samples: JSON.stringify(samples) }));
});

/** Ends the lines, and forgets the last state. What differs from it may have changed at any time, or by a restart. @param {State} last */
function addGap({ millis, nodes }) {
  samples.push({ millis, gap: true, heights: nodes.map(() => NaN), included: 0, seconds: 0, throughput: NaN, latency: NaN, faults: [] });
  previous = undefined;
}

/** @param {State} state */
export function addSample(state) {
  if (!previous) restore(state);
  if (previous && (interrupted || state.millis - previous.millis > stateAgeMax)) addGap(previous);
  interrupted = false;
  const { millis, nodes } = state, before = previous ?? state;
  let { included, seconds } = samples.at(-1) ?? { included: 0, seconds: 0 };
  nodes.forEach(({ totals }, i) => {
    const old = before.nodes[i];
    if (old.silent || totals.included < old.totals.included) return; // a restart resets the counters
    included += totals.included - old.totals.included;
    seconds += totals.seconds - old.totals.seconds;
  });
  const unbroken = samples.slice(samples.findLastIndex((s) => s.gap) + 1);
  const base = unbroken.findLast((s) => s.millis <= millis - averagedMillis) ?? unbroken[0] ?? { millis, included, seconds };
  samples = [...samples.filter((s) => s.millis > millis - keptMillis), {
    millis, included, seconds, heights: nodes.map((n) => (n.silent ? NaN : n.status.height)), faults: faultsBetween(before, state),
    throughput: (1000 * (included - base.included)) / (millis - base.millis), latency: (seconds - base.seconds) / (included - base.included),
  }];
  previous = state;
}
