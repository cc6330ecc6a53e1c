/* map_group.h - groups come and go, as the cluster map has it.
 *
 *      ADD            SERVES              LEAVE             REMOVE
 *   --------> BORN ----------> SERVING <----------> LEAVING -------->
 *                                        KEEP
 *
 * A new group begins with one replica that votes alone, and has no slots. It
 * serves when the others vote, too, and then gets its share. One that is to go
 * gives all of its slots to the others; some minutes after the last one has
 * gone, when whoever asked it has learned of that, it leaves the map, and its
 * data the disks. Ids are given once, and never two that are equal modulo
 * GROUP_COUNT_MAX at a time.
 *
 * While `placing` is set the leader of the meta group has slots moved to or
 * from a group until it has its share (node/core/control/planner_groups.h).
 * Pure. */
#ifndef PROTO_MAP_MAP_GROUP_H
#define PROTO_MAP_MAP_GROUP_H

#include "proto/map/map_change.h"

#define GROUP_LINGER_MS UINT64_C(300000)      /* usual */
#define GROUP_LINGER_MAX_MS UINT64_C(86400000)

/* MAP_GROUP_*, a part of map_change_apply(). `*id`: the group's; `*same`: it
 * was so already.
 *
 * ADD     a new group of the weight `value` (0: the usual one) on `node` (0:
 *         the one that has least). `group`: instead of this one, whose birth
 *         has failed. TOO_LARGE: GROUP_COUNT_MAX. INVALID: it is not BORN
 * SERVES  `group` has all its replicas. INVALID: it has none yet
 * WEIGHT  `group` gets the weight `value`, and the slots that it stands for
 * LEAVE   `group` goes, `value` ms after its last slot. INVALID: it is the last
 *         one that serves, or not ready
 * KEEP    it stays after all, and gets its share again
 * PLACED  no more slots have to move for `group`. `value`: when that was so, on
 *         the meta group's clock
 * REMOVE  `group` leaves the map. BUSY: it has slots, or moves some */
MUST_CHECK enum status map_group_change(struct cluster_map *map,
                                        const struct map_change *c,
                                        uint64_t *id, bool *same,
                                        const char **why);

/* Has it been born? Before that none of its replicas is made, and nobody can
 * ask it. */
bool map_group_is_there(const struct map_group *g);

/* Data groups among which slots are shared: their number. `out` has room for
 * n_groups. */
struct ring_member;
unsigned map_groups_sharing(const struct cluster_map *map,
                            struct ring_member *out);

/* Who has each slot when all moves of the map have taken place. */
void map_owners_then(const struct cluster_map *map, uint32_t *owner);
/* ... and who should then: it differs only where slots have to go to or from a
 * group that is `placing`. Gives how many do. */
unsigned map_place_groups(const struct cluster_map *map, uint32_t *owner,
                          uint32_t *wanted);

#endif
