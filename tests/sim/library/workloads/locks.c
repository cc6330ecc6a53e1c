/* locks.c - two programs hold an election, or take its lock asynchronously, and
 * two take it with blocking calls. Each holder writes a key with its token.
 *
 * No two programs hold the lock at a time, even if one is paused, unless clocks
 * jump. Tokens rise, and no write with an older token follows a newer one. */
#include "tests/sim/library/program.h"

enum { ELECTORS = 2, PROGRAMS = 4, TTL_MS = 600, LEASE_MS = TTL_MS / 10 * 9 };

static struct holder {
    struct program *program;
    struct coat_election *election;
    struct coat_lock *lock;
    bool ending;
    bool believes;  /* its lock was acquired, and not reported lost */
    bool over;      /* its lock was refused or lost */
    uint64_t token; /* the last one that it got */
    uint64_t until; /* of a lock: it was promised to last so long */
} holders[PROGRAMS];

static uint64_t fenced_version, fenced_token; /* of the latest write */

static bool holds(const struct holder *h)
{
    if (h->lock)
        return coat_lock_token(h->lock);
    return h->election ? coat_election_token(h->election)
                       : app_now() < h->until;
}

static void on_acquired(struct holder *h, uint64_t token)
{
    cluster_say(&apps.trial->c, "program %u has the lock", h->program->number);
    if (token < h->token)
        app_fail("the token of program %u goes back", h->program->number);
    h->token = token;
    for (const struct holder *x = holders; x < holders + PROGRAMS; x++)
        if (x != h && (x->token == token || (!clocks_have_jumped() &&
                                             (holds(x) || x->token > token))))
            app_fail("program %u gets the lock of program %u",
                     h->program->number, x->program->number);
}

static void on_written(struct program *p UNUSED, const struct coat_reply *r,
                       uint64_t token)
{
    if (r->status)
        return;
    if (r->version > fenced_version ? token < fenced_token
                                    : token > fenced_token)
        app_fail("a write with an old token follows one with a new token");
    fenced_version = MAX_OF(fenced_version, r->version);
    fenced_token = MAX_OF(fenced_token, token);
}

/* ---- elections ---- */

static void on_change(uint64_t token, void *user)
{
    struct holder *h = user;

    if (!token)
        return;
    if (coat_election_token(h->election) != token)
        app_fail("program %u is elected after its lease has run out",
                 h->program->number);
    program_outcome(h->program, app_now(), COAT_OK, "");
    on_acquired(h, token);
}

static void on_left(void *user)
{
    struct holder *h = user;

    h->election = NULL;
    h->lock = NULL;
    h->ending = h->believes = h->over = false;
    h->program->pending--;
}

static void leave(struct holder *h)
{
    if (h->ending)
        return;
    h->ending = true;
    h->program->pending++;
    if (h->lock)
        coat_lock_release(h->lock, on_left, h);
    else
        coat_election_end(h->election, on_left, h);
}

static void on_locked(const struct coat_reply *r, void *user)
{
    struct holder *h = user;

    if (h->believes || h->over || h->ending ||
        coat_lock_token(h->lock) != r->version)
        app_fail("program %u is told of a lock that it does not have",
                 h->program->number);
    h->over = r->status;
    h->believes = !r->status;
    if (r->status)
        return;
    program_outcome(h->program, app_now(), COAT_OK, "");
    on_acquired(h, r->version);
}

static void on_lost(const struct coat_reply *r UNUSED, void *user)
{
    struct holder *h = user;

    if (!h->believes || h->ending || holds(h))
        app_fail("program %u is told of a loss wrongly", h->program->number);
    h->believes = false;
    h->over = true;
    if (app_draw(2))
        leave(h);
}

