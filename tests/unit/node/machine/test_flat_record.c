/* test_flat_record.c - reassembling a string that is stored in pages into a
 * single record. */
#include "tests/unit/node/machine/calling.h"

#include "node/machine/flat_record.h"

static enum status read_page(void *arg, uint64_t tree, uint32_t page,
                             struct slice *out)
{
    uint8_t key[LAYOUT_PAGE_KEY_BYTES];
    const struct mem_row *row =
        mem_table_get(arg, layout_page_key(key, 0, tree, page));

    if (!row)
        return STATUS_NOT_FOUND;
    *out = mem_row_value(row);
    return STATUS_OK;
}

static struct slice write_string(struct rig *r, unsigned level)
{
    rig_init(r, 1);
    r->level = level;
    rig_says(r, "set k first ex 9");
    rig_says(r, "setrange k 50000 last");
    return mem_row_value(mem_table_get(&r->store, slice_of("d\0\0\0\0k", 6)));
}

TEST(the_flat_record_equals_that_of_level_6)
{
    static struct rig old, r;
    static const size_t wants[] = {LAYOUT_VALUE_HEADER_BYTES, 23, SIZE_MAX};
    const struct slice flat = write_string(&old, 0);
    const struct slice paged = write_string(&r, 7);
    struct blob *got;

    assert_true(record_is_paged(paged) && !record_is_paged(flat));
    for (unsigned i = 0; i < ARRAY_LEN(wants); i++) {
        assert_int_equal(
            flat_record_new(paged, wants[i], read_page, &r.store, &got),
            STATUS_OK);
        assert_int_equal(got->size, MIN_OF(wants[i], flat.size));
        assert_memory_equal(got->data, flat.data, got->size);
        blob_unref(got);
    }
    /* The level 6 store has no pages, so assembly must fail. */
    assert_int_equal(
        flat_record_new(paged, SIZE_MAX, read_page, &old.store, &got),
        STATUS_CORRUPT);
    assert_null(got);
    rig_release(&old);
    rig_release(&r);
}
