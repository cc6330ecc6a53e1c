/* test_library_set.c - the stored form of Redis function libraries, and their
 * "#!lua" line. */
#include "tests/unit/node/script/script_test.h"

#include "node/machine/calls/script/library_set.h"

static void add(struct buf *value, const char *name, const char *function)
{
    struct buf functions = {0};

    library_function_encode(
        &(struct library_function){.name = slice_str(function)}, &functions);
    library_encode(&(struct library){slice_str(name), slice_str("code"),
                                     buf_slice(&functions)}, value);
    buf_release(&functions);
}

TEST(functions_are_found_in_any_case)
{
    struct buf value = {0};
    struct library_set *s;

    add(&value, "a", "Zed");
    add(&value, "b", "ann");
    s = library_set_new(buf_slice(&value), 1);
    assert_int_equal(library_set_find(s, slice_str("zED"))->library, 0);
    assert_int_equal(library_set_find(s, slice_str("ANN"))->library, 1);
    assert_null(library_set_find(s, slice_str("an")));
    assert_null(library_set_clash(s));
    library_set_unref(s);
    add(&value, "c", "zed");
    s = library_set_new(buf_slice(&value), 2);
    assert_int_equal(library_set_clash(s)->library, 2);
    library_set_unref(s);
    buf_release(&value);
}

TEST(a_truncated_value_is_damaged)
{
    struct buf value = {0};

    add(&value, "a", "f");
    for (size_t size = 1; size < value.size; size++) {
        struct library_set *s = library_set_new(slice_of(value.data, size), 1);
        assert_true(s->damaged);
        assert_null(library_set_find(s, slice_str("f")));
        library_set_unref(s);
    }
    buf_release(&value);
}

TEST(the_first_line_names_the_library)
{
    static const char *const cases[][2] = {
        {"#!LUA  NAME=\"my_1\" \r\n", "my_1"},
        {"", "Missing library metadata"},
        {"#!lua name=a", "Invalid library metadata"},
        {"#!lua name='a\n", "Invalid library metadata"},
        {"#!lua\n", "name was not given"},
        {"#!lua name=a name=b\n", "multiple times"},
        {"#!lua name=a x\n", "value given: x"},
        {"#!lua name='a b'\n", "can only contain"},
        {"#! name=a\n", "Engine '' not found"},
    };
    char line[LIBRARY_NAME_MAX + 32] = "#!lua name=";
    struct library_header h;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_int_equal(library_header_parse(slice_str(cases[i][0]), &h), !i);
        assert_has(i ? h.error : h.name, cases[i][1]);
    }
    for (size_t n = LIBRARY_NAME_MAX; n < LIBRARY_NAME_MAX + 9; n++) {
        memset(line + 11, 'a', n);
        line[11 + n] = '\n';
        assert_int_equal(library_header_parse(slice_str(line), &h),
                         n == LIBRARY_NAME_MAX);
    }
}
