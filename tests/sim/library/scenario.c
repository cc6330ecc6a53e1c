/* scenario.c - see scenario.h. */
#include "tests/sim/library/scenario.h"

#include "proto/map/map_group.h"
#include "tests/sim/faults/steward.h"
#include "tests/sim/library/backlog.h"
#include "tests/sim/library/program.h"
#include "tests/sim/library/stale_reads.h"
#include "tests/sim/redis/scenario.h"

enum {
    CALM_WATCH_MS = 4000,
    ROUTED_MS = 8000,        /* a client has found its way around a cut */
    STRANDED_WATCH_MS = 38000, /* the library gives up after 30 s */
    DISK_CHECKED_MS = 1500, /* a node has noticed that it has space again */
    SCENE_BEGINS_MS = 1000,
    CLIENT_FAULT_EVERY_MS = 700,
    CLOCK_AHEAD_MS = 8000,
    MERGED_MS = 60000,
};

/* A single fault, under which more is promised than in a storm. */
enum scene {
    SCENE_NONE,
    SCENE_STALL,     /* all disks hang for longer than a timeout */
    SCENE_PARTITION, /* each program reaches only some of the nodes */
    SCENE_CUT_OFF,   /* one node reaches no other, but all programs reach it */
    SCENE_STRANDED,  /* the same, and some programs reach only that node */
    SCENES = SCENE_STRANDED,
    SCENE_CLOCKS, /* disks hang briefly, and then one group's clock jumps */
    SCENE_MERGE,  /* groups are removed while some programs are away */
};

#define X(name) extern const struct workload library_##name;
WORKLOAD_LIST(X)
#undef X

static const struct workload *const workloads[WORKLOAD_KINDS] = {
#define X(name) &library_##name,
    WORKLOAD_LIST(X)
#undef X
};

const char *const workload_names[WORKLOAD_KINDS] = {
#define X(name) #name,
    WORKLOAD_LIST(X)
#undef X
};

/* ---- what a seed means ---- */

static bool has_faults(uint64_t seed)
{
    return seed % 3;
}

static enum scene scene_of(uint64_t seed)
{
    if (seed % 12 == 4)
        return seed / 12 % 2 ? SCENE_MERGE : SCENE_CLOCKS;
    return seed % 6 == 5 ? (enum scene)(1 + seed / 6 % SCENES) : SCENE_NONE;
}

static bool has_transactions(uint64_t seed)
{
    return seed % 4 == 3 && !scene_of(seed);
}

static bool has_moments(uint64_t seed)
{
    return seed % 8 == 6;
}

static unsigned below(struct rng *rng, unsigned n)
{
    return (unsigned)rng_below(rng, n);
}

struct course library_course(uint64_t seed)
{
    struct course x = redis_course(seed);

    x.library = true;
    x.o.entry_bytes = x.o.view_bytes = 0; /* values have up to 12 kB */
    if (scene_of(seed))
        x.o.moves = x.o.slots = x.o.regroups = false;
    if (has_transactions(seed) && !x.o.moves) /* else it is upgraded */
        x.o.level = FEATURE_LEVEL;
    if (has_moments(seed))
        front_course_moments(&x, seed / 8 % 4);
    if (scene_of(seed) > SCENES) {
        x.o.level = FEATURE_LEVEL;
        x.o.groups = MAX_OF(x.o.groups, 3u);
    }
    if (scene_of(seed) == SCENE_CLOCKS) /* so that groups have other voters */
        x.o.nodes = 5;
    if (scene_of(seed) == SCENE_MERGE)
        x.o.moves = x.o.slots = x.o.regroups = true;
    return x;
}

/* Returns a bit for each workload. */
static unsigned draw_workloads(struct rng *rng, const struct course *x)
{
    const enum scene scene = scene_of(x->o.seed);
    unsigned chosen = 1u << x->o.seed % WORKLOAD_snapshots;

    chosen |= 1u << below(rng, WORKLOAD_snapshots);
    chosen |= 1u << below(rng, WORKLOAD_snapshots);
    if (has_transactions(x->o.seed))
        return 1u << WORKLOAD_transactions;
    if (has_moments(x->o.seed))
        return 1u << WORKLOAD_moments;
    if (scene == SCENE_STRANDED || scene == SCENE_MERGE) /* they are long */
        return 1u << WORKLOAD_watches;
    if (scene == SCENE_CLOCKS) /* transactions would level the clocks */
        return 1u << WORKLOAD_renewals;
    /* It is not drawn, because its pauses would slow down most trials. */
    if (x->o.seed % 8 == 2)
        chosen |= 1u << WORKLOAD_snapshots | 1u << WORKLOAD_renewals;
    if (x->o.seed % 4 == 0 && x->o.level == FEATURE_LEVEL)
        chosen |= 1u << WORKLOAD_repeats;
    if (x->o.seed % 4 == 1)
        chosen |= 1u << WORKLOAD_batches;
    if (scene)
        chosen |= 1u << (scene == SCENE_STALL ? WORKLOAD_queues
                                              : WORKLOAD_watches);
    return chosen;
}

