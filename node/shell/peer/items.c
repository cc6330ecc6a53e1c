/* items.c - frames of items between shards: out, in, and how much may wait.
 *
 * A frame's id says which shard speaks to which, and carries the seal of the
 * sender's directory: seal << 32 | from << 16 | to. Entries, snapshots and
 * moved keys of a new level can arrive before the map does, so the receiver
 * takes the seal first. Releases without seals ignore those bits.
 *
 * What cannot leave yet is bounded: the shards are told when a node takes its
 * bulk channel's frames slowly (send_limit.h), so that they pass nothing
 * more on to it; beyond the connection's own bound (conn.h, pending_max) it is
 * closed. What comes in for a loop that does not keep up is bounded likewise:
 * beyond twice BUDGET_MAILBOX the connection is closed. */
#include "node/shell/peer/lanes.h"

#include <assert.h>
#include <stdlib.h>

#include "node/core/budget.h"
#include "node/core/peer/peer_item.h"
#include "node/shell/peer/links.h"
#include "node/shell/threads/main_loop.h"
#include "proto/base/log.h"

enum {
    FRAME_ITEMS_MAX = 2 << 20, /* more is split, if it is several items */
};

struct items_post {
    struct post post;
    uint32_t node;
    unsigned shard;          /* who speaks; when sending: to whom */
    unsigned from;
    enum channel channel;
    uint64_t number;         /* of the connection it is meant for */
    struct buf bytes;
};

static void step_items(struct loop *to, uint32_t node, unsigned shard,
                       struct slice items)
{
    struct event e = {.type = EVENT_PEER_FRAME, .now = node_now()};

    e.frame.node = node;
    e.frame.shard = shard;
    e.frame.items = items;
    loop_step(to, &e);
}

static void run_items(struct loop *to, struct post *p)
{
    struct items_post *x = CONTAINER_OF(p, struct items_post, post);

    step_items(to, x->node, x->shard, buf_slice(&x->bytes));
    buf_release(&x->bytes);
    free(x);
}

static struct items_post *items_new(uint32_t node, unsigned shard,
                                    struct slice items)
{
    struct items_post *x = xcalloc(1, sizeof *x);

    x->post.run = run_items;
    x->node = node;
    x->shard = shard;
    buf_append(&x->bytes, items.data, items.size);
    /* One value of a raised limit is no sign of overload. */
    x->post.bytes = MIN_OF(x->bytes.cap, 2 * (size_t)VALUE_BYTES_MAX);
    return x;
}

void lane_items(struct lane *lane, const struct frame_header *h,
                struct slice payload)
{
    struct node *n = lane->link->links->n;
    unsigned from = (uint32_t)h->id >> 16, to = h->id & 0xffff;
    uint32_t node = lane->link->node, seal = h->id >> 32;
    bool is_mail = h->type == MESSAGE_MAIL && h->kind == FRAME_ONEWAY;

    /* Mail has no flow control but TCP's: read no faster than loop 0. */
    if ((is_mail || !to) &&
        post_waiting(&n->loops[0]) + payload.size > budget(BUDGET_MAILBOX) / 4)
        main_loop_call(n, NULL, NULL);
    if (is_mail) {
        mail_receive(lane, h->id, payload);
        return;
    }
    if (h->type != MESSAGE_ITEMS || h->kind != FRAME_ONEWAY ||
        to >= n->n_loops) {
        log_warn("peer_frame_refused", "node=%u type=%s shard=%u", node,
                 message_name(h->type), to);
        conn_close(lane->conn, STATUS_BAD_MESSAGE,
                   "it sent a malformed message");
        return;
    }
    if (seal > FEATURE_LEVEL) {
        conn_close(lane->conn, STATUS_WRONG_VERSION,
                   "the cluster uses a newer feature level: upgrade this node");
        return;
    }
    if (seal > n->dir.seal)
        node_seal(n, seal);
    if (to == n->main_index)
        step_items(main_loop(n), node, from, payload);
    else if (post_waiting(&n->loops[to]) > budget(BUDGET_MAILBOX) * 2)
        conn_close(lane->conn, STATUS_BUSY,
                   "an event loop of this node is overloaded");
    else
        post_later(main_loop(n), &n->loops[to],
                   &items_new(node, from, payload)->post);
}

