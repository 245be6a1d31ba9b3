// The form that sends a transaction.

/** @import { Field, NamedAccount, World } from "../lib/types.js" */
import { addressBook } from "../explorer/accounts.js";
import { byId, fieldById, html, patch } from "../lib/dom.js";
import { checkedDigits, schemaInput } from "./fields.js";
import { Guard } from "./guard.js";

/** The description of the ledger that the form was built from. */
let builtFrom = "";

/** It outlasts the form, which an upgrade builds again. @type {Guard | undefined} */
let guard;

/** Like schemaInput, for text that the server reads. @param {Field} field @param {NamedAccount[]} accounts */
function flagInput({ name, help, kind, default: preset, example, optional }, accounts) {
  const input = /** @type {HTMLInputElement} */ (html("input", {
    "data-field": name, title: help, placeholder: preset, required: !preset && !optional && "", list: kind === "address" && "accounts",
    inputmode: kind === "number" && "numeric", value: example ?? (kind === "address" && !preset && accounts[1]?.name),
  }));
  const read = () => {
    const text = input.value.trim();
    if (text === "") return undefined;
    return kind === "number" ? checkedDigits(text, name) : text;
  };
  return { name, read, input, element: html("label", {}, `${name} `, input) };
}

/** @param {World} world @param {string} action @param {NamedAccount[]} accounts */
export function inputsOf({ ledger, network }, action, accounts) {
  const { types = {}, actions = [] } = ledger;
  const type = actions.find(({ name }) => name === action)?.type;
  const fields = type && types[type].fields; // An action with an encoding of its own has none.
  const flags = network.actions?.find(({ name }) => name === action)?.fields;
  // Only the server can read a Go type's own text form, or the unit of a duration, without which 30 means nanoseconds.
  if (!fields || (flags && fields.some((field) => field.own_text || /^\*?time\.Duration$/.test(field.type)))) {
    return { inputs: (flags ?? []).map((flag) => flagInput(flag, accounts)), flags: true };
  }
  const fee = flagInput({ name: "fee", help: "higher fees go first", kind: "number", default: String(ledger.default_fee) }, accounts);
  return { inputs: fields.map((field) => schemaInput(types, field, accounts)), fee, flags: false };
}

/** Shows the inputs of the chosen action. @param {World} world @param {NamedAccount[]} accounts */
function showAction(world, accounts) {
  const action = fieldById("action").value;
  const { inputs, fee, flags } = inputsOf(world, action, addressBook(world.network));
  byId("arguments").replaceChildren(...inputs.map(({ element }) => element), fee?.element ?? "");
  patch(byId("action-help"), world.ledger.actions?.find(({ name }) => name === action)?.help);
  const readOrder = () => {
    const through = Number(fieldById("through").value);
    const from = accounts.find(({ name }) => name === fieldById("from").value) ?? accounts[0];
    const args = Object.fromEntries(inputs.map(({ name, read }) => [name, read()]));
    const typed = inputs.filter(({ input }) => input.value.trim()).map(({ input }) => `, ${input.dataset.field} ${input.value.trim()}`);
    return {
      id: crypto.randomUUID(), through, node: world.state.nodes[through].name, from, action, args, fee: fee?.read(),
      flags, hasFee: Boolean(world.ledger.actions), summary: `${action}: from ${from.name}${typed.join("")}`,
    };
  };
  byId("send").onsubmit = (event) => {
    event.preventDefault();
    guard?.submit(readOrder);
  };
}

/** Builds the form from the ledger's actions, and again after an upgrade. @param {World} world */
export function drawWallet(world) {
  const { accounts } = world.network;
  const actions = world.ledger.actions ?? world.network.actions;
  const description = JSON.stringify(world.ledger);
  if (!accounts || !actions || description === builtFrom) return;
  builtFrom = description;
  for (const [id, list] of Object.entries({ action: actions, from: accounts, accounts: addressBook(world.network) })) {
    patch(byId(id), ...list.map(({ name }) => html("option", { value: name }, name)));
  }
  patch(byId("through"), ...world.state.nodes.map(({ name }, i) => html("option", { value: i }, name)));
  guard ??= new Guard(world);
  showAction(world, accounts);
  byId("action").onchange = () => showAction(world, accounts);
  byId("wallet").hidden = false;
}
