/* test_report.c - the message between sentinels. */
#include "tests/unit/test.h"

#include "node/front/redis/sentinel/report.h"

static const struct sentinel_report sent = {
    .state = SENTINEL_NEW, .address = {"fd00::1", 7415}, .names_digest = 99,
    .n_heard = 2, .heard = {{2, SENTINEL_DOWN}, {70000, SENTINEL_AVOIDED}}};
static struct sentinel_report got;
static struct slice names;

static enum status decode(const struct buf *b, size_t size)
{
    return sentinel_report_decode(slice_of(b->data, size), &got, &names);
}

/* Breaks if sentinels misread each other's reports. */
TEST(a_report_survives_the_wire)
{
    struct buf b = {0};

    sentinel_report_encode(&sent, &b);
    buf_append(&b, "\1\0\0\0\2hi", 7);
    assert_int_equal(decode(&b, b.size), STATUS_OK);
    assert_int_equal(got.state, sent.state);
    assert_true(address_equal(&got.address, &sent.address));
    assert_int_equal(got.names_digest, 99);
    assert_int_equal(got.n_heard, 2);
    assert_memory_equal(got.heard, sent.heard, 2 * sizeof *got.heard);
    assert_int_equal(names.size, 7);
    buf_release(&b);
}

/* Breaks if a malformed message trips an assertion or is used as a table
 * index. */
TEST(a_malformed_report_is_refused)
{
    struct buf b = {0};

    sentinel_report_encode(&sent, &b);
    for (size_t size = 0; size < b.size; size++)
        assert_int_equal(decode(&b, size), STATUS_BAD_MESSAGE);
    b.data[1] = SENTINEL_ESTABLISHED + 1;
    assert_int_equal(decode(&b, b.size), STATUS_BAD_MESSAGE);
    b.data[1] = SENTINEL_ESTABLISHED;
    buf_append(&b, "\1\0\0\0\2h ", 7);
    for (size_t cut = 0; cut < 7; cut++)
        assert_int_equal(decode(&b, b.size - cut), STATUS_BAD_MESSAGE);
    buf_release(&b);
}

/* Breaks if a peer can make the decoder write past the list of nodes. */
TEST(a_report_of_too_many_nodes_is_refused)
{
    struct sentinel_report empty = sent;
    struct buf b = {0};
    size_t count_at;

    empty.n_heard = 0;
    sentinel_report_encode(&empty, &b);
    count_at = b.size - 2;
    for (unsigned n = 1; n <= NODE_COUNT_MAX + 1; n++) {
        put_u16(b.data + count_at, (uint16_t)n);
        buf_u32(&b, n);
        buf_u8(&b, SENTINEL_NEW);
        assert_int_equal(decode(&b, b.size),
                         n <= NODE_COUNT_MAX ? STATUS_OK : STATUS_BAD_MESSAGE);
    }
    buf_release(&b);
}

TEST(assignments_precede_the_names)
{
    struct sentinel_report r = sent;
    struct buf b = {0};

    r.assignments = slice_str("hashnodevers");
    sentinel_report_encode(&r, &b);
    for (size_t size = 0; size < b.size; size++)
        assert_int_equal(decode(&b, size), STATUS_BAD_MESSAGE);
    buf_append(&b, "\1\0\0\0\2hi", 7);
    assert_int_equal(decode(&b, b.size), STATUS_OK);
    assert_int_equal(got.state, sent.state);
    assert_true(slice_equal(got.assignments, r.assignments));
    assert_int_equal(names.size, 7);
    buf_release(&b);
}
