// What a wallet must remember so that it pays once.

/** @import { Journal } from "./types.js" */
import { locked } from "./lock.js";

/** The default journal outside a page. All clients of a process share it. @type {Map<string, string>} */
const memory = new Map();
/** @type {Journal} */
export const memoryJournal = {
  getItem: (name) => memory.get(name),
  setItem: (name, value) => memory.set(name, value),
  removeItem: (name) => memory.delete(name),
};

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
    return locked(item, undefined, async () => this.journal.setItem(item, String(Math.max(await this.floor(), nonce + 1))));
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
