/* test_slow_peers.c - a slow node is waited for, a silent one is not. */
#include "tests/unit/test.h"

#include "node/front/redis/pubsub/slow_peers.h"
#include "proto/base/bytes.h"

static const instant asked = {5000};

static instant after(uint64_t ms)
{
    return instant_add(asked, MS(ms));
}

/* Breaks if a healthy node on a slow link is marked late, so that publishers
 * stop waiting for it and messages are lost. */
TEST(who_answers_in_turn_is_not_late)
{
    const uint64_t first = UINT64_MAX - 10, last = first + 32;
    struct slow_peers l = {0};
    uint64_t ms = 0;

    for (uint64_t id = first; id != last; id++) {
        ms += 999;
        assert_false(slow_peers_owes(&l, 2, id, asked, after(ms)));
        assert_false(slow_peers_owes(&l, 2, last, asked, after(ms)));
        assert_false(slow_peers_answered(&l, 2, id, after(ms)));
    }
    assert_false(slow_peers_is_late(&l, 2));
    assert_true(slow_peers_owes(&l, 2, last, asked, after(ms + 1000)));
}

/* Breaks if a stalled node delays publishers for more than a second, or more
 * than once. */
TEST(who_is_silent_is_late_until_it_answers)
{
    struct slow_peers l = {0};

    slow_peers_answered(&l, 3, 6, after(900)); /* a different node */
    assert_false(slow_peers_owes(&l, 2, 7, asked, after(999)));
    assert_true(slow_peers_owes(&l, 2, 7, asked, after(1000)));
    assert_false(slow_peers_owes(&l, 2, 8, asked, after(1000)));
    assert_true(slow_peers_is_late(&l, 2));
    assert_false(slow_peers_is_late(&l, 3));
    assert_true(slow_peers_answered(&l, 2, 7, after(3000)));
    assert_false(slow_peers_is_late(&l, 2));
}

/* Breaks if the publisher of a dropped message waits as long as the node keeps
 * answering later messages. */
TEST(later_answers_excuse_nothing)
{
    struct slow_peers l = {0};

    slow_peers_answered(&l, 2, 8, after(900));
    assert_true(slow_peers_owes(&l, 2, 7, asked, after(1000)));
}

/* Breaks if removed nodes keep table entries that new nodes need. */
TEST(forgetting_a_peer_frees_its_entry)
{
    const uint32_t more = NODE_COUNT_MAX + 1;
    struct slow_peers l = {0};

    for (uint32_t node = 1; node <= more; node++)
        assert_int_equal(slow_peers_owes(&l, node, 7, asked, after(1000)),
                         node != more);
    assert_false(slow_peers_answered(&l, more, 7, after(1000)));
    slow_peers_forget(&l, 1);
    assert_false(slow_peers_is_late(&l, 1));
    assert_true(slow_peers_is_late(&l, NODE_COUNT_MAX));
    assert_true(slow_peers_owes(&l, more, 7, asked, after(1000)));
}

/* Publishers do not wait for a node that is suspected to be down, within limits
 * of bytes and time. Breaks if a short pause loses messages, or a long pause
 * stalls clients later. */
TEST(a_suspect_is_excused_within_limits)
{
    struct slow_peers l = {0};

    assert_true(slow_peers_excuse(&l, 2, SLOW_PEERS_EXCUSED_BYTES, asked));
    assert_false(slow_peers_excuse(&l, 2, 1, asked));
    assert_false(slow_peers_owes(&l, 2, 8, after(999), after(999)));
    assert_true(slow_peers_owes(&l, 2, 9, after(1000), after(1000)));
    assert_true(slow_peers_answered(&l, 2, 9, after(1100)));
    assert_false(slow_peers_owes(&l, 2, 10, after(5000), after(5000)));
    assert_true(slow_peers_excuse(&l, 2, 1, after(5000)));
}
