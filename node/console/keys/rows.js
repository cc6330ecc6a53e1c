// Draws the rows of the key tree, and maps the arrow keys to them.

import { h } from "../dom.js";
import { bytes, capital, compact, duration } from "../format.js";
import { toEscaped } from "./bytes.js";
import { isLoading, lacksFolders } from "./tree.js";
import { typeBadge } from "./types.js";

/** @typedef {import("./tree.js").Row} Row */

export const NAME_BYTES = 400;
const INDENT_MAX = 8;

/** @param {string} size @param {string} ttl */
const columns = (size, ttl) => [
  h("span", { class: "key-size" }, size), h("span", { class: "key-ttl" }, ttl),
];

export const heading = () =>
  h("div", { class: "key-row head", "data-key": "head", "aria-hidden": "true" },
    h("span", { class: "key-label" }, "Key"),
    h("span", { class: "key-type" }, "Type"), columns("Size", "TTL"));

/** @param {import("./keyspace.js").Entry} entry */
function sizeOf({ size, length }) {
  if (length !== undefined)
    return `${compact(length)} ${length === 1 ? "item" : "items"}`;
  return size === undefined ? "" : bytes(size);
}

/** @param {import("./tree.js").Level} level */
function endOf(level) {
  if (level.error) return `Try again: ${capital(level.error)}`;
  if (level.cursor === null) return "No keys";
  if (isLoading(level)) return "Loading…";
  if (lacksFolders(level)) return "Show more, and search for more folders";
  return level.wanted ? "Show more" : "Stopped. Continue the search";
}

/** @param {Row} row */
export function cells({ level, entry }) {
  const indent = Array.from({ length: Math.min(level.depth, INDENT_MAX) },
    () => h("i"));
  if (!entry)
    return [indent, h("span", { class: "key-label end" }, endOf(level))];
  const { key, type, expiresAt } = entry;
  const name = level.depth && key.slice(level.prefix.length) || key;
  return [
    indent,
    h("code", { class: "key-label" }, toEscaped(name, NAME_BYTES)),
    type && typeBadge(type),
    type && columns(sizeOf(entry),
      expiresAt ? duration(Math.max(expiresAt - Date.now(), 0)) : "–"),
  ];
}

/**
 * Handles a key on a row, as in the tree view pattern of WAI-ARIA.
 * @param {KeyboardEvent} event @param {Row[]} rows @param {number} index
 */
export function navigate(event, rows, index) {
  if (event.altKey || event.ctrlKey || event.metaKey) return;
  const row = /** @type {HTMLElement} */ (event.currentTarget);
  const open = row.ariaExpanded === "true";
  const toggle = row.ariaExpanded && (open ? "ArrowLeft" : "ArrowRight");
  const target = {
    ArrowDown: index + 1,
    ArrowUp: index - 1,
    ArrowRight: open ? index + 1 : index,
    ArrowLeft: rows.findLastIndex(
      ({ level }, i) => i < index && level.depth < rows[index].level.depth),
    Home: 0,
    End: rows.length - 1,
  }[event.key];
  if (["Enter", " ", toggle].includes(event.key)) row.click();
  else if (target === undefined) return;
  else row.parentElement?.querySelectorAll("div")[target]?.focus();
  event.preventDefault();
}
