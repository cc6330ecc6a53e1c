/* store_env.c - see store_env.h: RocksDB's options, and the tables' account.
 *
 * Why each option is as it is stands beside it; what was measured stands in
 * README.md. Deliberately at RocksDB's default: paranoid checks. */
#include "node/store/store_env.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/random.h>

#include "node/store/rocks/patient.h"
#include "node/store/store_private.h"
#include "proto/base/bytes.h"
#include "proto/base/log.h"

enum {
    NEVER = 1 << 30, /* tables in L0 */
    LOG_HEADERS = 5,
    /* rocksdb_block_based_table_data_block_index_type_..., of which c.h's
     * name does not fit into a line */
    BINARY_SEARCH_AND_HASH = 1,
    /* A store's lock, log, manifest, empty write-ahead log, and its directory
     * twice. */
    OWN_FILES = 6,
    /* What RocksDB takes off max_open_files for them. */
    NOT_TABLES = 10,
    FEW_TABLES = 64,
    CACHE_PART_BITS_MAX = 6,
    LEAST_SHARE = 16, /* of node_flush_bytes: for less nobody flushes */
};
#define MIB ((uint64_t)1024 * 1024)

static struct store_env_options with_defaults(
    const struct store_env_options *given)
{
    struct store_env_options o = {0};

    if (given)
        o = *given;
    if (!o.cache_bytes)
        o.cache_bytes = 64 * MIB;
    if (!o.row_cache_bytes)
        o.row_cache_bytes = 128 * MIB;
    if (!o.node_flush_bytes)
        o.node_flush_bytes = 128 * MIB;
    /* The other half takes a busy store's writes during its flush. */
    if (!o.group_flush_bytes)
        o.group_flush_bytes =
            MIN_OF(MAX_OF(o.node_flush_bytes / 2, 32 * MIB), 128 * MIB);
    if (!o.flush_threads)
        o.flush_threads = 1;
    if (!o.compaction_threads)
        o.compaction_threads = 1;
    if (!o.stall_tables)
        o.stall_tables = 36;
    if (!o.reclaim_after_ms)
        o.reclaim_after_ms = 10000;
    return o;
}

/* Tables: what a point get costs, and what stays in memory. */
static void set_tables(struct store_env *e, rocksdb_options_t *o)
{
    rocksdb_block_based_table_options_t *t =
        rocksdb_block_based_options_create();

    rocksdb_block_based_options_set_block_cache(t, e->cache);
    rocksdb_block_based_options_set_block_size(t, 4096);
    rocksdb_block_based_options_set_format_version(t, 5);
    /* Index and filter blocks count against the cache's budget: otherwise
     * memory would grow with the data. */
    rocksdb_block_based_options_set_cache_index_and_filter_blocks(t, 1);
    rocksdb_block_based_options_set_pin_l0_filter_and_index_blocks_in_cache(
        t, 1);
    /* In partitions of 4 KiB, so that a miss does not read half a MiB. Only
     * their directories, about a hundredth of them, stay in the cache. */
    rocksdb_block_based_options_set_index_type(
        t, rocksdb_block_based_table_index_type_two_level_index_search);
    rocksdb_block_based_options_set_partition_filters(t, 1);
    rocksdb_block_based_options_set_pin_top_level_index_and_filter(t, 1);
    /* 10 bits per key: about 1 in 100 absent keys reads a block. The options
     * take the policy. */
    rocksdb_block_based_options_set_filter_policy(
        t, rocksdb_filterpolicy_create_bloom_full(10));
    rocksdb_block_based_options_set_whole_key_filtering(t, 1);
    rocksdb_block_based_options_set_data_block_index_type(
        t, BINARY_SEARCH_AND_HASH);
    rocksdb_options_set_block_based_table_factory(o, t);
    rocksdb_block_based_options_destroy(t);
}

/* Nothing is ever written but by taking files in: memtables stay empty and as
 * small as they can be. */
static void set_writes(rocksdb_options_t *o)
{
    rocksdb_options_set_allow_concurrent_memtable_write(o, 0);
    rocksdb_options_set_enable_write_thread_adaptive_yield(o, 0);
    rocksdb_options_set_enable_pipelined_write(o, 0);
    rocksdb_options_set_write_buffer_size(o, 64 * 1024);
    rocksdb_options_set_max_write_buffer_number(o, 2);
    rocksdb_options_set_arena_block_size(o, 4 * 1024);
}

