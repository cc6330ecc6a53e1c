/* test_referrals.c - who is told that this node is a replica. */
#include "tests/unit/test.h"

#include "node/front/redis/sentinel/referrals.h"

static const instant now = {1000};

/* Breaks if programs that look for a master keep finding a replica. */
TEST(a_referral_serves_one_connection_of_its_host_for_a_moment)
{
    struct sentinel_referrals r = {0};

    assert_false(sentinel_referrals_take(&r, 0, now));
    for (unsigned i = 0; i < 2; i++)
        sentinel_referrals_add(&r, 7, now);
    assert_false(sentinel_referrals_take(&r, 8, now));
    assert_false(sentinel_referrals_take(
        &r, 7, instant_add(now, MS(SENTINEL_REFERRAL_MS))));
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(sentinel_referrals_take(&r, 7, now), i < 2);
}

TEST(the_oldest_referral_makes_room)
{
    struct sentinel_referrals r = {0};

    for (uint32_t host = 0; host <= SENTINEL_REFERRALS_MAX; host++)
        sentinel_referrals_add(&r, host, now);
    for (uint32_t host = 0; host <= SENTINEL_REFERRALS_MAX; host++)
        assert_int_equal(sentinel_referrals_take(&r, host, now), host > 0);
}
