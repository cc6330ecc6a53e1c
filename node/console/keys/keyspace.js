// The requests of the key browser: /v1 and /redis, within one keyspace.

import { ApiError, postJson, requestOnce, requestWithRetries } from "../api.js";
import * as format from "../format.js";
import {
  fromArray, fromField, fromText, hasField, percentEncode, toArray,
} from "./bytes.js";
import { COLLECTIONS, DOCUMENT } from "./types.js";

/** @typedef {import("./bytes.js").Bytes} Bytes */
/** @typedef {(Bytes | number)[]} Command */

/**
 * A key, or a folder: a prefix that stands for all keys under it.
 * @typedef {object} Entry
 * @property {Bytes} key
 * @property {boolean} [folder]
 * @property {string} [type]
 * @property {number} [size] The bytes of a string.
 * @property {number} [length] The elements of a collection, if known.
 * @property {number | null} [expiresAt]
 */

/**
 * The parameters of a listing. Empty ones are left out.
 * @typedef {Record<"prefix" | "match" | "type" | "delimiter", Bytes>} Filter
 */

/**
 * @typedef {object} Listing
 * @property {Entry[]} entries
 * @property {string | null} cursor
 * @property {boolean} [snapshot] All entries are of one moment.
 * @property {Promise<void>} [lengths] Resolves once missing ones are filled in.
 */

const SCAN_BUDGET_MS = 300;
const REPLY_MAX = 4 << 20;

/** The command was executed, but its reply was not read to the end. */
export class ReplyTooLarge extends Error {}

/**
 * Reads the body, but stops once more than `limit` bytes have arrived.
 * @param {Response} response @param {number} limit
 */
async function readUpTo(response, limit) {
  const reader = response.body?.getReader();
  let bytes = "";
  while (reader && bytes.length <= limit) {
    const { value } = await reader.read();
    if (!value) return bytes;
    bytes += fromArray(value);
  }
  await reader?.cancel();
  return bytes;
}

/**
 * A reviver for JSON.parse() that decodes strings and keeps 64-bit integers.
 * @param {string} name @param {unknown} value @param {{source: string}} [raw]
 */
function revive(name, value, raw) {
  if (typeof value === "string")
    return name === "error" || value === "OK" ? value : atob(value);
  if (raw && Number.isInteger(value) && !Number.isSafeInteger(value))
    return BigInt(raw.source);
  return value;
}

/** @param {Command} command */
const encode = (command) =>
  command.map((word) => ({ base64: btoa(String(word)) }));

export class Keyspace {
  /**
   * @param {any} row An entry of /console/api/keyspaces.
   * @param {AbortSignal} signal Aborts all requests.
   */
  constructor(row, signal) {
    /** @param {Record<string, string>[]} rules @param {string} name */
    const values = (rules, name) => [...new Set(rules
      .filter((rule) => hasField(rule, name))
      .map((rule) => fromField(rule, name)))].sort();
    /** @type {string} */
    this.name = row.name;
    this.readable = values(row.read, "prefix");
    this.writable = values(row.write, "prefix");
    this.readableKeys = values(row.read, "key");
    this.writableKeys = values(row.write, "key");
    this.signal = signal;
  }

  /**
   * Returns true if the user may read all keys that start with `key`. This
   * decides only what the UI offers; the node enforces the rights.
   * @param {Bytes} key
   */
  mayRead(key) {
    return this.readable.some((prefix) => key.startsWith(prefix));
  }

  /**
   * Returns the disjoint prefixes that cover the readable keys under `prefix`.
   * @param {Bytes} prefix
   */
  readableUnder(prefix) {
    if (this.mayRead(prefix)) return [prefix];
    return this.readable.filter((root) =>
      root.startsWith(prefix) && !this.mayRead(root.slice(0, -1)));
  }

  /** @param {Bytes} key */
  mayWrite(key) {
    return this.writableKeys.includes(key) ||
      this.writable.some((prefix) => key.startsWith(prefix));
  }

  /** @param {string} path @param {Record<string, Bytes | number>} query */
  url(path, query = {}) {
    const pairs = Object.entries({ keyspace: fromText(this.name), ...query })
      .filter(([, value]) => value)
      .map(([name, value]) => `${name}=${percentEncode(String(value))}`);
    return `${path}?${pairs.join("&")}`;
  }

  /**
   * Returns the key's URL. The key is in the query, because browsers would
   * normalize a key like ".." in the path.
   * @param {Bytes} key @param {string} type "string" or DOCUMENT.
   */
  keyUrl(key, type, query = {}) {
    const path = type === DOCUMENT ? "/v1/json/" : "/v1/kv/";
    return this.url(path, { key, ...query });
  }

