/* join.h - how an uninitialized node joins a running cluster.
 *
 *   operator --INVITE--> new node --JOIN--> a member --> the meta group
 *
 * `coatcheckd --join` skips the invitation. The member verifies that the node
 * is reachable at its advertised address, has it added to the map, and replies
 * with the map. No group changes. A data directory that is already in the map
 * gets the same node id again, so a join can be retried.
 *
 * Pure. Decoded messages point into the input. */
#ifndef PROTO_CODEC_JOIN_H
#define PROTO_CODEC_JOIN_H

#include "proto/map/map.h"

enum { JOIN_WHY_SIZE = 3 * ADDRESS_MAX };

/* The credential with which a node without a login joins a cluster that has
 * users. An admin registers it with the cluster and sends it in the
 * invitation. */
struct join_ticket {
    bool given;
    uint8_t bytes[32];
};

/* See client.proto, InviteRequest. */
struct invite {
    uint8_t cluster[ID_BYTES];
    struct slice members; /* "host:port,..." */
    char zone[ZONE_NAME_MAX + 1];
    uint32_t weight;      /* 0: the default */
    uint32_t place_of;    /* node to replace, whose data is lost; 0: none */
    struct join_ticket ticket;
};

/* See client.proto, JoinRequest. */
struct join_request {
    struct map_node row;       /* the node's map entry, with id 0 */
    uint32_t knows;            /* capability bits; see node/core/peer/hello.h */
    uint32_t place_of;
    /* A member that has the same name counts as the same node. */
    bool by_name;
    bool replace;              /* the auto-replace setting */
    bool only;                 /* join only if the cluster id is `cluster` */
    uint8_t cluster[ID_BYTES];
    struct join_ticket ticket;
};

/* The reply to an invitation or a join request. */
struct join_reply {
    enum status status;
    struct slice detail;
    struct slice map;          /* encoded map, after a successful JOIN */
    uint32_t node;             /* the node's id, on success */
};

void invite_encode(const struct invite *m, struct buf *out);
void join_request_encode(const struct join_request *m, struct buf *out);
void join_reply_encode(const struct join_reply *m, struct buf *out);

/* These fail with BAD_MESSAGE, or INVALID for a bad zone name or weight. */
enum status invite_decode(struct slice bytes, struct invite *m);
enum status join_request_decode(struct slice bytes, struct join_request *m);
enum status join_reply_decode(struct slice bytes, struct join_reply *m);

/* Returns true if `name` has 0 to 32 characters of A-Z a-z 0-9 . _ - */
bool zone_name_fits(struct slice name);

/* Returns the member that the joining node was before it lost its data, or
 * NULL. This is the only member with the same name that is not being removed,
 * or else the member at the same address, unless the names differ. Names count
 * only with `by_name`. */
const struct map_node *join_former_self(const struct cluster_map *map,
                                        const struct join_request *q);

/* Checks whether the node may join. On failure, writes the cause and a remedy
 * to why[JOIN_WHY_SIZE].
 *
 * WRONG_CLUSTER  the node expects another cluster
 * WRONG_VERSION  the node's release is too old for the cluster (`outgrown`)
 * EXISTS         another node has the address, name or directory */
enum status join_check(const struct cluster_map *map,
                       const struct join_request *q, bool outgrown, char *why);

/* Returns the node's map entry if it was already admitted, otherwise NULL. */
const struct map_node *join_known(const struct cluster_map *map,
                                  const struct join_request *q);

#endif
