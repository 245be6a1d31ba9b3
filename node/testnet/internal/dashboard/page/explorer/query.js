/** @import { Content, Network, Page, Visit } from "../lib/types.js" */
import { find, parseExact } from "../lib/api.js";
import { html } from "../lib/dom.js";
import { card, facts, heading, link, note, pager, table } from "../lib/widgets.js";
import { accountLink, nameOf } from "./accounts.js";

/** A ledger may answer with JSON or with any other text. @param {string} text */
function decode(text) {
  try {
    return /^\s*[[{"]/.test(text) ? parseExact(text) : text;
  } catch {
    return text;
  }
}

/** Shows any JSON value as nested lists. @param {unknown} value @param {Network} network @returns {Content} */
function structured(value, network, depth = 0) {
  if (typeof value === "string" && value !== "") return nameOf(value, network) ? accountLink(value, network) : value;
  if (typeof value !== "object" || value === null || Object.keys(value).length === 0 || depth > 4) return JSON.stringify(value);
  if (Array.isArray(value)) return html("ol", {}, ...value.map((item) => html("li", {}, structured(item, network, depth + 1))));
  return facts(Object.fromEntries(Object.entries(value).map(([name, item]) => [name, structured(item, network, depth + 1)])));
}

/** Shows a page of a table, an entry, or any other answer of the ledger. @param {Visit} visit @returns {Promise<Page>} */
export async function queryPage(visit) {
  const { id, ledger, network } = visit, { node, value: answer } = await find("query", id, visit), value = decode(answer.value);
  const [, name, separator] = id.match(/^([^/:@]*)@?(.?)/) ?? [], inTable = ledger.tables.includes(name);
  const source = note(`Read on ${node} at `, answer.height > 0 ? link("block", answer.height, `block ${answer.height}`) : "the genesis", ".");
  if (!inTable || separator === "/" || !Array.isArray(value.entries)) {
    const back = inTable && id !== name && link("query", name, `Table ${name}`);
    return { content: [card(heading(id, back), facts({ Value: structured(value, network) }), source)], live: true };
  }
  /** @type {{entries: {key: string, query?: string, value: unknown}[], next?: string}} */
  const { entries, next } = value;
  const rows = entries.map((e) => ({ Key: link("query", e.query ?? `${name}/${e.key}`, e.key || '""'), Value: structured(e.value, network) }));
  const links = pager(id !== name && link("query", name, "← First"), next && link("query", next, "More →"));
  return { content: [card(heading(`Table ${name}`, links), rows.length > 0 ? table(rows) : note("There are no entries."), source)], live: true };
}
