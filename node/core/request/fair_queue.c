/* fair_queue.c - see fair_queue.h. Kinds share by start-time fair queuing. */
#include "node/core/request/fair_queue.h"

#include <stdlib.h>
#include <xxhash.h>

#include "proto/call/eval.h"

enum {
    KINDS = 16, /* further ones share these */
    BUCKETS = 512,
    LARGE_BYTES = 64 << 10, /* all larger requests are of one kind */
    LEAST_US = 10,          /* most runs are too short to be measured */
    MOST_MS = 100,          /* longer runs take place beside the batches */
    COMMIT_US = 10000,
    SAMPLES_MAX = 512,
    SAMPLED_US = 2 * FAIR_QUEUE_BATCH_US,
    LONG_WAIT_MS = 50,
    KEPT_MS = 2000,
};

/* The requests of one sender. It waits with the kind of the first. */
struct fair_flow {
    LIST_ENTRY(fair_flow) bucket;
    TAILQ_ENTRY(fair_flow) round, newest;
    STAILQ_ENTRY(fair_flow) again;
    struct fair_items items;
    struct fair_item *next; /* while it is in `again` */
    struct fair_kind *kind;
    instant kept; /* until then it stays in line, even without items; or 0 */
    uint64_t conn, joined;
    uint64_t pass; /* the last one that reached it */
    uint32_t sender;
    bool is_new; /* it is in `newest` too */
};

struct fair_kind {
    TAILQ_HEAD(, fair_flow) round, newest;
    uint64_t id;
    uint64_t spent_us;          /* virtual time: the lowest goes next */
    uint64_t sample_us, samples; /* the cost of so many recent requests */
    unsigned items;
    bool newest_first; /* in its next batch */
    /* Of the current pass: */
    struct fair_flow *in_round, *in_newest;
    STAILQ_HEAD(, fair_flow) again; /* taken from, and they have more */
    uint64_t planned_us;
    bool newest_next;
};

struct fair_queue {
    struct fair_kind kinds[KINDS];
    unsigned n_kinds;
    uint64_t virtual_us, joins, pass, batch_us;
    struct fair_flow *promoted, *lead; /* of the next pass; of this one */
    bool was_led;
    LIST_HEAD(, fair_flow) buckets[BUCKETS];
};

struct fair_queue *fair_queue_new(void)
{
    return xcalloc(1, sizeof(struct fair_queue));
}

void fair_queue_free(struct fair_queue *q)
{
    for (unsigned i = 0; i < q->n_kinds; i++)
        for (struct fair_flow *f = TAILQ_FIRST(&q->kinds[i].round), *next; f;
             f = next) {
            next = TAILQ_NEXT(f, round);
            free(f);
        }
    free(q);
}

/* ---- kinds and flows ---- */

static uint64_t step_id(const struct operation *o)
{
    const struct call_kind *call =
        o->op == OP_CALL || o->op == OP_LOOK ? call_kind_of(o) : NULL;
    struct reader words;
    struct slice source;
    struct eval e;

    if (o->op != OP_EVAL || eval_decode(o, &e) != STATUS_OK ||
        e.kind != EVAL_SCRIPT)
        return call ? call->number : o->op;
    words = reader_of(e.words);
    source = eval_word(&words);
    return XXH3_64bits(source.data, source.size);
}

/* A MULTI is known by the set of its commands, however often each occurs. */
static uint64_t kind_id(const struct operation *o)
{
    struct operation step;
    struct eval e;
    uint64_t id = 0;

    if (o->value.size > LARGE_BYTES || eval_decode_multi(o, &e) != STATUS_OK)
        return 0;
    for (struct reader r = reader_of(e.steps); !operation_decode(&r, &step);)
        id |= UINT64_C(1) << step_id(&step) % 64;
    return id ? id : step_id(o);
}

/* A new kind inherits the debt of the idle one that it replaces. Otherwise a
 * stream of new kinds would always go first. */
static struct fair_kind *kind_of(struct fair_queue *q, uint64_t id)
{
    struct fair_kind *k = NULL;

