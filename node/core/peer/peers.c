/* peers.c - see peers.h.
 *
 * Items to a node gather during a turn and leave as one frame per channel. What
 * carries entries goes by the control channel too while it is little (one write
 * instead of two); beyond BULK_BYTES it takes the bulk channel, and sticks to
 * it for a while, so that entries do not overtake each other at each change.
 * What follows entries that may still wait there takes it too. */
#include "node/core/shard_state.h"

#include <assert.h>
#include <stdlib.h>

#include "node/core/budget.h"
#include "proto/base/log.h"
#include "proto/base/sorted.h"

enum {
    BULK_BYTES = MESSAGE_BYTES_FEW,
    BULK_STICKY_MS = 100,
};

/* Returns the index of a shard, given that of its node's first peer. A node's
 * shards are consecutive, but this shard is not among them. */
static unsigned place_of(const struct shard *s, unsigned first, uint32_t node,
                         unsigned shard)
{
    return first + shard - (node == s->o.node && shard > s->o.shard);
}

static struct peer *find_from(const struct shard *s, unsigned first,
                              uint32_t node, unsigned shard)
{
    unsigned at = place_of(s, first, node, shard);
    struct peer *p = at < s->n_peers ? &s->peers[at] : NULL;

    return p && p->node == node && p->shard == shard ? p : NULL;
}

struct peer *peers_find(struct shard *s, uint32_t node, unsigned shard)
{
    return find_from(s, SORTED_PLACE(s->peers, s->n_peers, node, node), node,
                     shard);
}

struct peer *peers_with(const struct shard *s, uint32_t node, uint32_t group)
{
    unsigned first = SORTED_PLACE(s->peers, s->n_peers, node, node);

    return first < s->n_peers
               ? find_from(s, first, node, group % s->peers[first].shards)
               : NULL;
}

bool peers_origin_is_local(const struct shard *s, uint64_t conn)
{
    return !(conn & ORIGIN_PEER) || (uint32_t)conn == s->o.node;
}

struct peer *peers_of_origin(struct shard *s, uint64_t conn)
{
    return peers_find(s, (uint32_t)conn, (uint32_t)(conn >> 32) & 0xff);
}

static void release(struct peer *p)
{
    buf_release(&p->out[0]);
    buf_release(&p->out[1]);
    buf_release(&p->raft);
    for (unsigned i = 0; i < ARRAY_LEN(p->sending); i++)
        buf_release(&p->sending[i]);
    rounds_release(&p->rounds);
    free(p->sent.seq);
    free(p->refused_at);
}

void peers_release(struct shard *s)
{
    for (unsigned i = 0; i < s->n_peers; i++)
        release(&s->peers[i]);
    free(s->peers);
    buf_release(&s->fanout.body);
}

void peers_enqueue(struct peer *p)
{
    if (p->queued)
        return;
    p->queued = true;
    p->next_queued = p->owner->queued_peers;
    p->owner->queued_peers = p;
}

/* Rebuilds the queue after peers have moved in memory. */
static void requeue(struct shard *s)
{
    s->queued_peers = NULL;
    for (unsigned i = 0; i < s->n_peers; i++)
        if (s->peers[i].queued) {
            s->peers[i].queued = false;
            peers_enqueue(&s->peers[i]);
        }
}

void peers_expect(struct shard *s, uint32_t node, unsigned shards)
{
    const unsigned first = SORTED_PLACE(s->peers, s->n_peers, node, node);

    for (unsigned k = 0; k < shards; k++) {
        unsigned at = place_of(s, first, node, k);
        bool self = node == s->o.node;
        if (peers_find(s, node, k) || (self && k == s->o.shard))
            continue;
        s->peers = xrealloc(s->peers, (s->n_peers + 1) * sizeof *s->peers);
        memmove(s->peers + at + 1, s->peers + at,
                (s->n_peers++ - at) * sizeof *s->peers);
        s->peers[at] = (struct peer){
            .node = node, .shard = k, .up = {self, self}, .owner = s,
            .level = self ? FEATURE_LEVEL : 0};
        /* An answer to an earlier process's round confirms nothing of ours. */
        s->peers[at].rounds.id = rng_next(&s->rng) >> 1;
    }
    for (unsigned i = 0; i < s->n_peers; i++)
        if (s->peers[i].node == node)
            s->peers[i].shards = shards;
    requeue(s);
}

/* ---- out ---- */

