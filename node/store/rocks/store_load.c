/* store_load.c - measures the stores, and derives the node's pressure and the
 * size of its block cache. See store_env_tick() in store_env.h.
 *
 * RocksDB holds its mutex across a sync while it ingests a file. Each store
 * therefore publishes its figures when that cannot happen, and the tick reads
 * only those. */
#include "node/store/rocks/pressure.h"
#include "node/store/store_private.h"

enum {
    IDLE_MEASURE_MS = 10000,
    /* Work without progress for this long counts as hung. Throttling writes
     * would not help: the store must stall, so that its group continues without
     * it. */
    FLUSH_HUNG_MS = 2000,
    COMPACTION_HUNG_MS = 10000,
    /* Sizes the block cache so that all indexes and filters fit. They take up
     * to a 32nd of compressed files, and have priority in half of the cache. */
    FILE_BYTES_PER_CACHE_BYTE = 16,
    /* RocksDB keeps the blocks of deleted tables until the cache is full. A
     * large cache is therefore limited to a multiple of the files' size, which
     * allows for compression. */
    LARGE_CACHE_BYTES = 256 << 20,
    CACHE_BYTES_PER_FILE_BYTE = 4,
    /* Most that the block cache shrinks per tick, because the calling thread
     * does the freeing. */
    SHRINK_BYTES = 4 << 20,
};

void store_measure(struct store *s)
{
    const struct compaction_backlog b = {
        .tables_l0 = store_tables_l0(s),
        .stall_tables = s->env->options.stall_tables,
        .debt_bytes =
            store_property(s, "rocksdb.estimate-pending-compaction-bytes"),
        .file_bytes = store_property(s, "rocksdb.live-sst-files-size")};
    uint64_t before = atomic_exchange(&s->load.file_bytes, b.file_bytes);
    unsigned pressure = s->no_compaction ? 0 : pressure_of_backlog(&b);

    if (pressure && store_background_status(s) != STATUS_OK)
        pressure = 0;
    atomic_fetch_add(&s->env->load.file_bytes, b.file_bytes - before);
    atomic_store(&s->load.pressure, pressure);
    atomic_store(&s->load.in_debt,
                 !s->no_compaction && (b.debt_bytes || pressure));
    atomic_store(&s->load.measured_ms, store_now_ms());
}

void store_measure_if_due(struct store *s)
{
    if (store_flush_state(s) != FLUSH_RUNNING &&
        (atomic_load(&s->load.in_debt) ||
         store_now_ms() >= atomic_load(&s->load.measured_ms) + IDLE_MEASURE_MS))
        store_measure(s);
}

/* Shifts memory between the row caches and the block cache as the files grow or
 * shrink. The block cache grows only by what the row caches have freed. */
static void size_caches(struct store_env *e)
{
    const uint64_t least = e->options.cache_bytes;
    const uint64_t own = e->options.row_cache_bytes;
    const uint64_t total =
        least + own - MIN_OF(own, atomic_load(&e->lent_bytes));
    const uint64_t size = rocksdb_cache_get_capacity(e->cache);
    const uint64_t rows = atomic_load(&e->rows.bytes);
    const uint64_t files = atomic_load(&e->load.file_bytes);
    const uint64_t useful =
        MAX_OF(files * CACHE_BYTES_PER_FILE_BYTE, (uint64_t)LARGE_CACHE_BYTES);
    uint64_t want = MIN_OF(files / FILE_BYTES_PER_CACHE_BYTE, total / 4 * 3);

    want = e->options.cache_grows ? MAX_OF(want, MIN_OF(least, useful)) : least;
    if (want + SHRINK_BYTES < size)
        want = size - SHRINK_BYTES;
    atomic_store(&e->rows.bytes_max, total - want);
    if (want >= size && rows > total - want) {
        atomic_store(&e->rows.wanted, true);
        want = MAX_OF(size, total - MIN_OF(total, rows));
    }
    if (want != size)
        rocksdb_cache_set_capacity(e->cache, want);
}

/* After the files have shrunk to half, most cached blocks are of deleted
 * tables. Evicts the least recently used, down to what the files could fill. */
static void evict_dead_blocks(struct store_env *e)
{
    const uint64_t files = atomic_load(&e->load.file_bytes);
    const uint64_t keep = files * CACHE_BYTES_PER_FILE_BYTE;
    uint64_t size, used;

    e->load.peak_bytes = MAX_OF(e->load.peak_bytes, files);
    if (files >= e->load.peak_bytes / 2)
        return;
    size = rocksdb_cache_get_capacity(e->cache);
    used = rocksdb_cache_get_usage(e->cache);
    if (used > keep + SHRINK_BYTES) {
        rocksdb_cache_set_capacity(e->cache, used - SHRINK_BYTES);
        rocksdb_cache_set_capacity(e->cache, size);
    }
    if (rocksdb_cache_get_usage(e->cache) >= used) /* done, or all pinned */
        e->load.peak_bytes = files;
}

static unsigned node_pressure(struct store_env *e)
{
    struct env_load *load = &e->load;
    const uint64_t now = store_now_ms();
    const bool flushes = now < atomic_load(&load->flushed_ms) + FLUSH_HUNG_MS;
    const bool compacts =
        now < atomic_load(&load->compacted_ms) + COMPACTION_HUNG_MS;
    unsigned memory = 0, backlog = 0;
    bool in_debt = false;

    pthread_mutex_lock(&e->mutex);
    for (struct store *s = e->stores; s && (flushes || compacts); s = s->next) {
        if (store_flush_status(s) != STATUS_OK)
            continue;
        if (flushes && store_flush_state(s) == FLUSH_RUNNING)
            memory = MAX_OF(memory, store_budget_pressure(s));
        if (compacts) {
            backlog = MAX_OF(backlog, atomic_load(&s->load.pressure));
            in_debt |= atomic_load(&s->load.in_debt);
        }
    }
    pthread_mutex_unlock(&e->mutex);
    load->backlog = pressure_smooth(load->backlog, backlog, in_debt);
    if (load->backlog)
        store_compact_hurry(e);
    return MAX_OF(memory, load->backlog);
}

void store_env_lend(struct store_env *e, uint64_t *borrowed, uint64_t bytes)
{
    atomic_fetch_add(&e->lent_bytes, bytes - *borrowed);
    *borrowed = bytes;
}

unsigned store_env_tick(struct store_env *e)
{
    size_caches(e);
    evict_dead_blocks(e);
    return node_pressure(e);
}
