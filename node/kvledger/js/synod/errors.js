// The one kind of error that the module throws.

/** @import { Outcome } from "./types.js" */

/** After the code "pending", a payment may have run or may still run. The README lists all codes. */
export class SynodError extends Error {
  /**
   * @param {"invalid" | "refused" | "failed" | "pending" | "gap" | "unavailable"} code
   * @param {string} message
   * @param {{cause?: unknown, status?: number, outcome?: Outcome}} details
   */
  constructor(code, message, details = {}) {
    super(message, details);
    this.name = "SynodError";
    this.code = code;
    this.status = details.status;
    this.outcome = details.outcome;
  }
}

/** @param {unknown} condition @param {string} message @returns {asserts condition} */
export function need(condition, message) {
  if (!condition) throw new SynodError("invalid", message);
}
