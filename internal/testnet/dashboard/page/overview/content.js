// Tells whether two orders ask for the same, however they were typed.

/** @import { NamedAccount } from "../lib/types.js" */
import { toHexAddress } from "../synod.js";

/** @typedef {{label: string, kind: string, text: string}} Typed An input that is not empty. */

/** @param {Typed} typed @param {NamedAccount[]} accounts */
function canonical({ kind, text }, accounts) {
  if (["number", "uint", "int", "bigint"].includes(kind)) return text.replace(/^(-?)0+(?=\d)/, "$1");
  if (kind !== "address") return text;
  try {
    return accounts.find(({ name }) => name === text)?.address ?? toHexAddress(text);
  } catch {
    return text; // The ledger has addresses of its own.
  }
}

/**
 * Returns a text that equal orders share. It is made from the inputs and not from the arguments, whose form
 * depends on whether the page had the ledger's schema.
 * @param {string} action @param {Typed[]} inputs @param {NamedAccount[]} accounts
 */
export const contentOf = (action, inputs, accounts) => JSON.stringify([action, ...inputs.map((typed) => [typed.label, canonical(typed, accounts)])]);
