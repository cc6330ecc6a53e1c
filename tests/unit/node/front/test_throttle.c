/* test_throttle.c - only clients that guess passwords are throttled. */
#include "tests/unit/test.h"

#include <string.h>

#include "node/front/throttle.h"
#include "proto/base/macros.h"

static struct throttle t;
static const instant begin = {1000000};

static instant after(uint64_t ms)
{
    return instant_add(begin, MS(ms));
}

/* Breaks if a typo is throttled, guessing is not, or the penalty period grows
 * without limit. */
TEST(five_misses_make_a_suspect_for_a_while)
{
    memset(&t, 0, sizeof t);
    assert_true(throttle_is_clear(&t, begin));
    for (unsigned i = 0; i < 5; i++) {
        assert_false(throttle_suspects(&t, 7, begin));
        throttle_add_failure(&t, 7, begin);
    }
    assert_true(throttle_suspects(&t, 7, after(11000)));
    assert_false(throttle_suspects(&t, 7, after(12000)));
    assert_false(throttle_suspects(&t, 8, begin));
    assert_int_equal(throttle_schedule(&t, 7, begin).ms, after(1000).ms);
    assert_int_equal(throttle_schedule(&t, 7, begin).ms, after(2000).ms);
    throttle_undo_failure(&t, 7);
    assert_false(throttle_suspects(&t, 7, begin));
    for (unsigned i = 0; i < 1000; i++)
        throttle_add_failure(&t, 7, begin);
    assert_false(throttle_suspects(&t, 7, after(72000)));
    assert_true(throttle_is_clear(&t, after(120000)));
}

/* Breaks if single failures under many names evict a throttled entry. */
TEST(the_harmless_make_room_first)
{
    memset(&t, 0, sizeof t);
    for (unsigned i = 0; i < 5; i++)
        throttle_add_failure(&t, 7, begin);
    for (uint64_t key = 8; key < (uint64_t)10 * THROTTLE_ROWS; key++)
        throttle_add_failure(&t, key, begin);
    assert_true(throttle_suspects(&t, 7, begin));
}

static bool same(const char *a, const char *b)
{
    uint8_t x[16], y[16];
    unsigned n = throttle_address(a, x);

    return n == throttle_address(b, y) && !memcmp(x, y, n);
}

/* Breaks if changing the port, or the address within an IPv6 network, evades
 * throttling, or all IPv4 addresses count as one network. The addresses are
 * only parsed, never dialled. */
TEST(an_address_is_a_host_or_a_network)
{
    assert_true(same("192.0.2.1:5", "192.0.2.1:6"));
    assert_false(same("192.0.2.1:5", "192.0.2.2:5"));
    assert_true(same("[2001:db8::1]:5", "[2001:db8::ffff:2]:6"));
    assert_false(same("[2001:db8::1]:5", "[2001:db8:0:1::1]:5"));
    assert_true(same("[::ffff:192.0.2.1]:5", "192.0.2.1:6"));
    assert_true(same("admin-socket", "-"));
}
