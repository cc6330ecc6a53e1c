/* test_archive.c - the encodings of an agent's requests and their replies. */
#include "tests/unit/test.h"

#include "proto/archive/archive.h"

static enum status check(struct archive_request a)
{
    struct buf bytes = {0};
    enum status st;

    archive_request_encode(&a, &bytes);
    assert_int_equal(
        archive_request_decode(slice_of(bytes.data, bytes.size - 1), &a),
        STATUS_BAD_MESSAGE);
    st = archive_request_decode(buf_slice(&bytes), &a);
    buf_release(&bytes);
    return st;
}

/* Would break: a request reaches the wrong kind of group, or sets an interval
 * at which the cluster does nothing but cuts. */
TEST(requests_out_of_range_are_invalid)
{
    static const struct archive_request bad[] = {
        {.kind = 0},
        {.kind = ARCHIVE_KIND_LAST + 1, .group = 1},
        {.kind = ARCHIVE_START, .group = 1},
        {.kind = ARCHIVE_SEAL},
        {.kind = ARCHIVE_START, .interval_ms = ARCHIVE_INTERVAL_MIN_MS - 1},
        {.kind = ARCHIVE_START, .interval_ms = ARCHIVE_INTERVAL_MAX_MS + 1},
        {.kind = ARCHIVE_START, .fence_ms = ARCHIVE_FENCE_MIN_MS - 1},
        {.kind = ARCHIVE_START, .fence_ms = ARCHIVE_FENCE_MAX_MS + 1},
        {.kind = ARCHIVE_RENEW},
        {.kind = ARCHIVE_REPORT},
        {.kind = ARCHIVE_CUTS, .bytes = ARCHIVE_PAGE_BYTES + 1},
    };

    for (size_t i = 0; i < ARRAY_LEN(bad); i++)
        assert_int_equal(check(bad[i]), STATUS_INVALID);
    assert_int_equal(check((struct archive_request){.kind = ARCHIVE_START}),
                     STATUS_OK);
}

/* Would break: two fields of the status trade places. */
TEST(a_status_survives_encoding)
{
    static const struct archive_status sent = {
        1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16,
        BLOCKER_SLOW, 3, 2};
    static struct archive_status got;
    struct buf bytes = {0};
    char text[80];

    archive_status_encode(&sent, &bytes);
    assert_int_equal(archive_status_decode(buf_slice(&bytes), &got), STATUS_OK);
    assert_memory_equal(&got, &sent, sizeof got);
    archive_blocker_text(&got, text, sizeof text);
    assert_string_equal(text, "group 3 (led by node 2) answers too slowly");
    buf_release(&bytes);
}

/* Would break: an agent ships one group's changes twice. */
TEST(a_cut_lists_each_group_once)
{
    for (uint32_t second = 1; second <= 3; second++) {
        const uint32_t groups[] = {2, second};
        struct archive_cut cut = {.groups = slice_of(groups, sizeof groups)};
        struct buf bytes = {0};
        struct reader in;
        archive_cut_encode(&cut, &bytes);
        in = reader_of(buf_slice(&bytes));
        assert_int_equal(archive_cut_decode(&in, &cut),
                         second > 2 ? STATUS_OK : STATUS_BAD_MESSAGE);
        buf_release(&bytes);
    }
}
