// Shows a value as text, JSON or a hex dump.

import { urlOf } from "../api.js";
import { h, patch } from "../dom.js";
import * as format from "../format.js";
import { segmented, spread } from "../widgets.js";
import { toArray, toEscaped, toHex, toText } from "./bytes.js";
import { button } from "./forms.js";

/** @typedef {import("./bytes.js").Bytes} Bytes */

/** Larger values are shown in part, and cannot be edited. */
export const VALUE_MAX = 128 << 10;
const DEPTH_MAX = 20;
let views = 0;

/** @param {string} text */
function isJson(text) {
  try {
    return JSON.parse(text) instanceof Object;
  } catch {
    return false;
  }
}

/**
 * Indents and colors JSON token by token, because parsing would round large
 * numbers and reorder names.
 * @param {string} text
 */
function prettyJson(text) {
  const tokens =
    text.match(/"(?:\\.|[^"\\])*"|[[{]\s*[\]}]|[\w.+-]+|\S/g) ?? [];
  const out = new DocumentFragment();
  let depth = 0;
  /** @param {number} level */
  const line = (level) => `\n${"  ".repeat(Math.min(level, DEPTH_MAX))}`;
  tokens.forEach((token, i) => {
    if (token === "{" || token === "[") out.append(token + line(++depth));
    else if (token === "}" || token === "]") out.append(line(--depth) + token);
    else if (token === ",") out.append(token + line(depth));
    else if (token === ":") out.append(": ");
    else {
      const kind = token[0] === '"' ? "json-string" : "json-literal";
      out.append(h("span",
        { class: tokens[i + 1] === ":" ? "json-name" : kind }, token));
    }
  });
  return out;
}

/** @param {Bytes} bytes */
const hexDump = (bytes) => bytes.replace(/.{1,16}/gs, (row, offset) =>
  `${offset.toString(16).padStart(5, "0")}  ${toHex(row).padEnd(47)}  ` +
  `${row.replace(/[^ -~]/g, ".")}\n`);

/** @param {Bytes} bytes @param {string} url The whole value's URL, or "". */
function download(bytes, url) {
  const href = url ? urlOf(url) : URL.createObjectURL(
    new Blob([toArray(bytes)], { type: "application/octet-stream" }));
  h("a", { href, download: "value.bin" }).click();
  if (!url) URL.revokeObjectURL(href);
}

/**
 * @param {Bytes} value The whole value, or a prefix of the `size` bytes that
 * `url` serves.
 */
export function valueView(value, size = value.length, url = "") {
  const bytes = value.slice(0, VALUE_MAX);
  const partial = size > bytes.length;
  const text = /[^\t\n\r -~\x80-\xff]/.test(bytes) ? null
    : toText(bytes, partial);
  const json = text && isJson(text) ? text : null;
  const names = { text: "Text", ...(json && { json: "JSON" }), hex: "Hex" };
  // The unique key makes patch() insert this element instead of reusing one.
  const element = h("div", { class: "stack tight", "data-key": ++views });

  /** @param {string} view */
  function show(view) {
    patch(element,
      spread(segmented("View", names, view, show),
        button("Download", () => download(value, url))),
      partial && h("p", { class: "notice info" },
        `Showing the first ${format.bytes(bytes.length)} of ` +
        `${format.bytes(size)}. The value is too large to edit here.`),
      h("pre", { class: `value ${view}`, tabindex: 0, "data-key": view },
        view === "text" && (text ?? toEscaped(bytes)),
        view === "json" && json && prettyJson(json),
        view === "hex" && hexDump(bytes)));
  }

  show(text === null ? "hex" : json ? "json" : "text");
  return element;
}
