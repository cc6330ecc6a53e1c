/* links.c - connections to other nodes: two channels each, both ways.
 *
 * Between two nodes there is one connection per channel. Whose id is higher
 * dials. Whose id is lower dials too when the channel has been down for a
 * while, or when its own address in the map is out of date: the other may know
 * only an address that is not true any more. It dials the control channel at
 * once, because a node that has declared it lost never calls
 * (node/core/peer/rejoin.h). The first frames are HELLO and its answer
 * (node/core/peer/hello.h); only then the shards hear of the channel. A newer
 * connection replaces an older one that the same side dialed; of two that both
 * sides dialed the higher id's stays. Where to dial is decided by
 * node/core/peer/discovery.h, and when to use a tunnel by router.h.
 *
 * With TLS the handshake has shown that the other end is a node; which one, its
 * certificate has to prove before a HELLO is said or believed. */
#include "node/shell/peer/links.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/core/peer/hello.h"
#include "node/shell/node.h"
#include "node/shell/peer/lanes.h"
#include "proto/base/log.h"
#include "rpc/conn.h"
#include "rpc/dialer.h"
#include "rpc/listener.h"

enum {
    HELLO_MS = 5000,
    DIAL_TOO_MS = 2000,        /* down for so long: the lower id dials, too */
    LAST_MAIL_MS = 5000,       /* for a removed node to notice, and to stop */
    STRANGER_PAYLOAD_MAX = 4096, /* of who has said no hello yet */
};

struct links *links_new(struct node *n)
{
    struct links *l = xcalloc(1, sizeof *l);

    if (uv_mutex_init(&l->lock))
        node_die("links", "cannot create a lock");
    l->n = n;
    l->marked_at = node_now();
    l->process = node_wall_ms() << 20 ^ node_now_us().us;
    return l;
}

enum status links_load(struct node *n, char *error)
{
    return greet_load(n->links, error);
}

struct link *link_of(const struct links *l, uint32_t node)
{
    for (unsigned i = 0; i < l->count; i++)
        if (l->v[i]->node == node)
            return l->v[i];
    return NULL;
}

/* ---- up and down ---- */

static const char *channel_name(enum channel c)
{
    return c == CHANNEL_CONTROL ? "control" : "bulk";
}

/* Each new trouble of a lane is told once, not at every try. */
static bool tell(struct lane *lane, enum status why)
{
    uint64_t bit = UINT64_C(1) << (unsigned)why % 64;
    bool news = !(lane->told & bit);

    lane->told |= bit;
    return news;
}

void lane_event(struct lane *lane, enum event_type type)
{
    struct node *n = lane->link->links->n;
    struct event e = {.type = type, .now = node_now()};

    mail_update(lane->link, 0);
    e.peer.node = lane->link->node;
    e.peer.channel = lane->channel;
    e.peer.shards = lane->shards;
    e.peer.number = lane->number;
    e.peer.full = lane->crowding.full;
    e.peer.value_steps_max =
        (uint8_t)(lane->link->knows >> HELLO_VALUE_STEPS_SHIFT);
    e.peer.level = hello_level(lane->link->knows);
    for (unsigned i = 0; i < n->n_loops; i++)
        loop_post_event(main_loop(n), &n->loops[i], &e);
}

/* False: the connection that is there stays. */
static bool lane_up(struct lane *lane, struct conn *c, const struct hello *h,
                    bool dialed, uint32_t via)
{
    struct links *l = lane->link->links;
    struct conn *old = lane->conn;
    bool higher = l->n->id > lane->link->node;
    /* A dial from before the tunnel does not show that the link works. */
    bool returns = lane->via && !via &&
                   instant_since(node_now(), lane->since).ms > DIAL_TOO_MS;

    if (old && old != c && lane->dialed != dialed && lane->dialed == higher &&
        !returns)
        return false;
    if (old && old != c) {
        lane->conn = NULL;
        lane_event(lane, EVENT_PEER_DOWN);
        conn_close(old, STATUS_CANCELLED, "replaced by a newer connection");
    }
    lane->conn = c;
    lane->shards = h->shards;
    lane->map_epoch = h->map_epoch;
    lane->dialed = dialed;
    lane->via = via;
    lane->told = 0;
    l->redial = true; /* our own dialer may be needless now */
    lane->link->asked_at = INSTANT_NEVER; /* an answer as good as any */
    lane->number = ++l->last_number;
    lane->since = node_now();
    log_info("peer_up", "node=%u channel=%s%s", lane->link->node,
             channel_name(lane->channel),
             conn_stream(c)->ops->identity ? " tls=yes" : "");
    if (via)
        log_warn("peer_relayed", "node=%u channel=%s via=%u", lane->link->node,
                 channel_name(lane->channel), via);
    router_up(routing_of(lane), lane->link->node, via != 0, lane->since);
    if (lane->channel == CHANNEL_CONTROL)
        discovery_up(l->discovery, h);
    lane_event(lane, EVENT_PEER_UP);
    return true;
}

