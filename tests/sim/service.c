/* service.c - see service.h. */
#include "tests/sim/service.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "node/core/control/plan/planner.h"
#include "node/core/peer/lease.h"
#include "node/core/peer/route/router.h"
#include "proto/op/round.h"
#include "tests/sim/faults/outage.h"
#include "tests/sim/faults/steward.h"
#include "tests/sim/net/routing.h"

enum {
    /* The one-time latency that each kind of fault may add to a request. */
    CRASH_MS = 100,
    SILENCE_MS = 400,
    LINK_MS = 4000,
    HUNG_MS = 4000,
    HANDOVER_MS = 100, /* a transfer back to the preferred leader */
    /* Time limits for a slow node to lose its leaderships, and for a healed
     * node to regain them. */
    DEMOTED_MS = 10000,
    RETURNED_MS = 120000,
    /* The most sequential messages and syncs that a request needs. With
     * transactions, any request may also wait for their locks. */
    PLAIN_STEPS = 10,
    ACROSS_STEPS = 40,
    STEP_MS = 2,
    /* Durations of the trial's phases. */
    SETTLED_MS = 40000,
    BEFORE_MS = 1000,
    ADAPTED_MS = 4000,
    LONG_MS = SILENT_AFTER_MS + 5000, /* added to one outage in five */
    /* The entries that all groups retain must fit well within the size at which
     * the log is trimmed. Otherwise trimming rewrites them endlessly and
     * saturates a slow disk. That would add a second fault to the trial, which
     * affects the nodes unequally. */
    LOG_SEGMENT_BYTES = 4 * SEGMENT_BYTES,
};

enum scope {
    ONE_NODE,  /* the faulty node gets no clients, and must stop leading */
    ONE_LINK,  /* the nodes at both ends of the faulty link get clients */
    ALL_NODES, /* control case: no leader may change */
};

static const struct service_row {
    const char *name;
    enum outage_kind kind;
    enum scope scope;
    unsigned stall_ms; /* one-time latency that the fault may add */
    /* After this time, only a fault of all nodes may add latency. */
    unsigned adapt_ms;
    unsigned delay_min, delay_max; /* range of the delay added to each step */
} table[] = {
    {"none", OUTAGE_NONE, ALL_NODES, 0, DEMOTED_MS, 0, 0},
    {"crash", OUTAGE_CRASH, ONE_NODE, CRASH_MS, 1000, 0, 0},
    {"frozen", OUTAGE_FROZEN, ONE_NODE, SILENCE_MS, 1000, 0, 0},
    {"unplugged", OUTAGE_UNPLUGGED, ONE_NODE, SILENCE_MS, 1000, 0, 0},
    {"link_closed", OUTAGE_LINK_CLOSED, ONE_LINK, LINK_MS, LINK_MS, 0, 0},
    {"link_silent", OUTAGE_LINK_SILENT, ONE_LINK, LINK_MS, LINK_MS, 0, 0},
    {"link_one_way", OUTAGE_LINK_ONE_WAY, ONE_LINK, LINK_MS, LINK_MS, 0, 0},
    {"slow_disk", OUTAGE_SLOW_DISK, ONE_NODE, 0, DEMOTED_MS, 40, 200},
    {"slow_network", OUTAGE_SLOW_NETWORK, ONE_NODE, 0, DEMOTED_MS, 40, 200},
    {"pauses", OUTAGE_PAUSES, ONE_NODE, 0, DEMOTED_MS, 100, 400},
    {"hung_disk", OUTAGE_HUNG_DISK, ONE_NODE, HUNG_MS, HUNG_MS, 0, 0},
    {"all_disks", OUTAGE_SLOW_DISK, ALL_NODES, 0, 2 * DEMOTED_MS, 40, 200},
    {"all_links", OUTAGE_SLOW_NETWORK, ALL_NODES, 0, 2 * DEMOTED_MS, 50, 50},
};

const struct service_row *service_find(const char *name, uint64_t seed)
{
    if (!strcmp(name, "all"))
        return &table[seed % ARRAY_LEN(table)];
    for (unsigned i = 0; i < ARRAY_LEN(table); i++)
        if (!strcmp(name, table[i].name))
            return &table[i];
    return NULL;
}

struct course service_course(const struct service_row *row, uint64_t seed)
{
    struct course x = {
        .service = row,
        .o = {.seed = seed, .level = FEATURE_LEVEL, .moves = true,
              .contiguous = true, .clocks = 1000000, .flush_bytes = 30000,
              .trailing = 100, .padding_bytes = 100,
              .segment_bytes = LOG_SEGMENT_BYTES},
        .asker_pause_max = 60,
        .askers = {[ROW_counters] = 3, [ROW_conditions] = 2, [ROW_watches] = 2,
                   [ROW_blocking] = 2},
    };
    struct rng rng;

