/* checked_iter.c - see checked_iter.h. */
#include "node/store/rocks/checked_iter.h"

#include <errno.h>

#include "node/store/rocks/key_gaps.h"
#include "node/store/rocks/sst_bounds.h"
#include "node/store/store_private.h"

/* Limits the keys that reread() steps through, because a deleted range may hold
 * millions. */
enum { REREAD_KEYS_MAX = 256 };
/* Fewest skipped keys worth recording in key_gaps. */
enum { GAP_KEYS_MIN = 32 };

/* Returns new read options, which borrow the bounds `lower` and `upper`. */
static rocksdb_readoptions_t *options_of(struct slice lower, struct slice upper,
                                         const struct store_iter_options *how)
{
    rocksdb_readoptions_t *o = rocksdb_readoptions_create();

    rocksdb_readoptions_set_iterate_lower_bound(o, (const char *)lower.data,
                                                lower.size);
    rocksdb_readoptions_set_iterate_upper_bound(o, (const char *)upper.data,
                                                upper.size);
    rocksdb_readoptions_set_background_purge_on_iterator_cleanup(o, 1);
    if (how->tier == STORE_CACHE_ONLY) {
        store_set_cache_only(o);
        rocksdb_readoptions_set_ignore_range_deletions(o, 1);
        rocksdb_readoptions_set_max_skippable_internal_keys(
            o, STORE_ITER_TOMBSTONES_MAX);
    }
    rocksdb_readoptions_set_fill_cache(o, !how->keep_cache);
    return o;
}

static uint64_t count(const struct checked_iter *w, int metric)
{
    return rocksdb_perfcontext_metric(w->counts, metric);
}

void checked_iter_open(struct checked_iter *w, struct store *s,
                       const struct store_base *base,
                       const struct store_iter_options *o, size_t ahead)
{
    *w = (struct checked_iter){.store = s, .o = *o, .reads_ahead = ahead > 0,
                               .options = options_of(o->lower, o->upper, o),
                               .counts = rocksdb_perfcontext_create()};
    rocksdb_readoptions_set_snapshot(w->options, base->snapshot);
    /* RocksDB 7.8's automatic readahead ignores the read tier. An explicit size
     * replaces it with a buffer that only real reads fill. */
    rocksdb_readoptions_set_readahead_size(
        w->options, o->tier == STORE_CACHE_ONLY ? 1 : ahead);
    w->it = rocksdb_create_iterator(w->store->db, w->options);
    w->gaps = base->gaps;
    if (o->tier == STORE_CACHE_ONLY)
        w->tombstones = count(w, rocksdb_internal_delete_skipped_count);
    else
        w->edges = sst_bounds_take(w->store);
}

void checked_iter_close(struct checked_iter *w)
{
    sst_bounds_unref(w->edges);
    rocksdb_iter_destroy(w->it);
    rocksdb_readoptions_destroy(w->options);
    rocksdb_perfcontext_destroy(w->counts);
    buf_release(&w->from);
}

static void seek(rocksdb_iterator_t *it, struct slice key, bool back)
{
    if (back)
        rocksdb_iter_seek_for_prev(it, (const char *)key.data, key.size);
    else
        rocksdb_iter_seek(it, (const char *)key.data, key.size);
}

static void step(rocksdb_iterator_t *it, bool back)
{
    if (back)
        rocksdb_iter_prev(it);
    else
        rocksdb_iter_next(it);
}

static enum status status_of(const struct checked_iter *w,
                             const rocksdb_iterator_t *it)
{
    char *err = NULL;

    rocksdb_iter_get_error(it, &err);
    return rocks_read_error(store_place(w->store), "iterate", err);
}

/* ---- detecting errors that RocksDB drops ---- */

/* Rereads the blocks between `from` and `to`, and returns any error. */
static enum status reread(const struct checked_iter *w, struct slice from,
                          struct slice to)
{
    const struct slice low = w->back ? to : from, high = w->back ? from : to;
    struct buf behind = {0};
    rocksdb_readoptions_t *o;
    rocksdb_iterator_t *it;
    enum status status;

    if (slice_compare(low, high) > 0) /* the seek target was out of bounds */
        return STATUS_OK;
    buf_append(&behind, high.data, high.size);
    buf_u8(&behind, 0);
    o = options_of(low, buf_slice(&behind), &w->o);
    rocksdb_readoptions_set_ignore_range_deletions(o, 1);
    it = rocksdb_create_iterator(w->store->db, o);
    seek(it, from, w->back);
    for (unsigned n = 0; n < REREAD_KEYS_MAX && rocksdb_iter_valid(it); n++)
        step(it, w->back);
    if (rocksdb_iter_valid(it))
        seek(it, to, w->back);
    status = status_of(w, it);
    rocksdb_iter_destroy(it);
    rocksdb_readoptions_destroy(o);
    buf_release(&behind);
    return status;
}

