/* test_parts.c - how a group collects the parts of large values. */
#include "tests/unit/node/core/core_test.h"

#include "node/machine/state/parts.h"
#include "proto/value_limit.h"
#include "tests/sim/cluster/mem_store.h"

static struct parts p;
static struct write_set set;
static const char text[] = "a value that is long enough for some parts";
static const struct slice whole = {(const uint8_t *)text, sizeof text - 1};

static int end(void **state)
{
    (void)state;
    parts_clear(&p);
    write_set_release(&set);
    return 0;
}

/* Adds bytes [from, to) of the value. Returns how many bytes the group then
 * has. */
static uint32_t add(uint64_t id, size_t from, size_t to, uint64_t index)
{
    struct part x = {id, (uint32_t)whole.size, (uint32_t)from,
                     slice_of(whole.data + from, to - from)};
    uint32_t have;

    assert_int_equal(parts_add(&p, &x, index, 1000, &set, &have), STATUS_OK);
    return have;
}

static bool joins(uint64_t id, uint64_t index, struct operation meant,
                  const char *key)
{
    struct operation join = {.op = OP_JOIN, .argument = id,
                             .key = slice_str(key)};
    struct operation o;
    struct buf value = {0};
    bool good;

    operation_encode(&meant, &value);
    join.value = buf_slice(&value);
    good = parts_command(&p, &join, index, &o);
    if (good) {
        assert_int_equal(o.op, meant.op);
        assert_slice(o.key, "key");
        assert_slice(o.value, text);
    }
    buf_release(&value);
    return good;
}

static const struct operation command = {
    .op = OP_SET, .key = {(const uint8_t *)"key", 3}};

static bool is_whole(uint64_t id, uint64_t index)
{
    return joins(id, index, command, "key");
}

#define FIXTURE_TEST(f) TEST_WITH(f, NULL, end)

/* Duplicated, reordered or lost parts must never produce a different
 * command. */
FIXTURE_TEST(parts_may_come_twice_but_not_in_another_order)
{
    assert_int_equal(add(7, 10, 20, 1), 0); /* the first part is missing */
    assert_int_equal(p.n, 0);
    assert_int_equal(add(7, 0, 10, 2), 10);
    assert_int_equal(add(7, 20, 30, 3), 10); /* a part was lost */
    assert_int_equal(add(7, 0, 10, 4), 10);  /* duplicate */
    assert_int_equal(add(7, 10, 15, 5), 10); /* wrong length */
    assert_int_equal(add(7, 10, 20, 6), 20);
    assert_int_equal(add(7, 20, 30, 7), 30);
    assert_int_equal(add(7, 30, 40, 8), 40);
    assert_false(is_whole(7, 9));
    assert_int_equal(add(7, 40, whole.size, 9), whole.size);
    /* The value is usable only after the entry with its last part, since an
     * entry's keys are prefetched before any of it is applied. */
    assert_false(is_whole(7, 9));
    assert_true(is_whole(7, 10));
    assert_false(is_whole(8, 10));
}

FIXTURE_TEST(a_part_says_how_long_the_command_is)
{
    uint8_t value[PART_HEADER_BYTES + 4] = {0};
    struct operation o = {.op = OP_PART, .argument = 9,
                          .value = slice_of(value, sizeof value)};
    struct part x;

    part_header(value, 10, 6);
    assert_true(part_decode(&o, &x));
    assert_int_equal(x.id, 9);
    assert_int_equal(x.total, 10);
    assert_int_equal(x.at, 6);
    assert_int_equal(x.bytes.size, 4);
    part_header(value, 10, 7); /* past the end */
    assert_false(part_decode(&o, &x));
    part_header(value, 10, UINT32_MAX);
    assert_false(part_decode(&o, &x));
    part_header(value, OPERATION_PAGE_BYTES_MAX + LARGE_VALUE_ROOM + 1, 0);
    assert_false(part_decode(&o, &x));
    part_header(value, 10, 6);
    for (size_t n = 0; n <= PART_HEADER_BYTES; n++) {
        o.value = exact_copy(slice_of(value, sizeof value), n);
        assert_false(part_decode(&o, &x));
        exact_free(o.value);
    }
}

/* The command that is assembled from parts must be a client's write, to the key
 * that it was routed by. */
FIXTURE_TEST(only_what_a_client_may_ask_is_executed)
{
    struct part ids = {8, LEAVE_ID_BYTES, 0,
                       slice_of(whole.data, LEAVE_ID_BYTES)};
    struct operation other = command;
    uint32_t have;

    add(7, 0, whole.size, 1);
    assert_true(joins(7, 2, command, "key"));
    assert_false(joins(7, 2, command, "other"));
    other.op = OP_SWEEP;
    assert_false(joins(7, 2, other, "key"));
    other.op = OP_GET;
    assert_false(joins(7, 2, other, "key"));
    other.op = OP_SET;
    other.value = slice_str("two values");
    assert_false(joins(7, 2, other, "key"));
    /* Clients may send OP_LEAVE to end sessions, but it is never large enough
     * to be split. */
    assert_int_equal(parts_add(&p, &ids, 1, 1000, &set, &have), STATUS_OK);
    other = (struct operation){.op = OP_LEAVE, .key = command.key};
    assert_false(joins(8, 2, other, "key"));
}

