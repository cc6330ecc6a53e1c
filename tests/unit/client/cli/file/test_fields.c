/* test_fields.c - names and values, of an object and of a table's row. */
#include "tests/unit/test.h"

#include <stdlib.h>

#include "client/cli/file/fields.h"

static const char *of_object(struct fields *f, const char *text)
{
    return fields_of_object(f, slice_str(text));
}

/* Broken: users' numbers would come back rounded. */
TEST(an_object_comes_back_as_it_was_typed)
{
    static const char text[] = "{\"id\": 12, \"N\":1.10,\"x\":\"\\u00fc\"}";
    struct fields f = {0};
    struct buf out = {0};

    assert_null(of_object(&f, text));
    assert_int_equal(f.n, 3);
    assert_true(slice_equal(field_value(&f, 1), slice_str("1.10")));
    assert_true(slice_equal(field_value(&f, 2), slice_str("\xc3\xbc")));
    fields_write(&f, &out);
    assert_true(slice_equal(buf_slice(&out), slice_str(text)));
    assert_string_equal(of_object(&f, "{\"a\":1,\"a\":2}"),
                        "a field appears twice");
    assert_non_null(of_object(&f, "{\"a\":\"\\ud800\"}"));
    buf_release(&out);
    fields_release(&f);
}

/* Broken: a row would be stored under another column's name. */
TEST(a_tables_row_gets_the_names_of_its_header)
{
    struct fields f = {0};
    struct buf out = {0};
    struct csv_row *header = xcalloc(1, sizeof *header);
    struct csv_row *row = xcalloc(1, sizeof *row);
    const char *why;

    (void)csv_read(header, slice_str("id,\"first name\"\n"), ',', true, &why);
    (void)csv_read(row, slice_str("7,\"An\"\"n\"\"\"\n"), ',', true, &why);
    assert_null(fields_of_csv(&f, header, row));
    fields_write(&f, &out);
    assert_true(slice_equal(buf_slice(&out),
                            slice_str("{\"id\":\"7\",\"first name\":"
                                      "\"An\\\"n\\\"\"}")));
    (void)csv_read(row, slice_str("7\n"), ',', true, &why);
    assert_non_null(fields_of_csv(&f, header, row));
    (void)csv_read(row, slice_str("7,8,9\n"), ',', true, &why);
    assert_non_null(fields_of_csv(&f, header, row));
    csv_release(header);
    csv_release(row);
    free(header);
    free(row);
    buf_release(&out);
    fields_release(&f);
}

TEST(names_are_found_exactly_or_alike)
{
    struct fields f = {0};

    assert_null(of_object(&f, "{\"KEY\":1,\"key\":2,\"Value\":3}"));
    assert_int_equal(fields_find(&f, "key"), 1);
    assert_int_equal(fields_find(&f, "value"), 2);
    assert_int_equal(fields_find(&f, "val"), -1);
    fields_release(&f);
}
