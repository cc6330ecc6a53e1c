/* stale_reads.c - see stale_reads.h.
 *
 * The nearest replica serves the reads, and equally near ones share them. One
 * that is cut off, paused or lagging is left until it has recovered. */
#include "tests/sim/library/stale_reads.h"

#include "proto/slot.h"
#include "tests/sim/library/program.h"
#include "tests/sim/redis/scenario.h"

enum { FAR_MS = 30, VALUE_BYTES = 2000, READS = 40, NOTICED_MS = 2500 };
enum { PAUSE_MS = 3 * NOTICED_MS, STALL_MS = 8 * NOTICED_MS };

#define KEY "nearby"

static char value[VALUE_BYTES];

static void on_written(struct program *p UNUSED, const struct coat_reply *r,
                       uint64_t tag UNUSED)
{
    if (r->status)
        app_fail("stale reads: a write ends %s", coat_status_name(r->status));
}

static void write_value(struct program *p, char letter)
{
    const struct coat_call how = {.timeout = 30000};

    memset(value, letter, sizeof value);
    program_submitted(coat_set(p->client, COAT_STR(KEY),
                               COAT_BYTES(value, sizeof value), &how,
                               THEN(p, on_written, 0)));
    program_wait(p);
}

static void on_read(struct program *p UNUSED, const struct coat_reply *r,
                    uint64_t is_checked)
{
    if (is_checked && (r->value.size != sizeof value ||
                       memcmp(r->value.data, value, sizeof value) != 0))
        app_fail("a stale read misses an old write: %s",
                 coat_status_name(r->status));
}

static void read_value(struct program *p, bool is_checked)
{
    const struct coat_call how = {.consistency = COAT_STALE};

    program_submitted(
        coat_get(p->client, COAT_STR(KEY), &how, THEN(p, on_read, is_checked)));
    program_wait(p);
}

/* Lets the client notice a change. Then checks that `n` serves between `least`
 * and `most` percent of the reads. */
static void expect_share(struct program *p, const struct sim_node *n,
                         unsigned least, unsigned most, const char *state)
{
    uint64_t share;

    for (uint64_t end = app_now() + NOTICED_MS; app_now() < end;) {
        trial_run(apps.trial, 50);
        program_enter(p);
        read_value(p, false);
    }
    p->received[n->place] = 0;
    for (unsigned i = 0; i < READS; i++)
        read_value(p, true);
    share = p->received[n->place] / VALUE_BYTES * 100 / READS;
    if (share < least || share > most)
        app_fail("node %u is %s, and serves %u%% of the stale reads", n->id,
                 state, (unsigned)share);
}

static void place(struct program *p, const struct sim_node *near)
{
    for (unsigned i = 0; i < CLUSTER_NODES_MAX; i++)
        p->far_ms[i] = near && i == near->place ? 0 : FAR_MS;
}

void stale_reads_check(struct program *p)
{
    struct trial *t = apps.trial;
    const struct cluster_map *map = trial_elect(t, 0)->map;
    const struct map_group *g =
        map_group_find(map, map->owner[slot_of(slice_str(KEY))]);
    struct sim_node *near =
        cluster_node(&t->c, g->replicas[app_draw(g->n_replicas)].node);

    if (g->n_replicas < 3 || g->n_replicas > 5)
        return;
    library.calm_from = UINT64_MAX;
    library.watch_lag_ms = 0;
    program_enter(p);
    write_value(p, 'a');
    place(p, near);
    expect_share(p, near, 90, 110, "nearest");
    trial_isolate(t, near, true);
    write_value(p, 'b');
    expect_share(p, near, 0, 10, "cut off");
    trial_isolate(t, near, false);
    front_trial_settle(t);
    expect_share(p, near, 90, 110, "connected again");
    near->paused_until = t->c.now + PAUSE_MS;
    expect_share(p, near, 0, 0, "paused");
    trial_run(t, PAUSE_MS);
    front_trial_settle(t);
    expect_share(p, near, 90, 110, "running again");
    near->slow_disk_until = t->c.now + STALL_MS;
    program_enter(p);
    write_value(p, 'c');
    expect_share(p, near, 0, 10, "lagging");
    trial_run(t, STALL_MS);
    front_trial_settle(t);
    expect_share(p, near, 90, 110, "up to date again");
    place(p, NULL);
    expect_share(p, near, 0, 110, "moving away"); /* old samples expire */
    expect_share(p, near, 1, 80, "as far as the others");
    memset(p->far_ms, 0, sizeof p->far_ms);
}
