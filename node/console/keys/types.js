// The Redis commands that page through and change each type of collection.

import { h } from "../dom.js";

/** @typedef {import("./bytes.js").Bytes} Bytes */
/** @typedef {import("./keyspace.js").Command} Command */

/**
 * One element: a cell for each column. Members of sorted sets have a rank,
 * which counts from 1 in the chosen order.
 * @typedef {Bytes[] & {rank?: number}} Row
 */

/**
 * About `count` elements from `cursor` on, of a collection that has `length`.
 * @typedef {{cursor: string, count: number, length: number, reversed: boolean}}
 *   Range
 */

/**
 * The commands for one type of collection. An empty cursor requests the first
 * page, and an empty `next` marks the last. A write replies 0 if the element
 * has changed since it was displayed.
 * @typedef {object} Collection
 * @property {string} noun
 * @property {string[]} columns
 * @property {string} length The command that counts the elements.
 * @property {{usual: string, reversed: string}} [orders] Their labels.
 * @property {(key: Bytes, range: Range) => Command} read
 * @property {(reply: any, range: Range) => {rows: Row[], next: string}} page
 * @property {string} searches Tells the viewer what a search covers.
 * @property {(row: Row) => Bytes[]} [searched] Those cells; by default, all.
 * @property {(run: (command: Command) => Promise<any>, key: Bytes, name: Bytes,
 *   reversed: boolean) => Promise<Row | null>} [find] Looks up a first cell.
 * @property {string[]} inputs The labels of the values for `add`.
 * @property {(key: Bytes, values: Bytes[]) => Command} add
 * @property {(key: Bytes, row: Row, value: Bytes) => Command} [edit]
 *   Changes the last cell.
 * @property {(key: Bytes, row: Row) => Command} remove
 */

export const DOCUMENT = "ReJSON-RL";
export const BLOOM = "MBbloom--";

/** @type {Record<string, string>} */
export const TYPE_NAMES = {
  string: "String",
  hash: "Hash",
  list: "List",
  set: "Set",
  zset: "Sorted set",
  stream: "Stream",
  [DOCUMENT]: "JSON",
  [BLOOM]: "Bloom",
};

/** @param {string} type */
export const typeBadge = (type) =>
  h("span", { class: `badge type ${type}` }, TYPE_NAMES[type] ?? type);

/** @param {any[]} flat @returns {[Bytes, any][]} */
export const pairs = (flat) => Array.from({ length: flat.length / 2 },
  (_, i) => [flat[2 * i], flat[2 * i + 1]]);

/**
 * Runs `change` atomically if `read` still returns the row's value.
 * @param {string} read @param {string} change Lua.
 * @returns {(key: Bytes, row: Row, value: Bytes) => Command}
 */
const ifUnchanged = (read, change) => (key, row, value) => ["EVAL", `
  local key, name, old, new = KEYS[1], unpack(ARGV)
  if redis.call('${read}', key, name) ~= old then return 0 end
  ${change}
  return 1`, 1, key, ...row, value];

/**
 * Runs an `add` command only if its key does not exist.
 * @param {Command} add @param {number} ttlMs 0 sets no expiry time.
 * @returns {Command}
 */
export const ifAbsent = (add, ttlMs) => ["EVAL", `
  if redis.call('EXISTS', KEYS[1]) == 1 then return 0 end
  redis.call(unpack(ARGV, 2))
  if ARGV[1] ~= '0' then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end
  return 1`, 1, add[1], ttlMs, ...add];

/**
 * Runs an `add` command only if its key exists, and replies null otherwise.
 * This avoids recreating an expired key without its expiry time.
 * @param {Command} add @returns {Command}
 */
export const ifPresent = (add) => ["EVAL",
  "return redis.call('EXISTS', KEYS[1]) == 1 and redis.call(unpack(ARGV))",
  1, add[1], ...add];

/** @param {Range} range */
const ranks = ({ cursor, count }) =>
  [Number(cursor), Number(cursor) + count - 1];

/** @param {Row[]} rows @param {Range} range */
function rankPage(rows, { cursor, count, length }) {
  const end = Number(cursor) + count;
  return { rows, next: end < length ? String(end) : "" };
}

/** @param {Bytes[]} cells @param {number} index @returns {Row} */
const ranked = (cells, index) => Object.assign(cells, { rank: index + 1 });

/**
 * Returns the first and last index of a list's range. Cursors count from the
 * head in both orders, so appended elements do not shift the pages.
 * @param {Range} range
 */
function indexes(range) {
  if (!range.reversed) return ranks(range);
  const last = Math.min(Number(range.cursor || Infinity), range.length - 1);
  return [Math.max(last - range.count + 1, 0), Math.max(last, 0)];
}

/** @param {Bytes[]} values @param {Range} range */
function listPage(values, range) {
  const [first] = indexes(range);
  const rows = values.map((value, i) => [String(first + i), value]);
  if (!range.reversed) return rankPage(rows, range);
  return { rows: rows.reverse(), next: first ? String(first - 1) : "" };
}

/** @param {Row[]} rows @param {string} next */
const scanPage = (rows, next) => ({
  rows: rows.sort(([a], [b]) => Number(a > b) - Number(a < b)),
  next: next === "0" ? "" : next,
});

