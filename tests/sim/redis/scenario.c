/* scenario.c - see scenario.h. */
#include "tests/sim/redis/scenario.h"

#include "proto/map/map_group.h"
#include "tests/sim/faults/faults_impl.h"
#include "tests/sim/faults/steward.h"
#include "tests/sim/redis/app.h"

enum {
    CHANGE_EVERY_MS = 400,
    VIEW_BYTES = 2000,     /* an entry writes twice that; a value must fit */
    LONG_STORM_MS = 14000, /* commands time out after 5 and 10 s */
    RESIZING_STORM_MS = 12000,
    SPREAD_MS = 2000, /* new groups have got slots */
    FEEDS_END_MS = 80000,
    SETTLED_MS = 120000,
};

#define X(name) extern const struct app_workload name##_workload;
APP_LIST(X)
#undef X

static const struct app_workload *const workloads[APP_KINDS] = {
#define X(name) &name##_workload,
    APP_LIST(X)
#undef X
};

const char *const app_names[APP_KINDS] = {
#define X(name) #name,
    APP_LIST(X)
#undef X
};

/* ---- what a seed means ---- */

static bool has_faults(uint64_t seed)
{
    return seed % 3;
}

/* FLUSHALL would disturb the other workloads, so it has its own trials. */
static bool has_flushes(uint64_t seed)
{
    return seed % 1000 >= 970;
}

/* These trials take the paths that the others seldom or never do (paths.h). */
static const struct rare_trial {
    unsigned workload, level;
} rare_trials[] = {
    {APP_renames, FEATURE_LEVEL},
    {APP_renames, SERVING_LEVEL_MIN},
    {APP_renames, FEATURE_LEVEL},
    {APP_renames, SERVING_LEVEL_MIN},
    {APP_triples, FEATURE_LEVEL},
};

/* Returns NULL for an ordinary trial. */
static const struct rare_trial *rare_trial_of(uint64_t seed)
{
    static const struct rare_trial listings = {APP_listings, FEATURE_LEVEL};
    static const struct rare_trial resends = {APP_resends, FEATURE_LEVEL};
    static const struct rare_trial mirrors = {APP_mirrors, FEATURE_LEVEL};
    static const struct rare_trial readers = {APP_readers, FEATURE_LEVEL};
    static const struct rare_trial moments = {APP_moments, FEATURE_LEVEL};
    static const struct rare_trial locks = {APP_locks, FEATURE_LEVEL};

    if (seed % 1000 / 20 == 39)
        return &mirrors;
    if (seed % 1000 < 900 && seed % 10 == 2)
        return &readers;
    if (seed % 1000 / 20 == 40)
        return &locks;
    if (seed % 1000 / 20 == 43)
        return &resends;
    if (seed % 1000 / 20 == 44)
        return &moments;
    if (seed % 1000 / 10 == 90)
        return &listings;
    return seed % 1000 >= 910 && !has_flushes(seed)
               ? &rare_trials[seed % ARRAY_LEN(rare_trials)]
               : NULL;
}

static void make_rare(struct cluster_options *o)
{
    o->level = rare_trial_of(o->seed)->level;
    if (rare_trial_of(o->seed)->workload != APP_listings &&
        rare_trial_of(o->seed)->workload != APP_resends)
        o->groups = MAX_OF(o->groups, 2u);
    if (rare_trial_of(o->seed)->workload == APP_triples && !o->entry_bytes)
        o->entry_bytes = 2400; /* so that its padding reaches the slow lane */
    if (rare_trial_of(o->seed)->workload == APP_readers) {
        o->entry_bytes = 2400;
        o->step_ns = 1; /* reads take time, so they queue */
        o->get_steps = 50000;
        o->look_steps = 200000u << o->seed / 10 % 4;
    }
    o->view_bytes = 0; /* a command must fit within this limit */
}

static unsigned below(struct rng *rng, unsigned n)
{
    return (unsigned)rng_below(rng, n);
}

