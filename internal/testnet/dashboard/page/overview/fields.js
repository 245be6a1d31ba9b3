// The inputs of an action, made from a kvledger chain's schema.

/** @import { NamedAccount } from "../lib/types.js" */
/** @import { Field, Types } from "../synod.js" */
import { messageOf } from "../lib/api.js";
import { html } from "../lib/dom.js";
import { some } from "../lib/format.js";
import { encodeValue, parseJSON, toChecksumAddress } from "../synod.js";

/** Returns a value that shows a type's shape. @param {Types} types @param {string} name @returns {unknown} */
function example(types, name) {
  const { kind, length = 0, elem = "", fields = [] } = types[name];
  switch (kind) {
    case "bool": return false;
    case "uint": case "int": case "bigint": case "float": return 1;
    case "string": return "example";
    case "bytes": return "00".repeat(length);
    case "address": return "00".repeat(32);
    case "cbor": return "f6";
    case "list": case "map": return Array.from({ length }, () => example(types, elem));
    case "struct": case "tuple": return Object.fromEntries(fields.map((field) => [field.name, example(types, field.type)]));
    default: return null;
  }
}

/** Says what to type. @param {Types} types @param {string} name @returns {string} */
function hint(types, name) {
  const { kind, bits = "", elem = "" } = types[name];
  switch (kind) {
    case "optional": return `${hint(types, elem)}, optional`;
    case "bytes": case "cbor": return `${kind} in hex`;
    case "time": return "RFC 3339";
    case "map": return "JSON pairs";
    case "list": case "struct": case "tuple": return "JSON";
    default: return kind + bits;
  }
}

/** Returns the text of an integer. @param {string} text @param {string} label */
export function checkedDigits(text, label, signed = false) {
  if ((signed ? /^-?\d+$/ : /^\d+$/).test(text)) return text;
  throw new Error(`${label}: digits only, such as 1000${signed ? " or -5" : ""}`);
}

/**
 * Returns the address that a text gives or names. Only one that was typed in hexadecimal stays so, for findMistypedRecipient.
 * @param {string} text @param {string} label @param {NamedAccount[]} accounts
 */
function checkedAddress(text, label, accounts) {
  const known = accounts.find(({ name }) => name === text);
  if (known) return toChecksumAddress(known.address);
  if (/^(synod1|[0-9a-f]{64}$)/i.test(text)) return text;
  throw new Error(`${label}: ${text ? `"${text}" is no known account` : "it is empty"}; give ${some(accounts.map(({ name }) => name), 12)}, ` +
    "or an address that begins with synod1 or has 64 hexadecimal digits");
}

/**
 * Turns an input's text, without its outer spaces, into a value for the module. Errors begin with label.
 * @param {Types} types @param {string} name @param {string} text @param {string} label @param {NamedAccount[]} accounts @returns {unknown}
 */
function parse(types, name, text, label, accounts) {
  const { kind, elem = "" } = types[name];
  switch (kind) {
    case "string": case "bytes": case "cbor": return text;
    case "optional": return text === "" ? null : parse(types, elem, text, label, accounts);
    case "address": return checkedAddress(text, label, accounts);
    case "uint": case "int": case "bigint": return checkedDigits(text, label, kind !== "uint");
    case "time": return /^\d{4}-/.test(text) ? Math.floor(Date.parse(text) / 1000) : text || null;
  }
  try {
    return kind === "float" ? JSON.parse(text) : parseJSON(text);
  } catch (error) {
    throw new Error(`${label}: want ${kind === "float" ? "a number, such as 1.5" : `JSON: ${messageOf(error)}`}`);
  }
}

/** @param {Types} types @param {Field} field @param {NamedAccount[]} accounts */
function initialText(types, { type, default: preset }, accounts) {
  if (preset) {
    try {
      encodeValue(types, type, parse(types, type, preset, "", accounts));
      return preset;
    } catch {
      return ""; // The default is in a Go type's own text form, which the schema does not describe.
    }
  }
  if (types[type].kind === "address") return (accounts[1] ?? accounts[0]).name;
  const value = example(types, type) ?? "";
  return typeof value === "string" ? value : JSON.stringify(value);
}

/** Returns a field's labelled input, and a function that reads it. @param {Types} types @param {Field} field @param {NamedAccount[]} accounts */
export function schemaInput(types, field, accounts) {
  const { kind } = types[field.type];
  const label = field.flag ?? field.name;
  const attributes = { "data-field": label, title: field.help };
  const input = /** @type {HTMLInputElement | HTMLSelectElement} */ (kind === "bool"
    ? html("select", attributes, html("option", {}, "false"), html("option", {}, "true"))
    : html("input", { ...attributes, list: kind === "address" && "accounts", inputmode: kind === "uint" && "numeric", autocomplete: "off" }));
  input.value = initialText(types, field, accounts);
  const read = () => {
    const value = parse(types, field.type, input.value.trim(), label, accounts);
    encodeValue(types, field.type, value, label); // Storing the order could turn a wrong value into a valid one.
    return value;
  };
  const element = html("label", {}, html("span", {}, `${label} `, html("small", {}, hint(types, field.type))), input);
  return { name: field.name, label, kind, read, input, element };
}
