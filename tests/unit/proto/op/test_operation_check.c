/* test_operation_check.c - what clients may ask for, and what they are told. */
#include "tests/unit/test.h"

#include "proto/call/calls.h"
#include "proto/op/operation.h"
#include "proto/op/operation_limit.h"

static enum status check(struct operation o)
{
    const char *why = "unset";
    enum status st;

    if (!o.key.data)
        o.key = slice_str("k");
    st = operation_check(&o, &why);
    if (st == STATUS_OK)
        assert_null(why);
    if (st == STATUS_INVALID)
        assert_non_null(why); /* a person can do something about it */
    return st;
}

static enum status flags(enum op op, uint32_t f)
{
    return check((struct operation){.op = op, .flags = f, .expire = 5,
                                    .if_version = 1, .fence = 1});
}

static uint64_t bits(double d)
{
    uint64_t v;

    memcpy(&v, &d, sizeof v);
    return v;
}

/* Broken: an honest client would be refused. */
TEST(what_is_described_is_accepted)
{
    assert_int_equal(flags(OP_GET, OPERATION_META | OPERATION_STALE),
                     STATUS_OK);
    assert_int_equal(flags(OP_SET, OPERATION_IF_ABSENT | OPERATION_TTL),
                     STATUS_OK);
    assert_int_equal(flags(OP_SET, OPERATION_IF_PRESENT | OPERATION_KEEP_TTL |
                                       OPERATION_PREVIOUS),
                     STATUS_OK);
    assert_int_equal(flags(OP_SET, OPERATION_IF_VERSION | OPERATION_IF_VALUE |
                                       OPERATION_DEADLINE),
                     STATUS_OK);
    assert_int_equal(flags(OP_DELETE, OPERATION_IF_FENCE |
                                          OPERATION_PREVIOUS),
                     STATUS_OK);
    assert_int_equal(flags(OP_INCR, OPERATION_TTL), STATUS_OK);
    assert_int_equal(flags(OP_INCR, OPERATION_TTL | OPERATION_EXPIRE_NX),
                     STATUS_OK);
    assert_int_equal(flags(OP_APPEND, OPERATION_IF_PRESENT), STATUS_OK);
    assert_int_equal(flags(OP_EXPIRE, OPERATION_TTL | OPERATION_EXPIRE_XX |
                                          OPERATION_EXPIRE_GT),
                     STATUS_OK);
    assert_int_equal(flags(OP_EXPIRE, OPERATION_PERSIST | OPERATION_PREVIOUS),
                     STATUS_OK);
    assert_int_equal(check((struct operation){.op = OP_INCR_FLOAT,
                                              .argument = bits(-1.5)}),
                     STATUS_OK);
    assert_int_equal(check((struct operation){.op = OP_SET_RANGE,
                                              .argument = 100,
                                              .value = slice_str("x")}),
                     STATUS_OK);
}

/* Broken: what can never succeed would be executed in vain, or do harm. */
TEST(what_makes_no_sense_is_invalid)
{
    static const struct {
        enum op op;
        uint32_t flags;
    } bad[] = {
        {OP_SET, OPERATION_IF_ABSENT | OPERATION_IF_PRESENT},
        {OP_SET, OPERATION_IF_ABSENT | OPERATION_IF_VALUE},
        {OP_SET, OPERATION_IF_ABSENT | OPERATION_IF_VERSION},
        {OP_SET, OPERATION_TTL | OPERATION_DEADLINE},
        {OP_SET, OPERATION_TTL | OPERATION_KEEP_TTL},
        {OP_SET, OPERATION_PERSIST},
        {OP_SET, OPERATION_META},
        {OP_GET, OPERATION_IF_PRESENT},
        {OP_DELETE, OPERATION_TTL},
        {OP_INCR, OPERATION_PREVIOUS},
        {OP_INCR, OPERATION_EXPIRE_NX},
        {OP_INCR, OPERATION_TTL | OPERATION_EXPIRE_GT},
        {OP_SET, OPERATION_TTL | OPERATION_EXPIRE_NX},
        {OP_EXPIRE, 0},
        {OP_EXPIRE, OPERATION_TTL | OPERATION_PERSIST},
        {OP_EXPIRE, OPERATION_TTL | OPERATION_EXPIRE_NX | OPERATION_EXPIRE_XX},
        {OP_EXPIRE, OPERATION_TTL | OPERATION_EXPIRE_NX | OPERATION_EXPIRE_GT},
        {OP_EXPIRE, OPERATION_TTL | OPERATION_EXPIRE_GT | OPERATION_EXPIRE_LT},
        {OP_TRANSACT, OPERATION_IF_PRESENT},
    };

    for (unsigned i = 0; i < ARRAY_LEN(bad); i++)
        assert_int_equal(flags(bad[i].op, bad[i].flags), STATUS_INVALID);
    assert_int_equal(check((struct operation){
                         .op = OP_SET,
                         .flags = OPERATION_IF_PRESENT |
                                  OPERATION_IF_VERSION}),
                     STATUS_INVALID); /* version 0 is absent */
    assert_int_equal(check((struct operation){.op = OP_SET,
                                              .flags = OPERATION_IF_FENCE}),
                     STATUS_INVALID);
    assert_int_equal(check((struct operation){
                         .op = OP_SET, .flags = OPERATION_TTL,
                         .expire = OPERATION_EXPIRE_MAX + 1}),
                     STATUS_INVALID);
    assert_int_equal(check((struct operation){.op = OP_INCR_FLOAT,
                                              .argument = bits(1e308 * 10)}),
                     STATUS_INVALID);
    assert_int_equal(check((struct operation){.op = OP_DELETE,
                                              .argument = 1}),
                     STATUS_INVALID);
    assert_int_equal(check((struct operation){.op = OP_GET,
                                              .value = slice_str("v")}),
                     STATUS_INVALID);
}

