import type { Payment } from "./payment.js";
/** A nonce may be this far ahead to wait at a node. So a node takes a batch in any order, and keeps the transactions behind one that it lacks. */
export declare const batchMax = 64;
/** A port serves 256 requests at a time, and a payment goes on without a dry run that the port turns away. */
export declare const requestsAtOnce = 32;
/** The new payments of one client. */
export declare class Batches {
    #private;
    /**
     * Takes a nonce and makes the first attempt. It returns false if the payment must begin again, and nothing has left.
     * @param {Payment} payment
     */
    begin(payment: Payment): Promise<boolean>;
}
