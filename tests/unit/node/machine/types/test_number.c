/* test_number.c - floats read and written. */
#include "tests/unit/test.h"

#include "node/machine/types/number.h"

/* Would break: replicas or releases store different text for the same sum. */
TEST(the_shortest_text_is_written)
{
    static const struct {
        double number;
        const char *text;
    } cases[] = {{-0.0, "0"}, {10.6, "10.6"}, {-3e20, "-300000000000000000000"},
                 {1e21, "1e+21"}, {1e-7, "0.0000001"}, {1.5e-8, "1.5e-8"},
                 {0.30000000000000004, "0.30000000000000004"}};
    char text[NUMBER_TEXT_MAX];
    double back;

    for (unsigned i = 0; i < ARRAY_LEN(cases); i++) {
        assert_int_equal(number_print(cases[i].number, text),
                         strlen(cases[i].text));
        assert_string_equal(text, cases[i].text);
        assert_true(number_parse(slice_str(text), &back));
        assert_true(back == cases[i].number);
    }
}

TEST(only_finite_decimals_are_read)
{
    static const char *const none[] = {"", " 1", "1 ", "inf", "nan", "0x10",
                                       "1e400"};
    double number;

    for (unsigned i = 0; i < ARRAY_LEN(none); i++)
        assert_false(number_parse(slice_str(none[i]), &number));
}