FIXTURE_TEST(idle_values_are_dropped)
{
    add(7, 0, 10, 1);
    parts_drop_idle(&p, 1000 + PARTS_IDLE_MS, &set);
    assert_int_equal(p.n, 1);
    parts_drop_idle(&p, 1001 + PARTS_IDLE_MS, &set);
    assert_int_equal(p.n, 0);
    assert_int_equal(p.bytes, 0);
    assert_int_equal(add(7, 10, 20, 2), 0); /* the sender must start over */
}

/* The memory for partly received values is bounded, however many are left
 * incomplete. */
FIXTURE_TEST(memory_is_bounded)
{
    struct part x = {.total = VALUE_BYTES_MAX - 100,
                     .bytes = slice_of("x", 1)};
    struct part small = {.id = 99, .total = 2, .bytes = slice_of("x", 1)};
    uint32_t have;

    for (; p.bytes + x.total <= PARTS_BYTES_MAX; x.id++)
        assert_int_equal(parts_add(&p, &x, 1, 1, &set, &have), STATUS_OK);
    assert_int_equal(parts_add(&p, &x, 1, 1, &set, &have), STATUS_BUSY);
    for (; p.n < PARTS_VALUES_MAX; small.id++)
        assert_int_equal(parts_add(&p, &small, 1, 1, &set, &have),
                         STATUS_OK);
    assert_int_equal(parts_add(&p, &small, 1, 1, &set, &have), STATUS_BUSY);
    gathered_free(parts_take(&p, 0, &set));
    assert_int_equal(parts_add(&p, &x, 1, 1, &set, &have), STATUS_OK);
}

/* After a restart or snapshot, a replica must hold the same parts of large
 * values as the others. Otherwise they diverge when the value is written. */
FIXTURE_TEST(received_parts_are_stored)
{
    struct mem_table store = {0};
    struct write_set kept = {0};
    struct write_record r;
    size_t at = 0;

    add(7, 0, 10, 1);
    add(1, 0, 20, 2);
    add(7, 10, 20, 3);
    add(1, 20, 40, 4);
    add(1, 40, whole.size, 5);
    mem_table_apply(&store, &set);
    mem_table_kept(&store, &kept);
    parts_clear(&p);
    while (write_set_next(&kept, &at, &r))
        assert_int_equal(parts_load(&p, r.key, r.value), STATUS_OK);
    assert_int_equal(p.n, 2);
    assert_true(is_whole(1, 6));
    assert_int_equal(add(7, 20, 30, 7), 30);
    /* Taking the values deletes all their records. */
    write_set_clear(&set);
    gathered_free(parts_take(&p, 1, &set));
    gathered_free(parts_take(&p, 7, &set));
    mem_table_apply(&store, &set);
    assert_int_equal(store.n, 0);
    mem_table_release(&store);
    write_set_release(&kept);
}

FIXTURE_TEST(damaged_records_are_refused)
{
    struct write_record head, r;
    uint8_t key[13], value[20];
    size_t at = 0;

    add(7, 0, 10, 1);
    parts_clear(&p);
    assert_true(write_set_next(&set, &at, &head));
    assert_true(write_set_next(&set, &at, &r));
    assert_int_equal(head.value.size, sizeof value);
    assert_int_equal(r.key.size, sizeof key);
    memcpy(key, r.key.data, sizeof key);
    memcpy(value, head.value.data, sizeof value);
    assert_int_equal(parts_load(&p, r.key, r.value), STATUS_CORRUPT);
    for (size_t n = 0; n < sizeof value; n++) {
        struct slice cut = exact_copy(head.value, n);
        assert_int_equal(parts_load(&p, head.key, cut), STATUS_CORRUPT);
        exact_free(cut);
    }
    for (size_t n = 0; n < sizeof key; n++)
        if (n != head.key.size)
            assert_int_equal(parts_load(&p, slice_of(key, n), head.value),
                             STATUS_CORRUPT);
    value[0] = 2;
    assert_int_equal(parts_load(&p, head.key, slice_of(value, 20)),
                     STATUS_WRONG_VERSION);
    value[0] = 1;
    value[8] = 0; /* a part size of 0 */
    assert_int_equal(parts_load(&p, head.key, slice_of(value, 20)),
                     STATUS_CORRUPT);
    assert_int_equal(p.n, 0);
    assert_int_equal(parts_load(&p, head.key, head.value), STATUS_OK);
    assert_int_equal(parts_load(&p, head.key, head.value), STATUS_CORRUPT);
    key[12] = 1; /* the first part is missing */
    assert_int_equal(parts_load(&p, slice_of(key, 13), r.value),
                     STATUS_CORRUPT);
    assert_int_equal(parts_load(&p, r.key, slice_of(text, 11)),
                     STATUS_CORRUPT);
    assert_int_equal(parts_load(&p, r.key, r.value), STATUS_OK);
}

/* Broken: a value of a raised limit never finds room, or blocks others. */
FIXTURE_TEST(one_value_of_a_raised_limit_has_extra_room)
{
    struct gathered large = {.total = LARGE_VALUE_BYTES_MAX};
    const struct parts one = {.head = &large, .n = 1, .bytes = large.total};

    assert_true(parts_have_room(&p, LARGE_VALUE_BYTES_MAX));
    assert_true(parts_have_room(&one, PARTS_BYTES_MAX));
    assert_false(parts_have_room(&one, PARTS_BYTES_MAX + 1));
}