static void lane_down(struct lane *lane, struct conn *c, enum status why,
                      const char *detail)
{
    if (lane->conn != c || !c)
        return;
    lane->conn = NULL;
    lane->since = node_now();
    lane->via = 0;
    lane->link->links->redial = true;
    router_down(routing_of(lane), lane->link->node, lane->since);
    if (lane->channel == CHANNEL_CONTROL)
        discovery_down(lane->link->links->discovery, lane->link->node,
                       lane->since);
    log_info("peer_down", "node=%u channel=%s why=%s detail=\"%s\"",
             lane->link->node, channel_name(lane->channel),
             status_name(why), detail);
    lane_event(lane, EVENT_PEER_DOWN);
}

void lane_refused(struct lane *lane, struct conn *c, const struct hello *h)
{
    if (tell(lane, h->status))
        log_warn("peer_refused_us", "node=%u status=%s detail=\"%.*s\"",
                 lane->link->node, status_name(h->status), (int)h->detail.size,
                 (const char *)h->detail.data);
    conn_close(c, h->status, NULL);
    greet_end_if_removed(lane->link->links, h);
}

static void hear(struct lane *lane, const struct frame_header *h,
                 struct slice payload)
{
    uint32_t node = lane->link->node;
    bool valid = true;

    if (lane->link->removed_at.ms && h->type != MESSAGE_MAIL)
        return;
    if (h->type == MESSAGE_HELLO)
        greet_again(lane, payload);
    else if (h->type == MESSAGE_DISCOVERY)
        valid = discovery_receive(lane->link->links->discovery, node, payload);
    else if (h->type == MESSAGE_ROUTED)
        valid = router_receive(routing_of(lane), node, payload, node_now());
    else
        lane_items(lane, h, payload);
    if (!valid)
        conn_close(lane->conn, STATUS_BAD_MESSAGE,
                   "it sent a malformed message");
}

/* ---- names ---- */

static const char misnamed[] =
    "the peer's certificate is not for the name that its node has in the "
    "cluster map";

/* NULL if `c` may be node `id`'s: else the name that it would have to prove. A
 * plain connection is there only while tls-mode allows it. */
static const char *unproved(const struct links *l, struct conn *c, uint32_t id)
{
    const struct cluster_map *map = greet_map(l);
    const struct map_node *m = map ? map_node_find(map, id) : NULL;
    struct stream *s = conn_stream(c);

    return m && m->name[0] && s->ops->identity && !tls_is_node(s, m->name)
               ? m->name
               : NULL;
}

/* Close `c`, which is the lane's or is to be, unless it proves its name. */
static bool proves_name(struct lane *lane, struct conn *c)
{
    const char *name = unproved(lane->link->links, c, lane->link->node);
    struct stream *s = conn_stream(c);

    if (!name)
        return true;
    if (tell(lane, STATUS_WRONG_NODE))
        log_warn("peer_refused", "node=%u name=%s certificate=%s why=\"%s\"",
                 lane->link->node, name, s->ops->identity(s)->name, misnamed);
    conn_close(c, STATUS_WRONG_NODE, misnamed);
    return false;
}

/* The map may have got a name since they came up. */
static void check_names(struct link *link)
{
    for (unsigned c = 0; c < 2; c++)
        if (link->lanes[c].conn && !conn_closing(link->lanes[c].conn))
            (void)proves_name(&link->lanes[c], link->lanes[c].conn);
}

/* ---- dialed ---- */

