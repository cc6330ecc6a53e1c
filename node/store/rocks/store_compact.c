/* store_compact.c - compactions that rest.
 *
 * RocksDB compacts as fast as the disk takes it. What it offers against that
 * is a fixed rate: high enough for the worst load it helps nobody, low enough
 * to help it holds that load up. But it shows each value that it is about to
 * write to a filter, on the compaction's own thread. Ours keeps them all, and
 * rests behind each piece of them.
 *
 * It is writes that would wait: their syncs need the disk. So it does not rest
 *   - while nobody writes, or hardly: what is done now disturbs nobody later;
 *   - while many reads have to look into files: each table that is not merged
 *     costs every one of them;
 *   - while tables come in faster than compactions that rest can deal with: a
 *     flush that finds twice as many tables in L0 as call for a compaction
 *     makes those of the whole node hurry for a while, as they share threads.
 *
 * One writes its tables anew before it gives the old ones back: whoever lets a
 * disk fill up has to leave it room for that. */
#include <unistd.h>

#include "node/store/store_private.h"

enum {
    PIECE_BYTES = 64 * 1024,
    RECORD_BYTES = 16, /* beside key and value */
    REST_US = 20000,   /* between pieces: 3 MiB/s */
    HURRY_MS = 10000,
    LOOK_MS = 250,     /* how much went on in this time decides for the next: */
    WRITES_FEW = 5,    /* write sets; an idle group has one now and then */
    READS_MANY = 250,
};

void store_compact_hurry(struct store_env *e)
{
    atomic_store(&e->compact_hurry_until_ms, store_now_ms() + HURRY_MS);
}

/* Does anybody gain by rests? Several threads may ask at once: it does not
 * matter who of them counts. */
static bool disturbs(struct store_env *e, uint64_t now)
{
    uint64_t since = atomic_load(&e->load_since_ms);

    if (now >= since + LOOK_MS &&
        atomic_compare_exchange_strong(&e->load_since_ms, &since, now)) {
        unsigned reads = atomic_exchange(&e->file_reads, 0);
        unsigned writes = atomic_exchange(&e->applies, 0);
        uint64_t spans = MIN_OF((now - since) / LOOK_MS, UINT64_C(1000));
        atomic_store(&e->load_disturbed, writes > WRITES_FEW * spans &&
                                             reads < READS_MANY * spans);
    }
    return atomic_load(&e->load_disturbed);
}

unsigned store_compact_rest_us(struct store_env *e)
{
    uint64_t now = store_now_ms();

    return now < atomic_load(&e->compact_hurry_until_ms) || !disturbs(e, now)
               ? 0
               : REST_US;
}

static void piece_ended(struct store_env *e)
{
    unsigned us = store_compact_rest_us(e);

    if (e->options.on_compact_piece)
        e->options.on_compact_piece(e->options.compact_piece_arg);
    if (us)
        usleep(us);
}

/* RocksDB's compaction filter: nonzero would remove the record. */
static unsigned char filter(void *env, int level UNUSED,
                            const char *key UNUSED, size_t key_size,
                            const char *value UNUSED, size_t value_size,
                            char **new_value UNUSED, size_t *new_size UNUSED,
                            unsigned char *changed UNUSED)
{
    static _Thread_local size_t piece;

    piece += RECORD_BYTES + key_size + value_size;
    if (piece >= PIECE_BYTES) {
        atomic_fetch_add(&((struct store_env *)env)->compact_written, piece);
        piece = 0;
        piece_ended(env);
    }
    return 0;
}

static const char *filter_name(void *env UNUSED)
{
    return "rest";
}

static void filter_destroyed(void *env UNUSED)
{
}

/* Each compaction asks for its own: so it is known that one begins. */
static rocksdb_compactionfilter_t *filter_new(
    void *env, rocksdb_compactionfiltercontext_t *context UNUSED)
{
    atomic_store(&((struct store_env *)env)->compact_written, 0);
    return rocksdb_compactionfilter_create(env, filter_destroyed, filter,
                                           filter_name);
}

rocksdb_compactionfilterfactory_t *store_compact_filters(struct store_env *e)
{
    return rocksdb_compactionfilterfactory_create(e, filter_destroyed,
                                                  filter_new, filter_name);
}

uint64_t store_env_needs(struct store_env *e)
{
    uint64_t most = 0, pages = 0, written, tables;
    bool runs = false;

    pthread_mutex_lock(&e->mutex);
    for (struct store *s = e->stores; s; s = s->next) {
        uint64_t size;
        if (atomic_load(&s->closing))
            continue;
        size = store_property(s, "rocksdb.live-sst-files-size");
        most = MAX_OF(most, size);
        pages += atomic_load(&s->page_bytes);
        runs = runs || store_property(s, "rocksdb.num-running-compactions");
    }
    pthread_mutex_unlock(&e->mutex);
    if (!runs)
        atomic_store(&e->compact_written, 0);
    most = MIN_OF(most, (uint64_t)STORE_COMPACT_BYTES_MAX);
    written = atomic_load(&e->compact_written);
    tables = atomic_load(&e->active_bytes) + atomic_load(&e->flushing_bytes);
    /* The caches may pay for three of four pages: see store_account(). */
    tables += MIN_OF(3 * pages, atomic_load(&e->rows.bytes));
    return tables + (most > written ? most - written : 0);
}
