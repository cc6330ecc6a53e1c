/* waiters.c - one candidate and three blocking programs queue for a lock whose
 * TTL outlasts the trial. Waits run out of patience, or are cancelled.
 *
 * The lock has one holder, and tokens rise. No wait ends early. Without faults,
 * nobody passes a waiter. Each holder releases the lock, so it must be free at
 * the end, unless a call has said that it may not be. */
#include "tests/sim/library/program.h"

enum {
    PROGRAMS = 4,
    TTL_MS = 3600000,
    ARRIVAL_MS = 150,  /* by then, a call is in the queue */
    TIMEOUT_MS = 5000, /* the library's default */
};
#define NAME COAT_STR("queued")

static struct waiter_state {
    struct program *program;
    struct coat_election *election;
    bool ending, holds;
    uint64_t began, waits_until; /* of its current wait */
    uint64_t cancelled_at;       /* 0: it was not */
} waiters[PROGRAMS];

static uint64_t last_token;
static bool may_be_taken; /* a cancellation has timed out */

static void on_acquired(struct waiter_state *w, uint64_t token)
{
    const bool fair = apps.stable;

    cluster_say(&apps.trial->c, "program %u has its turn", w->program->number);
    if (token <= last_token && !clocks_have_jumped())
        app_fail("the token of program %u is too low", w->program->number);
    last_token = token;
    w->waits_until = 0;
    for (const struct waiter_state *x = waiters; x < waiters + PROGRAMS; x++) {
        if (x->holds && !clocks_have_jumped())
            app_fail("programs %u and %u hold the lock", w->program->number,
                     x->program->number);
        if (fair && x->waits_until > app_now() &&
            x->began + ARRIVAL_MS < w->began)
            app_fail("program %u passes program %u", w->program->number,
                     x->program->number);
    }
    w->holds = true;
}

static void begin_wait(struct waiter_state *w, uint64_t patience)
{
    w->began = app_now();
    w->waits_until = w->began + patience;
    w->cancelled_at = 0;
}

static void note_cancel(struct waiter_state *w)
{
    w->cancelled_at = app_now();
    w->waits_until = 0;
    w->holds = false;
}

static void check_cancel(const struct waiter_state *w)
{
    may_be_taken |= apps.faults && app_now() >= w->cancelled_at + TIMEOUT_MS;
}

/* ---- the candidate ---- */

static void on_change(uint64_t token, void *user)
{
    struct waiter_state *w = user;

    w->holds = false;
    if (token)
        on_acquired(w, token);
}

static void on_left(void *user)
{
    struct waiter_state *w = user;

    check_cancel(w);
    w->election = NULL;
    w->ending = false;
    w->program->pending--;
}

static void leave(struct waiter_state *w)
{
    note_cancel(w);
    w->ending = true;
    w->program->pending++;
    coat_election_end(w->election, on_left, w);
}

static void step_candidate(struct program *p, struct waiter_state *w)
{
    if (!w->election) {
        begin_wait(w, TTL_MS);
        w->election = coat_election_new(p->client, NAME, COAT_STR("owner"),
                                        TTL_MS, on_change, w);
    } else if (!w->ending && !app_draw(w->holds ? 2 : 8)) {
        leave(w);
    }
}

/* ---- blocking calls ---- */

static void cancel(struct cluster *c UNUSED, struct sim_loop *l UNUSED,
                   void *arg, bool dropped)
{
    struct waiter_state *w = arg;

    if (dropped || !w->waits_until)
        return;
    note_cancel(w);
    coat_session_cancel(w->program->session);
}

static void release(struct program *p, uint64_t token)
{
    for (;; program_sleep(p, 50)) {
        const uint64_t began = app_now();
        const enum coat_status st = coat_unlock(p->session, NAME, token);
        if (program_outcome(p, began, st, coat_session_detail(p->session)))
            return;
    }
}

static void step_locker(struct program *p, struct waiter_state *w)
{
    const unsigned patience = app_draw(3) ? app_draw(125u << app_draw(7)) : 0;
    enum coat_status st;
    uint64_t token;

    begin_wait(w, patience);
    if (!app_draw(4))
        cluster_later(&apps.trial->c, NULL, app_draw(4u << app_draw(8)), cancel,
                      w);
    st = coat_lock_wait(p->session, NAME, COAT_STR("owner"), TTL_MS, patience,
                        &token);
    w->waits_until = 0;
    coat_session_resume(p->session);
    if (w->cancelled_at)
        check_cancel(w);
    else
        program_outcome(p, w->began, st, coat_session_detail(p->session));
    if (st && !w->cancelled_at && st != COAT_DISK_FULL &&
        app_now() - w->began < patience - patience / 5) /* clocks drift */
        app_fail("the wait of program %u ends early: %s", p->number,
                 coat_status_name(st));
    if (st)
        return;
    on_acquired(w, token);
    program_sleep(p, app_draw(2) * app_draw(400));
    w->holds = false;
    release(p, token);
}

static void step(struct program *p)
{
    waiters[p->index].program = p;
    (p->session ? step_locker : step_candidate)(p, &waiters[p->index]);
}

static void on_read(struct program *p UNUSED, const struct coat_reply *r,
                    uint64_t tag UNUSED)
{
    if (r->status != COAT_NOT_FOUND && !may_be_taken)
        app_fail("the lock is taken, but nobody holds it");
}

static void check(struct program *p)
{
    if (waiters[0].election && !waiters[0].ending)
        leave(&waiters[0]);
    program_wait(p);
    program_submitted(coat_get(p->client, NAME, NULL, THEN(p, on_read, 0)));
    program_wait(p);
}

const struct workload library_waiters = {.programs = PROGRAMS,
                                         .sessions = PROGRAMS - 1,
                                         .pause_ms = 100,
                                         .step = step,
                                         .check = check};
