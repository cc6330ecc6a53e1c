/* read_queue.c - see read_queue.h. */
#include "node/core/request/read/read_queue.h"

#include <stdlib.h>

#include "node/core/request/forward/forwarding.h"
#include "node/core/request/read/readpath.h"
#include "node/core/request/replies.h"
#include "node/core/request/script/script_queue.h"
#include "node/core/shard_state.h"
#include "node/core/txn/progress.h"
#include "proto/base/planted.h"
#include "proto/call/calls.h"
#include "proto/call/pieces.h"
#include "proto/op/scan.h"

enum {
    /* The first kinds are scans. Commands share the last ones by number. */
    KIND_GET = 4,
    /* Jobs have these instead of scans. */
    KIND_SCRIPT = 0,
    KIND_PIECE = 1, /* of a long reply that has begun */
    KINDS = 64,
    SHORT_PAGE_KEYS = 256,
    BUCKETS = 2048,
    QUANTUM_US = 500,   /* a connection's time in each round */
    CHEAP_US = 100,     /* a read that takes longer is expensive */
    SLOW_ROUND_MS = 10,
    DEEP_READS = 16,    /* a flow of so many would bury the newest ones */
    GETS_AT_ONCE = 16,  /* so that the shell can prefetch for them */
    STARTED_US = 16000, /* a kind's started jobs should cost about so much */
    LATE_MS = 1000,     /* a job that takes longer may wait for a hung disk */
    STUCK_MS = 10000,   /* without a finished job, there is no progress */
    PINNED_SHARE = 8,   /* views may pin 1/8 of the node's memory */
};

/* The waiting reads, scans, or jobs of one kind, of one connection. */
struct flow {
    LIST_ENTRY(flow) bucket;
    TAILQ_ENTRY(flow) round, newest;
    uint64_t conn;
    uint32_t sender, hash;
    struct read_list reads;
    TAILQ_HEAD(, read_job) jobs;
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
    unsigned pages;    /* being read; or started jobs */
    uint64_t usual_us; /* a moving average of its jobs' cost, or 0 */
};

struct read_queue {
    uint64_t turn_us;       /* spent in this iteration */
    uint64_t active, full;  /* bits of kinds with flows; with too many pages */
    uint64_t virtual_us;    /* `spent_us` of the kind that was chosen last */
    struct read_list cancelled;
    struct queue_waits waits;
    bool views_are_scarce;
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
    /* When a read last resumed or a job ended; in `jobs`, when one started. */
    instant advanced;
    struct read_queue *jobs; /* the second queue, which alone uses this: */
    TAILQ_HEAD(, read_job) started;
};

static struct read_queue *queue_new(struct read_queue *jobs)
{
    struct read_queue *q = xcalloc(1, sizeof *q);

    q->jobs = jobs;
    TAILQ_INIT(&q->started);
    read_list_init(&q->cancelled);
    for (unsigned i = 0; i < KINDS; i++) {
        TAILQ_INIT(&q->kinds[i].round);
        TAILQ_INIT(&q->kinds[i].newest);
    }
    return q;
}

struct read_queue *read_queue_new(void)
{
    return queue_new(queue_new(NULL));
}

static void queue_free(struct read_queue *q)
{
    for (unsigned i = 0; i < KINDS; i++)
        for (struct flow *f = TAILQ_FIRST(&q->kinds[i].round), *next; f;
             f = next) {
            next = TAILQ_NEXT(f, round);
            free(f);
        }
    free(q);
}

void read_queue_free(struct read_queue *q)
{
    queue_free(q->jobs);
    queue_free(q);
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

    return (uint32_t)((conn * odd + sender) * odd >> 33) | (uint32_t)scans
                                                               << 31;
}

static struct flow *find(const struct read_queue *q, uint64_t conn,
                         uint32_t sender, uint32_t hash)
{
    struct flow *f = LIST_FIRST(&q->buckets[hash % BUCKETS]);

    while (f && (f->hash != hash || f->conn != conn || f->sender != sender))
        f = LIST_NEXT(f, bucket);
    return f;
}

