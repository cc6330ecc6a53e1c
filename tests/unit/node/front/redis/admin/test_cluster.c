/* test_cluster.c - how CLUSTER reports replicas and unreachable nodes, and
 * which groups and nodes a connection sees. */
#include <stdio.h>

#include "tests/unit/test.h"

#include "node/front/redis/admin/clients.h"
#include "node/front/redis/admin/cluster.h"
#include "proto/levels.h"
#include "tests/unit/node/front/redis/staged.h"

#define SECOND "0000000000000000000000000000000000000002" /* node 2's ID */

/* This is node 1; node 2 leads all slots. */
static struct map_node nodes[3];
static uint32_t leaders[4];
static unsigned links; /* 1: only node 2 is connected; 2: node 3 too */

uint32_t leader(const void *shard, uint32_t group)
    __asm__("__wrap_shard_leader_node");
unsigned peers_up(const void *shard, uint32_t *out, unsigned max)
    __asm__("__wrap_shard_peers_up");

uint32_t leader(const void *shard UNUSED, uint32_t group)
{
    return leaders[group];
}

unsigned peers_up(const void *shard UNUSED, uint32_t *out, unsigned max UNUSED)
{
    out[0] = 2;
    out[1] = 3;
    return links;
}

static int begin(void **state)
{
    staged_begin(state);
    for (uint32_t i = 0; i < ARRAY_LEN(nodes); i++) {
        nodes[i] = (struct map_node){.id = i + 1};
        snprintf(nodes[i].redis_address, ADDRESS_MAX, "127.0.0.1:1%u", i + 1);
        snprintf(nodes[i].redis_cluster_address, ADDRESS_MAX, "127.0.0.1:%u",
                 i + 1);
    }
    memcpy(leaders, (uint32_t[]){2, 2, 2, 2}, sizeof leaders);
    staged.map.level = FEATURE_LEVEL;
    staged.node.id = 1;
    staged.map.nodes = nodes;
    staged.map.n_nodes = ARRAY_LEN(nodes);
    links = 2;
    return 0;
}

static void answer_has(const char *command, const char *const parts[3])
{
    struct redis_client *c = staged_client();
    const char *at;

    assert_true(staged_says(c, command));
    buf_u8(&c->conn->out, 0);
    at = (const char *)c->conn->out.data;
    for (unsigned i = 0; i < 3; i++) {
        if (!strstr(at, parts[i]))
            fail_msg("no '%s' in:\n%s", parts[i], at);
        at = strstr(at, parts[i]) + 1;
    }
}

/* Checks how node 3 is reported. Nodes 1 and 2 must always appear healthy. */
static void third_is(const char *line, const char *health)
{
    answer_has("cluster nodes\r\n",
               (const char *[]){":1@0 myself,master - 0 0 1 connected\n",
                                ":2@0 master - 0 0 1 connected 0-16383\n",
                                line});
    answer_has("cluster shards\r\n",
               (const char *[]){"\nonline\r", "\nonline\r", health});
}

#define FIXTURE_TEST(f) TEST_WITH(f, begin, staged_end)

/* Breaks if a dead node appears healthy, or clients reject the slot map merely
 * because this node has no link to a slot's owner. */
FIXTURE_TEST(a_node_without_a_link_is_doubted)
{
    third_is(":3@0 slave " SECOND " 0 0 1 connected\n", "\nonline\r");
    links = 1;
    third_is(":3@0 slave,fail? " SECOND " 0 0 1 disconnected", "\nloading\r");
    links = 0;
    third_is(":3@0 slave,fail? " SECOND " 0 0 1 disconnected", "\nonline\r");
}

FIXTURE_TEST(a_node_that_the_cluster_misses_has_failed)
{
    nodes[1].silent_since = nodes[2].silent_since = 1;
    third_is(":3@0 slave,fail " SECOND " 0 0 1 connected\n", "\nfail\r");
    links = 0;
    third_is(":3@0 slave,fail " SECOND " 0 0 1 disconnected\n", "\nfail\r");
    nodes[2].silent_since = 0;
    nodes[2].lost = true;
    third_is(":3@0 slave,fail " SECOND " 0 0 1 disconnected\n", "\nfail\r");
}

/* Checks the integers of CLUSTER SLOTS: each range, and its nodes' ports. */
static void slots_are(const char *expected)
{
    struct redis_client *c = staged_client();
    char got[100] = "";

    assert_true(staged_says(c, "cluster slots\r\n"));
    buf_u8(&c->conn->out, 0);
    for (const char *at = (const char *)c->conn->out.data;
         (at = strstr(at, "\n:")); at++)
        snprintf(got + strlen(got), sizeof got - strlen(got), " %.*s",
                 (int)strcspn(at + 2, "\r"), at + 2);
    assert_string_equal(got + 1, expected);
}

/* Breaks if redis-py forgets all nodes but the leader, or if phpredis has no
 * second master to turn to. */
FIXTURE_TEST(nodes_that_lead_nothing_are_replicas)
{
    slots_are("0 16382 2 3 16383 16383 1");
    answer_has("cluster shards\r\n",
               (const char *[]){"*2\r\n*4\r", "\nmaster\r", "\nreplica\r"});
    staged.node.id = 3;
    answer_has("cluster myshardid\r\n", (const char *[]){"$40", SECOND, "\n"});
}

