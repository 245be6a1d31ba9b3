// A client of a Synod kvledger chain, for browsers and Node. It trusts the node that it talks to.
// The file has four parts: bytes and JSON, values, transactions, and the client.
// docs/formats.md in Synod's repository states the formats.

/**
 * @typedef {Uint8Array<ArrayBuffer>} Bytes
 * @typedef {bigint | number | string} Integer A number must be a safe integer, and text decimal.
 * @typedef {{name: string, type: string, int_key?: number, omit?: string,
 *   flag?: string, help?: string, default?: string}} Field
 * @typedef {{kind: string, bits?: number, length?: number, key?: string, elem?: string, fields?: Field[]}} Type
 * @typedef {Record<string, Type>} Types
 * @typedef {{genesis: string, version: number, rules: number, default_fee: Integer, types: Types,
 *   actions: {name: string, help?: string, type: string}[],
 *   table_types?: {name: string, key: string, value: string}[]}} Schema
 * @typedef {{address: string, sign(message: Bytes): Promise<Uint8Array>}} Key
 * @typedef {Record<string, unknown>} Args The fields of an action, by their names in the schema.
 * @typedef {{fee?: Integer, budget?: Integer, expires?: Integer}} Terms
 * @typedef {{kind: string, values?: string[], hex?: string[]}} LedgerEvent
 * @typedef {{failure?: string, reason?: string, events?: LedgerEvent[]}} Receipt
 * @typedef {{hash: string, height: number, receipt: Receipt}} Outcome
 * @typedef {{hash: string, stage: string, block?: {height: number}, final?: boolean,
 *   receipt?: Receipt, reason?: string}} TxStatus
 * @typedef {Terms & {id?: string, signal?: AbortSignal, onStatus?(status: TxStatus): void}} SendOptions
 * @typedef {{hash: string, action: string, from?: string, nonce?: bigint, fee?: bigint,
 *   tx_receipt: Receipt, [flag: string]: unknown}} Transfer
 * @typedef {{height: number, hash: string, prev: string, time: string,
 *   events: LedgerEvent[], transfers: Transfer[]}} Block
 * @typedef {{getItem(name: string): string | null | undefined | Promise<string | null | undefined>,
 *   setItem(name: string, value: string): unknown, removeItem(name: string): unknown}} Journal
 * @typedef {{genesis?: string, journal?: Journal, timeout?: number, poll?: number, fetch?: typeof fetch}} Options
 */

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
function need(condition, message) {
  if (!condition) throw new SynodError("invalid", message);
}

// Bytes and JSON. Encodings are hexadecimal text, which joins, compares and sorts as the bytes do.

/** @param {Uint8Array} bytes */
export const toHex = (bytes) => Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
/** @param {string} hex */
export const fromHex = (hex) => Uint8Array.from(hex.match(/../g) ?? [], (pair) => parseInt(pair, 16));
/** @param {bigint | number} n @param {number} bytes */
const bigEndian = (n, bytes) => n.toString(16).padStart(2 * bytes, "0");
/** @param {string} hex */
const sha256 = async (hex) => toHex(new Uint8Array(await crypto.subtle.digest("SHA-256", fromHex(hex))));

/** @param {unknown} value */
function utf8(value, path = "text") {
  need(typeof value === "string" && value.isWellFormed(), `${path}: want well-formed text`);
  return toHex(new TextEncoder().encode(value));
}

/** @param {unknown} value @param {string} path @param {number} [length] */
function checkedBytes(value, path, length) {
  const hex = value instanceof Uint8Array ? toHex(value) : value;
  need(typeof hex === "string" && /^([0-9a-f]{2})*$/i.test(hex), `${path}: want bytes in hexadecimal`);
  need(length === undefined || hex.length === 2 * length, `${path}: ${hex.length / 2} bytes, want ${length}`);
  return hex.toLowerCase();
}

/** @param {any} value @param {string} path */
function checkedInteger(value, path, kind = "uint", bits = 64) {
  const decimal = typeof value === "string" && /^-?\d+$/.test(value);
  need(decimal || typeof value === "bigint" || Number.isSafeInteger(value),
    `${path}: "${value}" is not an exact integer; want decimal text, a bigint or a whole number below 2^53`);
  const n = BigInt(value);
  const wrapped = kind === "uint" ? BigInt.asUintN(bits, n) : BigInt.asIntN(bits, n);
  need(kind === "bigint" || n === wrapped, `${path}: ${n} does not fit ${kind}${bits}`);
  return n;
}