static void join(const struct shard *s, struct read_queue *q, struct flow *f,
                 unsigned kind)
{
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

static struct flow *flow_new(const struct shard *s, struct read_queue *q,
                             struct origin from, uint32_t hash, unsigned kind)
{
    struct flow *f = xmalloc(sizeof *f);

    *f = (struct flow){.conn = from.conn,
                       .sender = origin_sender(from),
                       .hash = hash,
                       .credit_us = QUANTUM_US};
    read_list_init(&f->reads);
    TAILQ_INIT(&f->jobs);
    LIST_INSERT_HEAD(&q->buckets[hash % BUCKETS], f, bucket);
    join(s, q, f, kind);
    return f;
}

static void note_cost(struct read_queue *q, uint32_t hash, bool is_cheap)
{
    if (!is_cheap)
        q->expensive[hash % BUCKETS] = hash;
    else if (q->expensive[hash % BUCKETS] == hash)
        q->expensive[hash % BUCKETS] = 0;
}

static struct flow *next_flow(const struct shard *s, struct read_queue *q,
                              struct kind *k)
{
    struct flow *f = TAILQ_FIRST(&k->round);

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

/* ---- arriving ---- */

void read_queue_turn(struct shard *s)
{
    struct read_queue *q = s->read_queue;
    const struct read_job *oldest = TAILQ_FIRST(&q->jobs->started);

    q->waits.waited_ms +=
        q->waits.waiting * instant_since(s->now, q->counted).ms;
    q->counted = s->now;
    if (oldest && instant_since(s->now, q->jobs->advanced).ms < STUCK_MS)
        progress_report_entry(s, q->jobs->active ? q->began : oldest->queued);
}

bool read_queue_advances(const struct shard *s)
{
    const struct read_queue *q = s->read_queue;
    const struct read_job *oldest = TAILQ_FIRST(&q->jobs->started);

    return instant_since(s->now, q->advanced).ms < PROGRESS_EVERY_MS &&
           (!oldest || instant_since(s->now, oldest->queued).ms < LATE_MS);
}

static void count_arrival(struct shard *s)
{
    struct read_queue *q = s->read_queue;

    if (!q->began.ms)
        q->began = s->now;
    read_queue_turn(s);
    q->waits.waiting++;
    q->waits.requests++;
}

static void add(struct shard *s, struct read *x)
{
    struct read_queue *q = s->read_queue;
    const uint32_t sender = origin_sender(x->from);
    const uint32_t hash = hash_of(x->from.conn, sender, x->op == OP_SCAN);
    struct flow *f = find(q, x->from.conn, sender, hash);

    if (!f)
        f = flow_new(s, q, x->from, hash, kind_of(x));
    x->queued = s->now;
    read_list_add(&f->reads, x);
    if (f->is_newest && f->reads.n >= DEEP_READS) {
        TAILQ_REMOVE(&q->kinds[f->kind].newest, f, newest);
        f->is_newest = false;
    }
    count_arrival(s);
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

void read_queue_note_views(struct shard *s, uint64_t pinned_bytes,
                           uint64_t node_bytes)
{
    s->read_queue->views_are_scarce = pinned_bytes > node_bytes / PINNED_SHARE;
}

bool read_queue_views_are_scarce(const struct shard *s)
{
    return s->read_queue->views_are_scarce;
}

/* ---- jobs ---- */

static uint32_t job_hash(const struct read_job *j)
{
    return hash_of(j->from.conn, origin_sender(j->from), false) + j->kind;
}

static struct flow *flow_of(const struct read_queue *q,
                            const struct read_job *j)
{
    return find(q, j->from.conn, origin_sender(j->from), job_hash(j));
}

static bool has_worker(const struct kind *k)
{
    return k->pages < READ_QUEUE_JOBS_MIN ||
           (k->usual_us && k->pages * k->usual_us < STARTED_US &&
            k->pages < READ_QUEUE_JOBS_MAX);
}

static void start_job(struct shard *s, struct read_job *j)
{
    struct read_queue *q = s->read_queue->jobs;

    j->state = JOB_STARTED;
    TAILQ_INSERT_TAIL(&q->started, j, link);
    q->kinds[j->kind].pages++;
    q->advanced = j->queued = s->now;
    j->start(s, j);
}

/* Takes `j` out of `f`, which goes to the end of its round or is freed. */
static void dequeue(struct shard *s, struct flow *f, struct read_job *j)
{
    struct read_queue *q = s->read_queue->jobs;

    s->read_queue->waits.waiting--;
    j->state = JOB_IDLE;
    TAILQ_REMOVE(&f->jobs, j, link);
    if (TAILQ_EMPTY(&f->jobs)) {
        flow_free(q, f);
        return;
    }
    f->credit_us = 0;
    leave(q, f);
    join(s, q, f, f->kind);
}

void read_queue_submit(struct shard *s, struct read_job *j,
                       const struct read *x)
{
    struct read_queue *q = s->read_queue->jobs;
    const struct operation o = x ? read_operation(x) : (struct operation){0};
    struct flow *f;

    if (o.op == OP_LOCK || j->from.conn & ORIGIN_SELF) {
        j->start(s, j);
        return;
    }
    j->kind = !x                           ? KIND_SCRIPT
              : pieces_is_continuation(&o) ? KIND_PIECE
                                           : kind_of(x);
    if (has_worker(&q->kinds[j->kind])) {
        start_job(s, j);
        return;
    }
    if (!(f = flow_of(q, j)))
        f = flow_new(s, q, j->from, job_hash(j), j->kind);
    j->state = JOB_WAITING;
    j->queued = s->now;
    j->useless = x && x->expires ? x->deadline : INSTANT_NEVER;
    TAILQ_INSERT_TAIL(&f->jobs, j, link);
    count_arrival(s);
}

void read_queue_finish(struct shard *s, struct read_job *j, uint64_t us)
{
    struct read_queue *q = s->read_queue->jobs;
    struct kind *k = &q->kinds[j->kind];

    if (j->state == JOB_WAITING)
        dequeue(s, flow_of(q, j), j);
    if (j->state == JOB_IDLE)
        return;
    j->state = JOB_IDLE;
    TAILQ_REMOVE(&q->started, j, link);
    k->pages--;
    if (us && !j->cancelled) {
        s->read_queue->advanced = s->now;
        k->usual_us = k->usual_us ? (7 * k->usual_us + us) / 8 : us;
        note_cost(q, job_hash(j), us <= k->usual_us / 2);
    }
    while (!TAILQ_EMPTY(&k->round) && has_worker(k)) {
        struct flow *f = next_flow(s, q, k);
        struct read_job *next = TAILQ_FIRST(&f->jobs);
        k->lead_us = q->as_newest;
        next->cancelled =
            !next->writes && (readpath_has_lost_link(s, next->from) ||
                              instant_reached(s->now, next->useless));
        dequeue(s, f, next);
        start_job(s, next);
    }
}

/* ---- clients that have left ---- */

static void cancel_jobs(struct shard *s, uint64_t conn, uint32_t sender)
{
    struct read_queue *q = s->read_queue->jobs;
    const uint32_t hash = hash_of(conn, sender, false);
    struct read_job *j, *next;

    TAILQ_FOREACH(j, &q->started, link)
        if (j->from.conn == conn && origin_sender(j->from) == sender)
            j->cancelled = !j->writes;
    for (uint64_t left = q->active; left; left &= left - 1) {
        struct flow *f =
            find(q, conn, sender, hash + (uint32_t)__builtin_ctzll(left));
        for (j = f ? TAILQ_FIRST(&f->jobs) : NULL; j; j = next) {
            next = TAILQ_NEXT(j, link);
            if (j->writes)
                continue;
            dequeue(s, f, j);
            j->cancelled = true;
            j->start(s, j);
        }
    }
}

enum status read_queue_cancel_status(struct origin from)
{
    return from.conn & ORIGIN_PEER ? STATUS_BUSY : STATUS_CANCELLED;
}

void read_queue_forget(struct shard *s, uint64_t conn, uint32_t sender)
{
    struct read_queue *q = s->read_queue;

    cancel_jobs(s, conn, sender);
    script_queue_forget(s, conn, sender);
    forwarding_forget(s, conn, sender);
    for (unsigned scans = 0; scans < 2; scans++) {
        struct flow *f = find(q, conn, sender, hash_of(conn, sender, scans));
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
    unsigned next;

    q->current = NULL;
    q->passes = 0;
    k->spent_us += (uint64_t)us;
    k->lead_us = MAX_OF(k->lead_us + (q->as_newest ? us : -us),
                        (int64_t)-READ_QUEUE_TURN_US);
    f->credit_us -= us;
    f->is_cheap = us <= (int64_t)q->resumed * CHEAP_US;
    note_cost(q, f->hash, f->is_cheap);
    if (!f->reads.n) {
        flow_free(q, f);
        return;
    }
    next = kind_of(f->reads.head);
    if (next != f->kind || f->credit_us <= 0) {
        leave(q, f);
        join(s, q, f, next);
    }
}

static struct flow *choose(struct shard *s)
{
    struct read_queue *q = s->read_queue;
    struct kind *k = NULL;

    for (uint64_t left = q->active & ~q->full; left; left &= left - 1) {
        struct kind *other = &q->kinds[__builtin_ctzll(left)];
        other->spent_us = MAX_OF(other->spent_us, q->virtual_us);
        if (!k || other->spent_us < k->spent_us)
            k = other;
    }
    if (!k)
        return NULL;
    q->virtual_us = k->spent_us;
    return next_flow(s, q, k);
}

static void resume_flow(struct shard *s, struct flow *f, struct effects *fx)
{
    struct read_queue *q = s->read_queue;

    q->current = f;
    q->before_us = q->turn_us;
    q->resumed = 0;
    q->advanced = s->now;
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
        struct read *x = read_list_pop(&q->cancelled);
        q->waits.waiting--;
        replies_on_read_ended(&a, x, read_queue_cancel_status(x->from));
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
    q = q->jobs;
    for (uint64_t left = q->active; left; left &= left - 1)
        TAILQ_FOREACH(f, &q->kinds[__builtin_ctzll(left)].round, round)
            vitals_note_wait(s, &w, f->conn, TAILQ_FIRST(&f->jobs)->queued);
    return w;
}

unsigned read_queue_recount(const struct shard *s)
{
    const struct read_queue *q = s->read_queue;
    unsigned n = q->cancelled.n;
    const struct read_job *j;
    const struct flow *f;

    for (uint64_t left = q->jobs->active; left; left &= left - 1)
        TAILQ_FOREACH(f, &q->jobs->kinds[__builtin_ctzll(left)].round, round)
            TAILQ_FOREACH(j, &f->jobs, link)
                n++;
    for (uint64_t left = q->active; left; left &= left - 1)
        TAILQ_FOREACH(f, &q->kinds[__builtin_ctzll(left)].round, round)
            n += f->reads.n;
    return n;
}
