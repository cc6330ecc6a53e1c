/* store_reclaim.c - what was deleted gives its space back.
 *
 * A delete hides a record; its bytes go when compactions have carried the
 * delete down to it, and those come of further writes. On a full disk there are
 * none: deleting would not help. So a while after the last delete the keys
 * between the first and the last deleted one are compacted, by a thread that
 * lets everybody else go first; one at a time in a node, and each store rests
 * for many times as long as it took, so that keys which go one by one for ever
 * cost little.
 *
 * Large commands leave their parts behind: a second range of keys. The pages of
 * collections are a third.
 *
 * A compaction keeps what was deleted for whoever still reads an earlier state,
 * also one that RocksDB begins by itself; and does not come back to it when
 * nobody does any more. So this waits for such readers, and then writes the
 * files anew in which deletes have come to the end and are still there.
 *
 * What was deleted before the store was opened is known only by the files that
 * have deletes. Those span far more keys than went, mostly all: so they are
 * looked at once, and not before space is scarce. */
#include <stdlib.h>
#include <unistd.h>

#include "node/store/rocks/large_values.h"
#include "node/store/rocks/patient.h"
#include "node/store/store_private.h"

enum {
    REST_TIMES = 100, /* as long as it took; and while space is scarce: */
    SCARCE_TIMES = 5,
    REST_MS_MIN = 60000,
    SCARCE_MS_MIN = 1000,
    LONG_TIMES = 30, /* then it begins although more is deleted */
    WAIT_US = 20000,
    SKIP = 0, /* BottommostLevelCompaction: only where a delete comes to it */
    FORCE = 2,
    READERS_MS = 600000, /* longer it does not wait for them */
};

static struct store_range *range_of(struct store_reclaim *r, struct slice key)
{
    switch (key.size ? key.data[0] : 0) {
    case LAYOUT_DATA:
        return &r->deleted[0];
    case LAYOUT_PART:
        return &r->deleted[1];
    case LAYOUT_PAGE:
        return &r->deleted[2];
    default:
        return NULL; /* small, and written all the time */
    }
}

static void keep(struct buf *bound, struct slice key)
{
    buf_clear(bound);
    buf_append(bound, key.data, key.size);
}

/* False: these keys are not worth it. */
static bool widen(struct store_reclaim *r, struct slice begin, struct slice end)
{
    struct store_range *x = range_of(r, begin);

    if (!x)
        return false;
    if (!x->last.size || slice_compare(begin, buf_slice(&x->first)) < 0)
        keep(&x->first, begin);
    if (!x->last.size || slice_compare(end, buf_slice(&x->last)) > 0)
        keep(&x->last, end);
    r->last_ms = store_now_ms();
    if (!r->first_ms)
        r->first_ms = r->last_ms;
    return true;
}

void store_reclaim_note(struct store *s, struct slice begin, struct slice end)
{
    if (widen(&s->reclaim, begin, end))
        s->reclaim.flush = s->tables_frozen + 1;
}

/* Of a file's keys [first, last], those that begin with `prefix`; of bodies
 * the keys of their heads. */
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

/* Note the keys of the files that have deletes, of single keys or of ranges.
 * Where files are scarce RocksDB has not counted in all: no entries. */
static void recall(struct store *s)
{
    static const uint8_t kinds[] = {LAYOUT_DATA, LAYOUT_PART, LAYOUT_PAGE};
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
        for (unsigned k = 0; k < ARRAY_LEN(kinds); k++)
            recall_kind(&s->reclaim, first, last, slice_of(&kinds[k], 1));
        recall_kind(&s->reclaim, first, last, slice_of(bodies, sizeof bodies));
    }
    rocksdb_livefiles_destroy(files);
}

static void compact_keys(struct store *s, rocksdb_compactoptions_t *o,
                         const struct buf *first, const struct buf *last)
{
    if (!atomic_load(&s->reclaim.stop))
        rocksdb_compact_range_cf_opt(s->db, s->cf, o, (const char *)first->data,
                                     first->size, (const char *)last->data,
                                     last->size);
}

/* Deletes that have nothing below them were of use to a reader alone. */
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