/**
 * Like JSON.parse, but an integer that a number cannot hold exactly becomes a bigint, or
 * whatever large makes of its digits.
 * @param {string} text @param {(digits: string) => unknown} large @returns {any}
 */
export function parseJSON(text, large = BigInt) {
  // Node 20 shows a reviver no source text, so each number is replaced by its index in this list.
  /** @type {unknown[]} */
  const numbers = [];
  const indexed = text.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g, (token) => {
    if (token.startsWith('"')) return token;
    const number = JSON.parse(token);
    numbers.push(Number.isSafeInteger(number) || /[.eE]/.test(token) ? number : large(token));
    return String(numbers.length - 1);
  });
  return JSON.parse(indexed, (_, value) => typeof value === "number" ? numbers[value] : value);
}

// Values.

const Major = { uint: 0, negative: 1, bytes: 2, text: 3, array: 4, map: 5, tag: 6 };
const Simple = { false: "f4", true: "f5", null: "f6" };

/** Returns the shortest header of a CBOR item. @param {number} major @param {bigint | number} n */
function header(major, n) {
  if (n < 24) return bigEndian(major * 32 + Number(n), 1);
  const size = [1, 2, 4, 8].findIndex((bytes) => n < 256 ** bytes);
  return bigEndian(major * 32 + 24 + size, 1) + bigEndian(n, 2 ** size);
}

/** @param {string} hex */
const cborString = (hex, major = Major.bytes) => header(major, hex.length / 2) + hex;
/** @param {string[]} items */
const cborArray = (items) => header(Major.array, items.length) + items.join("");
/** @param {string[][]} pairs */
const cborMap = (pairs) => header(Major.map, pairs.length) + pairs.map((pair) => pair.join("")).sort().join("");

/** @param {bigint} n */
function cborInteger(n) {
  const magnitude = n < 0n ? -1n - n : n;
  if (magnitude < 2n ** 64n) return header(n < 0n ? Major.negative : Major.uint, magnitude);
  const length = Math.ceil(magnitude.toString(16).length / 2);
  return header(Major.tag, n < 0n ? 3 : 2) + cborString(bigEndian(magnitude, length));
}

/** @param {number} x */
function cborFloat(x) {
  if (Number.isNaN(x)) return "f97e00";
  const bytes = new Uint8Array(8);
  const view = new DataView(bytes.buffer);
  if (Math.fround(x) !== x) {
    view.setFloat64(0, x);
    return "fb" + toHex(bytes);
  }
  view.setFloat32(0, x);
  const sign = view.getUint16(0) & 0x8000;
  if (!Number.isFinite(x)) return "f9" + bigEndian(sign + 0x7c00, 2);
  // A float of 16 bits has an exponent from -14 to 15, and ten bits after the point.
  const exponent = Math.max(-14, ((view.getUint16(0) >> 7) & 0xff) - 127);
  const significand = Math.abs(x) * 2 ** (10 - exponent);
  if (exponent > 15 || !Number.isInteger(significand)) return "fa" + toHex(bytes.subarray(0, 4));
  return "f9" + bigEndian(sign + (exponent + 14) * 1024 + significand, 2);
}

