/* read_queue.c - see read_queue.h. */
#include "node/core/request/read_queue.h"

#include <stdlib.h>

#include "node/core/request/readpath.h"
#include "node/core/request/replies.h"
#include "node/core/shard_state.h"
#include "node/core/txn/progress.h"
#include "proto/base/planted.h"
#include "proto/call/calls.h"
#include "proto/op/scan.h"

enum {
    /* The first kinds are scans. Commands share the last ones by number. */
    KIND_GET = 4,
    KINDS = 64,
    SHORT_PAGE_KEYS = 256,
    BUCKETS = 2048,
    QUANTUM_US = 500,   /* a connection's time in each round */
    CHEAP_US = 100,     /* a read that takes longer is expensive */
    SLOW_ROUND_MS = 10,
    GETS_AT_ONCE = 16,  /* so that the shell can prefetch for them */
};

/* The waiting reads, or the waiting scans, of one connection. */
struct flow {
    LIST_ENTRY(flow) bucket;
    TAILQ_ENTRY(flow) round, newest;
    uint64_t conn;
    uint32_t sender, hash;
    struct read_list reads;
    unsigned kind;     /* that of its first read */
    instant since;     /* when it joined the end of the round */
    int64_t credit_us;
    bool is_newest;    /* it is in both lists of its kind */
    bool is_cheap;     /* its last read was */
};

struct kind {
    TAILQ_HEAD(, flow) round, newest;
    uint64_t spent_us; /* virtual time: the lowest goes next */
    int64_t lead_us;   /* what `newest` has had more than `round` */
    unsigned pages;    /* being read */
};

struct read_queue {
    uint64_t turn_us;       /* spent in this iteration */
    uint64_t active, full;  /* bits of kinds with flows; with too many pages */
    uint64_t virtual_us;    /* `spent_us` of the kind that was chosen last */
    struct read_list cancelled;
    struct queue_waits waits;
    instant counted, began; /* of `waited_ms`; of the present backlog */
    /* The reads that were resumed last. */
    struct flow *current;
    bool as_newest;
    unsigned resumed;
    unsigned passes;        /* those that have yet to pass the queue */
    uint64_t before_us;     /* `turn_us` before them */
    struct kind kinds[KINDS];
    LIST_HEAD(, flow) buckets[BUCKETS];
    uint32_t expensive[BUCKETS]; /* hashes of flows whose last read was */
};

struct read_queue *read_queue_new(void)
{
    struct read_queue *q = xcalloc(1, sizeof *q);

    read_list_init(&q->cancelled);
    for (unsigned i = 0; i < KINDS; i++) {
        TAILQ_INIT(&q->kinds[i].round);
        TAILQ_INIT(&q->kinds[i].newest);
    }
    return q;
}

void read_queue_free(struct read_queue *q)
{
    for (unsigned i = 0; i < KINDS; i++)
        for (struct flow *f = TAILQ_FIRST(&q->kinds[i].round), *next; f;
             f = next) {
            next = TAILQ_NEXT(f, round);
            free(f);
        }
    free(q);
}

/* ---- kinds and flows ---- */

static uint64_t bit(unsigned kind)
{
    return UINT64_C(1) << kind;
}

static unsigned kind_of(const struct read *x)
{
    struct operation o;
    struct scan scan;

    if (x->op == OP_GET)
        return KIND_GET;
    if (x->op == OP_LOOK) {
        o = read_operation(x);
        return KIND_GET + 1 + call_kind_of(&o)->number % (KINDS - KIND_GET - 1);
    }
    if (scan_decode(slice_of(x->key, x->key_size), &scan) != STATUS_OK)
        return 0;
    if (scan.flags & SCAN_COUNT_ONLY)
        return 1;
    if (scan.keys_max && scan.keys_max < SHORT_PAGE_KEYS)
        return 0;
    return scan.flags & SCAN_KEYS_ONLY ? 2 : 3;
}

/* The highest bit tells a connection's scans from its other reads. */
static uint32_t hash_of(uint64_t conn, uint32_t sender, bool scans)
{
    const uint64_t odd = UINT64_C(0x9e3779b97f4a7c15);

    return (uint32_t)((conn * odd + sender) * odd >> 33) |
           (uint32_t)scans << 31;
}

static struct flow *find(const struct read_queue *q, uint64_t conn,
                         uint32_t sender, uint32_t hash)
{
    struct flow *f = LIST_FIRST(&q->buckets[hash % BUCKETS]);

    while (f && (f->hash != hash || f->conn != conn || f->sender != sender))
        f = LIST_NEXT(f, bucket);
    return f;
}

