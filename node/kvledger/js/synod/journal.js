// What a wallet must remember so that it pays once.

/** @import { Journal } from "./types.js" */
import { sha256, utf8 } from "./bytes.js";
import { locked } from "./lock.js";

/** The default journal outside a page, for payments without an id. All clients of a process share it. @type {Map<string, string>} */
const memory = new Map();
/** @type {Journal} */
export const memoryJournal = {
  getItem: (name) => memory.get(name),
  setItem: (name, value) => memory.set(name, value),
  removeItem: (name) => memory.delete(name),
};

// A payment's entry begins so, and its first key holds a hash of the rest. Releases up to v0.5.0 write no checksum,
// and keep a stale one when they rewrite an entry. They drop the space, by which such an entry goes unchecked.
const checksumPrefix = '{ "checksum":"';

/** Returns a JSON object, given all but its opening brace. @param {string} fields */
async function withChecksum(fields) {
  return `${checksumPrefix}${await sha256(utf8(fields.toWellFormed()))}",${fields}`;
}

/** @param {Journal} journal @param {string} name @param {object} entry */
export async function writeEntry(journal, name, entry) {
  await journal.setItem(name, await withChecksum(JSON.stringify(entry).slice(1)));
}

/**
 * Returns a payment's entry, or null if there is none. It refuses damage, since a payment with a wrong nonce,
 * expiry or hash could be made again.
 * @param {Journal} journal @param {string} name
 */
export async function readEntry(journal, name) {
  const text = String(await journal.getItem(name) ?? "null");
  const damaged = new Error(`the journal's item ${name} is damaged, so find out from the chain whether it has run before you delete it`);
  if (text.startsWith(checksumPrefix) && text !== await withChecksum(text.slice(text.indexOf(",") + 1))) throw damaged;
  let entry, hash;
  try {
    entry = JSON.parse(text);
    hash = entry?.tx && await sha256(entry.tx);
  } catch {
    throw damaged;
  }
  // This is all that protects an entry without a checksum.
  if (hash && !entry.hashes?.includes(hash)) throw damaged;
  return entry && Object.fromEntries(Object.entries(entry).filter(([key]) => key !== "checksum"));
}

/** The nonces of one account in a journal: which are spent, and which payments hold the others. */
export class Nonces {
  /** @param {Journal} journal @param {string} account The prefix of its items. */
  constructor(journal, account) {
    this.journal = journal;
    this.account = account;
  }

  /** Returns the nonce below which final blocks have spent all. */
  async floor() {
    return Number(await this.journal.getItem(`${this.account}/floor`) ?? 0);
  }

  /** @param {number} nonce */
  markSpent(nonce) {
    const item = `${this.account}/floor`;
    return locked(item, undefined, async () => {
      if (nonce >= await this.floor()) await this.journal.setItem(item, String(nonce + 1));
    });
  }

  /** Forgets which nonces are spent if a restore of the chain has begun a later era. @param {number} era */
  enterEra(era) {
    const item = `${this.account}/floor`;
    return locked(item, undefined, async () => {
      if (era <= Number(await this.journal.getItem(`${this.account}/era`) ?? 0)) return;
      await this.journal.setItem(item, "0");
      await this.journal.setItem(`${this.account}/era`, String(era));
    });
  }

  /** Records whether the named payment holds a nonce. @param {number} nonce @param {string} name @param {boolean} holds */
  setHolder(nonce, name, holds) {
    const item = `${this.account}/nonce/${nonce}`;
    return locked(item, undefined, async () => {
      const names = (await this.#names(nonce)).filter((other) => other !== name);
      if (holds) names.push(name);
      return names.length > 0 ? this.journal.setItem(item, JSON.stringify(names)) : this.journal.removeItem(item);
    });
  }

  /**
   * Returns the open payments that have signed with a nonce.
   * @param {number} nonce @returns {Promise<{name: string, tx: string, hashes: string[]}[]>}
   */
  async holders(nonce) {
    const found = [];
    for (const name of await this.#names(nonce)) {
      const entry = JSON.parse(await this.journal.getItem(name) ?? "{}");
      if (entry.nonce === nonce) found.push({ ...entry, name });
    }
    return found;
  }

  /** @param {number} nonce @returns {Promise<string[]>} */
  async #names(nonce) {
    return JSON.parse(await this.journal.getItem(`${this.account}/nonce/${nonce}`) ?? "[]");
  }
}
