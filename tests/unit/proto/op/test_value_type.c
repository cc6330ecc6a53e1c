/* test_value_type.c - the table of types. */
#include "proto/op/value_type.h"

#include "tests/unit/test.h"

TEST(names_and_numbers_agree)
{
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
