/* test_machine_part.c - a command whose value arrives in several log entries
 * (parts), followed by a JOIN that executes it, behaves like any other. */
#include "tests/unit/node/core/machine_rig.h"

enum { PART = 8 };

static struct rig r;

static struct buf rest; /* the last sent operation, without its value */

static void take_rest(const struct operation *o)
{
    struct operation without = *o;

    without.value = slice_of(NULL, 0);
    buf_clear(&rest);
    operation_encode(&without, &rest);
}

/* Sends the value of `o` in parts of `part_bytes`. */
static void send_in(uint64_t id, const struct operation *o, size_t part_bytes)
{
    struct slice all = o->value;
    struct buf value = {0};

    take_rest(o);
    for (size_t at = 0; at < all.size; at += part_bytes) {
        struct operation part = {.op = OP_PART, .argument = id,
                                 .key = o->key};
        size_t size = MIN_OF(part_bytes, all.size - at);
        buf_clear(&value);
        part_header(buf_grow(&value, PART_HEADER_BYTES), (uint32_t)all.size,
                    (uint32_t)at);
        buf_append(&value, all.data + at, size);
        part.value = buf_slice(&value);
        assert_int_equal(rig_do(&r, 1000, part)->status, STATUS_OK);
        assert_int_equal(r.results[0].argument, at + size);
    }
    buf_release(&value);
}

static void send_parts(uint64_t id, const struct operation *o)
{
    send_in(id, o, PART);
}

static struct operation join(uint64_t id, struct slice key)
{
    return (struct operation){.op = OP_JOIN, .argument = id, .key = key,
                              .value = buf_slice(&rest)};
}

static unsigned parts_stored(void)
{
    unsigned n = 0;

    for (unsigned i = 0; i < r.store.n; i++)
        n += mem_row_key(&r.store.v[i]).data[0] == LAYOUT_PART;
    return n;
}

/* A value that arrived in parts is stored without being copied, yet watches and
 * later commands in the same entry see it. */
TEST(a_plain_set_is_seen_at_once)
{
    struct operation o = rig_op(OP_SET, "k", "a value in some parts", 0);
    struct operation more = rig_op(OP_APPEND, "k", "!", 0);
    struct change last;

    rig_init(&r, 1);
    send_parts(7, &o);
    o = join(7, o.key);
    rig_add(&r, &o);
    rig_close(&r, 1000);
    rig_apply(&r);
    assert_int_equal(rig_changes(&r, &last), 1);
    assert_slice(last.value, "a value in some parts");
    assert_true(rig_holds(&r, "k", "a value in some parts"));
    o = rig_op(OP_SET, "k", "another one of this kind", 0);
    send_parts(8, &o);
    o = join(8, o.key);
    rig_add(&r, &o);
    rig_add(&r, &more);
    rig_close(&r, 1000);
    rig_apply(&r);
    assert_true(rig_holds(&r, "k", "another one of this kind!"));
    rig_release(&r);
}

/* A value that arrived in parts counts toward the size limit of an apply step
 * (entries applied together). Would break: the next entry joins that step and
 * sees whole records, while a replica that applies it separately sees them
 * truncated. */
TEST(a_joined_value_counts_for_the_step)
{
    struct operation o = rig_op(OP_SET, "k", "a value in some parts", 0);

    rig_init(&r, 1);
    send_parts(7, &o);
    rig_do(&r, 1000, join(7, o.key));
    r.step.bytes_max = r.step.set.records.size + r.step.out.size;
    assert_true(machine_step_full(&r.step));
    rig_release(&r);
}

/* Would break: a command after a large value in the same entry is refused here
 * but executed by an earlier release, so replicas diverge. */
TEST(a_join_leaves_room_for_other_commands)
{
    char long_text[2000];
    struct operation o, more = rig_op(OP_APPEND, "other", "!", 0);

    memset(long_text, 'x', sizeof long_text - 1);
    long_text[sizeof long_text - 1] = 0;
    o = rig_op(OP_SET, "k", long_text, 0);
    rig_init(&r, 1);
    send_in(7, &o, 1000);
    o = join(7, o.key);
    rig_add(&r, &o);
    rig_add(&r, &more);
    rig_close(&r, 1000);
    r.step.bytes_max = 500; /* the entry may use twice this */
    rig_apply(&r);
    assert_int_equal(r.results[0].status, STATUS_OK);
    assert_int_equal(r.results[1].status, STATUS_OK);
    rig_release(&r);
}

/* Would break: a SET that reads the old value copies the new one, and blocks
 * the event loop meanwhile. */
