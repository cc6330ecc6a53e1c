/* test_library_rows.c - libraries in a dump. test_functions.py has the round
 * trip through a cluster. */
#include "tests/unit/test.h"

#include "client/cli/dump/library_rows.h"

/* Breaks if a key's row with the fields "library" and "code" is run as code. */
TEST(a_row_with_a_key_is_no_library)
{
    static const char *const rows[] = {
        "{\"library\":\"a\",\"code\":\"x\"}",
        "{\"library\":\"a\",\"code_base64\":\"eA==\"}",
        "{\"library\":\"a\",\"code\":\"x\",\"key\":\"k\"}",
        "{\"library\":\"a\",\"code\":\"x\",\"key_base64\":\"eA==\"}",
        "{\"library\":\"a\"}", "{\"code\":\"x\"}"};
    struct fields f = {0};

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        assert_null(fields_of_object(&f, slice_str(rows[i])));
        assert_int_equal(library_row_is(&f), i < 2);
    }
    fields_release(&f);
}
