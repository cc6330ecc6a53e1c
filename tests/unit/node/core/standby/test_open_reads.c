/* test_open_reads.c - pages and their readers, in a simulated cluster whose
 * group of key Y is a standby's. */
#include "tests/unit/node/core/txn/crossing.h"

#include "node/core/request/propose.h"
#include "node/core/standby/replay_requests.h"
#include "proto/backup/copy_item.h"
#include "proto/backup/restore.h"
#include "proto/call/eval.h"
#include "proto/op/await.h"
#include "proto/op/keyspace.h"
#include "proto/op/scan.h"
#include "proto/op/snapshot.h"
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

/* Sends a page to the group of `name`. It stores `v` there, unless that is
 * NULL. */
static struct told *send_span(const char *name, struct replay_span span,
                              uint32_t keyspace, const struct layout_value *v)
{
    struct operation o = on_key(OP_RESTORE, "-");
    struct buf key = {0}, record = {0}, items = {0};

    if (v) {
        layout_data_key_append(&key, keyspace, slice_str(name));
        layout_value_header(buf_grow(&record, LAYOUT_VALUE_HEADER_BYTES), v);
        buf_append(&record, v->bytes.data, v->bytes.size);
        copy_item_append(&(struct copy_item){COPY_RECORD,
                                             slot_of(slice_str(name)),
                                             buf_slice(&key),
                                             buf_slice(&record)}, &items);
    }
    buf_clear(&room);
    replay_request_encode(group_of(name), 0, &span, buf_slice(&items), &room);
    o.value = buf_slice(&room);
    buf_release(&key);
    buf_release(&record);
    buf_release(&items);
    return ask(leader_of(name), 0, o, 0);
}

