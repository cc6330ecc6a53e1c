/* router.h - finds a path around a broken link between two nodes.
 *
 * A node has one router per channel. An idle connection carries keepalives.
 * When a connection is down or silent, the router sends SEARCH to a few peers,
 * which pass it on over STEADY links: direct ones that have had no recent gap.
 * So no path is found to a node that is dead, paused or has just started.
 *
 * The target answers FOUND, and the end with the higher ID opens a tunnel along
 * that path (node/shell/peer/tunnel.h). Each message carries its whole path, so
 * the nodes in between keep no state. The ends probe the direct link, and
 * return to it once it has worked for a time that doubles with each relapse.
 *
 * Safety does not depend on this: a tunnel is one more connection, with the
 * usual HELLO. Pure. */
#ifndef NODE_CORE_PEER_ROUTE_ROUTER_H
#define NODE_CORE_PEER_ROUTE_ROUTER_H

#include "proto/base/bytes.h"
#include "proto/base/time.h"
#include "proto/map/map.h"

enum {
    ROUTER_PATH_MAX = 6,     /* nodes, including both ends */
    /* How long a disconnected peer must be silent for its link to count as
     * broken. Longer than the pause between two dials. */
    ROUTER_DOWN_MS = 600,
    ROUTER_SILENT_MS = 1200,
    /* How much longer an open connection must stay silent to count as broken,
     * once a search has shown that the peer is up. */
    ROUTER_CONFIRM_MS = 300,
    /* How long a direct link must work after its first failure before it
     * replaces the tunnel. */
    ROUTER_RETURN_MS = 4000,
};

enum routed_kind {
    ROUTED_KEEPALIVE = 1, /* has no path */
    ROUTED_SEARCH,        /* its path is the nodes so far, then the target */
    ROUTED_LONG_SEARCH,   /* may pass through more than one node */
    ROUTED_FOUND,
    ROUTED_INVITE,        /* the lower ID asks the higher to open a tunnel */
    ROUTED_OPEN,          /* this and later kinds are tunnel messages */
    ROUTED_DATA,
    ROUTED_CLOSE,
};

struct router_path {
    unsigned n;
    uint32_t nodes[ROUTER_PATH_MAX]; /* from the sender to the receiver */
};

/* Wire: u8 kind | u8 tls | u8 n | n x u32 node | from ROUTED_OPEN on:
 * u64 tunnel | u64 offset | u64 consumed | bytes. */
struct routed {
    enum routed_kind kind;
    bool tls; /* FOUND, INVITE: the sender has TLS. OPEN: the tunnel uses it */
    struct router_path path;
    uint64_t tunnel;
    uint64_t offset;   /* position of `bytes` in the sender's stream */
    uint64_t consumed; /* input bytes that the sender has consumed */
    struct slice bytes;
};

void routed_encode(const struct routed *m, struct buf *out);
/* Returns false if the message is malformed. `out` borrows `bytes`. */
MUST_CHECK bool routed_decode(struct slice bytes, struct routed *out);
struct router_path router_path_reverse(const struct router_path *path);

/* I/O callbacks. They may call any function below but router_follow_map(). */
struct router_io {
    /* Send to a connected peer. False if there is no room. */
    bool (*send)(void *arg, uint32_t node, const struct routed *m);
    /* Connect through a tunnel. `tls`: the other end has TLS. */
    void (*open)(void *arg, const struct router_path *path, bool tls);
    /* Deliver a message to a tunnel that ends at this node. */
    void (*deliver)(void *arg, const struct routed *m);
    /* Try the direct link, and answer with router_probed(). */
    void (*probe)(void *arg, uint32_t node);
};

struct router;

struct router *router_new(uint32_t self, bool tls, const struct router_io *io,
                          void *arg);
/* `r` may be NULL. */
void router_free(struct router *r);
/* Updates the set of known nodes. The router ignores nodes that are not in the
 * latest map. */
void router_follow_map(struct router *r, const struct cluster_map *map,
                       instant now);
/* Call about every 100 ms. */
void router_tick(struct router *r, instant now);

void router_up(struct router *r, uint32_t node, bool tunneled, instant now);
void router_down(struct router *r, uint32_t node, instant now);
/* Record traffic from or to `node`. One call per tick is enough. */
void router_heard(struct router *r, uint32_t node, instant now);
void router_sent(struct router *r, uint32_t node, instant now);
void router_probed(struct router *r, uint32_t node, bool reached, instant now);
/* Returns true if a direct connection should replace the tunnel to `node`. */
bool router_may_return(const struct router *r, uint32_t node);

/* Send `m` to the next node of its path. False if that is not possible. */
bool router_send(struct router *r, const struct routed *m);
/* Handles a message from a connected peer. Returns false if it is malformed. */
MUST_CHECK bool router_receive(struct router *r, uint32_t from,
                               struct slice bytes, instant now);

#endif
