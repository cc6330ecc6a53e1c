/* test_float80.c - sums with mantissas of 64 bits. */
#include "tests/unit/test.h"

#include <float.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/machine/types/float80.h"
#include "proto/base/rng.h"

static const char *sum(const char *a, const char *b)
{
    static char room[FLOAT80_TEXT_SIZE + 1];
    struct float80 x, y;

    if (!float80_parse(slice_str(a), &x) || !float80_parse(slice_str(b), &y))
        return "none";
    x = float80_sum(x, y);
    if (x.infinite)
        return "infinite";
    struct slice text = float80_text(x, room);
    room[(const char *)text.data - room + text.size] = '\0';
    return (const char *)text.data;
}

TEST(sums_are_those_of_redis_on_x86)
{
    assert_string_equal(sum("0.1", "0.2"), "0.3");
    assert_string_equal(sum("10.50", "0.1"), "10.6");
    assert_string_equal(sum("1000.1", "0.1"), "1000.19999999999999996");
    assert_string_equal(sum("5.0e3", "+2.0E2"), "5200");
    assert_string_equal(sum("1.5", "-1.5"), "0");
    assert_string_equal(sum("-1e-18", "-0"), "0");
    assert_string_equal(sum("-.5", "0x1.8p1"), "2.5");
    assert_string_equal(sum("18446744073709551615", "2"),
                        "18446744073709551616");
    assert_int_equal(strlen(sum("1.1e4932", "1.")), 4933);
    assert_string_equal(sum("1e4932", "1e4932"), "infinite");
    assert_string_equal(sum("-Infinity", "1"), "infinite");
}

TEST(what_is_no_number_is_refused)
{
    static const char *const texts[] = {
        "", " 1", "1 ", "-", ".", "e5", "1e", "1e+", "0x", "0xp1", "1..2",
        "nan", "infi", "--1", "1.2e4932", "1e-4951", "1e99999999999999999999",
        "0x1p16384", "0x1p-16447"};
    static char digits[FLOAT80_TEXT_SIZE + 1];

    for (size_t i = 0; i < ARRAY_LEN(texts); i++)
        assert_string_equal(sum(texts[i], "0"), "none");
    assert_string_equal(sum("0e99999999999999999999", "4e-4951"), "0");
    memset(digits, '7', FLOAT80_TEXT_SIZE);
    digits[1] = '.';
    assert_string_equal(sum(digits, "0"), "none");
    /* The most digits with the lowest exponent: the costliest input to
     * parse. */
    memcpy(digits + FLOAT80_TEXT_SIZE - 7, "e-4950", 7);
    assert_string_equal(sum(digits, "1"), "1");
    digits[FLOAT80_TEXT_SIZE - 7] = '\0';
    assert_string_equal(sum(digits, "0"), "7.77777777777777778");
}

static void any_number(struct rng *r, char *text, size_t size)
{
    int range = rng_below(r, 50) ? 25 : 4900;
    unsigned long long a = rng_next(r) >> rng_below(r, 64);
    unsigned long long b = rng_next(r) >> rng_below(r, 64);

    snprintf(text, size,
             rng_below(r, 4) ? "%s%llu.%llue%d" : "%s0x%llx.%llxp%d",
             rng_below(r, 2) ? "-" : "", a, b,
             (int)rng_below(r, 2 * (uint64_t)range) - range - 10);
}

/* Random sums must equal those of x87 long double. Where long double is
 * something else (other CPUs, valgrind), they only have to be close. */
TEST(any_sums_agree_with_long_double)
{
    static char expected[FLOAT80_TEXT_SIZE];
    volatile long double one = 1;
    bool same = LDBL_MANT_DIG == 64 && one + LDBL_EPSILON > one;
    struct rng r = {1};

    for (int i = 0; i < 10000; i++) {
        char a[80], b[80], *end;
        long double x, y;
        any_number(&r, a, sizeof a);
        any_number(&r, b, sizeof b);
        x = strtold(a, NULL);
        y = strtold(b, NULL);
        if (!same) {
            long double off = fabsl(strtold(sum(a, b), NULL) - (x + y));
            assert_false(off > (fabsl(x) + fabsl(y) + 1) / 1e15);
            continue;
        }
        end = expected + snprintf(expected, sizeof expected, "%.17Lf", x + y);
        while (end[-1] == '0')
            end--;
        end[-(end[-1] == '.')] = '\0';
        assert_string_equal(sum(a, b), strcmp(expected, "-0") ? expected : "0");
    }
}
