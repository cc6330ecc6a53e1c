/* replicas.h - replicas come and go while the node runs, as the cluster map
 * says (node/core/placement.h).
 *
 * One that comes: its id is written (replica_id.h), its log begins at 0,
 * durably, then its loop's shard has it. One that the map has no more: the
 * shard lets go of it, the log forgets it, durably, its stores go, then its id;
 * only then may the group's next replica on this node begin. While its group
 * has too few, what it has is kept aside (damaged_data.h). A stop in between is
 * finished by the next start.
 *
 * One that goes on alone (proto/map/map_recover.h) keeps its data under a new
 * id. That is written before the replica begins again: so whoever has heard of
 * an id, and makes a map that names it, finds it here also after a stop.
 *
 * On the main loop, unless it says otherwise. */
#ifndef NODE_SHELL_DATADIR_REPLICAS_H
#define NODE_SHELL_DATADIR_REPLICAS_H

#include <stdbool.h>
#include <stdint.h>

struct loop;
struct node;

/* At a start: this is on the disk. `runs`: a shard has it. */
void replicas_found(struct node *n, uint32_t group, uint64_t replica,
                    uint64_t epoch, bool runs);
/* Parts of the log were lost that may have been of any group. No replica begins
 * empty that this map knows of, or the next one that comes: it is lost. Later
 * ones cannot have been in that log. */
void replicas_log_lost(struct node *n);

/* The node has a younger map, saved or not, and no shard has it yet: who goes
 * on alone gets its new id. For every map: each names only the id before. */
void replicas_rename(struct node *n);
/* Whose data the node has of this group; 0: nobody's. */
uint64_t replicas_id(struct node *n, uint32_t group);
/* Is that id not on the disk yet? Then it must not begin again. */
bool replicas_renaming(struct node *n, uint32_t group);
/* The shards have begun, or have a younger map, which is on the disk. */
void replicas_follow(struct node *n);
/* More of the log is durable. */
void replicas_durable(struct node *n);
/* Every 100 ms: what could not be done is tried again. */
void replicas_tick(struct node *n);
void replicas_free(struct node *n);
/* Would one more need more open files than are allowed? */
bool replicas_full(struct node *n);

/* EFFECT_DROPPED; on the group's loop. */
void replicas_dropped(struct loop *l, uint32_t group);

#endif