static void join(struct shard *s, struct flow *f, unsigned kind)
{
    struct read_queue *q = s->read_queue;
    struct kind *k = &q->kinds[kind];

    f->kind = kind;
    f->since = s->now;
    f->is_newest =
        f->credit_us > 0 && q->expensive[f->hash % BUCKETS] != f->hash;
    k->spent_us = MAX_OF(k->spent_us, q->virtual_us);
    q->active |= bit(kind);
    TAILQ_INSERT_TAIL(&k->round, f, round);
    if (f->is_newest)
        TAILQ_INSERT_HEAD(&k->newest, f, newest);
}

static void leave(struct read_queue *q, struct flow *f)
{
    struct kind *k = &q->kinds[f->kind];

    TAILQ_REMOVE(&k->round, f, round);
    if (f->is_newest)
        TAILQ_REMOVE(&k->newest, f, newest);
    if (TAILQ_EMPTY(&k->round))
        q->active &= ~bit(f->kind);
}

static void flow_free(struct read_queue *q, struct flow *f)
{
    leave(q, f);
    LIST_REMOVE(f, bucket);
    free(f);
}

/* ---- arriving ---- */

void read_queue_turn(struct shard *s)
{
    struct read_queue *q = s->read_queue;

    q->waits.waited_ms +=
        q->waits.waiting * instant_since(s->now, q->counted).ms;
    q->counted = s->now;
}

static void add(struct shard *s, struct read *x)
{
    struct read_queue *q = s->read_queue;
    const uint32_t sender = origin_sender(x->from);
    const uint32_t hash = hash_of(x->from.conn, sender, x->op == OP_SCAN);
    struct flow *f = find(q, x->from.conn, sender, hash);

    if (!f) {
        f = xmalloc(sizeof *f);
        *f = (struct flow){.conn = x->from.conn, .sender = sender, .hash = hash,
                           .credit_us = QUANTUM_US};
        read_list_init(&f->reads);
        LIST_INSERT_HEAD(&q->buckets[hash % BUCKETS], f, bucket);
        join(s, f, kind_of(x));
    }
    x->queued = s->now;
    read_list_add(&f->reads, x);
    read_queue_turn(s);
    if (!q->began.ms)
        q->began = s->now;
    q->waits.waiting++;
    q->waits.requests++;
}

static bool has_time(const struct read_queue *q)
{
    return q->turn_us < READ_QUEUE_TURN_US || PLANTED(READS_AT_ONCE);
}

static bool may_run(struct read_queue *q)
{
    if (!q->passes)
        return has_time(q) && !(q->active & ~q->full);
    q->passes--;
    return true;
}

bool read_queue_defers(struct shard *s, const struct effect *e)
{
    struct read *x = (struct read *)(uintptr_t)e->read.token;

    if (x->op == OP_LOCK || x->from.conn & ORIGIN_SELF ||
        may_run(s->read_queue))
        return false;
    add(s, x);
    return true;
}

bool read_queue_defers_scan(struct shard *s, struct read *x)
{
    struct read_queue *q = s->read_queue;
    const unsigned kind = kind_of(x);

    if (!may_run(q) || q->full & bit(kind)) {
        add(s, x);
        return true;
    }
    if (++q->kinds[kind].pages == READ_QUEUE_PAGES_MAX)
        q->full |= bit(kind);
    return false;
}

void read_queue_scanned(struct shard *s, const struct read *x)
{
    const unsigned kind = kind_of(x);

    s->read_queue->kinds[kind].pages--;
    s->read_queue->full &= ~bit(kind);
}

void read_queue_charge(struct shard *s, uint64_t us)
{
    s->read_queue->turn_us += us;
}

bool read_queue_may_release(const struct shard *s)
{
    return s->read_queue->turn_us < READ_QUEUE_TURN_US / 2;
}

void read_queue_forget(struct shard *s, uint64_t conn)
{
    struct read_queue *q = s->read_queue;

    for (unsigned scans = 0; scans < 2; scans++) {
        struct flow *f = find(q, conn, 0, hash_of(conn, 0, scans));
        if (f)
            read_list_move(&q->cancelled, &f->reads);
        if (f && f != q->current)
            flow_free(q, f);
    }
}

/* ---- resuming ---- */

