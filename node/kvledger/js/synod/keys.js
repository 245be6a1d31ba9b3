// The keys of a listing: those that it returns, and its prefix.

/** @import { Types } from "./types.js" */
import { fromHex } from "./bytes.js";
import { need, SynodError } from "./errors.js";
import { encodeKey } from "./values.js";

/** Returns the types of a key's fields or elements, or none. @param {Types} types @param {string} name @returns {string[]} */
function partsOf(types, name) {
  const { kind, length = 0, elem = "", fields = [] } = types[name];
  return kind === "list" ? Array(length).fill(elem) : fields.map((field) => field.type);
}

/** Returns the bytes of a key that has neither parts nor a string. @param {Types} types @param {string} name */
function sizeOf(types, name) {
  const { kind, length = 0 } = types[name];
  return { uint: 8, int: 8, address: 32 }[kind] ?? length;
}

/**
 * The inverse of encodeKey. A string that is not UTF-8 becomes a Uint8Array.
 * @param {Types} types @param {string} name @param {string} hex @returns {any}
 */
export function decodeKey(types, name, hex) {
  let rest = hex;
  /** @param {number} digits */
  const take = (digits) => {
    need(digits <= rest.length, `the key ${hex} ends early`);
    const taken = rest.slice(0, digits);
    rest = rest.slice(digits);
    return taken;
  };
  /** @param {string} name @returns {any} */
  const read = (name) => {
    const { kind, fields = [] } = types[name];
    switch (kind) {
      case "string":
        return decodeString(take(/^(?:..)*?0001/.exec(rest)?.[0].length ?? Infinity));
      case "uint": case "int":
        return BigInt("0x" + take(16)) - (kind === "int" ? 2n ** 63n : 0n);
      case "bytes": case "address":
        return take(2 * sizeOf(types, name));
      case "list":
        return partsOf(types, name).map(read);
      case "struct":
        return Object.fromEntries(fields.map((field) => [field.name, read(field.type)]));
    }
    throw new SynodError("invalid", `unknown kind "${kind}"`);
  };
  const key = read(name);
  need(rest === "", `the key ${hex} has another type`);
  return key;
}

/** @param {string} hex A string of a key, with its end. */
function decodeString(hex) {
  const bytes = fromHex(hex.slice(0, -"0001".length).replace(/00ff|../g, (unit) => unit.slice(0, 2)));
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    return bytes;
  }
}

/** Returns some key of a type. @param {Types} types @param {string} name @returns {string} */
function anyKey(types, name) {
  const { kind } = types[name];
  if (kind === "string") return "0001";
  if (kind === "int") return encodeKey(types, name, 0);
  if (kind === "list" || kind === "struct") return partsOf(types, name).map((part) => anyKey(types, part)).join("");
  return "00".repeat(sizeOf(types, name));
}

/**
 * Encodes the first fields of a struct, or the first elements of a list. rest completes the key, as queries want it.
 * @param {Types} types @param {string} name @param {any} prefix
 */
export function encodePrefix(types, name, prefix) {
  const { kind, fields = [] } = types[name];
  const parts = partsOf(types, name);
  need(parts.length > 0, `prefix: the table's key has the kind ${kind}, want a struct or a list`);
  need(prefix && typeof prefix === "object", "prefix: want the first fields of a key");
  const count = Object.keys(prefix).length;
  need(count >= 1 && count <= parts.length, `prefix: ${count} fields, want 1 to ${parts.length}`);
  const given = parts.slice(0, count).map((part, i) => {
    const field = kind === "list" ? i : fields[i].name;
    need(prefix[field] !== undefined, `prefix.${field} is missing; a prefix has the first fields of a key`);
    return encodeKey(types, part, prefix[field], `prefix.${field}`);
  });
  return { fields: count, given: given.join(""), rest: parts.slice(count).map((part) => anyKey(types, part)).join("") };
}
