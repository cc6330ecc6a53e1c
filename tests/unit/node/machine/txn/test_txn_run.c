/* test_txn_run.c - which transactions of a coordinator's batch are
 * committed. */
#include "tests/unit/node/machine/txn/rounds.h"

#include "proto/op/flushdb.h"

/* Would break: a transaction's reply and writes together overflow the log entry
 * that records its commit. */
ROUNDS_TEST(writes_are_staged_beside_the_largest_reply)
{
    w.run.slow = true;
    rig_says(rig_of("a"), "setrange a 1000000 x");
    add_line("get a; incr b");
    round_run();
    assert_false(w.run.large);
    rig_says(rig_of("a"), "setrange a 16777215 x");
    add_line("get a; incr b");
    round_run();
    assert_true(w.run.large);
    assert_int_equal(reply_of(0).status, STATUS_OK);
    assert_true(reply_of(0).value.size > VALUE_BYTES_MAX);
}

ROUNDS_TEST(each_sees_the_writes_before_it)
{
    add_line("incr a; incr b");
    add_line("rename a c");
    add_line("incr c; get a");
    round_run();
    assert_int_equal(w.passes, 2);
    assert_string_equal(said(0), "[1 1]");
    assert_string_equal(said(2), "[2 null]");
    assert_string_equal(rig_says(rig_of("c"), "get c"), "'2'");
}

/* Would break: the coordinator commits writes of a transaction that ran before
 * all its records were fetched. */
ROUNDS_TEST(one_that_guesses_leaves_no_writes)
{
    size_t bytes;

    add_line("incr a");
    round_begin();
    while (!round_pass())
        continue;
    bytes = w.run.writes[0].size;
    add_line("incr a; incr b");
    add_line("incr a");
    assert_false(round_pass());
    assert_int_equal(w.run.done, 1);
    assert_int_equal(w.run.writes[0].size, bytes);
}

ROUNDS_TEST(a_lost_group_holds_up_only_those_that_need_it)
{
    w.lost = 1; /* the group of key b */
    w.senders[2] = 7;
    add_line("incr a; incr b");
    add_line("incr c");
    add_line("incr a; incr c");
    round_run();
    assert_int_equal(w.tasks[0].verdict, TASK_POSTPONED);
    assert_int_equal(w.tasks[1].verdict, TASK_DEFERRED);
    assert_string_equal(said(2), "[1 1]");
    assert_string_equal(rig_says(rig_of("a"), "get a"), "'1'");
}

static void add_watching(const char *key, uint64_t version, uint64_t deadline)
{
    struct buf check = {0};

    exec_check_encode(&(struct exec_check){slice_str(key), version, deadline},
                      &check);
    add(typed_exec((struct exec){.n_checks = 1, .checks = buf_slice(&check)},
                   "incr c", &w.values[w.n]));
    buf_release(&check);
}

ROUNDS_TEST(a_key_written_in_the_round_counts_as_changed)
{
    uint64_t version;

    rig_says(rig_of("a"), "set a 1");
    version = rig_version(rig_of("a"), 0);
    add_watching("a", version, 0);
    add_watching("a", version + 1, 0);
    add_watching("b", 0, 77);
    add_line("incr a; incr b; del b");
    add_watching("a", version, 0);
    add_watching("b", 0, 77);
    round_run();
    assert_string_equal(said(0), "[1]");
    assert_string_equal(said(1), "!NOT_MET");
    assert_string_equal(said(2), "[2]");
    assert_string_equal(said(4), "!NOT_MET");
    assert_string_equal(said(5), "!NOT_MET");
}

ROUNDS_TEST(limits_refuse_only_what_adds)
{
    w.grant.keys_left = 2;
    add_line("mset a 1 b 1 c 1");
    add_line("mset a 2 b 2");
    add_line("set c 3");
    add_line("rename a c");
    round_run();
    assert_string_equal(said(0), "!QUOTA");
    assert_string_equal(said(1), "+OK");
    assert_string_equal(said(2), "!QUOTA");
    assert_string_equal(said(3), "+OK");
    w.grant.disk_full = true;
    assert_string_equal(across("del b; set a 1"), "!DISK_FULL");
    assert_string_equal(across("del b c"), "2");
}

