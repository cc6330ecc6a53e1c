/* proposed_writes.c - see proposed_writes.h. */
#include "node/core/shard_state.h"

#include <string.h>

#include "node/core/order/final_refusal.h"
#include "node/core/request/requests.h"

static struct proposed_writes *sent_of(struct shard *s, uint64_t conn)
{
    uint32_t at = (uint32_t)conn;
    struct proposed_writes *w;

    if (conn & ORIGIN_SELF)
        return NULL;
    if (conn & ORIGIN_PEER) {
        struct peer *p = peers_of_origin(s, conn);
        return p ? &p->sent : NULL;
    }
    if (at >= s->n_conns) {
        unsigned n = s->n_conns ? s->n_conns : 64;
        while (n <= at)
            n *= 2;
        s->conns = xrealloc(s->conns, n * sizeof *s->conns);
        memset(s->conns + s->n_conns, 0,
               (n - s->n_conns) * sizeof *s->conns);
        s->n_conns = n;
    }
    w = &s->conns[at];
    if (w->conn != conn) { /* a new connection reuses the index */
        w->conn = conn;
        if (w->seq)
            memset(w->seq, 0, w->n * sizeof *w->seq);
    }
    return w;
}

uint64_t proposed_writes_last(struct shard *s, uint64_t conn,
                              const struct replica *r)
{
    struct proposed_writes *w = sent_of(s, conn);

    return w && r->number < w->n ? w->seq[r->number] : 0;
}

static uint64_t *forwarded_seq(struct replica *r, struct origin from)
{
    uint64_t hash = from.conn * 31 + origin_sender(from);

    return &r->forwarded_seqs[hash % ARRAY_LEN(r->forwarded_seqs)];
}

bool proposed_writes_is_pending(struct shard *s, struct origin from,
                                struct replica *r)
{
    return proposed_writes_last(s, from.conn, r) > r->done_seq &&
           (!(from.conn & ORIGIN_PEER) ||
            *forwarded_seq(r, from) > r->done_seq);
}

void proposed_writes_note(struct shard *s, struct origin from,
                          struct replica *r, uint64_t seq)
{
    struct proposed_writes *w = sent_of(s, from.conn);

    if (!w)
        return;
    if (from.conn & ORIGIN_PEER)
        *forwarded_seq(r, from) = seq;
    if (r->number >= w->n) {
        unsigned n = s->n_replicas > r->number ? s->n_replicas : r->number + 1;
        w->seq = xrealloc(w->seq, n * sizeof *w->seq);
        memset(w->seq + w->n, 0, (n - w->n) * sizeof *w->seq);
        w->n = n;
    }
    w->seq[r->number] = seq;
}

/* Returns true if `conn` has a write from an earlier leadership whose outcome
 * is still unknown. That write may have to be resent. */
static bool is_undecided(struct shard *s, uint64_t conn,
                         const struct replica *r)
{
    uint64_t last = proposed_writes_last(s, conn, r);

    return last > r->done_seq &&
           (r->role != GROUP_LEADER || last < r->lead_seq);
}

bool proposed_writes_overtakes(struct shard *s, const struct routed *q,
                               const struct replica *r)
{
    const uint64_t conn = q->from.conn;
    const struct peer *p =
        conn & ORIGIN_PEER ? peers_of_origin(s, conn) : NULL;

    if (p && !q->session->chained && r->number < p->n_refused_at &&
        (int32_t)(q->seen - p->refused_at[r->number]) < 0)
        return true;
    return is_undecided(s, conn, r);
}

bool proposed_writes_is_gone(const struct shard *s, uint64_t conn)
{
    uint32_t at = (uint32_t)conn;
    uint64_t latest;

    if (conn & (ORIGIN_PEER | ORIGIN_SELF) || at >= s->n_conns)
        return false;
    latest = s->conns[at].conn;
    /* True if `conn` is of an older generation. The shifts make the comparison
     * wrap around at a generation's 30 bits. */
    return latest && (int32_t)((uint32_t)((conn - latest) >> 32) << 2) < 0;
}

void proposed_writes_refused(struct shard *s, struct origin to, enum op op,
                             uint32_t group, enum status why)
{
    const struct replica *r = shard_find(s, group);
    struct peer *p =
        to.conn & ORIGIN_PEER ? peers_of_origin(s, to.conn) : NULL;

    if (!p || !r || to.conn != peers_origin(p) || !operation_is_write(op) ||
        status_retry(why) != RETRY_SAFE || operation_is(op, KIND_UNORDERED) ||
        refusal_is_final(s->map, why))
        return;
    if (r->number >= p->n_refused_at) {
        unsigned n = s->n_replicas > r->number ? s->n_replicas : r->number + 1;
        p->refused_at = xrealloc(p->refused_at, n * sizeof *p->refused_at);
        memset(p->refused_at + p->n_refused_at, 0,
               (n - p->n_refused_at) * sizeof *p->refused_at);
        p->n_refused_at = n;
    }
    p->refused_at[r->number] = ++p->refused;
}

static bool is_taken(const struct shard *s, unsigned number)
{
    for (unsigned i = 0; i < s->n_replicas; i++)
        if (s->replicas[i]->number == number)
            return true;
    return false;
}

static void forget(struct proposed_writes *w, unsigned number)
{
    if (number < w->n)
        w->seq[number] = 0;
}

unsigned proposed_writes_number(struct shard *s)
{
    unsigned number = 0;

    while (is_taken(s, number))
        number++;
    for (unsigned i = 0; i < s->n_conns; i++)
        forget(&s->conns[i], number);
    for (unsigned i = 0; i < s->n_peers; i++) {
        struct peer *p = &s->peers[i];
        forget(&p->sent, number);
        /* Act as if one of the peer's writes had just been refused, so that its
         * writes in flight are refused too and stay in order. This covers real
         * refusals, which were not counted while the group had no replica
         * here. */
        if (number < p->n_refused_at)
            p->refused_at[number] = ++p->refused;
    }
    return number;
}
