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
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "node/store/store_private.h"

enum {
    PIECE_BYTES = 64 * 1024,
    RECORD_BYTES = 16, /* beside key and value */
    REST_US = 20000,   /* between pieces: 3 MiB/s */
    COUNT_PIECES = 16, /* between calls of count_written() */
    HURRY_MS = 10000,
    LOOK_MS = 250,     /* how much went on in this time decides for the next: */
    WRITES_FEW = 5,    /* write sets; an idle group has one now and then */
    READS_MANY = 250,
};

struct compaction {
    struct store_env *env;
    uint64_t before;  /* thread_written() when it began */
    uint64_t written; /* to its files so far */
    size_t piece;
    unsigned pieces;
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

    atomic_store(&e->load.compacted_ms, store_now_ms());
    if (e->options.on_compact_piece)
        e->options.on_compact_piece(e->options.compact_piece_arg);
    if (us)
        usleep(us);
}

/* Bytes that this thread has written to files, or `unknown`. */
static uint64_t thread_written(uint64_t unknown)
{
    FILE *f = fopen("/proc/thread-self/io", "re");
    unsigned long long bytes;

    if (!f)
        return unknown;
    if (fscanf(f, "rchar: %*s wchar: %llu", &bytes) != 1)
        bytes = unknown;
    fclose(f);
    return bytes;
}

/* The filter sees records before compression, so it has to ask the kernel. If
 * that fails, too much space stays reserved. */
static void count_written(struct compaction *c)
{
    uint64_t total = thread_written(0);

    if (total <= c->before)
        return;
    atomic_fetch_add(&c->env->compact_written, total - c->before - c->written);
    c->written = total - c->before;
}

/* RocksDB's compaction filter: nonzero would remove the record. */
static unsigned char filter(void *arg, int level UNUSED,
                            const char *key UNUSED, size_t key_size,
                            const char *value UNUSED, size_t value_size,
                            char **new_value UNUSED, size_t *new_size UNUSED,
                            unsigned char *changed UNUSED)
{
    struct compaction *c = arg;

    c->piece += RECORD_BYTES + key_size + value_size;
    if (c->piece >= PIECE_BYTES) {
        if (++c->pieces % COUNT_PIECES == 0)
            count_written(c);
        c->piece = 0;
        piece_ended(c->env);
    }
    return 0;
}

static const char *filter_name(void *arg UNUSED)
{
    return "rest";
}

static void filter_free(void *arg)
{
    struct compaction *c = arg;

    count_written(c);
    atomic_store(&c->env->compact_ended, c->written);
    atomic_fetch_sub(&c->env->compactions, 1);
    atomic_fetch_sub(&c->env->compact_written, c->written);
    free(c);
}

/* Each compaction asks for its own: so it is known that one begins. */
static rocksdb_compactionfilter_t *filter_new(
    void *env, rocksdb_compactionfiltercontext_t *context UNUSED)
{
    struct compaction *c = xcalloc(1, sizeof *c);

    c->env = env;
    c->before = thread_written(UINT64_MAX);
    atomic_fetch_add(&c->env->compactions, 1);
    return rocksdb_compactionfilter_create(c, filter_free, filter, filter_name);
}

static void factory_free(void *env UNUSED)
{
}

rocksdb_compactionfilterfactory_t *store_compact_filters(struct store_env *e)
{
    return rocksdb_compactionfilterfactory_create(e, factory_free, filter_new,
                                                  filter_name);
}

static uint64_t unflushed_bytes(struct store_env *e)
{
    return atomic_load(&e->active_bytes) + atomic_load(&e->flushing_bytes);
}

uint64_t store_env_needs_max(struct store_env *e)
{
    return 4 * unflushed_bytes(e) + /* see below */
           (uint64_t)e->options.compaction_threads * STORE_COMPACT_BYTES_MAX;
}

uint64_t store_env_needs(struct store_env *e)
{
    uint64_t most = 0, all = 0, pages = 0, running = 0, written;

    pthread_mutex_lock(&e->mutex);
    for (struct store *s = e->stores; s; s = s->next) {
        uint64_t size;
        if (atomic_load(&s->closing))
            continue;
        size = store_property(s, "rocksdb.live-sst-files-size");
        most = MAX_OF(most, size);
        all += size;
        pages += atomic_load(&s->page_bytes);
        running += store_property(s, "rocksdb.num-running-compactions");
    }
    pthread_mutex_unlock(&e->mutex);
    most = MIN_OF(most, (uint64_t)STORE_COMPACT_BYTES_MAX);
    /* No table is in two compactions at once. */
    most = MIN_OF(most * e->options.compaction_threads, all);
    written = atomic_load(&e->compact_written);
    if (running > atomic_load(&e->compactions)) /* its inputs are still there */
        written += atomic_load(&e->compact_ended);
    /* The caches may pay for three of four pages: see store_account(). */
    pages = MIN_OF(3 * pages, atomic_load(&e->rows.bytes));
    return unflushed_bytes(e) + pages + most - MIN_OF(most, written);
}
