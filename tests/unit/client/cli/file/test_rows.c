/* test_rows.c - the same rows out of every kind of file. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdlib.h>

#include "tests/unit/client/cli/read_text.h"

/* "line: name=value ..." of each row, then why it ended. */
static char *told(const char *text)
{
    struct rows r;
    char why[300] = "", *out;
    size_t size;
    FILE *f = open_memstream(&out, &size);

    rows_of_text(&r, text, strlen(text));
    while (rows_next(&r)) {
        fprintf(f, "%u:", (unsigned)r.line);
        for (unsigned i = 0; i < r.fields.n; i++) {
            struct slice n = field_name(&r.fields, i);
            struct slice v = field_value(&r.fields, i);
            fprintf(f, " %.*s=%.*s", (int)n.size, (const char *)n.data,
                    (int)v.size, (const char *)v.data);
        }
        fputc('\n', f);
    }
    if (rows_failed(&r, why, sizeof why))
        fputs(why, f);
    fclose(f);
    rows_close(&r);
    return out;
}

#define EXPECT_ROWS(text, expected)                                            \
    do {                                                                       \
        char *told_ = told(text);                                              \
        assert_string_equal(told_, expected);                                  \
        free(told_);                                                           \
    } while (0)

/* Broken: an export of another program would have to be rewritten first. */
static void rows_are_found_in_each_kind_of_file(void **state)
{
    (void)state;
    EXPECT_ROWS("{\"a\":1}\n\n  \n{\"a\":2}\r\n{\"a\":3}",
                "1: a=1\n4: a=2\n5: a=3\n");
    EXPECT_ROWS("[{\"a\":1},\n {\"a\":2}]\n", "1: a=1\n2: a=2\n");
    EXPECT_ROWS("[]", "");
    EXPECT_ROWS("{\n \"a\": 1\n}\n{\n \"a\": 2\n}\n", "1: a=1\n4: a=2\n");
    EXPECT_ROWS("{\"a\":1}{\"a\":2}", "1: a=1\n1: a=2\n");
    EXPECT_ROWS("a,b\n1,2\n\n3,\"4\n5\"\n6,7", "2: a=1 b=2\n4: a=3 b=4\n5\n"
                                               "6: a=6 b=7\n");
    EXPECT_ROWS("\n\na;b\r\n1,5;2\r\n", "4: a=1,5 b=2\n");
    EXPECT_ROWS("sep=|\n\ta|b\n1|2\n", "3: a=1 b=2\n");
    EXPECT_ROWS("a\tb\r1\t2\r", "2: a=1 b=2\n");
    /* As spreadsheets and people leave them. */
    EXPECT_ROWS("a , b\n1, 2\n3, \"4, 5\"\n", "2: a=1 b=2\n3: a=3 b=4, 5\n");
    EXPECT_ROWS("\"a\", \"b, c\"\n1, 2\n", "2: a=1 b, c=2\n");
    EXPECT_ROWS("a,b\n  \n1, 2\n,\n , \n", "3: a=1 b= 2\n");
    EXPECT_ROWS("a;b;\n1;2;\n", "2: a=1 b=2\n");
    EXPECT_ROWS("a\tb\n\t2\n", "2: a= b=2\n");
    EXPECT_ROWS("a,b\n{x}1,2\n", "2: a={x}1 b=2\n");
    EXPECT_ROWS("", "");
    EXPECT_ROWS(" \n", "");
}

/* Broken: half a file would be loaded in silence, or the wrong line named. */
static void what_is_wrong_is_said_with_its_line(void **state)
{
    (void)state;
    EXPECT_ROWS("{\"a\":1}\nnonsense\n",
                "1: a=1\n"
                "line 2: the row is not a JSON object: 'nonsense'");
    EXPECT_ROWS("{\"a\":1}\n{\"a\":NaN, \"b\":\"\"}\n",
                "1: a=1\n"
                "line 2: the row is not a JSON object: 'NaN, \"b\":\"\"}'");
    EXPECT_ROWS("```json\n{\"a\":1}\n",
                "line 1: the line before the JSON is not JSON: delete it");
    EXPECT_ROWS("{\"a\":1}\n{\"a\":", "1: a=1\n"
                                      "line 2: the row is incomplete: the file "
                                      "may be truncated");
    EXPECT_ROWS("{\"a\":1}\n[]\n",
                "1: a=1\n"
                "line 2: the row is not a JSON object: '[]'");
    EXPECT_ROWS("[{\"a\":1},\n", "1: a=1\n"
                                 "line 2: the array is not closed: the file "
                                 "may be truncated");
    EXPECT_ROWS("[{\"a\":1}]\n{}", "1: a=1\n"
                                   "line 2: unexpected text after the end of "
                                   "the array");
    EXPECT_ROWS("[1]", "line 1: the row is not a JSON object: '1]'");
    EXPECT_ROWS("a,b\n1\n",
                "line 2: the row has fewer fields than the first line");
    EXPECT_ROWS("a,b\n1,\"2\n3,4\n", "line 2: a quote is not closed");
}

/* Broken: --resume would write rows twice or leave some out. */
static void skipped_rows_are_the_same_as_read_ones(void **state)
{
    enum { ROWS = 30000 };
    static const char *const formats[] = {"{\"n\":%u}\n", "\"%u\",x\n"};
    char *text = malloc(ROWS * 20);

    (void)state;
    for (unsigned kind = 0; kind < ARRAY_LEN(formats); kind++) {
        struct rows r;
        size_t n = kind ? (size_t)snprintf(text, 20, "n,m\n") : 0;
        char number[20];
        for (unsigned i = 0; i < ROWS; i++)
            n += (size_t)snprintf(text + n, 20, formats[kind], i);
        rows_of_text(&r, text, n);
        for (unsigned i = 0; i < ROWS; i++) {
            if (i % 7) {
                assert_true(rows_skip(&r));
                continue;
            }
            assert_true(rows_next(&r));
            snprintf(number, sizeof number, "%u", i);
            assert_true(slice_equal(field_value(&r.fields, 0),
                                    slice_str(number)));
            assert_int_equal(r.line, i + 1 + kind);
        }
        assert_false(rows_next(&r));
        rows_close(&r);
    }
    free(text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rows_are_found_in_each_kind_of_file),
        cmocka_unit_test(what_is_wrong_is_said_with_its_line),
        cmocka_unit_test(skipped_rows_are_the_same_as_read_ones),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
