/* table.h - an ordered map in memory: keys to values or tombstones.
 *
 * What was applied since the last flush lies in such a table, in front of
 * RocksDB's. A B+tree of wide nodes: heads of keys stand side by side in a
 * node, behind a prefix that all its keys share, so that a search touches few
 * cache lines and seldom a key that it does not look for. Keys and values are
 * copied into chunks that live as long as the table; but large values may stay
 * in memory that others share.
 *
 * A deleted key stays as a tombstone: below the table there may be an older
 * value. A range that is deleted drops its entries and is remembered. So does a
 * value's new beginning (a PATCH) while the value lies below, or somebody may
 * see it as it was: a large value is not copied for a few bytes.
 *
 * Readers on other threads read VIEWS: frozen states. Nodes that a view can
 * see are copied before they change, all others change in place; a value is
 * overwritten in place when no view and no value that was given out shows it.
 *
 * Pure: no locks, no clocks. Threads: one OWNER at a time for everything that
 * takes a struct table, except table_ref and table_unref; views are read,
 * referenced and given back on any thread. The memory goes when the last
 * reference to the table does: its maker's, its views' and its values'.
 *
 * Memory: one entry costs its key and value, 18 bytes of header, and 16 bytes
 * of a node that is about two thirds full. Everything is counted in
 * table_bytes; what was overwritten or erased is not given back before the
 * table is. */
#ifndef NODE_STORE_MEMORY_TABLE_H
#define NODE_STORE_MEMORY_TABLE_H

#include <stdint.h>

#include "proto/base/blob.h"
#include "proto/base/bytes.h"
#include "proto/base/memory.h"

struct table;
struct table_view;

/* ---- life ---- */

/* An empty table; gives one reference. */
struct table *table_new(void);

/* References; any thread. unref: NULL is legal. */
struct table *table_ref(struct table *t);
void table_unref(struct table *t);
/* Adds `bytes` to `*sum` until the table is freed. Call it at most once. */
void table_charge(struct table *t, _Atomic uint64_t *sum, uint64_t bytes);

/* ---- write ---- */

/* Copies key and value. Keys are not empty. */
void table_put(struct table *t, struct slice key, struct slice value);
void table_delete(struct table *t, struct slice key);

/* Removes the key's value, and leaves no tombstone. The key must not lie below.
 * Returns false if the table has no value for it. */
bool table_remove(struct table *t, struct slice key);

/* The same as delete, of a key that does not lie below if it is here: then no
 * tombstone stays. */
void table_delete_once(struct table *t, struct slice key);

/* The same as put, but the value lies in `memory` and stays there, unchanged
 * until the table is gone, which takes a reference. For large ones. Of the
 * memory the table counts what its values use. */
void table_put_far(struct table *t, struct slice key, struct slice value,
                   struct blob *memory);

/* The same for a value that is all of `memory`, and that the caller counts. */
void table_put_shared(struct table *t, struct slice key, struct blob *memory);

/* The value's first bytes become `begin`; the rest stays, wherever it lies. The
 * key is not deleted here. All patches of a value have the same size. */
void table_patch(struct table *t, struct slice key, struct slice begin);

/* Delete every key in [begin, end), here and in what lies below. An empty or
 * inverted range does nothing. */
void table_delete_range(struct table *t, struct slice begin, struct slice end);

/* ---- read ---- */

enum table_answer {
    TABLE_UNKNOWN, /* not here: look below */
    TABLE_FOUND,
    TABLE_DELETED,
    TABLE_PATCHED, /* the value given is its beginning: see table_patched() */
};

/* Look a key up as of the last write. On FOUND `value` borrows from the table,
 * unchanged for as long as the caller holds a reference to the table. */
enum table_answer table_get(struct table *t, struct slice key,
                            struct slice *value);

/* What the table has of the value to which this beginning belongs, as given
 * with TABLE_PATCHED: the whole value with its former beginning, borrowed as
 * that one is; or nothing: it lies below. */
struct slice table_patched(struct slice begin);

/* These keys, at most EXPECT_MAX (memory.h), will be looked up or written
 * next: have the processor fetch what that needs, for all at once. Changes
 * nothing. */
void table_expect(const struct table *t, const struct slice *keys, unsigned n,
                  bool written);
/* The same before puts of keys with a long common prefix. It compares whole
 * keys where table_expect() would guess. */
void table_expect_exactly(const struct table *t, const struct slice *keys,
                          unsigned n);

/* Memory used, in bytes; 0: nothing was ever written. */
uint64_t table_bytes(const struct table *t);

/* Entries, tombstones included. */
uint64_t table_count(const struct table *t);

/* ---- views ---- */

/* Freeze the present state; gives a reference, which holds the table. Cheap,
 * but the next writes copy the nodes they touch. */
struct table_view *table_view_take(struct table *t);

/* Any thread; unref: NULL is legal. */
struct table_view *table_view_ref(struct table_view *v);
void table_view_unref(struct table_view *v);

/* As table_get; `value` borrows from the view. */
enum table_answer table_view_get(const struct table_view *v, struct slice key,
                                 struct slice *value);

/* Does a deleted range cover `key`? Entries that lie in such a range were
 * written after it; they count, this is for what lies below. If so, and `end`
 * or `begin` are not NULL, they are set to the range's bounds (end is
 * exclusive), borrowed from the view. */
bool table_view_covers(const struct table_view *v, struct slice key,
                       struct slice *begin, struct slice *end);

/* The deleted ranges, disjoint and in order: number `i`, false behind the
 * last. Borrowed. */
bool table_view_range(const struct table_view *v, unsigned i,
                      struct slice *begin, struct slice *end);

/* ---- walking a view in key order ---- */

enum { TABLE_DEPTH_MAX = 12 };

/* On the caller's stack; borrows the view. Not positioned after init. */
struct table_iter {
    const struct table_view *view;
    struct {
        const struct table_node *node;
        unsigned at;
    } path[TABLE_DEPTH_MAX];
    int depth; /* of the leaf in path; -1: invalid */
};

void table_iter_init(struct table_iter *it, const struct table_view *v);

/* The first entry, the last, the first >= key, the last <= key. */
void table_iter_first(struct table_iter *it);
void table_iter_last(struct table_iter *it);
void table_iter_seek(struct table_iter *it, struct slice key);
void table_iter_seek_back(struct table_iter *it, struct slice key);

static inline bool table_iter_valid(const struct table_iter *it)
{
    return it->depth >= 0;
}

/* These assert that it is valid. */
void table_iter_next(struct table_iter *it);
void table_iter_prev(struct table_iter *it);
struct slice table_iter_key(const struct table_iter *it);

/* From a tombstone, move on: by one entry, or past whole nodes that hold only
 * tombstones, but not past `limit`, which lies ahead or is empty. Such nodes
 * are marked, so later iterators pass a run of tombstones in a few moves. */
void table_iter_skip_deleted(struct table_iter *it, struct slice limit,
                             bool back);

/* `a` and `b` are at the same key in two views of one table. If the views share
 * nodes there, moves both past those and returns true. */
bool table_iter_skip_shared(struct table_iter *a, struct table_iter *b);

/* FOUND with the value, DELETED, or PATCHED with its beginning. */
enum table_answer table_iter_value(const struct table_iter *it,
                                   struct slice *value);

#endif
