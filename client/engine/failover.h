/* failover.h - moves waiting requests to a group's new leader.
 *
 * A node that owes a reply and has sent nothing for 150 ms gets one probe. If
 * that goes unanswered, the node is SILENT until its next frame. While requests
 * wait for a silent node or for an election, the client asks other nodes who
 * leads: every 30 ms at first, and one question at a time.
 *
 * Before attempt_timeout, a request is sent again only if its route changes.
 * A slow leader answers the probe and remains the leader, so it gets no copies.
 * Nor does it later, while it reports that the request's group makes progress.
 * Such reports delay no change of route.
 *
 * Silence is measured in ticks, which stop while the application does not run
 * the loop. The thresholds grow with the round-trip time. */
#ifndef CLIENT_ENGINE_FAILOVER_H
#define CLIENT_ENGINE_FAILOVER_H

#include "proto/base/bytes.h"

struct coat_client;
struct link;
struct peer;
struct request;

/* The probe state of one peer. */
struct liveness {
    uint64_t heard_tick; /* when its last frame arrived */
    uint64_t probe_tick; /* start of the pending probe or dial, or 0 */
    bool silent;
};

struct failover {
    uint64_t changes;     /* routes.changes at the last tick */
    uint64_t change_tick; /* when the routes last changed */
    /* First and last tick of the latest leader search. */
    uint64_t search_began, search_tick;
    unsigned round_trip_ms;  /* measured by the latest map request */
    unsigned watch_probe_ms; /* probe interval requested in this tick, or 0 */
    unsigned idle_probe_ms;  /* watch_probe_ms of the previous tick */
    bool stalled;            /* a request waits for a silent node */
    bool overdue;            /* a responsive node is slow to reply */
};

/* After this many attempts, a new leader no longer ends a request's backoff
 * early. Nodes that disagree on the leader would otherwise exhaust its
 * attempts. */
enum { FAILOVER_ATTEMPTS_MAX = 16 };

/* Probes quiet nodes and reroutes the requests that wait for them. Call at each
 * tick, after flows_tick(). May end watch requests. */
void failover_tick(struct coat_client *c);
/* Returns the next tick at which an idle client has failover work: 0 for every
 * tick, UINT64_MAX for never. */
uint64_t failover_next_tick(const struct coat_client *c);

/* Keeps polling for leaders. Call at each tick while a leader is needed. */
void failover_search(struct coat_client *c);
/* Probe nodes with idle watches at least this often. Call at each tick. */
void failover_watch(struct coat_client *c, unsigned interval_ms);
/* Returns true if the delayed request should be sent now, because its group has
 * a new leader. */
bool failover_wakes(struct coat_client *c, struct request *r);

/* Handles a PROGRESS frame (proto/codec/report.h). */
void failover_on_progress(struct link *l, struct slice payload);
/* Returns true if a copy of the sent request `r` would only join a backlog. */
bool failover_is_in_line(struct coat_client *c, const struct request *r);

/* Sends a probe to a connected peer, unless one is already pending. */
void failover_probe(struct coat_client *c, struct peer *p);
/* Resets the probe state after a connection has closed, because the reply may
 * never arrive. */
void failover_forget(struct peer *p);

#endif
