/* flushes.c - FLUSHALL, also in MULTI and scripts, while writers increment
 * counters in several databases, in rotation and one at a time.
 *
 * A counter that was flushed replies 1. If every flush has one moment, such
 * replies come in runs of at least one rotation. That must hold in a stable
 * trial. In every trial, no counter survives a FLUSHALL that has succeeded. */
#include "proto/op/flushdb.h"
#include "tests/sim/redis/app.h"

enum { WRITERS = 2, FLUSHERS = 3, COUNTERS = 4, BURST = 40 };

static const unsigned databases[COUNTERS] = {0, 1, 0, 7};
static struct rotation {
    unsigned connection, next, left;
    unsigned ones;              /* length of the current run */
    unsigned began[COUNTERS];   /* `flushes` at each counter's last reply */
    bool failed;                /* a late increment may still be executed */
} writers[WRITERS];
static uint64_t sent_at[FLUSHERS];
static unsigned flushes, newest_done; /* by number */
static bool concurrent;

static void increment(struct app *a);

static void on_incremented(struct app *a, const struct resp *r, unsigned done)
{
    struct rotation *w = &writers[a->index];
    unsigned *began = &w->began[w->next++ % COUNTERS];

    w->failed |= !reply_is_ok(r);
    if (w->failed)
        return;
    if (r->number != 1 && done > *began)
        app_fail("connection %u: a counter survives FLUSHALL", a->connection);
    if (r->number != 1 && w->ones && w->ones < COUNTERS && apps.stable)
        app_fail("connection %u: FLUSHALL has several moments", a->connection);
    w->ones = r->number == 1 ? w->ones + 1 : 0;
    *began = flushes;
    if (--w->left)
        increment(a);
}

static void increment(struct app *a)
{
    unsigned i = writers[a->index].next % COUNTERS;

    app_send(a, NULL, 0, "SELECT %u", databases[i]);
    app_send(a, on_incremented, newest_done, "INCR c%u:%u", i, a->connection);
}

static void on_flushed(struct app *a, const struct resp *r, unsigned number)
{
    if (reply_is_ok(r))
        newest_done = MAX_OF(newest_done, number);
    if (apps.stable &&
        (app_now() - sent_at[a->index - WRITERS]) / 2 >= FLUSHDB_HOLD_MS)
        app_fail("connection %u: FLUSHALL waits for a timeout", a->connection);
}

static void flush(struct app *a)
{
    unsigned kind = app_draw(4);

    /* Scripts that flush in different databases may wait for each other. */
    app_send(a, NULL, 0, "SELECT %u",
             concurrent && kind < 2 && apps.stable
                 ? 0
                 : databases[app_draw(COUNTERS)]);
    sent_at[a->index - WRITERS] = app_now();
    if (kind == 0) {
        app_send(a, on_flushed, ++flushes, "EVAL redis.call('flushall') 0");
    } else if (kind == 1) {
        app_send(a, NULL, 0, "MULTI");
        app_send(a, NULL, 0, "FLUSHALL");
        app_send(a, on_flushed, ++flushes, "EXEC");
    } else {
        app_send(a, on_flushed, ++flushes, "FLUSHALL");
    }
    /* What follows in the pipeline must not hold it up. */
    if (app_draw(2))
        app_send(a, NULL, 0, "%s",
                 app_draw(2)   ? "EVAL redis.call('incr','a') 0"
                 : app_draw(2) ? "MSET a 1 b 1 c 1"
                               : "INCR a");
}

static void step(struct app *a)
{
    struct rotation *w;

    if (a->index >= WRITERS) {
        if ((concurrent || a->index == WRITERS) && !app_draw(3))
            flush(a);
        return;
    }
    w = &writers[a->index];
    if (w->connection != a->connection)
        *w = (struct rotation){.connection = a->connection};
    w->left = BURST;
    if (w->failed)
        app_close(a);
    else
        increment(a);
}

static void prepare(struct app *a UNUSED)
{
    concurrent = app_draw(3);
}

const struct app_workload flushes_workload = {
    .apps = WRITERS + FLUSHERS, .pause_ms = 100, .prepare = prepare,
    .step = step};
