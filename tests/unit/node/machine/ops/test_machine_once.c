/* test_machine_once.c - writes under an ID, and calls with a fencing token. */
#include "tests/unit/node/machine/calling.h"

#include "node/machine/ops/machine_once.h"
#include "node/machine/ops/no_change.h"

static struct once once;

/* Gives `o` the ID `id`, whose record is in that slot. */
static struct operation under(uint16_t id, const char *request,
                              struct operation o)
{
    once = (struct once){0};
    once_place(&once, id);
    once_describe(&once, slice_str(request));
    once_attach(&o, &once);
    return o;
}

static struct operation increment(uint16_t id)
{
    return under(id, "incr", (struct operation){.op = OP_INCR, .argument = 1,
                                                .key = slice_str("n")});
}

/* Runs a call with an ID and a token; 0 is none. */
static const char *guarded(struct rig *r, uint16_t id, uint8_t flags,
                           uint64_t token, const char *line)
{
    struct buf room = {0};
    struct operation o = typed_call(line, &room);

    o.op = OP_CALL;
    o.flags = token ? OPERATION_IF_FENCE : 0;
    o.fence = token;
    o = id ? under(id, line, o) : o;
    once.flags = flags;
    rig_add(r, &o);
    buf_release(&room);
    return rig_ends(r);
}

static void give_away(struct rig *r, uint16_t slot)
{
    r->m.slots[slot / 8] &= (uint8_t)~(1 << slot % 8);
}

RIG_TEST(a_repetition_gets_the_first_reply_and_changes_nothing)
{
    struct rig *r = *state;
    const struct result first = *rig_do(r, 1000, increment(1));
    struct change last;

    assert_false(first.repeated);
    rig_do(r, 1000, increment(2));
    assert_true(rig_do(r, 2000, increment(1))->repeated);
    assert_slice(rig_value(r, 0), "1");
    assert_int_equal(r->results[0].version, first.version);
    assert_int_equal(r->results[0].clock, 2000);
    assert_int_equal(rig_changes(r, &last), 0);
    assert_int_equal(write_set_count(&r->step.set), 0);
    assert_int_equal(
        rig_do(r, 2000, under(1, "set", rig_op(OP_SET, "n", "9", 0)))->status,
        STATUS_REUSED);
    assert_true(rig_holds(r, "n", "2"));
}

RIG_TEST(copies_in_one_entry_run_once)
{
    struct rig *r = *state;

    for (uint16_t i = 0; i < 200; i++) {
        const struct operation o = increment(i % 100);

        rig_add(r, &o);
    }
    rig_ends(r);
    assert_true(rig_holds(r, "n", "100"));
    assert_slice(rig_value(r, 100), "1");
    assert_slice(rig_value(r, 199), "100");
}

/* Broken: a retry of the repetition's own session would look like a first. */
RIG_TEST(a_session_remembers_that_its_reply_was_repeated)
{
    struct rig *r = *state;
    const struct command c = {.slot = slot_of(slice_str("n")),
                              .operation = increment(1),
                              .session = {{1}, 1, 0, 9000}};

    rig_do(r, 1000, c.operation);
    for (unsigned i = 0; i < 2; i++) {
        assert_true(entry_writer_add(&r->entry, &c));
        rig_close(r, 1000);
        rig_apply(r);
        assert_true(machine_reply(&r->step, &r->results[0]).repeated);
    }
}

RIG_TEST(a_failed_condition_is_kept)
{
    struct rig *r = *state;
    const struct operation o = under(
        1, "nx",
        rig_op(OP_SET, "k", "new", OPERATION_IF_ABSENT | OPERATION_PREVIOUS));

    assert_false(no_change_is_possible(&o));
    rig_do(r, 1000, rig_op(OP_SET, "k", "old", 0));
    assert_int_equal(rig_do(r, 1000, o)->status, STATUS_NOT_MET);
    rig_do(r, 1000, rig_op(OP_DELETE, "k", "", 0));
    assert_int_equal(rig_do(r, 1000, o)->status, STATUS_NOT_MET);
    assert_slice(rig_value(r, 0), "old");
}