/** @param {string} hex The two, four or eight bytes of a float. */
function readFloat(hex) {
  const view = new DataView(fromHex(hex).buffer);
  if (view.byteLength === 8) return view.getFloat64(0);
  if (view.byteLength === 4) return view.getFloat32(0);
  const bits = view.getUint16(0);
  const sign = bits & 0x8000 ? -1 : 1;
  const exponent = (bits >> 10) & 31;
  const fraction = bits & 1023;
  if (exponent === 31) return fraction ? NaN : sign * Infinity;
  if (exponent === 0) return sign * fraction * 2 ** -24;
  return sign * (1024 + fraction) * 2 ** (exponent - 25);
}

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
  const { kind, bits, length, key = "", elem = "", fields = [] } = types[name];
  need(value !== undefined, `${path} is missing`);
  switch (kind) {
    case "bool":
      need(typeof value === "boolean", `${path}: want true or false`);
      return value ? Simple.true : Simple.false;
    case "uint": case "int": case "bigint":
      return cborInteger(checkedInteger(value, path, kind, bits));
    case "float":
      need(typeof value === "number", `${path}: want a number`);
      return cborFloat(bits === 32 ? Math.fround(value) : value);
    case "string":
      return cborString(utf8(value, path), Major.text);
    case "bytes": case "address":
      return cborString(checkedBytes(value, path, kind === "address" ? 32 : length));
    case "cbor":
      return checkedBytes(value, path);
    case "time":
      return value === null ? Simple.null : cborInteger(checkedInteger(value, path, "int"));
    case "optional":
      return value === null ? Simple.null : encodeValue(types, elem, value, path);
    case "list":
      return cborArray(checkedList(value, path, length).map((item, i) => encodeValue(types, elem, item, `${path}[${i}]`)));
    case "map":
      return cborMap(checkedList(value, path).map((pair) => {
        const [k, v] = checkedList(pair, `a pair of ${path}`, 2);
        return [encodeValue(types, key, k, `a key of ${path}`), encodeValue(types, elem, v, `${path}[${k}]`)];
      }));
    case "struct": case "tuple": {
      need(value && typeof value === "object", `${path}: want an object`);
      const names = fields.map((field) => field.name);
      for (const given of Object.keys(value)) {
        need(names.includes(given), `${path}: unknown field "${given}"; it has ${names.join(", ") || "none"}`);
      }
      const items = fields.map((field) => {
        if (field.omit && value[field.name] === undefined) return field.omit;
        return encodeValue(types, field.type, value[field.name], `${path}.${field.name}`);
      });
      if (kind === "tuple") return cborArray(items);
      return cborMap(fields.flatMap((field, i) => items[i] === field.omit ? [] : [[fieldKey(field), items[i]]]));
    }
  }
  throw new SynodError("invalid", `${path}: unknown kind "${kind}"`);
}

/**
 * Splits the first CBOR item of hex into its header's number n, a string's payload, and its children.
 * @param {string} hex
 * @returns {{major: number, n: bigint, payload: string, children: string[], encoded: string}}
 */
