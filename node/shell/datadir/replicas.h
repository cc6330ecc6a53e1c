/* replicas.h - adds and removes replicas at run time, following the cluster map
 * (node/core/placement.h).
 *
 * To add a replica, the node writes its ID (replica_id.h), durably starts its
 * log at index 0, and hands it to its shard. To remove one, the shard drops it,
 * the log durably forgets it, and its stores and then its ID are deleted. Only
 * then may the group's next replica start on this node. While the group lacks
 * replicas, the data is kept aside (damaged_data.h). Startup finishes an
 * interrupted change.
 *
 * The surviving replica of a recovery (proto/map/map_recover.h) keeps its data
 * under a new ID. The ID is written before the replica restarts, so any ID that
 * a later map can name survives a crash. A damaged log is replaced by its
 * salvage before that. The map thus permits this only once: later damage, under
 * the new ID, is quarantined again.
 *
 * Runs on the main loop unless stated otherwise. */
#ifndef NODE_SHELL_DATADIR_REPLICAS_H
#define NODE_SHELL_DATADIR_REPLICAS_H

#include <stdint.h>

struct loop;
struct node;
struct wal_salvage;

/* Registers a replica found on disk at startup. `runs` is true if a shard runs
 * it. */
void replicas_found(struct node *n, uint32_t group, uint64_t replica,
                    uint64_t epoch, bool runs);
/* Takes the log with which a recovery would continue that replica, or NULL. */
void replicas_salvaged(struct node *n, uint32_t group, struct wal_salvage *s);
/* Reports the loss of log records that may have belonged to any group. Replicas
 * in the current map or the next one count as lost and must not start empty.
 * Later replicas cannot have been in that log. */
void replicas_log_lost(struct node *n);

/* Assigns new IDs to the replicas that survived a recovery from a lost
 * majority. Call for each newer map, saved or not, before any shard sees it. No
 * map may be skipped, because each names only the previous ID. */
void replicas_rename(struct node *n);
/* Returns the ID of the replica that owns the group's local data, or 0. */
uint64_t replicas_id(struct node *n, uint32_t group);
/* Returns true while a replica's new ID is not durable. The replica must not
 * restart until it is. */
bool replicas_renaming(struct node *n, uint32_t group);
/* Adds and removes replicas to match the cluster map. Call after the shards
 * have started or have received a newer, durable map. */
void replicas_follow(struct node *n);
/* Call when more of the log has become durable. */
void replicas_durable(struct node *n);
/* Retries failed steps. Call every 100 ms. */
void replicas_tick(struct node *n);
void replicas_free(struct node *n);
/* Returns true if another replica would exceed the open file limit. */
bool replicas_full(struct node *n);

/* Continues a removal after the shard has stopped the replica (EFFECT_DROPPED).
 * Call on the group's loop. */
void replicas_dropped(struct loop *l, uint32_t group);

#endif
