import { call, sleep } from "./api.js";
import { byId, html, setText } from "./dom.js";

const find = (q) => call(`find?${new URLSearchParams({ q, node: byId("through").selectedOptions[0]?.text ?? "" })}`);

async function lookUp(query) {
  byId("query").value = query;
  try {
    const { kind, node, text } = await find(query);
    setText(byId("found"), `${kind} on ${node}\n${text}`, "");
  } catch (error) {
    setText(byId("found"), error.message, "bad");
  }
}

let sends = 0;

// send submits the form, and follows the transaction until it is in a block or another is sent.
async function send() {
  const mine = ++sends;
  const show = (text, className) => mine === sends && setText(byId("sent"), text, className);
  const inputs = [...byId("arguments").querySelectorAll("input")].filter((input) => input.value !== "");
  try {
    show("sending", "quiet");
    const { hash } = await call("send", {
      node: Number(byId("through").value), action: byId("action").value, from: byId("from").value,
      args: Object.fromEntries(inputs.map((input) => [input.dataset.field, input.value])),
    });
    byId("query").value = hash;
    for (; mine === sends; await sleep(500)) {
      const { stage, block, reason, retrying } = await find(hash).then(({ text }) => JSON.parse(text), () => ({}));
      if (stage === "included") return show(`included in block ${block.height}`, "good");
      if (stage === "refused" && !retrying) return show(`refused: ${reason}`, "bad");
      show(retrying ? `refused for now, may be offered again: ${reason}` : "accepted, waiting for a block", "quiet");
    }
  } catch (error) {
    show(error.message, "bad");
  }
}

function field({ name, help, kind, default: preset, example }, accounts) {
  const input = html("input", { "data-field": name, title: help, placeholder: preset ?? "" });
  if (kind === "address") input.setAttribute("list", "accounts");
  if (kind === "number") input.inputMode = "numeric";
  input.required = !preset;
  input.value = example ?? (kind === "address" && !preset ? accounts[1]?.name : "") ?? "";
  return html("label", {}, `${name} `, input);
}

export function setUpForms(accounts, actions) {
  const options = (list) => list.map(({ name }) => html("option", { value: name }, name));
  byId("action").replaceChildren(...options(actions));
  byId("from").replaceChildren(...options(accounts));
  byId("accounts").replaceChildren(...options(accounts));
  byId("send").hidden = actions.length === 0 || accounts.length === 0;
  byId("action").onchange = () =>
    byId("arguments").replaceChildren(...(actions[byId("action").selectedIndex]?.fields ?? []).map((f) => field(f, accounts)));
  byId("action").onchange();
  byId("send").onsubmit = (event) => { event.preventDefault(); send(); };
  byId("find").onsubmit = (event) => { event.preventDefault(); lookUp(byId("query").value); };
  byId("tree").onpointerdown = (event) => { // a click would be lost if the tree is redrawn in the middle
    const hash = event.target.closest("g")?.dataset.hash;
    if (hash) lookUp(hash);
  };
}
