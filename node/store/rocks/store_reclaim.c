/* store_reclaim.c - compacts the ranges in which keys were deleted.
 *
 * A delete only hides a record. Ordinary compactions remove both, but they
 * depend on further writes, and a full disk takes none. So a background thread
 * compacts such ranges, for one store of a node at a time. Its triggers are:
 *
 * Deletes, to free space (deleted_keys.h). Work starts a while after the last
 * delete. A pause follows that is many times as long as the work took, so a
 * trickle of deletes costs little. In a store without other load, it lasts an
 * hour. A mass delete ends the pause.
 *
 * Scans, which report the tombstones that they step over (skipping_iter.h). A
 * range is compacted once it has cost them enough: see tombstone_threshold().
 * This covers every kind of record, needs no pause in the deletes, and works
 * after a restart.
 *
 * The owner, for trimmed history (store_reclaim_trimmed()), or when the store
 * has shrunk and is quiet (store_reclaim_now()).
 *
 * Any compaction keeps the deleted records that an older view still needs, and
 * RocksDB does not revisit them later. So this module waits for such views, and
 * then also rewrites the bottom-level files that still contain tombstones.
 *
 * Deletes from before the store was opened are known only from the files that
 * contain tombstones. Their ranges usually span the whole store, so they are
 * compacted only once, when space is scarce or the owner asks for all. But the
 * keys of a flushed or dropped keyspace are easy to find, so the thread
 * searches for them once after the store is opened. */
#include <stdlib.h>
#include <unistd.h>

#include "node/store/rocks/large_values.h"
#include "node/store/rocks/patient.h"
#include "node/store/store_private.h"

enum {
    /* The pause after a compaction, as a multiple of its duration. The SCARCE
     * values apply while disk space is scarce. */
    REST_TIMES = 100,
    SCARCE_TIMES = 5,
    REST_MS_MIN = 60000,
    SCARCE_MS_MIN = 1000,
    TRICKLE_MS = 3600000, /* the pause while is_trickle() */
    /* Compaction normally waits until deletes have paused for reclaim_after_ms.
     * After this many times that long, it starts anyway. */
    LONG_TIMES = 30,
    URGENT_MS = 3000, /* an urgent request is repeated within this time */
    WAIT_US = 20000,
    SKIP = 0, /* values of RocksDB's BottommostLevelCompaction */
    FORCE = 2,
    READERS_MS = 600000, /* longest wait for older snapshots */
    INDEX_SAMPLE = 1024, /* only every n-th delete from an index is recorded */
    TOMBSTONES_MIN = 32768,    /* fewest tombstones that justify a compaction */
    STEP_BYTES = 512,    /* bytes of rewriting that one tombstone justifies */
    WHOLE_FLUSHES = 8, /* this and the next three: see struct compaction_plan */
    WHOLE_BYTES_MAX = 256 << 20,
    KEY_BYTES = 16 << 10,
    LEAST_BYTES = 1 << 20,
    SEARCHED_KEYS = 4,   /* in a row, by search_hidden() */
    RANGE_PAGES_MAX = 4096, /* a longer range may extend past its tree */
};

/* The record kinds to reclaim: BULK_KINDS kinds of data, then the indexes.
 * Sessions are omitted, because most never reach a file. */
enum { BULK_KINDS = 3 };
static const uint8_t kinds[STORE_RECLAIM_KINDS] = {
    LAYOUT_DATA,     LAYOUT_PART,     LAYOUT_PAGE,
    LAYOUT_DEADLINE, LAYOUT_EVICTION, LAYOUT_FENCE,
    LAYOUT_MARK,     LAYOUT_OWNER,    LAYOUT_DEAD,
};

/* Records a deleted range. Returns false if its kind is not reclaimed. */
static bool widen(struct store_reclaim *r, struct slice begin, struct slice end)
{
    const uint8_t *kind = memchr(kinds, begin.data[0], sizeof kinds);
    unsigned count = 1;

    if (!kind)
        return false;
    if (kind >= kinds + BULK_KINDS && slice_equal(begin, end)) {
        if (++r->unsampled[kind - kinds] % INDEX_SAMPLE)
            return true;
        count = INDEX_SAMPLE;
    }
    deleted_keys_add(&r->deleted[kind - kinds], begin, end, count);
    r->last_ms = store_now_ms();
    if (!r->first_ms)
        r->first_ms = r->last_ms;
    return true;
}

