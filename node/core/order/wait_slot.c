/* wait_slot.c - see wait_slot.h. */
#include "node/core/order/wait_slot.h"

#include <stdlib.h>

#include "node/core/jobs/eviction/evictor.h"
#include "node/core/jobs/fitness/slowdown.h"
#include "node/core/move/mover.h"
#include "node/core/order/admission.h"
#include "node/core/order/deferred.h"
#include "node/core/order/recount.h"
#include "node/core/request/forward/forwarding.h"
#include "node/core/request/replies.h"
#include "node/core/shard_state.h"
#include "node/core/txn/participant.h"
#include "node/core/txn/progress.h"
#include "proto/base/hash_table.h"
#include "proto/base/invariant.h"
#include "proto/base/planted.h"

enum {
    WAITING_MAX = 16384,
    WAITING_BYTES_MAX = 4 << 20,
    /* Longest wait of a request; longer than mover.c keeps a slot frozen. */
    WAITING_MS = 1000,
    HOPS_MAX = 4,       /* slot handovers followed; usually 1 or 2 */
    REVIEW_MS = 100,    /* how often the lines are searched for timeouts */
    REMEMBER_MS = 10000, /* an idle connection keeps its account this long */
    ABANDONED_KEPT = 4,
    ABANDONED_MS = 2000,
};

/* The outcome for a connection's latest request in one pass over the queue. If
 * that request waits or is refused, so do the connection's later ones. */
enum lane_state { LANE_FREE, LANE_WAITS, LANE_IN_LINE, LANE_REFUSED };

/* A connection that has waiting requests, or an account. Order is kept per
 * connection, because a transaction is routed by only one of its keys. */
struct lane {
    struct hash_table_item item; /* must be first */
    struct origin from;
    unsigned n;
    enum lane_state state; /* valid during wait_slot_turn() */
    /* While its first request waits for admission, all of them are here. */
    struct deferred_queue queue;
    bool is_abandoned, yields; /* until `queue` is empty */
    struct lane *left, *right; /* in its line's heap */
    /* Its account in the line of `group`, or zeros. */
    struct lane *next_account;
    uint32_t group;
    uint64_t start, finish; /* virtual times of its latest write */
    uint64_t arrival;       /* breaks ties; 0 once that write is admitted */
    uint64_t cost_us;       /* of its last applied write; 0: unknown */
    instant used;
};

/* The connections that wait for one group's log, in weighted fair queuing
 * (Demers, Keshav and Shenker, 1989). */
struct line {
    struct line *next;
    uint32_t group;
    unsigned n;
    struct lane *first; /* a skew heap by `finish` */
    /* Virtual time in microseconds. It is the latest `start` that was served,
     * and also advances while the longest waiting write is passed. */
    uint64_t time;
    uint64_t oldest_finish; /* of that write, at the last review */
};

struct held {
    struct deferred_request request; /* must be first */
    struct lane *lane;
    bool pipelined; /* earlier requests of its connection were waiting */
    bool has_turn;  /* it has been first in its line */
    bool follows;   /* see wait_slot_follow() */
    instant arrived;
    instant since;  /* in its line */
};

struct wait_slot {
    struct deferred_queue queue, spent;
    struct deferred_request *last_follower; /* they are at the queue's head */
    struct hash_table lanes;
    instant next, next_review;
    struct line *lines;
    struct lane *accounts;
    uint64_t arrivals;
    size_t bytes_in_line;
    struct queue_waits counts;
};

static uint64_t hash_of(struct origin from)
{
    return (from.conn * 31 + origin_sender(from)) * 0x9e3779b97f4a7c15u >> 32;
}

static struct lane *lane_find(const struct wait_slot *w, struct origin from)
{
    for (struct hash_table_item *i = hash_table_first(&w->lanes, hash_of(from));
         i; i = hash_table_next(i)) {
        struct lane *l = (struct lane *)i;
        if (l->from.conn == from.conn &&
            origin_sender(l->from) == origin_sender(from))
            return l;
    }
    return NULL;
}

