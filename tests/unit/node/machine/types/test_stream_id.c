/* test_stream_id.c - stream IDs as text and as sortable keys. */
#include "tests/unit/test.h"

#include "node/machine/types/stream_id.h"

/* Would break: an oversized ID wraps around, or a partial ID is accepted. */
TEST(only_ids_are_ids)
{
    static const char *const wrong[] = {"", "-", "1-", "-1", "1-2-3", "x",
                                        "18446744073709551616"};
    stream_id id;

    for (size_t i = 0; i < ARRAY_LEN(wrong); i++)
        assert_false(stream_id_parse(slice_str(wrong[i]), 0, &id));
    assert_true(stream_id_parse(slice_str("18446744073709551615"), 3, &id));
    assert_true(id == stream_id_of(UINT64_MAX, 3));
}

/* Would break: entries are not stored in ID order. */
TEST(names_sort_as_ids)
{
    uint8_t a[STREAM_ID_BYTES], b[STREAM_ID_BYTES];
    struct slice low = stream_id_name(a, stream_id_of(255, 256));
    struct slice high = stream_id_name(b, stream_id_of(256, 1));

    assert_true(slice_compare(low, high) < 0);
    assert_true(stream_id_named(low) == stream_id_of(255, 256));
}
