// The content of a key that holds a collection: one page of its elements.

import { h } from "../dom.js";
import { capital, count } from "../format.js";
import {
  empty, failure, inline, muted, segmented, spread, table,
} from "../widgets.js";
import { toEscaped } from "./bytes.js";
import { PAGE_ROWS, readPage } from "./elements.js";
import { button, dialog, inputFor, searchInput } from "./forms.js";
import { pager } from "./paging.js";
import { CONFLICT } from "./string.js";
import { COLLECTIONS, ifPresent, pairs } from "./types.js";
import { VALUE_MAX, valueView } from "./value.js";

/** @typedef {import("./detail.js").OpenKey} OpenKey */
/** @typedef {import("./types.js").Collection} Collection */
/** @typedef {import("./types.js").Row} Row */
/** @typedef {import("./elements.js").Page} Page */

const CELL_BYTES = 160;
const CELL_FIELDS = 6;

/** @param {string} bytes */
const preview = (bytes) => toEscaped(bytes, CELL_BYTES) || muted("(empty)");

/** @param {unknown[]} all @param {number} shown */
const omitted = (all, shown) =>
  all.length > shown && muted(`and ${count(all.length - shown)} more`);

/** @param {OpenKey} open @param {Collection} type */
function addRow({ keyspace, key, change }, type) {
  const inputs = type.inputs.map((label) => inputFor(label));
  return change(`Add ${type.noun}`, inputs.map((input) => input.element), {
    verb: "Add",
    async submit() {
      const values = inputs.map((input) => input.read());
      const added = await keyspace.run(ifPresent(type.add(key, values)));
      if (added === null) throw new Error("This key no longer exists.");
      if (!added) throw new Error(`This ${type.noun} already exists.`);
    },
  });
}

/** @param {Collection} type @param {Row} row */
function viewRow(type, row) {
  const parts = type === COLLECTIONS.stream ? pairs(row.slice(1))
    : row.map((bytes, i) => [type.columns[i], bytes]);
  return dialog(capital(type.noun), [
    parts.slice(0, PAGE_ROWS).map(([label, bytes]) =>
      h("div", { class: "stack tight" }, h("h3", {}, preview(label)),
        /^[\w.:+-]{1,40}$/.test(bytes) ? h("code", {}, bytes)
          : valueView(bytes))),
    omitted(parts, PAGE_ROWS),
  ]);
}

/** @param {OpenKey} open @param {Collection} type @param {Row} row */
function rowActions({ keyspace, key, change }, type, row) {
  const { edit, noun, columns } = type;
  const last = row.length - 1;
  const name = () =>
    h("p", {}, muted(`${columns[0]} `), h("code", {}, preview(row[0])));

  /** @param {import("./keyspace.js").Command} command */
  async function write(command) {
    if (!await keyspace.run(command)) throw new Error(CONFLICT);
  }

  return [
    button("View", () => viewRow(type, row)),
    keyspace.mayWrite(key) && [
      edit && row[last].length <= VALUE_MAX && button("Edit", () => {
        const input = inputFor(columns[last], row[last]);
        const submit = () =>
          input.read() === row[last] || write(edit(key, row, input.read()));
        return change(`Edit ${noun}`, [last > 0 && name(), input.element],
          { verb: "Save", submit });
      }),
      button("Remove", () => change(`Remove this ${noun}?`, name(), {
        verb: "Remove",
        danger: true,
        submit: () => write(type.remove(key, row)),
      }), { class: "small danger" }),
    ],
  ];
}

/** @param {Collection} type @param {Row} row @param {number} column */
function cell(type, row, column) {
  if (type !== COLLECTIONS.stream || !column) return preview(row[column]);
  const fields = pairs(row.slice(1));
  return [
    fields.slice(0, CELL_FIELDS).map(([name, value]) =>
      h("div", {}, muted(preview(name)), " ", preview(value))),
    omitted(fields, CELL_FIELDS),
  ];
}

