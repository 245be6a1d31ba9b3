// The wallet beside this file, in JavaScript. Its first argument is the directory of the client.
import { existsSync, readFileSync, writeFileSync } from "node:fs";

const [dir, url, keyFile, file, id, payee] = process.argv.slice(2);
const { connect, keyFromSeed } = await import(`${dir}/synod.js`);

const items = existsSync(file) ? JSON.parse(readFileSync(file, "utf8")) : {};
function setItem(name, value) {
  items[name] = value;
  writeFileSync(file, JSON.stringify(items));
}
const journal = { getItem: (name) => items[name], setItem, removeItem: (name) => setItem(name, undefined) };

const client = await connect(url, { journal });
const key = await keyFromSeed(readFileSync(keyFile, "utf8"));
const { hash, height } = await client.send(key, "send", { To: payee, Amount: 1n }, { id });
console.log(hash, height);
