/* recover.h - groups whose majority is lost for ever: what is left of them.
 *
 * An operator names the nodes that will never come back. What all others tell
 * of themselves then says, for each group, whether a majority of its voters is
 * left; if not, who of those that are left has most, and from which moment on
 * writes that were acknowledged may be missing there. Pure; the answers may
 * come from anybody and say anything.
 *
 * Who has most: whose last entry has the latest term, of these who has the
 * longest log (Ongaro's thesis, section 3.6.1: of two logs that end in one term
 * the longer one has all that is in the shorter). Whose store is damaged, or
 * could not be read, goes on only if there is no better one, or if it has more
 * and the operator prefers that. */
#ifndef PROTO_MAP_RECOVER_H
#define PROTO_MAP_RECOVER_H

#include "proto/codec/message.h"
#include "proto/map/claims.h"
#include "proto/map/map.h"

/* What one node of the map has told. */
struct recover_told {
    uint32_t node;
    bool answered;
    struct node_status status; /* if it has; borrowed */
};

/* The store of a replica that could go on. */
struct recover_store {
    uint32_t node, group;
    uint64_t replica;
    enum inspection found;
};

struct recover_ask {
    const struct cluster_map *map; /* the youngest that was found */
    const struct recover_told *told;
    unsigned n_told;
    const uint32_t *lost; /* ids of nodes */
    unsigned n_lost;
    const struct recover_store *stores; /* that were read through */
    unsigned n_stores;
    bool prefer_latest; /* to a sound store */
};

/* Are these nodes lost, and do all others answer? Else false, and a line for
 * each thing that is in the way is appended to `why`. */
MUST_CHECK bool recover_possible(const struct recover_ask *q, struct buf *why);

enum recover_state {
    RECOVER_FINE, /* a majority is left: the cluster heals it by itself */
    RECOVER_LOST, /* it is not: the replica below would go on */
    RECOVER_GONE, /* nobody who is left has its data */
};

struct recover_group {
    uint32_t group;
    enum recover_state state;
    unsigned voters, left; /* that it had, and those of them that are left */
    uint32_t awaited;      /* of RECOVER_GONE: this node may have something
                              after all, see `not_yet`; 0: none */
    /* of RECOVER_LOST */
    uint32_t node;
    uint64_t replica;
    uint64_t last_term, last_index;
    enum inspection store;
    struct {
        uint32_t node; /* 0: nobody */
        uint64_t last_term, last_index;
        enum inspection store; /* DAMAGED or FAILED */
    } ahead; /* who has most, if that is more */
    /* Entries up to here are known to have been committed, and nothing is
     * missing before the last one of them; those behind it may have been
     * acknowledged or not, and so may others that nobody has any more. */
    uint64_t certain;
    uint64_t since_ms; /* when that was, by the group's clock: what was
                          acknowledged later may be missing. 0: not known */
    const char *not_yet; /* why it cannot go on like that now, or be given up;
                            NULL: it can. Static text */
};

/* The group's state, if recover_possible(). */
struct recover_group recover_group(const struct recover_ask *q,
                                   const struct map_group *g);

/* Would more be lost or risked `now` than was told `before`? */
bool recover_is_worse(const struct recover_group *now,
                      const struct recover_group *before);

/* The `*n` stores of groups that are RECOVER_LOST; the caller's to free. Those
 * of which q->stores knows nothing are INSPECTION_PENDING. */
struct recover_store *recover_stores(const struct recover_ask *q, unsigned *n);

/* What would become of the slots if all went on with what is left now; the
 * replicas were asked for their claims. False: not all have told. */
MUST_CHECK bool recover_foresee(const struct recover_ask *q,
                                struct claims_said *said);

#endif
