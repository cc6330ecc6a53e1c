// The panel that lists keys, as a tree of prefixes or flat.

import { h } from "../dom.js";
import { plural } from "../format.js";
import { empty, inline, loading, muted, spread } from "../widgets.js";
import { toEscaped } from "./bytes.js";
import { toFilter } from "./filters.js";
import { button } from "./forms.js";
import { loader } from "./paging.js";
import { NAME_BYTES, cells, heading, navigate } from "./rows.js";
import { KeyTree, isLoading } from "./tree.js";

/** @typedef {import("./bytes.js").Bytes} Bytes */
/** @typedef {import("./tree.js").Row} Row */

/** Explains why a tree is empty. @param {KeyTree} tree */
function nothing({ keyspace, filter: { prefix, match, type } }) {
  if (!keyspace.mayRead(prefix)) return empty("You may not read these keys");
  if (/[*?]/.test(prefix))
    return empty("No keys", "A prefix has no wildcards. Use Pattern for them.");
  if (match || type) return empty("No keys", "No key matches these filters.");
  return empty("No keys",
    prefix ? "No key starts with this prefix." : "This keyspace is empty.");
}

/** @param {Row[]} rows */
function summary(rows) {
  const folders = rows.filter(({ entry }) => entry?.folder).length;
  const keys = plural(rows.filter(({ entry }) => entry?.type).length, "key");
  return folders ? `${plural(folders, "folder")} and ${keys}` : keys;
}

/** Open and later folders are scans of their own. @param {Row[]} rows */
const isSnapshot = (rows) => rows.every(({ level }) =>
  level.snapshot && !level.depth && !level.later.length);

export class KeyList {
  element = h("section",
    { class: "card stack tight key-list", "aria-label": "Keys" }, loading());
  /** @type {Bytes} */
  selected = "";
  /** @type {Map<Bytes, boolean>} */
  expanded = new Map();
  /** @type {KeyTree | null} */
  #tree = null;
  /** The index of the row that is the list's one tab stop. */
  #tabStop = 0;
  /** A reload keeps the old rows for now, and with them the scroll position. */
  #reloading = false;
  #update = loader(this.element, (job) => this.#load(job));

  /**
   * @param {import("./keyspace.js").Keyspace} keyspace
   * @param {import("./filters.js").Filters} filters Read by search().
   * @param {{open: (key: Bytes) => unknown, toggled: () => unknown}} on
   */
  constructor(keyspace, filters, on) {
    this.keyspace = keyspace;
    this.filters = filters;
    this.on = on;
  }

  /** Starts over with the current filters. */
  search() {
    this.#tree = null;
    this.#tabStop = 0;
    this.#reloading = false;
    return this.#update();
  }

  /** @param {Bytes} [key] A key whose folders are opened. */
  reload(key) {
    if (key) this.#tree?.reveal(key);
    this.#tree?.invalidate();
    this.#reloading = true;
    return this.#update();
  }

  /** @param {Bytes} key */
  select(key) {
    if (key === this.selected) return;
    this.selected = key;
    this.#update();
  }

  /** @param {KeyTree} tree @param {Row} row */
  #activate(tree, { level, entry }) {
    if (entry && !entry.folder) return this.on.open(entry.key);
    if (entry) this.expanded.set(entry.key, !tree.isOpen(entry));
    else tree.wantMore(level);
    this.on.toggled();
    return this.#update();
  }

  /**
   * Rows have no data-key, so the focus passes from "Show more" to the first
   * new row.
   * @param {KeyTree} tree @param {Row[]} rows @param {number} index
   */
  #row(tree, rows, index) {
    const { level, entry } = rows[index];
    return h("div", {
      class: "key-row",
      role: "treeitem",
      "aria-level": level.depth + 1,
      "aria-expanded": entry?.folder && String(tree.isOpen(entry)),
      "aria-selected": entry?.type && String(entry.key === this.selected),
      tabindex: index === Math.min(this.#tabStop, rows.length - 1) ? 0 : -1,
      title: entry && toEscaped(entry.key, NAME_BYTES),
      onclick: () => this.#activate(tree, rows[index]),
      onkeydown: (event) => navigate(event, rows, index),
      onfocus: ({ currentTarget: row }) => {
        row.parentElement.querySelector('[tabindex="0"]').tabIndex = -1;
        row.tabIndex = 0;
        this.#tabStop = index;
      },
    }, ...cells(rows[index]));
  }

  /** @param {KeyTree} tree @param {number} seconds Spent loading so far. */
  #render(tree, seconds = 0) {
    const rows = tree.rows();
    if (!rows[0].entry && rows[0].level.cursor === null) return nothing(tree);
    const stop = () => {
      tree.stop();
      this.#update();
    };
    const key = JSON.stringify(tree.filter);
    const note = isSnapshot(rows) ? "" : ", not all from one moment";
    return [
      heading(),
      h("div",
        { class: "key-rows", role: "tree", "aria-label": "Keys",
          "data-key": key },
        rows.map((_, index) => this.#row(tree, rows, index))),
      spread(muted(`${summary(rows)} shown${note}`), tree.pending() && inline(
        muted(seconds > 0 && `${seconds} s`),
        h("progress", { "aria-label": "Searching" }), button("Stop", stop))),
    ];
  }

  /** @param {import("./paging.js").Job} job */
  async #load(job) {
    const tree = this.#tree ??=
      new KeyTree(this.keyspace, toFilter(this.filters), this.expanded);
    const start = performance.now();
    for (let level; (level = tree.pending());) {
      const seconds = Math.floor((performance.now() - start) / 1000);
      if (!this.#reloading) job.show(this.#render(tree, seconds));
      const result = await tree.fetch(level).catch((error) => error);
      if (job.stopped()) return null;
      if (!(result instanceof Error)) tree.add(level, result);
      else if (level.depth || level.entries.length)
        level.error = result.message;
      else throw result;
      // A level that needs several requests is a search: show its progress.
      if (isLoading(level) && level.entries.length < level.wanted)
        this.#reloading = false;
    }
    this.#reloading = false;
    // Each length is a command, which a user's limits can delay.
    job.show(this.#render(tree));
    await tree.lengths;
    return this.#render(tree);
  }
}
