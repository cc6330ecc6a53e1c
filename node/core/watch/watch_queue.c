/* watch_queue.c - see watch_queue.h. */
#include "node/core/watch/watch_queue.h"

#include <stdlib.h>

#include "proto/base/bytes.h"

/* The watches of one connection. */
struct watch_flow {
    LIST_ENTRY(watch_flow) link;
    uint64_t conn;
    unsigned count;
    struct watch_line {
        TAILQ_HEAD(, watch_lane) lanes;
        TAILQ_ENTRY(watch_line) link;
        enum watch_rank rank;
        size_t untaken;
        bool ready;
    } lines[WATCH_RANKS];
};

/* Those of a line's watches that are of one group. It is never empty. */
struct watch_lane {
    TAILQ_HEAD(, watch_ticket) tickets;
    TAILQ_ENTRY(watch_lane) link;
    struct watch_line *line;
};

void watch_queue_init(struct watch_queue *q)
{
    for (unsigned i = 0; i < WATCH_RANKS; i++)
        TAILQ_INIT(&q->ready[i]);
}

static void review(struct watch_queue *q, struct watch_line *l)
{
    const bool ready =
        !TAILQ_EMPTY(&l->lanes) && l->untaken < WATCH_WINDOW_BYTES;

    if (ready && !l->ready)
        TAILQ_INSERT_TAIL(&q->ready[l->rank], l, link);
    else if (!ready && l->ready)
        TAILQ_REMOVE(&q->ready[l->rank], l, link);
    l->ready = ready;
}

static void withdraw(struct watch_queue *q, struct watch_ticket *t)
{
    struct watch_lane *lane = t->waits_in;

    if (!lane)
        return;
    t->waits_in = NULL;
    TAILQ_REMOVE(&lane->tickets, t, link);
    if (!TAILQ_EMPTY(&lane->tickets))
        return;
    TAILQ_REMOVE(&lane->line->lanes, lane, link);
    review(q, lane->line);
    free(lane);
}

void watch_queue_join(struct watch_queue *q, struct watch_ticket *t,
                      uint64_t conn)
{
    struct watch_flow *f = LIST_FIRST(&q->flows[watch_bucket(conn)]);

    while (f && f->conn != conn)
        f = LIST_NEXT(f, link);
    if (!f) {
        f = xcalloc(1, sizeof *f);
        f->conn = conn;
        for (enum watch_rank rank = 0; rank < WATCH_RANKS; rank++) {
            f->lines[rank].rank = rank;
            TAILQ_INIT(&f->lines[rank].lanes);
        }
        LIST_INSERT_HEAD(&q->flows[watch_bucket(conn)], f, link);
    }
    f->count++;
    t->flow = f;
}

void watch_queue_leave(struct watch_queue *q, struct watch_ticket *t)
{
    withdraw(q, t);
    watch_queue_charge(q, t, 0);
    if (--t->flow->count)
        return;
    LIST_REMOVE(t->flow, link);
    free(t->flow);
}

void watch_queue_add(struct watch_queue *q, struct watch_ticket *t)
{
    struct watch_line *l = &t->flow->lines[t->rank];
    struct watch_lane *lane;

    if (t->waits_in && t->waits_in->line == l)
        return;
    withdraw(q, t);
    TAILQ_FOREACH(lane, &l->lanes, link)
        if (TAILQ_FIRST(&lane->tickets)->group == t->group)
            break;
    if (!lane) {
        lane = xmalloc(sizeof *lane);
        lane->line = l;
        TAILQ_INIT(&lane->tickets);
        TAILQ_INSERT_TAIL(&l->lanes, lane, link);
    }
    TAILQ_INSERT_TAIL(&lane->tickets, t, link);
    t->waits_in = lane;
    review(q, l);
}

struct watch_ticket *watch_queue_next(struct watch_queue *q,
                                      enum watch_rank rank)
{
    struct watch_line *l = TAILQ_FIRST(&q->ready[rank]);
    struct watch_lane *lane = l ? TAILQ_FIRST(&l->lanes) : NULL;
    struct watch_ticket *t;

    if (!lane)
        return NULL;
    t = TAILQ_FIRST(&lane->tickets);
    TAILQ_REMOVE(&q->ready[rank], l, link);
    TAILQ_INSERT_TAIL(&q->ready[rank], l, link);
    TAILQ_REMOVE(&l->lanes, lane, link);
    TAILQ_INSERT_TAIL(&l->lanes, lane, link);
    withdraw(q, t);
    return t;
}

bool watch_queue_is_ready(const struct watch_queue *q)
{
    for (unsigned i = 0; i < WATCH_RANKS; i++)
        if (!TAILQ_EMPTY(&q->ready[i]))
            return true;
    return false;
}

bool watch_queue_has_window(const struct watch_ticket *t)
{
    return t->rank != RANK_FEW && t->flow->count > WATCH_FEW;
}

void watch_queue_charge(struct watch_queue *q, struct watch_ticket *t,
                        size_t bytes)
{
    if (t->charge) {
        t->charged_to->untaken -= t->charge;
        review(q, t->charged_to);
    }
    t->charge = watch_queue_has_window(t) ? bytes : 0;
    t->charged_to = &t->flow->lines[t->rank];
    t->charged_to->untaken += t->charge;
    review(q, t->charged_to);
}
