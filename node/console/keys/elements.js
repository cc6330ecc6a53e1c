// Reads one page of a collection, or of the elements that match a search.
//
// The browser does the matching, because MATCH covers neither values, lists
// nor streams, and ZSCAN returns no ranks.

import { bytesOrEmpty } from "./bytes.js";
import { ReplyTooLarge } from "./keyspace.js";
import { matcher, toPattern } from "./pattern.js";

/** @typedef {import("./detail.js").OpenKey} OpenKey */
/** @typedef {import("./types.js").Collection} Collection */
/** @typedef {import("./types.js").Row} Row */
/** @typedef {{rows: Row[], next: string, searched: number}} Page */

export const PAGE_ROWS = 50;
const BATCH_MAX = 2000;
const LARGEST_REPLY = 96 << 20; // fits two elements of maximum size in base64

/**
 * Reads a range, and retries with fewer elements if the reply is too large.
 * @param {OpenKey} open @param {Collection} type
 * @param {import("./types.js").Range} range
 */
async function readRange({ keyspace, key }, type, range) {
  for (let { count } = range; ; count = Math.ceil(count / 8)) {
    try {
      const reply = await keyspace.run(type.read(key, { ...range, count }),
        count === 1 ? { limit: LARGEST_REPLY } : {});
      return { ...type.page(reply, { ...range, count }), count };
    } catch (error) {
      if (count === 1 || !(error instanceof ReplyTooLarge)) throw error;
    }
  }
}

/**
 * Looks up the element whose name is exactly the search text.
 * @param {OpenKey} open @param {Collection} type
 */
async function findExact({ keyspace, key, view }, type) {
  const name = bytesOrEmpty(view.search);
  return name && await type.find?.(
    (command) => keyspace.run(command, { limit: LARGEST_REPLY }),
    key, name, view.reversed) || null;
}

/**
 * Reads the page at `open.view`. A search puts an exact match first, and reads
 * batches until the page is full, the collection ends or the job is stopped.
 * @param {OpenKey} open @param {Collection} type @param {number} length
 * @param {(page: Page) => void} progress Called before each batch of a search.
 * @returns {Promise<Page>}
 */
export async function readPage(open, type, length, progress) {
  const { cursors, reversed, search } = open.view;
  const range =
    { cursor: cursors.at(-1) ?? "", count: PAGE_ROWS, length, reversed };
  if (!search) return { ...await readRange(open, type, range), searched: 0 };

  const matches = matcher(toPattern(search));
  const exact = await findExact(open, type);
  const rows = exact && !cursors.length ? [exact] : [];
  let searched = 0;
  do {
    progress({ rows, next: "", searched });
    const batch = await readRange(open, type, range);
    const found = batch.rows.filter((row) =>
      row[0] !== exact?.[0] && (type.searched?.(row) ?? row).some(matches));
    // A cursor cannot point into a batch, so read an overfull one again.
    if (found.length > PAGE_ROWS && batch.count > PAGE_ROWS) {
      range.count = PAGE_ROWS;
      continue;
    }
    rows.push(...found);
    searched += batch.rows.length;
    range.cursor = batch.next;
    range.count = Math.min(2 * batch.count, BATCH_MAX);
  } while (range.cursor && rows.length < PAGE_ROWS && !open.job.stopped());
  return { rows, next: range.cursor, searched };
}
