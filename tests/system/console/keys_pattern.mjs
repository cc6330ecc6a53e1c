// keys_pattern.mjs - search patterns; needs no browser.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";

// Node.js 18 would load a .js file as CommonJS, but not a data URL.
function dataUrl(name) {
  const file = new URL(`../../../node/console/keys/${name}`, import.meta.url);
  const source = readFileSync(file, "utf8").replace(/\.\/\w+\.js/g, dataUrl);
  return `data:text/javascript,${encodeURIComponent(source)}`;
}
const { matcher, toPattern } = await import(dataUrl("pattern.js"));

for (const [text, matching, other] of [
  ["a.c", "xa.cx", "abc"],
  ["a*", "a\n", "ba"],
  ["*a", "aba", "a\n"],
  ["ab*ba", "abba", "aba"],
  ["a?", "a\n", "abc"],
  ["[c-a]", "b", "d"],
  ["[^a-]", "b", "-"],
  ["[\\]*]", "]", "a"],
  ["a[", "xa[x", "a"],
  ["a\\", "a\\b", "a*"],
  ["\\*", "a*b", "ab"],
  ["\\x2a\\xff\\n", "*\xff\n", "\xff\n"],
  ["\\\\n", "\\n", "\\\n"],
  ["é", "caf\xc3\xa9", "caf\xe9"],
  [`${"*a".repeat(30)}b`, `${"a".repeat(30)}b`, "a".repeat(1e5)],
]) {
  const matches = matcher(toPattern(text));
  assert.deepEqual([matching, other].map(matches), [true, false], text);
}