void peers_forget(struct shard *s)
{
    unsigned left = 0;
    bool drop = false;

    for (unsigned i = 0; i < s->n_peers; i++) {
        struct peer *p = &s->peers[i];
        bool gone = !p->up[CHANNEL_CONTROL] && !p->up[CHANNEL_BULK] &&
                    !map_node_find(s->map, p->node);
        /* A node's shards go together, so that no gap opens between them. */
        if (!p->shard || p->node == s->o.node)
            drop = gone && p->leaves;
        if (drop) {
            release(p);
            continue;
        }
        p->leaves = gone;
        if (left++ != i)
            s->peers[left - 1] = *p;
    }
    s->n_peers = left;
    requeue(s);
}

struct buf *peers_out(struct peer *p, enum channel channel)
{
    p->dirty = true;
    peers_enqueue(p);
    return &p->out[channel];
}

void peers_tell(struct peer *p, enum item_type type, struct slice body)
{
    struct buf *out;
    size_t begun;

    if (!p->up[CHANNEL_CONTROL])
        return;
    out = peers_out(p, CHANNEL_CONTROL);
    begun = item_begin(out, type);
    buf_append(out, body.data, body.size);
    item_end(out, begun);
}

/* The windows of many groups are more than a connection holds. What others have
 * committed gives way first; probes do not, so that no group stands still. */
static bool has_room(const struct peer *p, const struct message *m)
{
    size_t limit = budget(BUDGET_PEER_OUTPUT);
    size_t waiting = p->raft.size + (p->full ? limit + p->beyond : 0);

    return waiting < limit * (m->append.catches_up ? 1 : 2);
}

void peers_send_raft(struct shard *s, struct message *m)
{
    uint32_t to = shard_node_of(s, m->group, m->to);
    struct peer *p = to ? peers_with(s, to, m->group) : NULL;
    bool follows = m->type == MESSAGE_APPEND && m->append.follows;
    struct buf *out;
    size_t begun;

    if (!p || !p->up[CHANNEL_CONTROL])
        return;
    if (s->disk_hangs && m->type == MESSAGE_APPEND)
        return; /* others shall elect a leader with a working disk */
    if (m->n_entries && !has_room(p, m))
        return; /* the next append finds what is missing */
    if (follows)
        p->bulk_until = instant_add(s->now, MS(BULK_STICKY_MS));
    out = m->n_entries || follows ? &p->raft : &p->out[CHANNEL_CONTROL];
    p->dirty = true;
    peers_enqueue(p);
    begun = item_begin(out, ITEM_RAFT);
    message_encode(m, out);
    item_end(out, begun);
}

static void empty(struct buf *b)
{
    enum { KEEP = 1 << 20 };

    if (b->cap > KEEP)
        buf_release(b);
    buf_clear(b);
}

/* Emit `items` as a frame. Its bytes are borrowed until it has been carried
 * out, which is before the next turn ends; meanwhile new items may come: so the
 * buffer changes places with one that was sent a turn ago. */
static void emit(struct effects *fx, struct peer *p, enum channel channel,
                 struct buf *items, struct buf *sending)
{
    struct buf swap;
    struct effect *e;

    empty(sending); /* even if nothing follows: it may hold a large value */
    if (!items->size)
        return;
    swap = *sending;
    *sending = *items;
    *items = swap;
    e = effects_add(fx, EFFECT_SEND, 0);
    e->send.node = p->node;
    e->send.shard = p->shard;
    e->send.channel = channel;
    e->send.number = p->number[channel];
    e->send.items = buf_slice(sending);
}

bool peers_are_dirty(const struct shard *s)
{
    for (const struct peer *p = s->queued_peers; p; p = p->next_queued)
        if (p->dirty)
            return true;
    return false;
}