static struct lane *lane_join(struct wait_slot *w, struct origin from)
{
    struct lane *l = lane_find(w, from);

    if (!l) {
        l = xcalloc(1, sizeof *l);
        l->from = from;
        hash_table_add(&w->lanes, &l->item, hash_of(from));
    }
    l->n++;
    return l;
}

static void lane_leave(struct wait_slot *w, struct lane *l)
{
    if (--l->n || l->group)
        return;
    hash_table_remove(&w->lanes, &l->item);
    free(l);
}

static struct held *held_of(struct deferred_request *x)
{
    return (struct held *)x;
}

struct wait_slot *wait_slot_new(void)
{
    struct wait_slot *w = xcalloc(1, sizeof *w);

    w->next = INSTANT_NEVER;
    return w;
}

/* Frees the accounts last used before `before`, and the lines with the last. */
static void forget_accounts(struct wait_slot *w, instant before)
{
    for (struct lane **at = &w->accounts, *l; (l = *at);) {
        if (l->n || l->used.ms >= before.ms) {
            at = &l->next_account;
            continue;
        }
        *at = l->next_account;
        hash_table_remove(&w->lanes, &l->item);
        free(l);
    }
    for (struct line *x; !w->accounts && (x = w->lines); free(x))
        w->lines = x->next;
}

void wait_slot_free(struct wait_slot *w)
{
    for (struct deferred_request *x = w->queue.head; x; x = x->next)
        lane_leave(w, held_of(x)->lane);
    deferred_clear(&w->queue);
    deferred_clear(&w->spent);
    for (struct lane *l = w->accounts; l; l = l->next_account) {
        deferred_clear(&l->queue);
        l->n = 0;
    }
    forget_accounts(w, INSTANT_NEVER);
    free(w);
}

/* ---- lines ---- */

static struct line *line_find(const struct wait_slot *w, uint32_t group)
{
    struct line *x = w->lines;

    while (x && x->group != group)
        x = x->next;
    return x;
}

static struct lane *heap_merge(struct lane *a, struct lane *b)
{
    struct lane *root, **at = &root;

    while (a && b) {
        const bool a_first = a->yields != b->yields ? b->yields
                             : a->finish == b->finish ||
                                     PLANTED(WRITES_UNCHARGED)
                                 ? a->arrival < b->arrival
                                 : a->finish < b->finish;
        struct lane *top = a_first ? a : b;
        b = a_first ? b : a;
        a = top->right;
        top->right = top->left;
        *at = top;
        at = &top->left;
    }
    *at = a ? a : b;
    return root;
}

static struct lane *heap_pop(struct lane **heap)
{
    struct lane *l = *heap;

    *heap = heap_merge(l->left, l->right);
    l->left = l->right = NULL;
    return l;
}

static void open_account(struct wait_slot *w, struct lane *l, uint32_t group)
{
    if (l->group)
        return;
    l->group = group;
    l->next_account = w->accounts;
    w->accounts = l;
}

/* Inserts `l`, at the cost of its last write or else the current estimate. */
static void place(const struct shard *s, struct line *x, struct lane *l)
{
    l->finish = l->start + (l->cost_us
                                ? l->cost_us
                                : admission_estimate(s, &l->queue.head->q));
    x->first = heap_merge(x->first, l);
}

/* Gives `l` a place for its first request. A write that was refused in the line
 * is usually sent again, so its connection keeps that place. */
static void line_up(struct shard *s, struct lane *l)
{
    struct wait_slot *w = s->waiting;
    const struct routed *q = &l->queue.head->q;
    struct line *x = line_find(w, q->group);

    if (!x) {
        x = xmalloc(sizeof *x);
        *x = (struct line){.next = w->lines, .group = q->group};
        w->lines = x;
    }
    open_account(w, l, q->group);
    if (l->group != q->group)
        l->finish = l->arrival = 0;
    l->group = q->group;
    if (!l->arrival) {
        l->arrival = ++w->arrivals;
        l->start = MAX_OF(l->finish, x->time);
    }
    held_of(l->queue.head)->has_turn = false;
    place(s, x, l);
    x->n++;
    shard_wake_by(&w->next, instant_add(s->now, MS(REVIEW_MS)));
}

