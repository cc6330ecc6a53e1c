/* lanes.h - what links.c and items.c share: the channels to other nodes.
 *
 *   links.c  connections: dialed and accepted, up and down
 *   greet.c  hellos: who we are, and who the others are
 *   items.c  what goes through them, and how much of it may wait
 *   mail.c   the same for the messages of frontends
 *   locate.c where to dial
 *   routing.c tunnels around a broken link
 *   heal.c   the map, when it is lost or too old */
#ifndef NODE_SHELL_PEER_LANES_H
#define NODE_SHELL_PEER_LANES_H

#include <sys/queue.h>

#include "node/core/peer/discovery.h"
#include "node/core/peer/trust.h"
#include "node/shell/node.h"
#include "node/shell/peer/send_limit.h"
#include "node/shell/peer/tunnel.h"
#include "node/shell/post.h"
#include "rpc/conn.h"
#include "rpc/dialer.h"

struct link;

/* One channel to one node. */
struct lane {
    struct link *link;
    enum channel channel;
    struct dialer *dialer;  /* NULL: the other side dials */
    char address[ADDRESS_MAX + 1]; /* the candidate that it dials */
    struct conn *conn;      /* said hello; NULL: down */
    bool dialed;            /* conn is one of the dialers' */
    struct send_limit crowding; /* of the bulk channel */
    uint64_t told;          /* statuses logged since it was up, a bit each */
    unsigned shards;        /* of that node, as it said */
    uint64_t map_epoch;     /* likewise */
    uint64_t number;        /* of conn */
    instant since;          /* of the last change: up or down */
    instant dialed_at;      /* a dialed connection that said no hello yet */
    uint32_t via;           /* the first relay of conn; 0: it is direct */
    struct dialer *tunnel_dialer; /* makes a single attempt ... */
    struct routed opening;  /* ... which begins with this */
    struct tunnel *tunnel;
    uint64_t received, sent; /* bytes of conn, at the last tick */
};

struct mail_state {
    uint64_t number;        /* of the bulk connection; 0: it takes no mail */
    size_t backlog;         /* bytes */
    uint64_t map_epoch;     /* the peer's, when it connected */
    bool provisional;       /* the higher ID's dial will replace it */
};

struct link {
    struct links *links;
    uint32_t node;
    const char *refused;    /* why, when it came last; NULL: it was not */
    uint32_t knows;         /* as its hello said */
    instant asked_at;       /* does it live? INSTANT_NEVER: nobody doubts it */
    bool leaving;           /* it is being removed by plan */
    instant removed_at;     /* 0: it is a member. Afterward, only mail passes */
    struct lane lanes[2];
    struct mail_state mail; /* as last published to loop 0 */
    size_t mail_queued;     /* bytes on their way from loop 0 */
};

/* A connection that came to us. */
struct accepted {
    struct links *links;
    struct conn *conn;
    struct lane *lane;      /* once it said hello */
    uint32_t via;           /* as in struct lane */
    uint32_t heals;         /* this node shall bring a map; 0: none */
    instant since;
    struct accepted *next, **slot;
};

struct routing {
    struct links *links;
    enum channel channel;
    struct router *router;  /* NULL until there is a map */
};

struct links {
    struct node *n;
    struct listener *listener;
    /* Held to change `v`, `count` or link.mail*, and by loop 0 to read them. */
    uv_mutex_t lock;
    bool has_backlog;       /* some link.mail may have one */
    struct link **v;
    unsigned count;
    struct accepted *accepted;
    struct boots boots;
    struct discovery *discovery; /* NULL until there is a map */
    struct routing routing[2];
    LIST_HEAD(, locate_probe) probes;
    uint64_t process;       /* discovery_self.process; any thread */
    bool problem_logged;    /* discovery_problem() */
    uint64_t last_number;   /* of connections that came up */
    unsigned full;          /* lanes that are */
    uint64_t marked_syncs;  /* of the log, when the last boot began */
    instant marked_at;
    instant suspended_at;   /* see lineage.suspended */
    uint32_t accuser;       /* the node that caused the suspension */
    uint32_t disputed_by;   /* see trust_is_disputed(); 0: no node */
    instant disputed_at;    /* its latest claim */
    bool redial;            /* a lane has changed: see to it at the next tick */
    bool stopping;
};