/* Is the lane's connection that of `d`? */
static bool carries(const struct lane *lane, const struct dialer *d)
{
    return lane->conn && lane->dialed &&
           d == (lane->via ? lane->tunnel_dialer : lane->dialer);
}

static void stop_dialing(struct lane *lane, struct dialer **d, enum status why,
                         const char *detail)
{
    if (carries(lane, *d))
        lane_down(lane, lane->conn, why, detail);
    if (d == &lane->dialer)
        lane->address[0] = 0;
    dialer_free(*d);
    *d = NULL;
}

static void on_dialed(struct dialer *d, struct conn *c)
{
    struct lane *lane = dialer_user(d);

    if (d == lane->dialer && unproved(lane->link->links, c, lane->link->node))
        locate_by_certificate(lane, c);
    if (!proves_name(lane, c))
        return;
    if (d == lane->dialer)
        lane->dialed_at = node_now();
    greet_say(lane->link->links, c, MESSAGE_HELLO, 1, lane->link->node,
              lane->channel, STATUS_OK, "");
}

static void on_dialed_frame(struct dialer *d, const struct frame_header *h,
                            struct slice payload)
{
    struct lane *lane = dialer_user(d);
    struct links *l = lane->link->links;
    struct conn *c = dialer_conn(d);
    uint32_t via = d == lane->dialer ? 0 : lane->opening.path.nodes[1];
    struct hello hello = {0};
    const char *why = "";
    enum status st;

    if (!c)
        return;
    if (lane->conn == c) {
        hear(lane, h, payload);
        return;
    }
    st = h->type == MESSAGE_HELLO_REPLY ? hello_decode(payload, &hello)
                                        : STATUS_BAD_MESSAGE;
    if (st != STATUS_OK) {
        why = "its hello cannot be read: it may run another version";
    } else if (unproved(l, c, hello.node)) {
        st = STATUS_WRONG_NODE;
        why = misnamed;
    } else { /* also of who refuses us: it may know better who we are */
        st = greet_check(l, &hello, &why);
    }
    if (st == STATUS_OK && hello.node != lane->link->node) {
        discovery_hint(l->discovery, hello.node, via ? "" : lane->address);
        st = STATUS_WRONG_NODE;
    }
    /* Most refusals are over in a moment; the others may last for days. */
    if ((st != STATUS_OK || hello.status != STATUS_OK) &&
        instant_since(node_now(), lane->since).ms > DIAL_TOO_MS)
        dialer_refused(d);
    if (hello.status != STATUS_OK) {
        lane_refused(lane, c, &hello);
        return;
    }
    if (st != STATUS_OK) {
        if (tell(lane, st))
            log_warn("peer_refused", "node=%u status=%s why=\"%s\"",
                     lane->link->node, status_name(st), why);
        /* It has let us in, and so will never call and ask. */
        if (hello.lineage.n)
            greet_say(l, c, MESSAGE_HELLO, 1, hello.node, lane->channel, st,
                      why);
        conn_finish(c, st, why);
        return;
    }
    lane->dialed_at = INSTANT_NEVER;
    lane->link->knows = hello.knows;
    if (lane_up(lane, c, &hello, true, via))
        stop_dialing(lane, via ? &lane->dialer : &lane->tunnel_dialer,
                     STATUS_CANCELLED, "");
    else
        conn_close(c, STATUS_EXISTS, "the peer's connection is kept instead");
}

static void on_dial_failed(struct dialer *d, enum status why,
                           const char *detail)
{
    struct lane *lane = dialer_user(d);

    if (tell(lane, why) && !lane->conn)
        log_warn("peer_unreachable", "node=%u channel=%s why=%s detail=\"%s\"",
                 lane->link->node, channel_name(lane->channel),
                 status_name(why), detail);
    if (d == lane->tunnel_dialer)
        stop_dialing(lane, &lane->tunnel_dialer, why, detail);
    else
        locate_dial_failed(lane);
}

static void on_dialed_down(struct dialer *d, enum status why,
                           const char *detail)
{
    struct lane *lane = dialer_user(d);

    if (d == lane->tunnel_dialer) {
        stop_dialing(lane, &lane->tunnel_dialer, why, detail);
        return;
    }
    lane->dialed_at = INSTANT_NEVER;
    if (why == STATUS_DENIED && !lane->conn) /* TLS, behind the handshake */
        on_dial_failed(d, why, detail);
    else if (carries(lane, d))
        lane_down(lane, lane->conn, why, detail);
    else
        locate_dial_failed(lane);
}