static void wait_in_line(struct shard *s, struct held *h)
{
    h->since = s->now;
    deferred_push(&h->lane->queue, &h->request);
    s->waiting->counts.waiting++;
    s->waiting->bytes_in_line += h->request.bytes;
    if (h->lane->queue.n > 1)
        return;
    h->lane->is_abandoned = h->lane->yields = false;
    line_up(s, h->lane);
}

static bool needs_line(struct shard *s, const struct routed *q, bool has_turn)
{
    const struct line *x = line_find(s->waiting, q->group);

    return admission_blocks(s, q, x && x->n && !has_turn);
}

void wait_slot_charge(struct shard *s, struct origin from, uint32_t group,
                      uint64_t cost_us)
{
    struct wait_slot *w = s->waiting;
    struct lane *l;

    if (w->lanes.count >= WAITING_MAX && !lane_find(w, from))
        return;
    l = lane_join(w, from);
    open_account(w, l, group);
    l->cost_us = cost_us + 1;
    l->used = s->now;
    lane_leave(w, l);
    shard_wake_by(&w->next, instant_add(s->now, MS(REMEMBER_MS)));
}

void wait_slot_forget(struct shard *s, uint64_t conn, uint32_t sender)
{
    struct lane *l =
        lane_find(s->waiting, (struct origin){.conn = conn, .tag = sender});

    if (l)
        l->is_abandoned = true;
    forwarding_forget_writes(s, conn, sender);
}

struct queue_waits wait_slot_counts(const struct shard *s)
{
    struct queue_waits w = s->waiting->counts;

    for (struct lane *l = s->waiting->accounts; l; l = l->next_account)
        if (l->queue.head)
            vitals_note_wait(s, &w, l->from.conn,
                             held_of(l->queue.head)->since);
    return w;
}

/* ---- holding requests ---- */

/* Returns true for the request that completes a large write sent in parts. It
 * waits in order, but never follows its slot to another group, because the
 * parts are in this group's log (large_write.c). */
static bool is_join(const struct routed *q)
{
    return q->operation->op == OP_JOIN && !PLANTED(JOIN_PASSES_BY);
}

/* Returns true for requests that only the slot's owner may serve: clients'
 * writes and linearizable reads of a key. */
static bool needs_slot_owner(const struct routed *q)
{
    enum op op = q->operation->op;
    bool read = (op == OP_GET || op == OP_LOOK) &&
                read_mode_of(q->operation) != READ_STALE &&
                !(q->operation->flags & OPERATION_SNAPSHOT);
    bool write = operation_is_write(op) && operation_is(op, KIND_CLIENT) &&
                 op != OP_LEAVE;

    return q->group && q->operation->key.size && q->from.conn != ORIGIN_SELF &&
           (read || write);
}

/* Returns true if a group led here has just handed over the slot, which the
 * node that forwarded `q` could not have known. */
static bool was_ours(const struct shard *s, const struct routed *q)
{
    const struct replica *r;

    for (unsigned i = 0; i < s->map->n_moves; i++) {
        const struct map_move *m = &s->map->moves[i];
        r = slot_set_has(&m->slots, q->slot) ? shard_find(s, m->from) : NULL;
        if (r && r->role == GROUP_LEADER && mover_new_owner(r, q->slot))
            return true;
    }
    return false;
}

/* Returns true if `q` must wait for a slot lock or for eviction. */
static bool is_locked(const struct shard *s, const struct routed *q)
{
    const struct replica *r = shard_find(s, q->group);

    return r && r->role == GROUP_LEADER &&
           ((!PLANTED(LOCKED_WRITE) && participant_blocks(r, q)) ||
            evictor_blocks(s, q));
}

/* A transaction across groups waits in its coordinator's queue instead. */
static bool needs_recount(struct shard *s, const struct routed *q,
                          instant arrived)
{
    return !(q->operation->flags & OPERATION_ANY_GROUP) &&
           recount_blocks(s, q, arrived);
}

