// Builds and updates elements. Strings always become text nodes or attribute values, never markup.

/** @import { Content } from "./types.js" */
/** @typedef {Record<string, string | number | false | undefined>} Attributes */

/** @param {string} id */
export const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** @param {string} id */
export const fieldById = (id) => /** @type {HTMLInputElement | HTMLSelectElement} */ (byId(id));

/** Reports whether a click is the second of a double click, whose first may have changed what is under the pointer. @param {MouseEvent} click */
export const isRepeatedClick = (click) => click.detail > 1;

/** @param {Content[]} content */
const toNodes = (content) => content.filter((c) => c || c === 0).map((c) => (c instanceof Node ? c : new Text(String(c))));

/** @param {Element} element @param {Attributes} attributes @param {Content[]} content */
function fill(element, attributes, content) {
  for (const [name, value] of Object.entries(attributes)) if (value !== false && value !== undefined) element.setAttribute(name, String(value));
  element.append(...toNodes(content));
  return element;
}

/** @param {string} tag @param {Attributes} attributes @param {Content[]} content */
export const html = (tag, attributes, ...content) => fill(document.createElement(tag), attributes, content);

/** @param {string} tag @param {Attributes} attributes @param {Content[]} content */
export const svg = (tag, attributes, ...content) => fill(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, content);

/**
 * Gives parent new content by changing only what differs, so that focus, selections, ticks and
 * opened details survive a refresh. It does not copy event handlers.
 * @param {Element} parent
 * @param {Content[]} content
 */
export function patch(parent, ...content) {
  const fresh = toNodes(content), shown = [...parent.childNodes];
  for (const extra of shown.slice(fresh.length)) extra.remove();
  fresh.forEach((node, i) => {
    const old = shown[i];
    if (!old) parent.append(node);
    else if (old.isEqualNode(node)) return;
    else if (old instanceof Element && node instanceof Element && old.tagName === node.tagName) patchElement(old, node);
    else old.replaceWith(node);
  });
}

/** @param {Element} old @param {Element} fresh */
function patchElement(old, fresh) {
  for (const name of new Set([...old.getAttributeNames(), ...fresh.getAttributeNames()])) {
    const value = fresh.getAttribute(name);
    if (name === "open" || value === old.getAttribute(name)) continue;
    if (value === null) old.removeAttribute(name);
    else old.setAttribute(name, value);
  }
  patch(old, ...fresh.childNodes);
}
