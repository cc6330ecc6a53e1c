/* test_machine_transact.c - compare, then or else, or nothing at all. */
#include "tests/unit/node/core/machine_rig.h"

#include <stdio.h>

#include "proto/base/decimal.h"
#include "proto/old_levels.h"

static struct rig r;
static struct buf bytes; /* of the transaction */

static int setup(void **state)
{
    (void)state;
    rig_init(&r, 9);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    rig_release(&r);
    buf_release(&bytes);
    return 0;
}

static void begin(unsigned compares, unsigned n_then, unsigned n_else)
{
    buf_clear(&bytes);
    transaction_begin(&bytes, compares, n_then, n_else);
}

static void compare(enum operation_compare what,
                    enum operation_relation relation, const char *key,
                    uint64_t version, const char *value)
{
    struct compare c = {what, relation, slice_str(key), version,
                        slice_str(value)};

    transaction_compare_encode(&bytes, &c);
}

static void step(enum op op, const char *key, const char *value,
                 uint32_t flags)
{
    struct operation o = rig_op(op, key, value, flags);

    operation_encode(&o, &bytes);
}

static void add(const char *key, int64_t delta)
{
    struct operation o = rig_op(OP_INCR, key, "", 0);

    o.argument = (uint64_t)delta;
    operation_encode(&o, &bytes);
}

static struct operation whole(void)
{
    return (struct operation){.op = OP_TRANSACT, .key = slice_str("a"),
                              .value = buf_slice(&bytes)};
}

static enum status run(void)
{
    return rig_do(&r, 1, whole())->status;
}

/* The reply at `place`; its list in `*first`. */
static struct operation_reply reply(unsigned place, bool *first)
{
    struct reader in = reader_of(rig_value(&r, 0));
    struct operation_reply m = {0};
    unsigned n;

