/* primary.h - keeps a client with the primary when clusters change roles.
 *
 * An endpoint that is not in the cluster map may lead to a related cluster. The
 * client probes such endpoints at its start, and while its cluster is read-only
 * or leaderless. It moves to the latest primary that it finds (choice.h).
 * Writes keep their IDs, and a standby has the cached replies of the writes
 * that it contains, so a retry still executes once.
 *
 * Meanwhile all requests but stale reads wait, and end READONLY at their
 * timeout. They go to a standby only if the caller has clearly chosen it:
 * either all endpoints are in its map, or all have led to it and the client has
 * never used a primary. */
#ifndef CLIENT_ENGINE_PRIMARY_PRIMARY_H
#define CLIENT_ENGINE_PRIMARY_PRIMARY_H

#include "client/engine/primary/probe.h"

struct outcome;
struct request;

struct primary_search {
    /* Set before the loop runs: the client neither leaves its cluster for a
     * related one, nor waits for a primary. For tools and agents. */
    bool pinned;
    bool had_primary;
    bool may_leave; /* not pinned, and an endpoint is not in the map */
    struct endpoint_probe *probes; /* one per endpoint; NULL: none has run */
    struct cluster_map *candidate; /* the best map so far, at the start */
    instant began, last;           /* of the latest search */
    instant refused_at;            /* of the last READONLY */
};

/* Called with the client's first map. Returns true if it has taken the map, in
 * order to compare the other endpoints first. */
bool primary_defers(struct coat_client *c, struct cluster_map *map);
/* Called whenever the client has a new map. */
void primary_on_map(struct coat_client *c);
/* Returns true if the READY request `r` now waits for a primary. */
bool primary_holds(struct coat_client *c, struct request *r);
/* Returns true if a request that got READONLY should be retried. */
bool primary_retries(struct coat_client *c);
/* Returns what a reply whose hint has `role` or `read_only` means for `r`. */
struct outcome primary_outcome(struct coat_client *c, const struct request *r,
                               const struct outcome *o);
void primary_tick(struct coat_client *c);
void primary_release(struct coat_client *c);

#endif
