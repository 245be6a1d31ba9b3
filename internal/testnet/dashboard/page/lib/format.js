/** The beginning of a hash, which commands and the search accept. @param {string} hash */
export const short = (hash) => hash.slice(0, 8);

/** @param {number | string} integer */
export const grouped = (integer) => BigInt(integer).toLocaleString("en");

/** @param {number} value */
export const rounded = (value) => Number(value.toPrecision(2));

/** @param {number} micros */
export const duration = (micros) => (micros < 1e6 ? `${rounded(micros / 1e3)} ms` : `${rounded(micros / 1e6)} s`);

/** Returns a long duration in the largest unit of which it has two. @param {number} seconds */
export function span(seconds) {
  const [unit, length] = Object.entries({ day: 86400, hour: 3600, minute: 60 }).find(([, length]) => seconds >= 2 * length) ?? ["second", 1];
  return Math.round(seconds / length).toLocaleString("en", { style: "unit", unit, unitDisplay: "long" });
}

/** @param {number} micros since the start of a timeline */
export const instant = (micros) => `${(micros / 1000).toFixed(1)} ms`;

/** Lists the first few names, and counts the rest. @param {string[]} names */
export const some = (names, limit = 5) => (names.length > limit ? `${names.slice(0, limit - 1).join(", ")} and ${names.length - limit + 1} more` : names.join(", "));

/** @param {string} [time] in RFC 3339 */
export const utc = (time) => time && `${new Date(time).toISOString().slice(0, 19).replace("T", " ")} UTC`;
