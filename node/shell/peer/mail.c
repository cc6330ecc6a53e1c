/* mail.c - messages between the frontends on loop 0 of two nodes.
 *
 * If the main loop has its own thread, loop 0 decides by `link.mail` whether it
 * can send. A message that it has accepted is lost only with its connection. */
#include "node/shell/peer/lanes.h"

#include <stdlib.h>

#include "node/shell/frontends.h"
#include "node/shell/peer/links.h"
#include "proto/base/log.h"

enum { URGENT_PENDING_MAX = 128 << 10 };

struct mail {
    uint32_t node;
    uint64_t frontend;
    enum channel channel;
    uint64_t number; /* of the connection; 0: the current one */
    struct slice bytes;
};

struct mail_post {
    struct post post;
    struct mail mail;
    uint8_t bytes[];
};

static struct post *copy(const struct mail *m,
                         void (*run)(struct loop *, struct post *))
{
    struct mail_post *x = xmalloc(sizeof *x + m->bytes.size);

    x->post = (struct post){.run = run, .bytes = m->bytes.size};
    x->mail = *m;
    x->mail.bytes.data = x->bytes;
    if (m->bytes.size)
        memcpy(x->bytes, m->bytes.data, m->bytes.size);
    return &x->post;
}

/* ---- on the main loop ---- */

static struct mail_state current(const struct link *link)
{
    const struct lane *lane = &link->lanes[CHANNEL_BULK];

    if (!lane->conn)
        return (struct mail_state){0};
    return (struct mail_state){
        lane->number, conn_pending(lane->conn), lane->map_epoch,
        .provisional = lane->dialed != (link->links->n->id > link->node)};
}

void mail_update(struct link *link, size_t dequeued)
{
    struct links *l = link->links;

    uv_mutex_lock(&l->lock);
    link->mail = current(link);
    link->mail_queued -= MIN_OF(dequeued, link->mail_queued);
    uv_mutex_unlock(&l->lock);
    l->has_backlog |= link->mail.backlog > 0;
}

void links_flushed(struct node *n)
{
    struct links *l = n->links;

    if (!l->has_backlog && !conn_set_pending(n->peer_conns))
        return;
    l->has_backlog = false;
    for (unsigned i = 0; i < l->count; i++)
        if (current(l->v[i]).backlog || l->v[i]->mail.backlog)
            mail_update(l->v[i], 0);
}

static enum status transmit(const struct link *link, const struct mail *m)
{
    const struct frame_header h = {.type = MESSAGE_MAIL, .kind = FRAME_ONEWAY,
                                   .id = m->frontend};
    const struct lane *lane = link ? &link->lanes[m->channel] : NULL;

    if (!lane || !lane->conn || (m->number && m->number != lane->number))
        return STATUS_CLOSED;
    if (m->channel == CHANNEL_CONTROL &&
        conn_pending(lane->conn) > URGENT_PENDING_MAX)
        return STATUS_BUSY;
    return conn_send(lane->conn, &h, &m->bytes, 1, CONN_NORMAL);
}

static void run_transmit(struct loop *main, struct post *p)
{
    struct mail_post *x = CONTAINER_OF(p, struct mail_post, post);
    struct link *link = link_of(main->node->links, x->mail.node);
    enum status st = transmit(link, &x->mail);

    if (link && x->mail.channel == CHANNEL_BULK) {
        if (st != STATUS_OK && st != STATUS_CLOSED)
            conn_close(link->lanes[CHANNEL_BULK].conn, st,
                       "the peer is not reading its messages");
        mail_update(link, x->mail.bytes.size);
    }
    free(x);
}

/* ---- sending, on loop 0 ---- */

/* Returns the state of the connection to `node`. If that is up, and its backlog
 * at most `pending_max`, also counts `bytes` as queued for the main loop. */
static struct mail_state reserve(const struct node *n, uint32_t node,
                                 size_t bytes, size_t pending_max)
{
    struct mail_state s = {0};
    struct link *link;

    if (!n->main_index) {
        link = link_of(n->links, node);
        return link ? current(link) : s;
    }
    uv_mutex_lock(&n->links->lock);
    link = link_of(n->links, node);
    if (link && link->mail.number) {
        s = link->mail;
        s.backlog += link->mail_queued;
        link->mail_queued += s.backlog <= pending_max ? bytes : 0;
    }
    uv_mutex_unlock(&n->links->lock);
    return s;
}

bool links_can_send_message(const struct node *n, uint32_t node)
{
    return reserve(n, node, 0, 0).number;
}

bool links_reach_all(const struct node *n, const struct cluster_map *map)
{
    for (unsigned i = 0; i < map->n_nodes; i++) {
        const struct map_node *m = &map->nodes[i];
        const struct mail_state s = reserve(n, m->id, 0, 0);
        if (m->id != n->id && !m->lost &&
            (!s.number || s.provisional || s.map_epoch > map->epoch))
            return false;
    }
    return true;
}

size_t links_message_backlog(const struct node *n, uint32_t node)
{
    return reserve(n, node, 0, 0).backlog;
}

static bool send_mail(struct node *n, const struct mail *m)
{
    struct post *p;

    if (!n->main_index)
        return transmit(link_of(n->links, m->node), m) == STATUS_OK;
    p = copy(m, run_transmit);
    /* `mail_queued` bounds it. A copy for each peer is no sign of overload. */
    if (m->channel == CHANNEL_BULK)
        p->bytes = 0;
    post_to(&n->loops[0], main_loop(n), p);
    return true;
}

bool links_send_message(struct node *n, uint32_t node, unsigned frontend,
                        struct slice bytes, size_t pending_max)
{
    struct mail_state s;

    if (bytes.size > FRAME_PAYLOAD_MAX)
        return false;
    s = reserve(n, node, bytes.size, pending_max);
    if (s.backlog <= pending_max)
        return s.number &&
               send_mail(n, &(struct mail){node, frontend, CHANNEL_BULK,
                                           s.number, bytes});
    log_warn("messages_lost", "node=%u why=\"it is not reading them\"", node);
    return false;
}

void links_send_urgent(struct node *n, uint32_t node, unsigned frontend,
                       struct slice bytes)
{
    send_mail(n, &(struct mail){node, frontend, CHANNEL_CONTROL, 0, bytes});
}

/* ---- receiving ---- */

static void deliver(struct loop *first, const struct mail *m)
{
    if (!frontends_peer_message(first, m->frontend, m->node, m->bytes)) {
        struct effect e = {.type = EFFECT_BREAK, .cut.node = m->node};
        log_warn("peer_frame_refused", "node=%u type=%s shard=%u", m->node,
                 message_name(MESSAGE_MAIL), (unsigned)m->frontend & 0xffff);
        e.cut.number[m->channel] = m->number;
        links_break(first, &e);
    }
}

static void run_deliver(struct loop *first, struct post *p)
{
    struct mail_post *x = CONTAINER_OF(p, struct mail_post, post);

    deliver(first, &x->mail);
    free(x);
}

void mail_receive(struct lane *lane, uint64_t frontend, struct slice bytes)
{
    struct node *n = lane->link->links->n;
    const struct mail m = {lane->link->node, frontend, lane->channel,
                           lane->number, bytes};

    if (n->main_index)
        post_later(main_loop(n), &n->loops[0], copy(&m, run_deliver));
    else
        deliver(&n->loops[0], &m);
}