function readItem(hex) {
  let end = 0;
  /** @param {number} bytes */
  const take = (bytes) => {
    end += 2 * bytes;
    need(end <= hex.length, "a CBOR item ends early");
    return hex.slice(end - 2 * bytes, end);
  };
  const first = parseInt(take(1), 16);
  const major = first >> 5;
  const size = first & 31;
  const n = BigInt(size < 24 ? size : "0x" + take(2 ** (size - 24)));
  const payload = major === Major.bytes || major === Major.text ? take(Number(n)) : "";
  const count = { [Major.array]: n, [Major.map]: 2n * n, [Major.tag]: 1n }[major] ?? 0n;
  const children = [];
  while (children.length < count) {
    children.push(take(readItem(hex.slice(end)).encoded.length / 2));
  }
  return { major, n, payload, children, encoded: hex.slice(0, end) };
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
 * Returns a table's key in hexadecimal, as queries take it.
 * @param {Types} types @param {string} name @param {any} value @returns {string}
 */
export function encodeKey(types, name, value, path = "key") {
  const { kind, bits, length, elem = "", fields = [] } = types[name];
  switch (kind) {
    case "string": {
      const hex = value instanceof Uint8Array ? toHex(value) : utf8(value, path);
      return hex.replace(/../g, (byte) => byte === "00" ? "00ff" : byte) + "0001";
    }
    case "uint": case "int":
      return bigEndian(checkedInteger(value, path, kind, bits) + (kind === "int" ? 2n ** 63n : 0n), 8);
    case "bytes": case "address":
      return checkedBytes(value, path, kind === "address" ? 32 : length);
    case "list":
      return checkedList(value, path, length).map((item) => encodeKey(types, elem, item, path)).join("");
    case "struct":
      return fields.map((field) => encodeKey(types, field.type, value?.[field.name], `${path}.${field.name}`)).join("");
  }
  throw new SynodError("invalid", `${path}: unknown kind "${kind}"`);
}

// Transactions.

/**
 * Returns the key of a 32-byte seed, such as the text of an unencrypted key file.
 * @param {string | Uint8Array} seed @returns {Promise<Key>}
 */
export async function keyFromSeed(seed) {
  const pkcs8Prefix = "302e020100300506032b657004220420";
  const hex = checkedBytes(typeof seed === "string" ? seed.trim() : seed, "seed", 32);
  const secret = await crypto.subtle.importKey("pkcs8", fromHex(pkcs8Prefix + hex), "Ed25519", true, ["sign"]);
  const { kty, crv, x } = await crypto.subtle.exportKey("jwk", secret);
  const publicKey = await crypto.subtle.importKey("jwk", { kty, crv, x }, "Ed25519", true, ["verify"]);
  return {
    address: toHex(new Uint8Array(await crypto.subtle.exportKey("raw", publicKey))),
    sign: async (message) => new Uint8Array(await crypto.subtle.sign("Ed25519", secret, message)),
  };
}

/**
 * Returns all of a transaction but its signature.
 * @param {Schema} schema @param {string} sender @param {string} action @param {Args} args
 * @param {Terms & {nonce: Integer}} terms
 */
function txContent(schema, sender, action, args, terms) {
  const type = schema.actions.find(({ name }) => name === action)?.type;
  need(type, `unknown action "${action}"; the chain has ${schema.actions.map(({ name }) => name).join(", ")}`);
  const items = [
    cborInteger(BigInt(schema.version)),
    cborString(checkedBytes(sender, "sender", 32)),
    cborInteger(checkedInteger(terms.nonce, "nonce")),
    cborInteger(checkedInteger(terms.fee ?? schema.default_fee, "fee")),
    cborString(utf8(action), Major.text),
    cborString(encodeValue(schema.types, type, args, action)),
  ];
  const budget = checkedInteger(terms.budget ?? 0, "budget", "uint", 32);
  const expires = checkedInteger(terms.expires ?? 0, "expires", "int");
  if (budget || expires) {
    need(schema.rules >= 1, "a budget or an expiry needs Rules 1, and the chain has Rules 0");
    items.push(cborInteger(budget), cborInteger(expires));
  }
  return header(Major.array, items.length + 1) + items.join("");
}

/**
 * Signs without a node, and returns the transaction and its ID in hexadecimal.
 * @param {Schema} schema @param {Key} key @param {string} action @param {Args} args
 * @param {Terms & {nonce: Integer}} terms
 */
export async function signTransaction(schema, key, action, args, terms) {
  const content = txContent(schema, key.address, action, args, terms);
  const domain = utf8("synod/sign/1") + bigEndian(11, 2) + utf8("kvledger/tx") + bigEndian(1, 2);
  const message = domain + checkedBytes(schema.genesis, "genesis", 32) + bigEndian(content.length / 2, 8) + content;
  const tx = content + cborString(checkedBytes(await key.sign(fromHex(message)), "signature", 64));
  return { tx, hash: await sha256(tx) };
}

/**
 * Returns a random expiry, millennia away, which makes equal payments of two wallets differ.
 * It returns 0 if the terms have an expiry or the chain allows none.
 * @param {Schema} schema @param {Terms} terms
 */
function randomExpiry(schema, terms) {
  if (!schema.rules || checkedInteger(terms.expires ?? 0, "expires", "int")) return 0;
  return 2 ** 36 + Number(crypto.getRandomValues(new BigUint64Array(1))[0] % 2n ** 37n);
}

/**
 * Hashes arguments without a schema, so that a payment is recognised after an upgrade.
 * @param {string} action @param {Args} args
 */
function fingerprint(action, args) {
  return sha256(utf8(JSON.stringify([action, args], (_, value) => {
    if (value instanceof Uint8Array) return toHex(value);
    if (typeof value === "bigint" || typeof value === "number") return String(value);
    if (!value || typeof value !== "object" || Array.isArray(value)) return value;
    return Object.fromEntries(Object.keys(value).sort().map((name) => [name, value[name]]));
  })));
}

// The client.

/** The default journal outside a page. All clients of a process share it. @type {Map<string, string>} */
const memory = new Map();
/** @type {Journal} */
const memoryJournal = {
  getItem: (name) => memory.get(name),
  setItem: (name, value) => memory.set(name, value),
  removeItem: (name) => memory.delete(name),
};

/** For each lock in use, the end of its queue. @type {Map<string, Promise<unknown>>} */
const queues = new Map();

/**
 * Runs the tasks of one name in turn: in a browser, across all tabs. The signal ends the wait.
 * @template T @param {string} name @param {AbortSignal | undefined} signal @param {() => Promise<T>} task
 * @returns {Promise<T>}
 */
async function locked(name, signal, task) {
  if (globalThis.navigator?.locks) return navigator.locks.request(name, { signal }, task);
  signal?.throwIfAborted();
  return new Promise((resolve, reject) => {
    const abort = () => reject(signal?.reason);
    signal?.addEventListener("abort", abort);
    const turn = Promise.resolve(queues.get(name)).then(async () => {
      signal?.removeEventListener("abort", abort);
      if (!signal?.aborted) await task().then(resolve, reject);
      if (queues.get(name) === turn) queues.delete(name);
    });
    queues.set(name, turn);
  });
}

/** The HTTP routes of one node. */
class Connection {
  /** @param {string | URL} url @param {Options} options */
  constructor(url, options) {
    this.url = String(url).replace(/\/+$/, "");
    this.genesis = options.genesis;
    this.timeout = options.timeout ?? 120_000;
    this.poll = options.poll ?? 250;
    this.fetch = (options.fetch ?? fetch).bind(globalThis);
  }

  /** Gets path, or posts tx to it. @param {string} path @param {AbortSignal} [signal] @param {string} [tx] */
  async request(path, signal, tx, headers = {}) {
    signal?.throwIfAborted();
    const post = { method: "POST", body: JSON.stringify({ tx }), headers: { "Content-Type": "application/json", ...headers } };
    const attempt = new AbortController();
    const abort = () => attempt.abort();
    const timer = setTimeout(abort, Math.min(this.timeout, 30_000));
    signal?.addEventListener("abort", abort);
    let response, body;
    try {
      response = await this.fetch(this.url + path, { ...(tx ? post : {}), signal: attempt.signal });
      body = parseJSON(await response.text());
    } catch (cause) {
      signal?.throwIfAborted();
      throw new SynodError("unavailable", `${this.url}${path}: ${response ? `status ${response.status}: ` : ""}${cause}`, { cause });
    } finally {
      clearTimeout(timer);
      signal?.removeEventListener("abort", abort);
    }
    if (response.ok) return body;
    const { status } = response;
    const temporary = status >= 500 || status === 408 || status === 429;
    throw new SynodError(temporary ? "unavailable" : "refused", body?.error ?? `status ${status}`, { status });
  }

  /** Gets path, and tries again while the node is unavailable. @param {string} path @param {AbortSignal} [signal] */
  async get(path, signal) {
    const deadline = Date.now() + this.timeout;
    for (;;) {
      try {
        return await this.request(path, signal);
      } catch (/** @type {any} */ error) {
        if (error?.code !== "unavailable" || Date.now() >= deadline) throw error;
      }
      await this.pause();
    }
  }

  pause() {
    return new Promise((resolve) => setTimeout(resolve, this.poll));
  }

  /** Checks an answer of /ledger. The first one fixes the chain. @param {Schema} schema */
  checkSchema(schema) {
    need(schema.actions, `${this.url} serves no schema; want a kvledger chain on Synod v0.4.0 or later`);
    this.genesis ??= schema.genesis;
    need(schema.genesis === this.genesis, `the node has genesis ${schema.genesis}, want ${this.genesis}`);
    return schema;
  }

  /** @param {AbortSignal} [signal] */
  async schema(signal) {
    return this.checkSchema(await this.get("/ledger", signal));
  }

  /** Returns the next final blocks, if any. @param {number} from @param {AbortSignal} [signal] */
  async finalBlocks(from, signal) {
    const page = await this.get(`/chain?from=${from}&limit=100`, signal);
    if (page.oldest > from) throw new SynodError("gap", `block ${from} is pruned; the node's oldest is ${page.oldest}`);
    const blocks = /** @type {Block[]} */ (page.blocks ?? []).filter((block) => block.height <= page.final);
    for (const [i, block] of blocks.entries()) {
      if (block.height !== from + i) throw new SynodError("gap", `got block ${block.height}, want ${from + i}`);
      block.events ??= [];
      block.transfers ??= [];
      for (const transfer of block.transfers) {
        if (!transfer.tx_receipt) throw new SynodError("gap", `block ${block.height} lacks the receipt of ${transfer.hash}`);
        for (const [name, value] of Object.entries(transfer)) {
          if (typeof value === "number") transfer[name] = BigInt(value);
        }
      }
    }
    return blocks;
  }
}

/**
 * One call of send. A payment keeps its nonce until a final block has spent it or passed its expiry. Each
 * signed form is journalled before it leaves, so at most one of them runs. For each account the
 * journal has its payments, the "floor" below which nonces are spent, and a mark for each open hash.
 */
class Payment {
  /** What the journal holds of the payment. */
  entry = {
    fingerprint: "",
    nonce: 0,
    searchFrom: 1, // No earlier block has spent the nonce.
    randomExpiry: 0,
    lastExpiry: 0, // No form can run after this Unix time.
    tx: "", // This is the newest signed form.
    hashes: /** @type {string[]} */ ([]),
    outcome: /** @type {Outcome | undefined} */ (undefined),
  };
  mayRun = true; // Until the journal is read, an earlier call may have sent it.
  lastAnswer = "none";

  /**
   * @param {Connection} node @param {Journal} journal @param {Key} key @param {string} action
   * @param {Args} args @param {SendOptions} terms @param {AbortSignal} signal
   */
  constructor(node, journal, key, action, args, terms, signal) {
    this.node = node;
    this.journal = journal;
    this.key = key;
    this.action = action;
    this.args = structuredClone(args);
    this.terms = terms;
    this.signal = signal;
    this.sender = checkedBytes(key.address, "sender", 32);
    this.account = `synod/${node.genesis}/${this.sender}`;
    this.name = "";
  }

  async run() {
    const { id } = this.terms;
    this.entry.fingerprint = await fingerprint(this.action, this.args);
    this.name = id ? `${this.account}/id/${id}` : `${this.account}/open/${this.entry.fingerprint}`;
    try {
      return await locked(this.name, this.signal, () => this.complete());
    } catch (/** @type {any} */ cause) {
      if (!this.mayRun) throw cause;
      throw new SynodError("pending", `the payment may still run, so repeat the call: ${cause?.message} ` +
        `(the node's last answer: ${this.lastAnswer})`, { cause });
    }
  }

  async complete() {
    const stored = JSON.parse(await this.journal.getItem(this.name) ?? "null");
    this.mayRun = stored?.fingerprint === this.entry.fingerprint;
    need(!stored || this.mayRun, `the id "${this.terms.id}" belongs to another payment`);
    this.entry = stored ?? this.entry;
    if (this.entry.outcome) return this.entry.outcome;
    for (let resumed = this.mayRun; ; resumed = false) {
      if (!resumed) await locked(this.account, this.signal, () => this.begin());
      const outcome = await this.waitForNonce(resumed);
      await locked(`${this.account}/floor`, undefined, async () => {
        await this.journal.setItem(`${this.account}/floor`, String(Math.max(await this.floor(), this.entry.nonce + 1)));
      });
      const ours = this.entry.hashes.includes(outcome.hash);
      await this.close(ours ? outcome : undefined);
      if (ours) return outcome;
    }
  }

  async floor() {
    return Number(await this.journal.getItem(`${this.account}/floor`) ?? 0);
  }

  /** Ends the use of a nonce. Only a payment with an id leaves a record. @param {Outcome} [outcome] */
  async close(outcome) {
    for (const hash of this.entry.hashes) await this.journal.removeItem(`${this.account}/hash/${hash}`);
    if (outcome && this.terms.id) {
      await this.journal.setItem(this.name, JSON.stringify({ fingerprint: this.entry.fingerprint, outcome }));
    } else {
      await this.journal.removeItem(this.name);
    }
    this.entry.hashes = [];
    this.entry.tx = "";
    this.entry.lastExpiry = 0;
    this.mayRun = false;
  }

  /** Takes a nonce and makes the first attempt, the only one whose refusal proves anything. */
  async begin() {
    const schema = await this.node.schema(this.signal);
    const account = await this.node.get(`/account/${this.sender}`, this.signal);
    this.entry.nonce = Math.max(account.next_nonce ?? 0, await this.floor());
    this.entry.searchFrom = (account.final ?? 0) + 1;
    this.entry.randomExpiry = randomExpiry(schema, this.terms);
    while (!await this.sign(schema)) this.entry.nonce++;
    const unique = this.entry.randomExpiry !== 0;
    const error = await this.post(this.entry.tx, unique ? {} : { "If-None-Match": "*" });
    if (!error) return;
    if (error.status === 412 || error.message.startsWith("included")) {
      if (!unique) throw new Error("a proxy or another wallet has sent the same bytes, which run once");
      return;
    }
    // These refusals can also answer a request that a proxy has repeated.
    if (/^(kvledger: wrong|mempool: replacement)/.test(error.message)) return;
    if (error.status === 400 || error.status === 413) await this.close();
    if (error.code === "refused") throw error;
  }

  /**
   * Signs and journals the payment if its version or terms are new. It returns false if the result
   * may belong to an equal payment. The caller holds the account's lock.
   * @param {Schema} schema
   */
  async sign(schema) {
    const { entry } = this;
    const expires = checkedInteger(this.terms.expires ?? 0, "expires", "int") || entry.randomExpiry;
    const terms = { ...this.terms, nonce: entry.nonce, expires };
    if (entry.tx.startsWith(txContent(schema, this.sender, this.action, this.args, terms))) return true;
    const { tx, hash } = await signTransaction(schema, this.key, this.action, this.args, terms);
    const owner = await this.journal.getItem(`${this.account}/hash/${hash}`);
    if (owner && owner !== this.name && (await this.journal.getItem(owner))?.includes(hash)) {
      await this.post(tx); // The node may lack it, and later nonces would wait for it.
      return false;
    }
    if (entry.nonce < await this.floor()) return false;
    entry.tx = tx;
    entry.lastExpiry = Math.max(entry.lastExpiry, Number(expires) || Number.MAX_SAFE_INTEGER);
    entry.hashes = [...entry.hashes.filter((other) => other !== hash), hash];
    await this.journal.setItem(`${this.account}/hash/${hash}`, this.name);
    await this.journal.setItem(this.name, JSON.stringify(entry));
    this.mayRun = true;
    return true;
  }

  /** Submits tx once, and returns the error if there is one. @param {string} tx */
  async post(tx, headers = {}) {
    try {
      await this.node.request("/tx", this.signal, tx, headers);
      this.lastAnswer = "accepted";
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      this.lastAnswer = error.message;
      return error;
    }
  }

  /**
   * Returns the final transaction that has spent the nonce, which may be that of another payment.
   * @param {boolean} resend Whether to offer the terms of this call even if an earlier form is pending.
   * @returns {Promise<Outcome>}
   */
  async waitForNonce(resend) {
    for (; ; await this.node.pause()) {
      const hash = this.entry.hashes[this.entry.hashes.length - 1];
      const status = await this.node.get(`/tx/${hash}`, this.signal).catch((error) => {
        if (error?.status !== 404) throw error;
        return { hash, stage: "unknown" };
      });
      const { stage, final, block, receipt } = status;
      this.terms.onStatus?.(status);
      if (final && receipt) return { hash, height: block.height, receipt };
      if (!resend && !final && ["queued", "pending", "included"].includes(stage)) continue;
      resend = false;
      try {
        const schema = await this.node.schema(this.signal);
        await locked(this.account, this.signal, () => this.sign(schema));
      } catch (error) {
        // The arguments may not suit a new version, although an earlier form has run.
        const outcome = await this.search();
        if (outcome) return outcome;
        throw error;
      }
      const refusal = await this.post(this.entry.tx);
      const outcome = refusal && await this.search();
      if (outcome) return outcome;
    }
  }

  /** Looks for the nonce in the blocks that are final now. */
  async search() {
    for (;;) {
      const blocks = await this.node.finalBlocks(this.entry.searchFrom, this.signal);
      if (blocks.length === 0) return undefined;
      for (const { height, time, transfers } of blocks) {
        const tx = transfers.find(({ from, nonce }) => from === this.sender && nonce === BigInt(this.entry.nonce));
        if (tx) return { hash: tx.hash, height, receipt: tx.tx_receipt };
        if (Math.floor(Date.parse(time) / 1000) > this.entry.lastExpiry) {
          await this.close();
          throw new SynodError("refused", `the payment has expired before block ${height}, and has not run`);
        }
        this.entry.searchFrom = height + 1;
      }
    }
  }
}

/** @typedef {Awaited<ReturnType<typeof connect>>} Client */

/**
 * Returns a client of the node at url, on either of its ports. It fails at once if the node is down.
 * @param {string | URL} url @param {Options} options
 */
export async function connect(url, options = {}) {
  const node = new Connection(url, options);
  node.checkSchema(await node.request("/ledger"));
  return {
    /** Returns the schema of the version in force. */
    schema: () => node.schema(),

    /**
     * Sends an action and waits until it is final. All calls with one key and id are one payment.
     * Without an id, a call continues an equal one that has ended as "pending" or was interrupted.
     * @param {Key} key @param {string} action @param {Args} args
     * @param {SendOptions} terms @returns {Promise<Outcome>}
     */
    async send(key, action, args, terms = {}) {
      need(terms.id === undefined || (typeof terms.id === "string" && terms.id), "id: want text that is not empty");
      const journal = options.journal ?? (globalThis.document ? localStorage : memoryJournal);
      const signal = terms.signal ?? AbortSignal.timeout(node.timeout);
      const outcome = await new Payment(node, journal, key, action, args, { ...terms }, signal).run();
      const { failure, reason = "" } = outcome.receipt;
      if (failure) throw new SynodError("failed", `failed in block ${outcome.height}: ${failure}: ${reason}`, { outcome });
      return outcome;
    },

    /**
     * Runs an action on the newest state without signing or sending it. A failure is in the receipt.
     * @param {{address: string}} key @param {string} action @param {Args} args @param {Terms} terms
     * @returns {Promise<{height: number, receipt: Receipt, work: number, space: number}>}
     */
    async simulate(key, action, args, terms = {}) {
      const schema = await node.schema();
      const account = await node.get(`/account/${checkedBytes(key.address, "sender", 32)}`);
      const expires = randomExpiry(schema, terms) || terms.expires;
      const content = txContent(schema, key.address, action, args, { ...terms, expires, nonce: account.next_nonce ?? 0 });
      return node.request("/simulate", undefined, content + cborString(""));
    },

    /** Returns a balance in the newest state, which may not be final. @param {string} address */
    async balance(address) {
      const account = await node.get(`/account/${checkedBytes(address, "address", 32)}`);
      return BigInt(account.balance ?? 0);
    },

    /**
     * Returns a table's entry in the newest state, or undefined. Without a key, table is any query
     * of the formats page, and the result is its JSON.
     * @param {string} table @param {unknown} [key] @returns {Promise<any>}
     */
    async query(table, key) {
      /** @param {string} query */
      const ask = (query) => node.get(`/query/${encodeURIComponent(query)}`).then(({ value }) => parseJSON(value), (error) => {
        if (error.status !== 404 || !error.message.includes("has no value")) throw error;
      });
      if (arguments.length === 1) return ask(table);
      const { types, table_types: tables = [] } = await node.schema();
      const type = tables.find(({ name }) => name === table);
      need(type, `unknown table "${table}"; the chain has ${tables.map(({ name }) => name).join(", ")}`);
      const hex = await ask(`${table}@hex@/${encodeKey(types, type.key, key)}`);
      return hex === undefined ? undefined : decodeValue(types, type.value, hex);
    },

    /**
     * Yields each final block from a height on, and waits for more. It throws rather than skip one.
     * @param {number} from @param {{prev?: string, signal?: AbortSignal}} options prev is the hash of the block before.
     * @returns {AsyncGenerator<Block, void>}
     */
    async *blocks(from = 1, { prev = from === 1 ? node.genesis : undefined, signal } = {}) {
      need(Number.isSafeInteger(from) && from >= 1, `from is ${from}; want a number of at least 1`);
      for (;;) {
        const blocks = await node.finalBlocks(from, signal);
        for (const block of blocks) {
          signal?.throwIfAborted();
          if (prev && block.prev !== prev) throw new SynodError("gap", `block ${from} follows ${block.prev}, want ${prev}`);
          prev = block.hash;
          from++;
          yield block;
        }
        if (blocks.length === 0) await node.pause();
      }
    },
  };
}
