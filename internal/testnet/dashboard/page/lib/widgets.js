/** @import { Content } from "./types.js" */
import { html } from "./dom.js";

/** Returns the address of a page. @param {string} page @param {string | number} id @param {Record<string, string>} [params] */
export const address = (page, id, params) => `#/${page}/${encodeURIComponent(id)}${params ? `?${new URLSearchParams(params)}` : ""}`;

/** @param {string} page @param {string | number} id @param {Content} label @param {Record<string, string>} [params] */
export const link = (page, id, label = id, params) => html("a", { href: address(page, id, params) }, label);

/**
 * Returns the address of a block's page. Only the hash tells a block from its rivals. The height says where
 * to look for it, and what has taken its place if it is abandoned.
 * @param {{hash: string, height: number}} block @param {Record<string, string>} [params]
 */
export const blockAddress = ({ hash, height }, params) => address("block", hash, { ...params, height: String(height) });

/** @param {{hash: string, height: number}} block @param {Content} label @param {Record<string, string>} [params] */
export const blockLink = (block, label = block.height, params) => html("a", { href: blockAddress(block, params) }, label);

/** @param {Content} text */
export const code = (text) => html("code", {}, text);

/** Keeps its content on one line. @param {Content[]} content */
export const figure = (...content) => html("span", { class: "figure" }, ...content);

/** @param {string} text @param {string} tone */
export const badge = (text, tone) => html("span", { class: `badge ${tone}` }, text);

/** @param {Content[]} content */
export const note = (...content) => html("p", { class: "quiet" }, ...content);

/** @param {Content} title @param {Content} [aside] */
export const heading = (title, aside) => html("div", { class: "heading" }, html("h2", {}, title), aside);

/** @param {Content[]} content */
export const card = (...content) => html("section", {}, ...content);

/** @param {Content[]} links */
export const pager = (...links) => html("div", { class: "pager" }, ...links);

/** @param {Content} content */
const present = (content) => Boolean(content) || content === 0;

/** Lists named values, without the empty ones. @param {Record<string, Content>} values */
export const facts = (values) => html("dl", { class: "facts" },
  ...Object.entries(values).flatMap(([name, value]) => (present(value) ? [html("dt", {}, name), html("dd", {}, value)] : [])));

/** Shows named values in a line, if there are any. @param {Record<string, Content>} values */
export const pairs = (values) => Object.keys(values).length > 0 && html("div", { class: "pairs" },
  ...Object.entries(values).map(([name, value]) => html("span", {}, html("span", { class: "quiet" }, `${name} `), value)));

/** Makes a table from the names of its columns and the cells of its rows. @param {string[]} columns @param {Content[][]} rows */
export const grid = (columns, rows) => html("table", {},
  html("thead", {}, html("tr", {}, ...columns.map((name) => html("th", { scope: "col", "data-label": name }, name)))),
  html("tbody", {}, ...rows.map((row) => html("tr", {}, ...columns.map((name, i) => html("td", { "data-label": name }, row[i]))))));

/** Makes a table of rows with the same keys, without the columns that are empty throughout. @param {Record<string, Content>[]} rows */
export function table(rows) {
  const columns = Object.keys(rows[0] ?? {}).filter((name) => rows.some((row) => present(row[name])));
  return grid(columns, rows.map((row) => columns.map((name) => row[name])));
}
