/* test_view.c - which node is chosen for a master name. */
#include "tests/unit/test.h"

#include <stdio.h>

#include "node/front/redis/sentinel/view.h"

enum { NAMES = 3000 };

/* Returns the node chosen for the name "app<number>", or 0 if there is none.
 * `states` has one sentinel_state digit per node, starting with node 1. */
static uint32_t choose(const char *states, unsigned number)
{
    struct sentinel_node nodes[5];
    struct sentinel_view v = {.nodes = nodes};
    const struct sentinel_node *node;
    char name[20];

    for (; states[v.n]; v.n++)
        nodes[v.n] = (struct sentinel_node){
            .id = v.n + 1, .state = (enum sentinel_state)(states[v.n] - '0')};
    snprintf(name, sizeof name, "app%u", number);
    node = sentinel_view_choose(&v, slice_str(name));
    assert_int_equal(sentinel_view_has_master(&v), node != NULL);
    return node ? node->id : 0;
}

/* Breaks if a client's connections get different masters. */
TEST(only_the_address_identifies_a_client)
{
    uint32_t (*hash)(const char *) = sentinel_view_hash_host;

    assert_int_equal(hash("127.0.0.2:1"), hash("[::ffff:127.0.0.2]:2"));
    assert_int_not_equal(hash("127.0.0.2:1"), hash("127.0.0.3:1"));
    assert_int_equal(hash("[::1]:1"), hash("[::1]:2"));
    assert_int_not_equal(hash("[::1]:1"), hash("[::2]:1"));
}

/* Breaks if one node gets the clients of all applications. */
TEST(names_spread_evenly)
{
    unsigned counts[6] = {0};

    for (unsigned i = 0; i < NAMES; i++)
        counts[choose("55555", i)]++;
    for (unsigned node = 1; node <= 5; node++)
        assert_in_range(counts[node], NAMES / 6, NAMES / 4);
}

/* Breaks if a failure also disconnects the clients of healthy nodes. */
TEST(only_the_names_of_a_failed_node_move)
{
    for (unsigned i = 0; i < NAMES; i++) {
        uint32_t before = choose("5555", i), after = choose("5055", i);
        assert_int_not_equal(after, 2);
        assert_true(before == 2 || after == before);
    }
}

/* Breaks if clients are sent to a drained node despite a better one, or to no
 * node although one is serving. */
TEST(a_worse_node_is_only_a_last_resort)
{
    for (unsigned i = 0; i < 100; i++) {
        assert_int_equal(choose("01235", i), 5);
        assert_int_equal(choose("0123", i), 4);
        assert_int_equal(choose("012", i), 3);
        assert_int_equal(choose("01", i), 0);
        assert_int_equal(choose("", i), 0);
    }
}

/* Breaks if sentinels of two releases disagree during an upgrade. */
TEST(the_choice_is_the_same_in_every_release)
{
    char chosen[13] = "";

    for (unsigned i = 0; i + 1 < sizeof chosen; i++)
        chosen[i] = (char)('0' + choose("555", i));
    assert_string_equal(chosen, "331221122132");
}

/* Breaks if a light node gets as many clients as the others. */
TEST(a_handicap_moves_names_to_other_nodes)
{
    struct sentinel_node nodes[] = {{.id = 1, .state = SENTINEL_NEW},
                                    {.id = 2, .state = SENTINEL_NEW},
                                    {.id = 3, .state = SENTINEL_NEW}};
    const struct sentinel_view v = {.nodes = nodes, .n = 3};
    unsigned light = 0;
    char name[20];

    nodes[0].handicap = 900;
    for (unsigned i = 0; i < NAMES; i++) {
        snprintf(name, sizeof name, "app%u", i);
        light += sentinel_view_choose(&v, slice_str(name))->id == 1;
    }
    assert_in_range(light, NAMES / 50, NAMES / 20);
}

/* Breaks if readers are sent to a node that is down, or find none. */
TEST(a_drained_replica_is_only_a_last_resort)
{
    struct sentinel_node nodes[] = {{.id = 1, .state = SENTINEL_ESTABLISHED},
                                    {.id = 2, .state = SENTINEL_AVOIDED},
                                    {.id = 3, .state = SENTINEL_RETURNING}};
    const struct sentinel_view v = {.nodes = nodes, .n = 3};

    assert_false(sentinel_view_is_replica(&v, 3, 1));
    nodes[0].replica_port = 6; /* at level 10, a sentinel knows only its own */
    assert_true(sentinel_view_is_replica(&v, 1, 1));
    nodes[1].replica_port = nodes[2].replica_port = 6;
    for (uint32_t id = 1; id <= 4; id++)
        assert_int_equal(sentinel_view_is_replica(&v, id, 1), id == 3);
    nodes[2].state = SENTINEL_DOWN;
    for (uint32_t id = 1; id <= 4; id++)
        assert_int_equal(sentinel_view_is_replica(&v, id, 1), id == 2);
}

/* Breaks if adding or removing the last node does not count as a change. */
TEST(views_of_different_sizes_differ)
{
    struct sentinel_node nodes[] = {{.id = 1}, {.id = 2}};
    const struct sentinel_view one = {.nodes = nodes, .n = 1},
                               two = {.nodes = nodes, .n = 2};

    assert_true(sentinel_view_equal(&two, &two));
    assert_false(sentinel_view_equal(&one, &two));
    assert_false(sentinel_view_equal(&two, &one));
}
