/* test_score_text.c - the text of scores. */
#include <stdio.h>
#include <stdlib.h>

#include "tests/unit/test.h"

#include "proto/base/rng.h"
#include "proto/call/score_text.h"

/* Breaks if the format changes, on which clients and cached replies depend. */
TEST(only_extremes_have_an_exponent)
{
    static const char *const texts[] = {
        "0", "-0", "inf", "-inf", "19.99", "-4.7", "0.30000000000000004",
        "100000000000000000", "4611686018427387904", "4611686018427389000",
        "5e+18", "123456789012345670000000", "1.2345678901234568e+24",
        "0.000001", "1e-7", "9.5e-7", "0.0000015", "0.0001234",
        "-0.0000012345678901234567", "1700000000.1234567",
        "1234.12345678", "12345.12345678", "12345.123456", "5e-324",
        "-1.7976931348623157e+308"};
    char text[ANSWER_DOUBLE_SIZE];

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        assert_int_equal(score_text(strtod(texts[i], NULL), text),
                         strlen(texts[i]));
        assert_string_equal(text, texts[i]);
    }
}

/* Breaks if a script stores another text than it does in Valkey 9.1. */
TEST(arguments_are_laid_out_as_in_valkey)
{
    static const char *const texts[] = {
        "0", "inf", "-inf", "nan", "-nan", "0.1", "-19.99", "100000000",
        "1000000000000000000", "4611686018427387904", "4611686018427389000",
        "-9223372036854776000", "5e+18", "1e+100", "0.000001", "1e-7",
        "1.5e-6", "0.000123", "1.234e-4", "0.001234567891234", "1234.12345678",
        "12345.123456", "1.23451234567e+4", "1.7000000001234567e+9", "5e-324"};
    char text[ANSWER_DOUBLE_SIZE];

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        assert_int_equal(score_text_of_argument(strtod(texts[i], NULL), text),
                         strlen(texts[i]));
        assert_string_equal(text, texts[i]);
    }
    score_text_of_argument(-0.0, text);
    assert_string_equal(text, "0");
}

/* Breaks if a score changes when it is formatted and parsed again. */
TEST(every_magnitude_reads_back)
{
    char text[ANSWER_DOUBLE_SIZE];
    struct rng rng = {1};

    for (uint64_t i = 0; i < 2047 * UINT64_C(16); i++) {
        uint64_t bits = i / 16 << 52 | (i % 16 ? rng_next(&rng) >> 12 : 0);
        double d;
        memcpy(&d, &bits, sizeof d);
        score_text(d, text);
        assert_true(strtod(text, NULL) == d);
    }
}

/* Breaks if a score is printed with digits that the client never sent. */
TEST(prices_come_back_as_written)
{
    char text[ANSWER_DOUBLE_SIZE], price[ANSWER_DOUBLE_SIZE];

    for (unsigned cents = 1; cents < 50000; cents += 2) {
        snprintf(price, sizeof price, "%u.%02u", cents / 100, cents % 100);
        score_text(strtod(price, NULL), text);
        assert_string_equal(text, price);
    }
}
