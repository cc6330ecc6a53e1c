/* test_send_limit.c - when shards are notified of a peer connection's
 * backlog. */
#include "tests/unit/test.h"

#include "node/shell/peer/send_limit.h"

#define FULL SEND_LIMIT_FULL
#define EMPTY SEND_LIMIT_EMPTY

TEST(the_full_state_has_hysteresis)
{
    struct send_limit c = {0};

    assert_false(send_limit_update(&c, FULL, FULL));
    assert_true(send_limit_update(&c, FULL + 1, FULL + 1) && c.full);
    assert_false(send_limit_update(&c, EMPTY, FULL + 1));
    assert_true(send_limit_update(&c, EMPTY - 1, FULL + 1) && !c.full);
    assert_false(send_limit_update(&c, FULL - 1, (uint64_t)9 * FULL));
}

/* Breaks if a node gets no log entries while a snapshot or broadcasts keep its
 * connection busy. */
TEST(a_draining_link_is_reported_again)
{
    uint64_t accepted = FULL + 1;
    struct send_limit c = {0};

    assert_true(send_limit_update(&c, FULL + 1, accepted));
    for (unsigned i = 0; i < 3; i++) {
        accepted += EMPTY;
        assert_false(send_limit_update(&c, EMPTY, accepted - 1));
        assert_true(send_limit_update(&c, EMPTY, accepted) && c.full);
    }
}

/* Breaks if shards are prompted to send more log entries on a stalled
 * connection, where they pile up until it is closed. */
TEST(a_stalled_link_is_reported_once)
{
    struct send_limit c = {0};

    assert_true(send_limit_update(&c, FULL + 1, FULL + 1));
    assert_false(send_limit_update(&c, (size_t)2 * FULL, (uint64_t)2 * FULL));
    assert_true(c.full);
}
