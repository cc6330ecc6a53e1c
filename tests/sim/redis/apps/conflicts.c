/* conflicts.c - clients watch a lock that they also take and release.
 *
 * EXEC must fail if the lock was certainly taken after the WATCH, even if it is
 * absent again. */
#include "tests/sim/redis/app.h"

enum { APPS = 3 };

static unsigned sent, newest_taken; /* attempts to take the lock, by number */
static struct watcher {
    unsigned connection; /* that watches; 0: none */
    unsigned sent;       /* when WATCH was answered */
} watchers[APPS];

static void on_taken(struct app *a UNUSED, const struct resp *r,
                     unsigned number)
{
    if (reply_is_ok(r))
        newest_taken = MAX_OF(newest_taken, number);
}

static void on_watched(struct app *a, const struct resp *r UNUSED,
                       unsigned tag UNUSED)
{
    watchers[a->index] = (struct watcher){a->connection, sent};
}

static void on_exec(struct app *a, const struct resp *r, unsigned conflicts)
{
    if (conflicts && r && r->type == '*')
        app_fail("connection %u: EXEC overlooks a conflict", a->connection);
}

static void step(struct app *a)
{
    struct watcher *w = &watchers[a->index];
    unsigned key = app_draw(4);

    if (!app_draw(4)) {
        app_send(a, on_taken, ++sent, "SET lock 1");
        if (app_draw(4))
            app_send(a, NULL, 0, "DEL lock");
    } else if (w->connection != a->connection) {
        app_send(a, on_watched, 0, "WATCH lock");
    } else {
        app_send(a, NULL, 0, "MULTI");
        app_send(a, NULL, 0, "%s guarded%u", app_draw(4) ? "INCR" : "GET", key);
        app_send(a, on_exec, newest_taken > w->sent, "EXEC");
        w->connection = 0;
    }
}

const struct app_workload conflicts_workload = {
    .apps = APPS, .pause_ms = 200, .step = step};
