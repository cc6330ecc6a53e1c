/* interest.h - decides which nodes a message may skip, and when SUBSCRIBE may
 * return (docs/decisions/0064).
 *
 * Each node has a copy of the others' subscriptions, made from their reports
 * (node/script/subscribers.h). A publisher trusts its copy of a node only under
 * a LEASE from that node, and otherwise sends it everything.
 *
 *   - A lease names the last reports, and is void if the copy lacks one.
 *   - A report of a new channel is CONFIRMED when each lease holder has
 *     acknowledged it, or the lease that it held at that time has expired.
 *   - The holder counts a lease from its request, and the grantor from later
 *     on, for 10% longer. A node that starts assumes that all hold one.
 *
 * Frames may be lost. Each is u8 INTEREST_KIND | u8 type | u64 token | body:
 *
 *   REPORT   the report's number, or 0 if not awaited | the report
 *   ACK      that token | u8 loop | u8 whether a snapshot is needed
 *   REQUEST  the publisher's time
 *   LEASE    that token | u8 loop, u64 number for each loop with subscribers
 *
 * Pure, and bounded by the numbers of nodes and loops. One for each node. */
#ifndef NODE_FRONT_REDIS_PUBSUB_INTEREST_H
#define NODE_FRONT_REDIS_PUBSUB_INTEREST_H

#include "node/script/subscribers.h"
#include "proto/base/time.h"
#include "proto/map/map.h"

enum {
    INTEREST_KIND = 129, /* distinct from broadcasts and Sentinel's reports */
    INTEREST_LEASE_MS = 1000,
    INTEREST_GRANT_MS = 1100,
};

struct interest_options {
    uint32_t node;
    unsigned n_loops;
    instant started;
    struct subscribers *table;
    /* The callbacks must not call into this module. */
    void (*send)(void *arg, uint32_t node, struct slice frame);
    void (*confirmed)(void *arg, unsigned loop);
    void (*snapshot_wanted)(void *arg, unsigned loop);
    void *arg;
};

struct interest_report {
    unsigned loop;
    uint64_t number;
    bool adds;  /* a channel or pattern has got its first subscriber */
    bool empty; /* the loop has no subscribers afterwards */
    struct buf changes, snapshot; /* encoded; the second may be empty */
};

struct interest *interest_new(const struct interest_options *o);
void interest_free(struct interest *x);
/* Call when the node has its links. The next reports await every node, whose
 * end of the link may come up a little later. */
void interest_connected(struct interest *x, instant now);

/* Sends a report to all nodes. The loop's previous one must be confirmed. No
 * lease is granted until every loop has reported. */
void interest_report(struct interest *x, const struct cluster_map *map,
                     const struct interest_report *r, instant now);
/* Returns false if the frame is malformed. */
bool interest_receive(struct interest *x, uint32_t node, struct slice frame,
                      instant now);
/* Call before publishing. Sets `unknown[i]` if the map's node i must get every
 * message; subscribers_route() decides for the others. Requests leases. */
void interest_publish(struct interest *x, const struct cluster_map *map,
                      instant now, bool *unknown);
/* Call every 100 ms. */
void interest_tick(struct interest *x, const struct cluster_map *map,
                   instant now);

#endif
