/* survey.h - a cluster's map together with the status of each node. */
#ifndef CLIENT_VIEW_SURVEY_H
#define CLIENT_VIEW_SURVEY_H

#include "proto/base/arena.h"
#include "proto/map/map.h"
#include "rpc/net/address.h"

struct tls_context;

struct survey_node {
    /* No host if another node has taken it over. */
    struct address address;
    char text[ADDRESS_MAX + 1];
    const struct map_node *in_map; /* NULL without a map */
    bool mute;                     /* did not reply to survey_map() */
    bool answered;
    struct node_status status;     /* valid if `answered` */
    char trouble[256];             /* otherwise, the error */
};

/* An endpoint that has returned a map. */
struct survey_entry {
    struct address address;
    uint32_t node; /* ID of the node at the endpoint; 0: unknown */
};

struct survey {
    struct tls_context *tls; /* for requests to the nodes; borrowed */
    struct cluster_map *map; /* NULL: no cluster yet */
    uint32_t *leaders;       /* node id per group index, 0 unknown */
    uint64_t clock_ms;       /* approximate group clock; 0: unknown */
    struct survey_node *nodes;
    unsigned n_nodes;
    struct address socket;   /* the endpoint, if it is an admin socket */
    /* The endpoint with the newest map is first. */
    struct survey_entry *entries;
    unsigned n_entries;
    bool uninformed;         /* an endpoint did not know every leader */
    bool raising; /* an endpoint is raising the map's feature level */
    bool claims;             /* survey_nodes() asks replicas for their groups'
                                slots, too: proto/map/claims.h */
    struct arena arena; /* holds the statuses */
};

/* Decodes a node's StatusReply. Borrows `reply`; lists go into the arena. */
void survey_read(struct survey *s, struct survey_node *n, struct slice reply);
void survey_release(struct survey *s);

/* A group's state, combined from all nodes' replies. */
struct survey_group {
    uint32_t leader;      /* node id, 0: none known */
    uint64_t term, commit, last, applied_min, lag, bytes, keys;
    bool lag_known;       /* the leader knows the progress of all followers */
    unsigned replicas_up; /* leaders, followers and candidates */
};
struct survey_group survey_group(const struct survey *s, unsigned index);

/* A node's replica of a group, NULL when it did not report one. */
const struct replica_status *survey_replica(const struct survey *s,
                                            uint32_t node, uint32_t group);

#endif