  /** @param {string} url */
  #read(url) {
    return requestWithRetries(url, { signal: this.signal });
  }

  /**
   * Lists the entries that the node finds in a short time, which may be none.
   * Only a null cursor marks the end.
   * @param {Filter} filter @param {string} cursor @param {number} limit
   * @returns {Promise<Listing>}
   */
  async scan(filter, cursor, limit) {
    const query =
      { ...filter, cursor, limit, keys_only: 1, budget_ms: SCAN_BUDGET_MS };
    const response = await this.#read(this.url("/v1/kv", query));
    // A scan that fails is cut off, usually after a line with the reason.
    let text = "";
    await response.body?.pipeThrough(new TextDecoderStream())
      .pipeTo(new WritableStream({ write: (part) => void (text += part) }))
      .catch(() => this.signal.throwIfAborted());
    const lines = text.split("\n").slice(0, -1).map((line) => JSON.parse(line));
    const last = lines.pop();
    if (!last?.done)
      throw new Error(last?.error?.message ?? "The scan was interrupted.");
    const entries = lines.map((line) => line.type ? {
      key: fromField(line, "key"),
      type: line.type,
      size: line.size,
      length: line.length,
      expiresAt: line.expires_at_ms,
    } : { key: fromField(line, "prefix"), folder: true });
    // The keys are worth showing even if their lengths cannot be read.
    const lengths = this.#addLengths(entries).catch(() => {});
    return { entries, cursor: last.cursor, snapshot: last.snapshot, lengths };
  }

  /**
   * Reads the lengths that a listing omits: those of streams.
   * @param {Entry[]} entries
   */
  async #addLengths(entries) {
    const missing = entries.filter(
      ({ type = "", length }) => type in COLLECTIONS && length === undefined);
    if (!missing.length) return;
    const commands = missing.map(
      ({ type = "", key }) => encode([COLLECTIONS[type].length, key]));
    const response =
      await postJson(this.url("/redis/pipeline"), commands, this.signal);
    const replies = await response.json();
    missing.forEach((entry, i) => (entry.length = replies[i].result));
  }

  /**
   * Reads the first bytes of a string or a document.
   * @param {Bytes} key @param {string} type @param {number} limit
   */
  async get(key, type, limit) {
    const response = await this.#read(this.keyUrl(key, type));
    const value = await readUpTo(response, limit);
    // Content-Length is no guide: a proxy may have compressed the response.
    const measure = type === DOCUMENT ? ["JSON.DEBUG", "MEMORY"] : ["STRLEN"];
    const size = value.length > limit ? await this.run([...measure, key]) : 0;
    return {
      value: value.slice(0, limit),
      size: Math.max(value.length, size),
      etag: response.headers.get("ETag") ?? "",
    };
  }

  /**
   * Reads a document as indented text, or null if that is too long. The node
   * indents it, because JSON.parse() would round numbers and reorder names.
   * @param {Bytes} key @param {number} limit
   */
  async indented(key, limit) {
    const url = this.keyUrl(key, DOCUMENT, { indent: 2 });
    const text = await readUpTo(await this.#read(url), limit);
    return text.length > limit ? null : text;
  }

  /**
   * Writes a string or a document. Returns false if the condition fails.
   * @param {Bytes} key @param {string} type @param {Bytes} value
   * @param {Record<string, string>} headers The condition.
   * @param {{ttl_ms: number} | {keep_ttl: 1}} expiry
   */
  async putIf(key, type, value, headers, expiry) {
    try {
      await requestOnce(this.keyUrl(key, type, expiry),
        { method: "PUT", headers, body: toArray(value), signal: this.signal });
      return true;
    } catch (error) {
      if (error instanceof ApiError && error.status === 412) return false;
      throw error;
    }
  }

  /**
   * Runs a Redis command. The strings in its reply are Bytes.
   * @param {Command} command @returns {Promise<any>}
   */
  async run(command, { limit = REPLY_MAX, signal = this.signal } = {}) {
    const response = await requestOnce(this.url("/redis"), {
      method: "POST",
      headers:
        { "Content-Type": "application/json", "Upstash-Encoding": "base64" },
      body: JSON.stringify(encode(command)),
      signal,
    });
    const body = await readUpTo(response, limit);
    if (body.length > limit)
      throw new ReplyTooLarge("The command was executed, but its reply is " +
        `too large to show (over ${format.bytes(limit)}).`);
    return JSON.parse(body, revive).result;
  }
}