/* Returns the number of pages in a deleted range, or 0 if it is unknown. */
static uint32_t pages_in(struct slice begin, struct slice end)
{
    const size_t tree = LAYOUT_PAGE_KEY_BYTES - 4;
    uint32_t pages;

    if (!layout_is_page_key(begin) || !layout_is_page_key(end) ||
        memcmp(begin.data, end.data, tree) != 0)
        return 0;
    pages = get_be32(end.data + tree) - get_be32(begin.data + tree);
    return pages ? MIN_OF(pages, (uint32_t)RANGE_PAGES_MAX) : 1;
}

void store_reclaim_note(struct store *s, struct slice begin, struct slice end)
{
    s->reclaim.deleted_pages += pages_in(begin, end);
    if (begin.size && begin.data[0] == LAYOUT_HISTORY)
        s->reclaim.trim_flush = s->tables_frozen + 1;
    else if (begin.size && widen(&s->reclaim, begin, end))
        s->reclaim.flush = s->tables_frozen + 1;
}

void store_reclaim_note_removed(struct store *s)
{
    struct store_reclaim *r = &s->reclaim;

    /* Deletes have not paused. A flush now would write short-lived keys to a
     * file, and their deletes would call for the next flush. */
    r->last_ms = store_now_ms();
}

void store_reclaim_trimmed(struct store *s, struct slice begin,
                           struct slice end, uint64_t bytes, bool urgent)
{
    struct store_reclaim *r = &s->reclaim;

    if (urgent) {
        store_compact_hurry(s->env);
        atomic_store(&r->urgent_until_ms, store_now_ms() + URGENT_MS);
    }
    if (!r->taken_ms && !atomic_load(&r->works))
        (void)key_ranges_add(&r->trimmed, begin, end, bytes);
}

void store_reclaim_now(struct store *s, bool all)
{
    struct store_reclaim *r = &s->reclaim;

    r->hurried = true;
    r->all |= all;
    pthread_mutex_lock(&s->lock);
    /* Keys that were removed without a tombstone still take memory there. */
    if (atomic_load(&s->active_bytes))
        r->flush = s->tables_frozen + 1;
    pthread_mutex_unlock(&s->lock);
}

void store_reclaim_scanned(struct store *s, struct slice low, struct slice high,
                           uint64_t count)
{
    pthread_mutex_lock(&s->lock);
    (void)key_ranges_add(&s->reclaim.scanned, low, high, count);
    pthread_mutex_unlock(&s->lock);
}

/* Records as deleted the part of a file's range [first, last] that starts with
 * `prefix`. Separately stored large values are recorded under their normal
 * keys. */
static void recall_kind(struct store_reclaim *r, struct slice first,
                        struct slice last, struct slice prefix)
{
    size_t skip = prefix.size - 1;
    uint8_t bytes[2] = {0};
    struct slice behind = slice_of(bytes, prefix.size);

    memcpy(bytes, prefix.data, prefix.size);
    bytes[skip]++;
    if (slice_compare(last, prefix) < 0 || slice_compare(first, behind) >= 0)
        return;
    if (slice_compare(first, prefix) < 0)
        first = prefix;
    if (slice_compare(last, behind) > 0)
        last = behind;
    (void)widen(r, slice_of(first.data + skip, first.size - skip),
                slice_of(last.data + skip, last.size - skip));
}

/* Records the key ranges of the files that contain tombstones. Under a low open
 * file limit RocksDB lacks the counts of some files, and reports 0 entries. */
static void note_old_deletes(struct store *s)
{
    static const uint8_t bodies[] = {LARGE_VALUES_KIND, LAYOUT_DATA};
    const rocksdb_livefiles_t *files = rocksdb_livefiles(s->db);
    int n = rocksdb_livefiles_count(files);

    for (int i = 0; i < n; i++) {
        bool unknown = !rocksdb_livefiles_entries(files, i) &&
                       rocksdb_livefiles_level(files, i) < STORE_LEVELS - 1;
        struct slice first, last;
        if (!unknown && !rocksdb_livefiles_deletions(files, i))
            continue;
        first.data = (const uint8_t *)rocksdb_livefiles_smallestkey(
            files, i, &first.size);
        last.data = (const uint8_t *)rocksdb_livefiles_largestkey(files, i,
                                                                  &last.size);
        for (unsigned k = 0; k < BULK_KINDS; k++)
            recall_kind(&s->reclaim, first, last, slice_of(&kinds[k], 1));
        recall_kind(&s->reclaim, first, last, slice_of(bodies, sizeof bodies));
    }
    rocksdb_livefiles_destroy(files);
}