static const struct dialer_events dialer_callbacks = {
    .on_failed = on_dial_failed,
    .on_up = on_dialed,
    .on_frame = on_dialed_frame,
    .on_down = on_dialed_down,
};

void lane_dial_tunnel(struct lane *lane, const struct dialer_options *o)
{
    stop_dialing(lane, &lane->tunnel_dialer, STATUS_TIMEOUT,
                 "the tunnel is silent");
    lane->tunnel_dialer = dialer_new(lane->link->links->n->peer_conns, o,
                                     &dialer_callbacks, lane);
    dialer_start(lane->tunnel_dialer);
}

/* ---- accepted ---- */

/* Have we dialed ourselves, at the former address of another member? */
static bool is_own(const struct links *l, const struct hello *h)
{
    return !memcmp(h->directory, l->n->dir.directory, ID_BYTES) &&
           !strcmp(h->peer_address, l->n->o.peer_advertise);
}

static void answer_hello(struct accepted *a, const struct frame_header *h,
                         struct slice payload)
{
    struct links *l = a->links;
    struct hello hello = {0};
    struct link *link;
    const char *why = "the first frame must be a hello";
    enum status st = h->type == MESSAGE_HELLO ? hello_decode(payload, &hello)
                                              : STATUS_BAD_MESSAGE;

    if (st == STATUS_WRONG_VERSION)
        why = "the peer speaks another version";
    if (st == STATUS_OK && l->n->dir.init == INIT_STATE_BLANK &&
        !l->n->expected_by[0])
        snprintf(l->n->expected_by, sizeof l->n->expected_by, "node %u",
                 hello.node);
    if (st == STATUS_OK && heal_wants(l, &hello)) {
        l->n->id = hello.to;
        greet_say(l, a->conn, MESSAGE_HELLO_REPLY, h->id, hello.node,
                  hello.channel, STATUS_OK, "");
        heal_ask(a, hello.node);
        return;
    }
    if (st == STATUS_OK && unproved(l, a->conn, hello.node)) {
        st = STATUS_WRONG_NODE;
        why = misnamed;
    }
    if (st == STATUS_OK)
        st = greet_check(l, &hello, &why);
    link = st == STATUS_OK ? link_of(l, hello.node) : NULL;
    if (st == STATUS_OK && (!link || l->stopping)) {
        st = STATUS_WRONG_NODE;
        why = l->stopping ? "this node is stopping"
                          : "the peer is not known yet";
    }
    greet_say(l, a->conn, MESSAGE_HELLO_REPLY, h->id, hello.node,
              hello.channel, st, st == STATUS_OK ? "" : why);
    if (st != STATUS_OK) {
        /* It will try again and again. */
        link = link_of(l, hello.node);
        if (link ? link->refused != why : !is_own(l, &hello))
            log_warn("peer_refused", "node=%u status=%s why=\"%s\"",
                     hello.node, status_name(st), why);
        if (link)
            link->refused = why;
        conn_finish(a->conn, st, why);
        return;
    }
    link->refused = NULL;
    link->knows = hello.knows;
    conn_limit(a->conn, LARGE_FRAME_PAYLOAD_MAX);
    if (lane_up(&link->lanes[hello.channel], a->conn, &hello, false, a->via))
        a->lane = &link->lanes[hello.channel];
    else
        conn_close(a->conn, STATUS_EXISTS,
                   "this node's connection is kept instead");
}

static void on_accepted_frame(struct conn *c, const struct frame_header *h,
                              struct slice payload)
{
    struct accepted *a = conn_user(c);

    if (a->heals) {
        heal_frame(a, h, payload);
        return;
    }
    if (!a->lane && h->type == MESSAGE_LOCATE) {
        locate_answer(a, h->id, payload);
        return;
    }
    if (!a->lane) {
        answer_hello(a, h, payload);
        return;
    }
    if (a->lane->conn == c)
        hear(a->lane, h, payload);
}

