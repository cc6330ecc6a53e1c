/* role_driver.h - carries a change of the cluster's role to the data groups.
 *
 * A data group's leader logs the role in its map as an OP_GATE, and then
 * reports that the group has that map (spread.h). The role is *settled* once
 * the meta leader has heard this from all groups. Only then does it take a
 * final or first cut (cut_driver.h). It also cancels a switch at its deadline.
 *
 * Every step follows from replicated state, so any new leader continues. */
#ifndef NODE_CORE_STANDBY_ROLE_DRIVER_H
#define NODE_CORE_STANDBY_ROLE_DRIVER_H

#include "node/core/event.h"
#include "proto/standby/standby.h"

struct replica;
struct shard;

/* In a switch, frontends stop blocking pops at once, and groups accept other
 * writes for this much longer. A worker such as Celery's drops the job that it
 * has just popped if its next write fails. */
enum { ROLE_DRAIN_MS = 250 };

struct role_driver {
    instant next;          /* when role_driver_turn() has work */
    instant resume_again;  /* earliest retry of STANDBY_RESUME */
    uint64_t logged_epoch; /* of the last role in the node's log messages */
};

/* A leader's latest proposal of an OP_GATE. */
struct group_role_job {
    uint64_t epoch;
    instant again;
};

/* Returns true if the data group led by `r` has applied the role in the shard's
 * map. Otherwise proposes it, unless that was just done. */
bool role_driver_update_group(struct shard *s, struct replica *r,
                              struct effects *fx);

/* Call when the map, a replica's role or a group's reported epoch changes. */
void role_driver_wake(struct shard *s);
void role_driver_turn(struct shard *s, struct effects *fx);

/* An agent that cannot reach the meta group closes a superseded primary's data
 * groups itself, with this epoch. The next role closes them in any case. */
static inline uint64_t role_driver_closing_epoch(const struct cluster_map *map)
{
    return MAX_OF(map->role.epoch, map->recovered) + 1;
}
/* Deposes the cluster if a group with this epoch was closed in that way. `r`
 * leads the meta group. */
void role_driver_on_closed_group(struct shard *s, struct replica *r,
                                 uint64_t epoch, struct effects *fx);

/* Returns a data group that may lack the role in `map`, or 0. */
uint32_t role_driver_lagging_group(const struct shard *s,
                                   const struct cluster_map *map);
/* Returns false unless this shard leads the meta group. */
bool role_driver_status(const struct shard *s, struct standby_status *out);

#endif
