/* slot_balance.h - decides which slots move between groups.
 *
 * This is consistent hashing with fixed partitions: a slot's number is its
 * position on the ring, and groups own arcs. Source: Dynamo, section 6.2.
 *
 * A group that lacks slots takes them from the largest surplus, and one with
 * too many gives them to the largest deficit. Each move settles one of its two
 * groups and splits at most one arc, so a resize takes fewer moves than there
 * are groups, from any assignment. No log entry depends on this code when it is
 * applied: a move lists its slots.
 *
 * A large slot cannot be divided, so moving it may only shift the imbalance. It
 * is passed over, unless its group keeps at least as much in large slots as the
 * target gets, or has no other slots to give. Pure. */
#ifndef PROTO_MAP_SLOT_BALANCE_H
#define PROTO_MAP_SLOT_BALANCE_H

#include "proto/map/map_change.h"

/* A move reads its source's whole store, however few slots it takes. So a group
 * that is not `placing` gives or takes 1/SLOT_PIECES of its share if that many
 * are needed, and may end up that far from its share. */
enum { SLOT_PIECES = 16 };

struct slot_holder {
    uint32_t group;
    uint32_t weight; /* 0 unless it is serving */
    int held, share; /* numbers of slots */
    bool placing;    /* it must get exactly its share */
};

/* The assignment after all pending moves. */
struct slot_balance {
    unsigned n;
    uint64_t weights;
    struct slot_holder groups[GROUP_COUNT_MAX + 1]; /* in the map's order */
    uint16_t holder[SLOT_COUNT];                    /* indexes into `groups` */
    /* The sizes of large slots, else 0. Each keyspace that is kept together
     * counts as 1, until the caller sets what it knows. */
    uint32_t large_mib[SLOT_COUNT];
    bool keeps_large; /* pass them over even if moving them would help */
};

/* The caller frees the result with free(). */
struct slot_balance *slot_balance_new(const struct cluster_map *map);

/* Sets `group`, `to` and `slots` in `move` to the next move of b->groups[at].
 * Returns false if that group has its share. */
bool slot_balance_next(const struct slot_balance *b, unsigned at,
                       struct map_change *move);

/* Makes such moves in `b` until each placing group has its share. */
void slot_balance_settle(struct slot_balance *b);

/* Computes the `holder` of each slot after a compaction, which leaves each
 * serving group one arc. Moving slots there does not change the result. */
void slot_balance_arcs(const struct slot_balance *b,
                       uint16_t holder[SLOT_COUNT]);

/* Returns how many more slots a group may hold during a compaction. */
static inline int slot_balance_room(const struct slot_holder *h)
{
    return MAX_OF(h->share + h->share / 4 + 2 - h->held, 0);
}

#endif
