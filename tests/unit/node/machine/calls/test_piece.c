/* test_piece.c - the pieces of a long reply concatenate to the whole reply. */
#include "tests/unit/node/machine/calling.h"

#include "node/machine/calls/piece.h"
#include "node/machine/calls/read_call.h"

static unsigned reads;

static enum status read_row(void *arg, struct slice key, uint32_t want UNUSED,
                            struct slice *record, size_t *size)
{
    reads++;
    return mem_table_value(arg, key, record, size) ? STATUS_OK
                                                   : STATUS_NOT_FOUND;
}

static void append(struct rig *r, const char *line, struct call_piece *piece,
                   struct buf *out)
{
    struct read_call_context k = {0};
    struct buf room = {0};
    const struct read_call l = {.operation = typed_call(line, &room),
                                .piece = piece,
                                .slots = r->m.slots,
                                .clock_ms = r->clock};

    assert_int_equal(
        read_call_run(&k, &l, READ_CALL_ON_WORKER, read_row, &r->store),
        STATUS_OK);
    assert_true(k.answer.size > 0);
    buf_append(out, k.answer.data, k.answer.size);
    buf_release(&room);
    read_call_context_release(&k);
}

/* Runs the read `line` in one go and in pieces of about `bytes`. Asserts that
 * both give the same reply, and returns the number of pieces. */
static unsigned in_pieces(struct rig *r, const char *line, size_t bytes)
{
    struct buf whole = {0}, joined = {0};
    uint64_t from = 0;
    unsigned n = 0;

    append(r, line, NULL, &whole);
    do {
        struct call_piece p = {.from = from, .bytes = bytes};
        append(r, line, &p, &joined);
        assert_true(!p.next || p.next > from);
        from = p.next;
        n++;
    } while (from);
    assert_true(slice_equal(buf_slice(&whole), buf_slice(&joined)));
    buf_release(&whole);
    buf_release(&joined);
    return n;
}

/* Would break: when a hash is read in pieces, expired fields yield empty pieces
 * or count toward the reply's length. */
RIG_TEST(expired_fields_are_in_no_piece)
{
    struct rig *r = *state;

    rig_many(r, "HSETEX h PX 5 FIELDS 300", 600, 6);
    rig_many(r, "HSET h", 20, 5);
    r->clock += 5;
    assert_int_equal(in_pieces(r, "HGETALL h", 1), 10);
    assert_int_equal(in_pieces(r, "HRANDFIELD h 10", 1), 10);
}

/* Would break: a long reply that is produced in pieces loses or repeats an
 * element at a boundary, or is not split at all. */
RIG_TEST(every_range_is_cut_between_its_elements)
{
    static const struct {
        const char *line;
        unsigned elements;
    } all[] = {
        {"LRANGE l 0 -1", 600}, {"LRANGE l 7 -9", 585}, {"LRANGE few 0 -1", 3},
        {"HGETALL h", 300}, {"HKEYS h", 300}, {"HVALS h", 300},
        {"HRANDFIELD h 999 WITHVALUES", 300}, {"SMEMBERS s", 600},
        {"SUNION s", 600}, {"ZRANGE z 0 -1 WITHSCORES", 300},
        {"ZREVRANGE z 5 -3", 293},
        {"ZRANGE z +inf 100 BYSCORE REV LIMIT 3 200", 200},
        {"XRANGE x - +", 40}, {"XREVRANGE x + 5 COUNT 30", 30},
        {"XREAD STREAMS x none y x 0 0 0 37", 40 + 40 + 3}};
    struct rig *r = *state;
    char line[64];

    rig_many(r, "RPUSH l", 600, 9);
    rig_many(r, "RPUSH few", 3, 9);
    rig_many(r, "HSET h", 600, 9);
    rig_many(r, "SADD s", 600, 9);
    rig_many(r, "ZADD z", 600, 9);
    for (unsigned i = 0; i < 80; i++) {
        snprintf(line, sizeof line, "XADD %c %u f v", "xy"[i % 2], i / 2 + 1);
        rig_says(r, line);
    }
    for (unsigned i = 0; i < ARRAY_LEN(all); i++) {
        assert_int_equal(in_pieces(r, all[i].line, 1), all[i].elements);
        assert_true(in_pieces(r, all[i].line, 300) < all[i].elements);
        assert_int_equal(in_pieces(r, all[i].line, 1 << 20), 1);
    }
}

/* Errors, empty results and SORT replies are never split. Would break: an error
 * follows the first piece of a reply. */
RIG_TEST(other_replies_are_one_piece)
{
    struct rig *r = *state;

    rig_many(r, "RPUSH l", 9, 9);
    rig_says(r, "XADD x 1 f v");
    rig_says(r, "XADD x 2 f v");
    assert_int_equal(in_pieces(r, "XREAD STREAMS x l 0 0", 1), 1);
    assert_int_equal(in_pieces(r, "LRANGE none 0 -1", 1), 1);
    assert_int_equal(in_pieces(r, "SORT_RO l", 1), 1);
}

/* Would break: each piece of a long reply scans the collection from the start;
 * or values that HKEYS omits count toward the piece size. */
RIG_TEST(a_piece_reads_only_its_own)
{
    struct rig *r = *state;
    struct call_piece p = {.from = 1500, .bytes = 2000};
    struct buf out = {0};

    rig_many(r, "RPUSH l", 2000, 900);
    reads = 0;
    append(r, "LRANGE l 0 -1", &p, &out);
    assert_int_equal(p.next, 1502);
    assert_int_equal(out.size, 2 * (5 + 900));
    assert_in_range(reads, 2, 6);
    rig_many(r, "HSET h", 20, 2000);
    assert_int_equal(in_pieces(r, "HKEYS h", 4100), 5);
    buf_release(&out);
}
