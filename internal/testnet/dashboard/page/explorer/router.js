// Shows the page that the address names: #/page/id?params.

/** @import { Page, Visit, World } from "../lib/types.js" */
import { messageOf, NoAnswer, Refusal, sleep } from "../lib/api.js";
import { byId, fieldById, html, patch } from "../lib/dom.js";
import { address, card, heading, note } from "../lib/widgets.js";
import { accountPage, ledgerPage } from "./accounts.js";
import { blockPage } from "./block.js";
import { blocksPage } from "./blocks.js";
import { queryPage } from "./query.js";
import { switchScrollPosition } from "./scroll.js";
import { searchPage } from "./search.js";
import { transactionPage } from "./transaction.js";
import { validatorsPage } from "./validators.js";

/** @type {Map<string, (visit: Visit) => Promise<Page>>} */
const pages = new Map(Object.entries({
  account: accountPage, block: blockPage, blocks: blocksPage, ledger: ledgerPage,
  query: queryPage, search: searchPage, tx: transactionPage, validators: validatorsPage,
}));

const refreshMillis = 1500;

/** @param {World} world @param {AbortSignal} signal @returns {Promise<Page>} */
async function load(world, signal) {
  try {
    const [, name, id, query] = location.hash.match(/^#\/(\w+)\/?([^?]*)(.*)$/) ?? [];
    const page = pages.get(name), params = new URLSearchParams(query);
    if (!page) throw new Refusal("there is no such page", 404);
    return await page({ ...world, id: decodeURIComponent(id), params, node: params.get("node") ?? "", signal });
  } catch (error) {
    const passing = error instanceof NoAnswer || (error instanceof Refusal && error.status >= 500);
    return { content: [card(heading(passing ? "No answer yet" : "Not found"), html("p", { class: "bad", role: "alert" }, messageOf(error)))], live: passing };
  }
}

/** Shows a page until the signal says that the user has left it. @param {World} world @param {number} top where to scroll to @param {AbortSignal} signal */
async function show(world, top, signal) {
  byId("page").replaceChildren(card(note("Loading")));
  byId("page").focus({ preventScroll: true });
  for (let first = true; !signal.aborted; first = false) {
    const asked = location.hash;
    const { content, live, redirect, pinned } = await load(world, signal);
    if (signal.aborted || asked !== location.hash) return; // a slow answer must not replace a newer page
    if (redirect) return location.replace(redirect);
    if (pinned && pinned !== location.hash) history.replaceState(history.state, "", pinned);
    patch(byId("page"), ...content);
    if (first) scrollTo({ top });
    const width = innerWidth; // diagrams are drawn to fit it
    do await sleep(refreshMillis); while (!signal.aborted && (document.hidden || (!live && width === innerWidth)));
  }
}

/** @param {World} world @param {() => void} drawOverview */
export function startRouter(world, drawOverview) {
  let visit = new AbortController();
  const route = () => {
    const top = switchScrollPosition();
    visit.abort();
    visit = new AbortController();
    const section = `#/${location.hash.split("/")[1] ?? ""}`;
    for (const a of document.querySelectorAll("nav a")) a.ariaCurrent = a.getAttribute("href") === section ? "page" : null;
    byId("page").hidden = section === "#/";
    byId("overview").hidden = section !== "#/";
    if (section === "#/") {
      drawOverview();
      scrollTo({ top });
    } else {
      show(world, top, visit.signal);
    }
  };
  addEventListener("hashchange", route);
  addEventListener("keydown", (event) => {
    if (event.key !== "/" || event.target instanceof HTMLInputElement) return;
    event.preventDefault();
    const query = /** @type {HTMLInputElement} */ (byId("query"));
    query.focus();
    query.select(); // typing replaces the last search
  });
  byId("find").onsubmit = (event) => {
    event.preventDefault();
    const target = address("search", fieldById("query").value.trim());
    if (location.hash === target) route();
    else location.hash = target;
  };
  route();
}
