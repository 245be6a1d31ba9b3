// Follows the final blocks of one chain, and notices when a restore or a relaunch has replaced it.

/** @import { Block } from "./types.js" */
/** @import { Connection } from "./connection.js" */
import { need, SynodError } from "./errors.js";

/**
 * This spaces the checks of a node that is behind. With one after each poll, a load balancer that takes turns
 * could send all polls to a lagging node, and only the checks to the others.
 */
const pollsPerHistoryCheck = 8;

/** Date.parse also takes other forms, such as a local time, which could make a lagging node look later. */
const timeWithZone = /^\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d)$/;

/** Rounds down, since an indexer may have stored only whole seconds. @param {string} time */
const unixSeconds = (time) => Math.floor(Date.parse(time) / 1000);

/**
 * Yields each final block from a height on. prev and prevTime are those of the block before, if they are known.
 * @param {Connection} node @param {number} from @param {{prev?: string, prevTime?: string, signal?: AbortSignal}} options
 * @returns {AsyncGenerator<Block, void>}
 */
export async function* follow(node, from, { prev, prevTime, signal }) {
  need(Number.isSafeInteger(from) && from >= 1, `from is ${from}; want a number of at least 1`);
  need(!prevTime || (timeWithZone.test(prevTime) && !Number.isNaN(unixSeconds(prevTime))),
    `prevTime is ${prevTime}; want the time of a block, such as 2030-01-31T12:00:00Z`);
  const last = { height: from - 1, hash: prev, seconds: prevTime ? unixSeconds(prevTime) : 0 };
  for (let pollsBehind = 0; ;) {
    const { blocks, final } = await node.finalBlocks(last.height + 1, signal);
    for (const block of blocks) {
      signal?.throwIfAborted();
      if (last.hash && block.prev !== last.hash) throw new SynodError("gap", `block ${block.height} follows ${block.prev}, want ${last.hash}`);
      last.height = block.height;
      last.hash = block.hash;
      last.seconds = unixSeconds(block.time);
      yield block;
    }
    if (blocks.length > 0) continue;
    const behind = final > 0 && final < last.height;
    if (behind && last.seconds > 0) {
      if (pollsBehind % pollsPerHistoryCheck === 0) await checkHistory(node, final, last, signal);
      pollsBehind++;
    }
    await node.pause();
  }
}

/**
 * Asks for a lower block until an answer does not show another chain. It throws a gap only if all have shown
 * one for the whole timeout, because one stray node behind a load balancer must not end a follower.
 * @param {Connection} node @param {number} height @param {{height: number, seconds: number}} last @param {AbortSignal} [signal]
 */
async function checkHistory(node, height, last, signal) {
  const path = `/chain?from=${height}&limit=1`;
  let page = await node.request(path, signal).catch(() => undefined); // A failure proves nothing, and the polls go on.
  const deadline = Date.now() + node.timeout;
  while (showsOtherChain(page, last)) {
    if (Date.now() >= deadline) {
      throw new SynodError("gap", `the node's block ${height} is later than block ${last.height} was, so it has a restored, relaunched or other chain`);
    }
    await node.pause();
    page = await node.get(path, signal);
  }
}

/**
 * Tells a restored or relaunched chain from a node that lags. Slots rise along a chain under every protocol,
 * so a final block that is no higher than the last one read, and yet later, is of another chain.
 * Block and finality come from one answer, since a load balancer may give each request to another node.
 * @param {{blocks?: Block[], final: number} | undefined} page @param {{height: number, seconds: number}} last
 */
function showsOtherChain(page, last) {
  const block = page?.blocks?.[0];
  if (!block) return false;
  if (page.final > last.height) return false; // This node has the next block, whose link tells at once.
  return block.height <= page.final && unixSeconds(block.time) > last.seconds;
}