void peers_flush(struct shard *s, struct effects *fx)
{
    struct peer *next = s->queued_peers;

    s->queued_peers = NULL;
    while (next) {
        struct peer *p = next;
        bool bulk;

        next = p->next_queued;
        p->queued = false;
        if (p->up[CHANNEL_CONTROL])
            p->dirty |= rounds_send(&p->rounds, s->now, MS(ROUND_LOST_MS),
                                    &p->out[CHANNEL_CONTROL]);
        if (p->rounds.n_next)
            peers_enqueue(p);
        if (!p->dirty)
            continue;
        p->dirty = false;
        if (p->out[CHANNEL_BULK].size && p->node != s->o.node)
            detector_watch(s, p);
        p->beyond = p->full ? p->beyond + p->raft.size : 0;
        p->lock_bytes = p->full ? p->lock_bytes : 0;
        bulk = p->up[CHANNEL_BULK] &&
               (p->raft.size > BULK_BYTES ||
                !instant_reached(s->now, p->bulk_until));
        if (p->raft.size > BULK_BYTES)
            p->bulk_until = instant_add(s->now, MS(BULK_STICKY_MS));
        if (p->raft.size && !(bulk && p->out[CHANNEL_BULK].size == 0)) {
            struct buf *to = &p->out[bulk ? CHANNEL_BULK : CHANNEL_CONTROL];
            buf_append(to, p->raft.data, p->raft.size);
            empty(&p->raft);
        }
        emit(fx, p, CHANNEL_CONTROL, &p->out[CHANNEL_CONTROL],
             &p->sending[0]);
        emit(fx, p, CHANNEL_BULK, &p->out[CHANNEL_BULK], &p->sending[1]);
        emit(fx, p, CHANNEL_BULK, &p->raft, &p->sending[2]);
    }
}

void peers_gossip(struct shard *s)
{
    struct buf body = {0};
    uint32_t n = 0;

    buf_u64(&body, s->map->epoch);
    buf_u64(&body, s->timekeeper.wall_ms);
    buf_u32(&body, 0);
    for (unsigned i = 0; i < s->n_replicas; i++) {
        const struct replica *r = s->replicas[i];
        if (!r->raft || r->role != GROUP_LEADER)
            continue;
        buf_u32(&body, r->group);
        buf_u64(&body, r->term);
        n++;
    }
    if (s->nearly_full) {
        buf_u32(&body, GOSSIP_DISK_FULL);
        buf_u64(&body, 0);
        n++;
    }
    if (s->short_of_space) {
        buf_u32(&body, GOSSIP_DISK_SHORT);
        buf_u64(&body, 0);
        n++;
    }
    if (s->history_limit) {
        buf_u32(&body, GOSSIP_HISTORY);
        buf_u64(&body, s->history_limit);
        n++;
    }
    n += startup_wait_gossip(s, &body);
    if (!fanout_merges(s)) {
        buf_u32(&body, GOSSIP_PULSES);
        buf_u64(&body, 0);
        n++;
    }
    put_u32(body.data + 16, n);
    fanout_to_all(s, ITEM_GOSSIP, buf_slice(&body));
    buf_release(&body);
}

/* ---- how they are ---- */

void peers_on_full(struct shard *s, const struct event *e)
{
    bool sibling = e->peer.node == s->o.node;

    for (unsigned i = 0; i < s->n_peers; i++) {
        struct peer *p = &s->peers[i];
        if (p->node != e->peer.node || (sibling && p->shard != e->peer.shard))
            continue;
        p->full = e->peer.full;
        p->beyond = p->lock_bytes = 0;
    }
}

bool peers_crowded(const struct peer *p)
{
    return p->full ||
           p->out[CHANNEL_BULK].size > budget(BUDGET_PEER_OUTPUT) / 2 * 3;
}

void peers_on_up(struct shard *s, const struct event *e)
{
    unsigned shards = e->peer.shards ? e->peer.shards : 1;

    peers_expect(s, e->peer.node, shards);
    for (unsigned i = 0; i < s->n_peers; i++) {
        struct peer *p = &s->peers[i];
        if (p->node != e->peer.node)
            continue;
        p->up[e->peer.channel] = p->shard < shards;
        p->number[e->peer.channel] = e->peer.number;
        p->value_steps_max = e->peer.value_steps_max;
        p->level = e->peer.level;
        p->bulk_number += e->peer.channel == CHANNEL_BULK;
        if (e->peer.channel == CHANNEL_BULK) {
            p->full = false;
            p->refused = p->seen = 0; /* by this connection nothing yet */
            if (p->refused_at)
                memset(p->refused_at, 0,
                       p->n_refused_at * sizeof *p->refused_at);
        }
        empty(&p->out[e->peer.channel]);
    }
    s->gossip_now = true;
}

void peers_on_down(struct shard *s, const struct event *e)
{
    for (unsigned i = 0; i < s->n_peers; i++) {
        struct peer *p = &s->peers[i];
        if (p->node != e->peer.node)
            continue;
        p->up[e->peer.channel] = false;
        empty(&p->out[e->peer.channel]);
        empty(&p->raft);
        if (e->peer.channel == CHANNEL_CONTROL)
            rounds_reset(&p->rounds);
    }
}
