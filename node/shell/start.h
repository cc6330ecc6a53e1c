/* start.h - creates replicas, and starts the shards from the data on disk.
 * Functions run on the main loop unless they take a struct loop. */
#ifndef NODE_SHELL_START_H
#define NODE_SHELL_START_H

#include <stdint.h>

#include "proto/base/macros.h"
#include "proto/base/status.h"

struct cluster_map;
struct log_copy;
struct loop;
struct node;

/* Checks, without side effects, that this node can hold its replicas in `map`.
 * Returns DENIED if the open file limit is too low; error[DATADIR_ERROR_SIZE]
 * then names the limit needed. */
enum status start_possible(const struct node *n, const struct cluster_map *map,
                           char *error);
/* Opens the log, stores and shards of an ACTIVE node, and sets each loop's
 * `prepared`. On failure, writes a message to error[DATADIR_ERROR_SIZE]. */
enum status start_replicas(struct node *n, char *error);
/* Hands the shards from start_replicas() to the running loops. */
void start_begin(struct node *n);
/* Creates the stores and log for this node's replicas in `map` (step
 * CREATE). */
enum status start_create(struct node *n, const struct cluster_map *map,
                         char *error);

/* Adds a new group's initial records to `set`. The group owns its slots in
 * `map`, and all its replicas are voters. */
struct map_group;
struct write_set;
void start_first_records(const struct cluster_map *map,
                         const struct map_group *g, struct write_set *set);

/* Creates an empty log for a joining node, which gets its replicas later. */
enum status start_create_log(struct node *n, const struct cluster_map *map,
                             char *error);

/* Starts the only replica of a newly created group. Takes `store`. Call on the
 * group's loop. */
struct store;
void start_born(struct loop *l, uint32_t group, uint64_t replica,
                struct store *store);

/* Restarts a replica that stopped itself (EFFECT_RESTART). Returns false, and
 * does nothing, if its store is temporarily unreadable. */
MUST_CHECK bool start_again(struct loop *l, const struct log_copy *log);
/* Call instead of start_again() if the store could not be reopened. Damage
 * quarantines the replica, as it does at startup. Any other error is retried
 * later. */
void start_unopened(struct loop *l, uint32_t group, enum status why);

#endif
