/* discovery.h - finds members whose addresses have changed, and has this
 * node's own new addresses confirmed before they enter the map.
 *
 * FINDING. Each member has a few CANDIDATE peer addresses, which are dialed in
 * turn: the one in the map, and hints. While a member is not connected, the
 * node asks its peers for a hint, and probes SEEDS: the addresses in `join` and
 * the member's client address. None of this needs a majority. A hint only says
 * where to dial: trust.h alone decides whether a peer is accepted.
 *
 * CONFIRMING. While the map lacks this node's client or peer address, the node
 * asks one peer after another to probe it there. The shard publishes its
 * addresses only after this very process has answered. The only node of a
 * cluster needs no confirmation.
 *
 * Pure, and nothing is durable. */
#ifndef NODE_CORE_PEER_DISCOVERY_H
#define NODE_CORE_PEER_DISCOVERY_H

#include "node/core/peer/discovery_message.h"
#include "node/core/peer/hello.h"

enum {
    DISCOVERY_CANDIDATES = 5, /* addresses per member, including the map's */
    DISCOVERY_PROBE_MS = 2000,
};

/* I/O callbacks. None may call a function of this header, except that
 * `redirect` may call discovery_next(). */
struct discovery_io {
    /* Send a message to a connected peer. */
    void (*send)(void *arg, uint32_t node, struct slice message);
    /* Send `request` to `address`, where `node` is expected (0: any). Answer
     * with discovery_probed() within DISCOVERY_PROBE_MS, or return false if
     * the address is malformed. */
    bool (*probe)(void *arg, uint64_t token, const char *address, uint32_t node,
                  struct slice request);
    /* A new possible address of `node` is known: dial it now. */
    void (*redirect)(void *arg, uint32_t node, const char *address);
    /* `node` joined after our map was made. Send it a HELLO, so that it can
     * dial us and bring a newer map. */
    void (*introduce)(void *arg, uint32_t node, const char *address);
    /* Raises EVENT_PEER_TRIED: all addresses of `node` failed after `since`. */
    void (*tried)(void *arg, uint32_t node, instant since);
    /* Raises EVENT_ADDRESS_CONFIRMED. */
    void (*confirmed)(void *arg);
};

struct discovery_self {
    uint32_t node;
    uint64_t process;                     /* differs with every start */
    const char *address[DISCOVERY_PORTS]; /* as advertised; borrowed */
};

struct discovery;

struct discovery *discovery_new(const struct discovery_self *self,
                                const struct discovery_io *io, void *arg);
/* `d` may be NULL. */
void discovery_free(struct discovery *d);
void discovery_add_seed(struct discovery *d, const char *address);
/* Call before anything below, and with each newer map. */
void discovery_follow_map(struct discovery *d, const struct cluster_map *map,
                          instant now);
/* Call about every 100 ms. */
void discovery_tick(struct discovery *d, instant now);

/* Returns the address to dial after `last`, the best one if `last` is not a
 * candidate, or NULL if there is none. It is valid until `d` changes. */
const char *discovery_next(const struct discovery *d, uint32_t node,
                           const char *last);
/* Records that a dial started at `begun` did not reach `node` at `address`. */
void discovery_dial_failed(struct discovery *d, uint32_t node,
                           const char *address, instant begun, instant now);
/* Returns true if no dial to the node's address in the map has failed after
 * `since`. */
bool discovery_is_untried(const struct discovery *d, uint32_t node,
                          instant since);
/* Adds `address` to those at which `node` is dialed. */
void discovery_hint(struct discovery *d, uint32_t node, const char *address);
/* Called when the control connection to a peer opens or closes. */
void discovery_up(struct discovery *d, const struct hello *h);
void discovery_down(struct discovery *d, uint32_t node, instant now);

/* Handles a message from a connected peer. Returns false if it is malformed. */
MUST_CHECK bool discovery_receive(struct discovery *d, uint32_t from,
                                  struct slice bytes);
/* Handles a probe's result. `failure` is NULL if there was any reply. */
void discovery_probed(struct discovery *d, uint64_t token, struct slice reply,
                      const char *failure);
/* Append the reply to a probe that arrived at `port`. It is empty unless the
 * request names the cluster of `map`, which may be NULL. */
void discovery_answer(const struct discovery_self *self,
                      const struct cluster_map *map, enum discovery_port port,
                      struct slice request, struct buf *reply);

/* Returns why this node's addresses cannot enter the map, or "". */
const char *discovery_problem(const struct discovery *d);

#endif
