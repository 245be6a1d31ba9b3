/** @import { Content, Field, NamedAccount, World } from "../lib/types.js" */
import { outcome } from "../explorer/transaction.js";
import { find, messageOf, post, sleep } from "../lib/api.js";
import { byId, fieldById, html, patch } from "../lib/dom.js";
import { short } from "../lib/format.js";
import { code, link } from "../lib/widgets.js";

let sends = 0;

/** Submits the form, and follows the transaction until its fate is known or another is sent. @param {World} world */
async function send({ state }) {
  const mine = ++sends, through = Number(fieldById("through").value), node = state.nodes[through].name;
  const show = (/** @type {Content[]} */ ...content) => mine === sends && patch(byId("sent"), ...content);
  const inputs = [...byId("arguments").querySelectorAll("input")].filter((input) => input.value !== "");
  try {
    show("sending");
    const { hash } = await post("send", {
      node: through, action: fieldById("action").value, from: fieldById("from").value,
      args: Object.fromEntries(inputs.map((input) => [input.dataset.field, input.value])),
    });
    for (; mine === sends; await sleep(500)) {
      const tx = await find("tx", hash, { node }).then((found) => found.value, () => undefined), reason = tx?.receipt?.reason ?? tx?.reason;
      show(link("tx", hash, code(short(hash)), { node }), " ", tx ? outcome(tx) : "accepted", tx?.block && ` in block ${tx.block.height}`, reason && `: ${reason}`);
      if (tx?.block || (tx?.stage === "refused" && !tx.retrying)) return;
    }
  } catch (error) {
    show(html("span", { class: "bad" }, messageOf(error)));
  }
}

/** @param {Field} field @param {NamedAccount[]} accounts */
function input({ name, help, kind, default: preset, example }, accounts) {
  return html("label", {}, `${name} `, html("input", {
    "data-field": name, title: help, placeholder: preset, required: !preset && "", list: kind === "address" && "accounts",
    inputmode: kind === "number" && "numeric", value: example ?? (kind === "address" && !preset && accounts[1]?.name),
  }));
}

/** Builds the form from the ledger's actions. @param {World} world */
export function setUpWallet(world) {
  const { accounts, actions } = world.network;
  if (!accounts || !actions) return;
  for (const [id, list] of Object.entries({ action: actions, from: accounts, accounts })) {
    patch(byId(id), ...list.map(({ name }) => html("option", { value: name }, name)));
  }
  patch(byId("through"), ...world.state.nodes.map(({ name }, i) => html("option", { value: i }, name)));
  const showFields = () => {
    const fields = actions.find((a) => a.name === fieldById("action").value)?.fields ?? [];
    byId("arguments").replaceChildren(...fields.map((field) => input(field, accounts)));
  };
  showFields();
  byId("action").onchange = showFields;
  byId("send").onsubmit = (event) => {
    event.preventDefault();
    send(world);
  };
  byId("wallet").hidden = false;
}
