/* stores.h - opens, reads, writes and flushes the stores of one event loop's
 * replicas. Call on that loop's thread. */
#ifndef NODE_SHELL_STORE_STORES_H
#define NODE_SHELL_STORE_STORES_H

#include <stddef.h>
#include <stdint.h>

#include "node/machine/fetched.h"
#include "proto/base/macros.h"
#include "proto/base/status.h"

struct effect;
struct log_copy;
struct loop;
struct node;
struct page_fill;
struct store;
struct stores;
struct write_set;

struct stores *stores_new(struct loop *l);
/* Opens the store named in groups/N/CURRENT. Returns NOT_FOUND if that file
 * does not exist. */
enum status stores_open(struct loop *l, uint32_t group, uint8_t *install_id,
                        char *error);
/* Like stores_open(), but gives the store to the caller. Any thread. */
enum status stores_open_apart(struct node *n, uint32_t group,
                              bool no_compaction, uint8_t *install_id,
                              struct store **out, char *error);
/* Creates a group's first store with the records in `set`, then flushes and
 * closes it. */
enum status stores_create(struct node *n, uint32_t group,
                          const struct write_set *set, char *error);
struct store *stores_find(const struct loop *l, uint32_t group);
/* Returns the state for reading stores directly on the loop. */
struct inline_reads *stores_inline_reads(const struct loop *l);
/* Returns the queue of pages that the loop has yet to cache. */
struct page_fill *stores_page_fill(const struct loop *l);
/* Returns true if stores_turn() has work left. */
bool stores_want_turn(const struct loop *l);
/* Returns true if reads have recently blocked on the disk. */
bool stores_are_cold(const struct loop *l);
/* Returns the size of the group's store in memory and on disk; 0 without
 * one. */
uint64_t stores_bytes(const struct loop *l, uint32_t group);
/* Sets the group's store and returns the previous one. NULL stands for a new
 * replica that has no store yet. */
struct store *stores_replace(struct loop *l, uint32_t group,
                             struct store *store);
/* Detaches and returns the store of a removed replica, or NULL if it has
 * none. */
struct store *stores_take(struct loop *l, uint32_t group);
/* Callbacks for the shard (fetched.h): read a record now if no worker is
 * needed, and prefetch records into the CPU cache. `arg` is the loop. */
void stores_peek(void *arg, uint32_t group, struct slice key, uint32_t want,
                 peek_found *found, void *with);
void stores_peek_expect(void *arg, uint32_t group, const struct slice *keys,
                        unsigned n, struct slice *seen);
/* If reads have been hitting the disk, prefetches the records that the log
 * entries in `e` will need when they are applied (readahead.h). */
void stores_ahead(struct loop *l, const struct effect *e);
/* Resets the time budget for inline reads, and continues preloading the caches.
 * Call at the end of each loop iteration. */
void stores_turn(struct loop *l);
void stores_apply(struct loop *l, const struct effect *e);
void stores_read(struct loop *l, const struct effect *e);
/* Prefetches into the CPU cache what up to `n` consecutive EFFECT_READs at `e`
 * will need. Returns the number of effects covered, at least 1. */
unsigned stores_expect(struct loop *l, const struct effect *e, unsigned n);
/* Prefetches into the CPU cache what the group's next EFFECT_APPLY will
 * need. */
void stores_expect_apply(const struct loop *l, uint32_t group);
void stores_flush(struct loop *l, const struct effect *e);
void stores_tick(struct loop *l);
/* Schedules the restart of a replica. From the next tick on, reopens the store
 * if requested, and fetches the group's log until start_again() succeeds. */
void stores_restart_wanted(struct loop *l, const struct effect *e);
void stores_log_copied(struct loop *l, const struct log_copy *log);
/* Flushes all stores and waits for completion. */
void stores_flush_all(struct loop *l);
/* Flushes and closes all stores. */
void stores_close(struct loop *l);
/* Writes the path of the directory groups/N to `path`. */
void stores_group_path(const struct node *n, uint32_t group, char *path,
                       size_t size);
/* Read and write a group's CURRENT file, which names its store and install
 * ID. */
enum { STORES_PATH_SIZE = 4600 };
enum status stores_current(const struct node *n, uint32_t group,
                           char path[STORES_PATH_SIZE], uint8_t *install_id);
/* Rewrites a damaged CURRENT to name the store that an intact log continues.
 * That may undo an install, but only one that was never acknowledged. Returns
 * true if it wrote the file. */
bool stores_rebuild_current(const struct node *n, uint32_t group,
                            const uint8_t *install_id);
enum status stores_write_current(const struct node *n, uint32_t group,
                                 const char *name, const uint8_t *install_id);

#endif
