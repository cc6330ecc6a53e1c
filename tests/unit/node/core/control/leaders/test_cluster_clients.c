/* test_cluster_clients.c - clients of node 1 in a simulated cluster, while
 * another client reads the slot map at node 2. */
#include "node/core/control/leaders/cluster_clients.h"

#include "node/core/jobs/jobs.h"
#include "tests/sim/clients/skew.h"
#include "tests/unit/node/core/asking.h"

enum { GROUPS = 3 };

enum kind {
    PLAIN,        /* keeps one connection to node 1 */
    RECONNECTING, /* opens one for each request */
    CLUSTER,      /* has one to each node, and uses the leader's */
};

static struct trial t;
static struct skew load;
static struct cluster_clients frontends[3];
static uint8_t plain_connection, cluster_connections[3];
static unsigned gatherings, spreadings;

static int begin(void **state UNUSED)
{
    struct cluster_options o = trial_three();

    o.groups = GROUPS;
    o.level = FEATURE_LEVEL;
    trial_start(&t, &o);
    trial_run(&t, 10000);
    asking_begin(&t);
    load = (struct skew){.burst = 1};
    skew_add(&load, t.c.nodes[0].map, 0);
    memset(frontends, 0, sizeof frontends);
    memset(cluster_connections, 0, sizeof cluster_connections);
    plain_connection = 0;
    gatherings = spreadings = 0;
    return 0;
}

static int end(void **state UNUSED)
{
    trial_release(&t);
    asking_end();
    return 0;
}

#define CLIENTS_TEST(name) TEST_WITH(name, begin, end)

/* Returns the group's entry in skew.entries for its next request. */
static const char *submit(enum kind client, uint32_t group)
{
    static const char *const nodes[] = {"1", "2", "3"};
    const unsigned leader = trial_elect(&t, group)->place;
    const unsigned at = client == CLUSTER ? leader : 0;
    uint8_t fresh = 0;
    uint8_t *connection = client == CLUSTER ? &cluster_connections[at]
                          : client == PLAIN ? &plain_connection
                                            : &fresh;

    return cluster_clients_count(&frontends[at], connection, leader != at)
               ? nodes[at]
               : "0";
}

static void count_changes(void)
{
    unsigned led = 0;

    for (uint32_t g = 1; g <= GROUPS; g++)
        led += trial_elect(&t, g)->id == 1;
    gatherings += led == GROUPS && gatherings == spreadings;
    spreadings += led == 1 && gatherings > spreadings;
}

static void run(unsigned seconds, enum kind client, bool map_read)
{
    for (unsigned i = 0; i < 10 * seconds; i++) {
        for (uint32_t g = 1; g <= GROUPS; g++)
            load.entries[g] = submit(client, g);
        skew_run(&load, &t, 100);
        frontends[1].map_read |= map_read;
        for (unsigned k = 0; i % 10 == 0 && k < 3; k++)
            cluster_clients_review(&frontends[k], t.c.nodes[k].loops[0].shard);
        count_changes();
    }
}

static void assert_changes(unsigned gathered, unsigned spread)
{
    assert_int_equal(gatherings, gathered);
    assert_int_equal(spreadings, spread);
}

/* Would break: the only master keeps its cluster clients for ever; or they
 * push the leaders away from a plain client. */
CLIENTS_TEST(leaders_spread_when_only_cluster_clients_remain)
{
    cluster_connections[0] = 64; /* its slot map was outdated once */
    run(10, CLUSTER, true);
    run(80, PLAIN, true);
    assert_changes(1, 0);
    run(45, CLUSTER, true);
    assert_changes(1, 1);
    run(60, CLUSTER, true);
    assert_changes(1, 1);
}

CLIENTS_TEST(new_connections_keep_the_leaders_if_nobody_reads_the_map)
{
    run(90, RECONNECTING, false);
    assert_changes(1, 0);
}

/* Would break: leaders gather and spread in turns, or never gather again. */
CLIENTS_TEST(a_wrong_assumption_lasts_as_long_as_the_map_is_read)
{
    struct jobs *jobs = t.c.nodes[0].loops[0].shard->jobs;

    run(180, RECONNECTING, true);
    assert_changes(1, 1);
    jobs->slot_map_read_until.ms -= CLUSTER_CLIENTS_MEMORY_MS - 20000;
    run(10, RECONNECTING, false);
    assert_true(frontends[0].assumed);
    run(40, RECONNECTING, false);
    assert_changes(2, 1);
}