// LREM removes by value, so the element is first set to a unique value.
const removeAtIndex = ifUnchanged("LINDEX", `
  redis.call('LSET', key, name, new)
  redis.call('LREM', key, 1, new)`);

/** @type {Record<string, Collection>} */
export const COLLECTIONS = {
  hash: {
    noun: "field",
    columns: ["Field", "Value"],
    length: "HLEN",
    read: (key, { cursor, count }) =>
      ["HSCAN", key, cursor || 0, "COUNT", count],
    page: ([next, flat]) => scanPage(pairs(flat), next),
    searches: "fields and values",
    async find(run, key, field) {
      const value = await run(["HGET", key, field]);
      return value === null ? null : [field, value];
    },
    inputs: ["Field", "Value"],
    add: (key, values) => ["HSETNX", key, ...values],
    // HSET clears a field's expiry time, so the script restores it. It uses
    // pcall because the user may lack the right to read that time.
    edit: ifUnchanged("HGET", `
      local at = redis.pcall('HPEXPIRETIME', key, 'FIELDS', 1, name)[1]
      redis.call('HSET', key, name, new)
      if at and at > 0 then
        redis.call('HPEXPIREAT', key, at, 'FIELDS', 1, name)
      end`),
    remove: (key, [field]) => ["HDEL", key, field],
  },
  list: {
    noun: "element",
    columns: ["Index", "Value"],
    length: "LLEN",
    orders: { usual: "Head first", reversed: "Tail first" },
    read: (key, range) => ["LRANGE", key, ...indexes(range)],
    page: listPage,
    searches: "values",
    searched: ([, value]) => [value],
    inputs: ["Value"],
    add: (key, values) => ["RPUSH", key, ...values],
    edit: ifUnchanged("LINDEX", "redis.call('LSET', key, name, new)"),
    remove: (key, row) => removeAtIndex(key, row,
      crypto.getRandomValues(new Uint32Array(4)).join()),
  },
  set: {
    noun: "member",
    columns: ["Member"],
    length: "SCARD",
    read: (key, { cursor, count }) =>
      ["SSCAN", key, cursor || 0, "COUNT", count],
    page: ([next, all]) => scanPage(Array.from(all, (one) => [one]), next),
    searches: "members",
    find: async (run, key, member) =>
      await run(["SISMEMBER", key, member]) ? [member] : null,
    inputs: ["Member"],
    add: (key, values) => ["SADD", key, ...values],
    // SADD precedes SREM: an emptied set would be deleted and lose its TTL.
    edit: (key, [member], value) => ["EVAL", `
      local key, old, new = KEYS[1], unpack(ARGV)
      if redis.call('SISMEMBER', key, old) == 0 then return 0 end
      if redis.call('SADD', key, new) == 0 then
        return redis.error_reply('ERR this member already exists')
      end
      redis.call('SREM', key, old)
      return 1`, 1, key, member, value],
    remove: (key, [member]) => ["SREM", key, member],
  },
  zset: {
    noun: "member",
    columns: ["Member", "Score"],
    length: "ZCARD",
    orders: { usual: "Lowest first", reversed: "Highest first" },
    read: (key, range) => [range.reversed ? "ZREVRANGE" : "ZRANGE", key,
      ...ranks(range), "WITHSCORES"],
    page: (reply, range) => rankPage(pairs(reply).map(
      (cells, i) => ranked(cells, Number(range.cursor) + i)), range),
    searches: "members",
    searched: ([member]) => [member],
    async find(run, key, member, reversed) {
      const [index, score] = await Promise.all([
        run([reversed ? "ZREVRANK" : "ZRANK", key, member]),
        run(["ZSCORE", key, member]),
      ]);
      return index === null || !score ? null : ranked([member, score], index);
    },
    inputs: ["Member", "Score"],
    add: (key, [member, score]) => ["ZADD", key, "NX", score, member],
    edit: ifUnchanged("ZSCORE", "redis.call('ZADD', key, new, name)"),
    remove: (key, [member]) => ["ZREM", key, member],
  },
  // A row is the ID, followed by the entry's fields and values.
  stream: {
    noun: "entry",
    columns: ["ID", "Fields"],
    length: "XLEN",
    orders: { usual: "Newest first", reversed: "Oldest first" },
    read: (key, { cursor, count, reversed }) => reversed
      ? ["XRANGE", key, cursor || "-", "+", "COUNT", count + 1]
      : ["XREVRANGE", key, cursor || "+", "-", "COUNT", count + 1],
    page: (reply, { count }) => ({
      rows: Array.from(reply.slice(0, count), (entry) => entry.flat()),
      next: reply[count]?.[0] ?? "",
    }),
    searches: "IDs, fields and values",
    async find(run, key, id) {
      if (!/^\d{1,19}-\d{1,19}$/.test(id)) return null;
      const [entry] = await run(["XRANGE", key, id, id]);
      return entry?.[0] === id ? entry.flat() : null;
    },
    inputs: ["Field", "Value"],
    add: (key, values) => ["XADD", key, "*", ...values],
    remove: (key, [id]) => ["XDEL", key, id],
  },
};
