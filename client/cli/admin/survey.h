/* survey.h - the whole cluster's state, asked of each of its nodes.
 *
 * First the map, of any endpoint; then every node of it for its own status
 * (without a map: every endpoint). Blocking. */
#ifndef CLIENT_CLI_ADMIN_SURVEY_H
#define CLIENT_CLI_ADMIN_SURVEY_H

#include "client/cli/admin/ask.h"
#include "client/cli/cli.h"
#include "proto/base/arena.h"
#include "proto/map/map.h"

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

/* 0, or the exit code when no endpoint answered; the error has been printed.
 * Endpoints of different clusters are an error, too.
 * survey_release() in either case. Once an endpoint has given a map the others
 * have a tenth of the timeout for a newer one.
 *
 * If `cli` is a copy whose endpoints were replaced by advertised addresses,
 * only nodes of the same cluster count, and the user's endpoints are asked as
 * well. */
MUST_CHECK int survey_map(struct cli *cli, struct survey *s);
/* After it has found a map: go by this later one, and by its nodes. Takes it.
 * Pointers into the former map and nodes end. */
void survey_adopt(struct survey *s, struct cluster_map *map);
/* In place of survey_map(): the nodes are the endpoints, and nobody is asked
 * for a map. 0, or EXIT_USAGE. */
MUST_CHECK int survey_endpoints(struct cli *cli, struct survey *s);
/* After one of them: ask every node. If that is denied it is said, once, and
 * cli->denied is set. */
void survey_nodes(struct cli *cli, struct survey *s);
/* Append the addresses of up to `max` nodes, separated by commas. */
void survey_addresses(const struct survey *s, unsigned max, struct buf *out);
/* A question to this node, with an endpoint to fall back to. Borrows `s`. */
struct ask survey_ask(const struct survey *s, const struct survey_node *n,
                      uint16_t type);
/* Wait until a cluster that expects a blank node, which has been up for so
 * long, would have called it. False: there was no need. */
bool survey_await_callers(uint64_t uptime_ms);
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