/* Broken: a client could have the node do what only nodes may. */
TEST(internal_operations_are_refused)
{
    unsigned refused = 0;

    for (enum op op = 1; op <= OP_LAST; op++) {
        if (operation_is(op, KIND_CLIENT))
            continue;
        assert_int_equal(flags(op, 0), STATUS_BAD_MESSAGE);
        refused++;
    }
    assert_true(refused >= 8);
    assert_int_equal(flags(0, 0), STATUS_BAD_MESSAGE);
    assert_int_equal(flags(OP_LAST + 1, 0), STATUS_BAD_MESSAGE);
    assert_int_equal(flags(OP_KEYSPACE, 0), STATUS_BAD_MESSAGE);
}

/* Broken: a flag that nobody looks at is taken, and means something in a later
 * release. */
TEST(only_flags_of_the_row_are_taken)
{
    for (enum op op = 1; op <= OP_LAST; op++) {
        assert_non_null(operation_kind(op)->name); /* numbers have no gap */
        for (uint32_t f = 1; f < OPERATION_FLAGS_ALL; f <<= 1)
            if (operation_is(op, KIND_CLIENT) &&
                !(operation_kind(op)->flags & f))
                assert_int_equal(flags(op, f), STATUS_INVALID);
    }
}

/* Broken: a limit does not hold, or the user is told the wrong one. */
TEST(limits_give_their_own_status)
{
    static uint8_t large[LARGE_VALUE_BYTES_MAX + 1];
    struct operation o = {.op = OP_SET, .key = slice_of(large, 0)};

    assert_int_equal(check(o), STATUS_KEY_EMPTY);
    o.key = slice_of(large, KEY_BYTES_MAX);
    assert_int_equal(check(o), STATUS_OK);
    o.key.size++;
    assert_int_equal(check(o), STATUS_KEY_TOO_LARGE);
    o.key.size = 1;
    o.value = slice_of(large, LARGE_VALUE_BYTES_MAX);
    assert_int_equal(check(o), STATUS_OK);
    o.flags = OPERATION_IF_VALUE;
    o.if_value = slice_of(large, 1);
    assert_int_equal(check(o), STATUS_VALUE_TOO_LARGE);
    o.flags = 0;
    o.if_value.size = 0;
    o.value.size++;
    assert_int_equal(check(o), STATUS_VALUE_TOO_LARGE);
    o = (struct operation){.op = OP_SET_RANGE, .value = slice_of(large, 1),
                           .argument = LARGE_VALUE_BYTES_MAX - 1};
    assert_int_equal(check(o), STATUS_OK);
    o.argument++;
    assert_int_equal(check(o), STATUS_VALUE_TOO_LARGE);
    o.argument = UINT64_MAX;
    assert_int_equal(check(o), STATUS_VALUE_TOO_LARGE);
    o = (struct operation){.op = OP_SET_BIT,
                           .argument = (uint64_t)VALUE_BYTES_MAX * 16 - 1};
    assert_int_equal(check(o), STATUS_OK);
    o.argument++;
    assert_int_equal(check(o), STATUS_VALUE_TOO_LARGE);
    o = (struct operation){.op = OP_RENAME,
                           .value = slice_of(large, KEY_BYTES_MAX)};
    assert_int_equal(check(o), STATUS_OK);
    o.value.size++;
    assert_int_equal(check(o), STATUS_KEY_TOO_LARGE);
    o.value.size = 0;
    assert_int_equal(check(o), STATUS_KEY_EMPTY);
    o.value = slice_str("k");
    assert_int_equal(check(o), STATUS_OK);
    o.op = OP_COPY;
    assert_int_equal(check(o), STATUS_INVALID);
}

