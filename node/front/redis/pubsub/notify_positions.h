/* notify_positions.h - how far keyspace notifications have come in the history
 * of each group, and whether a removed group took some with it.
 *
 * A group's history has a mark where it took over slots. The mark names their
 * former group and the last version that they had there. A position waits at
 * the mark until the former group's position has reached that version, so that
 * each key's events stay in order.
 *
 * A group gives all its slots away before it is removed, and its history is
 * then deleted. Events may be lost exactly if a mark names a version that the
 * removed group's position never reached. This also finds a group that was
 * added and removed between two maps that this node saw.
 *
 * Zero-initialised is empty. Pure. */
#ifndef NODE_FRONT_REDIS_PUBSUB_NOTIFY_POSITIONS_H
#define NODE_FRONT_REDIS_PUBSUB_NOTIFY_POSITIONS_H

#include "proto/base/rng.h"
#include "proto/map/map.h"
#include "proto/op/await.h"

struct notify_position {
    uint32_t group;
    uint64_t id;     /* of its requests */
    uint64_t after;  /* AWAIT_FROM_NOW: not known yet; 0: it is a new group */
    bool asked;      /* or its reply is being delivered */
    bool rests;      /* until the next tick: it was refused */
    uint32_t former; /* it waits for this group's position; 0: for none */
    uint64_t until;  /* ... to reach this version */
};

struct notify_positions {
    struct notify_position *all; /* sorted by group */
    unsigned n;
    uint32_t next_group; /* of the map; 0: there has been none */
    /* The last positions in removed groups, by ID modulo GROUP_COUNT_MAX. If
     * one is overwritten, a gap is reported needlessly. */
    struct {
        uint32_t group;
        uint64_t after;
    } removed[GROUP_COUNT_MAX];
};

void notify_positions_release(struct notify_positions *x);

/* Start, or adopt a later map. Groups that are added later are read from their
 * beginning. */
void notify_positions_follow(struct notify_positions *x,
                             const struct cluster_map *map, struct rng *rng);

/* NULL: the map has no such group. */
struct notify_position *notify_positions_find(const struct notify_positions *x,
                                              uint32_t group);

/* May `p` pass the mark at which it stands, if any? Sets `*lost` to a removed
 * group whose events were not all read, or to 0. Each is reported once. */
bool notify_positions_pass(struct notify_positions *x,
                           struct notify_position *p, uint32_t *lost);

#endif