static struct nodes_options draw_nodes(struct rng *rng)
{
    struct nodes_options o = {.native = true, .on_died = sockets_on_died};

    o.read_leases = !below(rng, 4);
    o.crowded = below(rng, 3) ? 0 : 200;
    o.reads_max = below(rng, 4) ? 0 : 16u << below(rng, 3);
    o.forwards_max = below(rng, 4) ? 0 : 16u << below(rng, 3);
    o.overloaded = below(rng, 4) ? 0 : 20;
    return o;
}

/* ---- faults of the programs ---- */

static enum cut any_cut(void)
{
    return (enum cut)(1 + app_draw(CUT_KINDS - 1));
}

static void reconnect(struct cluster *c, struct sim_loop *l UNUSED,
                      void *program, bool dropped)
{
    for (unsigned i = 0; i < c->o.nodes && !dropped; i++)
        sockets_cut(program, &c->nodes[i], CUT_NONE);
}

/* Pauses a program, or cuts it off from some or all nodes. */
static void disturb_program(struct cluster *c, struct sim_loop *l UNUSED,
                            void *arg UNUSED, bool dropped)
{
    struct program *p = library.programs;
    unsigned ms, spared;
    enum cut cut;

    if (dropped || !apps.loading)
        return;
    cluster_later(c, NULL, app_draw(CLIENT_FAULT_EVERY_MS), disturb_program,
                  NULL);
    for (unsigned n = app_draw(p->number); n; n--)
        p = p->next;
    ms = app_draw(50u << app_draw(8));
    if (!app_draw(4)) {
        program_pause(p, ms / 2);
        return;
    }
    cut = any_cut();
    spared = app_draw(3);
    for (unsigned i = 0; i < c->o.nodes; i++)
        if (app_draw(3) >= spared)
            sockets_cut(p, &c->nodes[i], cut);
    cluster_later(c, NULL, ms, reconnect, p);
}

/* ---- scenes ---- */

static void stall_disks(struct trial *t, unsigned ms)
{
    for (unsigned i = 0; i < t->c.o.nodes; i++)
        t->c.nodes[i].slow_disk_until = t->c.now + ms;
    trial_run(t, ms + SCENE_BEGINS_MS);
}

/* Cuts `p` off from all nodes but `kept`, or with `some`, from some of them. */
static void cut_from_others(struct program *p, const struct sim_node *kept,
                            bool some)
{
    struct cluster *c = &apps.trial->c;
    const enum cut cut = any_cut();

    for (struct sim_node *n = c->nodes; n < c->nodes + c->o.nodes; n++)
        if (n != kept && (!some || app_draw(3)))
            sockets_cut(p, n, cut);
}

static struct sim_node *some_node(struct trial *t)
{
    return &t->c.nodes[app_draw(t->c.o.nodes)];
}

/* Runs until the programs must have found a way, and a while longer. */
static void expect_service(struct trial *t)
{
    library.calm_from = t->c.now + ROUTED_MS;
    library.watch_lag_ms = ROUTED_MS + CALM_WATCH_MS;
    trial_run(t, library.watch_lag_ms + SCENE_BEGINS_MS);
}

/* Renewals commit after their keys' deadlines. Then group 1, which `leader`
 * leads, has a majority of clocks that are ahead. */
static void disturb_time(struct trial *t, struct sim_node *leader)
{
    struct sim_node *second = t->c.nodes;

    for (unsigned i = 0; i < 8; i++)
        stall_disks(t, 300 + app_draw(400));
    while (second == leader || !trial_replica(second, 1))
        second++;
    cluster_skew(leader, CLOCK_AHEAD_MS);
    cluster_skew(second, CLOCK_AHEAD_MS);
    trial_run(t, UINT64_C(3) * SCENE_BEGINS_MS);
    cluster_skew(leader, 0);
    cluster_skew(second, 0);
    trial_run(t, SCENE_BEGINS_MS);
}

