/* join.h - how a blank node becomes a node of a running cluster.
 *
 *   operator --INVITE--> blank node --JOIN--> a member --> the meta group
 *
 * `coatcheckd --join` leaves out the first. The member makes sure that the node
 * can be reached where it says to be, and has it put into the map; the reply is
 * the map. No group changes by that. A data directory that the map has gets the
 * same node id again, so whoever does not know how far it came asks once more.
 *
 * Pure. What decoders give borrows from the bytes. */
#ifndef PROTO_CODEC_JOIN_H
#define PROTO_CODEC_JOIN_H

#include "proto/map/map.h"

enum { JOIN_WHY_SIZE = 3 * ADDRESS_MAX };

/* What a node without a login shows to a cluster with users: an admin has made
 * it known there (ACCESS_TICKET), and has sent it with the invitation. */
struct join_ticket {
    bool given;
    uint8_t bytes[32];
};

/* See client.proto, InviteRequest. */
struct invite {
    uint8_t cluster[ID_BYTES];
    struct slice members; /* "host:port,..." */
    char zone[ZONE_NAME_MAX + 1];
    uint32_t weight;      /* 0: the usual one */
    uint32_t place_of;    /* a node whose data is gone; 0: none */
    struct join_ticket ticket;
};

/* See client.proto, JoinRequest. */
struct join_request {
    struct map_node row;       /* id 0 */
    uint32_t knows;            /* of node/core/peer/hello.h */
    uint32_t place_of;
    bool by_name;              /* a member with its name is its former self */
    bool replace;              /* auto-replace */
    bool only;                 /* it was told to join `cluster` */
    uint8_t cluster[ID_BYTES];
    struct join_ticket ticket;
};

/* Answers both. */
struct join_reply {
    enum status status;
    struct slice detail;
    struct slice map;          /* encoded; with OK, of a JOIN */
    uint32_t node;             /* with OK */
};

void invite_encode(const struct invite *m, struct buf *out);
void join_request_encode(const struct join_request *m, struct buf *out);
void join_reply_encode(const struct join_reply *m, struct buf *out);

/* BAD_MESSAGE; of requests also INVALID: a zone's name or a weight. */
MUST_CHECK enum status invite_decode(struct slice bytes, struct invite *m);
MUST_CHECK enum status join_request_decode(struct slice bytes,
                                           struct join_request *m);
MUST_CHECK enum status join_reply_decode(struct slice bytes,
                                         struct join_reply *m);

/* Is this a name for a zone: up to 32 of A-Z a-z 0-9 . _ -, or none? */
bool zone_name_fits(struct slice name);

/* The member that this node was before it lost its data, or NULL. That is the
 * only one with its name that is not being removed; otherwise the one at its
 * address, unless their names differ. Names count only with `by_name`. */
const struct map_node *join_former_self(const struct cluster_map *map,
                                        const struct join_request *q);

/* Would `map` take the node in? Unless OK, why[JOIN_WHY_SIZE] names the cause
 * and what would help.
 *
 * WRONG_CLUSTER  it was told to join another one
 * WRONG_VERSION  the cluster's level is too low; or the node is `outgrown`: it
 *                does not know what the cluster's data needs
 * EXISTS         an address, the name or the directory is another node's */
MUST_CHECK enum status join_check(const struct cluster_map *map,
                                  const struct join_request *q, bool outgrown,
                                  char *why);

/* Its row, if it has been admitted already and only lacks the map; or NULL. */
const struct map_node *join_known(const struct cluster_map *map,
                                  const struct join_request *q);

#endif