/* Charges the reads that were resumed last to their flow and their kind. */
static void settle(struct shard *s)
{
    struct read_queue *q = s->read_queue;
    struct flow *f = q->current;
    struct kind *k = &q->kinds[f->kind];
    const int64_t us = (int64_t)MAX_OF(q->turn_us - q->before_us, q->resumed);
    uint32_t *expensive = &q->expensive[f->hash % BUCKETS];
    unsigned next;

    q->current = NULL;
    q->passes = 0;
    k->spent_us += (uint64_t)us;
    k->lead_us = MAX_OF(k->lead_us + (q->as_newest ? us : -us),
                        (int64_t)-READ_QUEUE_TURN_US);
    f->credit_us -= us;
    f->is_cheap = us <= (int64_t)q->resumed * CHEAP_US;
    if (!f->is_cheap)
        *expensive = f->hash;
    else if (*expensive == f->hash)
        *expensive = 0;
    if (!f->reads.n) {
        flow_free(q, f);
        return;
    }
    next = kind_of(f->reads.head);
    if (next != f->kind || f->credit_us <= 0) {
        leave(q, f);
        join(s, f, next);
    }
}

static struct flow *choose(struct shard *s)
{
    struct read_queue *q = s->read_queue;
    struct kind *k = NULL;
    struct flow *f;

    for (uint64_t left = q->active & ~q->full; left; left &= left - 1) {
        struct kind *other = &q->kinds[__builtin_ctzll(left)];
        other->spent_us = MAX_OF(other->spent_us, q->virtual_us);
        if (!k || other->spent_us < k->spent_us)
            k = other;
    }
    if (!k)
        return NULL;
    q->virtual_us = k->spent_us;
    f = TAILQ_FIRST(&k->round);
    q->as_newest = k->lead_us <= 0 && !TAILQ_EMPTY(&k->newest) &&
                   instant_since(s->now, f->since).ms >= SLOW_ROUND_MS;
    if (q->as_newest)
        return TAILQ_FIRST(&k->newest);
    while (f->credit_us <= 0 && (f->credit_us += QUANTUM_US) <= 0) {
        TAILQ_REMOVE(&k->round, f, round);
        TAILQ_INSERT_TAIL(&k->round, f, round);
        f = TAILQ_FIRST(&k->round);
    }
    return f;
}

static void resume_flow(struct shard *s, struct flow *f, struct effects *fx)
{
    struct read_queue *q = s->read_queue;

    q->current = f;
    q->before_us = q->turn_us;
    q->resumed = 0;
    do {
        q->resumed++;
        q->waits.waiting--;
        q->passes++;
        if (!readpath_resume(s, read_list_pop(&f->reads), fx))
            q->passes--;
    } while (f->kind == KIND_GET && f->is_cheap && q->resumed < GETS_AT_ONCE &&
             f->reads.n && f->reads.head->op == OP_GET);
    progress_report_entry(s, q->began);
}

bool read_queue_resume(struct shard *s, struct effects *fx)
{
    struct read_queue *q = s->read_queue;
    struct answering a = {s, NULL, fx};
    struct flow *f;

    if (!q->current && q->cancelled.n) {
        q->waits.waiting--;
        replies_on_read_ended(&a, read_list_pop(&q->cancelled),
                              STATUS_CANCELLED);
        return true;
    }
    if (q->current)
        settle(s);
    else /* reads that never wait must not starve the others */
        q->turn_us = MIN_OF(q->turn_us, (uint64_t)READ_QUEUE_TURN_US / 2);
    if (has_time(q) && (f = choose(s))) {
        resume_flow(s, f, fx);
        return true;
    }
    if (!q->waits.waiting)
        q->began = (instant){0};
    q->turn_us = 0;
    return false;
}

instant read_queue_wake_at(const struct shard *s)
{
    const struct read_queue *q = s->read_queue;

    return q->active & ~q->full || q->cancelled.n ? s->now : INSTANT_NEVER;
}

struct queue_waits read_queue_waits(const struct shard *s)
{
    const struct read_queue *q = s->read_queue;
    struct queue_waits w = q->waits;
    const struct flow *f;

    for (uint64_t left = q->active; left; left &= left - 1)
        TAILQ_FOREACH(f, &q->kinds[__builtin_ctzll(left)].round, round)
            if (f->reads.n)
                vitals_note_wait(s, &w, f->conn, f->reads.head->queued);
    return w;
}

unsigned read_queue_recount(const struct shard *s)
{
    const struct read_queue *q = s->read_queue;
    unsigned n = q->cancelled.n;
    const struct flow *f;

    for (uint64_t left = q->active; left; left &= left - 1)
        TAILQ_FOREACH(f, &q->kinds[__builtin_ctzll(left)].round, round)
            n += f->reads.n;
    return n;
}
