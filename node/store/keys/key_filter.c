/* key_filter.c - see key_filter.h. */
#include "node/store/keys/key_filter.h"

#include <stdlib.h>
#include <unistd.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "node/store/rocks/patient.h"
#include "node/store/store_private.h"
#include "proto/base/invariant.h"

enum {
    /* Room for a key, its deadline row, and one row that is flushed later. That
     * gives less than 2% false positives. */
    KEY_BYTES = 4,
    KEY_BITS = 4, /* set for each row */
    BYTES_MIN = 16 << 10,
    BYTES_MAX = 64 << 20, /* an event loop allocates and frees it */
    CACHE_SHARE = 4,      /* all filters get a quarter of the row caches */
    MISFIT_FACTOR = 8,    /* too large or too full by this much: drop it */
    TINY_BYTES = 64 << 10, /* most files that opening a store scans */
    MISSES_MIN = 256,
    MISS_BYTES = 4096, /* bytes of files that one miss justifies scanning */
    PIECE_BYTES = 256 << 10,
    PAUSE_US = 4000, /* after each piece of a scan */
};

static bool covers(struct slice key)
{
    return key.data[0] == LAYOUT_DATA || key.data[0] == LAYOUT_DEADLINE;
}

/* Returns the key's word, and sets `*bits` to its bits in that word. */
static _Atomic uint64_t *locate(const struct store *s, struct slice key,
                                uint64_t *bits)
{
    uint64_t hash = XXH3_64bits_withSeed(key.data, key.size, ~s->env->row_seed);
    uint64_t words = s->filter.bytes / sizeof(uint64_t);

    *bits = 0;
    for (unsigned i = 0; i < KEY_BITS; i++)
        *bits |= UINT64_C(1) << (hash >> 6 * i & 63);
    return &s->filter.words[(hash >> 32) * words >> 32];
}

static void add(struct store *s, struct slice key)
{
    uint64_t bits;
    _Atomic uint64_t *word = locate(s, key, &bits);

    atomic_fetch_or_explicit(word, bits, memory_order_relaxed);
}

static bool is_in_files(struct store *s, struct slice key)
{
    char *err = NULL;
    rocksdb_pinnableslice_t *pin = rocksdb_get_pinned(
        s->db, s->env->read_any, (const char *)key.data, key.size, &err);

    rocksdb_free(err);
    if (!pin)
        return false;
    rocksdb_pinnableslice_destroy(pin);
    return true;
}

bool key_filter_lacks(struct store *s, struct slice key)
{
    const _Atomic uint64_t *word;
    uint64_t bits;

    if (!covers(key) || !atomic_load(&s->filter.complete))
        return false;
    word = locate(s, key, &bits);
    return (atomic_load_explicit(word, memory_order_relaxed) & bits) != bits;
}

bool key_filter_excludes(struct store *s, struct slice key)
{
    struct slice value;

    if (!key_filter_lacks(s, key))
        return false;
    if (s->immutable &&
        table_view_get(s->immutable_view, key, &value) != TABLE_UNKNOWN)
        return false;
    INVARIANT(!is_in_files(s, key));
    return true;
}

void key_filter_flush(struct store *s, struct slice key, bool deleted)
{
    if (!s->filter.words || !covers(key))
        return;
    s->filter.flushed++;
    if (!deleted)
        add(s, key);
}

void key_filter_missed(struct store *s, struct slice key)
{
    s->filter.misses += covers(key);
}

/* ---- scanning ---- */

