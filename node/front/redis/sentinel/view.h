/* view.h - the nodes as one sentinel sees them, and the node that it chooses
 * for a master name that has none (assignments.h).
 *
 * The choice depends only on the name and the view, so sentinels with the same
 * view agree. Among the eligible nodes of the highest rank, it uses rendezvous
 * hashing (Thaler and Ravishankar, 1998): when a node fails, only its own names
 * move. Pure. */
#ifndef NODE_FRONT_REDIS_SENTINEL_VIEW_H
#define NODE_FRONT_REDIS_SENTINEL_VIEW_H

#include "proto/base/crc.h"
#include "proto/map/map.h"
#include "rpc/net/address.h"

/* Each node decides its own state (watcher.h). The numbers are on the wire. */
enum sentinel_state {
    SENTINEL_UNREACHABLE = 0,
    SENTINEL_DOWN = 1,        /* reachable, but cannot be a master */
    SENTINEL_AVOIDED = 2,     /* master only if no other node serves */
    SENTINEL_RETURNING = 3,   /* gains names only if none is established */
    SENTINEL_NEW = 4,         /* eligible as a master */
    SENTINEL_ESTABLISHED = 5, /* has been eligible for a while */
};

struct sentinel_node {
    uint32_t id;
    uint8_t directory[ID_BYTES];
    enum sentinel_state state;
    unsigned rank;     /* see watcher.h */
    unsigned handicap; /* of 1000 names, so many prefer any other node */
    struct address redis;
    uint16_t replica_port;   /* on that host; 0: none */
    struct address sentinel; /* the host is empty if unknown */
};

/* The known nodes. Empty while this sentinel cannot judge their states. */
struct sentinel_view {
    struct sentinel_node *nodes;
    unsigned n;
    bool confirmed;  /* assignments may be based on it; see watcher.h */
    uint32_t leader; /* the node that leads all groups, or 0 */
};

static inline uint32_t sentinel_view_hash(struct slice name)
{
    return crc32c(0, name.data, name.size);
}

/* Returns a hash of the IP address in "host:port". An IPv4 client has the same
 * hash at an IPv6 listener. */
uint32_t sentinel_view_hash_host(const char *peer);

/* Returns the master for `name`, borrowed from `v`, or NULL if none serves. */
const struct sentinel_node *sentinel_view_choose(const struct sentinel_view *v,
                                                 struct slice name);
/* Returns the leader if it may keep names. Otherwise it is like
 * sentinel_view_choose(), but includes the returning nodes. */
const struct sentinel_node *sentinel_view_home(const struct sentinel_view *v,
                                               struct slice name);
/* Returns the node `id` if it may keep its names, else NULL. */
const struct sentinel_node *sentinel_view_keeper(const struct sentinel_view *v,
                                                 uint32_t id);
bool sentinel_view_has_master(const struct sentinel_view *v);
/* Returns true if node `id` is offered for reads beside the node `master`, at
 * its replica port. A drained or slow node is offered only if no other one is,
 * and the master only if no other node is known to have that port. */
bool sentinel_view_is_replica(const struct sentinel_view *v, uint32_t id,
                              uint32_t master);

/* Replace the contents of `to`. */
void sentinel_view_copy(struct sentinel_view *to,
                        const struct sentinel_view *from);
bool sentinel_view_equal(const struct sentinel_view *a,
                         const struct sentinel_view *b);
void sentinel_view_release(struct sentinel_view *v);

#endif
