// Times and durations, whose units a bare number does not show.

import { need } from "./errors.js";
import { checkedInteger } from "./integers.js";

const second = 1_000_000_000n;
/** The Unix times of the years 0 to 9999. Today's time in milliseconds is far beyond them. */
const [firstSecond, lastSecond] = [-62_167_219_200n, 253_402_300_799n];

/** Returns a name such as "Temporal.Instant" or "Date". It needs no global Temporal. @param {unknown} value */
const classOf = (value) => Object.prototype.toString.call(value).slice("[object ".length, -1);

/** @param {unknown} value */
export const isTemporal = (value) => classOf(value).startsWith("Temporal.");

/**
 * Returns Unix seconds. A Date or an exact Temporal time is rounded down to them.
 * @param {any} value @param {string} path
 */
export function checkedTime(value, path) {
  if (classOf(value) === "Date" || isTemporal(value)) {
    const milliseconds = isTemporal(value) ? value.epochMilliseconds : value.getTime();
    need(Number.isFinite(milliseconds), `${path}: "${value}" is no exact time; want a Temporal.Instant, a Temporal.ZonedDateTime or a valid Date`);
    return BigInt(Math.floor(milliseconds / 1000));
  }
  const seconds = checkedInteger(value, path, "int");
  need(firstSecond <= seconds && seconds <= lastSecond,
    `${path}: ${seconds} is outside the years 0 to 9999; want Unix seconds and not milliseconds, a Temporal.Instant or a Date`);
  return seconds;
}

/**
 * Returns nanoseconds. As in the commands, a bare number must be 0 or reach one second, since a smaller one
 * was meant in another unit. So was a JavaScript number that is no whole number of seconds, such as 30 days in milliseconds.
 * @param {any} value @param {string} path
 */
export function checkedDuration(value, path) {
  const nanoseconds = toNanoseconds(value, path);
  need(isTemporal(value) || nanoseconds === 0n || nanoseconds >= second || nanoseconds <= -second,
    `${path}: ${nanoseconds} counts nanoseconds, and is under a second; want a Temporal.Duration, such as Temporal.Duration.from({ hours: 48 })`);
  need(typeof value !== "number" || nanoseconds % second === 0n,
    `${path}: the number ${nanoseconds} counts nanoseconds, and is no whole number of seconds; want a Temporal.Duration, such as Temporal.Duration.from({ days: 30 })`);
  return nanoseconds;
}

/** Converts a Temporal.Duration, in which a day has 24 hours, or an integer. @param {any} value @param {string} path */
export function toNanoseconds(value, path) {
  if (classOf(value) !== "Temporal.Duration") return checkedInteger(value, path, "int");
  need(!value.years && !value.months, `${path}: ${value} has years or months, whose length varies; want weeks or smaller units`);
  const days = BigInt(value.weeks) * 7n + BigInt(value.days);
  const seconds = ((days * 24n + BigInt(value.hours)) * 60n + BigInt(value.minutes)) * 60n + BigInt(value.seconds);
  const fraction = (BigInt(value.milliseconds) * 1000n + BigInt(value.microseconds)) * 1000n + BigInt(value.nanoseconds);
  return checkedInteger(seconds * second + fraction, path, "int");
}
