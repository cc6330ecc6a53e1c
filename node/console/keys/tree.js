// The loaded part of the key tree. Each open folder is a listing of its own,
// in which the node skips from one prefix to the next.
//
// Folders are shown first. Listings are in byte order, so a second listing
// searches for the folders that come after the loaded keys.

/** @typedef {import("./bytes.js").Bytes} Bytes */
/** @typedef {import("./keyspace.js").Entry} Entry */

/**
 * The listing of one folder, or of the root.
 * @typedef {object} Level
 * @property {Bytes} prefix
 * @property {number} depth 0 for the root.
 * @property {Entry[]} entries
 * @property {string | null} cursor Null once the listing is complete.
 * @property {boolean} snapshot False if `entries` are of several moments.
 * @property {number} wanted Loading continues up to this many entries.
 * @property {Entry[]} later Folders after the last of `entries`.
 * @property {string | null} laterCursor Null once all of them are known.
 * @property {number} searches The requests left for finding them.
 * @property {string} error Why the last request failed, or "".
 */

/**
 * A row without an entry ends a level that is incomplete or empty.
 * @typedef {{level: Level, entry?: Entry}} Row
 */

const PAGE_ENTRIES = 100;
const REQUEST_ENTRIES_MAX = 1000;
/** Deeper folders open only on request. */
const AUTO_OPEN_DEPTH = 8;
/** The search for folders reads every key of a level, so it is bounded. */
const SEARCHES = 10;
const PATTERN_BYTES_MAX = 256;

/** @param {Level} level */
const foldersOf = ({ entries, later }) =>
  [...entries.filter(({ folder }) => folder), ...later];

/** @param {Level} level */
const lacksEntries = ({ entries, wanted }) => entries.length < wanted;

/** @param {Level} level */
export const lacksFolders = (level) =>
  level.laterCursor !== null && foldersOf(level).length < level.wanted;

/** @param {Level} level */
export const isLoading = (level) => level.cursor !== null && !level.error &&
  (lacksEntries(level) || lacksFolders(level) && level.searches > 0);

/** @param {Bytes} bytes */
const literal = (bytes) => bytes.replace(/[*?[\\]/g, "\\$&");

export class KeyTree {
  /** @type {Map<Bytes, Level>} */
  #levels = new Map();
  /** Resolves once no listing waits for its lengths. */
  lengths = Promise.resolve();

  /**
   * @param {import("./keyspace.js").Keyspace} keyspace
   * @param {import("./keyspace.js").Filter} filter
   * @param {Map<Bytes, boolean>} expanded By folder; updated in place.
   */
  constructor(keyspace, filter, expanded) {
    this.keyspace = keyspace;
    this.filter = filter;
    this.expanded = expanded;
  }

  /** @param {Bytes} prefix @param {number} depth */
  #newLevel(prefix, depth, wanted = PAGE_ENTRIES) {
    /** @type {Level} */
    const level = {
      prefix, depth, entries: [], cursor: "", wanted, error: "", later: [],
      snapshot: true,
      laterCursor: this.filter.delimiter ? "" : null, searches: SEARCHES,
    };
    // The node would refuse this listing, so offer what the rules name.
    if (!this.keyspace.mayRead(prefix))
      this.add(level, {
        entries: [
          ...this.keyspace.readableUnder(prefix)
            .map((key) => ({ key, folder: true })),
          ...this.keyspace.readableKeys
            .filter((key) =>
              key.startsWith(prefix) && !this.keyspace.mayRead(key))
            .map((key) => ({ key })),
        ],
        cursor: null,
      });
    this.#levels.set(prefix, level);
    return level;
  }

  /** Returns the visible rows, from the top. @returns {Row[]} */
  rows(prefix = this.filter.prefix, depth = 0) {
    const level = this.#levels.get(prefix) ?? this.#newLevel(prefix, depth);
    const entries =
      [...foldersOf(level), ...level.entries.filter(({ folder }) => !folder)];
    const rows = entries.flatMap((entry) => [{ level, entry },
      ...this.isOpen(entry) ? this.rows(entry.key, depth + 1) : []]);
    return level.cursor === null && rows.length ? rows : [...rows, { level }];
  }

  /** @param {Entry} entry */
  isOpen({ key, folder }) {
    return Boolean(folder && this.expanded.get(key));
  }

  /** Returns the level to load next. A folder precedes its parent. */
  pending() {
    return this.rows().find((row) => !row.entry && isLoading(row.level))?.level;
  }

  /** Requests a level's next entries, for add(). @param {Level} level */
  fetch(level) {
    const { prefix, cursor, laterCursor, entries, wanted } = level;
    const filter = { ...this.filter, prefix };
    if (lacksEntries(level))
      return this.keyspace.scan(filter, cursor ?? "",
        Math.min(wanted - entries.length, REQUEST_ENTRIES_MAX));
    // A listing takes one pattern. If it is free, the node skips the keys.
    const match = `${literal(prefix)}*${literal(filter.delimiter)}*`;
    return filter.match || match.length > PATTERN_BYTES_MAX
      ? this.keyspace.scan(filter, laterCursor || cursor || "",
        REQUEST_ENTRIES_MAX)
      : this.keyspace.scan({ ...filter, match }, laterCursor ?? "",
        PAGE_ENTRIES);
  }

  /**
   * Extends a level. If it has only a folder, that opens, unless the viewer
   * has closed it.
   * @param {Level} level @param {import("./keyspace.js").Listing} listing
   */
  add(level, { entries, cursor, snapshot = true, lengths }) {
    if (lacksEntries(level)) {
      this.lengths = this.lengths.then(() => lengths);
      level.entries.push(...entries);
      level.snapshot &&= snapshot;
      level.cursor = cursor;
    } else {
      level.later.push(...entries.filter(({ folder }) => folder));
      level.laterCursor = cursor;
      level.searches--;
    }
    const last = level.entries.at(-1)?.key ?? "";
    level.later = level.later.filter(({ key }) => key > last);
    const [first, second] = level.entries;
    if (level.cursor === null && first?.folder && !second &&
      level.depth < AUTO_OPEN_DEPTH && !this.expanded.has(first.key))
      this.expanded.set(first.key, true);
  }

  /** @param {Level} level */
  wantMore(level) {
    level.wanted = level.entries.length + PAGE_ENTRIES;
    level.searches = SEARCHES;
    level.error = "";
  }

  /** Ends loading at the entries found so far. */
  stop() {
    for (let level; (level = this.pending());) level.wanted = 0;
  }

  /** Drops all entries, so that as many are loaded again. */
  invalidate() {
    for (const { prefix, depth, wanted } of [...this.#levels.values()])
      this.#newLevel(prefix, depth, Math.max(wanted, PAGE_ENTRIES));
  }

  /** Opens the folders that contain a key. @param {Bytes} key */
  reveal(key) {
    const { prefix, delimiter } = this.filter;
    let folder = this.keyspace.readableUnder(prefix)
      .find((root) => key.startsWith(root));
    if (folder === undefined) return;
    for (let depth = 0; depth < AUTO_OPEN_DEPTH; depth++) {
      this.expanded.set(folder, true);
      /** @type {number} */
      const at = delimiter ? key.indexOf(delimiter, folder.length) : -1;
      if (at < 0) return;
      folder = key.slice(0, at + delimiter.length);
    }
  }
}
