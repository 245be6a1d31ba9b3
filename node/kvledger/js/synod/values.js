// Arguments, and the keys and values of tables, by a schema's types.

/** @import { Field, Types } from "./types.js" */
import { toHexAddress } from "./address.js";
import { bigEndian, checkedBytes, fromHex, toHex, utf8 } from "./bytes.js";
import { cborArray, cborFloat, cborInteger, cborMap, cborString, Major, readFloat, readItem, Simple } from "./cbor.js";
import { need, SynodError } from "./errors.js";
import { checkedInteger } from "./integers.js";
import { checkedDuration, checkedTime, toNanoseconds } from "./time.js";

/** @param {Field} field */
function fieldKey(field) {
  if (field.int_key !== undefined) return cborInteger(BigInt(field.int_key));
  return cborString(utf8(field.name), Major.text);
}

/** @param {unknown} value @param {string} path @param {number} [length] */
function checkedList(value, path, length) {
  need(Array.isArray(value), `${path}: want an array`);
  need(length === undefined || value.length === length, `${path}: ${value.length} items, want ${length}`);
  return Array.from(value);
}

/**
 * Returns the CBOR of a value of the named type, in hexadecimal. Errors begin with path.
 * @param {Types} types @param {string} name @param {any} value @returns {string}
 */
export function encodeValue(types, name, value, path = "value") {
  return encode(types, name, value, path, false);
}

/**
 * @param {Types} types @param {string} name @param {any} value @param {string} path
 * @param {boolean} stored The value comes from the chain, so its units are right however odd they look.
 * @returns {string}
 */
function encode(types, name, value, path, stored) {
  const { kind, bits, duration, length, key = "", elem = "", fields = [] } = types[name];
  need(value !== undefined, `${path} is missing`);
  switch (kind) {
    case "bool":
      need(typeof value === "boolean", `${path}: want true or false`);
      return value ? Simple.true : Simple.false;
    case "uint": case "int": case "bigint":
      return cborInteger(duration && !stored ? checkedDuration(value, path) : checkedInteger(value, path, kind, bits));
    case "float":
      need(typeof value === "number", `${path}: want a number`);
      return cborFloat(bits === 32 ? Math.fround(value) : value);
    case "string":
      return cborString(utf8(value, path), Major.text);
    case "bytes":
      return cborString(checkedBytes(value, path, length));
    case "address":
      return cborString(toHexAddress(value, path));
    case "cbor":
      return checkedBytes(value, path);
    case "time":
      if (value === null) return Simple.null;
      return cborInteger(stored ? checkedInteger(value, path, "int") : checkedTime(value, path));
    case "optional":
      return value === null ? Simple.null : encode(types, elem, value, path, stored);
    case "list":
      return cborArray(checkedList(value, path, length).map((item, i) => encode(types, elem, item, `${path}[${i}]`, stored)));
    case "map": {
      const seen = new Set();
      return cborMap(checkedList(value, path).map((pair) => {
        const [k, v] = checkedList(pair, `a pair of ${path}`, 2);
        const encodedKey = encode(types, key, k, `a key of ${path}`, stored);
        need(!seen.has(encodedKey), `${path}: the key ${k} stands twice`);
        seen.add(encodedKey);
        return [encodedKey, encode(types, elem, v, `${path}[${k}]`, stored)];
      }));
    }
    case "struct": case "tuple": {
      need(value && typeof value === "object", `${path}: want an object`);
      const names = fields.map((field) => field.name);
      for (const given of Object.keys(value)) {
        need(names.includes(given), `${path}: unknown field "${given}"; it has ${names.join(", ") || "none"}`);
      }
      const items = fields.map((field) => {
        if (field.omit && value[field.name] === undefined) return field.omit;
        return encode(types, field.type, value[field.name], `${path}.${field.name}`, stored);
      });
      if (kind === "tuple") return cborArray(items);
      return cborMap(fields.flatMap((field, i) => items[i] === field.omit ? [] : [[fieldKey(field), items[i]]]));
    }
  }
  throw new SynodError("invalid", `${path}: unknown kind "${kind}"`);
}

/**
 * The inverse of encodeValue. Integers and times become bigints, and bytes hexadecimal text.
 * @param {Types} types @param {string} name @param {string} hex @returns {any}
 */
export function decodeValue(types, name, hex) {
  const { kind, key = "", elem = "", fields = [] } = types[name];
  if (kind === "cbor") return hex;
  if (hex === Simple.null) return null;
  const { major, n, payload, children } = readItem(hex);
  const pairs = () => children.flatMap((child, i) => i % 2 ? [] : [[child, children[i + 1]]]);
  switch (kind) {
    case "bool":
      return hex === Simple.true;
    case "uint": case "int": case "bigint": case "time": {
      if (major === Major.uint) return n;
      if (major === Major.negative) return -1n - n;
      need(major === Major.tag, `${hex} is not an integer`);
      const magnitude = BigInt("0x" + readItem(children[0]).payload);
      return n === 2n ? magnitude : -1n - magnitude;
    }
    case "float":
      return readFloat(hex.slice(2));
    case "string":
      return new TextDecoder("utf-8", { ignoreBOM: true }).decode(fromHex(payload));
    case "bytes": case "address":
      return payload;
    case "optional":
      return decodeValue(types, elem, hex);
    case "list":
      return children.map((child) => decodeValue(types, elem, child));
    case "map":
      return pairs().map(([k, v]) => [decodeValue(types, key, k), decodeValue(types, elem, v)]);
    case "struct": case "tuple": {
      const byKey = Object.fromEntries(pairs());
      return Object.fromEntries(fields.map((field, i) => {
        const item = kind === "tuple" ? children[i] : byKey[fieldKey(field)];
        return [field.name, decodeValue(types, field.type, item ?? field.omit ?? Simple.null)];
      }));
    }
  }
  throw new SynodError("invalid", `unknown kind "${kind}"`);
}

/**
 * Decodes by the first of the named types that explains every byte, or else by the first.
 * @param {Types} types @param {string[]} names @param {string} hex
 */
export function decodeOneOf(types, names, hex) {
  const exact = names.find((name) => hasType(types, name, hex));
  return decodeValue(types, exact ?? names[0], hex);
}

/** Reports whether a type writes a value with exactly these bytes. @param {Types} types @param {string} name @param {string} hex */
export function hasType(types, name, hex) {
  try {
    return encode(types, name, decodeValue(types, name, hex), "value", true) === hex;
  } catch {
    return false;
  }
}

/**
 * Returns a table's key in hexadecimal, as queries take it.
 * @param {Types} types @param {string} name @param {any} value @returns {string}
 */
export function encodeKey(types, name, value, path = "key") {
  const { kind, bits, duration, length, elem = "", fields = [] } = types[name];
  switch (kind) {
    case "string": {
      const hex = value instanceof Uint8Array ? toHex(value) : utf8(value, path);
      return hex.replace(/../g, (byte) => byte === "00" ? "00ff" : byte) + "0001";
    }
    case "uint": case "int": {
      const n = duration ? toNanoseconds(value, path) : checkedInteger(value, path, kind, bits);
      return bigEndian(n + (kind === "int" ? 2n ** 63n : 0n), 8);
    }
    case "bytes":
      return checkedBytes(value, path, length);
    case "address":
      return toHexAddress(value, path);
    case "list":
      return checkedList(value, path, length).map((item) => encodeKey(types, elem, item, path)).join("");
    case "struct":
      return fields.map((field) => encodeKey(types, field.type, value?.[field.name], `${path}.${field.name}`)).join("");
  }
  throw new SynodError("invalid", `${path}: unknown kind "${kind}"`);
}