    rng_init(&rng, seed * 0xd1342543de82ef95u + 211);
    x.o.nodes = rng_below(&rng, 2) ? 3 : 5;
    x.o.replicas = rng_below(&rng, 2) ? 3 : x.o.nodes;
    x.o.groups = 2 + (unsigned)rng_below(&rng, 5);
    x.o.loops = rng_below(&rng, 2) ? 1 : CLUSTER_LOOPS_MAX;
    x.o.leases = !rng_below(&rng, 3);
    x.o.across = rng_below(&rng, 2);
    x.askers[ROW_pairs] = x.o.across ? 2 : 0;
    x.quiesced = !rng_below(&rng, 3);
    return x;
}

void service_print(const struct course *x, const uint64_t longest_ms[PHASES])
{
    printf("seed %" PRIu64 " %s: longest wait %" PRIu64 " ms before, %" PRIu64
           " adapting, %" PRIu64 " adapted, %" PRIu64 " healed (%u nodes, %u "
           "replicas%s%s%s%s)\n",
           x->o.seed, x->service->name, longest_ms[PHASE_BEFORE],
           longest_ms[PHASE_FAILING], longest_ms[PHASE_ADAPTED],
           longest_ms[PHASE_HEALED], x->o.nodes, x->o.replicas,
           x->o.loops > 1 ? ", loops" : "", x->o.leases ? ", leases" : "",
           x->o.across ? ", transactions" : "",
           x->quiesced ? ", quiesced" : "");
}

/* ---- leaders ---- */

static bool leaders_are_preferred(struct trial *t, void *arg UNUSED)
{
    const struct cluster_map *map = steward_map(&t->c);

    for (unsigned i = 0; i < map->n_groups; i++) {
        const struct sim_node *n = trial_leader(t, map->groups[i].id);
        if (!n || n->id != map->groups[i].replicas[0].node)
            return false;
    }
    return true;
}

static bool links_are_direct(struct trial *t, void *arg UNUSED)
{
    return !network_tunnels(&t->c);
}

static bool groups_are_quiesced(struct trial *t, void *arg UNUSED)
{
    for (uint32_t g = 1; g <= t->c.o.groups; g++) {
        struct sim_node *n = trial_leader(t, g);
        if (!n || !trial_replica(n, g)->rest.rests)
            return false;
    }
    return true;
}

static bool round_has_locks(struct trial *t, void *arg UNUSED)
{
    for (uint32_t g = 1; g <= t->c.o.groups; g++) {
        struct sim_node *n = trial_leader(t, g);
        if (n && locks_overlap(&trial_replica(n, g)->machine.locks, NULL))
            return true;
    }
    return false;
}

/* Returns a number that grows with every election and leadership transfer. */
static uint64_t sum_of_terms(struct trial *t)
{
    uint64_t sum = 0;

    for (uint32_t g = 0; g <= t->c.o.groups; g++)
        sum += trial_replica(trial_elect(t, g), g)->term;
    return sum;
}

static void must_lead_nothing(struct trial *t, const struct sim_node *n)
{
    for (uint32_t g = 0; g <= t->c.o.groups; g++)
        if (trial_leader(t, g) == n)
            cluster_fail(&t->c, "node %u still leads group %u", n->id, g);
}

/* ---- running the trial ---- */

/* Makes the network and disks fast, and runs until the planner has finished. */
static void settle(struct trial *t)
{
    const struct map_change leases = {.kind = MAP_READ_LEASES, .value = true};
    uint64_t end = t->c.now + SETTLED_MS, epoch;

    t->c.delay_max = t->c.mail_max = 0;
    t->c.disk_max = 1;
    do {
        if (t->c.now >= end)
            cluster_fail(&t->c, "the map does not settle");
        epoch = steward_map(&t->c)->epoch;
        if (steward_map(&t->c)->read_leases != t->c.o.leases)
            steward_ask(&t->c, &leases);
        trial_run(t, FACTS_OLD_MS + 1000);
    } while (steward_map(&t->c)->epoch != epoch || steward_waits(&t->c) ||
             steward_map(&t->c)->read_leases != t->c.o.leases ||
             !leaders_are_preferred(t, NULL));
}

/* Picks an outage of a data group's leader or of one of its links. With
 * transactions, the coordinator is the most likely target. */
static struct outage choose_outage(struct trial *t,
                                   const struct service_row *row)
{
    struct cluster *c = &t->c;
    uint32_t group = c->o.across && cluster_random(c, 1)
                         ? steward_map(c)->owner[round_slot(0)]
                         : 1 + (uint32_t)cluster_random(c, c->o.groups - 1);
    struct sim_node *leader = trial_elect(t, group);
    uint64_t other = leader->place + 1 + cluster_random(c, c->o.nodes - 2);
    struct outage o = {.kind = row->kind, .node = leader,
                       .peer = &c->nodes[other % c->o.nodes]};

    o.delay_ms = row->delay_min +
                 (unsigned)cluster_random(c, row->delay_max - row->delay_min);
    if (row->scope == ONE_LINK && cluster_random(c, 1)) {
        o.node = o.peer;
        o.peer = leader;
    }
    return o;
}

