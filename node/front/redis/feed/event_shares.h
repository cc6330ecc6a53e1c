/* event_shares.h - which key events a subscriber at the cluster port gets.
 *
 * As in Redis Cluster, those are the events of its master's slots. Nodes learn
 * of a new master at different times, so the former one goes on until the
 * masters have been stable for EVENT_SHARES_OVERLAP_MS.
 *
 * A client may not know a master that is newer than its subscription, so it is
 * disconnected when the overlap ends. One at a replica is disconnected at once
 * if the set of masters changes, since its replica may get another master. */
#ifndef NODE_FRONT_REDIS_FEED_EVENT_SHARES_H
#define NODE_FRONT_REDIS_FEED_EVENT_SHARES_H

#include "node/front/redis/redis.h"
#include "proto/slot_set.h"

enum { EVENT_SHARES_OVERLAP_MS = 5000 };

/* Zeroed, it has observed nothing. */
struct event_shares {
    uint64_t observed; /* hash of the map's epoch and the groups' masters */
    instant overlap_ends;
    /* Node IDs modulo SLOT_COUNT: the masters, and those that were masters
     * whenever a current subscriber arrived. */
    struct slot_set masters, known;
    struct {
        uint32_t master;
        uint32_t former; /* a bit for each node ID modulo 32 */
    } slots[SLOT_COUNT];
};

/* Observes the masters. Call it at each tick, and before delivering events. */
void event_shares_update(struct event_shares *s, struct redis *d);
/* Call it when a client at the cluster port subscribes. */
void event_shares_subscribe(struct event_shares *s, struct redis *d);
bool event_shares_has(const struct event_shares *s,
                      const struct redis_client *c, uint16_t slot);

#endif
