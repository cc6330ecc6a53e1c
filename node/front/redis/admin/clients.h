/* clients.h - commands about other clients: CLIENT LIST, KILL and UNBLOCK.
 *
 * Each sends a filter to all event loops of this node, and to those of the
 * other nodes if the connection sees them (cluster.h). If a node is silent
 * (pubsub/slow_peers.h), LIST leaves its clients out, and the others fail. */
#ifndef NODE_FRONT_REDIS_ADMIN_CLIENTS_H
#define NODE_FRONT_REDIS_ADMIN_CLIENTS_H

#include "node/front/redis/pubsub/pubsub_private.h"

/* The values of the next two enums are part of the peer protocol. */
enum client_action {
    CLIENT_ACTION_LIST,
    CLIENT_ACTION_KILL,
    CLIENT_ACTION_TIMEOUT, /* unblock as if timed out */
    CLIENT_ACTION_ERROR,   /* unblock with an error */
};
enum client_field {
    CLIENT_ID, CLIENT_TYPE, CLIENT_USER, CLIENT_NAME, CLIENT_LIB_NAME,
    CLIENT_LIB_VER, CLIENT_DB, CLIENT_FLAGS, CLIENT_CAPA, CLIENT_MAXAGE,
    CLIENT_IDLE, CLIENT_ADDR, CLIENT_LADDR, CLIENT_IP, CLIENT_FIELDS,
};

struct client_term {
    bool given;
    struct slice text; /* borrowed; for CLIENT_ID, an array of u64 */
};

/* A client must match all terms that are given. */
struct client_filter {
    enum client_action action;
    bool skips_asker;
    uint64_t asker; /* requesting client's ID, set by redis_clients_ask() */
    /* [field][0] must match, and [field][1] must not. */
    struct client_term terms[CLIENT_FIELDS][2];
};

/* ---- client_filter.c ---- */

void client_filter_set(struct client_filter *f, enum client_field field,
                       bool negated, struct slice text);
/* Adds the filters from argument 2 on. `f` borrows from `a` and `ids`, which
 * the caller releases. Returns NULL or an error, which may be stored in
 * `text`. */
const char *client_filter_parse(struct client_filter *f,
                                const struct redis_args *a, struct buf ids[2],
                                char *text, size_t size);
void client_filter_encode(const struct client_filter *f, struct buf *out);
/* Returns false if `bytes` is malformed. `f` borrows from `bytes`. */
bool client_filter_decode(struct slice bytes, struct client_filter *f);
bool client_filter_matches(const struct client_filter *f,
                           const struct redis_client *c);

/* ---- client_list.c ---- */

/* Returns the node-local ID for a new client. */
uint64_t redis_client_next_id(struct redis *d);
/* Returns the cluster-wide ID that CLIENT ID reports. It includes the node's
 * ID, so it changes once if the client connected before the node joined a
 * cluster. */
uint64_t redis_client_id(const struct redis_client *c);
/* Returns true if `id` names a client of another node in the cluster. */
bool redis_client_is_remote(const struct redis *d, uint64_t id);

/* Returns false if the filter names only IDs of other nodes than `node`. */
bool redis_clients_may_be_at(const struct client_filter *f, uint32_t node);
/* Sends the filter to all event loops that may have matching clients, and
 * passes the combined reply to `heard`. The caller must not use `cmd`
 * afterwards. */
void redis_clients_ask(struct redis_cmd *cmd, struct client_filter *f,
                       redis_broadcast_done *heard);
/* Like redis_clients_ask(), but first adds the filters in `a`. Fails the
 * command if they are invalid. */
void redis_clients_ask_by(struct redis_cmd *cmd, const struct redis_args *a,
                          struct client_filter *f, redis_broadcast_done *heard);
/* These apply an encoded filter to this loop's clients. The first adds their
 * CLIENT LIST lines to `tally`; the second kills or unblocks them and returns
 * their number. A malformed filter matches no client. */
void redis_clients_list(struct redis *d, struct slice filter,
                        struct buf *tally);
uint32_t redis_clients_end(struct redis *d, struct slice filter);

redis_start redis_client_list;

/* ---- kill.c ---- */

redis_start redis_client_kill, redis_client_unblock;

/* ---- server.c ---- */

/* Appends the client's line of CLIENT LIST. */
void redis_client_line(const struct redis_client *c, struct buf *out);
/* The `flags` and `laddr` fields of CLIENT LIST. */
enum { CLIENT_FLAGS_SIZE = 12 };
void redis_client_flags(const struct redis_client *c,
                        char text[CLIENT_FLAGS_SIZE]);
void redis_client_laddr(const struct redis_client *c,
                        char text[ADDRESS_MAX + 1]);

#endif