/* ---- links.c ---- */

/* NULL: no such node is known. */
struct link *link_of(const struct links *l, uint32_t node);
/* Tell all loops what happened to the lane. */
void lane_event(struct lane *lane, enum event_type type);
/* The node says by `c`, which is closed, that it does not let us in. */
void lane_refused(struct lane *lane, struct conn *c, const struct hello *h);
/* Replace the lane's tunnel_dialer. */
void lane_dial_tunnel(struct lane *lane, const struct dialer_options *o);
/* Takes a stream that a peer has opened. `via` is 0 unless it is a tunnel. */
void links_accept(struct links *l, struct stream *stream, uint32_t via);

/* ---- greet.c ---- */

/* What was met in earlier lives; see links_load(). */
enum status greet_load(struct links *l, char *error);
/* Our cluster map; NULL: we belong to no cluster yet. */
const struct cluster_map *greet_map(const struct links *l);
void greet_say(struct links *l, struct conn *c, uint16_t type, uint64_t id,
               uint32_t to, enum channel channel, enum status status,
               const char *why);
/* The facts by which to judge a HELLO from `sender`. */
struct trust greet_trust(struct links *l, uint32_t sender);
/* May it talk to us? What this taught us is durable before anybody acts on it:
 * it may be that we are refused. `*why` is static text. */
enum status greet_check(struct links *l, const struct hello *h,
                        const char **why);
/* Once in an hour that brought writes, begin a new boot and tell it: a copy may
 * be made of a running node (lineage.h). */
void greet_tick(struct links *l);
/* The cluster's data may need by now what a node's program does not know. */
void greet_outgrown(struct link *link, const struct cluster_map *map);
/* Stop the node if the refusal `h` says that it is no longer a member. */
void greet_end_if_removed(struct links *l, const struct hello *h);
/* A HELLO of somebody who is connected: a new boot, a question, a refusal. */
void greet_again(struct lane *lane, struct slice payload);

/* ---- items.c ---- */

/* A frame of the node behind the lane. */
void lane_items(struct lane *lane, const struct frame_header *h,
                struct slice payload);

/* ---- mail.c ---- */

/* Publishes link.mail, and takes `dequeued` bytes off link.mail_queued. */
void mail_update(struct link *link, size_t dequeued);
void mail_receive(struct lane *lane, uint64_t frontend, struct slice bytes);

/* ---- locate.c ---- */

void locate_follow_map(struct links *l, const struct cluster_map *map);
/* Advance the lane to its next candidate. False if there is none. */
MUST_CHECK bool locate_next(struct lane *lane, struct address *out);
/* The lane's dialer has failed before the peer was accepted. */
void locate_dial_failed(struct lane *lane);
/* The lane has dialed `c`, whose certificate may be another member's. */
void locate_by_certificate(struct lane *lane, struct conn *c);
/* Answer a LOCATE at the peer port, and close the connection. */
void locate_answer(struct accepted *a, uint64_t id, struct slice request);
/* Try to reach `node` directly. If true, router_probed() follows. */
MUST_CHECK bool locate_probe_link(struct links *l, uint32_t node,
                                  struct router *router);
void locate_tick(struct links *l);
void locate_stop(struct links *l);

/* ---- routing.c ---- */

struct router *routing_of(const struct lane *lane);
void routing_follow_map(struct links *l, const struct cluster_map *map);
void routing_tick(struct links *l);

/* ---- heal.c ---- */

/* True without a connection to the meta group's leader. */
bool heal_is_cut_off(const struct links *l);
/* Has the speaker a cluster map that this node lacks and gets no other way? */
bool heal_wants(struct links *l, const struct hello *h);
/* `node`, which has said that hello, shall bring it. */
void heal_ask(struct accepted *a, uint32_t node);
/* Who was asked, and is in our map by now, is to call again. */
void heal_follow_map(struct links *l, const struct cluster_map *map);
void heal_frame(struct accepted *a, const struct frame_header *h,
                struct slice payload);

#endif
