// The controls that choose which keys are listed, and how they are grouped.

import { h, patch } from "../dom.js";
import { field, segmented, select } from "../widgets.js";
import { fromEscaped } from "./bytes.js";
import { searchInput } from "./forms.js";
import { toPattern } from "./pattern.js";
import { TYPE_NAMES } from "./types.js";

/**
 * The values as typed, which are also parameters of the URL. An empty one
 * selects the default.
 * @typedef {Record<"prefix" | "pattern" | "type" | "delimiter" | "view",
 *   string>} Filters
 */

const DELIMITER = ":";

/** @param {URLSearchParams} params @returns {Filters} */
export function readFilters(params) {
  const { prefix = "", pattern = "", type, delimiter = "", view } =
    Object.fromEntries(params);
  return {
    prefix,
    pattern,
    type: Object.hasOwn(TYPE_NAMES, type) ? type : "",
    delimiter,
    view: view === "flat" ? view : "",
  };
}

/**
 * Throws if a value has an invalid escape.
 * @param {Filters} filters @returns {import("./keyspace.js").Filter}
 */
export const toFilter = ({ prefix, pattern, type, delimiter, view }) => ({
  prefix: fromEscaped(prefix),
  match: toPattern(pattern),
  type,
  delimiter: view === "flat" ? "" : fromEscaped(delimiter) || DELIMITER,
});

/** @param {Filters} filters Updated in place. @param {() => void} changed */
export function filterControls(filters, changed) {
  const element = h("div", { class: "key-filters" });

  /** @param {keyof Filters} name @returns {(value: string) => void} */
  const set = (name) => (value) => {
    filters[name] = value;
    draw();
    changed();
  };

  /** @param {keyof Filters} name @param {string} placeholder */
  const input = (name, placeholder, disabled = false) => searchInput(
    { name, placeholder, disabled, value: filters[name] }, set(name));

  const draw = () => patch(element,
    field("Prefix", input("prefix", "All keys")),
    field("Pattern", input("pattern", "Text, or user:*:cart")),
    select("Type", [["", "All types"], ...Object.entries(TYPE_NAMES)],
      filters.type, set("type")),
    field("Delimiter", input("delimiter", DELIMITER, filters.view === "flat")),
    segmented("Layout", { "": "Tree", flat: "Flat" }, filters.view,
      set("view")));

  draw();
  return element;
}
