/* queues.c - workers take jobs from two lists with blocking commands.
 *
 * No job is taken twice, and one is lost only with the reply to its pop. A
 * worker waits through an outage, and without one it overlooks no job. No pop
 * returns null if a job was in its queue throughout. */
#include "tests/sim/redis/app.h"

enum { APPS = 5, PRODUCERS = 2, JOBS_MAX = 2000, WOKEN_MS = 1200 };
enum pop { FROM_FIRST, FROM_BOTH, MOVE_FIRST, POPS };

static struct job {
    unsigned queue;
    uint64_t pushed_at; /* 0: not acknowledged */
    uint64_t missed_at; /* a pop that began after the push returned null */
    bool refused, taken, moved;
} jobs[JOBS_MAX];
static unsigned n_jobs, lost_pops;
static uint64_t waits_since[APPS];

static struct job *job_of(const struct resp *r)
{
    if (r->type != '$' || r->number < 0 || r->number >= n_jobs)
        app_fail("a queue holds a job that nobody pushed");
    return &jobs[r->number];
}

static void take(const struct resp *r)
{
    if (job_of(r)->taken)
        app_fail("job %u is taken twice", (unsigned)r->number);
    job_of(r)->taken = true;
}

static void on_pushed(struct app *a UNUSED, const struct resp *r, unsigned id)
{
    jobs[id].pushed_at = reply_is_ok(r) ? app_now() : 0;
    jobs[id].refused = !reply_is_ok(r) && !reply_is_unknown(r);
}

static void check_timeout(const struct app *a, enum pop pop)
{
    for (unsigned id = 0; id < n_jobs; id++) {
        struct job *j = &jobs[id];
        if (!j->pushed_at || j->taken || j->moved ||
            (j->queue && pop != FROM_BOTH))
            continue;
        if (!j->missed_at && j->pushed_at < waits_since[a->index])
            j->missed_at = app_now();
        if (!apps.faults &&
            MAX_OF(j->pushed_at, waits_since[a->index]) + WOKEN_MS < app_now())
            app_fail("connection %u overlooks job %u", a->connection, id);
    }
}

static void check_found(const struct app *a, const struct resp *r)
{
    if (job_of(r)->missed_at && job_of(r)->missed_at < waits_since[a->index])
        app_fail("a pop returned null while job %u was queued",
                 (unsigned)r->number);
}

static void on_popped(struct app *a, const struct resp *r, unsigned pop)
{
    if (reply_is_unknown(r)) {
        lost_pops += apps.faults && pop != MOVE_FIRST;
    } else if (r->type == '-') {
        /* An ordered connection may be held by an earlier unknown outcome. */
        if (reply_starts(r, "CLUSTERDOWN Hash slot") && !a->ordered)
            app_fail("connection %u: a blocking pop fails in an outage",
                     a->connection);
    } else if (r->type == '_') {
        check_timeout(a, pop);
    } else if (pop == MOVE_FIRST) {
        check_found(a, r);
        job_of(r)->moved = true;
    } else {
        check_found(a, reply_item(r, 1));
        take(reply_item(r, 1));
    }
}

static void step(struct app *a)
{
    static const char *const pops[] = {"BLPOP queue0", "BLPOP queue1 queue0",
                                       "BLMOVE queue0 working LEFT RIGHT"};
    unsigned pop = app_draw(POPS);

    if (a->index >= PRODUCERS) {
        waits_since[a->index] = app_now();
        app_send(a, on_popped, pop, "%s %s", pops[pop],
                 app_draw(2) ? "1.5" : "0.05");
        return;
    }
    while (!app_draw(3) && n_jobs < JOBS_MAX) {
        jobs[n_jobs].queue = !app_draw(4);
        app_send(a, on_pushed, n_jobs, "RPUSH queue%u %u", jobs[n_jobs].queue,
                 n_jobs);
        n_jobs++;
    }
}

static void on_rest(struct app *a UNUSED, const struct resp *r,
                    unsigned tag UNUSED)
{
    for (size_t i = 0; i < r->n; i++)
        take(&r->items[i]);
}

static void check(struct app *a)
{
    app_send(a, on_rest, 0, "LRANGE queue0 0 -1");
    app_send(a, on_rest, 0, "LRANGE queue1 0 -1");
    app_send(a, on_rest, 0, "LRANGE working 0 -1");
    app_wait(a);
    for (unsigned id = 0; id < n_jobs; id++) {
        const struct job *j = &jobs[id];
        if (j->refused && j->taken)
            app_fail("job %u was refused, but pushed", id);
        if (!j->taken && (j->moved || (j->pushed_at && !lost_pops--)))
            app_fail("job %u is lost", id);
    }
}

const struct app_workload queues_workload = {
    .apps = APPS, .pause_ms = 150, .step = step, .check = check};