/* Returns true if the write exceeds its group's rate, and schedules a retry. */
static bool is_throttled(struct shard *s, const struct routed *q,
                         enum slowdown_wait wait)
{
    if (!operation_is_write(q->operation->op) ||
        !slowdown_blocks(s, q->group, wait))
        return false;
    shard_wake_by(&s->waiting->next,
                  instant_add(s->now, MS(SLOWDOWN_RETRY_MS)));
    return true;
}

/* Sets `q->group` to the slot's current owner. Returns false if the slot is
 * frozen, or the connection has a request in flight at the former owner. */
static bool find_group(struct shard *s, struct routed *q)
{
    const struct replica *r = shard_find(s, q->group);
    uint32_t heir;

    if (is_join(q))
        return !slot_hints_overtakes(s, q);
    for (unsigned i = 0; i < HOPS_MAX && r && r->role == GROUP_LEADER &&
                         (heir = mover_new_owner(r, q->slot));
         i++) {
        q->group = heir;
        r = shard_find(s, heir);
    }
    q->goes_on = q->from.conn & ORIGIN_PEER && was_ours(s, q);
    return !(r && r->role == GROUP_LEADER &&
             mover_freezes(r, q->slot, operation_is_write(q->operation->op))) &&
           !slot_hints_overtakes(s, q);
}

/* Pipelines may fill only half of the room in the lines. */
static bool has_room(const struct wait_slot *w, bool in_line, bool pipelined)
{
    const unsigned shares = pipelined ? 1 : 2;

    if (!in_line)
        return w->queue.n < WAITING_MAX && w->queue.bytes < WAITING_BYTES_MAX;
    return w->counts.waiting < shares * WAITING_MAX &&
           w->bytes_in_line < (size_t)shares * WAITING_BYTES_MAX;
}

static void add(struct shard *s, const struct routed *q, bool in_line)
{
    struct wait_slot *w = s->waiting;
    struct held *h = deferred_new_in(sizeof *h, q);
    struct deferred_request *x = &h->request;

    h->lane = lane_join(w, q->from);
    h->pipelined = h->lane->n > 1;
    h->arrived = s->now;
    if (in_line) {
        wait_in_line(s, h);
        return;
    }
    x->until = instant_min(q->deadline, instant_add(s->now, MS(WAITING_MS)));
    deferred_push(&w->queue, x);
    shard_wake_by(&w->next, x->until);
}

bool wait_slot_intercept(struct shard *s, struct routed *q, struct effects *fx)
{
    struct wait_slot *w = s->waiting;
    const struct lane *l;
    bool is_free, in_line;

    if (!is_join(q) && !needs_slot_owner(q))
        return false;
    l = w->lanes.count ? lane_find(w, q->from) : NULL;
    is_free = find_group(s, q) && !(l && l->n) && !is_locked(s, q) &&
              !needs_recount(s, q, s->now) && !is_throttled(s, q, SLOWDOWN_NEW);
    if (is_free && !needs_line(s, q, false))
        return false;
    in_line = is_free || (l && l->queue.n);
    if (has_room(w, in_line, l && l->n))
        add(s, q, in_line);
    else
        replies_refuse(s, q->from, routed_op(q), q->group, STATUS_BUSY, fx);
    return true;
}

bool wait_slot_follow(struct shard *s, const struct routed *q)
{
    struct wait_slot *w = s->waiting;
    const struct replica *r = shard_find(s, q->group);
    const struct lane *l = lane_find(w, q->from);
    struct held *h;

    if (!needs_slot_owner(q) || r->role != GROUP_LEADER ||
        !mover_freezes(r, q->slot, false) || mover_new_owner(r, q->slot) ||
        (l && l->queue.n) || !has_room(w, false, false))
        return false;
    h = deferred_new_in(sizeof *h, q);
    h->lane = lane_join(w, q->from);
    h->follows = true;
    h->request.until =
        instant_min(q->deadline, instant_add(s->now, MS(WAITING_MS)));
    deferred_insert(&w->queue, w->last_follower, &h->request);
    w->last_follower = &h->request;
    shard_wake_by(&w->next, h->request.until);
    return true;
}

