/* test_machine_sweep_fields.c - expiring hash fields in the state machine:
 * their deadline index entries, their removal, and native operations. */
#include "tests/unit/node/machine/calling.h"
#include "tests/unit/node/machine/two_groups.h"

#include "node/machine/state/eviction.h"
#include "node/machine/state/expiry.h"

static void at(struct rig *r, uint64_t clock)
{
    rig_close(r, clock);
    rig_apply(r);
}

/* Removes up to 100 expired fields of `key`, and sweeps its index entry for the
 * deadline `line`, as the leader does. Also asserts that clients may not send
 * this command. */
static void sweep(struct rig *r, const char *key, uint64_t line, uint64_t clock)
{
    const struct slice words[] = {slice_str(""), slice_str(key),
                                  slice_str("100")};
    struct buf value = {0};
    struct operation o;

    call_encode(&(struct call_words){call_kind(CALL_HSWEEP), words, 3}, 0,
                &value, &o);
    assert_int_equal(operation_check(&o, NULL), STATUS_INVALID);
    rig_add(r, &o);
    sweep_begin(&value);
    sweep_add(&value, &(struct sweep_line){
                          {line, LAYOUT_FIELDS, 0, slice_str(key)}, line});
    rig_add(r, &(struct operation){.op = OP_SWEEP, .value = buf_slice(&value)});
    at(r, clock);
    buf_release(&value);
}

RIG_TEST(the_line_follows_the_earliest_field)
{
    struct rig *r = *state;

    rig_says(r, "HSETEX h PXAT 3000 FIELDS 1 b 1");
    rig_says(r, "HSETEX h PXAT 2000 FIELDS 1 a 1");
    assert_int_equal(rig_next_due(r), 2000);
    sweep(r, "h", 2000, 1999);
    assert_int_equal(rig_next_due(r), 2000);
    sweep(r, "h", 2000, 2000);
    assert_string_equal(rig_key_events(r), "P:h:hexpired:1 ");
    assert_int_equal(rig_next_due(r), 3000);
    sweep(r, "h", 3000, 3000);
    assert_string_equal(rig_key_events(r), "X:h:hexpired+del:0 ");
    assert_int_equal(rig_rows(r, LAYOUT_DATA), 0);
    assert_int_equal(rig_rows(r, LAYOUT_DEADLINE), 0);
}

/* Would break: a hash has more expired fields than one command removes, and the
 * rest stay forever. */
RIG_TEST(many_fields_go_in_several_steps)
{
    struct rig *r = *state;

    rig_many(r, "HSETEX h PXAT 2000 FIELDS 250", 500, 4);
    rig_says(r, "HSET h stays 1");
    sweep(r, "h", 2000, 2000);
    assert_string_equal(rig_said(r, 0), "150");
    assert_int_equal(rig_next_due(r), 2000);
    sweep(r, "h", 2000, 2000);
    sweep(r, "h", 2000, 2000);
    assert_string_equal(rig_said(r, 0), "0");
    assert_int_equal(rig_rows(r, LAYOUT_DEADLINE), 0);
    assert_string_equal(rig_says(r, "MEMORY USAGE h"), "11");
}

RIG_TEST(operations_move_the_line_with_the_key)
{
    struct rig *r = *state;

    rig_says(r, "HSETEX a PXAT 2000 FIELDS 1 f 1");
    rig_do(r, 1000, rig_op(OP_RENAME, "a", "b", 0));
    rig_do(r, 1000, rig_op(OP_COPY, "b", "c", 0));
    rig_says(r, "RENAME c d");
    assert_int_equal(rig_rows(r, LAYOUT_DEADLINE), 2);
    rig_do(r, 1000, rig_op(OP_DELETE, "b", "", 0));
    rig_do(r, 1000, rig_op(OP_SET, "d", "blind", 0));
    assert_int_equal(rig_rows(r, LAYOUT_DEADLINE), 1);
    sweep(r, "d", 2000, 1000); /* the index entry is stale */
    assert_int_equal(rig_rows(r, LAYOUT_DEADLINE), 0);
    assert_true(rig_holds(r, "d", "blind"));
    rig_says(r, "HSETEX e PXAT 2000 FIELDS 1 f 1");
    rig_do(r, 1000, rig_op(OP_SET, "e", "seen", OPERATION_KEEP_TTL));
    assert_int_equal(rig_rows(r, LAYOUT_DEADLINE), 0);
}

