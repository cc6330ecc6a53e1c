/* trust.h - decides whether to accept a member, and whether to believe what it
 * says about this node.
 *
 * A HELLO can stop its receiver in two ways. It ACCUSES the receiver if it
 * names a boot that the receiver's directory lacks (lineage.h), and it may say
 * that the receiver was removed. But the sender may be a copy, which has met a
 * copy of the receiver. So the sender is checked first.
 *
 * A sender is MOVED if it advertises another peer address than our map has. It
 * is then a member at a new address or a copy, and only its original could tell
 * which. An address never gets a sender past a check: it only breaks that tie.
 *
 * Pure. The rules and the argument: (SAFETY, Copies). */
#ifndef NODE_CORE_PEER_TRUST_H
#define NODE_CORE_PEER_TRUST_H

#include "node/core/peer/hello.h"

enum {
    TRUST_SEARCH_MS = 2500,   /* the longest that a moved peer is put off */
    TRUST_SUSPEND_MS = 10000, /* for an accuser's original to appear */
};

/* What this node knows when a HELLO arrives. Borrows its pointers. */
struct trust {
    const struct cluster_map *map; /* NULL: it belongs to no cluster */
    uint32_t self;
    struct lineage *own;
    struct boots *boots;
    bool settled;   /* rejoin_is_over() */
    bool majority;  /* vitals_reaches_majority() */
    bool searching; /* the sender's address in the map is yet to be tried */
    unsigned n_connected;
    uint32_t connected[NODE_COUNT_MAX]; /* by the control channel */
};

/* May the sender talk to this node? Updates `boots` and `own`, which may become
 * refused, or begin or end a suspension. Save both before acting on the result.
 * `*why` is static text. Returns the errors of hello_check(), and:
 *
 * WRONG_NODE  one of the two directories is a copy
 * BUSY        that cannot be decided yet */
MUST_CHECK enum status trust_check(const struct trust *t, const struct hello *h,
                                   const char **why);
/* Does `h` credibly say that this node was removed or declared lost? */
bool trust_removal(const struct trust *t, const struct hello *h);
/* Does `h` accuse this node or report its removal, with nothing to prove that
 * the sender is a copy? If this node runs on, an operator has to decide. */
bool trust_is_disputed(const struct trust *t, const struct hello *h);
/* May this node take a map from a sender that is not in its own map? */
bool trust_map(const struct trust *t, const struct hello *h);
/* Fill in the boots that this node has seen, for a HELLO to `h->to`. */
void trust_report(const struct cluster_map *map, const struct boots *boots,
                  struct hello *h);

#endif
