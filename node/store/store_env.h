/* store_env.h - what all stores of one node share.
 *
 * One block cache and one budget of row caches, one pool of background threads,
 * one rate limit, and the account of table bytes by which flushes are chosen.
 * Memory is bounded by cache_bytes + row_cache_bytes + node_flush_bytes (twice
 * that while flushes lag, then store_apply answers STATUS_STALLED). Stores
 * whose flushes fail may hold twice node_flush_bytes beside that.
 *
 * Thread rules: every function may be called from any thread. A store_env must
 * outlive its stores. RocksDB's background threads belong to the process: with
 * several envs in one process (tests) the last created sets their number. */
#ifndef NODE_STORE_STORE_ENV_H
#define NODE_STORE_STORE_ENV_H

#include <stdint.h>

#include "proto/base/macros.h"
#include "proto/base/status.h"

struct store_env;

enum store_flush_step {
    STORE_FLUSH_WRITING,  /* the file holds its first record */
    STORE_FLUSH_WRITTEN,  /* the file is whole, or failed to be written */
    STORE_FLUSH_INGESTED, /* RocksDB has it, or refused it */
};

/* Zero in a field means its default. */
struct store_env_options {
    uint64_t cache_bytes;        /* block cache, index and filter blocks
                                  * included; default 64 MiB */
    uint64_t row_cache_bytes;    /* values that were read; default
                                  * 128 MiB, taken as they are read */
    bool cache_grows;            /* with the files, at the expense of the row
                                  * caches, to three quarters of both */
    uint64_t group_flush_bytes;  /* of table: a store wants a flush; default
                                  * half of the next, from 32 to 128 MiB */
    uint64_t node_flush_bytes;   /* the largest one wants it; default 128 MiB */
    uint64_t write_rate_bytes;   /* all compactions, bytes per second;
                                  * default 0: unlimited */
    unsigned flush_threads;      /* default 1, at most 4 */
    unsigned compaction_threads; /* default 1 */
    unsigned reclaim_after_ms;   /* since the last delete: store_reclaim_look();
                                  * default 10 s */

    /* For tests: L0 tables at which writes stall; default 36. At most this
     * many tables are read by a get that finds nothing above. */
    unsigned stall_tables;
    bool no_compaction; /* tables stay in L0 */

    /* For tests: called on the flush's thread at each step of it. */
    void (*on_flush_step)(enum store_flush_step step, void *arg);
    void *flush_step_arg;

    /* For tests: called on a compaction's thread behind each piece of what it
     * writes, where it may rest. */
    void (*on_compact_piece)(void *arg);
    void *compact_piece_arg;
};

/* A new env; options are copied. NULL options: all defaults. Aborts when out
 * of memory. */
struct store_env *store_env_new(const struct store_env_options *options);

/* Is there little space left on the disk? Then what was deleted gives its own
 * back sooner: store_reclaim_look(). Any thread. */
void store_env_space(struct store_env *env, bool scarce);

/* Bytes of the disk that stores may take although nothing more is written:
 * what is not flushed yet, and a compaction for each thread. A compaction
 * writes tables anew before it gives the old ones back: as much as the largest
 * store has, 512 MiB at most. Any thread. */
uint64_t store_env_needs(struct store_env *env);
/* An upper bound of that; cheap. */
uint64_t store_env_needs_max(struct store_env *env);

/* Resize the caches, and return the node's pressure (rocks/pressure.h). Call it
 * ten times a second, always from the same thread. Never waits for the disk. */
unsigned store_env_tick(struct store_env *env);

/* Lends `bytes` of the row caches' memory to a caller that has `*borrowed` so
 * far, and updates that. They count in row_cache_bytes. Any thread. */
void store_env_lend(struct store_env *env, uint64_t *borrowed, uint64_t bytes);

/* What a store has open at least: its own six files, and ten tables. */
enum { STORE_FILES_MIN = 16 };

/* Stores that are opened from now on keep at most so many files open, not
 * below STORE_FILES_MIN; 0, as it is at first: every table. What a store reads
 * and has not open is opened for it (by workers: a read of what is in memory
 * says INCOMPLETE), and what it used longest ago is closed. */
void store_env_limit_files(struct store_env *env, unsigned files);

/* Asserts that every store of it is closed (see store_env_open_count). NULL is
 * legal. */
void store_env_free(struct store_env *env);

/* Stores that are open, including those that were closed by their owner while
 * a view still keeps them. Zero is the moment to free the env. */
unsigned store_env_open_count(struct store_env *env);

struct store_env_stats {
    uint64_t cache_bytes;          /* in the block cache */
    uint64_t cache_pinned_bytes;   /* of them in use right now */
    uint64_t row_cache_bytes;      /* in the row caches of all stores */
    uint64_t memtable_bytes;       /* unflushed, all stores */
};

/* Is so much unflushed that a store has to flush, also if nobody writes to it?
 * Then `*tag` names it, and it owes that flush (store_flush_owed); until it
 * begins, the next calls pass it over. Cheap while there is room, however many
 * stores there are. */
bool store_env_ask_flush(struct store_env *env, uint64_t *tag);

/* Calls nothing of RocksDB that could wait. */
void store_env_stats(struct store_env *env, struct store_env_stats *out);

#endif