/* Small records, and the bodies of large ones, which lie apart. */
static void compact(struct store *s)
{
    struct store_reclaim *r = &s->reclaim;
    rocksdb_compactoptions_t *o = rocksdb_compactoptions_create();
    struct buf first = {0}, last = {0};

    rocksdb_compactoptions_set_exclusive_manual_compaction(o, 0);
    rocksdb_compactoptions_set_bottommost_level_compaction(o, SKIP);
    for (unsigned i = 0; i < STORE_RANGES; i++) {
        struct store_range *x = &r->working[i];
        if (x->last.size) {
            compact_keys(s, o, &x->first, &x->last);
            large_values_key(&first, buf_slice(&x->first));
            large_values_key(&last, buf_slice(&x->last));
            compact_keys(s, o, &first, &last);
        }
        buf_clear(&x->first);
        buf_clear(&x->last);
    }
    compact_rest(s, o);
    rocksdb_compactoptions_destroy(o);
    buf_release(&first);
    buf_release(&last);
}

static void *thread_main(void *arg)
{
    struct store *s = arg;
    struct store_reclaim *r = &s->reclaim;
    atomic_bool *busy = &s->env->reclaim_busy;
    uint64_t began;

    (void)patient_begin(); /* it ends with the thread */
    while (atomic_exchange(busy, true)) {
        if (atomic_load(&r->stop))
            return NULL;
        usleep(WAIT_US);
    }
    began = store_now_ms();
    compact(s);
    atomic_store(&r->took_ms, store_now_ms() - began);
    atomic_store(&r->ended_ms, store_now_ms());
    atomic_store(busy, false);
    atomic_store(&r->works, false);
    return NULL;
}

/* Take what was deleted until now. What is deleted from now on is for the next
 * time: it must not ask for another flush, and another one, for ever. */
static void take(struct store_reclaim *r)
{
    for (unsigned i = 0; i < STORE_RANGES; i++) {
        struct store_range old = r->working[i];
        r->working[i] = r->deleted[i];
        r->deleted[i] = old; /* empty */
    }
    r->first_ms = 0;
    r->taken_ms = store_now_ms();
    r->taken = r->flush;
}

/* Hand it over to a thread. */
static void begin(struct store *s)
{
    struct store_reclaim *r = &s->reclaim;

    store_reclaim_end(s); /* the last one has ended */
    r->taken_ms = 0;
    atomic_store(&r->stop, false);
    atomic_store(&r->works, true);
    r->thread_made = !pthread_create(&r->thread, NULL, thread_main, s);
    if (!r->thread_made)
        atomic_store(&r->works, false); /* the next delete begins again */
}

static bool rests(struct store *s, uint64_t now)
{
    struct store_reclaim *r = &s->reclaim;
    bool scarce = atomic_load(&s->env->space_scarce);
    uint64_t times = scarce ? SCARCE_TIMES : REST_TIMES;
    uint64_t least = scarce ? SCARCE_MS_MIN : REST_MS_MIN;
    uint64_t ended = atomic_load(&r->ended_ms);

    return ended &&
           now < ended + MAX_OF(times * atomic_load(&r->took_ms), least);
}

void store_env_space(struct store_env *e, bool scarce)
{
    atomic_store(&e->space_scarce, scarce);
}

bool store_reclaim_look(struct store *s)
{
    struct store_reclaim *r = &s->reclaim;
    uint64_t now = store_now_ms(), after = s->env->options.reclaim_after_ms;

    if (atomic_load(&r->works) || rests(s, now))
        return false;
    if (r->earlier && atomic_load(&s->env->space_scarce)) {
        r->earlier = false;
        recall(s);
    }
    if (!r->taken_ms) {
        if (!r->first_ms || (now < r->last_ms + after &&
                             now < r->first_ms + LONG_TIMES * after))
            return false;
        take(r);
    }
    if (atomic_load(&s->tables_flushed) < r->taken)
        return true;
    /* One is that of the present state. */
    if (store_property(s, "rocksdb.num-snapshots") > 1 &&
        now < r->taken_ms + READERS_MS)
        return false;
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
        rocksdb_disable_manual_compaction(s->db); /* waits until it has ended */
    }
    pthread_join(r->thread, NULL);
    r->thread_made = false;
}

void store_reclaim_release(struct store_reclaim *r)
{
    for (unsigned i = 0; i < STORE_RANGES; i++) {
        buf_release(&r->deleted[i].first);
        buf_release(&r->deleted[i].last);
        buf_release(&r->working[i].first);
        buf_release(&r->working[i].last);
    }
}