static void on_accepted_close(struct conn *c, enum status why,
                              const char *detail)
{
    struct accepted *a = conn_user(c);

    if (a->lane)
        lane_down(a->lane, c, why, detail);
    else if (why != STATUS_CLOSED && !a->links->stopping)
        log_info("peer_conn_closed", "why=%s detail=\"%s\"",
                 status_name(why), detail);
    *a->slot = a->next;
    if (a->next)
        a->next->slot = a->slot;
    if (a->links->listener && !a->via)
        listener_left(a->links->listener);
    free(a);
}

static const struct conn_events accepted_callbacks = {
    .on_frame = on_accepted_frame,
    .on_close = on_accepted_close,
};

void links_accept(struct links *l, struct stream *stream, uint32_t via)
{
    struct accepted *a = xcalloc(1, sizeof *a);

    a->links = l;
    a->via = via;
    a->since = node_now();
    a->next = l->accepted;
    a->slot = &l->accepted;
    if (a->next)
        a->next->slot = &a->next;
    l->accepted = a;
    a->conn = conn_new(l->n->peer_conns, stream, &accepted_callbacks, a);
    conn_limit(a->conn, STRANGER_PAYLOAD_MAX);
}

static void on_accept(struct listener *listener UNUSED, struct stream *stream,
                      void *user)
{
    links_accept(user, stream, 0);
}

bool links_listen(struct node *n, char *error)
{
    struct listener_options o = {
        .address = n->o.peer_listen,
        .conns_max = n->files.peers,
        .always_reads = true,
        .tls = certificates_accepting(main_loop(n), TLS_PORT_PEER),
    };

    n->links->listener =
        listener_new(main_loop(n)->uv, &o, on_accept, n->links, error);
    return n->links->listener != NULL;
}

/* ---- following the map ---- */

/* Does the map know where we are? */
static bool known_where(const struct node *n, const struct cluster_map *map)
{
    const struct map_node *self = map_node_find(map, n->id);

    return self && !strcmp(self->peer_address, n->o.peer_advertise);
}

static void dial(struct links *l, struct lane *lane, bool wanted)
{
    struct dialer_options o;
    struct address address;

    if (lane->dialer && !wanted)
        stop_dialing(lane, &lane->dialer, STATUS_CANCELLED, "redialed");
    if (!wanted || lane->dialer || !locate_next(lane, &address))
        return;
    o = dialer_options_default(&address, (uint64_t)lane->link->node * 2 +
                                             lane->channel + node_wall_ms());
    o.backoff_max = MS(PEER_REDIAL_MS);
    o.tls = certificates_dialling(l->n, "");
    lane->dialer =
        dialer_new(l->n->peer_conns, &o, &dialer_callbacks, lane);
    dialer_start(lane->dialer);
}

static bool dial_wanted(const struct node *n, const struct cluster_map *map,
                        const struct lane *lane)
{
    if (lane->via)
        return router_may_return(routing_of(lane), lane->link->node);
    if (lane->conn && lane->dialed)
        return true;
    if (!discovery_next(n->links->discovery, lane->link->node, ""))
        return false;
    if (n->id > lane->link->node)
        return true;
    if (lane->conn)
        return false;
    return lane->channel == CHANNEL_CONTROL || !known_where(n, map) ||
           instant_since(node_now(), lane->since).ms > DIAL_TOO_MS;
}

void links_follow_map(struct node *n)
{
    struct links *l = n->links;
    const struct cluster_map *map = greet_map(l);

    if (!map || l->stopping)
        return;
    if (l->listener)
        listener_limit(l->listener, n->files.peers);
    heal_follow_map(l, map);
    locate_follow_map(l, map);
    routing_follow_map(l, map);
    for (unsigned i = 0; i < map->n_nodes; i++) {
        const struct map_node *m = &map->nodes[i];
        struct link *link = link_of(l, m->id);
        if (m->id == n->id)
            continue;
        if (!link) {
            link = xcalloc(1, sizeof *link);
            link->links = l;
            link->node = m->id;
            link->asked_at = INSTANT_NEVER;
            for (unsigned c = 0; c < 2; c++)
                link->lanes[c] = (struct lane){.link = link,
                                               .channel = (enum channel)c,
                                               .since = node_now(),
                                               .dialed_at = INSTANT_NEVER};
            uv_mutex_lock(&l->lock);
            l->v = xrealloc(l->v, (l->count + 1) * sizeof *l->v);
            l->v[l->count++] = link;
            uv_mutex_unlock(&l->lock);
        }
        link->leaving = m->state == NODE_LEAVING && !m->lost;
        greet_outgrown(link, map);
        check_names(link);
        for (unsigned c = 0; c < 2; c++)
            dial(l, &link->lanes[c], dial_wanted(n, map, &link->lanes[c]));
    }
}

