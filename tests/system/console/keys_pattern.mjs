// keys_pattern.mjs - search patterns; needs no browser.
import assert from "node:assert/strict";
import { matcher, toPattern } from "../../../node/console/keys/pattern.js";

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