static void take(struct holder *h)
{
    const unsigned patience = app_draw(4) * TTL_MS;

    if (coat_lock_acquire(h->program->client, COAT_STR("lock"),
                          COAT_STR("async"), TTL_MS, patience, on_locked,
                          on_lost, h, &h->lock))
        app_fail("the lock of program %u is refused", h->program->number);
}

static void join(struct holder *h)
{
    struct program *p = h->program;

    h->election = coat_election_new(p->client, COAT_STR("lock"),
                                    text_of("%u", p->number), TTL_MS, on_change,
                                    h);
    if (library.calm_from == UINT64_MAX && !app_draw(3))
        program_pause_after_sending(p, TTL_MS / 2 + app_draw(TTL_MS));
}

/* It also writes after its leadership has ended, as a paused program would. */
static void step_elector(struct program *p, struct holder *h)
{
    const struct coat_write fence = {.flags = COAT_IF_FENCE, .fence = h->token};

    if (!h->election && !h->lock)
        (app_draw(2) ? join : take)(h);
    else if (!h->ending && !app_draw(h->over ? 2 : holds(h) ? 6 : 40))
        leave(h);
    else if (h->token && !p->pending)
        program_submitted(coat_set_with(p->client, COAT_STR("guarded"),
                                        text_of("%u", p->number), &fence, NULL,
                                        THEN(p, on_written, h->token)));
}

/* ---- blocking calls ---- */

static bool succeeds(struct program *p, uint64_t began, enum coat_status status)
{
    program_outcome(p, began, status, coat_session_detail(p->session));
    return status == COAT_OK;
}

static void write_fenced(struct program *p, uint64_t token)
{
    const struct coat_write fence = {.flags = COAT_IF_FENCE, .fence = token};
    const uint64_t began = app_now();
    const struct coat_reply *reply;

    if (succeeds(p, began,
                 coat_set_with_wait(p->session, COAT_STR("guarded"),
                                    COAT_STR("locker"), &fence, NULL, &reply)))
        on_written(p, reply, token);
}

static void step_locker(struct program *p, struct holder *h)
{
    const struct coat_bytes name = COAT_STR("lock");
    const unsigned patience = app_draw(2) * TTL_MS;
    uint64_t began = app_now(), token;

    if (!succeeds(p, began,
                  coat_lock_wait(p->session, name, COAT_STR("locker"), TTL_MS,
                                 patience, &token)))
        return;
    do {
        h->until = began + LEASE_MS;
        on_acquired(h, token);
        program_sleep(p, app_draw(TTL_MS / 2));
        write_fenced(p, token);
        began = app_now();
    } while (app_draw(2) && succeeds(p, began, coat_lock_keep(p->session, name,
                                                              token, TTL_MS)));
    if (!app_draw(5))
        return; /* it expires */
    h->until = 0;
    began = app_now();
    succeeds(p, began, coat_unlock(p->session, name, token));
}

static void step(struct program *p)
{
    holders[p->index].program = p;
    if (p->session)
        step_locker(p, &holders[p->index]);
    else
        step_elector(p, &holders[p->index]);
}

static bool has_leader(struct trial *t UNUSED, void *arg UNUSED)
{
    return holds(&holders[0]) || holds(&holders[1]);
}

static void check(struct program *p)
{
    holders[0].program = p;
    if (holders[0].lock) {
        leave(&holders[0]);
        program_wait(p);
    }
    if (!holders[0].election)
        join(&holders[0]);
    program_wait(p);
    /* A lock may have a deadline of a clock that was ahead. */
    if (!clocks_have_jumped())
        trial_wait(apps.trial, 15000, has_leader, NULL, "an elected program");
    for (struct holder *h = holders; h < holders + ELECTORS; h++) {
        if (!h->election && !h->lock)
            continue;
        program_enter(h->program);
        leave(h);
        program_wait(h->program);
    }
}

const struct workload library_locks = {
    .programs = PROGRAMS, .sessions = PROGRAMS - ELECTORS, .pause_ms = 200,
    .step = step, .check = check};