bool wait_slot_has(const struct shard *s, uint32_t group, uint32_t keyspace)
{
    const struct deferred_request *x = s->waiting->queue.head;

    while (x && (x->q.group != group || x->q.keyspace != keyspace))
        x = x->next;
    return x;
}

/* ---- releasing requests ---- */

void wait_slot_wake(struct shard *s)
{
    if (s->waiting->queue.n || s->waiting->counts.waiting)
        shard_wake_by(&s->waiting->next, s->now);
}

static enum slowdown_wait wait_of(const struct held *h, instant now)
{
    if (instant_reached(now, h->request.until) &&
        !instant_reached(now, h->request.q.deadline))
        return SLOWDOWN_OVERDUE;
    return h->pipelined ? SLOWDOWN_QUEUED : SLOWDOWN_NEW;
}

/* Decides whether `x` proceeds, keeps waiting or is refused. */
static enum lane_state decide(struct shard *s, struct deferred_request *x)
{
    enum lane_state before = held_of(x)->lane->state;

    if (before != LANE_FREE)
        return before;
    if (deferred_is_orphan(s, x))
        return LANE_REFUSED;
    if (!is_join(&x->q))
        x->q.group = slot_hints_group(s, x->q.slot);
    if (find_group(s, &x->q) && !is_locked(s, &x->q) &&
        !needs_recount(s, &x->q, held_of(x)->arrived) &&
        !is_throttled(s, &x->q, wait_of(held_of(x), s->now)))
        return needs_line(s, &x->q, held_of(x)->has_turn) ? LANE_IN_LINE
                                                          : LANE_FREE;
    return instant_reached(s->now, x->until) ? LANE_REFUSED : LANE_WAITS;
}

/* Lets `x` proceed if `why` is OK, and otherwise refuses it. */
static void release(struct shard *s, struct deferred_request *x,
                    enum status why, struct effects *fx)
{
    struct lane *l = held_of(x)->lane;
    const struct routed *q = &x->q;

    if (why == STATUS_OK && held_of(x)->has_turn) {
        struct line *line = line_find(s->waiting, l->group);
        line->time = MAX_OF(line->time, l->start);
        if (l->finish < line->oldest_finish)
            line->time += 1 + (l->finish - l->start) / (line->n + 1);
        l->arrival = 0;
    }
    l->used = s->now;
    lane_leave(s->waiting, l);
    deferred_push(&s->waiting->spent, x);
    if (why == STATUS_OK)
        requests_go(s, q, fx);
    else
        replies_refuse(s, q->from, routed_op(q), q->group, why, fx);
}

/* Carries out a decision on a request that is in no queue. */
static void settle(struct shard *s, struct deferred_request *x,
                   enum lane_state state, struct effects *fx)
{
    if (state == LANE_IN_LINE &&
        !has_room(s->waiting, true, held_of(x)->pipelined))
        state = LANE_REFUSED;
    held_of(x)->lane->state = state;
    if (state == LANE_IN_LINE) {
        wait_in_line(s, held_of(x));
    } else if (state == LANE_WAITS) {
        deferred_push(&s->waiting->queue, x);
        if (held_of(x)->follows)
            s->waiting->last_follower = x;
        /* A request past its deadline needs no timer: it waits only for
         * earlier requests of its connection, and is decided with them. */
        if (!instant_reached(s->now, x->until))
            shard_wake_by(&s->waiting->next, x->until);
    } else {
        release(s, x, state == LANE_FREE ? STATUS_OK : STATUS_BUSY, fx);
    }
}

/* Decides on the requests of `l`, which has left its line, until one needs a
 * new place. With LANE_REFUSED, it refuses them all; `cancels` is for the
 * first. */
