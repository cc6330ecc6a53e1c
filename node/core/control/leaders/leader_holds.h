/* leader_holds.h - keeps a recently placed leader where it is.
 *
 * A group is held after an operator or its load has changed its preferred
 * leader. The hold doubles if the leader moves again soon after it, so the
 * cluster stops chasing a periodic load.
 *
 * A group that stops following its clients to a node backs off before it
 * follows any again: for 5 s at first, and four times as long if that repeats.
 * A rolling restart thus causes no delay, but restless clients do.
 *
 * Every node derives the holds from the maps that it sees, so the meta group's
 * next leader knows them. Only the node that proposes a transfer knows that it
 * merely evens out counts; the others hold that group too. Pure. */
#ifndef NODE_CORE_CONTROL_LEADERS_LEADER_HOLDS_H
#define NODE_CORE_CONTROL_LEADERS_LEADER_HOLDS_H

#include "proto/map/map.h"

enum { LEADER_HOLD_MS = 600000, LEADER_HOLD_MS_MAX = 128 * LEADER_HOLD_MS };

/* Zero-initialised is empty. Times are on a monotonic clock. */
struct leader_holds {
    struct leader_hold *groups; /* one per group of the map, sorted */
    unsigned n;
    uint64_t epoch;
};
void leader_holds_release(struct leader_holds *h);

/* Notes the changed leaders in `map`, unless it has seen a newer one. */
void leader_holds_observe(struct leader_holds *h, const struct cluster_map *map,
                          uint64_t now_ms);
/* If the group's next transfer is to `replica`, it will start no hold. */
void leader_holds_exempt(struct leader_holds *h, uint32_t group,
                         uint64_t replica);
bool leader_holds_has(const struct leader_holds *h, uint32_t group,
                      uint64_t now_ms);
bool leader_holds_backs_off(const struct leader_holds *h, uint32_t group,
                            uint64_t now_ms);

#endif