/* As many whole items as make one frame of sensible size, at least one. */
static size_t frame_part(struct slice items)
{
    struct reader r = reader_of(items);
    enum item_type type;
    struct slice body;
    size_t size = 0;

    if (items.size <= FRAME_ITEMS_MAX)
        return items.size;
    while (item_next(&r, &type, &body)) {
        size_t end = items.size - reader_left(&r);
        if (size && end > FRAME_ITEMS_MAX)
            break;
        size = end;
    }
    return size;
}

static void look_at_crowding(struct lane *lane)
{
    struct links *l = lane->link->links;
    const struct conn *c = lane->conn;
    bool was = lane->crowding.full;

    if (!send_limit_update(&lane->crowding, c ? conn_pending(c) : 0,
                           c ? conn_accepted(c) : 0))
        return;
    if (lane->crowding.full != was) {
        l->full += was ? -1u : 1;
        log_info(was ? "peer_keeps_up" : "peer_slow", "node=%u",
                 lane->link->node);
    }
    lane_event(lane, EVENT_PEER_FULL);
}

/* `number` 0: by whatever connection there is. */
static void send_items(struct node *n, uint32_t node, unsigned from,
                       unsigned to, enum channel channel, uint64_t number,
                       struct slice items)
{
    struct link *l = link_of(n->links, node);
    struct lane *lane = l ? &l->lanes[channel] : NULL;
    struct conn *c =
        lane && (!number || lane->number == number) ? lane->conn : NULL;
    struct frame_header h = {
        .type = MESSAGE_ITEMS, .kind = FRAME_ONEWAY,
        .id = (uint64_t)n->dir.seal << 32 | (uint64_t)from << 16 | to};
    enum status st = STATUS_OK;

    while (c && items.size && st == STATUS_OK) {
        struct slice part = slice_of(items.data, frame_part(items));
        st = conn_send(c, &h, &part, 1,
                       channel == CHANNEL_CONTROL ? CONN_CONTROL
                                                  : CONN_NORMAL);
        items = slice_of(items.data + part.size, items.size - part.size);
    }
    /* A peer that takes nothing any more: begin anew with it, so that both
     * sides know what is lost. */
    if (st != STATUS_OK && st != STATUS_CLOSED)
        conn_close(c, st, "the peer is not reading its messages");
    else if (c && channel == CHANNEL_BULK && !lane->crowding.full)
        look_at_crowding(lane);
}

void links_turn(struct node *n)
{
    struct links *l = n->links;

    for (unsigned i = 0; l->full && i < l->count; i++) {
        struct lane *lane = &l->v[i]->lanes[CHANNEL_BULK];
        if (lane->crowding.full)
            look_at_crowding(lane);
    }
}

static void run_send(struct loop *to, struct post *p)
{
    struct items_post *x = CONTAINER_OF(p, struct items_post, post);

    send_items(to->node, x->node, x->from, x->shard, x->channel, x->number,
               buf_slice(&x->bytes));
    buf_release(&x->bytes);
    free(x);
}

void links_send(struct loop *l, uint32_t node, unsigned shard,
                enum channel channel, uint64_t number, struct slice items)
{
    struct node *n = l->node;
    struct items_post *x;

    if (node == n->id) { /* a sibling */
        if (shard < n->n_loops && shard != l->index)
            post_to(l, &n->loops[shard],
                    &items_new(node, l->index, items)->post);
        return;
    }
    if (l == main_loop(n)) {
        send_items(n, node, 0, shard, channel, number, items);
        return;
    }
    x = items_new(node, shard, items);
    x->post.run = run_send;
    x->from = l->index;
    x->channel = channel;
    x->number = number;
    post_to(l, main_loop(n), &x->post);
}

struct break_post {
    struct post post;
    struct effect effect;
};

static void run_break(struct loop *to, struct post *p)
{
    struct break_post *x = CONTAINER_OF(p, struct break_post, post);
    struct link *link = link_of(to->node->links, x->effect.cut.node);

    for (unsigned c = 0; link && c < 2; c++) {
        struct lane *lane = &link->lanes[c];
        if (lane->conn && lane->number == x->effect.cut.number[c])
            conn_close(lane->conn, STATUS_BAD_MESSAGE,
                       "it sent a malformed message");
    }
    free(x);
}

void links_break(struct loop *l, const struct effect *e)
{
    struct break_post *x;

    /* Not ours, and no other program's: a sibling's item is our own. */
    assert(e->cut.node != l->node->id);
    x = xcalloc(1, sizeof *x);
    x->post.run = run_break;
    x->effect = *e;
    post_to(l, main_loop(l->node), &x->post);
}