/* State for compacting the small records or, with `bodies`, the large
 * values. */
struct pass {
    struct store *store;
    rocksdb_compactoptions_t *options;
    bool bodies;
    struct buf first, last;
};

static const char *file_key(const struct pass *p, struct buf *out,
                            struct slice key)
{
    buf_clear(out);
    if (p->bodies)
        large_values_key(out, key);
    else
        buf_append(out, key.data, key.size);
    return (const char *)out->data;
}

uint64_t store_file_bytes(struct store *s, struct slice begin,
                          struct slice end)
{
    const char *from = (const char *)begin.data, *to = (const char *)end.data;
    uint64_t bytes = 0;
    char *err = NULL;

    if (slice_compare(begin, end) < 0)
        rocksdb_approximate_sizes(s->db, 1, &from, &begin.size, &to, &end.size,
                                  &bytes, &err);
    (void)rocks_error(store_place(s), "reclaim_sizes", err, NULL, 0);
    return bytes;
}

static uint64_t size_of_keys(void *arg, struct slice first, struct slice last)
{
    struct pass *p = arg;

    file_key(p, &p->first, first);
    file_key(p, &p->last, last);
    return store_file_bytes(p->store, buf_slice(&p->first),
                            buf_slice(&p->last));
}

static void compact_keys(void *arg, struct slice first, struct slice last)
{
    struct pass *p = arg;
    struct store *s = p->store;
    const char *from = file_key(p, &p->first, first);
    const char *to = file_key(p, &p->last, last);

    if (!atomic_load(&s->reclaim.stop))
        rocksdb_compact_range_cf_opt(s->db, s->cf, p->options, from,
                                     p->first.size, to, p->last.size);
}

static void compact_deleted(struct pass *p, struct deleted_keys *d)
{
    struct store_env *e = p->store->env;
    const uint64_t whole = MIN_OF(WHOLE_FLUSHES * e->options.group_flush_bytes,
                                  (uint64_t)WHOLE_BYTES_MAX);
    const struct compaction_plan plan = {
        .whole_bytes = atomic_load(&e->space_scarce) ? UINT64_MAX : whole,
        .key_bytes = p->bodies ? 2 * (uint64_t)VALUE_BYTES_MAX : KEY_BYTES,
        .least_bytes = LEAST_BYTES,
        .size = size_of_keys,
        .compact = compact_keys,
        .arg = p,
    };

    if (!deleted_keys_compact(d, &plan))
        p->store->reclaim.earlier = true;
}

/* Rewrites the bottom-level files that contain tombstones, which were kept only
 * for older snapshots. */
static void compact_rest(struct store *s, rocksdb_compactoptions_t *o)
{
    const rocksdb_livefiles_t *files = rocksdb_livefiles(s->db);
    int n = rocksdb_livefiles_count(files);

    rocksdb_compactoptions_set_bottommost_level_compaction(o, FORCE);
    for (int i = 0; i < n && !atomic_load(&s->reclaim.stop); i++) {
        size_t first_size, last_size;
        const char *first =
            rocksdb_livefiles_smallestkey(files, i, &first_size);
        const char *last = rocksdb_livefiles_largestkey(files, i, &last_size);
        if (rocksdb_livefiles_level(files, i) == STORE_LEVELS - 1 &&
            rocksdb_livefiles_deletions(files, i))
            rocksdb_compact_range_cf_opt(s->db, s->cf, o, first, first_size,
                                         last, last_size);
    }
    rocksdb_livefiles_destroy(files);
}

/* Returns true if a range deletion hides one of the next keys from `it` that
 * start with `prefix`. */
static bool meets_hidden(struct store *s, rocksdb_iterator_t *it,
                         struct slice prefix)
{
    rocksdb_readoptions_t *how = rocksdb_readoptions_create();
    bool hidden = false;
    char *err = NULL;