/* Adds the files' keys of one kind. Returns false if some may be missing. */
static bool scan(struct store *s, char kind)
{
    const char end = (char)(kind + 1);
    rocksdb_readoptions_t *o = rocksdb_readoptions_create();
    rocksdb_iterator_t *it;
    size_t piece = 0;
    char *err = NULL;

    /* Otherwise RocksDB can hide a read error (rocks/checked_iter.h). */
    rocksdb_readoptions_set_ignore_range_deletions(o, 1);
    rocksdb_readoptions_set_iterate_upper_bound(o, &end, 1);
    rocksdb_readoptions_set_fill_cache(o, 0);
    it = rocksdb_create_iterator(s->db, o);
    for (rocksdb_iter_seek(it, &kind, 1);
         rocksdb_iter_valid(it) && !atomic_load(&s->closing);
         rocksdb_iter_next(it)) {
        size_t key_size, value_size;
        const char *key = rocksdb_iter_key(it, &key_size);
        add(s, slice_of(key, key_size));
        (void)rocksdb_iter_value(it, &value_size);
        piece += key_size + value_size;
        if (piece >= PIECE_BYTES) {
            piece = 0;
            usleep(PAUSE_US);
        }
    }
    rocksdb_iter_get_error(it, &err);
    rocksdb_iter_destroy(it);
    rocksdb_readoptions_destroy(o);
    return rocks_read_error(store_place(s), "key_filter", err) == STATUS_OK &&
           !atomic_load(&s->closing);
}

static void build(struct store *s)
{
    if (scan(s, LAYOUT_DATA) && scan(s, LAYOUT_DEADLINE))
        atomic_store(&s->filter.complete, true);
}

static void *scan_thread(void *arg)
{
    struct store *s = arg;

    (void)patient_begin();
    build(s);
    atomic_store(&s->env->filter_busy, false);
    return NULL;
}

/* ---- sizing ---- */

static bool allocate(struct store *s, uint64_t bytes)
{
    struct store_env *e = s->env;

    if (atomic_fetch_add(&e->filter_bytes, bytes) + bytes >
            e->options.row_cache_bytes / CACHE_SHARE ||
        bytes > BYTES_MAX) {
        atomic_fetch_sub(&e->filter_bytes, bytes);
        return false;
    }
    store_env_lend(e, &s->filter.bytes, bytes);
    s->filter.words = xcalloc(1, bytes);
    return true;
}

void key_filter_open(struct store *s)
{
    if (atomic_load(&s->load.file_bytes) <= TINY_BYTES &&
        !key_estimate_keys(&s->estimate) && allocate(s, BYTES_MIN))
        build(s);
}

void key_filter_release(struct store *s)
{
    struct key_filter *f = &s->filter;

    if (f->joinable)
        pthread_join(f->thread, NULL);
    atomic_fetch_sub(&s->env->filter_bytes, f->bytes);
    store_env_lend(s->env, &f->bytes, 0);
    free((void *)f->words);
    *f = (struct key_filter){0};
}

static void rebuild(struct store *s, uint64_t bytes)
{
    struct key_filter *f = &s->filter;

    if (atomic_exchange(&s->env->filter_busy, true))
        return;
    key_filter_release(s);
    f->joinable =
        allocate(s, bytes) && !pthread_create(&f->thread, NULL, scan_thread, s);
    if (!f->joinable)
        atomic_store(&s->env->filter_busy, false);
}

static void resize(struct store *s)
{
    struct key_filter *f = &s->filter;
    const uint64_t keys = key_estimate_keys(&s->estimate);
    const uint64_t bytes = MAX_OF(keys * KEY_BYTES, (uint64_t)BYTES_MIN);
    const uint64_t used = f->flushed * KEY_BYTES;
    const uint64_t cost = atomic_load(&s->load.file_bytes) / MISS_BYTES;

    if (used >= f->bytes && f->misses >= MISSES_MIN + cost)
        rebuild(s, bytes);
    else if (f->words &&
             (!atomic_load(&f->complete) || used > MISFIT_FACTOR * f->bytes ||
              f->bytes > MISFIT_FACTOR * bytes))
        key_filter_release(s);
}

void key_filter_maintain(struct store *s)
{
    struct key_filter *f = &s->filter;

    if (s->no_compaction ||
        (f->joinable && pthread_tryjoin_np(f->thread, NULL)))
        return;
    f->joinable = false;
    pthread_mutex_lock(&s->lock);
    if (!s->immutable && !s->estimate.partial)
        resize(s);
    pthread_mutex_unlock(&s->lock);
}
