/* frames.c - carries frames over the connections (lanes) of network.c. */
#include "tests/sim/net/lanes.h"

#include <stdlib.h>

#include "node/core/peer/peer_item.h"

enum { GIVE_UP_MS = 1500, RESEND_MS = 200, AGAIN_MS = 2000 };
enum { TO_FRONTEND = 0xfffe, TO_ROUTER }; /* in place of a shard */

void pipe_clear(struct pipe *p)
{
    while (p->head) {
        struct sim_frame *f = p->head;
        p->head = f->next;
        buf_release(&f->items);
        free(f);
    }
    p->tail = &p->head;
    p->last_due = 0;
}

static void pipe_run(struct cluster *c, struct sim_loop *none UNUSED,
                     void *arg, bool dropped);

void pipe_arm(struct cluster *c, struct pipe *p, uint64_t delay)
{
    if (p->armed && p->armed_for <= c->now + delay)
        return;
    p->armed = true;
    p->armed_for = c->now + delay;
    cluster_later(c, NULL, delay, pipe_run, p);
}

/* Delivers a frame. Runs on the destination's event loop. */
static void frame_run(struct cluster *c, struct sim_loop *l, void *arg,
                      bool dropped)
{
    struct sim_frame *f = arg;
    struct event e = {.type = EVENT_PEER_FRAME};

    e.frame.node = f->node;
    e.frame.shard = f->from;
    e.frame.items = buf_slice(&f->items);
    if (!dropped && c->judge.received)
        c->judge.received(c->judge.arg, l, &e);
    if (!dropped)
        loop_step(c, l, &e);
    buf_release(&f->items);
    free(f);
}

/* The Raft messages of a delivered frame, to be delivered a second time. */
struct repeated {
    struct lane *lane;
    unsigned side; /* the sender's end of the connection */
    struct sim_frame *frame;
};

static void repeat(struct cluster *c, struct sim_loop *none UNUSED, void *arg,
                   bool dropped)
{
    struct repeated *r = arg;
    struct sim_node *to = at(c, r->lane, 1 - r->side);

    if (!dropped && to->up && to->paused_until <= c->now &&
        r->lane->told_up[1 - r->side] && r->frame->to < to->n_loops) {
        loop_letter(c, &to->loops[0], &to->loops[r->frame->to], frame_run,
                    r->frame);
    } else {
        buf_release(&r->frame->items);
        free(r->frame);
    }
    free(r);
}

static void repeat_later(struct cluster *c, struct pipe *p,
                         const struct sim_frame *f)
{
    struct reader in = reader_of(buf_slice(&f->items));
    struct repeated *r = xcalloc(1, sizeof *r);
    enum item_type type;
    struct slice body;

    r->lane = p->lane;
    r->side = p->side;
    r->frame = xcalloc(1, sizeof *r->frame);
    r->frame->node = f->node;
    r->frame->from = f->from;
    r->frame->to = f->to;
    while (item_next(&in, &type, &body)) {
        size_t begun;
        if (type != ITEM_RAFT)
            continue;
        begun = item_begin(&r->frame->items, type);
        buf_append(&r->frame->items, body.data, body.size);
        item_end(&r->frame->items, begun);
    }
    cluster_later(c, NULL, cluster_draw(c, STREAM_NET, AGAIN_MS), repeat, r);
}

/* Returns true if a hop leading away from `side` is blocked, or a relay is
 * paused. */
bool path_is_blocked(const struct cluster *c, const struct router_path *path,
                     unsigned side)
{
    const uint32_t *v = path->nodes;

    for (unsigned i = 0; i + 1 < path->n; i++)
        if (c->network->blocked[v[i + side]][v[i + 1 - side]] ||
            (i && c->nodes[v[i]].paused_until > c->now))
            return true;
    return false;
}

static void arrive(struct cluster *c, struct pipe *p, struct sim_frame *f)
{
    struct sim_node *to = at(c, p->lane, 1 - p->side);
    struct router *r = router_at(c, p->lane, 1 - p->side);
    instant now = cluster_clock(c, to);

    if (r)
        router_heard(r, f->node, now);
    if (f->to == TO_ROUTER) {
        if (r && !router_receive(r, f->node, buf_slice(&f->items), now))
            cluster_fail(c, "node %u rejects a routed message", to->id);
        frame_run(c, NULL, f, true);
        return;
    }
    if (f->to == TO_FRONTEND) {
        c->o.front->message(to, f->node, buf_slice(&f->items));
        frame_run(c, NULL, f, true);
        return;
    }
    if (f->to >= to->n_loops)
        cluster_fail(c, "node %u has no shard %u", to->id, f->to);
    if (c->again && cluster_odds(c, STREAM_NET, c->again))
        repeat_later(c, p, f);
    loop_letter(c, &to->loops[0], &to->loops[f->to], frame_run, f);
}

