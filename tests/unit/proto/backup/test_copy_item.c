/* test_copy_item.c - the encoding and slot ownership of copied records. */
#include "tests/unit/test.h"

#include <stdlib.h>

#include "proto/backup/copy_item.h"
#include "proto/limits.h"
#include "proto/op/sparse_string.h"
#include "proto/op/value_type.h"
#include "proto/rdb/bloom.h"
#include "proto/slot.h"

static const uint8_t data_key[] = {'d', 0, 0, 0, 7, 'c', 'i', 't', 'y'};

static struct copy_item item(enum copy_kind kind, struct slice key)
{
    return (struct copy_item){kind, 3, key, slice_str("value")};
}

/* Breaks if a record changes in transit. */
TEST(items_round_trip)
{
    struct copy_item in[COPY_FLUSH], out; /* see also test_page_bits.c */
    struct buf b = {0}, at = {0};
    struct reader r;

    for (unsigned i = 0; i < COPY_FLUSH; i++) {
        in[i] = item((enum copy_kind)(i + 1), slice_of(data_key, 5 + i % 3));
        copy_item_append(&in[i], &b);
    }
    r = reader_of(buf_slice(&b));
    for (unsigned i = 0; i < COPY_FLUSH; i++) {
        assert_int_equal(copy_item_read(&r, &out), STATUS_OK);
        assert_int_equal(out.kind, in[i].kind);
        assert_int_equal(out.mark, 3);
        assert_true(slice_equal(out.key, in[i].key));
        assert_true(slice_equal(out.value, in[i].value));
    }
    assert_int_equal(reader_left(&r), 0);
    copy_position_after(&in[0], &at);
    assert_int_equal(get_be32(at.data), 3);
    assert_int_equal(at.size, 4 + in[0].key.size);
    /* Every truncation is rejected. */
    for (size_t n = 0; n < COPY_ITEM_BYTES + 5 + 5; n++) {
        r = reader_of(slice_of(b.data, n));
        assert_int_equal(copy_item_read(&r, &out), STATUS_CORRUPT);
    }
    put_u32(b.data, COPY_KIND_LAST + 1);
    r = reader_of(buf_slice(&b));
    assert_int_equal(copy_item_read(&r, &out), STATUS_WRONG_VERSION);
    buf_release(&b);
    buf_release(&at);
}

static void assert_owner(struct copy_item i, enum copy_owner want)
{
    enum copy_owner owner;
    uint32_t keyspace;
    uint16_t slot;

    assert_int_equal(copy_item_owner(&i, &owner, &slot, &keyspace), STATUS_OK);
    assert_int_equal(owner, want);
    assert_int_equal(keyspace, want == COPY_OF_SLOT ? 7 : 0);
    assert_int_equal(slot, want == COPY_OF_SLOT
                               ? slot_in(7, slice_str("city")) : 0);
}

/* Breaks if a key is restored to a group that does not own its slot. */
TEST(keys_have_their_slots)
{
    uint8_t fence[sizeof data_key];
    struct slice key = slice_of(data_key, sizeof data_key);
    struct copy_item cut = item(COPY_RECORD, slice_of(data_key, 5));
    enum copy_owner owner;
    uint32_t keyspace;
    uint16_t slot;

    memcpy(fence, data_key, sizeof fence);
    fence[0] = 'f';
    assert_owner(item(COPY_RECORD, key), COPY_OF_SLOT);
    assert_owner(item(COPY_SAME, key), COPY_OF_SLOT);
    assert_owner(item(COPY_RECORD, slice_of(fence, sizeof fence)),
                 COPY_OF_SLOT);
    assert_owner(item(COPY_RECORD, slice_str("k....")), COPY_OF_ALL);
    assert_owner(item(COPY_RESULT, slice_str("r....")), COPY_OF_ALL);
    assert_int_equal(copy_item_owner(&cut, &owner, &slot, &keyspace),
                     STATUS_CORRUPT);
    cut.key = key;
    assert_true(copy_item_is_data(&cut));
    cut.key = slice_of(fence, sizeof fence);
    assert_false(copy_item_is_data(&cut));
}

static unsigned level_of(enum copy_kind kind, char letter, const void *value,
                         size_t size)
{
    const uint8_t key[COPY_PAGE_KEY_BYTES] = {(uint8_t)letter};

    return copy_item_level(&(struct copy_item){
        kind, 0, slice_of(key, sizeof key), slice_of(value, size)});
}

/* Of a collection that has pages. */
static unsigned level_of_tree(uint8_t type, uint16_t flags, uint8_t format,
                              uint8_t note)
{
    uint8_t record[200] = {3, type};
    uint8_t *at = record + COPY_VALUE_HEADER_BYTES + 28 + (flags & 2 ? 16 : 0);

    put_u16(record + 2, 1 | flags);
    at[0] = format;
    at[1] = note;
    return level_of(COPY_RECORD, 'd', record, sizeof record);
}

/* Breaks if the last release is refused its own data. */
TEST(released_forms_need_no_higher_level)
{
    const unsigned levels[] = {
        level_of_tree(LAYOUT_TYPE_HASH, 2, 1, 0),
        level_of_tree(LAYOUT_TYPE_ZSET, 4, 1, 0),
        level_of_tree(LAYOUT_TYPE_STREAM, 0, 1, 48),
        level_of_tree(LAYOUT_TYPE_JSON, 0, 1, 12),
        level_of_tree(LAYOUT_TYPE_JSON, 0, 1, 8),
        level_of_tree(LAYOUT_TYPE_BLOOM, BLOOM_MANY_LAYERS, 1, 16),
        level_of_tree(128, SPARSE_RECORD_FLAG, 0, 0),
        level_of(COPY_GONE, 'd', "", 0),
        level_of(COPY_RECORD, 'k', "\6", 1),
        level_of(COPY_FLUSH, 'u', "", 0),
        level_of(COPY_BITS, 't', "", 0),
    };

    for (size_t i = 0; i < ARRAY_LEN(levels); i++)
        assert_int_equal(levels[i], 0);
}

/* Breaks if a new form reaches older readers unless somebody lists it. */
TEST(an_unlisted_form_needs_the_unreleased_level)
{
    const unsigned levels[] = {
        level_of_tree(LAYOUT_TYPES, 0, 1, 0),
        level_of_tree(LAYOUT_TYPE_SET, 8, 1, 0),
        level_of_tree(LAYOUT_TYPE_SET, 0, 2, 0),
        level_of_tree(LAYOUT_TYPE_SET, 0, 1, 4),
        level_of_tree(LAYOUT_TYPE_JSON, 0, 1, 4),
        level_of(COPY_RECORD, 'd', "\4", 1),
        level_of(COPY_RECORD, 'k', "\7", 1),
        level_of(COPY_RECORD, 'f', "\2", 1),
        level_of(COPY_RECORD, 'q', "\1", 1),
        level_of(COPY_KIND_LAST + 1, 'd', "\1", 1),
    };

    for (size_t i = 0; i < ARRAY_LEN(levels); i++)
        assert_int_equal(levels[i], FEATURE_LEVEL);
}