/* Breaks if clients read from a node that is dead or about to stop. */
FIXTURE_TEST(the_slot_map_omits_replicas_that_are_away_or_drained)
{
    links = 1;
    slots_are("0 16382 2 16383 16383 1");
    links = 2;
    nodes[0].state = NODE_DRAINING;
    slots_are("0 16382 2 16383 16383 3");
}

/* Breaks if a client that asks during a rolling restart, or asks a node that
 * has just started, is left with one node that works. */
FIXTURE_TEST(the_slot_map_always_names_a_second_node)
{
    links = 1;
    nodes[0].state = NODE_DRAINING;
    slots_are("0 16383 2 1");
    links = 0;
    slots_are("0 16382 2 1 16383 16383 3");
    nodes[2].lost = true;
    slots_are("0 16383 2 1");
}

static void lead_one_group_each(void)
{
    static struct map_group groups[ARRAY_LEN(leaders)];

    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        staged.map.owner[slot] = 1 + slot / 6000;
    for (uint32_t i = 1; i < ARRAY_LEN(leaders); i++)
        leaders[i] = groups[i].id = i;
    staged.map.groups = groups;
    staged.map.n_groups = ARRAY_LEN(groups);
}

static void open_replica_ports(void)
{
    for (unsigned i = 0; i < ARRAY_LEN(nodes); i++)
        nodes[i].redis_replica_port = (uint16_t)(100 * (i + 1));
}

/* Breaks if a client that reads only from replicas fails when groups are added,
 * or gets an address or an ID in two roles. */
FIXTURE_TEST(every_slot_has_a_replica_at_a_replica_port)
{
    open_replica_ports();
    slots_are("0 16382 2 301 16383 16383 1 201");
    lead_one_group_each();
    slots_are("0 5999 1 301 6000 11999 2 101 12000 16383 3 201");
    answer_has("cluster nodes\r\n",
               (const char *[]){":1@0 myself,master - 0 0 1 connected 0-5999\n",
                                "40000001 127.0.0.1:101@0 slave " SECOND,
                                " connected\n" SECOND " 127.0.0.1:2@"});
    leaders[3] = 1; /* node 3 has failed */
    links = 1;
    slots_are("0 5999 1 201 6000 11999 2 101 12000 16383 1 201");
}

/* Breaks if cluster clients get each key from every ordinary port, or miss keys
 * at a node of 0.5.0. */
FIXTURE_TEST(without_cluster_ports_there_is_one_master)
{
    lead_one_group_each();
    open_replica_ports();
    for (unsigned i = 0; i < ARRAY_LEN(nodes); i++) {
        nodes[i].redis_cluster_address[0] = 0;
        slots_are("0 16383 11 13");
    }
    staged.map.level = LEVEL_OF_REPLICA_PORTS - 1;
    slots_are("0 5999 11 6000 11999 12 12000 16383 13");
}

/* Breaks if a name or an earlier command hides keys from a tool. */
FIXTURE_TEST(only_the_port_decides_what_a_client_sees)
{
    struct redis_client *tool = staged_client(), *library = staged_client();
    const struct map_group *elsewhere = &staged.groups[1];

    library->port = REDIS_PORT_CLUSTER;
    assert_true(staged_says(tool, "readonly\r\n"));
    assert_true(staged_says(tool, "cluster slots\r\n"));
    assert_true(staged_says(tool, "client setname cluster\r\n"));
    assert_true(redis_sees_group(tool, elsewhere));
    assert_true(redis_sees_all_nodes(tool));
    assert_false(redis_sees_group(library, elsewhere));
    assert_false(redis_sees_all_nodes(library));
    assert_true(staged_says(tool, "client setname \"\"\r\n")); /* frees it */
}

/* Breaks if a client library detects a cluster and refuses multi-key
 * commands. */
FIXTURE_TEST(standalone_mode_hides_the_cluster)
{
    const char *no[] = {"-ERR ", "This instance has", "support disabled\r\n"};
    struct redis_client *library = staged_client();

    staged.node.o.redis_standalone = true;
    answer_has("cluster slots\r\n", no);
    answer_has("asking\r\n", no);
    answer_has("hello 2\r\n",
               (const char *[]){"\nmode\r", "\nstandalone\r", "\nmaster\r"});
    library->port = REDIS_PORT_CLUSTER;
    assert_string_equal(redis_mode(library), "cluster");
    assert_true(redis_is_clustered(library));
    assert_true(staged_says(library, "cluster slots\r\n"));
    assert_int_equal(library->conn->out.data[0], '*');
}

/* Breaks if a truncated filter from a peer disconnects every client. */
FIXTURE_TEST(a_malformed_filter_matches_no_client)
{
    struct redis_client *c = staged_client();
    struct buf all = {0};

    client_filter_encode(&(struct client_filter){CLIENT_ACTION_KILL}, &all);
    buf_u8(&all, 0);
    for (size_t n = 0; n <= all.size; n++)
        assert_int_equal(redis_clients_end(staged.door, slice_of(all.data, n)),
                         n == all.size - 1);
    assert_true(c->conn->closed);
    buf_release(&all);
}