static enum status transaction(const struct compare *c,
                               const struct operation *o, unsigned spare)
{
    struct buf b = {0};
    enum status st;

    transaction_begin(&b, c ? 1 : 0, o ? 1 : 0, 0);
    if (c)
        transaction_compare_encode(&b, c);
    if (o)
        operation_encode(o, &b);
    for (unsigned i = 0; i < spare; i++)
        buf_u8(&b, 0);
    st = check((struct operation){.op = OP_TRANSACT, .value = buf_slice(&b)});
    buf_release(&b);
    return st;
}

/* Broken: what no door lets through alone would pass inside a transaction. */
TEST(a_transaction_is_checked_inside)
{
    static uint8_t large[TRANSACT_BYTES_MAX + 1];
    struct compare c = {COMPARE_VERSION, RELATION_EQUAL, slice_str("a"), 0,
                        slice_str("")};
    struct operation o = {.op = OP_SET, .key = slice_str("b")};

    assert_int_equal(transaction(&c, &o, 0), STATUS_OK);
    assert_int_equal(transaction(&c, NULL, 0), STATUS_OK);
    assert_int_equal(transaction(NULL, NULL, 0), STATUS_INVALID);
    assert_int_equal(transaction(&c, &o, 1), STATUS_BAD_MESSAGE);
    c.key.size = 0;
    assert_int_equal(transaction(&c, &o, 0), STATUS_KEY_EMPTY);
    c.key.size = 1;
    c.what = COMPARE_NUMBER;
    assert_int_equal(transaction(&c, &o, 0), STATUS_INVALID); /* no number */
    c.value = slice_str("2.5");
    assert_int_equal(transaction(&c, &o, 0), STATUS_OK);
    o.key.size = 0;
    assert_int_equal(transaction(&c, &o, 0), STATUS_KEY_EMPTY);
    o.key.size = 1;
    o.op = OP_TRANSACT;
    assert_int_equal(transaction(&c, &o, 0), STATUS_INVALID);
    o.op = OP_SWEEP;
    assert_int_equal(transaction(&c, &o, 0), STATUS_BAD_MESSAGE);
    o.op = OP_DELETE;
    o.flags = OPERATION_IF_FENCE;
    o.fence = 1;
    assert_int_equal(transaction(&c, &o, 0), STATUS_INVALID);
    o.op = OP_GET;
    o.flags = OPERATION_STALE;
    assert_int_equal(transaction(&c, &o, 0), STATUS_INVALID);
    assert_int_equal(check((struct operation){
                         .op = OP_TRANSACT,
                         .value = slice_of(large, sizeof large)}),
                     STATUS_TOO_LARGE);
    assert_int_equal(check((struct operation){.op = OP_TRANSACT}),
                     STATUS_BAD_MESSAGE);
}

/* Broken: a cluster accepts more than its limit, or cannot restore what an
 * earlier limit let in. */
TEST(a_request_must_fit_the_value_limit)
{
    const struct value_limit usual = {0}, raised = {1, 1}, lowered = {0, 1};
    struct operation o = {.op = OP_SET, .value.size = VALUE_BYTES_MAX};

    assert_true(operation_fits_limit(&o, usual));
    o.value.size++;
    assert_false(operation_fits_limit(&o, usual));
    assert_false(operation_fits_limit(&o, lowered));
    assert_true(operation_fits_limit(&o, raised));
    o.if_value.size = 1 << 20; /* too large for the JOIN */
    assert_false(operation_fits_limit(&o, raised));
    o = (struct operation){.op = OP_SET_RANGE, .value.size = 1,
                           .argument = 2 * (uint64_t)VALUE_BYTES_MAX - 1};
    assert_true(operation_fits_limit(&o, raised));
    o.argument++;
    assert_false(operation_fits_limit(&o, raised));
    o = (struct operation){.op = OP_CALL, .argument = CALL_HSET,
                           .value.size = 2 * (size_t)VALUE_BYTES_MAX + 100};
    assert_true(operation_fits_limit(&o, raised));
    assert_false(operation_fits_limit(&o, lowered));
    o.op = OP_RESTORE;
    assert_true(operation_fits_limit(&o, lowered));
    assert_false(operation_fits_limit(&o, usual));
}