    for (unsigned i = 0; i < q->n_kinds; i++) {
        if (q->kinds[i].id == id)
            return &q->kinds[i];
        if (!q->kinds[i].items && TAILQ_EMPTY(&q->kinds[i].round) &&
            (!k || q->kinds[i].spent_us < k->spent_us))
            k = &q->kinds[i];
    }
    if (q->n_kinds < KINDS)
        k = &q->kinds[q->n_kinds++];
    if (!k)
        return &q->kinds[id % KINDS];
    *k = (struct fair_kind){.id = id, .spent_us = k->spent_us};
    TAILQ_INIT(&k->round);
    TAILQ_INIT(&k->newest);
    return k;
}

static size_t bucket_of(uint64_t conn, uint32_t sender)
{
    return ((conn * 31 + sender) * UINT64_C(0x9e3779b97f4a7c15) >> 32) %
           BUCKETS;
}

static struct fair_flow *flow_of(const struct fair_queue *q, uint64_t conn,
                                 uint32_t sender)
{
    struct fair_flow *f = LIST_FIRST(&q->buckets[bucket_of(conn, sender)]);

    while (f && (f->conn != conn || f->sender != sender))
        f = LIST_NEXT(f, bucket);
    return f;
}

struct fair_item *fair_queue_find(const struct fair_queue *q, uint64_t conn,
                                  uint32_t sender)
{
    const struct fair_flow *f = flow_of(q, conn, sender);

    return f ? TAILQ_FIRST(&f->items) : NULL;
}

static void join(struct fair_queue *q, struct fair_flow *f, bool is_new)
{
    struct fair_kind *k = f->kind = TAILQ_FIRST(&f->items)->kind;

    f->joined = ++q->joins;
    f->is_new = is_new;
    f->pass = 0;
    TAILQ_INSERT_TAIL(&k->round, f, round);
    if (is_new)
        TAILQ_INSERT_HEAD(&k->newest, f, newest);
    if (!k->in_round)
        k->in_round = f;
}

/* Moves `f` to the end of the line, or frees it if it is empty. */
static void leave(struct fair_queue *q, struct fair_flow *f)
{
    struct fair_kind *k = f->kind;

    if (k->in_round == f)
        k->in_round = TAILQ_NEXT(f, round);
    if (k->in_newest == f)
        k->in_newest = TAILQ_NEXT(f, newest);
    TAILQ_REMOVE(&k->round, f, round);
    if (f->is_new)
        TAILQ_REMOVE(&k->newest, f, newest);
    if (!TAILQ_EMPTY(&f->items)) {
        join(q, f, false);
        return;
    }
    LIST_REMOVE(f, bucket);
    free(f);
}

void fair_queue_add(struct fair_queue *q, struct fair_item *x, uint64_t conn,
                    uint32_t sender, const struct operation *o)
{
    struct fair_flow *f = flow_of(q, conn, sender);

    if (!f) {
        f = xmalloc(sizeof *f);
        *f = (struct fair_flow){.conn = conn, .sender = sender};
        TAILQ_INIT(&f->items);
        LIST_INSERT_HEAD(&q->buckets[bucket_of(conn, sender)], f, bucket);
    }
    *x = (struct fair_item){.flow = f, .kind = kind_of(q, kind_id(o))};
    x->kind->items++;
    TAILQ_INSERT_TAIL(&f->items, x, link);
    if (!f->kind)
        join(q, f, true);
}

void fair_queue_remove(struct fair_queue *q, struct fair_item *x)
{
    struct fair_flow *f = x->flow;
    const bool is_first = x == TAILQ_FIRST(&f->items);

    x->kind->items--;
    TAILQ_REMOVE(&f->items, x, link);
    if (q->promoted == f && TAILQ_EMPTY(&f->items))
        q->promoted = NULL;
    if (is_first && !f->kept.ms)
        leave(q, f);
}

void fair_queue_keep_place(struct fair_item *x, instant now)
{
    x->flow->kept = instant_add(now, MS(KEPT_MS));
}

void fair_queue_expire(struct fair_queue *q, instant now)
{
    for (unsigned i = 0; i < q->n_kinds; i++)
        for (struct fair_flow *f = TAILQ_FIRST(&q->kinds[i].round), *next; f;
             f = next) {
            next = TAILQ_NEXT(f, round);
            if (TAILQ_EMPTY(&f->items) && instant_reached(now, f->kept))
                leave(q, f);
        }
}

/* ---- passes ---- */

