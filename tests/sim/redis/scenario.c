/* scenario.c - see scenario.h. */
#include "tests/sim/redis/scenario.h"

#include "tests/sim/faults/faults_impl.h"
#include "tests/sim/faults/steward.h"
#include "tests/sim/redis/app.h"

enum {
    CHANGE_EVERY_MS = 400,
    LONG_STORM_MS = 14000, /* commands time out after 5 and 10 s */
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

static unsigned below(struct rng *rng, unsigned n)
{
    return (unsigned)rng_below(rng, n);
}

struct course redis_course(uint64_t seed)
{
    struct course x = {.o = trial_three()};
    struct cluster_options *o = &x.o;
    struct rng rng;

    rng_init(&rng, seed * 0xd1342543de82ef95u + 301);
    o->seed = seed;
    o->front = &nodes_front;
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
    x.depth = 4u << below(&rng, 4);
    x.every_ms = 400u << below(&rng, 3);
    x.storm_ms = 2000 + below(&rng, 2000);
    if (has_faults(seed))
        x.storm_ms = below(&rng, 3) ? x.storm_ms + 2000 : LONG_STORM_MS;
    return x;
}

/* Returns a bit for each workload. A few at a time keep a trial short, and
 * leave some without the locks of transactions. */
static unsigned draw_workloads(struct rng *rng)
{
    unsigned chosen = 1u << (below(rng, 3) ? APP_pipelines : APP_registers);

    for (unsigned i = 0; i < 2; i++)
        chosen |= 1u << below(rng, APP_KINDS);
    return chosen;
}

static struct nodes_options draw_nodes(struct rng *rng)
{
    struct nodes_options o = {.on_died = apps_on_died};

    o.ordered = !below(rng, 3);
    o.read_leases = !below(rng, 4);
    o.pending_bytes_max = below(rng, 3) ? 0 : 2000u << below(rng, 4);
    o.reads_max = below(rng, 4) ? 0 : 16u << below(rng, 3);
    o.forwards_max = below(rng, 4) ? 0 : 16u << below(rng, 3);
    o.overloaded = below(rng, 4) ? 0 : 20;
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
        trial_run(t, 1 + draw(&h, UINT64_C(2) * CHANGE_EVERY_MS));
    }
    trial_wait(t, SETTLED_MS, all_nodes_run, NULL, "a restart");
}

/* ---- faults ---- */

/* The usual faults seldom outlast the frontend's retries. */
static void run_long_outage(struct trial *t)
{
    struct sim_node *n = &t->c.nodes[app_draw(t->c.o.nodes)];
    uint64_t end;

    trial_run(t, 500 + app_draw(1000));
    end = t->c.now + 4500 + app_draw(7000);
    cluster_say(&t->c, "node %u is cut off", n->id);
    for (; t->c.now < end; trial_run(t, 100)) /* other faults unblock links */
        trial_isolate(t, n, true);
    cluster_say(&t->c, "node %u is connected again", n->id);
    trial_isolate(t, n, false);
}

static void run_faults(struct trial *t, const struct course *x)
{
    uint64_t end = t->c.now + x->storm_ms;
    bool is_long = x->storm_ms == LONG_STORM_MS;

    faults_plan(&t->faults, x->storm_ms,
                (uint64_t)x->every_ms * (is_long ? 3 : 1));
    if (is_long)
        run_long_outage(t);
    cluster_run(&t->c, end);
}

/* ---- the trial ---- */

static bool addresses_are_known(struct trial *t, void *arg UNUSED)
{
    for (unsigned i = 0; i < t->c.o.nodes; i++) {
        const struct cluster_map *map = t->c.nodes[i].map;
        for (unsigned k = 0; k < map->n_nodes; k++)
            if (!map->nodes[k].redis_cluster_address[0])
                return false;
    }
    return true;
}

static void settle(struct trial *t)
{
    uint64_t end = t->c.now + SETTLED_MS;
    const char *what;

    trial_verify(t, false);
    while ((what = steward_waits(&t->c)) ||
           !invariants_converged(&t->invariants)) {
        if (t->c.now >= end)
            app_fail("waited in vain: %s", what ? what : "equal replicas");
        trial_run(t, 37);
    }
}

void redis_trial_run(struct trial *t, const struct course *x,
                     uint64_t replies[APP_KINDS])
{
    unsigned chosen;
    struct rng rng;

    rng_init(&rng, x->o.seed * 0xd1342543de82ef95u + 303);
    chosen = draw_workloads(&rng);
    apps = (struct apps){.trial = t, .nodes = draw_nodes(&rng),
                         .faults = has_faults(x->o.seed), .depth = x->depth};
    apps.stable = !apps.faults && !x->o.moves;
    nodes_configure(&apps.nodes);
    t->faults.skip = x->skip;
    t->faults.n_skip = x->n_skip;
    trial_start(t, &x->o);
    trial_wait(t, SETTLED_MS, addresses_are_known, NULL, "Redis addresses");
    for (unsigned i = 0; i < APP_KINDS; i++) {
        if (!(chosen >> i & 1))
            continue;
        if (workloads[i]->prepare)
            apps_call(workloads[i]->prepare);
        apps_add(workloads[i], &replies[i]);
    }
    apps.loading = true;
    if (apps.faults)
        run_faults(t, x);
    else if (apps.stable)
        trial_run(t, x->storm_ms);
    else
        run_changes(t, x->storm_ms);
    apps.loading = false;
    cluster_heal(&t->c);
    apps_wait();
    settle(t);
    for (unsigned i = 0; i < APP_KINDS; i++)
        if (chosen >> i & 1 && workloads[i]->check)
            apps_call(workloads[i]->check);
    apps_close();
    trial_judge(t);
}
