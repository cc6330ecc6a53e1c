/* growth.c - see growth.h. */
#include "tests/sim/growth.h"

#include "node/core/control/controller.h"
#include "tests/sim/clients/skew.h"
#include "tests/sim/faults/steward.h"

enum {
    FOUNDERS = 3,
    STEP_MS = 500,
    CALM_MS = 40000,    /* between storms; enough to act on a load */
    PHASE_MS = 2400000, /* for one resize, or one transfer for load */
    BUSY_NODES = 4,
};

struct growth {
    struct trial *t;
    const struct course *x;
    struct skew skew;
    unsigned size;  /* that the operator wants */
    unsigned first; /* machine of those that should be nodes */
};

struct course growth_course(uint64_t seed)
{
    struct course x =
        course_base(seed, seed % 2 ? WANDER_TYPES : WANDER_ACROSS);

    if (x.o.segment_bytes) /* huge transactions take too long */
        x = course_base(seed, WANDER_ACROSS);
    x.o.nodes = CLUSTER_NODES_MAX;
    x.o.outside = x.o.nodes - FOUNDERS;
    x.o.replicas = FOUNDERS;
    x.o.groups = MIN_OF(x.o.groups, 2u * FOUNDERS);
    x.o.loops = seed % 3 ? 1 : 2; /* so a node should lead two groups */
    x.o.zones = seed % 4 < 2 ? FOUNDERS : 0;
    x.o.level = FEATURE_LEVEL;
    x.o.grows = x.o.moves = x.o.slots = x.o.regroups = x.o.contiguous = true;
    x.o.padding_bytes = 100;
    x.askers[ROW_backups] = 0;
    /* The trial is long, so keep its histories small. */
    x.pause_max *= 20;
    x.asker_pause_max *= 10;
    x.storm_ms /= 3;
    x.every_ms = MIN_OF(x.every_ms, 400u);
    return x;
}

/* Requests what is missing, as any request may be lost. Returns true if the
 * cluster has exactly the wanted nodes. */
static bool operate(struct growth *g)
{
    struct cluster *c = &g->t->c;
    const struct cluster_map *map = steward_map(c);
    struct map_change change = {.kind = MAP_AUTO_GROUPS,
                                .value = GROUP_BYTES_USUAL};
    bool done = map && map->n_nodes == g->size;

    for (unsigned i = 0; map && map->group_bytes && i < c->o.nodes; i++) {
        struct sim_node *n = &c->nodes[(g->first + i) % c->o.nodes];
        const struct map_node *row = map_node_find(map, n->id);
        if (i < g->size && n->outside && !n->up && !steward_is_joining(c, n)) {
            steward_join(c, n, 0);
            return false;
        }
        if (i >= g->size && row && row->state != NODE_LEAVING)
            change = (struct map_change){.kind = MAP_NODE_STATE, .node = n->id,
                                         .value = NODE_LEAVING};
    }
    if (map && map->group_bytes && !change.node)
        return done;
    steward_ask(c, &change);
    return false;
}

static void storm(struct growth *g)
{
    struct trial *t = g->t;

    faults_plan(&t->faults, g->x->storm_ms, g->x->every_ms);
    t->leases.storm = true;
    for (unsigned ms = 0; ms < g->x->storm_ms; ms += STEP_MS) {
        operate(g);
        skew_run(&g->skew, t, STEP_MS);
    }
    t->leases.storm = false;
    course_heal(t);
}

static void start_clients(struct trial *t)
{
    trial_verify(t, true);
    clients_run(&t->clients);
    rows_run(&t->rows);
}

static void choose_busy_nodes(struct growth *g, unsigned n)
{
    struct cluster *c = &g->t->c;
    const struct cluster_map *map = steward_map(c);

    g->skew = (struct skew){.sent = g->skew.sent};
    while (map && n--)
        skew_add(&g->skew, map,
                 map->nodes[cluster_random(c, map->n_nodes - 1)].id);
}

static void resize(struct growth *g, unsigned size)
{
    struct trial *t = g->t;
    const uint64_t end = t->c.now + PHASE_MS;
    const char *waits = "";

    cluster_say(&t->c, "growth: resizing to %u nodes", size);
    g->size = size;
    while (waits) {
        uint64_t calm_ms = CALM_MS / 2 + cluster_random(&t->c, CALM_MS);
        if (t->c.now >= end)
            cluster_fail(&t->c, "the resize to %u waits: %s", size, waits);
        choose_busy_nodes(g, 1);
        start_clients(t);
        storm(g);
        start_clients(t);
        for (uint64_t ms = 0; waits && ms < calm_ms; ms += STEP_MS) {
            skew_run(&g->skew, t, STEP_MS);
            waits = operate(g) ? steward_waits(&t->c) : "nodes join or leave";
        }
        course_heal(t);
    }
    course_calm(t);
}