    for (unsigned i = 0; i < SEARCHED_KEYS && !hidden && rocksdb_iter_valid(it);
         i++, rocksdb_iter_next(it)) {
        size_t size;
        const char *key = rocksdb_iter_key(it, &size);
        rocksdb_pinnableslice_t *value;
        if (size < prefix.size || memcmp(key, prefix.data, prefix.size) != 0)
            break;
        value = rocksdb_get_pinned(s->db, how, key, size, &err);
        hidden = !value;
        rocksdb_pinnableslice_destroy(value);
    }
    rocksdb_readoptions_destroy(how);
    return !rocks_error(store_place(s), "reclaim_get", err, NULL, 0) && hidden;
}

/* Adds to the work each keyspace whose deleted keys are still in the files. It
 * checks a few keys for each first byte of the users' keys. */
static void search_hidden(struct store *s)
{
    rocksdb_readoptions_t *raw = rocksdb_readoptions_create();
    uint8_t at[LAYOUT_DATA_PREFIX_BYTES + 1];
    struct buf next = {0};
    rocksdb_iterator_t *it;

    rocksdb_readoptions_set_ignore_range_deletions(raw, 1);
    it = rocksdb_create_iterator(s->db, raw);
    for (buf_u8(&next, LAYOUT_DATA); !atomic_load(&s->reclaim.stop);) {
        size_t size = 0;
        const char *key;
        bool hidden;
        rocksdb_iter_seek(it, (const char *)next.data, next.size);
        key = rocksdb_iter_valid(it) ? rocksdb_iter_key(it, &size) : "";
        if (size < sizeof at || key[0] != LAYOUT_DATA)
            break;
        memcpy(at, key, sizeof at);
        hidden = meets_hidden(s, it, slice_of(at, sizeof at));
        buf_clear(&next);
        layout_prefix_end(&next, slice_of(at, sizeof at - hidden));
        for (unsigned k = 0; hidden && k < STORE_RECLAIM_KINDS; k++) {
            struct buf end = {0};
            at[0] = kinds[k];
            layout_prefix_end(&end, slice_of(at, sizeof at - 1));
            if (strchr("dtow", kinds[k])) /* ordered by keyspace (layout.h) */
                deleted_keys_add(&s->reclaim.working.deleted[k],
                                 slice_of(at, sizeof at - 1), buf_slice(&end),
                                 1);
            buf_release(&end);
        }
    }
    buf_release(&next);
    rocksdb_iter_destroy(it);
    rocksdb_readoptions_destroy(raw);
}

static void release_working(struct store_reclaim *r)
{
    for (unsigned i = 0; i < STORE_RECLAIM_KINDS; i++)
        deleted_keys_release(&r->working.deleted[i]);
    key_ranges_release(&r->working.scanned);
}

static void compact(struct store *s)
{
    struct store_reclaim *r = &s->reclaim;
    struct pass p = {.store = s, .options = rocksdb_compactoptions_create()};

    rocksdb_compactoptions_set_exclusive_manual_compaction(p.options, 0);
    rocksdb_compactoptions_set_bottommost_level_compaction(p.options, SKIP);
    for (unsigned i = 0; i < r->working.scanned.n; i++)
        compact_keys(&p, buf_slice(&r->working.scanned.v[i].low),
                     buf_slice(&r->working.scanned.v[i].high));
    for (unsigned i = 0; i < STORE_RECLAIM_KINDS; i++)
        compact_deleted(&p, &r->working.deleted[i]);
    p.bodies = true;
    for (unsigned i = 0; i < BULK_KINDS; i++)
        compact_deleted(&p, &r->working.deleted[i]);
    compact_rest(s, p.options);
    rocksdb_compactoptions_destroy(p.options);
    buf_release(&p.first);
    buf_release(&p.last);
}

static bool has_deletes(const struct deleted_keys *by_kind, uint64_t count)
{
    for (unsigned i = 0; i < STORE_RECLAIM_KINDS; i++)
        if (by_kind[i].span.weight >= count)
            return true;
    return false;
}

