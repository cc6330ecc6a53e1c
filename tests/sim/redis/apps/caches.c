/* caches.c - clients cache counters with CLIENT TRACKING, and increment them.
 *
 * An outdated value must be invalidated: soon without faults, and otherwise
 * after healing. */
#include <stdlib.h>

#include "tests/sim/redis/app.h"

enum {
    APPS = 4,
    KEYS = 16,
    PREFIX = sizeof "cached:" - 1,
    INVALIDATED_MS = 1500,
    FLUSHED_MS = 7000, /* a node that lags for 5 s flushes the caches */
};

static struct cache {
    const struct app *app;
    unsigned connection; /* that tracks; 0: none */
    struct cached {
        bool valid;
        int64_t value;
        uint64_t outdated_since;
    } keys[KEYS];
} caches[APPS];
static int64_t newest[KEYS];

/* Returns true if a cache is outdated. Fails if that has lasted `limit_ms`. */
static bool find_outdated(uint64_t limit_ms)
{
    bool found = false;

    for (struct cache *c = caches; c < caches + APPS; c++) {
        if (!c->connection || c->app->connection != c->connection)
            continue;
        for (unsigned key = 0; key < KEYS; key++) {
            struct cached *k = &c->keys[key];
            if (!k->valid || k->value >= newest[key])
                continue;
            found = true;
            if (!k->outdated_since)
                k->outdated_since = app_now();
            if (app_now() - k->outdated_since > limit_ms)
                app_fail("connection %u gets no invalidation of cached:%u",
                         c->connection, key);
        }
    }
    return found;
}

static void on_value(struct app *a UNUSED, const struct resp *r, unsigned key)
{
    if (reply_is_ok(r))
        newest[key] = MAX_OF(newest[key], r->number);
}

static void on_read(struct app *a, const struct resp *r, unsigned key)
{
    if (reply_is_ok(r))
        caches[a->index].keys[key] = (struct cached){true, r->number};
}

static void pushed(struct app *a, const struct resp *r)
{
    struct cache *c = &caches[a->index];
    const struct resp *keys = reply_item(r, 1);

    if (keys->type == '_')
        memset(c->keys, 0, sizeof c->keys);
    for (size_t i = 0; i < keys->n; i++) {
        const char *name = (const char *)keys->items[i].text.data;
        if (!reply_starts(&keys->items[i], "cached:"))
            app_fail("connection %u is told of a key that it does not track",
                     a->connection);
        c->keys[strtoul(name + PREFIX, NULL, 10) % KEYS].valid = false;
    }
}

static void step(struct app *a)
{
    if (!apps.faults)
        find_outdated(INVALIDATED_MS);
    for (unsigned n = 1 + app_draw(4); n; n--) {
        unsigned key = app_draw(KEYS);
        if (!app_draw(6))
            app_send(a, on_value, key, "INCR cached:%u", key);
        else if (!caches[a->index].keys[key].valid)
            app_send(a, on_read, key, "%s cached:%u",
                     app_draw(5) ? "GET"
                                 : "EVAL return\tredis.call('get',KEYS[1]) 1",
                     key);
    }
}

static void on_tracking(struct app *a, const struct resp *r,
                        unsigned tag UNUSED)
{
    caches[a->index] = (struct cache){a, reply_is_ok(r) ? a->connection : 0};
}

static void connected(struct app *a)
{
    app_send(a, on_tracking, 0, "CLIENT TRACKING ON%s",
             app_draw(3) ? "" : " BCAST PREFIX cached:");
}

static void check(struct app *a)
{
    for (unsigned key = 0; key < KEYS; key++)
        app_send(a, on_value, key, "GET cached:%u", key);
    app_wait(a);
    while (find_outdated(apps.faults ? FLUSHED_MS : INVALIDATED_MS))
        trial_run(apps.trial, 100);
}

const struct app_workload caches_workload = {
    .apps = APPS, .pause_ms = 120, .connected = connected, .step = step,
    .pushed = pushed, .check = check};
