// The form that sends a transaction.

/** @import { Field, NamedAccount, World } from "../lib/types.js" */
import { addressBook } from "../explorer/names.js";
import { namesValidator } from "../explorer/staking.js";
import { byId, fieldById, html, patch } from "../lib/dom.js";
import { contentOf } from "./content.js";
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
  return { name, label: name, kind, read, input, element: html("label", {}, `${name} `, input) };
}

/** @param {World} world @param {string} action @param {NamedAccount[]} accounts */
export function inputsOf({ ledger, network }, action, accounts) {
  const { types = {}, actions = [] } = ledger;
  const type = actions.find(({ name }) => name === action)?.type;
  const fields = type && types[type].fields; // An action with an encoding of its own has none.
  const flags = network.actions?.find(({ name }) => name === action)?.fields;
  // Only the server can read a Go type's own text form, or the unit of a duration, without which 30 means nanoseconds.
  if (!fields || (flags && fields.some((field) => field.own_text || /^\*?time\.Duration$/.test(field.type)))) {
    const all = (flags ?? []).map((flag) => flagInput(flag, accounts));
    return { inputs: all.filter(({ name }) => name !== "fee"), fee: all.find(({ name }) => name === "fee"), flags: true };
  }
  const fee = flagInput({ name: "fee", help: "higher fees go first", kind: "number", default: String(ledger.default_fee) }, accounts);
  return { inputs: fields.map((field) => schemaInput(types, field, accounts)), fee, flags: false };
}

/** Shows the inputs of the chosen action. @param {World} world @param {NamedAccount[]} accounts */
function showAction(world, accounts) {
  const action = fieldById("action").value;
  const { inputs, fee, flags } = inputsOf(world, action, addressBook(world.network));
  const validator = world.network.payees?.[0]; // The validators of the genesis come first.
  for (const { label, input } of inputs) {
    if (validator && namesValidator(world, action, label)) input.value = validator.name;
  }
  byId("arguments").replaceChildren(...inputs.map(({ element }) => element), fee?.element ?? "");
  patch(byId("action-help"), world.ledger.actions?.find(({ name }) => name === action)?.help);
  const readOrder = () => {
    const through = Number(fieldById("through").value);
    const from = accounts.find(({ name }) => name === fieldById("from").value) ?? accounts[0];
    const args = Object.fromEntries(inputs.map(({ name, read }) => [name, read()]));
    const typed = inputs.map(({ label, kind, input }) => ({ label, kind, text: input.value.trim() })).filter(({ text }) => text);
    return {
      id: crypto.randomUUID(), through, node: world.state.nodes[through].name, from, action, args, fee: fee?.read(),
      flags, canChangeFee: Boolean(world.ledger.actions), content: contentOf(action, typed, addressBook(world.network)),
      movesNothing: typed.some(({ label, text }) => /^amount$/i.test(label) && /^0+$/.test(text)),
      summary: [`${action}: from ${from.name}`, ...typed.map(({ label, text }) => `${label} ${text}`)].join(", "),
    };
  };
  byId("send").onsubmit = (event) => {
    event.preventDefault();
    guard?.submit(readOrder);
  };
}

/** Takes the keyboard to the form, which comes after all the links and buttons of the overview. @param {Event} event */
function skipToForm(event) {
  const focus = () => byId("action").focus();
  if (byId("overview").hidden) {
    addEventListener("hashchange", focus, { once: true }); // The link leads to the overview.
  } else {
    event.preventDefault();
    focus();
  }
}

/** Draws the form and its payments, which also show the state of their nodes. @param {World} world */
export function drawWallet(world) {
  if (!world.network.controls) return;
  buildForm(world);
  guard?.draw();
}

/** Builds the form from the ledger's actions, and again after an upgrade. @param {World} world */
function buildForm(world) {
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
  byId("skip").hidden = false;
  byId("skip").onclick = skipToForm;
}