static void *thread_main(void *arg)
{
    static const uint8_t bodies[] = {LARGE_VALUES_KIND, LARGE_VALUES_KIND + 1};
    struct store *s = arg;
    struct store_reclaim *r = &s->reclaim;
    atomic_bool *busy = &s->env->reclaim_busy;
    uint64_t began;

    (void)patient_begin(); /* low priority until the thread exits */
    while (atomic_exchange(busy, true)) {
        if (atomic_load(&r->stop))
            return NULL;
        usleep(WAIT_US);
    }
    began = store_now_ms();
    if (r->working.search)
        search_hidden(s);
    if (!s->no_compaction &&
        (!r->working.search || has_deletes(r->working.deleted, 1)))
        compact(s);
    if (has_deletes(r->working.deleted, 1)) {
        atomic_store(&r->took_ms, store_now_ms() - began);
        atomic_store(&r->ended_ms, store_now_ms());
    }
    atomic_store(&r->ended_flush, atomic_load(&s->tables_flushed));
    atomic_store(&r->body_bytes, store_file_bytes(s, slice_of(bodies, 1),
                                                  slice_of(bodies + 1, 1)));
    release_working(r);
    pthread_mutex_lock(&s->lock);
    key_ranges_release(&r->scanned); /* drop the now stale tombstone counts */
    pthread_mutex_unlock(&s->lock);
    atomic_store(busy, false);
    atomic_store(&r->works, false);
    return NULL;
}

/* Selects the deletes so far for the coming compaction. Later deletes wait for
 * the next one, or they would keep postponing this one with further flushes. */
static void take_deleted(struct store_reclaim *r)
{
    memcpy(r->working.deleted, r->deleted, sizeof r->deleted);
    memset(r->deleted, 0, sizeof r->deleted);
    r->first_ms = 0;
}

/* The number of tombstones that justifies a compaction of this store. */
static uint64_t tombstone_threshold(struct store *s)
{
    uint64_t bytes = store_property(s, "rocksdb.live-sst-files-size");

    bytes = MIN_OF(bytes, (uint64_t)STORE_COMPACT_BYTES_MAX / 2);
    return MAX_OF(bytes / STEP_BYTES, (uint64_t)TOMBSTONES_MIN);
}

static uint64_t scanned_tombstones(struct store *s)
{
    uint64_t sum = 0;

    pthread_mutex_lock(&s->lock);
    for (unsigned i = 0; i < s->reclaim.scanned.n; i++)
        sum += s->reclaim.scanned.v[i].weight;
    pthread_mutex_unlock(&s->lock);
    return sum;
}

/* If tombstones have cost the scans enough, add the ranges with at least half
 * the average cost to `out`, and start counting again. */
static void take_scanned(struct store *s, struct key_ranges *out)
{
    struct key_ranges *all = &s->reclaim.scanned;
    uint64_t sum = scanned_tombstones(s);

    if (sum < TOMBSTONES_MIN || sum < tombstone_threshold(s))
        return;
    pthread_mutex_lock(&s->lock);
    for (unsigned i = 0; i < all->n; i++)
        if (2 * all->v[i].weight * all->n >= sum)
            (void)key_ranges_add(out, buf_slice(&all->v[i].low),
                                 buf_slice(&all->v[i].high), all->v[i].weight);
    key_ranges_release(all);
    pthread_mutex_unlock(&s->lock);
}

/* Starts a thread that compacts the ranges in reclaim.working. */
static void begin(struct store *s)
{
    struct store_reclaim *r = &s->reclaim;

    store_reclaim_end(s); /* join the previous thread, which has finished */
    r->taken_ms = 0;
    atomic_store(&r->stop, false);
    atomic_store(&r->works, true);
    r->thread_made = !pthread_create(&r->thread, NULL, thread_main, s);
    if (!r->thread_made)
        atomic_store(&r->works, false); /* the next delete triggers a retry */
}

/* Returns true if nothing was flushed since the last compaction, and the
 * pending deletes cannot free half of what another one would rewrite. */
static bool is_trickle(struct store *s)
{
    const struct store_reclaim *r = &s->reclaim;
    const uint64_t files = atomic_load(&s->load.file_bytes);
    uint64_t freed = atomic_load(&r->body_bytes);

    for (unsigned i = 0; i < BULK_KINDS; i++) {
        if (r->deleted[i].ranges.size)
            return false;
        freed += r->deleted[i].span.weight * LARGE_VALUES_BYTES;
    }
    return atomic_load(&r->ended_flush) == atomic_load(&s->tables_flushed) &&
           2 * freed < MIN_OF(files, (uint64_t)STORE_COMPACT_BYTES_MAX);
}