/* The watchers return with positions in groups that no longer exist. */
static void merge_unseen(struct trial *t)
{
    const struct map_change merge = {
        .kind = MAP_GROUP_MERGE, .value = 1, .replica = 1 + app_draw(500)};
    const uint64_t left = t->c.now;

    for (struct program *p = library.programs; p; p = p->next)
        if (p->index)
            cut_from_others(p, NULL, false);
    for (; steward_map(&t->c)->n_groups > 2; trial_run(t, 100)) {
        if (t->c.now > left + MERGED_MS)
            app_fail("waited in vain for a merge");
        if (map_groups_staying(steward_map(&t->c)) > 1)
            steward_ask(&t->c, &merge);
    }
    for (struct program *p = library.programs; p; p = p->next)
        reconnect(&t->c, NULL, p, false);
    library.watch_lag_ms = (unsigned)(t->c.now - left) + ROUTED_MS;
    trial_run(t, ROUTED_MS + SCENE_BEGINS_MS);
}

static void run_scene(struct trial *t, enum scene scene)
{
    struct sim_node *leader = trial_leader(t, 1);

    apps.loading = true;
    trial_run(t, SCENE_BEGINS_MS + app_draw(SCENE_BEGINS_MS));
    if (scene == SCENE_STALL) {
        stall_disks(t, 6000 + app_draw(3000));
    } else if (scene == SCENE_CLOCKS) {
        disturb_time(t, leader);
    } else if (scene == SCENE_MERGE) {
        merge_unseen(t);
    } else if (scene == SCENE_PARTITION) {
        for (struct program *p = library.programs; p; p = p->next)
            cut_from_others(p, some_node(t), true);
        expect_service(t);
    } else if (scene == SCENE_CUT_OFF) {
        trial_isolate(t, leader, true);
        expect_service(t);
    } else {
        for (struct program *p = library.programs; p; p = p->next)
            if (p->index) /* the first one writes */
                cut_from_others(p, leader, false);
        trial_isolate(t, leader, true);
        library.watch_lag_ms = STRANDED_WATCH_MS;
        trial_run(t, STRANDED_WATCH_MS + 3 * SCENE_BEGINS_MS);
    }
    apps.loading = false;
}

/* ---- the trial ---- */

static void heal(struct trial *t)
{
    cluster_heal(&t->c);
    for (struct program *p = library.programs; p; p = p->next)
        reconnect(&t->c, NULL, p, false);
    for (struct program *p = library.programs; p; p = p->next)
        if (!p->index || !p->workload->blocks_until_check)
            program_wait(p);
    front_trial_settle(t);
    if (apps.faults)
        trial_run(t, DISK_CHECKED_MS);
    library.calm_from = MIN_OF(library.calm_from, t->c.now);
}

void library_trial_run(struct trial *t, const struct course *x,
                       uint64_t replies[WORKLOAD_KINDS])
{
    const enum scene scene = scene_of(x->o.seed);
    struct program *first[WORKLOAD_KINDS] = {0};
    unsigned chosen;
    struct rng rng;

    rng_init(&rng, x->o.seed * 0xd1342543de82ef95u + 305);
    chosen = draw_workloads(&rng, x);
    apps = (struct apps){.trial = t, .nodes = draw_nodes(&rng),
                         .faults = has_faults(x->o.seed), .depth = x->depth};
    apps.stable = !apps.faults && !x->o.moves;
    apps.period_ms = below(&rng, 3) ? 1 : 50;
    library.calm_from = apps.faults ? UINT64_MAX : 0;
    library.watch_lag_ms = apps.faults ? 0 : CALM_WATCH_MS;
    front_trial_start(t, x);
    for (unsigned i = 0; i < WORKLOAD_KINDS; i++)
        if (chosen >> i & 1)
            first[i] = programs_add(workloads[i], &replies[i]);
    if (apps.faults && !scene)
        cluster_later(&t->c, NULL, 1, disturb_program, NULL);
    if (scene)
        run_scene(t, scene);
    else
        front_trial_load(t, x, &rng);
    heal(t);
    for (unsigned i = 0; i < WORKLOAD_KINDS; i++) {
        if (!first[i] || !workloads[i]->check)
            continue;
        program_enter(first[i]);
        workloads[i]->check(first[i]);
    }
    if (first[WORKLOAD_registers] && x->o.seed % 3 == 1 && !x->o.moves)
        stale_reads_check(first[WORKLOAD_registers]);
    if (apps.stable && !apps.nodes.reads_max && !apps.nodes.forwards_max)
        backlog_check();
    programs_close();
    front_trial_judge(t);
}
