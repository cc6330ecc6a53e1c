/* admission.c - see admission.h. */
#include "node/core/order/admission.h"

#include <stdlib.h>

#include "node/core/jobs/jobs.h"
#include "node/core/order/wait_slot.h"
#include "node/core/request/requests.h"
#include "node/core/shard_state.h"
#include "proto/base/invariant.h"
#include "proto/base/planted.h"
#include "proto/call/calls.h"
#include "proto/call/exec.h"

enum {
    LOAD_MAX_US = ADMISSION_MS * 1000,
    SMALL_LOAD_US = LOAD_MAX_US / 16,
    UNKNOWN_US = LOAD_MAX_US / 8,
    /* A unit is a command that is usually cheap, or so many bytes. */
    UNIT_BYTES = 16 << 10,
    HEAVY_UNITS = 16, /* a command that combines or copies whole keys */
    WINDOW_UNITS = 2 * HEAVY_UNITS,
    WINDOW_GROWTH = 4,
    KIND_BITS = 6,
    HALF_LIFE_MS = 1000,
};

struct weight {
    uint64_t commands; /* a bit for each metered command's number */
    uint32_t units;    /* 0: the write is not metered */
};

struct kind {
    uint64_t in_log; /* units */
    /* These decay: the time and the units of the applied writes, and the
     * highest `in_log` when one was applied. */
    uint64_t spent_us, applied, peak;
};

/* A metered write that is batched or logged. */
struct ticket {
    STAILQ_ENTRY(ticket) next;
    struct origin from;
    uint64_t seq; /* its batch */
    struct kind *kind;
    uint32_t units;
    bool refused; /* so it says nothing about the cost of its kind */
    uint64_t estimate_us, spent_us;
};

struct admission {
    STAILQ_HEAD(, ticket) tickets;
    uint64_t load_us;       /* sum of their estimates */
    struct ticket *dearest; /* the one with the most samples, or NULL */
    instant sampled_at, decayed_at;
    struct kind kinds[1 << KIND_BITS];
};

void admission_free(struct admission *a)
{
    for (struct ticket *t; a && (t = STAILQ_FIRST(&a->tickets)); free(t))
        STAILQ_REMOVE_HEAD(&a->tickets, next);
    free(a);
}

/* ---- estimates ---- */

static uint32_t units_of(const struct call_kind *k, const struct operation *o)
{
    const bool slow = !(k->traits & (CALL_FAST | CALL_BLOCKS)) || k->counted;
    const bool pops_many = k->traits & CALL_REVEALS && k->arity == -2 &&
                           o->value.size > sizeof(uint32_t) + o->key.size;
    const bool slow_read = slow && !(k->traits & (CALL_WRITES | CALL_INTERNAL));

    if (k->traits & (CALL_STORES | CALL_COPIES) || (slow_read && k->last != 1))
        return HEAVY_UNITS;
    if (!slow_read && (k->family == FAMILY_KEY || k->family == FAMILY_STRING))
        return 0;
    return (slow || pops_many) + (uint32_t)(o->value.size / UNIT_BYTES);
}

static void add_call(struct weight *w, const struct operation *call)
{
    const struct call_kind *k = call_kind_of(call);
    const uint32_t units = k ? units_of(k, call) : 0;

    w->units += units;
    if (units)
        w->commands |= UINT64_C(1) << k->number % 64;
}

static struct weight weight_of(const struct operation *o)
{
    struct weight w = {0};
    struct operation call;
    struct exec e;

    if (o->flags & OPERATION_ANY_GROUP)
        return w;
    if (o->op == OP_CALL)
        add_call(&w, o);
    if (o->op != OP_EXEC || exec_decode(o->value, &e) != STATUS_OK)
        return w;
    for (struct reader in = reader_of(e.calls);
         reader_left(&in) && operation_decode(&in, &call) == STATUS_OK;)
        add_call(&w, &call);
    return w;
}

bool admission_meters(const struct operation *o)
{
    return weight_of(o).units;
}

static struct kind *kind_of(struct admission *a, struct weight w)
{
    return &a->kinds[w.commands * 0x9e3779b97f4a7c15u >> (64 - KIND_BITS)];
}

static uint64_t estimate_of(const struct kind *k, uint64_t units)
{
    return k->spent_us * units / MAX_OF(k->applied, units);
}

uint64_t admission_estimate(const struct shard *s, const struct routed *q)
{
    const struct weight w = weight_of(q->operation);
    const struct replica *r = shard_find(s, q->group);
    const struct kind *k;

    if (!r || !r->jobs->admission)
        return UNKNOWN_US;
    k = kind_of(r->jobs->admission, w);
    return MAX_OF(estimate_of(k, w.units), k->applied ? 1u : UNKNOWN_US);
}

/* ---- feedback ---- */

static void decay(struct admission *a, instant now)
{
    const uint64_t halvings =
        MIN_OF(instant_since(now, a->decayed_at).ms / HALF_LIFE_MS, 63u);

    if (!halvings)
        return;
    a->decayed_at = now;
    for (struct kind *k = a->kinds; k < a->kinds + ARRAY_LEN(a->kinds); k++) {
        k->spent_us >>= halvings;
        k->applied >>= halvings;
        k->peak >>= halvings;
    }
}