static bool is_pausing(struct store *s, uint64_t now)
{
    struct store_reclaim *r = &s->reclaim;
    bool scarce = atomic_load(&s->env->space_scarce);
    uint64_t times = scarce ? SCARCE_TIMES : REST_TIMES;
    uint64_t least = scarce ? SCARCE_MS_MIN : REST_MS_MIN;
    uint64_t ended = atomic_load(&r->ended_ms);

    if (!scarce && is_trickle(s))
        least = TRICKLE_MS;
    return ended &&
           now < ended + MAX_OF(times * atomic_load(&r->took_ms), least);
}

void store_env_space(struct store_env *e, bool scarce)
{
    atomic_store(&e->space_scarce, scarce);
}

static bool deletes_are_due(struct store *s, uint64_t now)
{
    const struct store_reclaim *r = &s->reclaim;
    const uint64_t after = s->env->options.reclaim_after_ms;

    if (!r->first_ms)
        return false;
    if (now < r->last_ms + after)
        return now >= r->first_ms + LONG_TIMES * after && !is_pausing(s, now);
    return !is_pausing(s, now) ||
           (has_deletes(r->deleted, TOMBSTONES_MIN) &&
            has_deletes(r->deleted, tombstone_threshold(s)));
}

/* Selects the ranges to compact. Returns false if no compaction is due. */
static bool take(struct store *s, uint64_t now)
{
    struct store_reclaim *r = &s->reclaim;

    release_working(r); /* left over if a thread could not be created */
    if (r->trimmed.n) {
        r->working.scanned = r->trimmed;
        r->trimmed = (struct key_ranges){0};
        r->flush = MAX_OF(r->flush, r->trim_flush);
    }
    if (r->earlier && atomic_load(&s->env->space_scarce) &&
        !is_pausing(s, now)) {
        r->earlier = false;
        note_old_deletes(s);
    }
    if (!r->began_ms || now >= r->began_ms + s->env->options.reclaim_after_ms)
        take_scanned(s, &r->working.scanned);
    if (r->all) {
        static const uint8_t bounds[] = {0, LAYOUT_HISTORY};
        (void)key_ranges_add(&r->working.scanned, slice_of(bounds, 1),
                             slice_of(bounds + 1, 1), UINT32_MAX);
        r->earlier = false;
    }
    r->working.search = false;
    if (r->hurried || deletes_are_due(s, now))
        take_deleted(r);
    else if (!r->working.scanned.n && r->searched)
        return false;
    else if (!r->working.scanned.n)
        r->searched = r->working.search = true;
    r->hurried = r->all = false;
    r->taken_ms = now;
    r->taken = r->working.search ? 0 : r->flush;
    r->sequence = 0;
    return true;
}

/* Compactions are throttled in favor of writes. Lift that while tombstones are
 * slowing down scans. */
static void hurry_for_scans(struct store *s)
{
    struct key_ranges slow = {0};

    take_scanned(s, &slow);
    if (slow.n)
        store_compact_hurry(s->env);
    key_ranges_release(&slow);
}

bool store_reclaim_look(struct store *s)
{
    struct store_reclaim *r = &s->reclaim;
    uint64_t now = store_now_ms();

    store_estimate_look(s, false);
    if (atomic_load(&r->works)) {
        hurry_for_scans(s);
        return false;
    }
    if (!r->taken_ms && !take(s, now))
        return false;
    if (atomic_load(&s->tables_flushed) < r->taken)
        return true;
    if (!r->sequence)
        r->sequence = rocksdb_get_latest_sequence_number(s->db);
    /* Wait for snapshots that predate the deletes. The store itself always
     * holds one snapshot, of its current state. */
    if (store_property(s, "rocksdb.num-snapshots") > 1 &&
        store_property(s, "rocksdb.oldest-snapshot-sequence") < r->sequence &&
        now < r->taken_ms + READERS_MS)
        return false;
    r->began_ms = now;
    begin(s);
    return false;
}

void store_reclaim_end(struct store *s)
{
    struct store_reclaim *r = &s->reclaim;

    if (!r->thread_made)
        return;
    if (atomic_load(&r->works)) {
        atomic_store(&r->stop, true);
        rocksdb_disable_manual_compaction(s->db); /* blocks until it stops */
    }
    pthread_join(r->thread, NULL);
    r->thread_made = false;
}

void store_reclaim_release(struct store_reclaim *r)
{
    for (unsigned i = 0; i < STORE_RECLAIM_KINDS; i++)
        deleted_keys_release(&r->deleted[i]);
    key_ranges_release(&r->scanned);
    key_ranges_release(&r->trimmed);
    release_working(r);
}
