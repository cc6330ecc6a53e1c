/* survey.h - a cluster's map together with the status of each node. */
#ifndef CLIENT_VIEW_SURVEY_H
#define CLIENT_VIEW_SURVEY_H

#include "proto/base/arena.h"
#include "proto/map/map.h"
#include "rpc/net/address.h"

struct tls_context;

struct survey_node {
    struct address address;        /* no host: see map_node_vacate() */
    char text[ADDRESS_MAX + 1];
    const struct map_node *in_map; /* NULL without a map */
    bool mute;                     /* survey_map() has waited for it in vain */
    bool answered;
    struct node_status status;     /* if answered */
    char trouble[256];             /* if not */
};

/* An endpoint that has given a map. */
struct survey_entry {
    struct address address;
    uint32_t node; /* that answered there; 0: unknown */
};

struct survey {
    struct tls_context *tls; /* by which its nodes are asked; borrowed */
    struct cluster_map *map; /* NULL: no cluster yet */
    uint32_t *leaders;       /* node id per group index, 0 unknown */
    uint64_t clock_ms;       /* the groups' clocks, about; 0 unknown */
    struct survey_node *nodes;
    unsigned n_nodes;
    struct address socket;   /* the endpoint, if it is an admin socket */
    struct survey_entry *entries; /* the one with the newest map is first */
    unsigned n_entries;
    bool uninformed;         /* some endpoint knows no leader of some group */
    bool claims;             /* survey_nodes() asks replicas for their groups'
                                slots, too: proto/map/claims.h */
    struct arena arena; /* holds the statuses */
};

/* Take a node's StatusReply. Borrows `reply`; its lists go into the arena. */
void survey_read(struct survey *s, struct survey_node *n, struct slice reply);
void survey_release(struct survey *s);

/* What a group looks like, from all answers. */
struct survey_group {
    uint32_t leader;      /* node id, 0: none known */
    uint64_t term, commit, last, applied_min, lag, bytes, keys;
    bool lag_known;       /* the leader has heard of all its followers */
    unsigned replicas_up; /* leading or following */
};
struct survey_group survey_group(const struct survey *s, unsigned index);

/* A node's replica of a group, NULL when it did not report one. */
const struct replica_status *survey_replica(const struct survey *s,
                                            uint32_t node, uint32_t group);

#endif
