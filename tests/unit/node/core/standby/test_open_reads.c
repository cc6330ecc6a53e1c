/* test_open_reads.c - pages and their readers, in a simulated cluster whose
 * group of key Y is a standby's. */
#include "tests/unit/node/core/txn/crossing.h"

#include "node/core/request/propose.h"
#include "proto/backup/copy_item.h"
#include "proto/backup/restore.h"
#include "proto/call/eval.h"
#include "proto/op/await.h"
#include "proto/op/keyspace.h"
#include "proto/op/scan.h"
#include "proto/standby/replay.h"

static struct replay_position position;
static char other[2]; /* in Y's group */

static void propose_mode(const char *key, enum gate_mode mode, uint64_t epoch)
{
    uint8_t value[GATE_COMMAND_BYTES];
    const struct operation o =
        gate_operation(value, (struct gate_command){mode, epoch});
    struct effects fx = {0};

    assert_true(propose_own(leader_of(key)->loops[0].shard, replica_of(key), &o,
                            RECEIVER_NONE, &fx));
    ask(leader_of(key), 9, on_key(OP_GET, key), 0); /* wakes the loop */
}

static void become_standby(void)
{
    propose_mode(Y, GATE_STANDBY, 1);
    trial_run(&sim, 1500);
    position = (struct replay_position){0};
    for (other[0] = 'a'; group_of(other) != group_of(Y) || other[0] == Y[0];)
        other[0]++;
}

static int teardown(void **state UNUSED)
{
    trial_release(&sim);
    asking_end();
    buf_release(&room);
    return 0;
}

/* Sends a page that stores `v` under the key Y. */
static struct told *send_page(uint32_t keyspace, struct layout_value v,
                              bool open)
{
    const uint16_t slot = slot_of(slice_str(Y));
    struct replay_span span = {1, position, position,
                               open ? slot : REPLAY_NO_SLOT};
    struct operation o = on_key(OP_RESTORE, "-");
    struct buf key = {0}, record = {0};

    span.to.item = ++position.item;
    buf_clear(&room);
    restore_request_encode(
        &(struct restore_request){RESTORE_CHANGES, group_of(Y)}, &room);
    replay_span_encode(&span, &key);
    copy_item_append(&(struct copy_item){COPY_HERE, 0, buf_slice(&key)}, &room);
    buf_clear(&key);
    layout_data_key_append(&key, keyspace, slice_str(Y));
    v.version += position.item;
    layout_value_header(buf_grow(&record, LAYOUT_VALUE_HEADER_BYTES), &v);
    buf_append(&record, v.bytes.data, v.bytes.size);
    copy_item_append(&(struct copy_item){COPY_RECORD, slot, buf_slice(&key),
                                         buf_slice(&record)}, &room);
    o.value = buf_slice(&room);
    buf_release(&key);
    buf_release(&record);
    return ask(leader_of(Y), 0, o, 0);
}

static struct layout_value string(const char *text)
{
    return (struct layout_value){.bytes = slice_str(text)};
}

enum reader_kind { GET, STALE, LOOK, EXEC, ROUND, SCRIPT, SCAN, READER_KINDS };

/* Starts a read of Y. Its reply has Y's value, except for a scan. */
static struct told *start_read(enum reader_kind kind)
{
    const struct slice script[] = {slice_str("r"), slice_str("1"),
                                   slice_str(Y)};
    struct operation o = on_key(OP_GET, Y);
    struct sim_node *n = leader_of(Y);
    char line[16];

    buf_clear(&room);
    snprintf(line, sizeof line, "mget %s %s", other, Y);
    if (kind == STALE) {
        o.flags = OPERATION_STALE;
        n = trial_other(&sim, n);
    } else if (kind == LOOK) {
        o = typed_call(line, &room);
    } else if (kind == EXEC || kind == ROUND) {
        o = multi("%s", line);
        o.key = slice_str(other);
        o.flags = kind == ROUND ? OPERATION_ANY_GROUP : 0;
    } else if (kind == SCRIPT) {
        assert_null(eval_encode(script, 3, false, &room, &o));
    } else if (kind == SCAN) {
        scan_encode(&(struct scan){.group = group_of(Y)}, &room);
        o = (struct operation){.op = OP_SCAN, .value = buf_slice(&room)};
    }
    return ask(n, 1 + kind, o, 0);
}

#define FIXTURE_TEST(f) TEST_WITH(f, crossing_start, teardown)

FIXTURE_TEST(every_read_waits_for_its_open_slot)
{
    become_standby();
    for (unsigned kind = 0; kind < READER_KINDS; kind++) {
        struct told *x;
        assert_string_equal(text_of(send_page(0, string("66"), true)), "");
        trial_run(&sim, 300);
        assert_string_equal(done(Y, on_key(OP_GET, other))->text, "!NOT_FOUND");
        x = start_read(kind);
        trial_run(&sim, 50);
        assert_string_equal(text_of(send_page(0, string("66"), true)), "");
        assert_false(x->answered);
        send_page(0, string("77"), false);
        text_of(x);
        assert_int_equal(x->r.status, STATUS_OK);
        assert_true(kind == SCAN || strstr(x->text, "77"));
    }
}

