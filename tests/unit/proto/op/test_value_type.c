/* test_value_type.c - the table of types. */
#include "proto/op/value_type.h"

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

static void names_and_numbers_agree(void **state)
{
    (void)state;
    for (unsigned type = 0; type < LAYOUT_TYPES; type++) {
        unsigned shape = value_types[type].shape;

        assert_int_equal(value_type_named(slice_str(value_type_name(type))),
                         type);
        assert_int_equal(value_types[shape].shape, shape);
    }
    assert_int_equal(value_type_named(slice_str("ZSet")), 3);
    assert_int_equal(value_type_named(slice_str("unknown")), LAYOUT_TYPES);
    assert_string_equal(value_type_name(LAYOUT_TYPES), "unknown");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_and_numbers_agree),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
