// The form that sends a transaction.

/** @import { Field, NamedAccount, World } from "../lib/types.js" */
import { byId, fieldById, html, patch } from "../lib/dom.js";
import { schemaInput } from "./fields.js";
import { sendWithFlags, sendWithModule, showError } from "./send.js";

/** The description of the ledger that the form was built from. */
let builtFrom = "";

/** Like schemaInput, for text that the server reads. @param {Field} field @param {NamedAccount[]} accounts */
function flagInput({ name, help, kind, default: preset, example, optional }, accounts) {
  const input = /** @type {HTMLInputElement} */ (html("input", {
    "data-field": name, title: help, placeholder: preset, required: !preset && !optional && "", list: kind === "address" && "accounts",
    inputmode: kind === "number" && "numeric", value: example ?? (kind === "address" && !preset && accounts[1]?.name),
  }));
  return { name, read: () => input.value || undefined, element: html("label", {}, `${name} `, input) };
}

/** @param {World} world @param {string} action @param {NamedAccount[]} accounts */
export function inputsOf({ ledger, network }, action, accounts) {
  const { types = {}, actions = [] } = ledger;
  const type = actions.find(({ name }) => name === action)?.type;
  const fields = type && types[type].fields; // An action with an encoding of its own has none.
  const flags = network.actions?.find(({ name }) => name === action)?.fields;
  // Only the server can read a Go type's own text form.
  if (!fields || (flags && fields.some((field) => field.own_text))) {
    return { inputs: (flags ?? []).map((flag) => flagInput(flag, accounts)), send: sendWithFlags };
  }
  const fee = flagInput({ name: "fee", help: "higher fees go first", kind: "number", default: String(ledger.default_fee) }, accounts);
  return { inputs: fields.map((field) => schemaInput(types, field, accounts)), fee, send: sendWithModule };
}

/** Returns all names that stand for an address. An account comes before a node of the same name. @param {World} world */
const addressBook = ({ network }) => [...network.accounts ?? [], ...network.payees ?? []];

/** Shows the inputs of the chosen action. @param {World} world @param {NamedAccount[]} accounts */
function showAction(world, accounts) {
  const action = fieldById("action").value;
  const { inputs, fee, send } = inputsOf(world, action, addressBook(world));
  byId("arguments").replaceChildren(...inputs.map(({ element }) => element), fee?.element ?? "");
  patch(byId("action-help"), world.ledger.actions?.find(({ name }) => name === action)?.help);
  byId("send").onsubmit = async (event) => {
    event.preventDefault();
    const through = Number(fieldById("through").value);
    const from = accounts.find(({ name }) => name === fieldById("from").value) ?? accounts[0];
    try {
      const args = Object.fromEntries(inputs.map(({ name, read }) => [name, read()]));
      await send({ through, node: world.state.nodes[through].name, from, action, args, fee: fee?.read() });
    } catch (error) {
      showError(error);
    }
  };
}

/** Builds the form from the ledger's actions, and again after an upgrade. @param {World} world */
export function drawWallet(world) {
  const { accounts } = world.network;
  const actions = world.ledger.actions ?? world.network.actions;
  const description = JSON.stringify(world.ledger);
  if (!accounts || !actions || description === builtFrom) return;
  builtFrom = description;
  for (const [id, list] of Object.entries({ action: actions, from: accounts, accounts: addressBook(world) })) {
    patch(byId(id), ...list.map(({ name }) => html("option", { value: name }, name)));
  }
  patch(byId("through"), ...world.state.nodes.map(({ name }, i) => html("option", { value: i }, name)));
  showAction(world, accounts);
  byId("action").onchange = () => showAction(world, accounts);
  byId("wallet").hidden = false;
}
