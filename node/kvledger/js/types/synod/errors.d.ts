import type { Outcome } from "./types.js";
/** @import { Outcome } from "./types.js" */
/** After the code "pending", a payment may have run or may still run. The README lists all codes. */
export declare class SynodError extends Error {
    code: "failed" | "gap" | "invalid" | "pending" | "refused" | "unavailable";
    status: number | undefined;
    outcome: Outcome | undefined;
    /**
     * @param {"invalid" | "refused" | "failed" | "pending" | "gap" | "unavailable"} code
     * @param {string} message
     * @param {{cause?: unknown, status?: number, outcome?: Outcome}} details
     */
    constructor(code: "invalid" | "refused" | "failed" | "pending" | "gap" | "unavailable", message: string, details?: {
        cause?: unknown;
        status?: number;
        outcome?: Outcome;
    });
}
/** @param {unknown} condition @param {string} message @returns {asserts condition} */
export declare function need(condition: unknown, message: string): asserts condition;
