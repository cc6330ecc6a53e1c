/* test_client_meter.c - the entry nodes of a group's requests over time. */
#include "node/core/control/leaders/client_meter.h"

#include "tests/unit/node/core/core_test.h"

static struct client_meter meter;
static uint64_t now_ms;

/* Each second has a request for each digit, which is its entry node. */
static struct group_clients run(uint64_t term, unsigned seconds, enum op op,
                                const char *nodes)
{
    struct group_clients c = client_meter_read(&meter, term, now_ms);

    while (seconds--) {
        for (const char *n = nodes; *n; n++)
            client_meter_count(&meter, op, (uint32_t)(*n - '0'));
        now_ms += 1000;
        c = client_meter_read(&meter, term, now_ms);
    }
    return c;
}

TEST(the_main_node_is_found_among_others)
{
    struct group_clients c = run(1, 20, OP_SCAN, "2212022232");

    assert_int_equal(c.node, 2);
    assert_int_equal(c.at_node, 140);
    assert_int_equal(c.all, 200);
    assert_int_equal(c.costly, 200);
    assert_true(client_meter_lasts(c.gathered));
    assert_int_equal(run(2, 2, OP_ARCHIVE, "0").all, 0);
}

/* Would break: leaders are spread on their way from one node to another. */
TEST(clients_that_move_together_are_not_spread)
{
    run(3, 11, OP_GET, "111");
    assert_false(client_meter_lasts(run(3, 9, OP_GET, "222").spread));
    assert_true(client_meter_lasts(run(3, 20, OP_GET, "123").spread));
    assert_true(client_meter_lasts(run(3, 20, OP_GET, "000").spread));
}

TEST(a_burst_never_lasts)
{
    run(4, 20, OP_GET, "1");
    run(4, 10, OP_GET, "222222222222222222222222222222");
    for (unsigned i = 0; i < 18; i++)
        assert_false(client_meter_lasts(run(4, 1, OP_GET, "1").gathered));
}
