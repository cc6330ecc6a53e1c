/* claims.h - resolves the groups' claims to slots after a forced recovery.
 *
 * The groups' logs give each slot one owner at any moment. But a group
 * recovered from a single replica (map_recover.h) may have reverted to before
 * it gave away or received a slot. Then two groups claim the slot, or none.
 *
 * The claim with the higher version is the later, because a move's target
 * continues above the source's last version (node/machine/move/move.h). Both
 * claims reflect true prefixes of the history, so the later owner wins.
 *
 * An unclaimed slot goes to the group that received records for it. Otherwise
 * it stays with its owner in the map or, if that group is gone, goes to a
 * serving group. Slots that the map lists as moving are left to the groups in
 * the move. Pure. */
#ifndef PROTO_MAP_CLAIMS_H
#define PROTO_MAP_CLAIMS_H

#include "proto/map/map.h"

/* A replica's report of its group's slot ownership, as of its applied index. */
struct claim {
    uint32_t group;
    /* From a leader that has applied every move step in its log. */
    bool final;
    bool open;              /* from a non-leader with unapplied entries */
    /* Version of the last entry; for a recovered group, the last before
     * recovery. */
    uint64_t version;
    struct slot_set owned;
    /* The slot move that the group takes part in, or 0. */
    uint64_t move;
    uint32_t other;         /* the other group in the move */
    /* If nonzero, the group owned `moving` up to this version and has all its
     * data. */
    uint64_t frozen;
    bool sent;              /* the group has received records for `moving` */
    /* It has received every key that existed when the copy began. */
    bool sent_all;
    struct slot_set moving;
};

void claim_encode(const struct claim *c, struct buf *out);
/* Fails with BAD_MESSAGE. */
enum status claim_decode(struct slice bytes, struct claim *out);

struct claims_summary {
    unsigned disputed; /* slots that two groups claim */
    /* Unclaimed slots, counted by how much of their data survives. */
    unsigned sent;     /* a full copy, without the writes made meanwhile */
    unsigned partly;   /* a partial copy; any key may be missing */
    unsigned empty;    /* no data */
    /* Slots in transit that were assigned on the report of a replica with
     * unapplied entries. Those entries may change the outcome. */
    unsigned unsure;
};

/* Computes each slot's owner after a recovery, from the ownership that all
 * surviving data groups report. Returns the highest version among the
 * reports. */
uint64_t claims_settle(const struct cluster_map *map, const struct claim *v,
                       unsigned n, uint32_t owner[SLOT_COUNT],
                       struct claims_summary *said);

/* Returns true if the group owns exactly the slots that the map assigns to it.
 * Otherwise it must be told to adopt the map's assignment
 * (MAP_GROUP_SETTLE). */
bool claim_is_settled(const struct cluster_map *map, const struct claim *c);

#endif