RIG_TEST(operations_find_no_key_after_its_last_field)
{
    struct rig *r = *state;
    struct operation expire = rig_op(OP_EXPIRE, "h", "", OPERATION_DEADLINE);

    rig_says(r, "HSETEX h PXAT 2000 FIELDS 1 f 1");
    expire.expire = 9000;
    rig_do(r, 1999, expire);
    assert_string_equal(rig_says(r, "PEXPIRETIME h"), "9000");
    rig_do(r, 2000, expire);
    assert_int_equal(r->results[0].status, STATUS_NOT_FOUND);
    assert_int_equal(rig_rows(r, LAYOUT_DEADLINE), 0);
}

/* Would break: a SET overwrites a hash whose field has just expired, and the
 * key events depend on whether a replica applies the two entries together. */
RIG_TEST(a_plain_set_meets_a_deadline_of_its_own_step)
{
    struct rig *r = *state;
    const struct operation set = rig_op(OP_SET, "h", "v", 0);

    rig_call(r, "HSETEX h PX 1 FIELDS 1 f 1");
    rig_close(r, 1000);
    rig_add(r, &set);
    at(r, 1001);
    assert_string_equal(rig_key_events(r),
                        "P:h:hset+hexpire:1 X:h:hexpired+del:0 P:h:set:0 ");
}

static void assert_usage(struct rig *r, unsigned keys, unsigned bytes)
{
    assert_int_equal(keyspaces_counted(&r->m.keyspaces, 0)->keys, keys);
    assert_int_equal(keyspaces_counted(&r->m.keyspaces, 0)->bytes, bytes);
    assert_int_equal(rig_rows(r, LAYOUT_EVICTION), keys);
}

RIG_TEST(usage_and_the_eviction_index_follow_the_fields)
{
    struct rig *r = *state;
    const struct keyspace_limits limits = {.changed = 1, .bytes_max = 100000,
                                           .evict = EVICT_OLDEST};
    const struct eviction_query all = {.action = EVICTION_REMOVE, .epoch = 1};
    struct table_walk walk = {.t = &r->store};
    struct copy_source in;
    struct buf value = {0}, next = {0};

    keyspace_limits_encode(&limits, &value);
    rig_do(r, 1000,
           (struct operation){.op = OP_KEYSPACE, .value = buf_slice(&value)});
    rig_says(r, "HSETEX a PXAT 2000 FIELDS 1 f 1");
    rig_says(r, "HSETEX b PXAT 2000 FIELDS 1 f 1");
    rig_says(r, "HSETEX c PXAT 2000 FIELDS 1 f 1");
    rig_says(r, "HSETEX c PXAT 9000 FIELDS 1 g 1");
    assert_usage(r, 3, 59);
    sweep(r, "a", 2000, 2000);
    rig_do(r, 2000, rig_op(OP_DELETE, "b", "", 0));
    sweep(r, "c", 2000, 2000);
    assert_usage(r, 1, 15);

    buf_clear(&value);
    in = table_source(&walk);
    assert_int_equal(eviction_scan(&in, &all, &value, &next), STATUS_OK);
    rig_do(r, 2000,
           (struct operation){.op = OP_EVICT, .value = buf_slice(&value)});
    assert_usage(r, 0, 0);
    assert_int_equal(rig_rows(r, LAYOUT_DEADLINE), 0);
    buf_release(&value);
    buf_release(&next);
}