static void check_shares(struct growth *g)
{
    struct cluster *c = &g->t->c;
    const struct cluster_map *map = steward_map(c);

    if (map->n_groups - 1 < 2 * g->size)
        cluster_fail(c, "%u nodes have %u groups", g->size, map->n_groups - 1);
    for (unsigned i = 0; i < map->n_nodes; i++) {
        unsigned slots = 0, percent;
        for (unsigned k = 1; k < map->n_groups; k++)
            if (map->groups[k].replicas[0].node == map->nodes[i].id)
                slots += map_slots_of(map, map->groups[k].id);
        percent = 100 * slots * g->size / SLOT_COUNT;
        if (percent < 70 || percent > 130)
            cluster_fail(c, "node %u leads %u%% of its share of the slots",
                         map->nodes[i].id, percent);
    }
}

/* Returns what the controller would plan now. */
static struct plan next_plan(struct trial *t)
{
    struct sim_node *n = trial_leader(t, 0);
    struct facts facts;
    struct plan p = {0};

    if (!n)
        return p;
    facts = controller_facts(n->loops[0].shard, PHASE_MS);
    p = planner_next(n->map, &facts, PHASE_MS);
    controller_facts_free(&facts);
    return p;
}

/* Runs until the map has a transfer that was planned for load, and starts a
 * storm before the leaders have followed. Other nodes become busy in turn,
 * because the groups of some are held. */
static void follow_load(struct growth *g)
{
    struct trial *t = g->t;

    cluster_say(&t->c, "growth: waiting for a transfer for load");
    start_clients(t);
    for (unsigned ms = 0; ms < PHASE_MS; ms += STEP_MS) {
        const struct plan p = next_plan(t);
        if (ms % CALM_MS == 0)
            choose_busy_nodes(g, MIN_OF(g->size / 3, (unsigned)BUSY_NODES));
        skew_run(&g->skew, t, STEP_MS);
        if (p.why != PLAN_LOAD ||
            map_group_find(steward_map(&t->c), p.group)->replicas[0].id !=
                p.replica)
            continue;
        storm(g);
        course_calm(t);
        return;
    }
    cluster_fail(&t->c, "no leader has moved for load");
}

static bool has_following_leader(struct cluster *c)
{
    const struct cluster_map *map = steward_map(c);

    for (unsigned i = 0; map && i < map->n_groups; i++)
        if (map->groups[i].leader_reason == LEADER_FOR_CLIENTS)
            return true;
    return false;
}

/* Runs until leaders start or stop to follow their clients, and starts a storm
 * before they have moved. The clients' node changes, as some may be unfit. */
static void follow_clients(struct growth *g, bool stationary)
{
    static const char *const nodes[FOUNDERS] = {"1", "2", "3"};
    struct trial *t = g->t;

    cluster_say(&t->c, "growth: clients use %s",
                stationary ? "one node" : "the leaders");
    start_clients(t);
    skew_add(&g->skew, steward_map(&t->c), 0);
    for (unsigned ms = 0; has_following_leader(&t->c) != stationary;
         ms += STEP_MS) {
        if (ms >= PHASE_MS)
            cluster_fail(&t->c, "the leaders ignore their clients");
        for (unsigned i = 0; i < CLUSTER_GROUPS_MAX; i++)
            g->skew.entries[i] =
                stationary ? nodes[ms / CALM_MS % FOUNDERS] : NULL;
        skew_run(&g->skew, t, STEP_MS);
    }
    storm(g);
    course_calm(t);
}

void growth_run(struct trial *t, const struct course *x)
{
    struct growth g = {.t = t, .x = x};
    const unsigned most = x->o.nodes, some = (most - FOUNDERS) / 3;

    /* The operator's changes replace the random ones. */
    t->faults.weights[FAULT_join] = t->faults.weights[FAULT_leave] = 0;
    t->faults.weights[FAULT_rows] = 0;
    resize(&g, FOUNDERS + (unsigned)cluster_random(&t->c, some));
    check_shares(&g);
    follow_clients(&g, true);
    follow_clients(&g, false);
    resize(&g, most);
    check_shares(&g);
    follow_load(&g);
    g.first = (unsigned)cluster_random(&t->c, most - 1);
    resize(&g, FOUNDERS + (unsigned)cluster_random(&t->c, some));
    check_shares(&g);
}
