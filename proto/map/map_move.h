/* map_move.h - slot moves between groups, as recorded in the cluster map.
 *
 * The two groups carry out a move through their own logs. The map changes the
 * slots' owner only after the target has taken them (MAP_MOVE_TAKEN). A group
 * takes part in one move at a time: moves that share a group run in id order,
 * and others run concurrently. Pure. */
#ifndef PROTO_MAP_MAP_MOVE_H
#define PROTO_MAP_MAP_MOVE_H

#include "proto/map/map_change.h"

const struct map_move *map_move_find(const struct cluster_map *map,
                                     uint64_t move);
/* Returns the group's active move. Returns NULL if it has no move, or if the
 * other group must finish an earlier move first. */
const struct map_move *map_move_of(const struct cluster_map *map,
                                   uint32_t group);

/* The MAP_MOVE_* part of map_change_apply(). Sets `*id` to the move's id, and
 * `*same` if nothing changed. */
enum status map_move_change(struct cluster_map *map, const struct map_change *c,
                            uint64_t *id, bool *same, const char **why);

/* Cancels the moves from group `from` to group `to` (0: any group), except
 * those whose target already owns the slots. */
void map_moves_cancel(struct cluster_map *map, uint32_t from, uint32_t to);

/* Validates the moves for map_check(). Returns NULL or an error message. */
const char *map_moves_check(const struct cluster_map *map);

#endif