static void leave_line(struct shard *s, struct lane *l, enum lane_state state,
                       bool cancels, struct effects *fx)
{
    struct wait_slot *w = s->waiting;
    struct deferred_request *x;

    l->state = state;
    for (; (x = l->queue.head); cancels = false) {
        x->until =
            instant_min(x->q.deadline, instant_add(s->now, MS(WAITING_MS)));
        if ((state = decide(s, x)) == LANE_IN_LINE) {
            line_up(s, l);
            return;
        }
        deferred_pop(&l->queue);
        w->counts.waiting--;
        w->counts.requests++;
        w->counts.waited_ms += instant_since(s->now, held_of(x)->since).ms;
        w->bytes_in_line -= x->bytes;
        if (cancels)
            release(s, x, STATUS_CANCELLED, fx);
        else if (l->state == LANE_REFUSED &&
                 instant_reached(s->now, x->q.deadline))
            release(s, x, STATUS_TIMEOUT, fx);
        else
            settle(s, x, state, fx);
    }
}

static void admit_from(struct shard *s, struct line *line, struct effects *fx)
{
    while (line->first && !needs_line(s, &line->first->queue.head->q, true)) {
        struct lane *l = heap_pop(&line->first);
        line->n--;
        held_of(l->queue.head)->has_turn = true;
        progress_report_entry(s, held_of(l->queue.head)->since);
        leave_line(s, l, LANE_FREE, false, fx);
    }
}

/* Refuses the connections whose first request has timed out or lost its
 * sender, and sorts the others by the latest estimates. */
static void review(struct shard *s, struct line *line, struct effects *fx)
{
    struct lane *rest = line->first;
    uint64_t oldest = UINT64_MAX;
    unsigned abandoned = 0;

    for (struct lane *l = s->waiting->accounts; l; l = l->next_account)
        abandoned += l->is_abandoned && l->queue.n && l->group == line->group;
    for (line->first = NULL; rest;) {
        struct lane *l = heap_pop(&rest);
        const instant since = held_of(l->queue.head)->since;
        bool cancels;
        l->yields = l->is_abandoned && abandoned > ABANDONED_KEPT;
        cancels = l->yields && instant_since(s->now, since).ms >= ABANDONED_MS;
        abandoned -= cancels;
        if (cancels || instant_reached(s->now, l->queue.head->q.deadline) ||
            deferred_is_orphan(s, l->queue.head) ||
            proposed_writes_is_gone(s, l->from.conn)) {
            line->n--;
            leave_line(s, l, LANE_REFUSED, cancels, fx);
            continue;
        }
        place(s, line, l);
        if (l->arrival < oldest)
            line->oldest_finish = l->finish;
        oldest = MIN_OF(oldest, l->arrival);
    }
}

static void serve_lines(struct shard *s, struct effects *fx)
{
    struct wait_slot *w = s->waiting;

    if (instant_reached(s->now, w->next_review)) {
        w->next_review = instant_add(s->now, MS(REVIEW_MS));
        for (struct line *x = w->lines; x; x = x->next)
            review(s, x, fx);
        if (s->now.ms > REMEMBER_MS)
            forget_accounts(w, (instant){s->now.ms - REMEMBER_MS});
    }
    for (struct line *x = w->lines; x; x = x->next)
        admit_from(s, x, fx);
    if (w->accounts)
        shard_wake_by(&w->next, w->counts.waiting
                                    ? w->next_review
                                    : instant_add(s->now, MS(REMEMBER_MS)));
}

void wait_slot_turn(struct shard *s, struct effects *fx)
{
    struct wait_slot *w = s->waiting;

    deferred_clear(&w->spent);
    if (!instant_reached(s->now, w->next))
        return;
    w->next = INSTANT_NEVER;
    w->last_follower = NULL;
    for (struct deferred_request *x = w->queue.head; x; x = x->next)
        held_of(x)->lane->state = LANE_FREE;
    for (unsigned left = w->queue.n; left; left--) {
        struct deferred_request *x = deferred_pop(&w->queue);
        settle(s, x, decide(s, x), fx);
    }
    if (w->accounts)
        serve_lines(s, fx);
    /* A lane lasts only while it has a waiting request or an account. */
    INVARIANT(w->accounts || (w->lanes.count <= w->queue.n &&
                              !w->counts.waiting && !w->bytes_in_line));
}

instant wait_slot_wake_at(const struct shard *s)
{
    return s->waiting->next;
}
