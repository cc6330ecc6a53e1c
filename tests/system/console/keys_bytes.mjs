// keys_bytes.mjs - the notations for bytes; needs no browser.
import assert from "node:assert/strict";
import {
  fromEscaped, fromHex, fromText, splitCommand, toEscaped, toHex,
} from "../../../node/console/keys/bytes.js";

const tails = ["", " ", "\\", "n", "x41", "\x80", "\xbb\xbf", "\x9f\x98\x80"];
for (let byte = 0; byte < 256; byte++)
  for (const tail of tails) {
    const bytes = String.fromCharCode(byte) + tail;
    const escaped = toEscaped(bytes);
    assert.doesNotMatch(escaped, /\p{C}|^\s|\s$/u);
    assert.equal(fromEscaped(escaped), bytes);
    assert.equal(fromHex(toHex(bytes)), bytes);
    assert.deepEqual(
      splitCommand(`"${escaped.replaceAll('"', '\\"')}"`), [bytes]);
  }

assert.equal(toEscaped(fromText("né 日本\r\n")), "né 日本\\r\\n");
for (const bad of ["\\", "\\q", "\\x4"])
  assert.throws(() => fromEscaped(bad), /Unknown escape/);
for (const bad of ["0", "0 0", "0x41", "gg"])
  assert.throws(() => fromHex(bad), /two digits/);

assert.deepEqual(
  splitCommand(String.raw` a\n  "" 'it\'s \n' k"\x41\q\"" à `),
  ["a\\n", "", "it's \\n", 'kAq"', "\xc3\xa0"]);
for (const bad of ['"a', "'a", '"a"b', "'a\\'", '"a\\"'])
  assert.throws(() => splitCommand(bad), /quote/);
