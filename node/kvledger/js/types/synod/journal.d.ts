import type { Journal } from "./types.js";
/** @type {Journal} */
export declare const memoryJournal: Journal;
/** @param {Journal} journal @param {string} name @param {object} entry */
export declare function writeEntry(journal: Journal, name: string, entry: object): Promise<void>;
/**
 * Returns a payment's entry, or null if there is none. It refuses damage, since a payment with a wrong nonce,
 * expiry or hash could be made again.
 * @param {Journal} journal @param {string} name
 */
export declare function readEntry(journal: Journal, name: string): Promise<any>;
/** The nonces of one account in a journal: which are spent, and which payments hold the others. */
export declare class Nonces {
    #private;
    journal: Journal;
    account: string;
    /** @param {Journal} journal @param {string} account The prefix of its items. */
    constructor(journal: Journal, account: string);
    /** Returns the nonce below which final blocks have spent all. */
    floor(): Promise<number>;
    /** @param {number} nonce */
    markSpent(nonce: number): Promise<void>;
    /** Forgets which nonces are spent if a restore of the chain has begun a later era. @param {number} era */
    enterEra(era: number): Promise<void>;
    /** Records whether the named payment holds a nonce. @param {number} nonce @param {string} name @param {boolean} holds */
    setHolder(nonce: number, name: string, holds: boolean): Promise<unknown>;
    /**
     * Returns the open payments that have signed with a nonce.
     * @param {number} nonce @returns {Promise<{name: string, tx: string, hashes: string[]}[]>}
     */
    holders(nonce: number): Promise<{
        name: string;
        tx: string;
        hashes: string[];
    }[]>;
}
