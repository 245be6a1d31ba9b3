/** @import { Page, Visit } from "../lib/types.js" */
import { find, get, ifAbsent, parseExact } from "../lib/api.js";
import { bestNode } from "../lib/state.js";
import { address, blockAddress } from "../lib/widgets.js";
import { toHexAddress } from "../synod.js";

/** Finds out what a text names, and leads to its page. @param {Visit} visit @returns {Promise<Page>} */
export async function searchPage({ id, state, ledger, signal }) {
  // The module's error says what is wrong with a mistyped address.
  if (ledger.checksum_addresses && /^synod1[a-z0-9]{42,}$/i.test(id)) return { content: [], redirect: address("account", toHexAddress(id.toLowerCase())) };
  const { status, consensus } = bestNode(state);
  if (consensus.members?.some((m) => m.name === id)) return { content: [], redirect: address("validators", id) };
  if (id === String(status.height + 1)) return { content: [], redirect: address("block", id) };
  try {
    const { kind, text } = await get("find", { q: id }, signal), found = parseExact(text);
    if (kind === "block") return { content: [], redirect: blockAddress(found) };
    return { content: [], redirect: address(kind, found.hash ?? found.address ?? found.key) };
  } catch (error) {
    ifAbsent(error);
    const { value: { validators } } = await find("validators", "", { signal }); // one without a seat is no member
    if (validators?.some((v) => v.name === id)) return { content: [], redirect: address("validators", id) };
    throw error;
  }
}