void front_course_moments(struct course *x, bool resizes)
{
    x->o.level = FEATURE_LEVEL;
    x->o.groups = resizes ? 2 : MAX_OF(x->o.groups, 2u);
    if (!resizes)
        return;
    x->o.moves = x->o.slots = x->o.regroups = true;
    x->storm_ms = RESIZING_STORM_MS;
}

static bool is_resizing(const struct course *x)
{
    return x->o.regroups && x->storm_ms == RESIZING_STORM_MS;
}

struct course redis_course(uint64_t seed)
{
    struct course x = {.o = trial_three()};
    struct cluster_options *o = &x.o;
    struct rng rng;

    rng_init(&rng, seed * 0xd1342543de82ef95u + 301);
    o->seed = seed;
    o->front = &nodes_front;
    o->pause_interval = course_pause_interval(seed);
    o->level = FEATURE_LEVEL;
    o->wall_offset_ms = INT64_C(1800000000000);
    o->across = o->contiguous = true;
    o->nodes = below(&rng, 4) ? 3 : 5;
    o->loops = 1 + below(&rng, CLUSTER_LOOPS_MAX);
    o->groups = 1 + below(&rng, 4);
    o->clocks = 1000000;
    o->segment_bytes = 512 << 10; /* holds the largest batch */
    o->flush_bytes = 16384u << below(&rng, 5);
    o->copy_bytes = 16384;
    o->moves = o->slots = below(&rng, 3);
    o->regroups = o->moves && !below(&rng, 4);
    o->entry_bytes = below(&rng, 2) ? 600u << below(&rng, 4) : 0;
    o->part_bytes = below(&rng, 3) ? 120 << 10 : 500 + below(&rng, 1000);
    o->view_bytes = below(&rng, 2) ? 0 : VIEW_BYTES << below(&rng, 3);
    x.depth = 4u << below(&rng, 4);
    x.every_ms = 400u << below(&rng, 3);
    x.storm_ms = (has_faults(seed) ? 4000 : 2000) + below(&rng, 2000);
    if (rare_trial_of(seed)) {
        make_rare(o);
        if (rare_trial_of(seed)->workload == APP_locks && seed % 6 == 0) {
            o->moves = o->slots = o->regroups = false; /* to check the order */
            x.storm_ms = LONG_STORM_MS;
        }
        if (rare_trial_of(seed)->workload == APP_moments ||
            rare_trial_of(seed)->workload == APP_mirrors)
            front_course_moments(&x, seed % 4);
    } else if (has_flushes(seed) && seed % 4 != 1) {
        o->moves = o->slots = o->regroups = false;
    } else if (seed % 3 == 1 && !has_flushes(seed) && !below(&rng, 3)) {
        o->level = SERVING_LEVEL_MIN;
        o->view_bytes = VIEW_BYTES;
        o->entry_bytes = 0;
        o->moves = o->slots = o->regroups; /* with these, the level rises */
    } else if (seed % 3 == 2 && below(&rng, 3)) {
        x.storm_ms = LONG_STORM_MS;
        o->nodes = below(&rng, 2) ? 3 : 5;
        o->groups = MAX_OF(o->groups, 2u);
        if (seed / 3 % APP_flushes == APP_sentinels && seed % 4 == 2)
            o->groups = 1; /* so the master name goes to its leader */
    }
    return x;
}

/* Returns a bit for each workload. A few at a time keep a trial short, and
 * leave some without the locks of transactions. */
static unsigned draw_workloads(struct rng *rng, uint64_t seed)
{
    unsigned chosen = 1u << (below(rng, 3) ? APP_pipelines : APP_registers);

    if (has_flushes(seed))
        return 1u << APP_flushes;
    if (rare_trial_of(seed))
        return 1u << rare_trial_of(seed)->workload;
    if (below(rng, 2))
        chosen |= 1u << below(rng, APP_flushes);
    return chosen | 1u << seed / 3 % APP_flushes;
}