/* A node that the map does not have any more. (No link goes while a frame of it
 * is being looked at.) */
static void drop(struct links *l, unsigned at)
{
    struct link *link = l->v[at];

    for (struct accepted *a = l->accepted; a; a = a->next)
        if (a->lane && a->lane->link == link)
            conn_close(a->conn, STATUS_WRONG_NODE, "the node was removed");
    for (unsigned c = 0; c < 2; c++) {
        struct lane *lane = &link->lanes[c];
        lane_down(lane, lane->conn, STATUS_WRONG_NODE, "the node was removed");
        dialer_free(lane->dialer);
        dialer_free(lane->tunnel_dialer);
        tunnel_close(lane->tunnel);
        l->full -= lane->crowding.full;
    }
    for (struct accepted *a = l->accepted; a; a = a->next)
        if (a->lane && a->lane->link == link)
            a->lane = NULL;
    log_info("peer_removed", "node=%u", link->node);
    boots_forget(&l->boots, link->node); /* saved with the next that is met */
    uv_mutex_lock(&l->lock);
    l->v[at] = l->v[--l->count];
    uv_mutex_unlock(&l->lock);
    free(link);
}

/* A node accepts pub/sub messages until it learns of its removal, at the latest
 * when it redials its control channel. Its bulk channel stays open for them. */
static bool awaits_last_mail(struct link *link)
{
    struct lane *control = &link->lanes[CHANNEL_CONTROL];

    if (!link->leaving || !link->lanes[CHANNEL_BULK].conn)
        return false;
    if (!link->removed_at.ms)
        link->removed_at = node_now();
    if (control->conn)
        conn_close(control->conn, STATUS_WRONG_NODE, "the node was removed");
    return instant_since(node_now(), link->removed_at).ms < LAST_MAIL_MS;
}

static void drop_removed(struct links *l)
{
    const struct cluster_map *map = greet_map(l);

    for (unsigned i = l->count; map && i-- > 0;)
        if (!map_node_find(map, l->v[i]->node) && !awaits_last_mail(l->v[i]))
            drop(l, i);
}

/* Connections that never said hello do not stay. */
void links_tick(struct node *n)
{
    instant now = node_now();
    struct links *l = n->links;

    if (l->redial || main_loop(n)->ticks % 10 == 0) {
        l->redial = false;
        links_follow_map(n);
    }
    if (main_loop(n)->ticks % 10 == 0) {
        drop_removed(l);
        greet_tick(l);
    }
    locate_tick(l);
    routing_tick(l);
    for (unsigned i = 0; i < l->count; i++)
        for (unsigned c = 0; c < 2; c++) {
            struct lane *lane = &l->v[i]->lanes[c];
            struct conn *dialed =
                lane->dialer ? dialer_conn(lane->dialer) : NULL;
            if (dialed && dialed != lane->conn &&
                instant_since(now, lane->dialed_at).ms > HELLO_MS)
                conn_close(dialed, STATUS_TIMEOUT, "no answer to the hello");
        }
    for (struct accepted *a = n->links->accepted; a; a = a->next)
        if (!a->lane && instant_since(now, a->since).ms > HELLO_MS)
            conn_close(a->conn, STATUS_TIMEOUT,
                       a->heals ? "no usable map was received"
                                : "no hello was received");
}

void links_stop(struct node *n)
{
    struct links *l = n->links;

    l->stopping = true;
    locate_stop(l);
    for (unsigned i = 0; i < l->count; i++)
        for (unsigned c = 0; c < 2; c++) {
            struct lane *lane = &l->v[i]->lanes[c];
            dialer_free(lane->dialer);
            dialer_free(lane->tunnel_dialer);
            lane->dialer = lane->tunnel_dialer = NULL;
            lane->conn = NULL; /* a dialed one is gone with it */
            mail_update(l->v[i], 0);
        }
    listener_free(l->listener);
    l->listener = NULL;
}
