/* test_call.c - number parsing and errors shared by all commands. */
#include "tests/unit/test.h"

#include <math.h>
#include <stdlib.h>
#include "tests/unit/node/machine/calls/caller.h"

/* Would break: a score that Redis rejects is accepted, or parses to a different
 * value. */
CALLER_TEST(doubles_are_read_as_redis_does)
{
    struct caller *c = *state;
    static const char *const wrong[] = {"", " 1", "1 ", "nan", "1e999",
                                        "1e-999", "1x"};
    double d;

    for (size_t i = 0; i < ARRAY_LEN(wrong); i++)
        assert_false(call_text_double(slice_str(wrong[i]), &d));
    assert_false(call_text_double(slice_of("1\0", 2), &d));
    assert_true(call_text_double(slice_str("-0"), &d) && signbit(d));
    assert_true(call_text_double(slice_str("+inf"), &d) && isinf(d));
    assert_says(c, "ZINCRBY z 9007199254740993 a", "9007199254740992d");
}

/* Would break: replicas of two releases keep scores that differ in the last
 * bit. */
TEST(short_decimals_are_those_of_strtod)
{
    static const char letters[] = "000123456789912345678.-";
    struct rng g = {5};

    for (unsigned i = 0; i < 500000; i++) {
        char text[24] = "", *end;
        double ours = 0, theirs;
        for (uint64_t n = 1 + rng_below(&g, 20); n--;)
            text[n] = letters[rng_below(&g, sizeof letters - 1)];
        theirs = strtod(text, &end);
        assert_int_equal(call_text_double(slice_str(text), &ours), !*end);
        if (!*end)
            assert_int_equal(get_u64(&ours), get_u64(&theirs));
    }
}

/* Would break: an error is embedded in a partial reply, and the client loses
 * its position in the stream. */
CALLER_TEST(an_error_is_the_whole_answer)
{
    struct caller *c = *state;

    assert_says(c, "XADD s 1 f v", "'1-0'");
    assert_says(c, "XREAD STREAMS s s 0 x",
                "-ERR Invalid stream ID specified as stream command argument");
    assert_says(c, "BZPOPMIN s x",
                "-ERR timeout is not a float or out of range");
    assert_says(c, "BZPOPMIN s 1e300", "-ERR timeout is out of range");
}
