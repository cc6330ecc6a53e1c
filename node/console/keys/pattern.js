// Search patterns, in the glob syntax of proto/base/glob.h.

import { fromEscaped, fromText } from "./bytes.js";

/** @typedef {import("./bytes.js").Bytes} Bytes */

/** One item of a pattern: a set, an escaped byte or any other byte. */
const ITEM = /\[(?:\\.|[^\]\\])*\]|\\?./gs;

/**
 * Converts typed text to a pattern. Text without wildcards matches anywhere,
 * and an unclosed [ is literal, so every text is valid.
 * @param {string} text @returns {Bytes}
 */
export function toPattern(text) {
  const bytes = fromText(text).replace(/\\(?:(x[\da-fA-F]{2}|[nrt])|.)/gs,
    (escape, known) => known ? `\\${fromEscaped(escape)}` : escape);
  const items = Array.from(bytes.match(ITEM) ?? [],
    (item) => item === "[" || item === "\\" ? `\\${item}` : item);
  const wild = items.some((item) => "*?[".includes(item[0]));
  return wild || !text ? items.join("") : `*${items.join("")}*`;
}

/** @param {Bytes} byte */
const literal = (byte) =>
  `\\x${byte.charCodeAt(0).toString(16).padStart(2, "0")}`;

/** Translates any item but * to a regular expression. @param {Bytes} item */
function translate(item) {
  if (item === "?") return "[^]";
  if (item[0] !== "[") return literal(item.slice(-1));
  const start = item[1] === "^" ? "[^" : "[";
  const ranges = item.slice(start.length, -1).replace(/\\?(.)(?:-\\?(.))?/gs,
    (_, from, to = from) => [from, to].sort().map(literal).join("-"));
  return `${start}${ranges}]`;
}

/**
 * Compiles a result of toPattern(). The parts between stars are searched one
 * after another, because a single regular expression could backtrack for hours.
 * @param {Bytes} pattern @returns {(bytes: Bytes) => boolean}
 */
export function matcher(pattern) {
  const source =
    pattern.replace(ITEM, (item) => item === "*" ? item : translate(item));
  const parts = `^${source}$`.split("*").map((part) => new RegExp(part, "g"));
  return (bytes) => {
    let position = 0;
    return parts.every((part) => {
      part.lastIndex = position;
      const found = part.test(bytes);
      position = part.lastIndex;
      return found;
    });
  };
}
