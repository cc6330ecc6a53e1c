/* clients.h - commands about other clients: CLIENT LIST, KILL and UNBLOCK.
 *
 * Each sends a filter to all event loops of this node, and to those of the
 * other nodes if the connection sees them (cluster.h). The clients of a node
 * that does not answer are left out (pubsub/slow_peers.h). */
#ifndef NODE_FRONT_REDIS_ADMIN_CLIENTS_H
#define NODE_FRONT_REDIS_ADMIN_CLIENTS_H

#include "node/front/redis/pubsub/pubsub_private.h"

/* Nodes exchange the numbers of both enums. */
enum client_action {
    CLIENT_ACTION_LIST,
    CLIENT_ACTION_KILL,
    CLIENT_ACTION_TIMEOUT, /* unblock */
    CLIENT_ACTION_ERROR,   /* unblock with an error */
};
enum client_type {
    CLIENT_TYPE_ANY,
    CLIENT_TYPE_NORMAL,
    CLIENT_TYPE_PUBSUB,
    CLIENT_TYPE_NONE, /* no client matches */
};

/* A client must match all fields; an empty one matches any. Slices borrow. */
struct client_filter {
    enum client_action action;
    enum client_type type;
    bool skips_asker;
    uint64_t asker; /* its ID; redis_clients_ask() sets it */
    struct slice address, user; /* at most ADDRESS_MAX bytes each */
    struct slice ids;           /* u64 each; one of them must be its ID */
};

/* ---- client_list.c ---- */

/* For `id` of a client that has just connected. */
uint64_t redis_client_next_id(struct redis *d);
/* As CLIENT ID returns it: unique in the cluster. It includes the node's id, so
 * it changes once if the client connected before the node had a cluster. */
uint64_t redis_client_id(const struct redis_client *c);

/* Read the argument of TYPE. NULL, or an error in `text`. */
const char *redis_client_type(struct slice word, enum client_type *type,
                              char *text, size_t size);
/* Send the filter, as the last thing that the command does. */
void redis_clients_ask(struct redis_cmd *cmd, const struct client_filter *f,
                       redis_heard *heard);
/* This loop's part of such a query: add the lines of the matching clients to
 * `tally`, or act on them and return their number. A malformed filter matches
 * no client. */
void redis_clients_list(struct redis *d, struct slice filter,
                        struct buf *tally);
uint32_t redis_clients_end(struct redis *d, struct slice filter);

redis_start redis_client_list;

/* ---- kill.c ---- */

redis_start redis_client_kill, redis_client_unblock;

/* ---- server.c ---- */

/* Append its line of CLIENT LIST. */
void redis_client_line(const struct redis_client *c, struct buf *out);

#endif
