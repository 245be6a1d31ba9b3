// Prints the names that the JavaScript client in a directory exports: its values with their kinds, and
// its declarations for TypeScript with their members, such as connect.send.
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";

const dir = process.argv[2];
const manifest = JSON.parse(readFileSync(join(dir, "package.json"), "utf8"));
console.log(manifest.name);
for (const [name, value] of Object.entries(await import(join(dir, manifest.exports.default)))) {
  console.log(`${name}:${typeof value}`);
}

const index = join(dir, manifest.exports.types);
for (const [, list, file] of readFileSync(index, "utf8").matchAll(/^export (.+) from "(.+)\.js"/gm)) {
  const text = readFileSync(join(dirname(index), `${file}.d.ts`), "utf8");
  for (const [, name, body] of text.matchAll(/^export (?:declare )?\w+ (\w+).*((?:\n[ }].*)*)/gm)) {
    if (list !== "*" && !list.split(/\W+/).includes(name)) continue;
    console.log(name);
    for (const [, member] of body.matchAll(/^ +(\w+)\??[:(]/gm)) console.log(`${name}.${member}`);
  }
}
