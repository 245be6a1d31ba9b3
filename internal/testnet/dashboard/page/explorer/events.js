/** @import { Receipt, World } from "../lib/types.js" */
import { html } from "../lib/dom.js";
import { grouped } from "../lib/format.js";
import { code, table } from "../lib/widgets.js";
import { accountLink, nameOf } from "./names.js";

/** An event's values have no names. These are those of packages bank and staking, by a table that shows their use. */
const labels = {
  "bank.balances": { transfer: "from to tokens", mint: "to tokens", burn: "from tokens" },
  "staking.validators": {
    bond: "validator delegator tokens", unbond: "validator delegator tokens", withdraw: "validator delegator tokens",
    register: "validator owner commission", reward: "validator tokens", slash: "validator tokens",
    jail: "validator", unjail: "validator", retire: "validator", vote: "validator version height", upgrade: "version height",
  },
};

/** Returns no labels for a ledger's own event, which may have the kind of another. @param {string} kind @param {string[]} values @param {World} world */
function labelsOf(kind, values, { ledger }) {
  const kinds = new Map(Object.entries(labels).flatMap(([name, events]) => (ledger.tables.includes(name) ? Object.entries(events) : [])));
  const found = kinds.get(kind)?.split(" ") ?? [];
  return found.length === values.length ? found : [];
}

/** @param {string} value @param {string | undefined} label @param {World} world */
function shownValue(value, label, world) {
  if (nameOf(value, world.network) || (label && /^[0-9a-f]{64}$/.test(value))) return accountLink(value, world);
  return label === "tokens" && /^\d+$/.test(value) ? grouped(value) : code(value);
}

/** @param {string} kind @param {string[]} values @param {World} world */
function shownValues(kind, values, world) {
  const names = labelsOf(kind, values, world);
  return values.map((value, i) => html("span", {}, names[i] && html("span", { class: "quiet" }, `${names[i]} `), shownValue(value, names[i], world)));
}

/** @param {Receipt["events"]} events @param {World} world */
export const eventTable = (events, world) => events && table(events.map(({ kind, values = [] }) => (
  { Event: kind, Values: html("div", { class: "pairs" }, ...shownValues(kind, values, world)) })));

/** Shows events within a cell of a table. @param {Receipt["events"]} events @param {World} world */
export const eventLines = (events, world) => events && html("div", {}, ...events.map(({ kind, values = [] }) => (
  html("div", { class: "pairs" }, html("b", {}, kind), ...shownValues(kind, values, world)))));