ROUNDS_TEST(a_large_one_has_a_round_of_its_own)
{
    static const char large[] = "incr a; incr b; incr a; incr b; incr a";

    w.run.bytes_max = 100;
    add_line("get c");
    add_line(large);
    round_run();
    assert_true(w.run.done == 1 && !w.run.large && w.run.next == STATUS_OK);
    add_line(large);
    add_line("incr a");
    round_run();
    assert_true(w.run.done == 1 && w.run.large);
    assert_string_equal(said(0), "[1 1 2 2 3]");
    w.run.writes_max = 100;
    add_line(large);
    round_run();
    assert_true(!w.run.done && w.run.next == STATUS_INCOMPLETE);
    w.run.slow = true;
    assert_string_equal(across(large), "!TOO_LARGE");
    assert_string_equal(rig_says(rig_of("a"), "get a"), "'3'");
}

/* Would break: a slow node refuses a valid MSET or RESTORE as too large. */
ROUNDS_TEST(plain_commands_may_run_longer_than_scripts)
{
    w.run.slow = true;
    w.step_ms = 2000;
    assert_string_equal(across("incr a; incr b; incr c"), "[1 1 1]");
    assert_int_equal(w.passes, 2);
    w.step_ms = 10000;
    assert_string_equal(across("incr a; incr b; incr c"), "!TOO_LARGE");
}

/* Runs a MULTI of FLUSHDB and three INCRs, the last perhaps in a script. */
static const char *after_flush(bool has_script)
{
    const struct slice script[] = {slice_str("incr"), slice_str("0"),
                                   slice_str("c")};
    static const char *const lines[] = {"incr a", "incr b", "incr c"};
    struct operation o = flushdb_operation(FLUSHDB_THIS);
    struct buf steps = {0}, *value = &w.values[w.n];

    operation_encode(&o, &steps);
    for (unsigned i = 0; i < ARRAY_LEN(lines); i++) {
        buf_clear(value);
        if (has_script && i == 2)
            assert_null(eval_encode(script, 3, false, value, &o));
        else
            o = typed_call(lines[i], value);
        operation_encode(&o, &steps);
    }
    buf_clear(value);
    eval_encode_multi(&(struct exec){.n_calls = 4, .calls = buf_slice(&steps)},
                      value);
    buf_release(&steps);
    add(eval_of_multi(slice_str(""), buf_slice(value)));
    round_begin();
    while (!round_pass())
        continue;
    w.n = 0;
    return said(0);
}

/* Would break: a MULTI with FLUSHDB, which travels as an EVAL, gets the time
 * limit or the error of a script. */
ROUNDS_TEST(a_flush_does_not_make_a_transaction_a_script)
{
    w.run.slow = true;
    w.step_ms = 2000;
    assert_string_equal(after_flush(false), "[+OK 1 1 1]");
    w.step_ms = 10000;
    assert_string_equal(after_flush(false), "!TOO_LARGE");
    w.step_ms = 2000;
    assert_non_null(strstr(after_flush(true), "Script ended"));
}

static void return_20_mib(void *arg UNUSED, struct script_context *c UNUSED,
                          const struct eval *script UNUSED, struct buf *answer)
{
    static uint8_t element[1 << 20];

    answer_begin(answer, ANSWER_ARRAY, 20);
    for (unsigned i = 0; i < 20; i++)
        answer_bytes(answer, slice_of(element, sizeof element));
}

