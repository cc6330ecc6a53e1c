/* test_redirect.c - MOVED at node 1, for the key c, which node 2 leads. */
#include "tests/unit/node/front/redis/answering.h"

#include <stdlib.h>

#include "node/front/redis/admin/share.h"
#include "node/front/redis/pipeline/batch.h"
#include "node/front/redis/pipeline/redirect.h"

#define MOVED "-MOVED 7365 ::1:2\r\n"

static struct map_node nodes[3];
static struct map_group groups[4];
static bool suspected;

bool suspects(const void *shard, uint32_t node)
    IN_PLACE_OF(detector_suspects_node);

bool suspects(const void *shard UNUSED, uint32_t node UNUSED)
{
    return suspected;
}

static void pass(unsigned ms)
{
    redis_share_update(staged.door);
    staged.now.ms += ms;
}

static int begin(void **state)
{
    answering_begin(state);
    for (uint32_t i = 1; i < ARRAY_LEN(groups); i++) {
        nodes[i - 1] = (struct map_node){.id = i, .state = NODE_SERVING,
                                         .redis_address = "[::1]:1",
                                         .redis_cluster_address = "[::1]:2"};
        groups[i] = (struct map_group){.id = i, .n_replicas = 1,
                                       .replicas = {{.node = i}}};
    }
    staged.node.id = 1;
    staged.node.o.redis_cluster_redirect = true;
    staged.map.nodes = nodes;
    staged.map.n_nodes = ARRAY_LEN(nodes);
    staged.map.groups = groups;
    staged.map.n_groups = ARRAY_LEN(groups);
    client->port = REDIS_PORT_CLUSTER;
    suspected = false;
    pass(SHARE_LEADER_MS);
    return 0;
}

static int end(void **state)
{
    free(client->redirects);
    return answering_end(state);
}

/* Returns the attempt at which `command` gets MOVED, or 0 if it never does. */
static unsigned moved_at(const char *command)
{
    for (unsigned i = 1; i <= REDIRECT_OVERDUE; i++) {
        struct buf *out = &client->conn->out;
        client->burst_at = client->taken;
        n_asked = 0;
        news[0] = 0;
        assert_begins(command);
        if (out->size && out->data[0] == '-') {
            staged_hears(client, MOVED);
            assert_asks("");
            return i;
        }
        redis_cmds_drop(client);
        buf_clear(out);
    }
    return 0;
}

#define FIXTURE_TEST(f) TEST_WITH(f, begin, end)

/* Breaks if a client is sent to a node that is of no use to it. */
FIXTURE_TEST(the_target_is_a_settled_and_reachable_leader)
{
    assert_false(moved_at("GET b"));
    suspected = true;
    assert_false(moved_at("GET c"));
    suspected = false;
    nodes[2].redis_cluster_address[0] = 0;
    assert_false(moved_at("GET a"));
    leader_shift = 1;
    assert_false(moved_at("GET c"));
    pass(SHARE_LEADER_MS);
    assert_false(moved_at("GET c"));
    leader_shift = 0;
    pass(SHARE_LEADER_MS - 1);
    assert_false(moved_at("GET c"));
    pass(1);
    assert_int_equal(moved_at("GET c"), REDIRECT_EVERY);
}

/* Breaks if a client gets a MOVED that it cannot follow. */
FIXTURE_TEST(other_commands_and_clients_are_served)
{
    assert_false(moved_at("MGET a c"));
    client->port = REDIS_PORT_ORDINARY;
    assert_false(moved_at("GET c"));
    client->port = REDIS_PORT_CLUSTER;
    staged.node.o.redis_cluster_redirect = false;
    assert_false(moved_at("GET c"));
    staged.node.o.redis_cluster_redirect = true;
    client->database = 1;
    assert_false(moved_at("GET c"));
    client->database = 0;
    assert_false(moved_at("WATCH c"));
    assert_false(moved_at("GET c"));
    assert_begins("UNWATCH");
    assert_begins("MULTI");
    assert_false(moved_at("GET c"));
}

/* Breaks if a client that obeys the slot map is sent in circles. */
FIXTURE_TEST(a_replica_serves_reads_and_the_spare_slot)
{
    for (unsigned slot = 0; slot < SLOT_COUNT; slot++)
        staged.map.owner[slot] = 2;
    staged.map.epoch++;
    nodes[0].redis_replica_port = 6;
    client->replica = true;
    pass(SHARE_LEADER_MS);
    assert_false(moved_at("GET c"));
    assert_false(moved_at("INCR k10322")); /* REDIS_SPARE_SLOT */
    nodes[0].state = NODE_DRAINING;
    assert_true(moved_at("GET c"));
    nodes[0].state = NODE_SERVING;
    assert_true(moved_at("INCR c"));
}

/* Breaks if a pipeline is split needlessly, or its client never learns. */
FIXTURE_TEST(a_pipeline_is_redirected_late)
{
    client->seen = 1000;
    assert_int_equal(moved_at("GET c"), REDIRECT_OVERDUE);
}

/* Breaks if a later command runs before the redirected one is resent. */
FIXTURE_TEST(nothing_overtakes_a_redirected_command)
{
    assert_true(moved_at("GET c"));
    client->pipeline.input = slice_str("INCR b\r\nINCR c\r\n");
    assert_int_equal(batch_look_ahead(client).bytes, strlen("INCR b\r\n"));
    client->pipeline.input.size = 0;
    assert_begins("MULTI");
    assert_begins("INCR c");
    assert_begins("DISCARD");
    staged_hears(client, OK MOVED OK);
    pass(REDIRECT_HOLD_MS);
    assert_int_equal(moved_at("INCR {c}2"), 1);
    assert_false(says("MGET c a"));
    suspected = true;
    assert_false(says("GET c"));
    pass(REDIRECT_HOLD_MS);
    assert_false(moved_at("GET c"));
    suspected = false;
    assert_int_equal(moved_at("GET c"), REDIRECT_EVERY);
}
