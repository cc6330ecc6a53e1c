/* test_cluster.c - how CLUSTER tells of nodes that are away. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <stdio.h>
#include <cmocka.h>

#include "tests/unit/node/front/redis/staged.h"

/* This is node 1; node 2 leads all slots. */
static struct map_node nodes[3];
static bool linked; /* to both of the others */

uint32_t leader(const void *shard, uint32_t group)
    __asm__("__wrap_shard_leader_node");
unsigned peers_up(const void *shard, uint32_t *out, unsigned max)
    __asm__("__wrap_shard_peers_up");

uint32_t leader(const void *shard UNUSED, uint32_t group UNUSED)
{
    return 2;
}

unsigned peers_up(const void *shard UNUSED, uint32_t *out, unsigned max UNUSED)
{
    out[0] = 3;
    out[1] = 2;
    return linked ? 2 : 0;
}

static int begin(void **state)
{
    staged_begin(state);
    for (uint32_t i = 0; i < ARRAY_LEN(nodes); i++) {
        nodes[i] = (struct map_node){.id = i + 1};
        snprintf(nodes[i].redis_address, sizeof nodes[i].redis_address,
                 "127.0.0.1:%u", i + 1);
    }
    staged.node.id = 1;
    staged.map.nodes = nodes;
    staged.map.n_nodes = ARRAY_LEN(nodes);
    linked = true;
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

/* Nodes 1 and 2 are always told as well. */
static void third_is(const char *line, const char *health)
{
    answer_has("cluster nodes\r\n",
               (const char *[]){":1@0 myself,master - 0 0 1 connected\n",
                                ":2@0 master - 0 0 1 connected 0-16383\n",
                                line});
    answer_has("cluster shards\r\n",
               (const char *[]){"\nonline\r", "\nonline\r", health});
}

/* Broken: tools take a dead node for a good one; or clients refuse a map whose
 * slots are at a node that only this one does not reach, or not yet. */
static void a_node_without_a_link_is_doubted(void **state UNUSED)
{
    third_is(":3@0 master - 0 0 1 connected\n", "\nonline\r");
    linked = false;
    third_is(":3@0 master,fail? - 0 0 1 disconnected\n", "\nonline\r");
}

static void a_node_that_the_cluster_misses_has_failed(void **state UNUSED)
{
    for (unsigned i = 0; i < ARRAY_LEN(nodes); i++)
        nodes[i].silent_since = 1;
    third_is(":3@0 master,fail - 0 0 1 connected\n", "\nfail\r");
    linked = false;
    third_is(":3@0 master,fail - 0 0 1 disconnected\n", "\nfail\r");
    nodes[2].silent_since = 0;
    nodes[2].lost = true;
    third_is(":3@0 master,fail - 0 0 1 disconnected\n", "\nfail\r");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_node_without_a_link_is_doubted, begin,
                                        staged_end),
        cmocka_unit_test_setup_teardown(
            a_node_that_the_cluster_misses_has_failed, begin, staged_end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
