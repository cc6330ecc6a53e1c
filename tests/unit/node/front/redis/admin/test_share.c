/* test_share.c - the groups that node 1 lists for a Redis Cluster client. */
#include "tests/unit/node/core/core_test.h"

#include "node/front/redis/admin/cluster.h"
#include "node/front/redis/admin/share.h"
#include "tests/unit/node/front/redis/staged.h"

/* Node n is the home of the groups n and n + 3. */
static struct map_node nodes[3];
static struct map_group groups[7];
static uint32_t leaders[7];
static struct redis_client *client;
static bool cut_off;

uint32_t leader(const void *shard, uint32_t group)
    __asm__("__wrap_shard_leader_node");

uint32_t leader(const void *shard UNUSED, uint32_t group)
{
    return leaders[group];
}

bool reaches(const void *shard) __asm__("__wrap_vitals_reaches_majority");

bool reaches(const void *shard UNUSED)
{
    return !cut_off;
}

static int begin(void **state)
{
    staged_begin(state);
    cut_off = false;
    for (uint32_t i = 0; i < ARRAY_LEN(nodes); i++)
        nodes[i] = (struct map_node){.id = i + 1, .redis_address = "n:1",
                                     .redis_cluster_address = "n:2"};
    for (uint32_t i = 1; i < ARRAY_LEN(groups); i++) {
        leaders[i] = (i - 1) % 3 + 1;
        groups[i] = (struct map_group){.id = i, .n_replicas = 1,
                                       .replicas = {{.node = leaders[i]}}};
    }
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        staged.map.owner[slot] = 1 + slot % 6;
    staged.node.id = 1;
    staged.map.nodes = nodes;
    staged.map.n_nodes = ARRAY_LEN(nodes);
    staged.map.groups = groups;
    staged.map.n_groups = ARRAY_LEN(groups);
    client = staged_client();
    client->port = REDIS_PORT_CLUSTER;
    return 0;
}

static void assert_lists(const char *expected)
{
    char listed[ARRAY_LEN(groups)] = "";

    for (unsigned i = 1; i < ARRAY_LEN(groups); i++)
        if (!redis_share_tag(client) || redis_sees_group(client, &groups[i]))
            listed[strlen(listed)] = (char)('0' + i);
    assert_string_equal(listed, expected);
}

static void assert_lists_all_until_settled(const char *share)
{
    assert_lists("123456");
    staged.now.ms += SHARE_SETTLE_MS - 1;
    assert_lists("123456");
    staged.now.ms++;
    assert_lists(share);
}

#define FIXTURE_TEST(f) TEST_WITH(f, begin, staged_end)

/* Breaks if an election hides keys, or restarts every scan. */
FIXTURE_TEST(a_home_lists_its_groups_whoever_leads)
{
    unsigned tag = redis_share_tag(client);

    leaders[1] = 2;
    leaders[3] = 1;
    assert_lists("134");
    assert_true(redis_share_is_current(staged.door, tag));
    leaders[3] = 3;
    assert_lists("14");
}

/* Breaks if a client misses keys because it read the slot map while another
 * node led for less than a tick. */
FIXTURE_TEST(a_short_stand_in_is_noticed)
{
    assert_lists("14");
    leaders[3] = leaders[6] = 1;
    redis_frontend.leaders_changed(&staged.loop);
    leaders[3] = leaders[6] = 3;
    assert_lists_all_until_settled("14");
}

/* Breaks if a client whose slot map lacks node 3 misses its keys. */
FIXTURE_TEST(all_keys_are_listed_after_a_node_returns)
{
    unsigned before = redis_share_tag(client), during;

    leaders[3] = leaders[6] = 2;
    assert_lists("14");
    during = redis_share_tag(client);
    assert_true(redis_share_is_current(staged.door, during));
    leaders[3] = leaders[6] = 3;
    assert_true(redis_share_is_current(staged.door, before));
    assert_lists_all_until_settled("14");
    assert_false(redis_share_is_current(staged.door, during));
}

/* Breaks if keys escape to a node that the client has already scanned. */
FIXTURE_TEST(all_keys_are_listed_after_a_home_changes)
{
    unsigned tag = redis_share_tag(client);

    staged.map.epoch++;
    assert_lists("14");
    staged.map.owner[2] = 2;
    staged.map.epoch++;
    assert_lists_all_until_settled("14");
    assert_false(redis_share_is_current(staged.door, tag));
    leaders[2] = groups[2].replicas[0].node = 1;
    staged.map.epoch++;
    assert_lists_all_until_settled("124");
}

/* Breaks if the first elections make a new cluster repeat keys. */
FIXTURE_TEST(a_new_cluster_lists_each_key_once)
{
    leaders[1] = leaders[4] = 3;
    assert_lists("1245"); /* as a replica of node 2 */
    nodes[0].redis_replica_port = 6;
    leaders[1] = leaders[4] = leaders[2] = leaders[5] = 1;
    assert_lists("1245");
    leaders[2] = leaders[5] = 2;
    assert_lists("14");
    client->replica = true;
    assert_lists("25");
}

/* Breaks if a client that lists at a replica gets no keys, or one that takes
 * the spare for a master gets each twice. */
FIXTURE_TEST(a_node_that_leads_nothing_lists_as_a_replica_or_the_spare)
{
    for (unsigned i = 1; i < ARRAY_LEN(groups); i++)
        leaders[i] = groups[i].replicas[0].node = 2;
    staged.node.id = 3;
    assert_lists("123456");
    assert_true(redis_share_tag(client));
    nodes[0].silent_since = 1; /* node 3 becomes the spare */
    assert_lists_all_until_settled("");
    nodes[0].silent_since = 0;
    assert_lists("123456");
    nodes[2].redis_replica_port = 6; /* that port becomes the replica */
    assert_lists_all_until_settled("");
}

/* Breaks if a replica lists its node's own share, or hides keys from a client
 * whose slot map still has its previous master. */
FIXTURE_TEST(a_replica_port_lists_the_share_of_its_master)
{
    unsigned tag;

    nodes[0].redis_replica_port = 6;
    assert_lists("14");
    client->replica = true;
    assert_lists("25");
    tag = redis_share_tag(client);
    leaders[3] = 1;
    assert_true(redis_share_is_current(staged.door, tag));
    leaders[2] = leaders[5] = 3;
    assert_lists_all_until_settled("2356");
    assert_false(redis_share_is_current(staged.door, tag));
}

/* Breaks if it keeps a master that the other nodes no longer give it. */
FIXTURE_TEST(a_replica_that_was_cut_off_lists_all_keys)
{
    nodes[0].redis_replica_port = 6;
    client->replica = true;
    assert_lists("25");
    cut_off = true;
    assert_lists("123456");
    cut_off = false;
    assert_lists_all_until_settled("25");
}