static void pipe_run(struct cluster *c, struct sim_loop *none UNUSED,
                     void *arg, bool dropped)
{
    struct pipe *p = arg;
    struct lane *l = p->lane;
    struct sim_node *to = at(c, l, 1 - p->side);
    struct sim_frame *f = p->head;

    if (dropped)
        return;
    p->armed = false;
    if (!f)
        return;
    if (f->due > c->now) {
        pipe_arm(c, p, f->due - c->now);
        return;
    }
    if (path_is_blocked(c, &l->path, p->side)) {
        if (c->now - f->sent > GIVE_UP_MS)
            lane_break(c, l);
        else
            pipe_arm(c, p, 5);
        return;
    }
    if (to->paused_until > c->now) {
        pipe_arm(c, p, to->paused_until - c->now);
        return;
    }
    if (!l->told_up[1 - p->side]) {
        pipe_arm(c, p, 1);
        return;
    }
    p->head = f->next;
    if (!p->head)
        p->tail = &p->head;
    arrive(c, p, f);
    if (p->head)
        pipe_arm(c, p, p->head->due > c->now ? p->head->due - c->now : 0);
}

/* Returns a frame's transit time. As in TCP, a lost packet is retransmitted
 * after a timeout, which also delays later frames. */
static uint64_t transit(struct cluster *c, unsigned from, unsigned to)
{
    unsigned slow = c->network->slow[from][to];
    uint64_t ms = 1 + cluster_draw(c, STREAM_NET, c->delay_max) +
                  c->network->lag[from][to];

    if (slow)
        ms += cluster_draw(c, STREAM_NET, slow);
    for (unsigned again = RESEND_MS;
         again < 16 * RESEND_MS && cluster_odds(c, STREAM_NET, c->resend);
         again *= 2)
        ms += again;
    return ms;
}

void network_send(struct cluster *c, struct sim_node *from,
                  unsigned from_shard, uint32_t to, unsigned to_shard,
                  enum channel channel, uint64_t number,
                  struct slice items)
{
    struct sim_node *target = cluster_node(c, to);
    unsigned side;
    struct lane *l;
    struct pipe *p;
    struct sim_frame *f;

    if (!target && c->o.moves)
        return; /* the target has rejoined under another id */
    if (!target || target == from)
        cluster_fail(c, "node %u sends to node %u", from->id, to);
    l = lane_of(c, from->place, target->place, channel, &side);
    if (!l->open || !l->told_up[side] || (number && number != l->epoch))
        return; /* the sender learns of the disconnect separately */
    if (cluster_odds(c, STREAM_NET, c->loss)) {
        lane_break(c, l);
        return;
    }
    if (c->judge.sent && to_shard < TO_FRONTEND)
        c->judge.sent(c->judge.arg, from, items);
    p = &l->pipe[side];
    f = xcalloc(1, sizeof *f);
    f->sent = c->now;
    f->node = from->id;
    f->from = from_shard;
    f->to = to_shard;
    f->due = c->now;
    for (unsigned i = 0; i + 1 < l->path.n; i++)
        f->due +=
            transit(c, l->path.nodes[i + side], l->path.nodes[i + 1 - side]);
    if (f->due < p->last_due)
        f->due = p->last_due;
    p->last_due = f->due;
    buf_append(&f->items, items.data, items.size);
    *p->tail = f;
    p->tail = &f->next;
    pipe_arm(c, p, f->due - c->now);
}

void network_send_routed(struct cluster *c, struct sim_node *from, uint32_t to,
                         enum channel channel, struct slice message)
{
    network_send(c, from, 0, to, TO_ROUTER, channel, 0, message);
}

bool network_is_up(struct cluster *c, const struct sim_node *from, uint32_t to,
                   enum channel channel)
{
    const struct sim_node *target = cluster_node(c, to);
    const struct lane *l;
    unsigned side;

    if (!target || target == from)
        return false;
    l = lane_of(c, from->place, target->place, channel, &side);
    return l->told_up[side];
}

void network_send_message(struct cluster *c, struct sim_node *from, uint32_t to,
                          enum channel channel, struct slice bytes)
{
    network_send(c, from, 0, to, TO_FRONTEND, channel, 0, bytes);
}