/** @param {OpenKey} open */
async function consumerGroups({ keyspace, key }) {
  const groups = Array.from(await keyspace.run(["XINFO", "GROUPS", key]),
    (flat) => Object.fromEntries(pairs(flat)));
  return groups.length > 0 && h("div", {},
    table("Consumer groups", groups.slice(0, PAGE_ROWS), (g) => g.name, [
      ["Consumer group", (g) => h("code", {}, preview(g.name))],
      ["Consumers", (g) => count(g.consumers), "num"],
      ["Pending", (g) => count(g.pending), "num"],
      ["Lag", (g) => g.lag === null ? "unknown" : count(g.lag), "num"],
    ]), omitted(groups, PAGE_ROWS));
}

/** @param {OpenKey} open @param {Collection} type */
function controls({ view, go }, { searches, orders }) {
  const label = `Search ${searches}`;
  return h("div", { class: "inline element-search", "data-key": "controls" },
    searchInput({ "aria-label": label, placeholder: label, value: view.search },
      (search) => go({ search })),
    orders && segmented("Order", orders, view.reversed ? "reversed" : "usual",
      (order) => go({ reversed: order === "reversed" })));
}

/** @param {OpenKey} open @param {Collection} type @param {Row[]} rows */
function elementTable(open, type, rows) {
  /** @type {[string, (row: Row) => import("../dom.js").Child, string][]} */
  const columns = type.columns.map((title, i) =>
    [title, (row) => cell(type, row, i), `cell-${title.toLowerCase()}`]);
  if (rows[0].rank)
    columns.unshift(["Rank", (row) => count(row.rank ?? 0), "cell-index"]);
  columns.push(["Actions", (row) => rowActions(open, type, row), "actions"]);
  return table("Elements", rows, (row) => rows.indexOf(row), columns);
}

/** @param {OpenKey} open @param {Page} page @param {number} length */
function searchProgress({ view, job }, { searched }, length) {
  // A later page starts at an unknown position.
  const value = !view.cursors.length && searched;
  return inline(
    h("progress", { value, max: length, "aria-label": "Search progress" }),
    muted(`Searched ${count(searched)}…`), button("Stop", job.stop));
}

/** @param {OpenKey} open @param {Page} page */
function footer({ view, go, job }, { rows, next, searched }) {
  const outcome = next && job.stopped()
    ? `Stopped after ${count(searched)}. Next continues the search.`
    : `${count(rows.length)} found among ${count(searched)}`;
  return spread(muted(view.search && outcome),
    pager(view.cursors, next, (cursors) => go({ cursors })));
}

/** Explains an empty page. @param {OpenKey} open @param {boolean} complete */
function nothing({ view }, complete) {
  const first = !view.cursors.length;
  if (!view.search)
    return empty(first && complete ? "No entries" : "Nothing on this page");
  if (!complete) return empty("No matches so far");
  return empty(first ? "No matches" : "No more matches");
}

/**
 * @param {OpenKey} open @param {Collection} type
 * @param {(partial: import("./detail.js").Content) => void} show
 * @returns {Promise<import("./detail.js").Content>}
 */
export async function loadCollection(open, type, show) {
  const length = await open.keyspace.run([type.length, open.key]);
  const groups = type === COLLECTIONS.stream && await consumerGroups(open);
  /** @param {Row[]} rows @param {Node} otherwise @param {Node} [below] */
  const content = (rows, otherwise, below) => ({
    facts: { Length: count(length) },
    action: button(`Add ${type.noun}`, () => addRow(open, type)),
    body: [
      controls(open, type),
      h("div", { class: "elements", "data-key": JSON.stringify(open.view) },
        rows.length ? elementTable(open, type, rows) : otherwise),
      below,
      groups,
    ],
  });
  try {
    const page = await readPage(open, type, length, (part) => show(content(
      part.rows, nothing(open, false), searchProgress(open, part, length))));
    return content(page.rows, nothing(open, !page.next), footer(open, page));
  } catch (error) {
    // Keep the controls, so that the viewer can change a search that fails.
    return content([], failure(error instanceof Error ? error.message : error));
  }
}
