/* moments.c - KEYS, DBSIZE and SCAN, alone and in MULTI, while keys change.
 *
 * Each job always has exactly one of several names, between which transactions
 * move it. A runner sets its next baton before it deletes the last, so one or
 * two exist. Listings that are no single moment find more or fewer of either.
 * In some trials, one more key keeps expiring. */
#include "tests/sim/redis/app.h"

enum { JOBS = 3, NAMES = 4, RUNNER = JOBS, APPS = RUNNER + 4 };

static struct job {
    unsigned name;
    bool in_doubt; /* a write has failed, so the name is unknown */
} jobs[JOBS];
static unsigned baton;
static bool has_next_baton, may_come_late;

static bool has_expiry(void)
{
    return apps.trial->c.o.seed % 4 == 1;
}

/* ---- writing ---- */

static void on_moved(struct app *a, const struct resp *r, unsigned tag UNUSED)
{
    jobs[a->index].in_doubt |= !reply_is_ok(r);
}

static void move_job(struct app *a)
{
    struct job *j = &jobs[a->index];
    const unsigned i = a->index, from = j->name;

    j->name = (from + 1 + app_draw(NAMES - 1)) % NAMES;
    if (!j->in_doubt) {
        app_send(a, on_moved, 0, "RENAME job:%u:%u job:%u:%u", i, from, i,
                 j->name);
        return;
    }
    app_send(a, NULL, 0, "MULTI");
    for (unsigned name = 0; name < NAMES; name++)
        app_send(a, NULL, 0, "DEL job:%u:%u", i, name);
    app_send(a, NULL, 0, "SET job:%u:%u 1", i, j->name);
    app_send(a, NULL, 0, "EXEC");
}

static void on_passed(struct app *a UNUSED, const struct resp *r,
                      unsigned tag UNUSED)
{
    may_come_late |= reply_is_unknown(r);
    if (!reply_is_ok(r))
        return;
    baton += has_next_baton;
    has_next_baton = !has_next_baton;
}

static void pass_baton(struct app *a)
{
    if (has_next_baton)
        app_send(a, on_passed, 0, "DEL baton:%u", baton);
    else
        app_send(a, on_passed, 0, "SET baton:%u 1", baton + 1);
    if (has_expiry() && !app_draw(3))
        app_send(a, NULL, 0, "SET brief 1 PX %u", 1 + app_draw(40));
}

/* ---- listing ---- */

static void check_keys(const struct app *a, const struct resp *keys,
                       bool has_batons)
{
    unsigned names[JOBS] = {0}, batons = 0;

    for (size_t i = 0; i < keys->n; i++) {
        if (reply_starts(&keys->items[i], "job:"))
            names[keys->items[i].text.data[strlen("job:")] - '0']++;
        batons += reply_starts(&keys->items[i], "baton:");
    }
    for (unsigned i = 0; i < JOBS; i++)
        if (names[i] != 1)
            app_fail("connection %u: a listing has job %u %u times",
                     a->connection, i, names[i]);
    if (has_batons && (!batons || (batons > 2 && !may_come_late)))
        app_fail("connection %u: a listing has %u batons", a->connection,
                 batons);
}

static void on_keys(struct app *a, const struct resp *r, unsigned has_batons)
{
    if (reply_is_ok(r))
        check_keys(a, r, has_batons);
}

static void on_page(struct app *a, const struct resp *r, unsigned tag UNUSED)
{
    if (reply_is_ok(r) && !reply_item(r, 0)->number)
        check_keys(a, reply_item(r, 1), true);
}

static void on_count(struct app *a, const struct resp *r, unsigned tag UNUSED)
{
    if (reply_is_ok(r) &&
        (r->number <= JOBS ||
         (r->number > JOBS + 2 + has_expiry() && !may_come_late)))
        app_fail("connection %u: DBSIZE is %lld", a->connection,
                 (long long)r->number);
}

/* The transaction counts, creates a key if it `writes`, and then lists. */
static void on_executed(struct app *a, const struct resp *r, unsigned writes)
{
    const struct resp *keys;

    if (!reply_is_ok(r))
        return;
    keys = reply_item(r, 2);
    on_count(a, reply_item(r, 0), 0);
    check_keys(a, keys, true);
    if ((int64_t)keys->n != reply_item(r, 0)->number + writes)
        app_fail("connection %u: a MULTI counts %lld keys, and lists %zu",
                 a->connection, (long long)reply_item(r, 0)->number, keys->n);
    on_page(a, reply_item(r, 4), 0);
}

static void transact(struct app *a, bool writes)
{
    app_send(a, NULL, 0, "MULTI");
    app_send(a, NULL, 0, "DBSIZE");
    app_send(a, NULL, 0, writes ? "SET own 1" : "GET own");
    app_send(a, NULL, 0, "KEYS *");
    app_send(a, NULL, 0, writes ? "DEL own" : "RANDOMKEY");
    app_send(a, NULL, 0, "SCAN 0");
    app_send(a, on_executed, writes, "EXEC");
}

static void step(struct app *a)
{
    const unsigned kind = app_draw(9);

    if (a->index < JOBS)
        move_job(a);
    else if (a->index == RUNNER)
        pass_baton(a);
    else if (kind < 3)
        app_send(a, on_keys, kind, kind ? "KEYS *" : "KEYS job:*");
    else if (kind < 6)
        app_send(a, on_count, 0, "DBSIZE");
    else if (kind < 8)
        app_send(a, on_page, 0, "SCAN 0 COUNT 1000");
    else
        transact(a, app_draw(2));
}

static void prepare(struct app *a)
{
    for (unsigned i = 0; i < JOBS; i++)
        app_send(a, NULL, 0, "SET job:%u:0 1", i);
    app_send(a, NULL, 0, "SET baton:0 1");
}

const struct app_workload moments_workload = {
    .apps = APPS, .pause_ms = 20, .prepare = prepare, .step = step};
