/* watcher.h - decides this node's state, and builds its view of the others
 * from their reports.
 *
 *   DOWN, AVOIDED --serves--> RETURNING --hold--> NEW --settle--> ESTABLISHED
 *
 * A node runs these timers itself, so all sentinels see a name move at the same
 * moment. The hold keeps clients away from a node that fails repeatedly. It is
 * skipped if no node is established, as when a cluster starts; NEW lets all
 * nodes skip it before the first one is. With groups on demand, a node without
 * data stays RETURNING.
 *
 * A node is reachable if this node hears it, or hears a node that does. One
 * broken link therefore moves no name.
 *
 * The view is CONFIRMED while a quorum's reports are fresh. In a partition that
 * ends before the first report expires, so a minority records no move that it
 * could spread afterwards.
 *
 * Light nodes get fewer names, and a node that leads all groups has a high
 * RANK. With one group, its preferred leader ranks higher and its other
 * replicas lower, so that all names go to the same node. A change of leader
 * moves no name, because the leader may yet follow the clients. If it has not
 * done so within the hold, it ATTRACTS the names. A leader that has followed
 * clients attracts none: they may be readers of a replica, which would swap
 * places with it forever.
 *
 * Pure: `now` is always an argument. Bounded by the nodes of the map. */
#ifndef NODE_FRONT_REDIS_SENTINEL_WATCHER_H
#define NODE_FRONT_REDIS_SENTINEL_WATCHER_H

#include "node/core/vitals.h"
#include "node/front/redis/sentinel/report.h"
#include "proto/base/time.h"
#include "proto/map/map.h"

enum {
    SENTINEL_REPORT_MS = 500,
    SENTINEL_SILENT_MS = 2000, /* lifetime of a report */
    SENTINEL_FRESH_MS = 1000,
    SENTINEL_LISTEN_MS = 1000, /* the longest wait for the first reports */
    SENTINEL_SETTLE_MS = 3000,
    SENTINEL_HOLD_MS = 60000,
    /* Delay before disconnecting clients, so that other sentinels switch
     * first. */
    SENTINEL_EVICT_MS = 1000,
};

struct sentinel_peer {
    uint32_t node;
    bool connected;
    instant heard; /* time of the last report on this connection, or 0 */
    struct sentinel_report report;
};

/* A zeroed watcher is ready for use. */
struct sentinel_watcher {
    struct sentinel_peer *peers;
    unsigned n_peers;
    enum sentinel_state state;
    instant state_since;
    instant stepped;
    instant quorum_since; /* 0 while this node reaches no quorum */
    instant had_quorum;   /* the last step with a quorum, or the first step */
    instant was_up;       /* the last step that was not DOWN, or the first */
    /* Has had no quorum for SENTINEL_EVICT_MS, and is not yet informed. */
    bool cut_off;
    bool out_of_service;  /* has been DOWN for SENTINEL_EVICT_MS */
    bool informed;        /* has enough reports to choose masters */
    bool has_served;      /* has served since it last evicted clients */
    instant led_since;    /* of the only group; 0 while it does not lead */
    bool attracts;        /* all names should be rebalanced, to this node */
    struct sentinel_view view;
};

struct sentinel_input {
    instant now;
    const struct cluster_map *map;
    uint32_t self;
    uint32_t leader; /* the node that leads all groups, or 0 */
    uint16_t replica_port; /* this node's, which the map lacks at level 10 */
    bool serving; /* as /servingz reports it */
    bool slow;    /* clients are better off at another node */
    const struct peer_vitals *peers; /* all other nodes of the map */
    unsigned n_peers;
};

/* Update `state` and `view`; call it several times a second. Returns true once
 * per outage of this node, when its clients should be disconnected. */
bool sentinel_watcher_step(struct sentinel_watcher *w,
                           const struct sentinel_input *in);
/* Stores a copy of `r`, without its assignments. Returns true if it reports a
 * change, in which case sentinel_watcher_step() should follow. */
bool sentinel_watcher_receive(struct sentinel_watcher *w, uint32_t node,
                              const struct sentinel_report *r, instant now);
/* Fills `out` with this node's state and the states that other nodes have
 * recently reported. */
void sentinel_watcher_report(const struct sentinel_watcher *w,
                             struct sentinel_report *out);
void sentinel_watcher_release(struct sentinel_watcher *w);

#endif
