/* readers.c - deep pipelines of reads that wait in the read queue and at their
 * frontend, while transactions lock, commit in chunks and keep expiring keys.
 *
 * A counter only grows, so no connection may see it go back. A session is set
 * once, and then either expires or is made permanent across groups. Once a read
 * has missed it, no later one may find it. */
#include "tests/sim/redis/app.h"

enum { COUNTERS = 2, MOVER = 2, KEEPER = 3, BYSTANDER = 4, APPS = 9 };
enum { SESSIONS_MAX = 4096, TTL_MS = 60, DEPTH = 150, SPREAD = 6 };
enum { STORE_MS = 16 };

static struct {
    unsigned connection, missed; /* the newest session that it has missed */
    int64_t counter;
} seen[APPS];
static unsigned sessions, session; /* sent; the last that was acknowledged */
static bool missed[SESSIONS_MAX];

static void check_counter(struct app *a, const struct resp *value)
{
    if (value->number < seen[a->index].counter)
        app_fail("connection %u reads the counter %d after %d", a->connection,
                 (int)value->number, (int)seen[a->index].counter);
    seen[a->index].counter = value->number;
}

static void on_counter(struct app *a, const struct resp *r, unsigned in_array)
{
    if (reply_is_ok(r))
        check_counter(a, in_array ? reply_item(r, 0) : r);
}

/* `tag` is twice the session, plus 1 if it was missed before this was sent. */
static void on_session(struct app *a, const struct resp *r, unsigned tag)
{
    const unsigned n = tag / 2;

    if (!reply_is_ok(r))
        return;
    if (r->number && (tag % 2 || seen[a->index].missed == n))
        app_fail("connection %u finds session %u, which had expired",
                 a->connection, n);
    if (!r->number) {
        missed[n] = true;
        seen[a->index].missed = n;
    }
}

static void read_one(struct app *a, unsigned kind)
{
    const unsigned tag = 2 * session + missed[session];

    if (kind == 0)
        app_send(a, on_counter, 0, "GET {n}counter");
    else if (kind == 1)
        app_send(a, on_counter, 0, "GETRANGE {n}counter 0 -1");
    else if (kind == 2)
        app_send(a, on_session, tag, "GET {n}session%u", session);
    else if (kind == 3)
        app_send(a, on_session, tag, "STRLEN {n}session%u", session);
    else
        app_send(a, on_counter, 1, "MGET {n}counter spread%u",
                 app_draw(SPREAD));
}

static void read_many(struct app *a)
{
    const unsigned kinds = app_draw(4) ? 4 : 5;

    if (seen[a->index].connection != a->connection)
        seen[a->index] = (typeof(seen[0])){.connection = a->connection};
    for (unsigned n = 1 + app_draw(DEPTH); n; n--)
        read_one(a, app_draw(kinds));
}

/* Some run in the slow lane, where they may or may not name the counter. */
static void write_across(struct app *a)
{
    const int padding = app_draw(3) ? (int)apps.trial->c.o.entry_bytes / 2 : 1;

    app_send(a, NULL, 0, "MULTI");
    if (!app_draw(4))
        app_send(a, NULL, 0, "INCR {n}counter");
    for (unsigned i = 0; i < SPREAD; i++)
        app_send(a, NULL, 0, "SET spread%u %0*d", i, padding, 0);
    if (app_draw(2))
        app_send(a, NULL, 0, "SET {n}padding %0*d", padding, 0);
    app_send(a, NULL, 0, "EXEC");
}

static void on_set(struct app *a UNUSED, const struct resp *r, unsigned n)
{
    if (reply_is_ok(r))
        session = n;
}

static void keep_session(struct app *a)
{
    if (app_draw(2) && sessions + 1 < SESSIONS_MAX) {
        sessions++;
        app_send(a, on_set, sessions, "SET {n}session%u 1 PX %u", sessions,
                 1 + app_draw(TTL_MS));
    }
    app_send(a, NULL, 0, "MULTI");
    app_send(a, NULL, 0, "PERSIST {n}session%u", sessions);
    app_send(a, NULL, 0, "INCR kept%u", app_draw(SPREAD));
    app_send(a, NULL, 0, "EXEC");
}

/* No lock stops these, so they reach the store in every phase of a round. */
static void read_unlocked(struct app *a)
{
    for (unsigned n = 1 + app_draw(DEPTH); n; n--)
        app_send(a, NULL, 0, "STRLEN unused%u", app_draw(SPREAD));
}

static void step(struct app *a)
{
    if (a->index < COUNTERS)
        app_send(a, NULL, 0, "INCR {n}counter");
    else if (a->index == MOVER)
        write_across(a);
    else if (a->index == KEEPER)
        keep_session(a);
    else if (a->index == BYSTANDER)
        read_unlocked(a);
    else
        read_many(a);
}

/* A slow store keeps reads waiting, and a commit unstored, for longer. */
static void prepare(struct app *a UNUSED)
{
    apps.trial->c.store_max = 1 + app_draw(STORE_MS);
}

const struct app_workload readers_workload = {
    .apps = APPS, .pause_ms = 15, .prepare = prepare, .step = step};
