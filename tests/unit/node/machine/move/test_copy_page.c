/* test_copy_page.c - the batches of records ("pages") that a slot move copies:
 * encoding round trips, and rejection of invalid ones before they reach the
 * log. */
#include "tests/unit/node/core/core_test.h"

#include "node/machine/move/copy_page.h"
#include "node/machine/state/sessions.h"
#include "node/store/layout.h"
#include "proto/op/operation.h"

static void begin(struct buf *page, const struct copy_head *h)
{
    buf_clear(page);
    copy_head_write(h, buf_grow(page, COPY_HEAD_BYTES));
}

static const struct copy_head head = {
    .flags = COPY_END, .pass = 3, .move = 8, .after = 5,
    .clock = 99, .cut = 77, .marked_keys = 6, .marked_bytes = 7};

TEST(copy_ask_comes_back_as_it_was)
{
    const struct copy_request ask = {8, 2, 1000, slice_str("place")};
    struct buf bytes = {0};
    struct copy_request out;

    copy_request_encode(&ask, &bytes);
    assert_int_equal(copy_request_decode(buf_slice(&bytes), &out), STATUS_OK);
    assert_int_equal(out.move, 8);
    assert_int_equal(out.pass, 2);
    assert_int_equal(out.bytes, 1000);
    assert_slice(out.at, "place");
    assert_int_equal(copy_request_decode(slice_of(bytes.data, 15), &out),
                     STATUS_BAD_MESSAGE);
    buf_release(&bytes);
}

TEST(copy_page_comes_back_as_it_was)
{
    struct buf page = {0};
    struct copy_reader r;
    struct copy_item item;

    begin(&page, &head);
    copy_item_append(&(struct copy_item){COPY_GONE, 2, slice_str("d\0\0\0\0a"),
                                         slice_str("")},
                     &page);
    copy_item_append(&(struct copy_item){COPY_HERE, 2, slice_str("z"),
                                         slice_str("")},
                     &page);
    r = copy_reader_of(buf_slice(&page));
    assert_int_equal(r.status, STATUS_OK);
    assert_memory_equal(&r.head, &head, sizeof head);
    assert_true(copy_next(&r, &item));
    assert_int_equal(item.kind, COPY_GONE);
    assert_int_equal(item.mark, 2);
    assert_true(copy_next(&r, &item));
    assert_slice(item.key, "z");
    assert_false(copy_next(&r, &item));
    assert_int_equal(r.status, STATUS_OK);
    /* The empty cursor hashes to 0, and different cursors hash differently. */
    assert_int_equal(copy_cursor_hash(slice_str("")), 0);
    assert_true(copy_cursor_hash(slice_str("a")) !=
                copy_cursor_hash(slice_str("b")));
    buf_release(&page);
}

/* Add an item to an otherwise good page and check it. */
static enum status checked(enum copy_kind kind, struct slice key,
                           struct slice value)
{
    struct buf page = {0};
    struct copy_head out;
    enum status st;

    begin(&page, &head);
    copy_item_append(&(struct copy_item){kind, 0, key, value}, &page);
    st = copy_check(buf_slice(&page), &out);
    /* A truncated page is always rejected. */
    assert_int_equal(copy_check(slice_of(page.data, page.size - 1), &out),
                     STATUS_CORRUPT);
    buf_release(&page);
    return st;
}

TEST(copy_check_finds_what_cannot_be_applied)
{
    const struct operation_reply ok = {.status = STATUS_OK},
                                 moved = {.status = STATUS_MOVED};
    struct buf key = {0}, value = {0};
    uint8_t session[SESSION_KEY_BYTES + 2] = {LAYOUT_SESSION}, client[16] = {0};

    layout_data_key_append(&key, 1, slice_str("a"));
    layout_value_header(buf_grow(&value, LAYOUT_VALUE_HEADER_BYTES),
                        &(struct layout_value){.version = 5});
    assert_int_equal(checked(COPY_RECORD, buf_slice(&key), buf_slice(&value)),
                     STATUS_OK);
    assert_int_equal(checked(COPY_RECORD, buf_slice(&key), slice_str("short")),
                     STATUS_CORRUPT);
    assert_int_equal(checked(COPY_GONE, buf_slice(&key), buf_slice(&value)),
                     STATUS_CORRUPT);
    value.data[0]++; /* a later release's record format */
    assert_int_equal(checked(COPY_RECORD, buf_slice(&key), buf_slice(&value)),
                     STATUS_WRONG_VERSION);
    assert_int_equal(checked(COPY_RECORD, slice_str("s"), slice_str("slots")),
                     STATUS_CORRUPT);
    assert_int_equal(checked(COPY_SAME, buf_slice(&key), slice_str("")),
                     STATUS_CORRUPT); /* valid only in backups */
    assert_int_equal(
        checked(COPY_KIND_LAST + 1, buf_slice(&key), slice_str("")),
        STATUS_WRONG_VERSION);

    buf_clear(&value);
    buf_u64(&value, 1);
    buf_u64(&value, 100);
    operation_reply_encode(&ok, &value);
    assert_int_equal(checked(COPY_RESULT, slice_of(session, sizeof session),
                             buf_slice(&value)),
                     STATUS_OK);
    assert_int_equal(checked(COPY_RESULT, slice_of(session, 27),
                             buf_slice(&value)),
                     STATUS_CORRUPT);
    /* MOVED is never a cached reply. */
    value.size = 16;
    operation_reply_encode(&moved, &value);
    assert_int_equal(checked(COPY_RESULT, slice_of(session, sizeof session),
                             buf_slice(&value)),
                     STATUS_CORRUPT);
    assert_int_equal(checked(COPY_CLIENT, slice_of(session, sizeof session),
                             slice_of(client, 16)),
                     STATUS_OK);
    assert_int_equal(checked(COPY_CLIENT, slice_of(session, sizeof session),
                             slice_of(client, 15)),
                     STATUS_CORRUPT);
    buf_release(&key);
    buf_release(&value);
}