/* Sends a page that stores `v` under the key Y. */
static struct told *send_page(uint32_t keyspace, struct layout_value v,
                              bool open)
{
    struct replay_span span = {1, position, position,
                               open ? slot_of(slice_str(Y)) : REPLAY_NO_SLOT};

    span.to.item = ++position.item;
    v.version += position.item;
    return send_span(Y, span, keyspace, &v);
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

/* ---- runs, each of one file ---- */

/* Gives run number `n` to the group of `name`. It sets that key to `text`, or
 * changes nothing if that is NULL. */
static void hold(const char *name, uint64_t n, const char *text)
{
    const struct replay_span span = {1, {.sequence = n - 1}, {.sequence = n},
                                     REPLAY_NO_SLOT, REPLAY_HOLD};
    const struct layout_value v = {.version = n,
                                   .bytes = slice_str(text ? text : "")};

    assert_string_equal(text_of(send_span(name, span, 0, text ? &v : NULL)),
                        "");
}

static const char *show(const char *name, uint64_t n)
{
    const struct replay_span span = {1, {.sequence = n}, {.sequence = n},
                                     REPLAY_NO_SLOT, REPLAY_SHOW};

    return text_of(send_span(name, span, 0, NULL));
}

FIXTURE_TEST(only_a_stale_read_passes_a_run_that_is_not_shown)
{
    become_standby();
    for (unsigned kind = 0; kind < READER_KINDS; kind++) {
        struct told *x;
        hold(Y, kind + 1, "77");
        assert_string_equal(show(Y, kind), ""); /* a late copy */
        assert_string_equal(show(Y, kind + 2), "!NOT_MET");
        x = start_read(kind);
        trial_run(&sim, 150);
        assert_int_equal(x->answered, kind == STALE);
        assert_string_equal(show(Y, kind + 1), "");
        text_of(x);
        assert_int_equal(x->r.status, STATUS_OK);
    }
}

/* Would break: no read works while the agent is dead, or a later page stops
 * them again. */
FIXTURE_TEST(a_long_run_lets_only_reads_of_one_slot_pass)
{
    struct operation o = on_key(OP_GET, Y);
    struct told *x, *wide[5];

    become_standby();
    hold(Y, 1, "66");
    x = start_read(GET);
    trial_run(&sim, REPLAY_HOLD_MS - 200);
    assert_false(x->answered);
    trial_run(&sim, 400);
    assert_string_equal(x->text, "66");
    hold(Y, 2, "77");
    o.flags = OPERATION_ABSENCE;
    wide[0] = ask(leader_of(Y), 8, o, 0);
    wide[1] = start_read(LOOK);
    wide[2] = start_read(EXEC);
    wide[3] = start_read(ROUND);
    wide[4] = start_read(SCAN);
    assert_string_equal(text_of(start_read(GET)), "77");
    o = multi("get %s; strlen %s", Y, Y);
    o.key = slice_str(Y);
    o.flags = 0;
    assert_string_equal(text_of(ask(leader_of(Y), 1, o, 0)), "['77' 2]");
    trial_run(&sim, 50);
    for (unsigned i = 0; i < ARRAY_LEN(wide); i++)
        assert_false(wide[i]->answered);
    show(Y, 2);
    for (unsigned i = 0; i < ARRAY_LEN(wide); i++) {
        text_of(wide[i]);
        assert_int_equal(wide[i]->r.status, STATUS_OK);
    }
}

/* Would break: after a run has filled the disk, reads wait until somebody frees
 * space. */
FIXTURE_TEST(a_nearly_full_disk_lets_a_hold_end)
{
    const struct layout_value v = string("88");
    const struct replay_span next = {1, {.sequence = 1}, {.sequence = 2},
                                     REPLAY_NO_SLOT, REPLAY_HOLD};

    become_standby();
    hold(Y, 1, "77");
    for (unsigned i = 0; i < sim.c.o.nodes; i++)
        sim.c.nodes[i].nearly_full = true;
    trial_run(&sim, REPLAY_HOLD_MS + 200);
    assert_string_equal(text_of(start_read(GET)), "77");
    assert_string_equal(text_of(send_span(Y, next, 0, &v)), "!DISK_FULL");
    assert_string_equal(show(Y, 1), "");
    assert_non_null(strstr(text_of(start_read(LOOK)), "77"));
    assert_string_equal(text_of(send_span(Y, next, 0, NULL)), "!DISK_FULL");
}

/* An agent of the last release shows no run. */
FIXTURE_TEST(a_plain_page_or_a_promotion_ends_a_hold)
{
    become_standby();
    hold(Y, 1, "66");
    position.sequence = 1;
    text_of(send_page(0, string("77"), false));
    assert_int_equal(replica_of(Y)->machine.open_slot.now, 0);
    text_of(send_span(Y, (struct replay_span){1, position, {.sequence = 2},
                                              REPLAY_NO_SLOT, REPLAY_HOLD},
                      0, NULL));
    assert_int_equal(replica_of(Y)->machine.open_slot.now, OPEN_HELD);
    propose_mode(Y, GATE_OPEN, 2);
    trial_run(&sim, 100);
    assert_int_equal(replica_of(Y)->machine.open_slot.now, 0);
}

/* Starts a round that locks Y before run `n`, and Z after it. */
static struct told *read_around_run(uint64_t n, const char *y, const char *z)
{
    struct told *x;

    hold(Z, n, z);
    /* With a session, it takes locks. */
    x = ask(leader_of(X), 1, multi("get %s; get %s", Y, Z), n);
    trial_run(&sim, 50);
    assert_false(is_released(&sim, replica_of(Y)));
    hold(Y, n, y);
    show(Z, n);
    show(Y, n);
    return x;
}

FIXTURE_TEST(a_round_never_joins_records_of_two_cuts)
{
    propose_mode(Z, GATE_STANDBY, 1);
    become_standby();
    assert_string_equal(text_of(read_around_run(1, "66", "66")),
                        "['66' '66']");
    trial_run(&sim, 100);
    assert_string_equal(text_of(read_around_run(2, "77", "77")),
                        "['77' '77']");
    trial_run(&sim, 100);
    assert_string_equal(text_of(read_around_run(3, NULL, "88")),
                        "['77' '88']");
}

static struct told *send_step(struct snapshot_ref ref)
{
    struct operation o = on_key(OP_SCAN, "-");
    uint8_t bytes[SNAPSHOT_REF_BYTES];

    buf_clear(&room);
    scan_encode(&(struct scan){.group = UINT32_MAX}, &room);
    o.value = buf_slice(&room);
    ref.group = group_of(Y);
    snapshot_attach(&o, &ref, bytes);
    return ask(leader_of(Y), 1, o, 0);
}

FIXTURE_TEST(a_snapshot_waits_for_a_run_and_notices_the_next)
{
    static const enum snapshot_step steps[][2] = {
        {SNAPSHOT_READ, SNAPSHOT_CHECK},
        {SNAPSHOT_PIN, SNAPSHOT_CHECK},
        {SNAPSHOT_HOLD, SNAPSHOT_RELEASE}};

    become_standby();
    for (uint64_t i = 0, n = 1; i < ARRAY_LEN(steps); i++, n += 2) {
        struct snapshot_ref ref = {steps[i][0], .id = 1 + i};
        struct told *x;

        hold(Y, n, "66");
        x = send_step(ref);
        trial_run(&sim, 100);
        assert_false(x->answered);
        show(Y, n);
        trial_run(&sim, 50);
        assert_true(x->answered);
        assert_int_equal(x->r.status, STATUS_OK);
        ref.step = steps[i][1];
        ref.version = x->r.version;
        assert_string_equal(text_of(send_step(ref)), "");
        hold(Y, n + 1, "77");
        show(Y, n + 1);
        assert_string_equal(text_of(send_step(ref)), "!NOT_MET");
    }
}
