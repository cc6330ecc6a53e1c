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
    /* Longest delay before accepting a peer's new address. */
    TRUST_SEARCH_MS = 2500,
    /* If a peer claims that our data directory is outdated, but may itself be a
     * copy, we suspend service and wait this long for its original to
     * connect. */
    TRUST_SUSPEND_MS = 10000,
};

/* What this node knows when a HELLO arrives. Borrows its pointers. */
struct trust {
    const struct cluster_map *map; /* NULL if the node is uninitialized */
    uint32_t self;
    struct lineage *own;
    struct boots *boots;
    /* The attempt to contact all peers is over (rejoin_is_over()). */
    bool settled;
    /* We and our live peers are a majority of some data group. */
    bool majority;
    bool searching; /* the sender's address in the map is yet to be tried */
    unsigned n_connected;
    uint32_t connected[NODE_COUNT_MAX]; /* peers with a control connection */
};

/* Returns OK if the sender may connect. Updates `boots` and `own`; the latter
 * may now mark our data directory as refused, or begin or end a suspension of
 * service. Save both before acting on the result. `*why` is static text.
 * Returns the errors of hello_check(), and:
 *
 * WRONG_NODE  one of the two directories is a copy
 * BUSY        that cannot be decided yet */
enum status trust_check(const struct trust *t, const struct hello *h,
                        const char **why);
/* Returns true if `h` credibly reports this node as removed or lost. */
bool trust_removal(const struct trust *t, const struct hello *h);
/* Returns true if `h` claims that this node's data directory is outdated or
 * that the node was removed, and nothing proves the sender a copy. If this node
 * keeps running, an operator must decide. */
bool trust_is_disputed(const struct trust *t, const struct hello *h);
/* Returns true if this node may accept a map from a sender that its own map
 * does not list. */
bool trust_map(const struct trust *t, const struct hello *h);
/* Fills in the last start that this node has seen of each peer, for a HELLO to
 * `h->to`. */
void trust_report(const struct boots *boots, struct hello *h);

#endif