RIG_TEST(a_record_expires_and_is_swept)
{
    struct rig *r = *state;
    const uint64_t end = 1000 + ONCE_RECORD_MS;
    struct buf lines = {0};

    rig_do(r, 1000, increment(1));
    rig_do(r, 1000, increment(2));
    assert_true(rig_do(r, end - 1, increment(1))->repeated);
    assert_false(rig_do(r, end, increment(1))->repeated);
    sweep_begin(&lines);
    for (uint16_t id = 1; id <= 2; id++) {
        once_place(&once, id);
        sweep_add(&lines, &(struct sweep_line){
                              {end, LAYOUT_FENCE, 0, once_name(&once)},
                              SWEEP_UNKNOWN});
    }
    rig_do(r, end,
           (struct operation){.op = OP_SWEEP, .value = buf_slice(&lines)});
    assert_int_equal(rig_rows(r, LAYOUT_FENCE), 1);
    assert_int_equal(rig_lines(r), 1);
    assert_true(rig_do(r, end, increment(1))->repeated);
    buf_release(&lines);
}

RIG_TEST(an_id_of_another_group_or_a_round_runs_nothing)
{
    struct rig *r = *state;
    struct slot_set locked = {0};
    struct write_set unused = {0};

    give_away(r, 1);
    slot_set_add(&locked, 2);
    locks_acquire(&r->m.locks, 0, (struct round_id){1}, &locked, 0, 1, &unused);
    assert_int_equal(rig_do(r, 1000, increment(1))->status, STATUS_CROSS_GROUP);
    assert_int_equal(rig_do(r, 1000, increment(2))->status, STATUS_BUSY);
    assert_string_equal(guarded(r, 1, 0, 0, "incr n"), "!CROSS_GROUP");
    assert_int_equal(r->store.n, 0);
    write_set_release(&unused);
}

/* Broken: the coordinator would find the record, and never run the call. */
RIG_TEST(a_call_across_groups_leaves_no_guard)
{
    struct rig *r = *state;

    give_away(r, slot_of(slice_str("b")));
    assert_string_equal(guarded(r, 1, 0, 5, "mset a 1 b 2"), "!CROSS_GROUP");
    assert_string_equal(guarded(r, 1, 0, 0, "mset a 1 b 2"), "!CROSS_GROUP");
    assert_int_equal(r->store.n, 0);
}

RIG_TEST(a_claim_keeps_its_number)
{
    struct rig *r = *state;
    struct operation claim =
        under(1, "incr", rig_op(OP_DELETE, "", "", OPERATION_IF_VERSION));

    claim.key = once_name(&once);
    claim.if_version = 7;
    once.flags = ONCE_CLAIM | ONCE_IF_CHANGED;
    assert_int_equal(rig_do(r, 1000, claim)->status, STATUS_CROSS_GROUP);
    assert_int_equal(r->store.n, 0);
    once.flags = ONCE_CLAIM;
    assert_false(rig_do(r, 1000, claim)->repeated);
    assert_int_equal(rig_do(r, 1000, increment(1))->status, STATUS_CROSS_GROUP);
    assert_true(r->results[0].repeated);
    assert_int_equal(r->results[0].version, 7);
    assert_int_equal(rig_rows(r, LAYOUT_DATA), 0);
}

/* The rig caches nothing, so each call also waits for its records. */
RIG_TEST(a_pop_is_kept_only_if_it_took_something)
{
    struct rig *r = *state;

    guarded(r, 1, ONCE_IF_CHANGED, 0, "lpop q");
    rig_says(r, "xgroup create s g 0 mkstream");
    guarded(r, 2, ONCE_IF_CHANGED, 0, "xreadgroup group g c streams s >");
    assert_int_equal(r->results[0].status, STATUS_OK);
    assert_int_equal(rig_rows(r, LAYOUT_FENCE), 0);
    rig_says(r, "rpush q a b");
    for (unsigned i = 0; i < 2; i++) {
        assert_string_equal(guarded(r, 1, ONCE_IF_CHANGED, 0, "lpop q"),
                            "'a'");
        assert_int_equal(r->results[0].repeated, i);
    }
    assert_string_equal(rig_says(r, "lpop q"), "'b'");
}