/* A slot may open while a read is on its way to the store. */
FIXTURE_TEST(no_read_races_with_a_page)
{
    unsigned served = 0;

    become_standby();
    sim.c.store_max = 20;
    for (unsigned i = 0; i < 12; i++)
        for (unsigned kind = 0; kind < SCAN; kind++) {
            struct told *page = send_page(0, string("66"), true), *x;
            trial_run(&sim, UINT64_C(3) * i);
            x = start_read(kind);
            text_of(page);
            text_of(send_page(0, string("77"), false));
            assert_null(strstr(text_of(x), "66"));
            served += x->r.status == STATUS_OK;
        }
    assert_true(served > 50);
}

/* Would break: a LOCK from the group's own loop yields to the waiting read, and
 * is not proposed until the group has other work. */
FIXTURE_TEST(a_lock_that_yields_is_resumed_at_once)
{
    struct told *x;

    Y[0] = X[0];
    become_standby();
    text_of(send_page(0, string("66"), true));
    start_read(GET);
    trial_run(&sim, 300);
    x = ask(leader_of(X), 2, multi("exists %s %s", other, Z), 0);
    trial_run(&sim, 100);
    assert_string_equal(x->text, "[0]");
}

/* The round has read Y, and waits for Z until after the promotion. */
FIXTURE_TEST(a_round_that_lost_its_locks_never_writes)
{
    struct told *x;

    propose_mode(X, GATE_STANDBY, 1);
    become_standby();
    replica_of(Z)->machine.open_slot.now = slot_of(slice_str(Z)) + 1;
    x = ask(leader_of(X), 1, multi("incr %s; incr %s", Y, Z), 1);
    trial_run(&sim, 50);
    assert_false(is_released(&sim, replica_of(Y)));
    text_of(send_page(0, string("77"), false));
    assert_true(is_released(&sim, replica_of(Y)));
    assert_false(x->answered);
    propose_mode(X, GATE_OPEN, 2);
    propose_mode(Y, GATE_OPEN, 2);
    trial_run(&sim, 50);
    replica_of(Z)->machine.open_slot.now = 0;
    propose_mode(Z, GATE_OPEN, 2);
    text_of(x);
    x = ask(leader_of(X), 2, multi("incr %s; incr %s", Y, Z), 1);
    assert_string_equal(text_of(x), "[78 1]");
    assert_string_equal(done(Y, on_key(OP_GET, Y))->text, "78");
}

static struct told *await_streams(uint64_t after)
{
    const struct await a = {.kind = AWAIT_CHANGE, .id = 1, .key = slice_str(Y),
                            .type = LAYOUT_TYPE_STREAM, .after = after};
    uint8_t value[AWAIT_BYTES];
    struct operation o = await_encode(&a, value);

    buf_clear(&room);
    buf_append(&room, value, sizeof value);
    await_append_key(&room, slice_str(other));
    o.value = buf_slice(&room);
    return ask(leader_of(Y), 1, o, 0);
}

/* The primary's versions are below those of this group. */
FIXTURE_TEST(an_import_wakes_a_reader_of_several_streams)
{
    const struct layout_value stream = {.type = LAYOUT_TYPE_STREAM,
                                        .bytes = slice_of("\0\0\0", 4)};
    uint64_t after = 0;

    become_standby();
    for (unsigned i = 0; i < 3; i++) {
        struct told *x = await_streams(after);
        trial_run(&sim, 100);
        assert_false(x->answered);
        text_of(send_page(0, stream, false));
        assert_string_equal(text_of(x), "");
        after = x->r.version;
    }
}

FIXTURE_TEST(a_page_is_counted_in_a_new_keyspace)
{
    const struct keyspace_change c = {.action = KEYSPACE_CREATE, .keys_max = 9,
                                      .set = KEYSPACE_SET_KEYS};
    struct operation o = on_key(OP_KEYSPACE, "counted");
    uint32_t id;

    keyspace_change_encode(&c, &room);
    o.value = buf_slice(&room);
    id = (uint32_t)done(Y, o)->r.argument;
    become_standby();
    assert_string_equal(text_of(send_page(id, string("v"), false)), "");
    assert_int_equal(
        keyspaces_counted(&replica_of(Y)->machine.keyspaces, id)->keys, 1);
    assert_string_equal(text_of(send_page(id + 1, string("v"), false)),
                        "!UNAVAILABLE");
}

FIXTURE_TEST(a_bad_page_never_enters_the_log)
{
    const struct layout_value huge = {.version = INT64_MAX};
    uint64_t applied = replica_of(Y)->applied;

    assert_string_equal(text_of(send_page(0, string("v"), false)), "!NOT_MET");
    assert_int_equal(replica_of(Y)->applied, applied);
    become_standby();
    applied = replica_of(Y)->applied;
    assert_string_equal(text_of(send_page(0, huge, false)), "!CORRUPT");
    assert_int_equal(replica_of(Y)->applied, applied);
}
