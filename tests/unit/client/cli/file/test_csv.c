/* test_csv.c - rows of tables, in pieces too. */
#include "tests/unit/test.h"

#include <stdlib.h>

#include "client/cli/file/csv.h"

static struct csv_row row;

static void expect(const char *text, char separator, size_t taken,
                   const char *fields)
{
    char all[200] = "";
    const char *why;
    size_t n = csv_read(&row, slice_str(text), separator, true, &why);

    assert_int_equal(n, taken);
    for (unsigned i = 0; i < row.n; i++) {
        struct slice f = csv_field(&row, i);
        strncat(all, (const char *)f.data, f.size);
        strncat(all, "|", 2);
    }
    assert_string_equal(all, fields);
}

/* Broken: a text with a comma or a line end in it would move all fields. */
TEST(quotes_hold_separators_lines_and_quotes)
{
    expect("a,b,c\nnext", ',', 6, "a|b|c|");
    expect("a,\"b,\n\"\"c\"\"\",\r\nnext", ',', 15, "a|b,\n\"c\"||");
    expect("5\" pipe;x", ';', 9, "5\" pipe|x|");
    expect(" a ;\"\"", ';', 6, " a ||");
    expect("a\tb c\r", '\t', 6, "a|b c|");
}

/* Broken: a row at the end of what was read so far would lose its rest. */
TEST(a_row_that_goes_on_is_not_taken)
{
    static const char text[] = "one,\"two\"\"\n\",three\r\n";
    const char *why;

    for (size_t n = 0; n < sizeof text - 1; n++) {
        char *copy = malloc(n + 1);
        memcpy(copy, text, n);
        assert_int_equal(csv_read(&row, slice_of(copy, n), ',', false, &why),
                         0);
        assert_null(why);
        free(copy);
    }
    assert_int_equal(csv_read(&row, slice_str(text), ',', false, &why),
                     sizeof text - 1);
    assert_int_equal(row.n, 3);
}

TEST(what_is_wrong_is_said)
{
    const char *why;

    assert_int_equal(csv_read(&row, slice_str("a,\"b\nc,d\n"), ',', true,
                              &why), 0);
    assert_non_null(strstr(why, "not closed"));
    assert_int_equal(csv_read(&row, slice_str("\"a\"b,c\n"), ',', true, &why),
                     0);
    assert_non_null(strstr(why, "inside a field twice"));
}

TEST(the_separator_is_what_is_there_most)
{
    assert_int_equal(csv_separator(slice_str("id,name,city")), ',');
    assert_int_equal(csv_separator(slice_str("id;name;\"a,b,c,d\"")), ';');
    assert_int_equal(csv_separator(slice_str("id\tname, first\tcity")), '\t');
    assert_int_equal(csv_separator(slice_str("id")), ',');
}

static int release_all(void **state UNUSED)
{
    csv_release(&row);
    return 0;
}

TEST_GROUP(NULL, release_all)
