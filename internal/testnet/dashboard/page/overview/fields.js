// The inputs of an action, made from a kvledger chain's schema.

/** @import { NamedAccount } from "../lib/types.js" */
/** @import { Field, Types } from "../synod.js" */
import { messageOf } from "../lib/api.js";
import { html } from "../lib/dom.js";
import { encodeValue, parseJSON } from "../synod.js";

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

/**
 * Turns an input's text into a value for the module, which checks it.
 * @param {Types} types @param {string} name @param {string} text @param {NamedAccount[]} accounts @returns {unknown}
 */
function parse(types, name, text, accounts) {
  const { kind, elem = "" } = types[name];
  const trimmed = text.trim();
  switch (kind) {
    case "string": return text;
    case "optional": return text === "" ? null : parse(types, elem, text, accounts);
    case "address": return accounts.find((account) => account.name === trimmed)?.address ?? trimmed;
    case "uint": case "int": case "bigint": case "bytes": case "cbor": return trimmed;
    case "time": return /^\d{4}-/.test(trimmed) ? Math.floor(Date.parse(trimmed) / 1000) : trimmed || null;
    case "float": return JSON.parse(text);
    default: return parseJSON(text);
  }
}

/** @param {Types} types @param {Field} field @param {NamedAccount[]} accounts */
function initialText(types, { type, default: preset }, accounts) {
  if (preset) {
    try {
      encodeValue(types, type, parse(types, type, preset, accounts));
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
    try {
      return parse(types, field.type, input.value, accounts);
    } catch (error) {
      throw new Error(`${label}: ${messageOf(error)}`);
    }
  };
  return { name: field.name, read, element: html("label", {}, html("span", {}, `${label} `, html("small", {}, hint(types, field.type))), input) };
}
