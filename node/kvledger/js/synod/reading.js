// Views and listings, with the types of the schema.

/** @import { Connection } from "./connection.js" */
/** @import { Args, Schema, Span, Types } from "./types.js" */
import { need, SynodError } from "./errors.js";
import { decodeKey, encodePrefix } from "./keys.js";
import { decodeOneOf, decodeValue, encodeKey, encodeValue, hasType } from "./values.js";

/**
 * Calls a view with a recent schema. If that does not fit, the node may run a new program, so it fetches the schema.
 * @param {Connection} node @param {string} name @param {Args} args @param {number} [height]
 */
export async function callView(node, name, args, height) {
  const recent = node.recentSchema();
  let answer = recent && await askView(node, recent, name, args, height).catch((error) => {
    if (error?.code === "unavailable") throw error;
  });
  if (!answer || !hasType(answer.types, answer.type, answer.hex)) answer = await askView(node, await node.schema(), name, args, height);
  return decodeValue(answer.types, answer.type, answer.hex);
}

/** @param {Connection} node @param {Schema} schema @param {string} name @param {Args} args @param {number} [height] */
async function askView(node, { types, views = [] }, name, args, height) {
  const view = views.find((view) => view.name === name);
  need(view, `unknown view "${name}"; the node has ${views.map(({ name }) => name).join(", ") || "none"}`);
  const hex = await node.query(`@${name}@hex@/${encodeValue(types, view.args, args, name)}`, height);
  return { types, type: view.answer, hex };
}

/** Returns the schema's types, and those of one table. @param {Connection} node @param {string} table */
export async function describeTable(node, table) {
  const { types, table_types: tables = [] } = await node.schema();
  const type = tables.find(({ name }) => name === table);
  need(type, `unknown table "${table}"; the chain has ${tables.map(({ name }) => name).join(", ")}`);
  return { types, key: type.key, values: [type.value, ...type.other_values ?? []] };
}

/**
 * Yields the entries of one state, which the first page fixes unless height does.
 * @param {Connection} node @param {string} table @param {Span} span @param {number} [height]
 * @returns {AsyncGenerator<{key: any, value: any}, void>}
 */
export async function* listEntries(node, table, span, height) {
  const { types, key, values } = await describeTable(node, table);
  let page = await node.answer(firstQuery(types, table, key, span), height);
  for (;;) {
    if (!page) throw new SynodError("unavailable", `the answer for table ${table} is no listing`);
    const pages = [page.value, ...page.following];
    for (const entry of pages.flatMap(({ entries }) => entries)) {
      yield { key: decodeKey(types, key, entry.key), value: decodeOneOf(types, values, entry.value) };
    }
    const { next } = pages.at(-1);
    if (!next) return;
    const shown = page.height;
    page = await node.answer(next, shown || undefined, true); // No request can name the state of the genesis.
    if (page && page.height !== shown) throw new SynodError("unavailable", `the first block has arrived between two pages: list table ${table} again`);
  }
}

/** @param {Types} types @param {string} table @param {string} key @param {Span} span */
function firstQuery(types, table, key, { prefix, from, backward, ...unknown }) {
  need(Object.keys(unknown).length === 0, `unknown option "${Object.keys(unknown)[0]}"; a listing has prefix, from and backward`);
  const listing = `${table}@hex${backward ? "@back" : ""}`;
  const start = from === undefined ? undefined : encodeKey(types, key, from, "from");
  if (prefix === undefined) return start === undefined ? listing : `${listing}@:${start}`;
  const { fields, given, rest } = encodePrefix(types, key, prefix);
  if (start === undefined) return `${listing}@prefix${fields}@/${given}${rest}`;
  need(start.startsWith(given), "from does not begin with the fields of prefix"); // The node takes the prefix from it.
  return `${listing}@prefix${fields}@:${start}`;
}
