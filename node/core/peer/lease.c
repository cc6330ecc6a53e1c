/* lease.c - see lease.h. */
#include "node/core/peer/lease.h"

#include "node/core/shard_state.h"
#include "proto/base/sorted.h"
#include "proto/call/eval.h"

enum { BIND_BYTES = 28, BIND_AGAIN_MS = 20 };

static bool enabled(const struct shard *s)
{
    return s->map->read_leases || s->o.read_leases;
}

/* ---- support ---- */

size_t lease_pulse(const struct shard *s, const struct peer *p,
                   uint8_t out[LEASE_PULSE_BYTES])
{
    if (!enabled(s))
        return 0;
    put_u64(out, s->now.ms);
    put_u64(out + 8, p->granted.number);
    put_u64(out + 16, p->granted.pulse.ms);
    return LEASE_PULSE_BYTES;
}

/* Returns true if our lease promise to `p` has held without a gap. A replica
 * that stops forgets its promise. Stopping also begins a new series of node
 * heartbeats (quiesce.h), so the series must be unchanged. */
static bool grants(const struct shard *s, const struct peer *p)
{
    return p->granted.number && p->granted_series == s->series &&
           !instant_reached(s->now, p->granted_until);
}

void lease_end_support(struct shard *s, struct peer *p)
{
    for (unsigned i = 0; p->granted.number && i < s->n_replicas; i++) {
        struct replica *r = s->replicas[i];
        if (r->bound.number != p->granted.number)
            continue;
        if (r->raft)
            group_promise(r->raft, p->granted_until);
        r->bound.number = 0;
    }
    p->granted = p->held = (struct support){0};
}

void lease_on_pulse(struct shard *s, struct peer *p, struct slice part)
{
    struct reader in = reader_of(part);

    if (!part.size || !enabled(s)) {
        lease_end_support(s, p);
        return;
    }
    if (!grants(s, p)) {
        lease_end_support(s, p);
        /* Begin a new lease promise. Its ID is random, so that no other shard
         * or process has used it. */
        p->granted.number = rng_next(&s->rng) | 1;
        p->granted_series = s->series;
    }
    p->granted_until = instant_add(s->now, MS(LEASE_PROMISE_MS));
    p->granted.pulse.ms = reader_u64(&in);
    p->held.number = reader_u64(&in);
    p->held.pulse.ms = reader_u64(&in);
    if (PLANTED(LEASE_FROM_ECHO))
        p->held.pulse = s->now;
    /* Discard a promise that echoes a future timestamp, which we cannot have
     * sent. */
    if (p->held.pulse.ms > s->now.ms)
        p->held.number = 0;
}

/* ---- ITEM_BIND and ITEM_BOUND ---- */

static void send_bind(struct peer *p, const struct replica *r, uint64_t replica)
{
    uint8_t body[BIND_BYTES];

    put_u32(body, r->group);
    put_u64(body + 4, replica);
    put_u64(body + 12, r->term);
    put_u64(body + 20, p->held.number);
    peers_tell(p, ITEM_BIND, slice_of(body, sizeof body));
}

/* Decodes a lease binding into `out`. Returns this shard's replica of the group
 * that it names, or NULL unless that replica takes part in the binding's
 * term. */
static struct replica *decode_bind(const struct shard *s, const struct peer *p,
                                   struct slice body, struct binding *out)
{
    struct replica *r = shard_find(s, get_u32(body.data));

    *out = (struct binding){.replica = get_u64(body.data + 4),
                            .term = get_u64(body.data + 12),
                            .number = get_u64(body.data + 20),
                            .node = p->node};
    if (!r || !replica_takes_part(s, r) || !group_confirms(r->raft, out->term))
        return NULL;
    return r;
}

/* ---- followers ---- */

void lease_enforce(const struct shard *s, struct replica *r)
{
    if (!r->bound.number)
        return;
    for (unsigned i = SORTED_PLACE(s->peers, s->n_peers, node, r->bound.node);
         i < s->n_peers && s->peers[i].node == r->bound.node; i++)
        if (s->peers[i].granted.number == r->bound.number)
            group_promise(r->raft, s->peers[i].granted_until);
    /* Stop backing the old leader's lease: a leader of a later term proves that
     * it has ended. */
    if (r->leader && r->term > r->bound.term)
        r->bound.number = 0;
}

