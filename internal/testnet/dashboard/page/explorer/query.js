/** @import { Page, Visit } from "../lib/types.js" */
/** @import { Entry } from "./entries.js" */
import { find, parseExact } from "../lib/api.js";
import { card, facts, heading, link, note, pager } from "../lib/widgets.js";
import { entryTable, structured } from "./entries.js";
import { explained } from "./staking.js";

/** A ledger may answer with JSON or with any other text. @param {string} text */
function decode(text) {
  try {
    return /^\s*[[{"]/.test(text) ? parseExact(text) : text;
  } catch {
    return text;
  }
}

/** Shows a page of a table, an entry, or any other answer of the ledger. @param {Visit} visit @returns {Promise<Page>} */
export async function queryPage(visit) {
  const { id, ledger } = visit, { node, value: answer } = await find("query", id, visit), value = decode(answer.value);
  const [, name, separator] = id.match(/^([^/:@]*)@?(.?)/) ?? [], inTable = ledger.tables.includes(name);
  const source = note(`Read on ${node} at `, answer.height > 0 ? link("block", answer.height, `block ${answer.height}`, { node }) : "the genesis", ".");
  if (!inTable || separator === "/" || !Array.isArray(value.entries)) {
    const back = inTable && id !== name && link("query", name, `Table ${name}`);
    const key = id.slice(name.length + 1);
    const [entry] = id.startsWith(`${name}/`) ? await explained(name, [{ key, value }], visit) : [{ value }];
    return { content: [card(heading(id, back), facts({ Value: structured(entry.value, visit) }), source)], live: true };
  }
  /** @type {{entries: Entry[], next?: string}} */
  const { entries, next } = value;
  const links = pager(id !== name && link("query", name, "← First"), next && link("query", next, "More →"));
  const rows = await explained(name, entries, visit);
  return { content: [card(heading(`Table ${name}`, links), rows.length > 0 ? entryTable(name, rows, visit) : note("There are no entries."), source)], live: true };
}