static struct nodes_options draw_nodes(struct rng *rng, unsigned chosen)
{
    struct nodes_options o = {.on_died = apps_on_died};

    o.ordered = !below(rng, 3);
    o.read_leases = !below(rng, 4);
    o.crowded = below(rng, 3) ? 0 : 200;
    o.reads_max = below(rng, 4) ? 0 : 16u << below(rng, 3);
    o.forwards_max = below(rng, 4) ? 0 : 16u << below(rng, 3);
    /* A node with a full mailbox drops messages. */
    o.overloaded = below(rng, 4) || chosen >> APP_messages & 1 ? 0 : 20;
    o.sentinel = chosen >> APP_sentinels & 1;
    return o;
}

/* ---- planned changes, which are no faults ---- */

static void transfer_leader(struct happening *h)
{
    uint32_t group;
    struct sim_node *n = any_leader(h, &group);
    struct replica *r = n ? leader_on(n, group) : NULL;

    if (!r || group_transfer(r->raft, cluster_clock(h->c, n), 0,
                             &loop_of(n, group)->shard->raft_fx) != STATUS_OK)
        return;
    cluster_say(h->c, "transfer group %u from node %u", group, n->id);
    cluster_carry(h->c, n, r);
}

static bool all_nodes_run(struct trial *t, void *arg UNUSED)
{
    for (unsigned i = 0; i < t->c.o.nodes; i++)
        if (!t->c.nodes[i].up || t->c.nodes[i].stopping)
            return false;
    return true;
}

static void restart_node(struct happening *h)
{
    struct sim_node *n = any_node(h);

    cluster_say(h->c, "stop node %u", n->id);
    for (unsigned i = 0; i < h->c->o.nodes; i++) /* clients are back first */
        network_dial_lag(h->c, n->place, i, (unsigned)draw(h, 400));
    start_stop(h->c, n);
    cluster_later(h->c, NULL, 200, rise, n);
}

static void run_changes(struct trial *t, unsigned ms)
{
    struct happening h = {.c = &t->c};
    uint64_t end = t->c.now + ms;
    bool restarted = t->c.o.nodes < 3;

    rng_init(&h.rng, t->c.o.seed);
    while (t->c.now < end) {
        uint64_t kind = draw(&h, 9);
        if (kind == 0 && !restarted)
            restart_node(&h);
        else if (kind < 3 && t->c.o.regroups)
            fault_group(&h);
        else if (kind < 6)
            fault_move(&h);
        else
            transfer_leader(&h);
        restarted |= kind == 0;
        trial_run(t, app_pause(2 * CHANGE_EVERY_MS));
    }
    trial_wait(t, SETTLED_MS, all_nodes_run, NULL, "a restart");
    trial_run(t, CHANGE_EVERY_MS);
}

/* Adds or merges groups. Returns true if the map has `groups` that stay. */
static bool ask_for_groups(struct cluster *c, unsigned groups)
{
    const struct cluster_map *map = steward_map(c);
    struct map_change change = {.kind = MAP_GROUP_ADD};

    if (!map || map_groups_staying(map) == groups)
        return map;
    change.epoch = map->epoch;
    if (map_groups_staying(map) > groups)
        change = (struct map_change){.kind = MAP_GROUP_MERGE, .value = groups,
                                     .replica = 2000};
    steward_ask(c, &change);
    return false;
}

/* Runs until `groups` share the slots. */
static void resize(struct trial *t, unsigned groups)
{
    const uint64_t end = t->c.now + SETTLED_MS;

    for (; !ask_for_groups(&t->c, groups) || steward_waits(&t->c);
         trial_run(t, 100))
        if (t->c.now >= end)
            app_fail("waited in vain for %u groups", groups);
}

static void run_growth(struct trial *t)
{
    resize(t, 6);
    resize(t, 1);
}

