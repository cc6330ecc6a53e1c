/* test_decimal.c - which texts are numbers, and their order. */
#include <stdio.h>
#include <string.h>

#include "tests/unit/test.h"

#include "proto/base/decimal.h"
#include "proto/base/rng.h"

static int order(const char *a, const char *b)
{
    int there = decimal_compare(slice_str(a), slice_str(b));
    int back = decimal_compare(slice_str(b), slice_str(a));

    assert_int_equal((there > 0) - (there < 0), (back < 0) - (back > 0));
    return (there > 0) - (there < 0);
}

TEST(what_is_a_number)
{
    static const char *const good[] = {"0", "-5", "+5", "007", "2.5", ".5",
                                       "5.", "1e6", "1E-6", "-1.5e+300",
                                       "1e999999999999999999999"};
    static const char *const bad[] = {"", "-", ".", "e5", "1e", "1e+", "1,5",
                                      " 1", "1 ", "1\n", "0x10", "inf", "nan",
                                      "1.2.3", "--1", "1e1.5", "10a"};
    char longest[NUMBER_TEXT_MAX + 2];

    for (unsigned i = 0; i < sizeof good / sizeof *good; i++)
        assert_true(decimal_is(slice_str(good[i])));
    for (unsigned i = 0; i < sizeof bad / sizeof *bad; i++)
        assert_false(decimal_is(slice_str(bad[i])));
    assert_false(decimal_is(slice_of("1\0", 2)));
    memset(longest, '9', sizeof longest);
    assert_true(decimal_is(slice_of(longest, NUMBER_TEXT_MAX)));
    assert_false(decimal_is(slice_of(longest, NUMBER_TEXT_MAX + 1)));
}

/* Breaks if numbers are compared as text, so that "10" sorts before "9". */
TEST(numbers_have_their_order)
{
    static const char *const sorted[] = {
        "-1e99999999999999999999", "-1e30", "-9223372036854775808",
        "-9223372036854775807", "-10", "-9.0000000000000000001", "-9", "0",
        "1e-400", ".00010", "0.1", "0.10000000000000000000001", "0.5", "9",
        "9.99", "10", "10.01", "100", "9007199254740992", "9007199254740993",
        "9223372036854775807", "9223372036854775808", "1e400",
        "1e99999999999999999999"};
    static const char *const equal[][2] = {
        {"10", "10.0"}, {"10", "1e1"}, {"2.50", "2.5"}, {"-0", "0"},
        {"0e5", "0.000"}, {"007", "7"}, {"+7", "7"}, {".5", "5e-1"},
        {"0.0012", "12e-4"}, {"1200", "0.12e+4"}, {"-1e2", "-100."}};
    unsigned n = sizeof sorted / sizeof *sorted;

    for (unsigned i = 0; i < n; i++)
        for (unsigned k = 0; k < n; k++)
            assert_int_equal(order(sorted[i], sorted[k]), (i > k) - (i < k));
    for (unsigned i = 0; i < sizeof equal / sizeof *equal; i++)
        assert_int_equal(order(equal[i][0], equal[i][1]), 0);
}

/* Writes `m` * 10^-`places` in a randomly chosen notation. */
static void write_somehow(struct rng *rng, int64_t m, unsigned places,
                          char *text, size_t size)
{
    uint64_t positive = m < 0 ? 0 - (uint64_t)m : (uint64_t)m;
    uint64_t unit = 1;
    unsigned moved = (unsigned)rng_below(rng, 5);
    const char *sign = m < 0 ? "-" : rng_below(rng, 2) ? "+" : "";

    for (unsigned i = 0; i < places; i++)
        unit *= 10;
    if (rng_below(rng, 2))
        snprintf(text, size, "%s%.*s%llu.%0*llu%.*s", sign,
                 (int)rng_below(rng, 4), "000",
                 (unsigned long long)(positive / unit), (int)places,
                 (unsigned long long)(positive % unit),
                 (int)rng_below(rng, 4), "000");
    else
        snprintf(text, size, "%s%llu%.*se%d", sign,
                 (unsigned long long)positive, (int)moved, "0000",
                 -(int)places - (int)moved);
}

/* The order must match that of integers, whatever the notation. */
TEST(every_way_to_write_a_number_is_that_number)
{
    struct rng rng;

    rng_init(&rng, 7);
    for (unsigned i = 0; i < 200000; i++) {
        int64_t a = (int64_t)rng_below(&rng, 2000) - 1000;
        int64_t b = rng_below(&rng, 4) ? (int64_t)rng_below(&rng, 2000) - 1000
                                       : a;
        unsigned places = 1 + (unsigned)rng_below(&rng, 5);
        char x[NUMBER_TEXT_MAX], y[NUMBER_TEXT_MAX];
        write_somehow(&rng, a, places, x, sizeof x);
        write_somehow(&rng, b, places, y, sizeof y);
        if (order(x, y) != (a > b) - (a < b))
            fail_msg("%s and %s", x, y);
    }
}

static void must_write(int64_t v)
{
    char got[21] = "", wanted[21];

    assert_int_equal(decimal_write(got, v),
                     snprintf(wanted, sizeof wanted, "%lld", (long long)v));
    assert_string_equal(got, wanted);
}

/* Replicas of earlier releases store the text that snprintf() gives. */
TEST(integers_are_written_as_by_printf)
{
    must_write(INT64_MIN);
    must_write(INT64_MAX);
    for (int64_t power = 1000000000000000000; power; power /= 10)
        for (int64_t v = power - 1; v <= power + 1; v++) {
            must_write(v);
            must_write(-v);
        }
}
