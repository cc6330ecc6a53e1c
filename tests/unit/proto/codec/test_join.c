/* test_join.c - join messages, and admission checks against the map. */
#include <stdlib.h>

#include "tests/unit/test.h"

#include "proto/codec/join.h"
#include "tests/unit/proto/map_sample.h"

static struct join_request sample(uint32_t node)
{
    struct join_request q = {.row = sample_node(node), .knows = 7};

    q.row.id = 0;
    q.row.weight = 50;
    memcpy(q.row.zone, "b", 2);
    return q;
}

TEST(a_former_self_is_found_by_name_or_address)
{
    struct map_node nodes[] = {sample_node(1), sample_node(2)};
    struct cluster_map map = {.nodes = nodes, .n_nodes = 2};
    struct join_request q = sample(9);
    char why[JOIN_WHY_SIZE];

    nodes[0].name[0] = q.row.name[0] = 'a';
    nodes[1].name[0] = 'b';
    assert_null(join_former_self(&map, &q));
    q.by_name = true;
    assert_ptr_equal(join_former_self(&map, &q), &nodes[0]);
    assert_int_equal(join_check(&map, &q, false, why), STATUS_EXISTS);
    q.replace = true;
    assert_int_equal(join_check(&map, &q, false, why), STATUS_OK);
    nodes[0].state = NODE_LEAVING;
    assert_null(join_former_self(&map, &q));
    memcpy(q.row.peer_address, nodes[1].peer_address, ADDRESS_MAX);
    assert_null(join_former_self(&map, &q)); /* same address, other name */
    nodes[1].name[0] = 0;
    assert_ptr_equal(join_former_self(&map, &q), &nodes[1]);
}

static void must_say(const struct cluster_map *map,
                     const struct join_request *q, bool outgrown,
                     enum status st, const char *part)
{
    char why[JOIN_WHY_SIZE];

    assert_int_equal(join_check(map, q, outgrown, why), st);
    if (!strstr(why, part))
        fail_msg("'%s' is not in '%s'", part, why);
}

TEST(a_silent_node_without_data_may_return_elsewhere)
{
    struct map_node nodes[] = {sample_node(1), sample_node(2)};
    struct map_group group = {
        .n_replicas = 1, .replicas = {{.node = 2, .state = REPLICA_CREATING}}};
    struct cluster_map map = {.nodes = nodes, .n_nodes = 2,
                              .groups = &group, .n_groups = 1};
    struct join_request q = sample(2);

    memcpy(q.row.peer_address, nodes[0].peer_address, ADDRESS_MAX);
    must_say(&map, &q, false, STATUS_EXISTS, "marked as silent");
    nodes[1].silent_since = 1;
    must_say(&map, &q, false, STATUS_OK, "");
    assert_ptr_equal(join_known(&map, &q), &nodes[1]);
    nodes[1].lost = true;
    assert_null(join_known(&map, &q));
    nodes[1].lost = false;
    group.replicas[0].state = REPLICA_ACTIVE;
    must_say(&map, &q, false, STATUS_EXISTS, "is a copy");
}

TEST(messages_round_trip)
{
    struct invite i = {.cluster = {1, 2}, .members = slice_str("a:1,b:2"),
                       .zone = "rack-7", .weight = 300, .place_of = 4}, i2;
    struct join_request q = sample(9), q2;
    struct join_reply r = {.status = STATUS_EXISTS, .node = 4,
                           .detail = slice_str("why"),
                           .map = slice_str("map")}, r2;
    struct buf b = {0};

    invite_encode(&i, &b);
    assert_int_equal(invite_decode(buf_slice(&b), &i2), STATUS_OK);
    assert_memory_equal(i2.cluster, i.cluster, ID_BYTES);
    assert_true(slice_equal(i2.members, i.members));
    assert_string_equal(i2.zone, "rack-7");
    assert_int_equal(i2.weight, 300);
    assert_int_equal(i2.place_of, 4);
    buf_clear(&b);
    q.only = q.by_name = q.replace = true;
    q.cluster[3] = 7;
    q.place_of = 2;
    join_request_encode(&q, &b);
    assert_int_equal(join_request_decode(buf_slice(&b), &q2), STATUS_OK);
    assert_string_equal(q2.row.client_address, q.row.client_address);
    assert_string_equal(q2.row.zone, "b");
    assert_int_equal(q2.row.weight, 50);
    assert_int_equal(q2.knows, 7);
    assert_int_equal(q2.place_of, 2);
    assert_true(q2.only && q2.by_name && q2.replace);
    assert_memory_equal(q2.cluster, q.cluster, ID_BYTES);
    buf_clear(&b);
    join_reply_encode(&r, &b);
    assert_int_equal(join_reply_decode(buf_slice(&b), &r2), STATUS_OK);
    assert_int_equal(r2.status, STATUS_EXISTS);
    assert_int_equal(r2.node, 4);
    assert_true(slice_equal(r2.detail, r.detail));
    assert_true(slice_equal(r2.map, r.map));
    buf_release(&b);
}

/* Would break: a name or weight that map_check() refuses would be proposed. */
TEST(bad_zones_and_weights_are_refused)
{
    struct invite i = {.members = slice_str("a:1"), .zone = "rack 7"};
    struct join_request q = sample(9);
    struct buf b = {0};

    invite_encode(&i, &b);
    assert_int_equal(invite_decode(buf_slice(&b), &i), STATUS_INVALID);
    assert_int_equal(invite_decode(slice_of(b.data, b.size - 1), &i),
                     STATUS_BAD_MESSAGE);
    buf_clear(&b);
    q.row.weight = MAP_WEIGHT_MAX + 1;
    join_request_encode(&q, &b);
    assert_int_equal(join_request_decode(buf_slice(&b), &q), STATUS_INVALID);
    buf_clear(&b);
    q = sample(9);
    q.row.peer_address[0] = 0;
    join_request_encode(&q, &b);
    assert_int_equal(join_request_decode(buf_slice(&b), &q),
                     STATUS_BAD_MESSAGE);
    buf_release(&b);
}

TEST(a_refusal_names_the_cause_and_what_helps)
{
    struct cluster_map *map = sample_map(3, 4, 3);
    struct join_request q = sample(9);

    must_say(map, &q, false, STATUS_OK, "");
    must_say(map, &q, true, STATUS_WRONG_VERSION, "too old");
    q.only = true;
    must_say(map, &q, false, STATUS_WRONG_CLUSTER, "another cluster");
    memcpy(q.cluster, map->cluster, ID_BYTES);
    must_say(map, &q, false, STATUS_OK, "");
    memcpy(q.row.peer_address, map->nodes[1].peer_address,
           sizeof q.row.peer_address);
    must_say(map, &q, false, STATUS_EXISTS, "coatcheck node replace 2");
    q.place_of = 2;
    must_say(map, &q, false, STATUS_OK, "");
    map_free(map);
}

/* Breaks if a node that retries its join is treated as a new node. */
TEST(a_known_directory_keeps_its_node_id)
{
    struct cluster_map *map = sample_map(3, 4, 3);
    struct join_request q = sample(2);

    must_say(map, &q, false, STATUS_OK, "");
    assert_int_equal(join_known(map, &q)->id, 2);
    q.row.client_address[0] = 'x'; /* a second daemon with that directory */
    must_say(map, &q, false, STATUS_EXISTS, "is a copy of that of node 2");
    assert_null(join_known(map, &q));
    map_free(map);
}