/* ---- faults ---- */

static void block_links(struct cluster *c, const struct sim_node *n,
                        bool silently)
{
    for (unsigned i = 0; i < c->o.nodes; i++) {
        network_block(c, n->place, i, true, !silently);
        network_block(c, i, n->place, true, !silently);
    }
}

/* The usual faults seldom outlast the frontend's retries. */
static void run_long_outage(struct trial *t, struct sim_node *n)
{
    bool silently = app_draw(2);
    /* Two of five nodes take only some groups with them. */
    struct sim_node *second = t->c.o.nodes < 5 || apps.only_victim
                                  ? n
                                  : &t->c.nodes[(n->place + 1) % t->c.o.nodes];

    apps.outage_from = t->c.now + 500 + app_draw(1000);
    apps.outage_until = apps.outage_from + 4500 + app_draw(7000);
    cluster_run(&t->c, apps.outage_from);
    cluster_say(&t->c, "cut off: nodes %u and %u", n->id, second->id);
    for (; t->c.now < apps.outage_until; trial_run(t, 100)) {
        block_links(&t->c, n, silently); /* other faults may unblock them */
        block_links(&t->c, second, silently);
    }
    cluster_say(&t->c, "they are connected again");
    trial_isolate(t, n, false);
    trial_isolate(t, second, false);
}

static void lose_replies(unsigned in_1000)
{
    apps.nodes.lost_replies = in_1000;
    nodes_configure(&apps.nodes);
}

/* Asks for six groups, and once they exist, for two. */
static void resize_in_storm(struct cluster *c, struct sim_loop *l UNUSED,
                            void *has_grown, bool dropped)
{
    if (dropped || !apps.loading)
        return;
    if (ask_for_groups(c, has_grown ? 2 : 6) && !has_grown) {
        cluster_later(c, NULL, SPREAD_MS, resize_in_storm, c);
        return;
    }
    cluster_later(c, NULL, 100, resize_in_storm, has_grown);
}

static void run_faults(struct trial *t, const struct course *x)
{
    struct sim_node *n = &t->c.nodes[app_draw(t->c.o.nodes)];
    uint64_t end = t->c.now + x->storm_ms;

    if (is_resizing(x))
        resize_in_storm(&t->c, NULL, NULL, false);
    if (x->storm_ms < LONG_STORM_MS) {
        faults_plan(&t->faults, x->storm_ms, x->every_ms);
        if (!app_draw(3))
            lose_replies(30 + app_draw(150));
    } else {
        if (t->c.o.nodes >= 3 && app_draw(t->c.o.nodes) < 2)
            apps.only_victim = n;
        else
            faults_plan(&t->faults, x->storm_ms, UINT64_C(3) * x->every_ms);
        run_long_outage(t, n);
    }
    cluster_run(&t->c, end);
    lose_replies(0);
}

/* ---- the trial ---- */

/* `arg` is the map that names them, or NULL for the newest. */
static bool leaders_are_preferred(struct trial *t, void *arg)
{
    const struct cluster_map *map = arg ? arg : steward_map(&t->c);

    if (!map) /* all nodes are busy */
        return false;
    for (unsigned i = 1; i < map->n_groups; i++) {
        const struct sim_node *n = trial_leader(t, map->groups[i].id);
        if (!n || n->id != map->groups[i].replicas[0].node)
            return false;
    }
    return true;
}

/* The controller may prefer other leaders, now or since the start. */
static void run_stable(struct trial *t, unsigned ms)
{
    while (ms--) {
        trial_run(t, 1);
        apps.stable &= leaders_are_preferred(t, NULL) &&
                       leaders_are_preferred(t, t->c.initial);
    }
}