void fair_queue_rewind(struct fair_queue *q)
{
    q->pass++;
    q->batch_us = 0;
    q->lead = NULL;
    for (struct fair_kind *k = q->kinds; k < q->kinds + q->n_kinds; k++) {
        k->planned_us = k->spent_us = MAX_OF(k->spent_us, q->virtual_us);
        k->in_round = TAILQ_FIRST(&k->round);
        k->in_newest = NULL;
        k->newest_next = k->newest_first;
        STAILQ_INIT(&k->again);
    }
}

void fair_queue_begin(struct fair_queue *q, duration waited)
{
    fair_queue_rewind(q);
    q->lead = q->promoted;
    q->was_led = q->lead;
    q->promoted = NULL;
    for (unsigned i = 0; waited.ms >= LONG_WAIT_MS && i < q->n_kinds; i++)
        q->kinds[i].in_newest = TAILQ_FIRST(&q->kinds[i].newest);
}

static bool is_passed(const struct fair_queue *q, const struct fair_flow *f)
{
    return f && (f->pass == q->pass || TAILQ_EMPTY(&f->items));
}

/* Returns the kind's next flow, or NULL. */
static struct fair_flow *peek(const struct fair_queue *q, struct fair_kind *k)
{
    while (is_passed(q, k->in_round))
        k->in_round = TAILQ_NEXT(k->in_round, round);
    while (is_passed(q, k->in_newest))
        k->in_newest = TAILQ_NEXT(k->in_newest, newest);
    if (k->in_newest && k->newest_next)
        return k->in_newest;
    return k->in_round ? k->in_round : STAILQ_FIRST(&k->again);
}

struct fair_item *fair_queue_next(struct fair_queue *q)
{
    struct fair_flow *f = q->lead;
    struct fair_kind *best = NULL;

    for (unsigned i = 0; !q->lead && i < q->n_kinds; i++) {
        struct fair_kind *k = &q->kinds[i];
        struct fair_flow *other = peek(q, k);
        if (other &&
            (!f || (k->planned_us == best->planned_us
                        ? other->joined < f->joined
                        : k->planned_us < best->planned_us))) {
            best = k;
            f = other;
        }
    }
    q->lead = NULL;
    if (!f)
        return NULL;
    if (best && f->pass == q->pass) {
        STAILQ_REMOVE_HEAD(&best->again, again);
        return f->next;
    }
    f->pass = q->pass;
    return TAILQ_FIRST(&f->items);
}

bool fair_queue_take(struct fair_queue *q, struct fair_item *x)
{
    struct fair_kind *k = x->kind;
    struct fair_flow *f = x->flow;
    const uint64_t us = k->samples ? k->sample_us / k->samples : LEAST_US;

    k->newest_next = !k->newest_next;
    if (k->planned_us == k->spent_us)
        k->newest_first = k->newest_next;
    q->virtual_us = MAX_OF(q->virtual_us, k->spent_us);
    k->planned_us += us;
    if ((f->next = TAILQ_NEXT(x, link)))
        STAILQ_INSERT_TAIL(&f->next->kind->again, f, again);
    return (q->batch_us += us) >= FAIR_QUEUE_BATCH_US;
}

bool fair_queue_is_ahead(const struct fair_item *a, const struct fair_item *b)
{
    return a->flow->joined < b->flow->joined;
}

void fair_queue_promote(struct fair_queue *q, const struct fair_item *x)
{
    if (!q->was_led && (!q->promoted || x->flow->joined < q->promoted->joined))
        q->promoted = x->flow;
}

void fair_queue_charge(struct fair_item *x, uint64_t ms, unsigned done)
{
    struct fair_kind *k = x->kind;
    const uint64_t us = MIN_OF(ms, (uint64_t)MOST_MS) * 1000 + LEAST_US;

    if (k->samples > 1 &&
        (k->samples >= SAMPLES_MAX || k->sample_us > SAMPLED_US)) {
        k->sample_us = k->sample_us / k->samples * (k->samples / 2);
        k->samples /= 2;
    }
    k->spent_us += MAX_OF(us, (uint64_t)COMMIT_US / (done ? done : 1));
    k->sample_us += us;
    k->samples += !x->has_run;
    x->has_run = true;
    x->flow->kept = (instant){0};
}