/* Returns the latency bound of a request if each step takes `delay_ms`
 * longer. */
static uint64_t request_ms(const struct course *x, uint64_t delay_ms)
{
    return (x->o.across ? ACROSS_STEPS : PLAIN_STEPS) * (STEP_MS + delay_ms);
}

/* Returns the extra latency that the fault may cause once. With read leases it
 * is longer, because followers do not vote until the lease has expired. */
static uint64_t stall_ms(const struct course *x)
{
    unsigned ms = x->service->stall_ms;

    return ms && x->o.leases ? MAX_OF(ms, 0u + LEASE_PROMISE_MS + CRASH_MS)
                             : ms;
}

static void run_outage(struct trial *t, const struct course *x, struct outage o)
{
    const struct service_row *row = x->service;
    struct waits *w = &t->rows.waits;
    struct cluster *c = &t->c;
    unsigned lasting_ms = row->scope == ALL_NODES  ? o.delay_ms
                          : row->scope == ONE_LINK ? 1 /* a relay's hop */
                                                   : 0;

    o.until = c->now + row->adapt_ms + ADAPTED_MS + request_ms(x, lasting_ms);
    if (!cluster_random(c, 5))
        o.until += LONG_MS;
    waits_enter(w, c, PHASE_FAILING, stall_ms(x) + request_ms(x, o.delay_ms));
    for (unsigned i = 0; i < c->o.nodes; i++) {
        struct outage each = o;
        each.node = &c->nodes[i];
        if (each.node == o.node || row->scope == ALL_NODES)
            outage_begin(c, &each);
    }
    trial_run(t, row->adapt_ms);

    waits_enter(w, c, PHASE_ADAPTED, request_ms(x, lasting_ms));
    while (c->now < o.until - 1) {
        if (row->scope == ONE_NODE)
            must_lead_nothing(t, o.node);
        cluster_run(c, MIN_OF(c->now + 100, o.until - 1));
    }
    rows_none_waits(&t->rows, w->phase[PHASE_ADAPTED].bound_ms);
    if (network_tunnels(c) != (row->scope == ONE_LINK ? 2 : 0))
        cluster_fail(c, "there are %u tunnels", network_tunnels(c));
    if (row->scope == ALL_NODES && o.delay_ms) {
        trial_run(t, o.delay_ms); /* the last slow syncs and frames end */
        return; /* too few requests ran to require one of every kind */
    }
    for (enum wait_kind k = 0; k < WAIT_KINDS; k++)
        if (k != WAIT_TRANSACTION || x->o.across)
            waits_require(w, c, k);
}

void service_run(struct trial *t, const struct course *x)
{
    const struct service_row *row = x->service;
    struct waits *w = &t->rows.waits;
    struct cluster *c = &t->c;
    struct outage o;
    uint64_t terms;

    network_route(c);
    settle(t);
    terms = sum_of_terms(t);
    o = choose_outage(t, row);
    rows_init(&t->rows, c, &t->clients, &t->homes, x->askers,
              x->asker_pause_max);
    for (unsigned i = 0; i < c->o.nodes; i++)
        if (row->scope != ONE_NODE || &c->nodes[i] != o.node)
            w->healthy[w->n_healthy++] = &c->nodes[i];

    t->rows.deadline_ms = WAITS_ATTEMPT_MS;
    waits_enter(w, c, PHASE_BEFORE, request_ms(x, 0));
    trial_run(t, 200); /* watchers find their leaders */
    rows_run(&t->rows);
    trial_run(t, BEFORE_MS);
    if (x->quiesced) {
        rows_stop(&t->rows);
        trial_wait(t, SETTLED_MS, groups_are_quiesced, NULL,
                   "groups that rest");
    }
    /* Start the fault at a random point between two heartbeats. */
    trial_run(t, cluster_random(c, 500));
    if (x->quiesced) {
        w->resumed = c->now;
        rows_run(&t->rows);
    } else if (x->o.across) {
        trial_wait(t, SETTLED_MS, round_has_locks, NULL, "a transaction");
        /* The fault may come before or after the commit decision. */
        trial_run(t, cluster_random(c, 8));
    }
    run_outage(t, x, o);

    waits_enter(w, c, PHASE_HEALED, HANDOVER_MS + request_ms(x, 0));
    /* Latency is also checked while a relayed connection returns to the direct
     * link. */
    trial_run(t, row->scope == ONE_LINK ? 2 * ROUTER_RETURN_MS : BEFORE_MS);
    trial_wait(t, RETURNED_MS, links_are_direct, NULL, "direct links");
    trial_wait(t, RETURNED_MS, leaders_are_preferred, NULL,
               "the return of the leaders");
    trial_run(t, BEFORE_MS);
    rows_none_waits(&t->rows, w->phase[PHASE_HEALED].bound_ms);
    if (row->scope == ALL_NODES && sum_of_terms(t) != terms)
        cluster_fail(c, "a leader has moved, though all nodes are alike");
    w->n_healthy = t->rows.deadline_ms = 0;
}
