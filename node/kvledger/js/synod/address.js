// Addresses in hexadecimal, and in the form with a checksum: Bech32m of BIP 350.

import { checkedBytes } from "./bytes.js";
import { need } from "./errors.js";

const readablePart = "synod";
const prefix = `${readablePart}1`;
const alphabet = "qpzry9x8gf2tvdw0s3jn54khce6mua7l";
const generator = [0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd, 0x2a1462b3];
const bech32m = 0x2bc830a3;
const keyGroups = 52; // of five bits, of which the last four are padding
const checksumGroups = 6;
const length = prefix.length + keyGroups + checksumGroups;

/** @param {bigint} n @param {number} count */
const groupsOf = (n, count) => Array.from({ length: count }, (_, i) => Number((n >> BigInt(5 * (count - 1 - i))) & 31n));

/** Returns the groups that follow those of a key. @param {number[]} groups */
function checksumOf(groups) {
  const codes = Array.from(readablePart, (character) => character.charCodeAt(0));
  const input = [...codes.map((code) => code >> 5), 0, ...codes.map((code) => code & 31), ...groups, ...groupsOf(0n, checksumGroups)];
  let remainder = 1;
  for (const group of input) {
    const top = remainder >> 25;
    remainder = generator.reduce((sum, term, bit) => ((top >> bit) & 1 ? sum ^ term : sum), ((remainder & 0x1ffffff) << 5) ^ group);
  }
  return groupsOf(BigInt(remainder ^ bech32m), checksumGroups);
}

/** @param {string} hex */
function encode(hex) {
  const groups = groupsOf(BigInt(`0x${hex}`) << 4n, keyGroups);
  return prefix + [...groups, ...checksumOf(groups)].map((group) => alphabet[group]).join("");
}

/**
 * Returns an address of either form in lower-case hexadecimal. Errors begin with path.
 * @param {unknown} address @returns {string}
 */
export function toHexAddress(address, path = "address") {
  if (typeof address !== "string" || /^[0-9a-f]*$/i.test(address)) return checkedBytes(address, path, 32);
  const text = address.replace(/[A-Z]/g, (letter) => letter.toLowerCase()); // Other letters must not become ASCII.
  need(text.startsWith(prefix), `${path}: want bytes in hexadecimal, or an address that begins with ${prefix}`);
  need(text.length === length, `${path}: the address has ${text.length} characters, want ${length}`);
  need(text === address || !/[a-z]/.test(address), `${path}: the address mixes upper and lower case`);
  const groups = Array.from(text.slice(prefix.length, -checksumGroups), (character) => alphabet.indexOf(character) & 31);
  const hex = (groups.reduce((n, group) => (n << 5n) | BigInt(group), 0n) >> 4n).toString(16).padStart(64, "0");
  need(encode(hex) === text, `${path}: the address fails its checksum, so a character is wrong`);
  return hex;
}

/**
 * Returns an address of either form with its checksum, as people should see it.
 * @param {string | Uint8Array} address @returns {string}
 */
export const toChecksumAddress = (address) => encode(toHexAddress(address));

/** Returns an address with a checksum in hexadecimal, and any other text as it is. @param {string} text */
export function hexIfAddress(text) {
  if (text.length !== length || !text.toLowerCase().startsWith(prefix)) return text;
  try {
    return toHexAddress(text);
  } catch {
    return text;
  }
}
