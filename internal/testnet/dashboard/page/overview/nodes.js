/** @import { Consensus, NodeState, State } from "../lib/types.js" */
import { byId, html, patch } from "../lib/dom.js";
import { short } from "../lib/format.js";
import { healthOf, known, partitioned } from "../lib/state.js";
import { badge, blockLink, code, table } from "../lib/widgets.js";

// A protocol has leaders or votes once it has shown any. Their columns then stay between rounds.
const has = { leaders: false, votes: false };

/** @param {Consensus} consensus */
function countVotes(consensus) {
  const members = consensus.members ?? [], steps = Map.groupBy(members.flatMap((m) => [...new Set(m.votes)]), (step) => step);
  return [...steps].map(([step, votes]) => `${step} ${votes.length}/${members.length}`).join(", ");
}

/** @param {NodeState} node @param {number} index */
function faultButtons({ name, state }, index) {
  const labels = [state === "down" ? "Restart" : "Kill", state === "paused" ? "Resume" : "Pause"];
  return html("div", {}, ...labels.map((label, i) => html("button", {
    value: label.toLowerCase(), "data-node": index, "aria-label": `${label} ${name}`, disabled: i === 1 && state === "down" && "",
  }, label)));
}

/** Draws the table of nodes. @param {State} state @param {boolean} controls */
export function drawNodes(state, controls) {
  has.leaders ||= state.nodes.some((n) => n.consensus.leader);
  has.votes ||= state.nodes.some((n) => countVotes(n.consensus));
  const versioned = state.nodes.some((n) => n.status.newest_app_version !== undefined); // a ledger without versions gives none
  const split = partitioned(state);
  patch(byId("nodes"), table(state.nodes.map((node, i) => {
    const { name, url, status, consensus, conditions, silent, group } = node;
    return {
      Node: html("label", { title: url }, controls && html("input", { type: "checkbox" }), name),
      State: html("span", { title: conditions?.map((c) => c.cause).join("\n") }, badge(...healthOf(node)), split && html("small", { class: "quiet" }, ` side ${group + 1}`)),
      Height: known(node) && status.height,
      Final: status.final,
      Tip: status.height > 0 && blockLink({ hash: status.tip, height: status.height }, code(short(status.tip))),
      Round: !silent && consensus.quorum > 0 && consensus.round,
      Leader: !silent && has.leaders && (consensus.leader || "–"),
      Votes: !silent && has.votes && (countVotes(consensus) || "–"),
      Peers: !silent && status.peers,
      Mempool: !silent && status.mempool.count,
      "Newest version": !silent && versioned && (status.newest_app_version ?? "unknown"),
      Faults: controls && faultButtons(node, i),
    };
  })));
}
