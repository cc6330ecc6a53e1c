/* snapshots.c - one program moves jobs between two names, in transactions
 * across groups. Others list or count them, by default or with COAT_SNAPSHOT:
 * at once, in small pages, or from cursors. Some jobs also have two keys that
 * expire together.
 *
 * Every snapshot has each job exactly once, and no older than when it began.
 * A default scan may do without one, but not once the cluster is quiet. */
#include <stdlib.h>

#include "tests/sim/library/program.h"

enum { JOBS = 6, PROGRAMS = 3, NAMES = 4, LEASES = 2 };

/* A job's value counts its moves, and its name follows from that. */
static unsigned moves[JOBS];
static bool moving[JOBS], created;

static struct lister {
    struct program *program;
    struct coat_scan *scan;
    char *cursor;
    bool counting, paused, is_quiet;
    unsigned flags, oldest[JOBS], seen[NAMES][JOBS];
    uint64_t began, limit, entries;
} listers[PROGRAMS];

static struct coat_bytes name_of(unsigned name, unsigned job)
{
    return text_of("job%c%u", 'a' + name, job);
}

static void on_moved(struct program *p UNUSED, const struct coat_reply *r,
                     uint64_t job)
{
    moving[job] = false;
    moves[job] += !r->status;
    created = true;
    for (unsigned i = 0; i < JOBS; i++)
        created &= moves[i] > 0;
}

/* A move may be repeated, or take effect late, after an unknown outcome. */
static void move(struct program *p, unsigned job)
{
    struct coat_transaction *t = coat_transaction_new();
    const unsigned n = moves[job] + 1;
    struct coat_write lease = {.ttl = 1 + app_draw(300)};

    coat_transaction_delete(t, name_of(!(n % 2), job), NULL);
    coat_transaction_set(t, name_of(n % 2, job), text_of("%u", n), NULL);
    for (unsigned name = LEASES; job == 0 && name < NAMES; name++)
        coat_transaction_set(t, name_of(name, job), text_of("%u", n), &lease);
    moving[job] = true;
    program_submitted(
        coat_transact(p->client, t, NULL, THEN(p, on_moved, job)));
    coat_transaction_free(t);
}

static void on_entry(const struct coat_entry *e, void *user)
{
    struct lister *l = user;
    const unsigned name = ((const uint8_t *)e->key.data)[3] - 'a';
    const unsigned job = number_in(e->key);

    if (name >= NAMES || job >= JOBS || l->seen[name][job])
        app_fail("a snapshot has a wrong key, or one twice");
    l->seen[name][job] = number_in(e->value);
    l->entries++;
    l->paused = apps.loading && !app_draw(10);
    if (l->paused)
        coat_scan_pause(l->scan);
}

static void check_listing(const struct lister *l)
{
    for (unsigned job = 0; job < JOBS; job++) {
        const unsigned a = l->seen[0][job], b = l->seen[1][job];
        const unsigned lease = l->seen[LEASES][job];

        if (!a == !b)
            app_fail("a snapshot has job %u %s", job, a ? "twice" : "nowhere");
        if (a + b < l->oldest[job])
            app_fail("a snapshot lacks an earlier move of job %u", job);
        if (lease && lease != a + b)
            app_fail("a snapshot has half of a move of job %u", job);
        if (lease != l->seen[LEASES + 1][job] && !clocks_have_jumped())
            app_fail("a snapshot has half of the keys that expire together");
    }
}

/* A fault or a replica's move may end a snapshot, but only with this error. */
static bool is_lost(const struct lister *l, enum coat_status status)
{
    return status == COAT_COMPACTED && !apps.stable && l->flags & COAT_SNAPSHOT;
}

/* Returns true if the result claims to be a snapshot, as it must at times. */
static bool claims(const struct lister *l, bool is_snapshot)
{
    if (!is_snapshot &&
        (l->flags & COAT_SNAPSHOT || (l->is_quiet && apps.stable)))
        app_fail("a scan or count has no snapshot");
    return is_snapshot;
}

/* A limit has cut the listing short, so only its start can be checked. */
static void check_start(const struct lister *l)
{
    for (unsigned job = 0; job < JOBS; job++)
        if (l->seen[0][job] && l->seen[1][job])
            app_fail("the start of a snapshot has job %u twice", job);
}

static void on_end(enum coat_status status, const char *detail, void *user)
{
    struct lister *l = user;

    free(l->cursor);
    l->cursor = NULL;
    if (!is_lost(l, status) &&
        program_outcome(l->program, l->began, status, detail) &&
        claims(l, coat_scan_is_snapshot(l->scan))) {
        if (!l->limit || l->entries < l->limit)
            check_listing(l);
        else if (l->flags & COAT_SNAPSHOT)
            l->cursor = coat_scan_cursor(l->scan);
        else
            check_start(l);
    }
    l->scan = NULL;
    l->paused = false;
}

static void on_count(enum coat_status status, uint64_t count,
                     const char *detail, void *user)
{
    struct lister *l = user;

    l->counting = false;
    if (!is_lost(l, status) &&
        program_outcome(l->program, l->began, status, detail) &&
        claims(l, !coat_split_reason(l->program->client)) && count != JOBS)
        app_fail("a snapshot counts %u jobs", (unsigned)count);
}

static void start(struct lister *l)
{
    struct coat_scan_options o = COAT_SCAN_OPTIONS;

    if (!l->cursor) {
        *l = (struct lister){l->program, .began = app_now(),
                             .counting = !app_draw(5),
                             .is_quiet = !apps.loading,
                             .flags = app_draw(2) ? COAT_REVERSE : 0};
        l->flags |= app_draw(2) ? COAT_SNAPSHOT : 0;
        memcpy(l->oldest, moves, sizeof moves);
    }
    o.prefix = COAT_STR("job");
    o.flags = l->flags;
    if (l->counting) {
        o.end = COAT_STR("jobc");
        program_submitted(coat_count(l->program->client, &o, on_count, l));
        return;
    }
    o.page_keys = app_draw(2) ? 0 : 1 + app_draw(2);
    o.limit = l->limit = app_draw(3) ? 0 : 1 + app_draw(JOBS);
    o.cursor = l->cursor;
    l->entries = 0;
    program_submitted(
        coat_scan_start(l->program->client, &o, on_entry, on_end, l, &l->scan));
}

static void go_on(struct lister *l)
{
    if (!l->scan && !l->counting)
        start(l);
    else if (l->paused)
        coat_scan_resume(l->scan);
    l->paused = false;
}

static void step(struct program *p)
{
    listers[p->index].program = p;
    if (p->index && created)
        go_on(&listers[p->index]);
    for (unsigned job = 0; !p->index && job < JOBS; job++)
        if (!moving[job] && (!moves[job] || !app_draw(4)))
            move(p, job);
}

static bool is_idle(struct trial *t UNUSED, void *lister)
{
    const struct lister *l = lister;

    return !l->scan && !l->counting;
}

static void check(struct program *p UNUSED)
{
    for (struct lister *l = listers + 1; l < listers + PROGRAMS; l++)
        for (bool again = l->program && created; again; again = l->cursor) {
            program_enter(l->program);
            go_on(l);
            program_flush(l->program);
            trial_wait(apps.trial, 60000, is_idle, l, "the end of a snapshot");
        }
}

const struct workload library_snapshots = {
    .programs = PROGRAMS, .pause_ms = 100, .step = step, .check = check};
