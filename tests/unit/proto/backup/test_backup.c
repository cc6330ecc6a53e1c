/* test_backup.c - the encoding of backup requests and replies. */
#include "tests/unit/test.h"

#include "proto/backup/backup.h"

/* Breaks if a backup reads from the wrong position or store snapshot. */
TEST(requests_round_trip)
{
    const struct backup_request in = {.what = BACKUP_PAGE, .group = 9,
                                      .view = 1ull << 40, .known = 77,
                                      .bytes = 1000, .at = slice_str("place")};
    struct backup_request out;
    struct buf b = {0};

    backup_request_encode(&in, &b);
    assert_int_equal(b.size, BACKUP_REQUEST_BYTES + 5);
    assert_int_equal(backup_request_decode(buf_slice(&b), &out), STATUS_OK);
    assert_int_equal(out.what, in.what);
    assert_int_equal(out.group, in.group);
    assert_int_equal(out.view, in.view);
    assert_int_equal(out.known, in.known);
    assert_int_equal(out.bytes, in.bytes);
    assert_true(slice_equal(out.at, in.at));
    assert_int_equal(
        backup_request_decode(slice_of(b.data, BACKUP_REQUEST_BYTES - 1), &out),
        STATUS_BAD_MESSAGE);
    put_u32(b.data + 24, BACKUP_PAGE_BYTES + 1);
    assert_int_equal(backup_request_decode(buf_slice(&b), &out),
                     STATUS_INVALID);
    put_u32(b.data + 24, 0);
    put_u32(b.data + 4, 0);
    assert_int_equal(backup_request_decode(buf_slice(&b), &out),
                     STATUS_INVALID);
    put_u32(b.data + 4, 1);
    put_u32(b.data, BACKUP_WHAT_LAST + 1);
    assert_int_equal(backup_request_decode(buf_slice(&b), &out),
                     STATUS_INVALID);
    buf_release(&b);
}

/* Breaks if slots are missed, or backed up twice. */
TEST(replies_round_trip)
{
    struct backup_view in = {.id = 5, .version = 6, .clock = 7, .keys = 8}, out;
    uint8_t page[BACKUP_PAGE_HEAD_BYTES + 3] = {0};
    struct buf b = {0};
    struct slice items;
    unsigned flags;

    slot_set_add(&in.slots, 16383);
    backup_view_encode(&in, &b);
    assert_int_equal(backup_view_decode(buf_slice(&b), &out), STATUS_OK);
    assert_memory_equal(&in, &out, sizeof in);
    assert_int_equal(backup_view_decode(slice_of(b.data, b.size - 1), &out),
                     STATUS_BAD_MESSAGE);
    backup_page_head(BACKUP_PAGE_END, page);
    assert_int_equal(backup_page_decode(slice_of(page, sizeof page), &flags,
                                        &items), STATUS_OK);
    assert_int_equal(flags, BACKUP_PAGE_END);
    assert_int_equal(items.size, 3);
    assert_int_equal(backup_page_decode(slice_of(page, 7), &flags, &items),
                     STATUS_BAD_MESSAGE);
    page[0] = 2;
    assert_int_equal(backup_page_decode(slice_of(page, sizeof page), &flags,
                                        &items), STATUS_BAD_MESSAGE);
    buf_release(&b);
}
