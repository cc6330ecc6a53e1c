/* test_broadcast_message.c - encoding broadcasts between frontends, and merging
 * their replies. */
#include "tests/unit/test.h"

#include "node/front/redis/pubsub/broadcast_message.h"

static struct broadcast_message decoded(const struct buf *b)
{
    struct broadcast_message q;

    assert_int_equal(broadcast_message_decode(buf_slice(b), &q), STATUS_OK);
    return q;
}

static void one_row(struct buf *b, enum broadcast_message_kind kind,
                    struct broadcast_message_row row)
{
    buf_clear(b);
    broadcast_message_begin(b, kind);
    broadcast_message_add(b, &row);
}

/* Breaks if the wire format differs between releases. */
TEST(the_format_is_fixed_and_truncation_fails)
{
    static const char bytes[] = "\1\0\0\0\1\0\0\0\11\0\0\0\0\0\0\0"
                                "\2\3\0\0\1\0\0\0\2\0\0\0chi";
    struct broadcast_message_row row;
    struct buf b = {0};
    struct broadcast_message q;
    struct reader r;

    one_row(&b, BROADCAST_MESSAGE_PUBLISH, (struct broadcast_message_row){
        SPACE_SHARDS, 3, slice_str("c"), slice_str("hi")});
    broadcast_message_set_id(&b, 9);
    assert_true(slice_equal(buf_slice(&b), slice_of(bytes, sizeof bytes - 1)));
    r = reader_of(decoded(&b).body);
    assert_true(broadcast_message_next(&r, &row));
    assert_true(row.space == SPACE_SHARDS && row.database == 3);
    assert_true(slice_equal(row.text, slice_str("hi")));
    for (size_t cut = 0; cut < b.size; cut++)
        assert_int_equal(broadcast_message_decode(slice_of(b.data, cut), &q),
                         STATUS_BAD_MESSAGE);
    buf_release(&b);
}

/* Breaks if a message is checked against the rights of another keyspace. */
TEST(a_named_keyspace_is_sent_as_its_id)
{
    static const char bytes[] = "\0\377\0\0\1\0\0\0\2\0\0\0\7\0\0\200chi";
    const unsigned database = BROADCAST_MESSAGE_DATABASES + 0x80000007u;
    struct reader r = reader_of(slice_of(bytes, sizeof bytes - 1));
    struct broadcast_message_row row;
    struct broadcast_message q;
    struct buf b = {0};

    assert_true(broadcast_message_next(&r, &row));
    assert_int_equal(row.database, database);
    assert_int_equal(broadcast_message_row_size(&row), sizeof bytes - 1);
    one_row(&b, BROADCAST_MESSAGE_PUBLISH, row);
    assert_memory_equal(decoded(&b).body.data, bytes, sizeof bytes - 1);

    b.data[BROADCAST_MESSAGE_HEADER_BYTES + 1] = BROADCAST_MESSAGE_DATABASES;
    assert_int_equal(broadcast_message_decode(buf_slice(&b), &q),
                     STATUS_BAD_MESSAGE);
    one_row(&b, BROADCAST_MESSAGE_PUBLISH, row);
    put_u32(b.data + BROADCAST_MESSAGE_HEADER_BYTES +
                BROADCAST_MESSAGE_ROW_BYTES, UINT32_MAX);
    assert_int_equal(broadcast_message_decode(buf_slice(&b), &q),
                     STATUS_BAD_MESSAGE);
    buf_release(&b);
}

/* Breaks if a value from a peer indexes past the end of a table. */
TEST(rows_that_make_no_sense_are_refused)
{
    static const uint8_t filler[CHANNEL_BYTES_MAX + 1];
    const struct {
        enum broadcast_message_kind kind;
        struct broadcast_message_row row;
    } wrong[] = {
        {BROADCAST_MESSAGE_PUBLISH, {.space = SPACES}},
        {BROADCAST_MESSAGE_PUBLISH, {.space = SPACE_PATTERNS}},
        {BROADCAST_MESSAGE_PUBLISH, {.name = {filler, sizeof filler}}},
        {BROADCAST_MESSAGE_CHANNELS, {.name = {filler, PATTERN_BYTES_MAX + 1}}},
        {BROADCAST_MESSAGE_SETTLED, {.text = {filler, 3}}},
        {BROADCAST_MESSAGE_KEY_COUNTS, {.text = {filler, 3}}},
        {BROADCAST_MESSAGE_LAST + 1, {0}},
        {BROADCAST_MESSAGE_COUNTS, {0}},
        {0, {0}}};
    struct buf b = {0};
    struct broadcast_message q;

    for (unsigned i = 0; i < ARRAY_LEN(wrong); i++) {
        one_row(&b, wrong[i].kind, wrong[i].row);
        assert_int_equal(broadcast_message_decode(buf_slice(&b), &q),
                         STATUS_BAD_MESSAGE);
    }
    buf_release(&b);
}

/* Breaks if one node's receivers are not counted, or the merged list of names
 * is unbounded. */
TEST(answers_add_up_to_a_bound)
{
    static const uint8_t name[CHANNEL_BYTES_MAX];
    struct buf a = {0}, b = {0}, names = {0}, all = {0};
    struct broadcast_message q = {.kind = BROADCAST_MESSAGE_PUBLISH, .n = 2},
                             sum;

    tally_begin(&a, &q);
    tally_begin(&b, &q);
    tally_count(&a, 1, 2);
    tally_count(&b, 1, 3);
    sum = decoded(&b);
    assert_true(tally_merge(&a, &sum));
    sum = decoded(&a);
    assert_true(broadcast_message_count(&sum, 0) == 0 &&
                broadcast_message_count(&sum, 1) == 5);
    sum.n = 1;
    assert_false(tally_merge(&b, &sum));

    q.kind = BROADCAST_MESSAGE_CHANNELS;
    tally_begin(&names, &q);
    tally_begin(&all, &q);
    assert_false(tally_merge(&all, &sum));
    while (!tally_of(&names).cut)
        tally_name(&names, slice_of(name, sizeof name));
    assert_in_range(names.size, TALLY_BYTES_MAX / 2, TALLY_BYTES_MAX + 16);
    sum = decoded(&names);
    assert_true(tally_merge(&all, &sum));
    assert_true(decoded(&all).cut && decoded(&all).n == sum.n);
    buf_release(&a);
    buf_release(&b);
    buf_release(&names);
    buf_release(&all);
}
