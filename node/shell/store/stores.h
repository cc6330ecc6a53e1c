/* stores.h - the replicas' stores of a loop: opened, read, written, flushed. On
 * that loop's thread. */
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
struct store;
struct stores;
struct write_set;

struct stores *stores_new(struct loop *l);
/* Open the store that groups/N/CURRENT names.
 * NOT_FOUND  there is no CURRENT */
MUST_CHECK enum status stores_open(struct loop *l, uint32_t group,
                                   uint8_t *install_id, char *error);
/* The same, and it is nobody's yet. On any thread. */
MUST_CHECK enum status stores_open_apart(struct node *n, uint32_t group,
                                         uint8_t *install_id,
                                         struct store **out, char *error);
/* Make the first store of a group, holding `set`, flushed, and close it. */
MUST_CHECK enum status stores_create(struct node *n, uint32_t group,
                                     const struct write_set *set, char *error);
struct store *stores_find(const struct loop *l, uint32_t group);
/* For reading them on the loop. */
struct inline_reads *stores_inline_reads(const struct loop *l);
/* Have reads had to wait for the disk lately? */
bool stores_are_cold(const struct loop *l);
/* What its tables take, in memory and on disk; 0: there is none. */
uint64_t stores_bytes(const struct loop *l, uint32_t group);
/* Put another store in a group's place; gives the one it replaces. NULL: its
 * replica has joined, and has none yet. */
struct store *stores_replace(struct loop *l, uint32_t group,
                             struct store *store);
/* The group's replica has left: gives its store, or NULL. */
struct store *stores_take(struct loop *l, uint32_t group);
/* A peek_ask and a peek_expect (fetched.h), whose `arg` is the loop. */
void stores_peek(void *arg, uint32_t group, struct slice key, uint32_t want,
                 peek_found *found, void *with);
void stores_peek_expect(void *arg, uint32_t group, const struct slice *keys,
                        unsigned n, struct slice *seen);
/* Beside an EFFECT_PERSIST_ENTRIES: see readahead.h. */
void stores_ahead(struct loop *l, const struct effect *e);
/* A turn of the loop has ended: see inline_reads.h. */
void stores_turn(struct loop *l);
void stores_apply(struct loop *l, const struct effect *e);
void stores_read(struct loop *l, const struct effect *e);
/* READs that stand one behind the other come next, at most `n`:
 * have their keys' memory fetched. Gives how many of them it has looked at,
 * at least 1. */
unsigned stores_expect(struct loop *l, const struct effect *e, unsigned n);
/* The same for an APPLY of this group. */
void stores_expect_apply(const struct loop *l, uint32_t group);
void stores_flush(struct loop *l, const struct effect *e);
void stores_tick(struct loop *l);
/* EFFECT_RESTART: from the next tick on open the store anew, if that is asked
 * for, and ask for the log of the group, until start_again(). */
void stores_restart_wanted(struct loop *l, const struct effect *e);
void stores_log_copied(struct loop *l, const struct log_copy *log);
/* Flush all; waits. */
void stores_flush_all(struct loop *l);
/* The same, and close them. */
void stores_close(struct loop *l);
/* groups/N as a path. */
void stores_group_path(const struct node *n, uint32_t group, char *path,
                       size_t size);
/* The path of the store that the group's CURRENT names, and its install id. */
enum { STORES_PATH_SIZE = 4600 };
MUST_CHECK enum status stores_current(const struct node *n, uint32_t group,
                                      char path[STORES_PATH_SIZE],
                                      uint8_t *install_id);
MUST_CHECK enum status stores_write_current(const struct node *n,
                                            uint32_t group, const char *name,
                                            const uint8_t *install_id);

#endif
