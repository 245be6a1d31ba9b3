import { call } from "./api.js";
import { byId, html, setText } from "./dom.js";

const table = byId("nodes");

async function control(fault, target) {
  setText(byId("problem"), "");
  try {
    await call(`control/${fault}`, target);
  } catch (error) {
    setText(byId("problem"), `${fault}: ${error.message}`);
  }
}

byId("heal").onclick = () => control("heal", {});
byId("partition").onclick = () => {
  const ticked = [...table.querySelectorAll("input")].map((box) => box.checked);
  const kept = ticked.length - Math.max(1, Math.round(ticked.length / 3));
  const groups = [[], []];
  ticked.forEach((tick, i) => groups[Number(ticked.includes(true) ? tick : i >= kept)].push(i));
  control("partition", { groups });
};

// addRow makes a row once. Refreshes change only its text, which keeps focus and ticks.
function addRow(name, node) {
  const buttons = [html("button", {}), html("button", {})];
  for (const button of buttons) button.onclick = () => control(button.value, { node });
  byId("through").append(html("option", { value: node }, name));
  return table.appendChild(html("tr", {},
    html("td", {}, html("label", {}, html("input", { type: "checkbox" }), name)),
    ...Array.from({ length: 9 }, () => html("td", {})),
    html("td", {}, ...buttons)));
}

function countVotes(members) {
  const counts = new Map();
  for (const step of members.flatMap((m) => m.votes ?? [])) counts.set(step, (counts.get(step) ?? 0) + 1);
  return [...counts].map(([step, count]) => `${step} ${count}/${members.length}`).join(", ") || "–";
}

export function drawNodes(nodes) {
  const split = nodes.some((n) => n.group !== nodes[0].group);
  nodes.forEach(({ name, state, silent, group, status, consensus }, i) => {
    const { cells } = table.rows[i] ?? addRow(name, i);
    const members = consensus.members ?? [];
    const shown = state === "running" && silent ? "silent" : state;
    const health = shown === "running" && status.health;
    const words = [shown, split && `side ${group}`, health && health.kind.replaceAll("_", " ")];
    setText(cells[1], words.filter(Boolean).join(", "), health && !health.warning ? "bad" : shown);
    cells[1].title = health ? `${health.cause}; ${health.remedy}` : "";
    [
      status.height, status.final ?? 0, status.tip.slice(0, 8), consensus.round ?? "–", consensus.leader || "–",
      countVotes(members), status.peers, status.mempool.count,
    ].forEach((value, k) => setText(cells[k + 2], value, silent ? "quiet" : ""));
    cells[7].title = members.map((m) => `${m.name}: ${m.votes?.join(", ") || "no vote"}`).join("\n");
    [state === "down" ? "Restart" : "Kill", state === "paused" ? "Resume" : "Pause"].forEach((label, k) => {
      const button = cells[10].children[k];
      setText(button, label);
      Object.assign(button, { value: label.toLowerCase(), ariaLabel: `${label} ${name}`, disabled: k === 1 && state === "down" });
    });
  });
}
