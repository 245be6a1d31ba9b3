// Shows the values of a ledger, and a table's entries as rows with a column for each field.

/** @import { Content, World } from "../lib/types.js" */
import { parseExact } from "../lib/api.js";
import { html } from "../lib/dom.js";
import { grouped } from "../lib/format.js";
import { code, facts, figure, grid, link } from "../lib/widgets.js";
import { accountLink, nameOf, shortAddress, shownAddress } from "./names.js";

/** @typedef {{key: string, query?: string, value: unknown}} Entry */
/** @typedef {{value: unknown, kind?: string}} Cell */

const depthMax = 4;
const columnsMax = 24; // without a schema, the users of a ledger may choose the names of fields

/** @param {unknown} value @returns {value is Record<string, unknown>} */
const isObject = (value) => typeof value === "object" && value !== null && !Array.isArray(value);

/** Shows any JSON value as nested lists. @param {unknown} value @param {World} world @returns {Content} */
export function structured(value, world, depth = 0) {
  if (typeof value === "bigint") return figure(grouped(String(value)));
  if (typeof value === "string" && value !== "") return nameOf(value, world.network) ? accountLink(value, world) : value;
  if (typeof value !== "object" || value === null || Object.keys(value).length === 0 || depth > depthMax) return JSON.stringify(value);
  if (Array.isArray(value)) return html("ol", {}, ...value.map((item) => html("li", {}, structured(item, world, depth + 1))));
  return facts(Object.fromEntries(Object.entries(value).map(([name, item]) => [name, structured(item, world, depth + 1)])));
}

/**
 * Returns the fields of a value by the names of their columns, which for a nested struct are paths. A map
 * stays in one cell, since each entry has other keys. A value without fields has the name "".
 * @param {unknown} value
 * @param {string | undefined} typeName
 * @param {World} world
 * @param {string[]} path
 * @returns {[string, Cell][]}
 */
function cellsOf(value, typeName, world, path = []) {
  const type = world.ledger.types?.[typeName ?? ""];
  if (type?.kind === "optional") return value === null && path.length > 0 ? [] : cellsOf(value, type.elem, world, path);
  const hasFields = type ? type.fields !== undefined : path.length === 0;
  if (!isObject(value) || !hasFields || path.length >= depthMax || Object.keys(value).length === 0) return [[path.join(" "), { value, kind: type?.kind }]];
  return Object.entries(value).flatMap(([name, item]) => cellsOf(item, type?.fields?.find((f) => f.name === name)?.type, world, [...path, name]));
}

/** @param {Cell} cell */
const isAddress = ({ value, kind }) => kind === "address" && typeof value === "string" && /^[0-9a-f]{64}$/.test(value);

/** @param {Cell} cell @param {World} world @returns {Content} */
function shown(cell, world) {
  const { value, kind } = cell;
  if (isAddress(cell)) return accountLink(String(value), world);
  if (typeof value === "boolean") return value ? "yes" : "no";
  const isInteger = ["uint", "int", "bigint"].includes(kind ?? "") && /^-?\d+$/.test(String(value));
  return isInteger ? figure(grouped(String(value))) : structured(value, world, 1);
}

/** The text of a key that is a struct is JSON. @param {string} key @param {string | undefined} typeName @param {World} world */
function keyCells(key, typeName, world) {
  try {
    return cellsOf(world.ledger.types?.[typeName ?? ""]?.fields?.length ? parseExact(key) : key, typeName, world);
  } catch {
    return cellsOf(key, undefined, world); // the type has a text form of its own
  }
}

/**
 * Returns the text of a link to an entry. An address that is the whole key stays whole, so that it can be looked up.
 * @param {Cell} cell @param {boolean} isWholeKey @param {World} world
 */
function keyLabel(cell, isWholeKey, world) {
  const text = typeof cell.value === "string" ? cell.value : JSON.stringify(cell.value);
  if (!isAddress(cell)) return text || '""';
  const node = world.network.payees?.find((payee) => payee.address === text);
  return nameOf(text, world.network) ?? node?.name ?? code(isWholeKey ? shownAddress(text, world) : shortAddress(text, world));
}

/** @param {Map<string, Cell>[]} rows */
const columnsOf = (rows) => [...new Set(rows.flatMap((row) => [...row.keys()]))];

/** @param {string} name of the table @param {Entry[]} entries @param {World} world */
export function entryTable(name, entries, world) {
  const types = world.ledger.table_types?.find((type) => type.name === name);
  const keys = entries.map((e) => new Map(keyCells(e.key, types?.key, world)));
  let values = entries.map((e) => new Map(cellsOf(e.value, types?.value, world)));
  if (columnsOf(values).length > columnsMax) values = entries.map(({ value }) => new Map([["", { value }]]));
  const keyColumns = columnsOf(keys), valueColumns = columnsOf(values);
  const rows = entries.map((e, i) => [
    ...keyColumns.map((column) => keys[i].get(column)).map((cell) => cell && link("query", e.query ?? `${name}/${e.key}`, keyLabel(cell, keyColumns.length === 1, world))),
    ...valueColumns.map((column) => values[i].get(column)).map((cell) => cell && shown(cell, world)),
  ]);
  const columns = [...keyColumns.map((column) => column || "Key"), ...valueColumns.map((column) => column || "Value")];
  return html("div", { class: "entries scroll" }, grid(columns, rows));
}