/* Passes the next table boundary on the way to `to` and stores it in `edge`.
 * Returns false if there is none. */
static bool pass_edge(struct checked_iter *w, struct slice to,
                      struct slice *edge)
{
    int order;

    if (w->edge == (w->back ? 0 : w->edges->n))
        return false;
    *edge = w->edges->keys[w->edge - w->back];
    order = slice_compare(*edge, to);
    if (w->back ? order < 0 : order > 0 || (!order && !w->key.size))
        return false;
    w->edge = w->back ? w->edge - 1 : w->edge + 1;
    return true;
}

/* Returns any error of the iterator's last move, including one that RocksDB
 * dropped during an internal seek (to skip a deleted range). After such a seek
 * the move's range is reread, unless all blocks came from the cache, which
 * never holds a damaged one. With readahead, block reads are not counted, so it
 * is always reread. A backward iterator is internally one key ahead, so its
 * next move is reread too. */
static enum status check(struct checked_iter *w, int cause)
{
    const bool doubt =
        count(w, rocksdb_seek_child_seek_count) != w->seeks &&
        (w->reads_ahead || count(w, rocksdb_block_read_count) != w->reads);
    const struct slice bound = w->back ? w->o.lower : w->o.upper;
    const struct slice to = w->key.size ? w->key : bound;
    enum status status = w->key.size ? STATUS_OK : status_of(w, w->it);
    struct slice edge;

    if (status == STATUS_OK && cause)
        status = rocks_read_errno(store_place(w->store), "iterate", cause);
    if (status == STATUS_OK && (doubt || w->doubted))
        status = reread(w, buf_slice(&w->from), to);
    w->doubted = doubt && w->back;
    while (status == STATUS_OK && pass_edge(w, to, &edge))
        status = reread(w, edge, edge);
    return status;
}

/* Like check(), for STORE_CACHE_ONLY, whose options drop no errors. */
static enum status check_cached(const struct checked_iter *w)
{
    if (count(w, rocksdb_internal_delete_skipped_count) - w->tombstones >
        STORE_ITER_TOMBSTONES_MAX)
        return STATUS_INCOMPLETE;
    return w->key.size ? STATUS_OK : status_of(w, w->it);
}

/* ---- moves ---- */

static void begin_move(struct checked_iter *w, struct slice from)
{
    buf_clear(&w->from);
    buf_append(&w->from, from.data, from.size);
    w->reads = count(w, rocksdb_block_read_count);
    w->seeks = count(w, rocksdb_seek_child_seek_count);
    errno = 0;
}

static void end_move(struct checked_iter *w)
{
    const int cause = errno;

    w->key = (struct slice){0};
    if (rocksdb_iter_valid(w->it))
        w->key.data = (const uint8_t *)rocksdb_iter_key(w->it, &w->key.size);
    if (w->status == STATUS_OK)
        w->status = w->edges ? check(w, cause) : check_cached(w);
}

void checked_iter_seek(struct checked_iter *w, struct slice key, bool back)
{
    const uint64_t newer = count(w, rocksdb_internal_recent_skipped_count);
    struct slice from, to;

    w->back = back;
    begin_move(w, key);
    key_gaps_skip(w->gaps, &w->from, back);
    from = buf_slice(&w->from);
    w->edge = w->edges ? sst_bounds_before(w->edges, from, back) : 0;
    errno = 0;
    seek(w->it, from, back);
    end_move(w);
    if (w->status != STATUS_OK ||
        count(w, rocksdb_internal_recent_skipped_count) - newer < GAP_KEYS_MIN)
        return;
    /* Remember the empty range that this seek crossed, unless it began outside
     * the bounds, where keys may exist that the iterator does not see. */
    if (slice_compare(from, w->o.lower) < 0 ||
        slice_compare(from, w->o.upper) > 0)
        return;
    to = w->key.size ? w->key : back ? w->o.lower : w->o.upper;
    key_gaps_add(w->gaps, back ? to : from, back ? from : to);
}

void checked_iter_last(struct checked_iter *w)
{
    w->back = true;
    w->edge = w->edges ? sst_bounds_before(w->edges, w->o.upper, false) : 0;
    begin_move(w, w->o.upper);
    rocksdb_iter_seek_to_last(w->it);
    end_move(w);
}

void checked_iter_step(struct checked_iter *w)
{
    if (w->edges)
        begin_move(w, w->key);
    step(w->it, w->back);
    end_move(w);
}

struct slice checked_iter_value(const struct checked_iter *w)
{
    struct slice value;

    value.data = (const uint8_t *)rocksdb_iter_value(w->it, &value.size);
    return value;
}
