/* test_increx.c - INCREX. The replies are those of Redis 8.8 on x86. */
#include "tests/unit/test.h"

#include "tests/unit/node/machine/calls/caller.h"

/* Would break: further requests extend a rate limit's window. */
CALLER_TEST(a_window_begins_with_its_first_request)
{
    struct caller *c = *state;

    assert_says(c, "increx k ubound 2 px 100 enx", "[1 1]");
    assert_string_equal(caller_key_events(c), "incrby:k expire:k ");
    c->clock_ms += 60;
    assert_says(c, "increx k ubound 2 px 100 enx", "[2 1]");
    assert_says(c, "increx k ubound 2 px 100", "[2 0]");
    assert_string_equal(caller_key_events(c), "");
    c->clock_ms += 40;
    assert_says(c, "increx k ubound 2 px 100 enx", "[1 1]");
    assert_says(c, "increx k persist", "[2 1]");
    assert_string_equal(caller_key_events(c), "incrby:k persist:k ");
    assert_says(c, "increx k pxat 1", "[3 1]");
    assert_string_equal(caller_key_events(c), "del:k ");
}

CALLER_TEST(integers_never_wrap)
{
    struct caller *c = *state;

    assert_says(c, "set k 9223372036854775806", "+OK");
    assert_says(c, "increx k byint 5", "[9223372036854775806 0]");
    assert_says(c, "increx k byint 5 saturate", "[9223372036854775807 1]");
    assert_says(c, "increx k ubound -2 saturate",
                "-ERR applied increment would overflow");
}

/* Would break with double, or with long double on arm64. */
CALLER_TEST(floats_have_fixed_digits)
{
    struct caller *c = *state;

    assert_says(c, "increx k byfloat 0.1", "[,0.1 ,0.1]");
    assert_says(c, "increx k byfloat 0.2", "[,0.3 ,0.2]");
    assert_says(c, "increx k byfloat 1000.1",
                "[,1000.39999999999999997 ,1000.09999999999999998]");
    assert_says(c, "increx j byfloat -3 lbound -2.5", "[,0 ,0]");
    assert_says(c, "increx j byfloat -3 lbound -2.5 saturate", "[,-2.5 ,-2.5]");
}
