// A journal for Node that outlasts its process.

/** @import { Journal } from "./types.js" */
import { sha256, utf8 } from "./bytes.js";
import { SynodError, need } from "./errors.js";

/** Loads a part of Node on first use, and in a way that a page's bundler leaves alone. @param {string} name */
const builtin = (name) => import(/* webpackIgnore: true */ /* @vite-ignore */ name);

/** Makes the names in a directory durable. @param {string} directory */
async function syncDirectory(directory) {
  const { open } = await builtin("node:fs/promises");
  const { platform } = await builtin("node:process");
  if (platform === "win32") return; // Windows cannot sync a directory.
  const handle = await open(directory);
  await handle.sync().finally(() => handle.close());
}

/** Creates a directory and its parents, durably. @param {string} directory */
async function makeDirectory(directory) {
  const { mkdir } = await builtin("node:fs/promises");
  const { dirname, resolve } = await builtin("node:path");
  const first = await mkdir(resolve(directory), { recursive: true, mode: 0o700 });
  for (let made = resolve(directory); first && made.length >= first.length; made = dirname(made)) await syncDirectory(dirname(made));
}

/**
 * Is like rename, but replaces no file. Otherwise two processes could each record and send a payment with one id.
 * @param {string} draft @param {string} file
 */
async function create(draft, file) {
  const { link, rm } = await builtin("node:fs/promises");
  try {
    await link(draft, file);
  } catch (/** @type {any} */ error) {
    throw error.code === "EEXIST" ? new SynodError("pending", "another process has begun the payment with this id, so repeat the call") : error;
  } finally {
    await rm(draft);
  }
}

/**
 * Returns a journal with a file for each item, in a directory that it creates. A crash leaves an item's old or
 * new value. One process at a time may use it. If two begin a payment with one id, the second fails.
 * @param {string} directory @returns {Journal}
 */
export function fileJournal(directory) {
  need(typeof directory === "string" && directory, "fileJournal: want the path of a directory");
  /** Any text is a valid name, on any file system. @param {string} name */
  const fileOf = async (name) => `${directory}/${await sha256(utf8(JSON.stringify(name)))}`;
  /** The ids that had no file when they were last read. @type {Set<string>} */
  const unused = new Set();
  return {
    async getItem(name) {
      const { readFile } = await builtin("node:fs/promises");
      unused.delete(name);
      try {
        return await readFile(await fileOf(name), "utf8");
      } catch (/** @type {any} */ error) {
        if (error.code !== "ENOENT") throw error;
        if (name.includes("/id/")) unused.add(name);
        return null;
      }
    },

    async setItem(name, value) {
      const { open, rename } = await builtin("node:fs/promises");
      const { pid } = await builtin("node:process");
      const file = await fileOf(name);
      const draft = `${file}.${pid}.new`;
      await makeDirectory(directory);
      const handle = await open(draft, "w", 0o600);
      await handle.writeFile(value).then(() => handle.sync()).finally(() => handle.close());
      await (unused.delete(name) ? create(draft, file) : rename(draft, file));
      await syncDirectory(directory);
    },

    async removeItem(name) {
      const { rm } = await builtin("node:fs/promises");
      await makeDirectory(directory);
      await rm(await fileOf(name), { force: true });
      await syncDirectory(directory);
    },
  };
}
