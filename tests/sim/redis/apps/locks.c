/* locks.c - clients queue for one lock, and move to other nodes meanwhile. A
 * request has an ID, an owner or neither.
 *
 * The lock has one holder, and tokens rise. An ID gets one token, and its
 * release one answer. In a stable cluster nobody passes a waiter, even one that
 * has moved, if its request has a name. */
#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/redis/app.h"

enum {
    APPS = 5,
    TTL_MS = 1500,
    LEASE_MS = TTL_MS / 10 * 9,
    WAIT_MS = 4000,
    ARRIVAL_MS = 100, /* by then, a request is in the queue */
};

static struct locker {
    enum { IDLE, ASKING, HOLDING, RELEASING } state;
    enum { BY_ID, BY_OWNER, UNNAMED } naming;
    unsigned request; /* makes its names unique */
    uint64_t token, until;
    uint64_t sent_at;          /* of the command under way; else 0 */
    uint64_t earliest, latest; /* the bounds of its place in line */
    bool released;             /* a release with an ID has answered 1 */
} lockers[APPS];

static unsigned requests;
static uint64_t last_token, freed_at;

static const char *id_of(const struct locker *k, const char *step)
{
    static char text[48];

    snprintf(text, sizeof text, "COAT.ONCE %s%u ", step, k->request);
    return k->naming == BY_ID ? text : "";
}

static bool clocks_have_jumped(void)
{
    return apps.trial->faults.count[FAULT_clock];
}

static bool is_held(void)
{
    for (const struct locker *x = lockers; x < lockers + APPS; x++)
        if (x->until > app_now())
            return true;
    return false;
}

static void check_holder(const struct locker *k)
{
    if (k->until <= app_now() || clocks_have_jumped())
        return;
    if (k->token < last_token)
        app_fail("token %" PRIu64 " is reported after a higher one", k->token);
    for (const struct locker *x = lockers; x < lockers + APPS; x++)
        if (x != k && x->until > app_now())
            app_fail("requests %u and %u hold the lock", k->request,
                     x->request);
}

static void check_turn(const struct locker *k)
{
    for (const struct locker *x = lockers; x < lockers + APPS; x++)
        if (apps.stable && x != k && x->state == ASKING && !x->token &&
            x->sent_at && x->sent_at + ARRIVAL_MS < freed_at &&
            x->sent_at + WAIT_MS > app_now() &&
            x->latest + ARRIVAL_MS < k->earliest)
            app_fail("request %u passes request %u", k->request, x->request);
}

/* Returns true if the command has been answered. */
static bool is_answer(const struct resp *r)
{
    if (r && r->type == '-' && !reply_starts(r, "LOST") &&
        !reply_starts(r, "OOM") && (apps.stable || !reply_is_outage(r)))
        app_fail("a lock gets %.*s", (int)r->text.size, r->text.data);
    return reply_is_ok(r);
}

static void on_locked(struct app *a, const struct resp *r, unsigned tag UNUSED)
{
    struct locker *k = &lockers[a->index];
    const uint64_t sent_at = k->sent_at;

    k->sent_at = 0;
    if (!is_answer(r)) {
        if (r && reply_starts(r, "LOST"))
            *k = (struct locker){0};
        return;
    }
    if (k->token && (uint64_t)r->number != k->token)
        app_fail("request %u gets another answer", k->request);
    if (r->type == '_') {
        k->state = IDLE;
        return;
    }
    if (!k->token)
        check_turn(k);
    k->state = HOLDING;
    k->token = (uint64_t)r->number;
    k->until = MAX_OF(k->until, sent_at + LEASE_MS);
    check_holder(k);
    last_token = MAX_OF(last_token, k->token);
}

static void on_renewed(struct app *a, const struct resp *r, unsigned tag UNUSED)
{
    struct locker *k = &lockers[a->index];

    if (!is_answer(r))
        return;
    if (!r->number && k->until > app_now() && !clocks_have_jumped())
        app_fail("request %u loses its lock early", k->request);
    k->until = r->number ? k->sent_at + LEASE_MS : 0;
    check_holder(k);
}

static void on_released(struct app *a, const struct resp *r,
                        unsigned tag UNUSED)
{
    struct locker *k = &lockers[a->index];

    if (!is_answer(r))
        return;
    if (k->released && !r->number)
        app_fail("the release of request %u gets another answer", k->request);
    k->released = r->number;
    if (k->naming != BY_ID || app_draw(3))
        k->state = IDLE;
}

static void ask(struct app *a, struct locker *k, bool keeps_place)
{
    char owner[32] = "";

    if (!keeps_place)
        k->latest = app_now();
    if (k->naming == BY_OWNER)
        snprintf(owner, sizeof owner, " OWNER o%u", k->request);
    k->state = ASKING;
    k->sent_at = app_now();
    app_send(a, on_locked, 0, "%sCOAT.LOCK lock %u WAIT %u%s", id_of(k, "take"),
             TTL_MS, WAIT_MS, owner);
}

static void move(struct cluster *c, struct sim_loop *l UNUSED, void *arg,
                 bool dropped)
{
    struct app *a = arg;
    struct locker *k = &lockers[a->index];
    struct sim_node *n = &c->nodes[app_draw(c->o.nodes)];
    const bool keeps_place = k->naming != UNNAMED && k->sent_at && is_held() &&
                             k->sent_at + ARRIVAL_MS < app_now();

    if (!dropped && apps.loading && k->state == ASKING && !cluster_is_out(n) &&
        app_connect(a, n, PORT_ORDINARY))
        ask(a, k, keeps_place);
}

/* A waiter that has just moved may miss this turn, or use it up. */
static void note_release(void)
{
    freed_at = app_now();
    for (struct locker *x = lockers; x < lockers + APPS; x++)
        if (x->sent_at + ARRIVAL_MS >= freed_at)
            x->latest = x->sent_at;
}

static void step(struct app *a)
{
    struct locker *k = &lockers[a->index];

    if (k->state == IDLE) {
        *k = (struct locker){.state = ASKING, .naming = app_draw(3),
                             .request = ++requests, .earliest = app_now()};
        if (app_draw(4))
            cluster_later(&apps.trial->c, NULL, app_draw(1500), move, a);
    }
    if (k->state == ASKING ||
        (k->state == HOLDING && k->naming == BY_ID && !app_draw(4))) {
        ask(a, k, false);
    } else if (k->state == HOLDING && app_draw(4)) {
        k->sent_at = app_now();
        app_send(a, on_renewed, 0, "%sCOAT.RENEW lock %" PRIu64 " %u",
                 id_of(k, "keep"), k->token, TTL_MS);
    } else {
        if (k->state == HOLDING)
            note_release();
        k->state = RELEASING;
        k->until = 0;
        app_send(a, on_released, 0, "%sCOAT.UNLOCK lock %" PRIu64,
                 id_of(k, "free"), k->token);
    }
}

const struct app_workload locks_workload = {
    .apps = APPS, .pause_ms = 150, .sends_nonsense = true, .step = step};