static void set_levels(struct store_env *e, rocksdb_options_t *o)
{
    int stall = (int)e->options.stall_tables;

    rocksdb_options_set_num_levels(o, STORE_LEVELS);
    /* Also in flushes and upper levels, which make up most of the writes. */
    rocksdb_options_set_compression(o, rocksdb_lz4_compression);
    rocksdb_options_set_level_compaction_dynamic_level_bytes(o, 1);
    rocksdb_options_set_level0_file_num_compaction_trigger(
        o, MIN_OF(STORE_COMPACT_TABLES, stall));
    /* RocksDB itself never stalls anything: store_flush_begin looks at the
     * number of L0's tables instead, so that nothing waits. */
    rocksdb_options_set_level0_slowdown_writes_trigger(o, NEVER);
    rocksdb_options_set_level0_stop_writes_trigger(o, NEVER);
    rocksdb_options_set_soft_pending_compaction_bytes_limit(o, 0);
    rocksdb_options_set_hard_pending_compaction_bytes_limit(o, 0);
    rocksdb_options_set_target_file_size_base(o, 64 * MIB);
    rocksdb_options_set_target_file_size_multiplier(o, 1);
    rocksdb_options_set_max_bytes_for_level_base(o, 256 * MIB);
    rocksdb_options_set_max_compaction_bytes(o, STORE_COMPACT_BYTES_MAX);
}

/* Files, threads and memory of an idle store. */
static void set_rest(struct store_env *e, rocksdb_options_t *o)
{
    rocksdb_options_set_env(o, e->env);
    rocksdb_options_set_compaction_filter_factory(o, store_compact_filters(e));
    if (e->limiter)
        rocksdb_options_set_ratelimiter(o, e->limiter);
    rocksdb_options_set_max_background_flushes(o, 1);
    rocksdb_options_set_max_background_compactions(
        o, (int)e->options.compaction_threads);
    rocksdb_options_set_max_subcompactions(o, 1);
    /* All tables stay open, one descriptor for each 64 MiB of data: a get then
     * skips the table cache, and a cache-only get does not fail because a file
     * is closed. Unless files are scarce: store_env_open_options(). */
    rocksdb_options_set_max_open_files(o, -1);
    rocksdb_options_set_max_file_opening_threads(o, 1);
    rocksdb_options_set_table_cache_numshardbits(o, 2);
    /* Which files have deletes has to be known at once: store_reclaim.c. */
    rocksdb_options_set_skip_stats_update_on_db_open(o, 0);
    /* Give snapshots and iterators back without unlinking files on a loop. */
    rocksdb_options_set_avoid_unnecessary_blocking_io(o, 1);
    rocksdb_options_set_bytes_per_sync(o, MIB);
    rocksdb_options_set_manifest_preallocation_size(o, 64 * 1024);
    rocksdb_options_set_max_manifest_file_size(o, 4 * MIB);
    /* What is said when a store opens, and no more: with assertions on, as
     * Debian builds it, a second line behind one that met a full disk ends the
     * process. Errors reach us as texts, and our own log. */
    rocksdb_options_set_info_log_level(o, LOG_HEADERS);
    rocksdb_options_set_keep_log_file_num(o, 1);
    rocksdb_options_set_max_log_file_size(o, MIB);
    rocksdb_options_set_stats_dump_period_sec(o, 0);
    rocksdb_options_set_stats_persist_period_sec(o, 0);
    rocksdb_options_set_is_fd_close_on_exec(o, 1);
}

rocksdb_options_t *store_options_with(const rocksdb_options_t *base,
                                      const char *text)
{
    rocksdb_options_t *o = rocksdb_options_create();
    char *err = NULL;

    rocksdb_get_options_from_string(base, text, o, &err);
    if (err) {
        log_error("store_options", "text=\"%s\"", err);
        abort();
    }
    return o;
}

static rocksdb_options_t *make_options(struct store_env *e)
{
    rocksdb_options_t *plain = rocksdb_options_create();
    /* Closing without a flush is our decision. Every table is rewritten within
     * 30 days, which converts those of earlier releases. */
    rocksdb_options_t *o =
        store_options_with(plain, "avoid_flush_during_shutdown=true;"
                                  "periodic_compaction_seconds=2592000");

    rocksdb_options_destroy(plain);
    set_tables(e, o);
    set_writes(o);
    set_levels(e, o);
    set_rest(e, o);
    return o;
}