static bool sets_answer_aside(unsigned flags, size_t most)
{
    const struct script_context_tools tools = {
        .spent_ms = spent_ms, .killed = not_killed, .run = return_20_mib};
    bool aside;

    w.n = 0;
    add_script("any", "");
    w.asked[0].argument |= flags;
    round_begin();
    script_run_release(&w.run);
    w.tasks[0] = (struct script_task){.operation = &w.asked[0]};
    w.run = (struct script_run){.slow = true, .n = 1,
                                .tasks = w.tasks, .remote = w.run.remote,
                                .writes_max = most};
    txn_run(&w.run, &tools);
    aside = w.tasks[0].long_answer.size;
    assert_int_equal(reply_of(0).version != 0, aside);
    assert_non_null(strstr(said(0), aside ? "was executed" : "nothing was"));
    return aside;
}

/* Would break: a script with a 20 MiB reply is executed although its sender has
 * no way to fetch that reply. */
ROUNDS_TEST(long_answers_need_a_flag_and_room)
{
    assert_true(sets_answer_aside(EVAL_LONG_REPLY, 21 << 20));
    assert_false(sets_answer_aside(EVAL_LONG_REPLY, 20 << 20));
    assert_false(sets_answer_aside(0, 21 << 20));
}

enum { ENTRIES = 200, ENTRY_BYTES = 1500 };

/* Stores strings and small hashes under the keys e0, e1, and so on. */
static void store_entries(void)
{
    char key[16], line[32];

    for (unsigned i = 0; i < ENTRIES; i++) {
        snprintf(key, sizeof key, "e%u", i);
        snprintf(line, sizeof line, i % 2 ? "set %s" : "hset %s f", key);
        rig_many(rig_of(key), line, 1, ENTRY_BYTES);
    }
}

/* Runs a MULTI with one command for each entry, in a round that has no room for
 * their values. Returns false if it needs them. */
static bool runs_on_heads(const char *command, const char *rest)
{
    char lines[ENTRIES * 32];
    size_t at = 0;

    for (unsigned i = 0; i < ENTRIES; i++)
        at += (size_t)snprintf(lines + at, sizeof lines - at, "%s%s e%u %s",
                               i ? ";" : "", command, i, rest);
    w.n = 0;
    add_line(lines);
    round_begin();
    remote_free(w.run.remote);
    w.run.remote = remote_new(0, 1, ENTRIES * ENTRY_BYTES / 4);
    assert_int_equal(txn_want_declared(w.run.remote, w.asked), ENTRIES);
    if (round_pass()) {
        round_commit();
        return true;
    }
    for (unsigned g = 0; g < GROUPS; g++) /* abort */
        tell_commit(&w.groups[g], &(struct commit){w.id});
    return false;
}

/* Would break: values that no command uses are fetched, and count toward the
 * round's limit. */
ROUNDS_TEST(values_that_no_command_uses_stay_in_their_groups)
{
    store_entries();
    assert_false(runs_on_heads("dump", ""));
    assert_true(runs_on_heads("type", ""));
    assert_true(runs_on_heads("pexpire", "50"));
    assert_string_equal(rig_says(rig_of("e198"), "pttl e198"), "50");
    assert_string_equal(rig_says(rig_of("e198"), "hstrlen e198 f"), "1500");
    assert_true(runs_on_heads("del", ""));
    for (unsigned g = 0; g < GROUPS; g++)
        assert_int_equal(rig_rows(&w.groups[g], LAYOUT_DATA), 0);
}

/* Would break: a command gets only the head that an earlier one has read. */
ROUNDS_TEST(a_value_is_fetched_after_its_head)
{
    rig_many(rig_of("a"), "hset a f", 1, ENTRY_BYTES);
    rig_many(rig_of("b"), "rpush b", 300, 20);
    assert_string_equal(across("pexpire a 50; rename a c; pttl c; hstrlen c f;"
                               "pexpire b 60; rename b a; llen a"),
                        "[1 +OK 50 1500 1 +OK 300]");
    assert_string_equal(rig_says(rig_of("c"), "hstrlen c f"), "1500");
    assert_string_equal(rig_says(rig_of("c"), "pttl c"), "50");
    assert_string_equal(rig_says(rig_of("a"), "pttl a"), "60");
    assert_string_equal(rig_says(rig_of("a"), "lindex a -1"),
                        "'00000000000000000299'");
}
