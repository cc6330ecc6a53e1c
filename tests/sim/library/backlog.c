/* backlog.c - see backlog.h. */
#include "tests/sim/library/backlog.h"

#include "proto/slot.h"
#include "tests/sim/library/program.h"

enum { READS = 600, READ_MS = 5, PATIENT_MS = 60000, IMPATIENT_MS = 1500 };
enum { STEP_NS = 1000, RESEND_MS = 1000, QUIET_MS = 4000 };

#define KEY "backlog"

static unsigned answers, attempts;

static void on_reply(struct program *p UNUSED, const struct coat_reply *r,
                     uint64_t tag UNUSED)
{
    if (r->status && r->status != COAT_NOT_FOUND && r->status != COAT_TIMEOUT)
        app_fail("a backlog causes %s", coat_status_name(r->status));
    answers += r->status != COAT_TIMEOUT;
    attempts += r->attempts;
}

static void read_key(struct program *p, unsigned times, struct coat_call how)
{
    answers = 0;
    program_enter(p);
    for (unsigned i = 0; i < times; i++)
        program_submitted(
            coat_get(p->client, COAT_STR(KEY), &how, THEN(p, on_reply, 0)));
    program_wait(p);
}

/* The tolerance is for the nodes' own reads, and for replies that are late. */
static void check_reads(struct program *p, unsigned times, struct coat_call how,
                        const char *kind)
{
    struct cluster *c = &apps.trial->c;
    const uint64_t before = c->count.reads;

    read_key(p, times, how);
    trial_run(apps.trial, QUIET_MS);
    if (answers < MIN_OF(times, how.timeout / READ_MS / 2) ||
        c->count.reads - before > answers + answers / 10)
        app_fail("%u answers to %s reads cost the work of %u", answers, kind,
                 (unsigned)(c->count.reads - before));
}

static void check_script(struct program *p)
{
    const struct coat_bytes words[] = {
        COAT_STR("EVAL"),
        COAT_STR("redis.call('set', KEYS[1], string.rep('x', 100)) "
                 "for i = 1, 700 do redis.call('lcs', KEYS[1], KEYS[1]) end"),
        COAT_STR("1"), COAT_STR(KEY)};
    const struct coat_call how = {.timeout = PATIENT_MS};
    const uint64_t began = app_now();

    attempts = 0;
    program_enter(p);
    program_submitted(coat_run(p->client, words, ARRAY_LEN(words), &how,
                               THEN(p, on_reply, 0)));
    program_wait(p);
    if (attempts != 1 || app_now() - began < RESEND_MS * 3 / 2)
        app_fail("a slow script is sent %u times in %u ms", attempts,
                 (unsigned)(app_now() - began));
}

static void rest(struct program *p UNUSED)
{
}

void backlog_check(void)
{
    static const struct workload idle = {.programs = 1, .step = rest};
    static uint64_t replies;
    struct trial *t = apps.trial;
    const struct cluster_map *map = trial_elect(t, 0)->map;
    const uint32_t group = map->owner[slot_of(slice_str(KEY))];
    const bool is_upgraded = map->level == FEATURE_LEVEL;
    struct coat_call how = {.timeout = PATIENT_MS};
    struct program *p;

    apps.nodes.overloaded = apps.nodes.crowded = apps.nodes.lost_replies = 0;
    nodes_configure(&apps.nodes);
    library.calm_from = UINT64_MAX;
    library.watch_lag_ms = 0;
    p = programs_add(&idle, &replies);
    read_key(p, 1, how);
    t->c.o.step_ns = STEP_NS;
    check_script(p);
    t->c.o.get_steps = READ_MS * 1000000 / STEP_NS;
    check_reads(p, READS, how, "linearizable");
    how.consistency = COAT_STALE;
    check_reads(p, 2 * READS, how, "stale");
    how.consistency = COAT_DEFAULT;
    check_reads(p, READS, (struct coat_call){.timeout = IMPATIENT_MS},
                "impatient");
    if (t->c.o.nodes > 1) {
        sockets_cut(p, trial_leader(t, group), CUT_RESET);
        check_reads(p, READS, how, "forwarded");
        if (is_upgraded)
            check_reads(p, READS, (struct coat_call){.timeout = IMPATIENT_MS},
                        "impatient forwarded");
    }
    t->c.o.step_ns = 0;
}
