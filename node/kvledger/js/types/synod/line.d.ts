import type { Payment } from "./payment.js";
export type Place = {
    payment: Payment;
    nonce: number;
    woken: PromiseWithResolvers<void>;
};
/** @typedef {{payment: Payment, nonce: number, woken: PromiseWithResolvers<void>}} Place */
/** The lines of one client. */
export declare class Lines {
    #private;
    /** Puts a payment into its key's line, unless it is there. @param {Payment} payment */
    enter(payment: Payment): void;
    /** Takes a payment out of its line, and wakes the first ones. Whatever has become of it may have become of them. @param {Payment} payment */
    leave(payment: Payment): void;
    /** Returns once a payment should poll, or is aborted. @param {Payment} payment */
    rest(payment: Payment): Promise<void>;
}