TEST(no_set_copies_its_value)
{
    struct operation o = rig_op(OP_SET, "k", "a value in some parts",
                                OPERATION_PREVIOUS | OPERATION_KEEP_TTL);
    const struct result *result;

    rig_init(&r, 1);
    rig_do(&r, 1000, rig_op(OP_SET, "k", "first", 0));
    send_parts(7, &o);
    assert_int_equal(r.step.set.far, o.value.size % PART);
    result = rig_do(&r, 1000, join(7, o.key));
    assert_int_equal(result->status, STATUS_OK);
    assert_slice(machine_bytes(&r.step, result->value), "first");
    assert_int_equal(r.step.set.far, LAYOUT_VALUE_HEADER_BYTES + o.value.size);
    assert_true(rig_holds(&r, "k", "a value in some parts"));
    rig_release(&r);
}

TEST(a_join_acts_like_the_unsplit_command)
{
    struct operation o = rig_op(OP_APPEND, "k", " and then some more", 0);
    struct change last;

    rig_init(&r, 1);
    rig_do(&r, 1000, rig_op(OP_SET, "k", "first", 0));
    send_parts(7, &o);
    assert_true(rig_holds(&r, "k", "first"));
    /* Watches see nothing until the parts of the value are joined. */
    assert_int_equal(rig_changes(&r, &last), 0);
    assert_true(parts_stored());
    assert_int_equal(rig_do(&r, 1000, join(7, o.key))->status, STATUS_OK);
    assert_int_equal(r.results[0].argument, 5 + o.value.size);
    assert_true(rig_holds(&r, "k", "first and then some more"));
    assert_int_equal(rig_changes(&r, &last), 1);
    assert_slice(last.key, "k");
    assert_int_equal(parts_stored(), 0);
    /* Joining again changes nothing, since the parts are gone. */
    assert_int_equal(rig_do(&r, 1000, join(7, o.key))->status, STATUS_BUSY);
    assert_true(rig_holds(&r, "k", "first and then some more"));
    rig_release(&r);
}

/* A large value can be joined only from parts in earlier entries. Would break:
 * a replica cannot prefetch the keys of a command that is still incomplete, so
 * replicas diverge. */
TEST(a_join_counts_what_came_in_entries_before)
{
    struct operation o = rig_op(OP_SET, "k", "v", 0);
    struct operation part = {.op = OP_PART, .argument = 7, .key = o.key};
    uint8_t value[PART_HEADER_BYTES + 1] = {[PART_HEADER_BYTES] = 'v'};

    rig_init(&r, 1);
    take_rest(&o);
    part_header(value, 1, 0);
    part.value = slice_of(value, sizeof value);
    o = join(7, o.key);
    rig_add(&r, &part);
    rig_add(&r, &o);
    rig_close(&r, 1000);
    assert_true(entry_joins(buf_slice(&r.entries[0])));
    rig_apply(&r);
    assert_int_equal(r.results[0].status, STATUS_OK);
    assert_int_equal(r.results[1].status, STATUS_BUSY);
    assert_false(rig_holds(&r, "k", "v"));
    assert_int_equal(parts_stored(), 0);
    rig_release(&r);
}

/* The parts of a large value survive a restart before the command that joins
 * them. */
TEST(a_restart_forgets_no_part)
{
    struct operation o = rig_op(OP_SET, "k", "long enough for parts", 0);
    struct write_set kept = {0};

    rig_init(&r, 1);
    send_parts(7, &o);
    mem_table_kept(&r.store, &kept);
    assert_int_equal(machine_load_kept(&r.m, &kept), STATUS_OK);
    write_set_release(&kept);
    assert_int_equal(rig_do(&r, 1000, join(7, o.key))->status, STATUS_OK);
    assert_true(rig_holds(&r, "k", "long enough for parts"));
    rig_release(&r);
}

TEST(abandoned_parts_expire)
{
    struct operation o = rig_op(OP_SET, "k", "long enough for parts", 0);

    rig_init(&r, 1);
    send_parts(7, &o);
    rig_do(&r, 1001 + PARTS_IDLE_MS, rig_op(OP_SET, "x", "y", 0));
    assert_int_equal(parts_stored(), 0);
    assert_int_equal(rig_do(&r, 20000, join(7, o.key))->status, STATUS_BUSY);
    rig_release(&r);
}

static int release_all(void **state UNUSED)
{
    buf_release(&rest);
    return 0;
}

TEST_GROUP(NULL, release_all)
