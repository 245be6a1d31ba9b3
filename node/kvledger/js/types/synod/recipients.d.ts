/**
 * Throws if an argument is an address without its checksum that has no balance, has sent nothing and is no validator.
 * A chain whose commands lack the form with a checksum is exempt, since its users have no other to give.
 * @param {Connection} node @param {Schema} schema @param {string} sender @param {string} action @param {Args} args @param {AbortSignal} signal
 */
export function checkRecipients(node: Connection, schema: Schema, sender: string, action: string, args: Args, signal: AbortSignal): Promise<void>;
import type { Connection } from "./connection.js";
import type { Schema } from "./types.js";
import type { Args } from "./types.js";
