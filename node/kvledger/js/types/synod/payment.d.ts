import type { Args, Journal, Key, Outcome, Schema, SendOptions } from "./types.js";
import type { Connection } from "./connection.js";
import { SynodError } from "./errors.js";
import { Nonces } from "./journal.js";
/**
 * One call of send. A payment keeps its nonce until a final block has spent it or passed its expiry. Each
 * signed form is journalled before it leaves, so at most one of them runs.
 */
export declare class Payment {
    #private;
    node: Connection;
    journal: Journal;
    key: Key;
    action: string;
    args: any;
    terms: SendOptions;
    signal: AbortSignal;
    sender: string;
    account: string;
    nonces: Nonces;
    name: string;
    /** What the journal holds of the payment. */
    entry: {
        fingerprint: string;
        genesis: string;
        era: number;
        nonce: number;
        searchFrom: number;
        randomExpiry: number;
        lastExpiry: number;
        tx: string;
        hashes: string[];
        outcome: Outcome | undefined;
    };
    mayRun: boolean;
    lastAnswer: string;
    gap: string;
    rehearsed: boolean;
    /**
     * @param {Connection} node @param {Journal} journal @param {Key} key @param {string} action
     * @param {Args} args @param {SendOptions} terms @param {AbortSignal} signal
     */
    constructor(node: Connection, journal: Journal, key: Key, action: string, args: Args, terms: SendOptions, signal: AbortSignal);
    run(): Promise<Outcome>;
    /**
     * Takes the payment's shared lock, and completes the payment. New payments of a key begin a batch at a time, so each
     * waits for that before it takes its lock. Otherwise a payout holds thousands, and Node scans them at each step.
     */
    start(): Promise<Outcome>;
    /** @param {() => void} admitNext Lets the key's next new payment start. */
    complete(admitNext: () => void): Promise<Outcome>;
    /**
     * Forgets what was learned from blocks that a restore of the chain has lost. The payment keeps its nonce,
     * since its signed forms are valid on the restored chain too.
     * @param {{era: number, height: number}} [origin] A node that has missed a restore names an earlier one, or none.
     */
    noteOrigin(origin?: {
        era: number;
        height: number;
    }): Promise<void>;
    /** Ends the use of a nonce. Only a payment with an id leaves a record. @param {Outcome} [outcome] */
    close(outcome?: Outcome): Promise<void>;
    /** Forgets the signed forms, which cannot run or have never left. */
    forgetSigned(): void;
    /**
     * Drafts the entry of a new payment, and returns what rehearse does.
     * @param {Schema} schema @param {{final?: number, origin?: {era: number, height: number}}} account @param {number} nonce
     */
    prepare(schema: Schema, account: {
        final?: number;
        origin?: {
            era: number;
            height: number;
        };
    }, nonce: number): Promise<SynodError | undefined>;
    /** Makes the first attempt. */
    postFirst(): Promise<void>;
    /**
     * Throws the refusal of a dry run, or returns its failure. Once a valid signature has left, no refusal ends a payment, since a
     * proxy may have given it to another node too. Without a dry run the payment goes on.
     * @param {Schema} schema
     */
    rehearse(schema: Schema): Promise<SynodError | undefined>;
    /** @returns {Promise<number>} */
    nextNonce(): Promise<number>;
    /** Sends earlier payments again if the node lacks them. Their callers may have given up, and this one cannot run before them. */
    fillGap(): Promise<void>;
    /**
     * Signs the payment if its version or terms are new. It returns false if the result may belong to an equal
     * payment. The caller holds the account's lock, and records a new form before it leaves.
     * @param {Schema} schema
     */
    sign(schema: Schema): Promise<boolean>;
    /** Journals the signed payment. */
    record(): Promise<void>;
    /** Submits tx once, and returns the error if there is one. @param {string} tx */
    post(tx: string, headers?: {}): Promise<SynodError | undefined>;
    /**
     * Returns the final transaction that has spent the nonce, which may be that of another payment.
     * @param {boolean} resend Whether to offer the terms of this call even if an earlier form is pending.
     * @returns {Promise<Outcome>}
     */
    waitForNonce(resend: boolean): Promise<Outcome>;
    /** Looks for the nonce in the blocks that are final now. */
    search(): Promise<{
        hash: string;
        height: number;
        receipt: import("./types.js").Receipt;
    } | undefined>;
}