void admission_applied(struct shard *s, struct replica *r)
{
    struct admission *a = r->jobs->admission;
    /* A refused batch is decided without being applied. */
    const uint64_t done =
        r->apply.state == APPLY_IDLE ? r->proposals.done : r->done_seq;
    struct ticket *t;

    if (!a)
        return;
    decay(a, s->now);
    while ((t = STAILQ_FIRST(&a->tickets)) && t->seq <= done) {
        STAILQ_REMOVE_HEAD(&a->tickets, next);
        if (!t->refused) {
            t->kind->peak = MAX_OF(t->kind->peak, t->kind->in_log);
            t->kind->applied += t->units;
            t->kind->spent_us += t->spent_us;
        }
        t->kind->in_log -= t->units;
        a->load_us -= t->estimate_us;
        wait_slot_charge(s, t->from, r->group, t->spent_us);
        if (a->dearest == t)
            a->dearest = NULL;
        free(t);
    }
    INVARIANT(t || !a->load_us);
}

void admission_logged(struct replica *r, const struct routed *q)
{
    const struct weight w = weight_of(q->operation);
    struct admission *a = r->jobs->admission;
    struct ticket *t;

    if (!w.units)
        return;
    if (!a) {
        a = r->jobs->admission = xcalloc(1, sizeof *a);
        STAILQ_INIT(&a->tickets);
    }
    t = xmalloc(sizeof *t);
    *t = (struct ticket){.from = q->from, .seq = r->proposals.open.seq,
                         .kind = kind_of(a, w), .units = w.units};
    t->estimate_us = estimate_of(t->kind, w.units);
    t->kind->in_log += w.units;
    a->load_us += t->estimate_us;
    STAILQ_INSERT_TAIL(&a->tickets, t, next);
}

/* Returns the ticket of the request `from` in the batches up to `seq`. */
static struct ticket *ticket_of(const struct admission *a, struct origin from,
                                uint64_t seq)
{
    for (struct ticket *t = a ? STAILQ_FIRST(&a->tickets) : NULL;
         t && t->seq <= seq; t = STAILQ_NEXT(t, next))
        if (t->from.conn == from.conn && t->from.id == from.id)
            return t;
    return NULL;
}

void admission_refused(struct replica *r, const struct origin *from)
{
    struct ticket *t = ticket_of(r->jobs->admission, *from, UINT64_MAX);

    if (t)
        t->refused = true;
}

/* Returns the ticket of the command at which an entry has paused, or NULL. */
static struct ticket *paused_ticket(struct replica *r)
{
    const struct batch *b = &r->proposals.flight[r->proposals.head];
    const unsigned at = applying_step(&r->apply)->entry.position;

    if (!r->proposals.count || b->index != r->apply.next || at >= b->n)
        return NULL;
    return ticket_of(r->jobs->admission, b->waiters[at].from, b->seq);
}

void admission_sample(const struct shard *s, struct replica *r)
{
    struct admission *a = r->jobs->admission;
    struct ticket *t;
    uint64_t us;

    if (!a)
        return;
    us = 1000 * (s->now.ms - MAX_OF(a->sampled_at.ms, r->apply.paused_at.ms));
    a->sampled_at = s->now;
    /* A step also works for others than its current command: it tries later
     * ones while that lacks records, and finally writes out all changes. */
    t = r->apply.next > r->apply.last || applying_step(&r->apply)->waits
            ? a->dearest
            : paused_ticket(r);
    if (!t)
        return;
    t->spent_us += us;
    if (t->spent_us > t->estimate_us) {
        a->load_us += t->spent_us - t->estimate_us;
        t->estimate_us = t->spent_us;
    }
    if (!a->dearest || t->spent_us > a->dearest->spent_us)
        a->dearest = t;
}

/* ---- the decision ---- */

bool admission_blocks(struct shard *s, const struct routed *q, bool behind)
{
    const enum op op = q->operation->op;
    struct replica *r =
        op == OP_CALL || op == OP_EXEC ? shard_find(s, q->group) : NULL;
    struct admission *a = r ? r->jobs->admission : NULL;
    const struct kind *k;
    struct weight w;

    if (!a || !r->raft || r->role != GROUP_LEADER || s->stopping ||
        PLANTED(ALL_WRITES_ADMITTED) || !(w = weight_of(q->operation)).units)
        return false;
    admission_applied(s, r);
    k = kind_of(a, w);
    if ((k->in_log < WINDOW_UNITS + WINDOW_GROWTH * k->peak ||
         PLANTED(FIRST_BURST_ADMITTED)) &&
        ((!behind && a->load_us < LOAD_MAX_US) ||
         estimate_of(k, w.units) * (k->in_log / w.units + 1) < SMALL_LOAD_US))
        return false;
    /* A copy of an executed write only fetches its cached reply. */
    return !q->session->sequence ||
           !sessions_recall(&r->machine.sessions, q->session).size;
}
