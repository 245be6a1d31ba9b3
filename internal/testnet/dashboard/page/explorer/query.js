/** @import { Content, Page, Visit, World } from "../lib/types.js" */
import { find, parseExact } from "../lib/api.js";
import { html } from "../lib/dom.js";
import { card, facts, heading, link, note, pager, table } from "../lib/widgets.js";
import { accountLink, nameOf, shownAddress } from "./accounts.js";

/** A ledger may answer with JSON or with any other text. @param {string} text */
function decode(text) {
  try {
    return /^\s*[[{"]/.test(text) ? parseExact(text) : text;
  } catch {
    return text;
  }
}

/** Shows any JSON value as nested lists. @param {unknown} value @param {World} world @returns {Content} */
function structured(value, world, depth = 0) {
  if (typeof value === "string" && value !== "") return nameOf(value, world.network) ? accountLink(value, world) : value;
  if (typeof value !== "object" || value === null || Object.keys(value).length === 0 || depth > 4) return JSON.stringify(value);
  if (Array.isArray(value)) return html("ol", {}, ...value.map((item) => html("li", {}, structured(item, world, depth + 1))));
  return facts(Object.fromEntries(Object.entries(value).map(([name, item]) => [name, structured(item, world, depth + 1)])));
}

/** Shows a page of a table, an entry, or any other answer of the ledger. @param {Visit} visit @returns {Promise<Page>} */
export async function queryPage(visit) {
  const { id, ledger } = visit, { node, value: answer } = await find("query", id, visit), value = decode(answer.value);
  const [, name, separator] = id.match(/^([^/:@]*)@?(.?)/) ?? [], inTable = ledger.tables.includes(name);
  const source = note(`Read on ${node} at `, answer.height > 0 ? link("block", answer.height, `block ${answer.height}`) : "the genesis", ".");
  if (!inTable || separator === "/" || !Array.isArray(value.entries)) {
    const back = inTable && id !== name && link("query", name, `Table ${name}`);
    return { content: [card(heading(id, back), facts({ Value: structured(value, visit) }), source)], live: true };
  }
  /** @type {{entries: {key: string, query?: string, value: unknown}[], next?: string}} */
  const { entries, next } = value;
  const keyType = ledger.table_types?.find((type) => type.name === name)?.key ?? "";
  /** @param {string} key */
  const label = (key) => (ledger.types?.[keyType]?.kind === "address" ? shownAddress(key, visit) : key || '""');
  const rows = entries.map((e) => ({ Key: link("query", e.query ?? `${name}/${e.key}`, label(e.key)), Value: structured(e.value, visit) }));
  const links = pager(id !== name && link("query", name, "← First"), next && link("query", next, "More →"));
  return { content: [card(heading(`Table ${name}`, links), rows.length > 0 ? table(rows) : note("There are no entries."), source)], live: true };
}