    *first = reader_u8(&in);
    reader_u8(&in);
    n = reader_u16(&in);
    assert_true(place < n);
    for (unsigned i = 0; i <= place; i++) {
        struct slice one = reader_bytes(&in, reader_u32(&in));
        assert_int_equal(operation_reply_decode(one, &m), STATUS_OK);
    }
    return m;
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

/* Broken: old entries would replay with other cached replies, or released
 * clients would not recognize the reply to their void. */
FIXTURE_TEST(the_first_failed_compare_is_named_from_level_10)
{
    begin(3, 0, 0);
    compare(COMPARE_VERSION, RELATION_EQUAL, "a", 0, "");
    compare(COMPARE_VALUE, RELATION_EQUAL, "a", 0, "x");
    compare(COMPARE_VALUE, RELATION_EQUAL, "a", 0, "y");
    r.level = LEVEL_OF_FAILED_CONDITIONS - 1;
    assert_int_equal(run(), STATUS_OK);
    assert_memory_equal(rig_value(&r, 0).data, "\0\0\0\0", 4);
    r.level = LEVEL_OF_FAILED_CONDITIONS;
    assert_int_equal(run(), STATUS_OK);
    assert_memory_equal(rig_value(&r, 0).data, "\0\2\0\0", 4);
    begin(1, 0, 0);
    compare(COMPARE_VERSION, RELATION_LESS, "a", 0, "");
    assert_int_equal(run(), STATUS_OK);
    assert_memory_equal(rig_value(&r, 0).data, "\0\0\0\0", 4);
}

/* Broken: money would be made or lost. */
FIXTURE_TEST(the_list_that_the_compares_choose_runs)
{
    struct operation_reply m;
    bool first;

    begin(2, 3, 1);
    compare(COMPARE_VERSION, RELATION_EQUAL, "a", 0, "");
    compare(COMPARE_VALUE, RELATION_NOT_EQUAL, "b", 0, "taken");
    add("a", 5);
    add("a", 6);
    step(OP_GET, "a", "", 0);
    step(OP_DELETE, "a", "", 0);
    assert_int_equal(run(), STATUS_OK);
    m = reply(1, &first);
    assert_true(first);
    assert_slice(m.value, "11"); /* each sees those before it */
    assert_int_equal(m.argument, 11);
    assert_true(m.version == rig_version(&r, 0));
    assert_slice(reply(2, &first).value, "11");
    assert_true(rig_holds(&r, "a", "11"));
    assert_int_equal(run(), STATUS_OK); /* the other way now */
    m = reply(0, &first);
    assert_false(first);
    assert_int_equal(m.status, STATUS_OK);
    assert_int_equal(r.store.n, 0);
}

static bool holds(enum operation_compare what,
                  enum operation_relation relation, const char *key,
                  uint64_t version, const char *value)
{
    bool first;

    begin(1, 1, 1);
    compare(what, relation, key, version, value);
    step(OP_GET, "a", "", OPERATION_META);
    step(OP_GET, "a", "", OPERATION_META);
    assert_int_equal(run(), STATUS_OK);
    reply(0, &first);
    return first;
}

FIXTURE_TEST(every_relation_means_what_it_says)
{
    uint64_t v;

    rig_do(&r, 1, rig_op(OP_SET, "k", "mm", 0));
    v = rig_version(&r, 0);
    assert_true(holds(COMPARE_VERSION, RELATION_EQUAL, "k", v, ""));
    assert_false(holds(COMPARE_VERSION, RELATION_EQUAL, "k", v + 1, ""));
    assert_true(holds(COMPARE_VERSION, RELATION_NOT_EQUAL, "k", v + 1, ""));
    assert_true(holds(COMPARE_VERSION, RELATION_LESS, "k", v + 1, ""));
    assert_false(holds(COMPARE_VERSION, RELATION_LESS, "k", v, ""));
    assert_true(holds(COMPARE_VERSION, RELATION_GREATER, "k", v - 1, ""));
    assert_true(holds(COMPARE_VERSION, RELATION_EQUAL, "none", 0, ""));
    assert_true(holds(COMPARE_VALUE, RELATION_EQUAL, "k", 0, "mm"));
    assert_false(holds(COMPARE_VALUE, RELATION_EQUAL, "k", 0, "m"));
    assert_false(holds(COMPARE_VALUE, RELATION_EQUAL, "k", 0, "mmm"));
    assert_true(holds(COMPARE_VALUE, RELATION_GREATER, "k", 0, "m"));
    assert_true(holds(COMPARE_VALUE, RELATION_LESS, "k", 0, "mmm"));
    assert_true(holds(COMPARE_VALUE, RELATION_LESS, "k", 0, "n"));
    assert_true(holds(COMPARE_VALUE, RELATION_GREATER, "k", 0, ""));
    assert_false(holds(COMPARE_VALUE, RELATION_EQUAL, "none", 0, ""));
    assert_true(holds(COMPARE_VALUE, RELATION_NOT_EQUAL, "none", 0, ""));
    assert_false(holds(COMPARE_VALUE, RELATION_LESS, "none", 0, "z"));
}

/* Broken: "stock > 9" did not hold for 10. */
FIXTURE_TEST(numbers_are_compared_as_numbers)
{
    static const char *const texts[] = {"ten", "", "10 ", "0x10"};
    char large[NUMBER_TEXT_MAX + 2];

    rig_do(&r, 1, rig_op(OP_SET, "k", "10", 0));
    assert_false(holds(COMPARE_VALUE, RELATION_GREATER, "k", 0, "9"));
    assert_true(holds(COMPARE_NUMBER, RELATION_GREATER, "k", 0, "9"));
    assert_false(holds(COMPARE_NUMBER, RELATION_GREATER, "k", 0, "10.0"));
    assert_true(holds(COMPARE_NUMBER, RELATION_AT_LEAST, "k", 0, "10.0"));
    assert_false(holds(COMPARE_NUMBER, RELATION_AT_LEAST, "k", 0, "10.1"));
    assert_true(holds(COMPARE_NUMBER, RELATION_AT_MOST, "k", 0, "1e1"));
    assert_false(holds(COMPARE_NUMBER, RELATION_AT_MOST, "k", 0, "9"));
    assert_true(holds(COMPARE_NUMBER, RELATION_EQUAL, "k", 0, "10.00"));
    assert_true(holds(COMPARE_NUMBER, RELATION_NOT_EQUAL, "none", 0, "0"));
    assert_false(holds(COMPARE_NUMBER, RELATION_AT_MOST, "none", 0, "0"));
    memset(large, '1', sizeof large - 1);
    large[sizeof large - 1] = 0;
    for (unsigned i = 0; i < 5; i++) {
        rig_do(&r, 1, rig_op(OP_SET, "k", i < 4 ? texts[i] : large, 0));
        begin(3, 1, 0);
        compare(COMPARE_VERSION, RELATION_LESS, "k", 0, ""); /* never */
        compare(COMPARE_NUMBER, RELATION_GREATER, "k", 0, "9");
        compare(COMPARE_NUMBER, RELATION_GREATER, "k", 0, "9");
        add("a", 1);
        assert_int_equal(run(), STATUS_NOT_A_NUMBER);
        assert_true((int64_t)r.results[0].argument == -2);
        assert_int_equal(r.store.n, 1);
    }
}

/* Broken: a replica that knows less of a value decides otherwise. */
FIXTURE_TEST(a_number_that_was_cut_off_is_busy)
{
    struct operation o;

    rig_do(&r, 1, rig_op(OP_SET, "k",
                         "1000000000000000000000000000000000000000000000001",
                         0));
    begin(1, 1, 0);
    compare(COMPARE_NUMBER, RELATION_GREATER, "k", 0, "9");
    add("a", 1);
    o = whole();
    rig_add(&r, &o);
    rig_close(&r, 1);
    rig_apply_within(&r, 0);
    assert_true(r.cut);
    assert_int_equal(r.results[0].status, STATUS_BUSY);
    assert_int_equal(r.store.n, 1);
}

/* Broken: half a transfer. */
FIXTURE_TEST(a_failed_operation_undoes_all)
{
    struct mem_table before = {0};
    struct change c;
    unsigned writes;

    rig_do(&r, 1, rig_op(OP_SET, "text", "abc", 0));
    rig_do(&r, 1, rig_op(OP_SET, "a", "1", 0));
    mem_table_copy(&before, &r.store);
    begin(0, 5, 0);
    add("a", 1);
    step(OP_DELETE, "a", "", 0);
    step(OP_SET, "new", "v", OPERATION_PREVIOUS);
    add("text", 1);
    add("a", 1);
    /* What the same entry does before and after it stays. */
    rig_add(&r, &(struct operation){.op = OP_INCR, .key = slice_str("a"),
                                    .argument = 1});
    rig_add(&r, &(struct operation){.op = OP_TRANSACT, .key = slice_str("a"),
                                    .value = buf_slice(&bytes)});
    rig_add(&r, &(struct operation){.op = OP_INCR, .key = slice_str("a"),
                                    .argument = 1});
    rig_close(&r, 1);
    rig_apply(&r);
    assert_int_equal(r.results[1].status, STATUS_NOT_A_NUMBER);
    assert_int_equal(r.results[1].argument, 3);
    assert_int_equal(r.results[1].value.where, PIECE_NONE);
    assert_slice(rig_value(&r, 0), "2");
    assert_slice(rig_value(&r, 2), "3");
    writes = write_set_count(&r.step.set);
    assert_int_equal(writes, 2);
    assert_int_equal(rig_changes(&r, &c), 2);
    assert_int_equal(r.store.n, before.n);
    mem_table_release(&before);
}

FIXTURE_TEST(what_is_absent_fails_nothing)
{
    bool first;

    begin(0, 3, 0);
    step(OP_DELETE, "none", "", 0);
    step(OP_GET, "none", "", 0);
    step(OP_SET, "a", "v", 0);
    assert_int_equal(run(), STATUS_OK);
    assert_int_equal(reply(0, &first).status, STATUS_NOT_FOUND);
    assert_int_equal(reply(1, &first).status, STATUS_NOT_FOUND);
    assert_false(reply(1, &first).has_value);
    assert_true(rig_holds(&r, "a", "v"));
}

/* Broken: half of it would run in one group, and nowhere the rest. */
FIXTURE_TEST(keys_of_another_group_are_refused)
{
    uint16_t slot = slot_of(slice_str("b"));

    r.m.slots[slot / 8] &= (uint8_t)~(1u << (slot % 8));
    begin(0, 2, 0);
    step(OP_SET, "a", "v", 0);
    step(OP_SET, "b", "v", 0);
    assert_int_equal(run(), STATUS_CROSS_GROUP);
    assert_int_equal(r.results[0].argument, 1);
    begin(1, 1, 0);
    compare(COMPARE_VERSION, RELATION_EQUAL, "b", 0, "");
    step(OP_SET, "a", "v", 0);
    assert_int_equal(run(), STATUS_CROSS_GROUP);
    assert_int_equal(r.store.n, 0);
    begin(0, 1, 1); /* whatever the data: the other list counts too */
    step(OP_SET, "a", "v", 0);
    step(OP_SET, "b", "v", 0);
    assert_int_equal(run(), STATUS_CROSS_GROUP);
    assert_int_equal(r.results[0].argument, 0);
    assert_int_equal(r.store.n, 0);
}

FIXTURE_TEST(a_stale_fence_stops_a_transaction)
{
    struct operation o;

    begin(0, 1, 0);
    step(OP_SET, "a", "v", 0);
    o = whole();
    o.flags = OPERATION_IF_FENCE;
    o.fence = 10;
    assert_int_equal(rig_do(&r, 1, o)->status, STATUS_OK);
    o.fence = 9;
    assert_int_equal(rig_do(&r, 1, o)->status, STATUS_FENCED);
}

/* Broken: one small command would make gigabytes of replies. */
FIXTURE_TEST(replies_are_bounded)
{
    static uint8_t large[1 << 20];
    unsigned ok = 0;

    rig_do(&r, 1, (struct operation){.op = OP_SET, .key = slice_str("a"),
                                     .value = slice_of(large,
                                                       sizeof large)});
    begin(0, 17, 0);
    for (unsigned i = 0; i < 17; i++)
        step(OP_GET, "a", "", 0);
    assert_int_equal(run(), STATUS_TOO_LARGE);
    begin(0, 8, 0);
    for (unsigned i = 0; i < 8; i++)
        step(OP_GET, "a", "", 0);
    for (unsigned i = 0; i < 20; i++)
        rig_add(&r, &(struct operation){.op = OP_TRANSACT,
                                        .key = slice_str("a"),
                                        .value = buf_slice(&bytes)});
    rig_close(&r, 1);
    rig_apply(&r);
    for (unsigned i = 0; i < 20; i++) {
        assert_true(r.results[i].status == STATUS_OK ||
                    r.results[i].status == STATUS_BUSY);
        ok += r.results[i].status == STATUS_OK;
    }
    assert_int_equal(ok, MACHINE_WRITE_MAX / (8 << 20) - 1);
}

/* All keys of a transaction change at one moment. */
FIXTURE_TEST(all_of_it_has_one_version)
{
    struct layout_value a, b;
    struct change c;

    begin(0, 3, 0);
    step(OP_SET, "a", "v", 0);
    step(OP_SET, "b", "v", 0);
    add("c", 1);
    assert_int_equal(run(), STATUS_OK);
    assert_true(rig_record(&r, "a", &a) && rig_record(&r, "b", &b));
    assert_true(a.version == b.version);
    assert_true(r.results[0].version == a.version);
    assert_int_equal(rig_changes(&r, &c), 3);
    assert_true(c.version == a.version);
}

/* Whatever a leader adds to a client's 4 MiB. Broken: all replicas took it for
 * damage, and the group was without a leader for good. */
FIXTURE_TEST(what_is_logged_may_be_larger_than_what_doors_take)
{
    char *large = xcalloc(1, TRANSACT_BYTES_MAX + 1);

    memset(large, 'x', TRANSACT_BYTES_MAX);
    begin(0, 1, 0);
    step(OP_SET, "a", large, 0);
    assert_true(bytes.size > TRANSACT_BYTES_MAX);
    assert_int_equal(run(), STATUS_OK);
    assert_true(rig_holds(&r, "a", large));
    free(large);
}

/* No door lets these in, so far. Broken: once one does its group is dead. */
FIXTURE_TEST(what_is_beyond_a_limit_is_refused)
{
    struct operation o;

    begin(0, TRANSACT_OPERATIONS_MAX + 1, 0);
    for (unsigned i = 0; i <= TRANSACT_OPERATIONS_MAX; i++)
        step(OP_SET, "a", "x", 0);
    o = whole();
    rig_add(&r, &o);
    o = rig_op(OP_SET_RANGE, "a", "x", 0);
    o.argument = VALUE_BYTES_MAX;
    rig_add(&r, &o);
    o = rig_op(OP_SET, "", "x", 0);
    rig_add(&r, &o);
    o = rig_op(OP_SET, "b", "x", 0);
    rig_add(&r, &o);
    rig_close(&r, 1);
    rig_apply(&r);
    assert_int_equal(r.results[0].status, STATUS_TOO_LARGE);
    assert_int_equal(r.results[1].status, STATUS_VALUE_TOO_LARGE);
    assert_int_equal(r.results[2].status, STATUS_KEY_EMPTY);
    assert_int_equal(r.results[3].status, STATUS_OK);
    assert_int_equal(r.store.n, 1);
    assert_true(rig_holds(&r, "b", "x"));
}

/* Appends to `n` of four values of 12 MiB. */
static enum status append_to(unsigned n)
{
    begin(0, n, 0);
    for (unsigned i = 0; i < n; i++)
        step(OP_APPEND, (const char *[]){"a", "b", "c", "d"}[i], "x", 0);
    return run();
}

/* Broken: it was to come again, until its time was over. */
FIXTURE_TEST(what_is_too_much_alone_is_refused_for_good)
{
    struct buf large = {0};
    struct operation o;

    memset(buf_grow(&large, 12 << 20), 'x', 12 << 20);
    for (unsigned i = 0; i < 4; i++)
        rig_do(&r, 1, (struct operation){.op = OP_SET,
                                         .key = slice_of(&"abcd"[i], 1),
                                         .value = buf_slice(&large)});
    assert_int_equal(append_to(3), STATUS_OK);
    assert_int_equal(append_to(4), STATUS_TOO_LARGE);
    begin(0, 7, 0); /* it reads little, and writes 84 MiB */
    for (unsigned i = 0; i < 7; i++)
        step(OP_APPEND, "a", "x", 0);
    assert_int_equal(run(), STATUS_TOO_LARGE);
    (void)append_to(3); /* these two only got into one entry */
    o = whole();
    rig_add(&r, &o);
    rig_add(&r, &(struct operation){.op = OP_APPEND, .key = slice_str("d"),
                                    .value = slice_str("x")});
    o.key = slice_str("d");
    begin(0, 1, 0);
    step(OP_APPEND, "d", "x", 0);
    o.value = buf_slice(&bytes);
    rig_add(&r, &o);
    rig_close(&r, 1);
    rig_apply(&r);
    assert_int_equal(r.results[0].status, STATUS_OK);
    assert_int_equal(r.results[1].status, STATUS_BUSY);
    assert_int_equal(r.results[2].status, STATUS_BUSY);
    buf_release(&large);
}
