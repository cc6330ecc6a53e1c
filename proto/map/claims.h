/* claims.h - which slots groups say are theirs, and whose they are.
 *
 * In the logs of groups a slot has one owner at any moment. A group that goes
 * on with what one replica had (map_recover.h) may have gone back to before it
 * gave a slot away, or before it got one: then two groups claim it, or nobody.
 *
 * Of two claims the one with the higher version is the later one. For a group
 * that takes slots over begins above the version at which the other one gave
 * them up (node/machine/move/move.h): who had a slot later has a higher one.
 * Both are true prefixes of what happened, so the later owner is the right one.
 *
 * A slot that nobody claims goes to who has been sent records of it; else it
 * stays whose it was by the map, or, if that group is gone, goes to one that
 * serves. Those that the map lists as moving stay: their groups see to that
 * themselves. Pure. */
#ifndef PROTO_MAP_CLAIMS_H
#define PROTO_MAP_CLAIMS_H

#include "proto/map/map.h"

/* What a replica says of its group's state, as far as it has applied. */
struct claim {
    uint32_t group;
    bool final;             /* it leads, and no step of a move is in its log
                               that it has not applied */
    bool open;              /* it does not, and has entries beyond this state */
    uint64_t version;       /* of its last entry; of a group that goes on alone:
                               of the last that it had before */
    struct slot_set owned;
    /* Its half of a move; 0: none. */
    uint64_t move;
    uint32_t other;         /* the group at its other end */
    uint64_t frozen;        /* the slots below were its own up to this version,
                               and it has all that is in them. 0: not so */
    bool sent;              /* it was sent records of them, ... */
    bool sent_all;          /* ... of each key that they had when that began */
    struct slot_set moving;
};

void claim_encode(const struct claim *c, struct buf *out);
/* BAD_MESSAGE */
MUST_CHECK enum status claim_decode(struct slice bytes, struct claim *out);

struct claims_said {
    unsigned disputed; /* slots that two groups claim */
    /* Nobody claims these. Somebody has ... */
    unsigned sent;     /* ... a copy, which lacks what was written meanwhile */
    unsigned partly;   /* ... a part of a copy: any key may be missing */
    unsigned empty;    /* ... or nobody has anything */
    /* Slots that were on their way, and go by a claim that is `open`: what
     * comes of them depends on entries that are not applied yet. */
    unsigned unsure;
};

/* Fill `owner`, by slot; the claims are those of all data groups of the map,
 * less those that are gone. Gives the highest version of all. */
uint64_t claims_settle(const struct cluster_map *map, const struct claim *v,
                       unsigned n, uint32_t owner[SLOT_COUNT],
                       struct claims_said *said);

/* Does the group have the slots that the map gives it, and no others? Else it
 * needs a MAP_GROUP_SETTLE. */
bool claim_is_settled(const struct cluster_map *map, const struct claim *c);

#endif
