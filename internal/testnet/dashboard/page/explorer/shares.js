// Who makes the blocks. Only some protocols name an author in the header, so there are three sources.

/** @import { Visit } from "../lib/types.js" */
import { find } from "../lib/api.js";
import { bestNode } from "../lib/state.js";

/** @typedef {{source: string, of: (validator: string) => [made: number, total: number] | undefined}} Shares */

const headersMax = 1000;

/** @param {(string | undefined)[]} authors @param {string} source @returns {Shares} */
const counted = (authors, source) => ({ source, of: (name) => [authors.filter((author) => author === name).length, authors.length] });

/** @param {Visit} visit @returns {Promise<Shares>} */
export async function blockShares(visit) {
  const { dag, blocks, nodes } = visit.state;
  if (dag) {
    return counted(dag.vertices.filter((v) => v.height > 0).map((v) => v.member), "A block of a DAG has many authors, so shares count the newest ordered vertices.");
  }
  if (blocks?.some((b) => b.author)) {
    const first = Math.max(1, bestNode(visit.state).status.height - headersMax + 1);
    const { value: headers } = await find("headers", `${first}+${headersMax}`, visit);
    return counted(headers.map((h) => h.author), `Shares count the authors of the last ${headers.length} blocks.`);
  }
  return {
    source: "Headers name no author here, so each node reports the blocks that it has made since it started. Equal proposals count as made by each, and shares are scaled to at most 100% in all.",
    of(name) {
      const node = nodes.find((n) => n.consensus.self === name && !n.silent);
      return node && [node.status.forged, node.status.height - node.consensus.start_height];
    },
  };
}

/**
 * Returns each validator's part of the blocks. Reports overlap if several nodes make equal blocks, or have
 * counted over different times. The parts are then scaled down to one whole.
 * @param {ReturnType<Shares["of"]>[]} counts
 */
export function fractions(counts) {
  const rates = counts.map((count) => (count && count[1] > 0 ? count[0] / count[1] : undefined));
  let sum = 0;
  for (const rate of rates) sum += rate ?? 0;
  return rates.map((rate) => rate && rate / Math.max(1, sum));
}
