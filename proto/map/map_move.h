/* map_move.h - moves of slots from group to group, as the cluster map has them:
 * what is wanted, and what has come of it.
 *
 * How a move goes is the business of its two groups, in their logs; the map
 * learns that the target has TAKEN the slots, and then says so too. A group
 * takes part in one move at a time: moves that share a group follow each other
 * in the order of their ids, the others go at the same time. Pure. */
#ifndef PROTO_MAP_MAP_MOVE_H
#define PROTO_MAP_MAP_MOVE_H

#include "proto/map/map_change.h"

const struct map_move *map_move_find(const struct cluster_map *map,
                                     uint64_t move);
/* The move that `group` takes part in now; NULL: none, or it waits for another
 * one of the group at its other end. */
const struct map_move *map_move_of(const struct cluster_map *map,
                                   uint32_t group);

/* MAP_MOVE_*: a part of map_change_apply(). `*id`: the move's; `*same`: it was
 * so already. */
MUST_CHECK enum status map_move_change(struct cluster_map *map,
                                       const struct map_change *c,
                                       uint64_t *id, bool *same,
                                       const char **why);

/* Those that are to bring slots `from` a group, or `to` one, shall not take
 * place; 0: any group. What was taken over stays so. */
void map_moves_cancel(struct cluster_map *map, uint32_t from, uint32_t to);

/* A part of map_check(): NULL, or what is wrong. */
const char *map_moves_check(const struct cluster_map *map);

#endif