/* A thread is like the one that makes it: RocksDB's compact. */
static void set_threads(struct store_env *e)
{
    bool patient = patient_begin();

    rocksdb_env_set_high_priority_background_threads(
        e->env, (int)e->options.flush_threads);
    rocksdb_env_set_background_threads(
        e->env,
        e->options.no_compaction ? 0 : (int)e->options.compaction_threads);
    if (patient)
        patient_end();
}

/* In few parts if it is small: an unpartitioned index, which is half a MiB,
 * would push all others out of its part. */
static rocksdb_cache_t *cache_new(uint64_t bytes)
{
    rocksdb_lru_cache_options_t *o = rocksdb_lru_cache_options_create();
    rocksdb_cache_t *cache;
    int bits = 0;

    while (bits < CACHE_PART_BITS_MAX && bytes >> bits >= 32 * MIB)
        bits++;
    rocksdb_lru_cache_options_set_capacity(o, bytes);
    rocksdb_lru_cache_options_set_num_shard_bits(o, bits);
    cache = rocksdb_cache_create_lru_opts(o);
    rocksdb_lru_cache_options_destroy(o);
    return cache;
}

struct store_env *store_env_new(const struct store_env_options *options)
{
    struct store_env *e = xcalloc(1, sizeof *e);

    e->options = with_defaults(options);
    e->env = rocksdb_create_default_env();
    e->cache = cache_new(e->options.cache_bytes);
    if (e->options.write_rate_bytes)
        e->limiter = rocksdb_ratelimiter_create(
            (int64_t)e->options.write_rate_bytes, 100 * 1000, 10);
    set_threads(e); /* before a store that is opened does */
    e->base = make_options(e);

    e->read_any = rocksdb_readoptions_create();
    e->read_cache = rocksdb_readoptions_create();
    store_set_cache_only(e->read_cache);
    e->write = rocksdb_writeoptions_create();
    rocksdb_writeoptions_disable_WAL(e->write, 1);
    rocksdb_writeoptions_set_no_slowdown(e->write, 1);
    e->files = rocksdb_envoptions_create();
    e->ingest = rocksdb_ingestexternalfileoptions_create();
    rocksdb_ingestexternalfileoptions_set_move_files(e->ingest, 1);
    pthread_mutex_init(&e->mutex, NULL);
    store_pool_init(e);
    e->rows.bytes_max = e->options.row_cache_bytes;
    if (getrandom(&e->row_seed, sizeof e->row_seed, 0) !=
        sizeof e->row_seed) {
        log_error("store_random", "why=\"no random numbers\"");
        abort();
    }
    return e;
}

void store_env_free(struct store_env *e)
{
    if (!e)
        return;
    assert(e->store_count == 0);
    store_pool_release(e);
    assert(atomic_load(&e->active_bytes) == 0);
    assert(atomic_load(&e->flushing_bytes) == 0);
    assert(atomic_load(&e->rows.bytes) == 0);
    rocksdb_ingestexternalfileoptions_destroy(e->ingest);
    rocksdb_envoptions_destroy(e->files);
    rocksdb_writeoptions_destroy(e->write);
    rocksdb_readoptions_destroy(e->read_any);
    rocksdb_readoptions_destroy(e->read_cache);
    rocksdb_options_destroy(e->base);
    if (e->limiter)
        rocksdb_ratelimiter_destroy(e->limiter);
    rocksdb_cache_destroy(e->cache);
    rocksdb_env_destroy(e->env);
    pthread_mutex_destroy(&e->mutex);
    free(e);
}

void store_env_limit_files(struct store_env *e, unsigned files)
{
    unsigned least = STORE_FILES_MIN;

    atomic_store(&e->files_each, files ? MAX_OF(files, least) : 0);
}

rocksdb_options_t *store_env_open_options(struct store_env *e)
{
    rocksdb_options_t *o = rocksdb_options_create_copy(e->base);
    int tables = (int)atomic_load(&e->files_each) - OWN_FILES;

    if (tables > 0)
        rocksdb_options_set_max_open_files(o, tables + NOT_TABLES);
    /* Each part of the cache has room for an equal part of them, rounded up. */
    if (tables > 0 && tables < FEW_TABLES)
        rocksdb_options_set_table_cache_numshardbits(o, 0);
    return o;
}