/* A fault may have stopped a replica, which soon starts again by itself. */
static bool no_replica_is_stopped(struct trial *t, void *arg UNUSED)
{
    for (struct sim_node *n = t->c.nodes; n < t->c.nodes + t->c.o.nodes; n++)
        for (unsigned i = 0; i < n->n_replicas; i++) {
            const struct replica *r = trial_replica(n, n->replicas[i].group);
            if (r && r->mode == REPLICA_FAILED)
                return false;
        }
    return true;
}

void front_trial_settle(struct trial *t)
{
    uint64_t end = t->c.now + SETTLED_MS;
    const char *what;

    trial_verify(t, false);
    trial_wait(t, SETTLED_MS, no_replica_is_stopped, NULL, "all replicas");
    while ((what = steward_waits(&t->c)) ||
           !invariants_converged(&t->invariants)) {
        if (t->c.now >= end)
            app_fail("waited in vain: %s", what ? what : "equal replicas");
        trial_run(t, 37);
    }
}

void front_trial_judge(struct trial *t)
{
    uint64_t end = t->c.now + FEEDS_END_MS;

    while (t->c.now < end && invariants_left_over(&t->invariants))
        trial_run(t, 500);
    trial_judge(t);
}

void front_trial_start(struct trial *t, const struct course *x)
{
    nodes_configure(&apps.nodes);
    t->faults.skip = x->skip;
    t->faults.n_skip = x->n_skip;
    trial_start(t, &x->o);
    trial_wait(t, SETTLED_MS, leaders_are_preferred, NULL, "preferred leaders");
    trial_run(t, 200); /* all frontends have seen them */
}

void front_trial_load(struct trial *t, const struct course *x, struct rng *rng)
{
    if (!below(rng, 3)) { /* a busy cluster, which is no fault */
        t->c.delay_max = 2 + below(rng, 6);
        t->c.disk_max = below(rng, 10);
        t->c.store_max = below(rng, 6);
    }
    apps.loading = true;
    if (apps.faults)
        run_faults(t, x);
    else if (apps.stable)
        run_stable(t, x->storm_ms);
    else if (is_resizing(x) || (x->o.regroups && x->o.groups == 1))
        run_growth(t);
    else
        run_changes(t, x->storm_ms);
    apps.loading = false;
}

void redis_trial_run(struct trial *t, const struct course *x,
                     uint64_t replies[APP_KINDS])
{
    struct course mine = *x;
    unsigned chosen;
    struct rng rng;

    rng_init(&rng, x->o.seed * 0xd1342543de82ef95u + 303);
    chosen = draw_workloads(&rng, x->o.seed);
    apps = (struct apps){.trial = t, .nodes = draw_nodes(&rng, chosen),
                         .faults = has_faults(x->o.seed), .depth = x->depth};
    apps.stable = !apps.faults && !x->o.moves;
    if (x->storm_ms == LONG_STORM_MS && x->o.nodes == 5)
        apps.nodes.ordered = below(&rng, 3);
    apps.period_ms = below(&rng, 3) ? 100 : 1;
    if (chosen >> APP_generated & 1) /* a command must fit within this limit */
        mine.o.view_bytes = x->o.view_bytes ? 64 << 10 : 0;
    front_trial_start(t, &mine);
    for (unsigned i = 0; i < APP_KINDS; i++) {
        if (!(chosen >> i & 1))
            continue;
        if (workloads[i]->prepare)
            apps_call(workloads[i]->prepare);
        apps_add(workloads[i], &replies[i]);
    }
    front_trial_load(t, x, &rng);
    cluster_heal(&t->c);
    apps_wait();
    front_trial_settle(t);
    for (unsigned i = 0; i < APP_KINDS; i++)
        if (chosen >> i & 1 && workloads[i]->check)
            apps_call(workloads[i]->check);
    apps_close();
    /* A feed of changes outlives its last client by a minute, so only some
     * trials with one wait until all queues are empty. */
    if (!(chosen & (1u << APP_messages | 1u << APP_caches)) || !app_draw(20))
        front_trial_judge(t);
}
