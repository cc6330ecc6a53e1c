/* start.h - from what is on disk to running shards; replicas made. Runs on the
 * main loop, unless it takes a struct loop. */
#ifndef NODE_SHELL_START_H
#define NODE_SHELL_START_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/macros.h"
#include "proto/base/status.h"

struct cluster_map;
struct log_copy;
struct loop;
struct node;

/* Can this node hold its replicas in `map`? Touches nothing.
 * STATUS_DENIED  not with its limit of open files; error[DATADIR_ERROR_SIZE]
 *                says what would do */
MUST_CHECK enum status start_possible(const struct node *n,
                                      const struct cluster_map *map,
                                      char *error);
/* Open log, stores and shards of an ACTIVE node: fills each loop's `prepared`.
 * On failure a line in error[DATADIR_ERROR_SIZE]. */
MUST_CHECK enum status start_replicas(struct node *n, char *error);
/* ... and let the running loops take them over. */
void start_begin(struct node *n);
/* Make stores and log of this node's replicas in the map (CREATE). */
MUST_CHECK enum status start_create(struct node *n,
                                    const struct cluster_map *map,
                                    char *error);

/* What the store of a group's first replicas begins with: it has the slots that
 * are its own in `map`, all of its replicas vote. */
struct map_group;
struct write_set;
void start_first_records(const struct cluster_map *map,
                         const struct map_group *g, struct write_set *set);

/* Make the log of a node that has none yet: they come later. */
MUST_CHECK enum status start_create_log(struct node *n,
                                        const struct cluster_map *map,
                                        char *error);

/* A group has just been made, with one replica, here. Takes its store. On the
 * group's loop. */
struct store;
void start_born(struct loop *l, uint32_t group, uint64_t replica,
                struct store *store);

/* Start a replica again that stopped itself (EFFECT_RESTART). False: its store
 * cannot be read just now, and nothing was done. */
MUST_CHECK bool start_again(struct loop *l, const struct log_copy *log);
/* Instead: its store was closed for that, and cannot be opened. What would end
 * a start is waited for; else the replica is quarantined, as by a start. */
void start_unopened(struct loop *l, uint32_t group, enum status why);

#endif