unsigned store_env_open_count(struct store_env *e)
{
    unsigned n;

    pthread_mutex_lock(&e->mutex);
    n = e->store_count;
    pthread_mutex_unlock(&e->mutex);
    return n;
}

void store_env_add(struct store_env *e, struct store *s)
{
    pthread_mutex_lock(&e->mutex);
    s->next = e->stores;
    e->stores = s;
    e->store_count++;
    pthread_mutex_unlock(&e->mutex);
    /* Opening a store raises the pools to what that store may use alone; this
     * sets what all stores share, and lowers it for tests. */
    set_threads(e);
}

void store_env_remove(struct store_env *e, struct store *s)
{
    struct store **at;

    pthread_mutex_lock(&e->mutex);
    for (at = &e->stores; *at != s; at = &(*at)->next)
        assert(*at);
    *at = s->next;
    atomic_fetch_sub(&e->active_bytes, atomic_load(&s->active_bytes));
    atomic_fetch_sub(&e->flushing_bytes, atomic_load(&s->flushing_bytes));
    atomic_fetch_sub(&e->stuck_bytes, atomic_load(&s->stuck_bytes));
    atomic_fetch_sub(&e->load.file_bytes, atomic_load(&s->load.file_bytes));
    e->store_count--;
    pthread_mutex_unlock(&e->mutex);
}

/* Records are written once, however early. Pages are likely to change again, so
 * the records of other stores make room for them first. */
static uint64_t flush_gain(const struct store *s, uint64_t active)
{
    uint64_t pages = atomic_load(&s->page_bytes);

    return active - MIN_OF(active, pages) / 16 * 15;
}

/* The store that has to flush for the node's memory, or NULL: the largest that
 * is not flushing. `running`: count what is being flushed, too. Under the
 * mutex.
 *
 * One that was asked and has not begun (it gets a snapshot, or has too many
 * files), or has failed, is passed over. Of the room that those leave below the
 * limit where writes stall the others fill half before they flush, as they do
 * of all of it otherwise: so they neither stall nor make tiny files. */
static struct store *next_to_flush(struct store_env *e, bool running)
{
    uint64_t budget = e->options.node_flush_bytes;
    uint64_t excused = store_env_excused(e);
    uint64_t most = 0, sum = 0, held = 0;
    struct store *largest = NULL;

    for (struct store *s = e->stores; s; s = s->next) {
        uint64_t active = atomic_load(&s->active_bytes);
        uint64_t flushing = atomic_load(&s->flushing_bytes);
        enum flush_state state = store_flush_state(s);
        if (store_flush_status(s) != STATUS_OK ||
            (state == FLUSH_NONE && atomic_load(&s->flush_asked))) {
            held += active + flushing;
            continue;
        }
        sum += active + (running ? flushing : 0);
        if (state == FLUSH_NONE && flush_gain(s, active) > most) {
            most = flush_gain(s, active);
            largest = s;
        }
    }
    held -= MIN_OF(held, excused);
    return sum + held / 2 >= budget && sum >= budget / LEAST_SHARE ? largest
                                                                   : NULL;
}

bool store_env_is_next(struct store_env *e, const struct store *s)
{
    bool is;

    pthread_mutex_lock(&e->mutex);
    is = next_to_flush(e, false) == s;
    pthread_mutex_unlock(&e->mutex);
    return is;
}

bool store_env_ask_flush(struct store_env *e, uint64_t *tag)
{
    struct store *s;

    if (atomic_load(&e->active_bytes) + atomic_load(&e->flushing_bytes) <
        e->options.node_flush_bytes)
        return false;
    /* With what is being flushed: counted without, a node that is loaded takes
     * 130 MiB more, and is no faster. */
    pthread_mutex_lock(&e->mutex);
    s = next_to_flush(e, true);
    if (s) {
        atomic_store(&s->flush_asked, true);
        *tag = s->tag;
    }
    pthread_mutex_unlock(&e->mutex);
    return s != NULL;
}

void store_env_stats(struct store_env *e, struct store_env_stats *out)
{
    *out = (struct store_env_stats){
        .cache_bytes = rocksdb_cache_get_usage(e->cache),
        .cache_pinned_bytes = rocksdb_cache_get_pinned_usage(e->cache),
        .row_cache_bytes =
            atomic_load(&e->rows.bytes) + atomic_load(&e->lent_bytes),
        .memtable_bytes = atomic_load(&e->active_bytes) +
                          atomic_load(&e->flushing_bytes),
    };
}