bool lease_on_bind(struct shard *s, struct peer *p, struct slice body)
{
    struct binding b;
    struct replica *r;

    if (body.size != BIND_BYTES)
        return false;
    r = decode_bind(s, p, body, &b);
    if (!r || r->id != b.replica || r->role != GROUP_FOLLOWER ||
        replica_leader_node(s, r) != p->node || !grants(s, p) ||
        b.number != p->granted.number)
        return true;
    /* Pass the lease promise made to the previous leader on to Raft, before
     * r->bound is overwritten. */
    lease_enforce(s, r);
    r->bound.number = b.number;
    r->bound.term = b.term;
    r->bound.node = p->node;
    peers_tell(p, ITEM_BOUND, body);
    return true;
}

/* ---- leaders ---- */

bool lease_on_bound(struct shard *s, const struct peer *p, struct slice body)
{
    const struct members *m;
    const struct member *v;
    struct binding b;
    struct replica *r;

    if (body.size != BIND_BYTES)
        return false;
    r = decode_bind(s, p, body, &b);
    if (!r || shard_node_of(s, r->group, b.replica) != p->node)
        return true;
    m = group_members(r->raft);
    v = members_find(m, b.replica);
    if (v)
        r->bindings[v - m->v] = b;
    return true;
}

/* Returns the promise with which member `i` backs our lease in this term, or
 * NULL. */
static const struct support *support_of(const struct shard *s,
                                        const struct replica *r, unsigned i)
{
    const struct binding *b = &r->bindings[i];
    const struct peer *p;

    if (b->term != r->term ||
        b->replica != group_members(r->raft)->v[i].replica)
        return NULL;
    p = peers_with(s, b->node, r->group);
    if (!p || !p->held.number ||
        (p->held.number != b->number && !PLANTED(LEASE_OLD_SUPPORT)))
        return NULL;
    return &p->held;
}

bool lease_holds(const struct shard *s, const struct replica *r, instant now)
{
    const struct members *m;
    unsigned n = 0;

    if (!enabled(s) || !replica_takes_part(s, r) || !group_may_lease(r->raft))
        return false;
    m = group_members(r->raft);
    for (unsigned i = 0; i < m->n; i++) {
        const struct support *held = support_of(s, r, i);
        if (m->v[i].role == MEMBER_VOTER)
            n += m->v[i].replica == r->id ||
                 (held && instant_since(now, held->pulse).ms < LEASE_MS);
    }
    return n >= members_quorum(m);
}

/* Asks the voters to back our lease. All are asked, not just a majority, so
 * that the lease survives the loss of one. */
static void bind_voters(struct shard *s, struct replica *r)
{
    const struct members *m = group_members(r->raft);

    if (!instant_reached(s->now, r->bind_again))
        return;
    r->bind_again = instant_add(s->now, MS(BIND_AGAIN_MS));
    for (unsigned i = 0; i < m->n; i++) {
        uint64_t replica = m->v[i].replica;
        struct peer *p;
        if (replica == r->id || m->v[i].role != MEMBER_VOTER ||
            support_of(s, r, i))
            continue;
        p = peers_with(s, shard_node_of(s, r->group, replica), r->group);
        if (p && p->held.number)
            send_bind(p, r, replica);
    }
}

/* Returns true if a lease may serve this read, because its result only goes to
 * a client. The server itself acts on scans (to flush a database), WATCH's
 * reads, and stored scripts and functions, so those need a ReadIndex round. */
static bool is_plain(const struct read *x)
{
    if (x->from.conn == ORIGIN_SELF)
        return x->may_lease; /* set for read-only scripts */
    return (x->op == OP_GET || x->op == OP_LOOK) && !x->absence &&
           x->keyspace != EVAL_STORE_KEYSPACE;
}

bool lease_covers(struct shard *s, struct replica *r)
{
    if (!enabled(s) || !r->group || !group_may_lease(r->raft))
        return false;
    for (const struct read *x = r->reads.next.head; x; x = x->next)
        if (!x->confirmed && !is_plain(x))
            return false;
    if (lease_holds(s, r, s->now))
        return true;
    bind_voters(s, r);
    return false;
}