RIG_TEST(a_token_covers_all_keys_that_a_call_writes)
{
    struct rig *r = *state;

    guarded(r, 0, 0, 9, "sadd b x");
    assert_string_equal(guarded(r, 1, 0, 5, "mset a 1 b 2"), "!FENCED");
    assert_string_equal(guarded(r, 1, 0, 5, "mset a 1 b 2"), "!FENCED");
    assert_true(r->results[0].repeated);
    assert_int_equal(rig_rows(r, LAYOUT_DATA), 1);
    guarded(r, 0, 0, 4, "sunionstore a b"); /* it only reads b */
    assert_int_equal(r->results[0].status, STATUS_OK);
    assert_string_equal(guarded(r, 0, 0, 3, "del a"), "!FENCED");
}

RIG_TEST(a_key_and_an_id_of_one_name_exclude_each_other)
{
    struct rig *r = *state;
    struct operation set = rig_op(OP_SET, "", "v", OPERATION_IF_FENCE);

    rig_do(r, 1000, increment(1));
    set.key = once_name(&once);
    set.fence = UINT64_MAX;
    assert_int_equal(rig_do(r, 1000, set)->status, STATUS_FENCED);
    assert_true(rig_do(r, 1000, increment(1))->repeated);
    once_place(&once, 2);
    assert_int_equal(rig_do(r, 1000, set)->status, STATUS_OK);
    assert_int_equal(rig_do(r, 1000, increment(2))->status, STATUS_REUSED);
}

RIG_TEST(an_entry_keeps_and_reads_a_bounded_number_of_bytes)
{
    enum { ROOM = 1000, IDS = 4 };
    static char large[ROOM * 2 / 3];
    struct rig *r = *state;

    memset(large, 'x', sizeof large - 1);
    rig_do(r, 1000, rig_op(OP_SET, "k", large, 0));
    r->step.bytes_max = ROOM;
    for (unsigned pass = 0; pass < 3; pass++) {
        for (unsigned id = 0; id < IDS; id++) {
            const struct operation o = under(
                id, "nx",
                rig_op(OP_SET, "k", "v",
                       OPERATION_IF_ABSENT | OPERATION_PREVIOUS));

            rig_add(r, &o);
        }
        rig_close(r, 1000);
        rig_apply_within(r, pass < 2 ? VIEW_BYTES_MAX : ROOM);
        assert_slice(rig_value(r, 0), large);
        assert_int_equal(r->results[IDS - 1].status,
                         pass == 1 ? STATUS_NOT_MET : STATUS_BUSY);
    }
}

RIG_TEST(a_write_in_parts_is_kept)
{
    struct rig *r = *state;
    const struct operation o = under(1, "x", rig_op(OP_APPEND, "k", "", 0));
    struct buf part = {0}, rest = {0};

    part_header(buf_grow(&part, PART_HEADER_BYTES), 2, 0);
    buf_append(&part, "ab", 2);
    operation_encode(&o, &rest);
    for (uint64_t id = 1; id <= 2; id++) {
        rig_do(r, 1000, (struct operation){OP_PART, 0, id, o.key,
                                           buf_slice(&part)});
        rig_do(r, 1000, (struct operation){OP_JOIN, 0, id, o.key,
                                           buf_slice(&rest)});
        assert_int_equal(r->results[0].repeated, id == 2);
        assert_true(rig_holds(r, "k", "ab"));
    }
    buf_release(&part);
    buf_release(&rest);
}

RIG_TEST(a_standby_keeps_no_record)
{
    struct rig *r = *state;

    r->m.gate.mode = GATE_STANDBY;
    assert_string_equal(guarded(r, 1, 0, 0, "get k"), "!READONLY");
    assert_int_equal(rig_do(r, 1000, increment(1))->status, STATUS_READONLY);
    assert_int_equal(r->store.n, 0);
}
