/* test_machine_session.c - commands with a session run at most once. */
#include "tests/unit/node/core/machine_rig.h"

#include "proto/given_up.h"

enum { SOON = 60000 };

static struct rig r;

static int setup(void **state)
{
    (void)state;
    rig_init(&r, 8);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    rig_release(&r);
    return 0;
}

static void add(uint64_t clock, uint64_t sequence, struct operation o)
{
    struct command c = {.slot = slot_of(o.key), .operation = o,
                        .session = {.sequence = sequence,
                                    .not_after = clock + SOON}};

    memset(c.session.client, 7, sizeof c.session.client);
    assert_true(entry_writer_add(&r.entry, &c));
}

static const struct result *once(uint64_t clock, uint64_t sequence,
                                 struct operation o)
{
    add(clock, sequence, o);
    rig_close(&r, clock);
    rig_apply(&r);
    return &r.results[0];
}

static struct operation incr(int64_t by)
{
    return (struct operation){.op = OP_INCR, .key = slice_str("n"),
                              .argument = (uint64_t)by};
}

/* As after a restart, or with a snapshot. */
static void load_again(void)
{
    struct write_set kept = {0};

    mem_table_kept(&r.store, &kept);
    assert_int_equal(machine_load_kept(&r.m, &kept), STATUS_OK);
    write_set_release(&kept);
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

FIXTURE_TEST(a_retried_increment_counts_once)
{
    uint64_t version;

    assert_int_equal(once(1000, 1, incr(5))->status, STATUS_OK);
    assert_slice(rig_value(&r, 0), "5");
    version = r.results[0].version;
    for (unsigned i = 0; i < 3; i++) {
        once(2000 + i, 1, incr(5));
        assert_int_equal(r.results[0].status, STATUS_OK);
        assert_slice(rig_value(&r, 0), "5");
        assert_true(r.results[0].version == version);
        assert_int_equal(r.results[0].clock, 1000); /* the first one's */
        assert_true(rig_holds(&r, "n", "5"));
        load_again();
    }
    once(3000, 2, incr(5));
    assert_slice(rig_value(&r, 0), "10");
}

/* Sent again while the first is in flight. */
FIXTURE_TEST(a_retry_in_the_same_step_gets_the_first_result)
{
    add(1000, 1, incr(1));
    add(1000, 1, incr(1));
    rig_close(&r, 1000);
    add(1000, 1, incr(1));
    rig_close(&r, 1001);
    rig_apply(&r);
    assert_slice(rig_value(&r, 0), "1");
    assert_true(rig_holds(&r, "n", "1"));
}

/* What was before belongs to the first result, also when it is long gone. */
FIXTURE_TEST(every_field_of_the_first_result_comes_back)
{
    struct operation set = rig_op(OP_SET, "k", "new",
                                  OPERATION_PREVIOUS | OPERATION_TTL);

    set.expire = 500;
    rig_do(&r, 900, rig_op(OP_SET, "k", "old", 0));
    once(1000, 1, set);
    assert_slice(rig_value(&r, 0), "old");
    assert_int_equal(r.results[0].expire_at, 1500);
    rig_do(&r, 1100, rig_op(OP_SET, "k", "newer", 0));
    once(1200, 1, set);
    assert_slice(rig_value(&r, 0), "old");
    assert_int_equal(r.results[0].expire_at, 1500);
    assert_true(rig_holds(&r, "k", "newer"));
}

/* A few bytes of log must not become gigabytes of replies. */
FIXTURE_TEST(repeated_results_are_bounded)
{
    static uint8_t large[10 << 20];
    struct operation set = rig_op(OP_SET, "k", "v", OPERATION_PREVIOUS);
    unsigned ok = 0;

    rig_do(&r, 900, (struct operation){.op = OP_SET, .key = slice_str("k"),
                                       .value = slice_of(large,
                                                         sizeof large)});
    assert_int_equal(once(1000, 1, set)->status, STATUS_OK);
    for (unsigned i = 0; i < 10; i++)
        add(1000, 1, set);
    rig_close(&r, 1000);
    rig_apply(&r);
    for (unsigned i = 0; i < 10; i++) {
        assert_true(r.results[i].status == STATUS_OK ||
                    r.results[i].status == STATUS_BUSY);
        ok += r.results[i].status == STATUS_OK;
    }
    assert_int_equal(ok, MACHINE_WRITE_MAX / sizeof large);
    assert_int_equal(once(1001, 1, set)->status, STATUS_OK);
    assert_int_equal(rig_value(&r, 0).size, sizeof large);
}

/* A condition that failed stays failed; the state may be another one now. */
FIXTURE_TEST(a_refusal_is_a_result_too)
{
    struct operation set = rig_op(OP_SET, "k", "v", OPERATION_IF_PRESENT);

    assert_int_equal(once(1000, 1, set)->status, STATUS_NOT_MET);
    rig_do(&r, 1100, rig_op(OP_SET, "k", "there", 0));
    assert_int_equal(once(1200, 1, set)->status, STATUS_NOT_MET);
    assert_int_equal(once(1300, 2, set)->status, STATUS_OK);
}

/* Is the answer to the void of `o`, under this sequence, the void's own? */
static bool void_wins(uint64_t sequence, const struct operation *o)
{
    struct buf room = {0};
    struct operation v = given_up_void_of(o, &room);
    const struct result *got;

    assert_int_equal(operation_check(&v, NULL), STATUS_OK);
    got = once(1000, sequence, v);
    buf_release(&room);
    return given_up_void_won(o, &(struct operation_reply){
                                    .status = got->status,
                                    .version = got->version,
                                    .clock = got->clock,
                                    .argument = got->argument});
}

/* Broken: a write that was executed would be executed again under another id,
 * or one that was not would be told that its condition did not hold. */
FIXTURE_TEST(a_void_tells_whether_its_write_was_executed)
{
    const struct slice n = slice_str("n"), none = slice_str("{n}none");
    struct buf t = {0};
    struct operation ops[] = {
        {.op = OP_SET, .key = n, .value = slice_str("1")},
        {.op = OP_SET, .key = n, .flags = OPERATION_IF_ABSENT},
        {.op = OP_SET, .key = none, .flags = OPERATION_IF_PRESENT},
        {.op = OP_DELETE, .key = none},
        {.op = OP_EXPIRE, .key = n, .expire = 5,
         .flags = OPERATION_TTL | OPERATION_EXPIRE_XX},
        {.op = OP_RENAME, .key = n, .value = n, .flags = OPERATION_IF_ABSENT},
        {.op = OP_TRANSACT, .key = none},
    };
    uint64_t sequence = 0;

    transaction_begin(&t, 0, 2, 0);
    operation_encode(&ops[3], &t);
    operation_encode(&ops[2], &t);
    ops[6].value = buf_slice(&t);
    for (unsigned i = 0; i < ARRAY_LEN(ops); i++) {
        enum status first = once(1000, ++sequence, ops[i])->status;
        assert_int_equal(first, !i       ? STATUS_OK
                                : i == 3 ? STATUS_NOT_FOUND
                                         : STATUS_NOT_MET);
        assert_false(void_wins(sequence, &ops[i]));
        assert_int_equal(r.results[0].status, first);
        assert_true(void_wins(++sequence, &ops[i]));
        assert_int_equal(once(1000, sequence, ops[i])->status, STATUS_NOT_MET);
        assert_true(void_wins(sequence, &ops[i]));
        assert_true(rig_holds(&r, "n", "1"));
    }
    buf_release(&t);
}

/* What may be tried again was not executed: it must not stick. */
FIXTURE_TEST(a_moved_slot_is_no_result)
{
    memset(r.m.slots, 0, sizeof r.m.slots);
    assert_int_equal(once(1000, 1, incr(1))->status, STATUS_MOVED);
    memset(r.m.slots, 0xff, sizeof r.m.slots);
    assert_int_equal(once(1001, 1, incr(1))->status, STATUS_OK);
    assert_slice(rig_value(&r, 0), "1");
}

/* Another group's clock would make "too late" of what may yet be executed, and
 * its first results are of other requests. */
FIXTURE_TEST(whose_the_slot_is_comes_before_the_session)
{
    assert_int_equal(once(1000, 1, incr(1))->status, STATUS_OK);
    memset(r.m.slots, 0, sizeof r.m.slots);
    assert_int_equal(once(1001, 1, incr(1))->status, STATUS_MOVED);
    add(1001, 2, incr(1));
    rig_close(&r, 1002 + SOON);
    rig_apply(&r);
    assert_int_equal(r.results[0].status, STATUS_MOVED);
}

FIXTURE_TEST(too_late_or_too_early_changes_nothing)
{
    add(1000, 1, incr(1)); /* its time is over when it is applied */
    rig_close(&r, 1001 + SOON);
    rig_apply(&r);
    assert_int_equal(r.results[0].status, STATUS_EXPIRED);
    add(2000000, 2, incr(1));
    rig_close(&r, 1000000);
    rig_apply(&r);
    assert_int_equal(r.results[0].status, STATUS_INVALID);
    assert_false(rig_holds(&r, "n", "1"));
}
