/** @param {unknown} value */
export declare const isTemporal: (value: unknown) => boolean;
/**
 * Returns Unix seconds. A Date or an exact Temporal time is rounded down to them.
 * @param {any} value @param {string} path
 */
export declare function checkedTime(value: any, path: string): bigint;
/**
 * Returns nanoseconds. As in the commands, a bare number must be 0 or reach one second, since a smaller one
 * was meant in another unit. So was a JavaScript number that is no whole number of seconds, such as 30 days in milliseconds.
 * @param {any} value @param {string} path
 */
export declare function checkedDuration(value: any, path: string): bigint;
/** Converts a Temporal.Duration, in which a day has 24 hours, or an integer. @param {any} value @param {string} path */
export declare function toNanoseconds(value: any, path: string): bigint;
