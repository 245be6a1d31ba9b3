/** @import { Header, Page, Visit } from "../lib/types.js" */
import { find, ifAbsent } from "../lib/api.js";
import { grouped, short, utc } from "../lib/format.js";
import { bestNode } from "../lib/state.js";
import { badge, blockLink, card, code, heading, link, note, pager, table } from "../lib/widgets.js";

const perPage = 15;

/** @param {boolean} final */
export const finality = (final) => (final ? badge("final", "good") : badge("not final yet", "selected"));

/** Only the node that has given a block can say so, since another may have a rival at its height. @param {string} node @param {Header} block @param {Visit} visit */
export const isFinalOn = (node, { height }, { state }) => height <= (state.nodes.find((n) => n.name === node)?.status.final ?? 0);

/** @param {Header} header */
export const proposerLink = ({ author, proposer = author }) => proposer && link("validators", proposer);

/** Returns a run of blocks, newest first. A node answers in parts if they are full. @param {number} first @param {number} last @param {Visit} visit */
async function blocksBetween(first, last, visit) {
  const all = [];
  while (first <= last) {
    const { node, value: { blocks } } = await find("chain", `${first}+${last - first + 1}`, visit);
    all.push(...blocks.map((block) => ({ ...block, final: isFinalOn(node, block, visit) })));
    first = (blocks.at(-1)?.height ?? last) + 1;
  }
  return all.reverse();
}

/** Lists the blocks up to a height, or the newest. @param {Visit} visit @returns {Promise<Page>} */
export async function blocksPage(visit) {
  const { height, oldest = 1 } = bestNode(visit.state).status;
  const last = Math.min(height, parseInt(visit.id) || height), first = Math.max(oldest, last - perPage + 1);
  const found = first <= last ? await find("headers", `${first}+${last - first + 1}`, visit).catch(ifAbsent) : undefined;
  const headers = new Map(found?.value?.map((header) => [header.hash, header])); // only these name the proposer
  const rows = (await blocksBetween(first, last, visit)).map((b) => ({
    Height: blockLink(b), Hash: code(short(b.hash)), Slot: b.slot, Time: utc(b.time), Proposer: proposerLink(headers.get(b.hash) ?? b),
    Transactions: grouped(b.transfers.length), Bytes: grouped(b.body_bytes), Status: finality(b.final),
  }));
  const links = pager(first > oldest && link("blocks", first - 1, "← Older"), last < height && link("blocks", last + perPage, "Newer →"));
  return { content: [card(heading("Blocks", links), rows.length > 0 ? table(rows) : note("There are no blocks here."))], live: last === height };
}
