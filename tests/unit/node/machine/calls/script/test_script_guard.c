/* test_script_guard.c - guard steps, in one group and across groups.
 *
 * A MULTI is written as ';'-separated steps. "@xy 5 2" is a guard step with the
 * ID x, the fingerprint y and the token 5, which covers two steps. "@-" has no
 * ID, and an upper-case ID has ONCE_IF_CHANGED. "lua A|B" is a script that runs
 * these commands, and returns the last reply. */
#include "tests/unit/node/machine/txn/rounds.h"

#include "proto/op/flushdb.h"
#include "proto/op/guard.h"

#define FENCED "-FENCED a newer fencing token was presented"
#define REUSED "-REUSED the ID was used for a different request"

static bool is_across, is_killed;
static struct buf checks; /* of the next MULTI */
static size_t published;  /* by the last run */

static struct once id_of(const char *text)
{
    struct once once = {.flags = text[0] < 'a' ? ONCE_IF_CHANGED : 0,
                        .fingerprint = {(uint8_t)text[1]},
                        .name = {[4] = (uint8_t)text[0]}};

    once_place(&once, (uint16_t)(text[0] * 1237 % SLOT_COUNT));
    return once;
}

static void run_commands(void *arg UNUSED, struct script_context *c,
                         const struct eval *script, struct buf *answer)
{
    struct reader r = reader_of(script->words);
    const struct slice source = eval_word(&r);
    char *text = strndup((const char *)source.data, source.size), *rest = text;
    const size_t at = answer->size;

    for (char *line; !c->stop && (line = strsep(&rest, "|"));) {
        struct slice words[8];
        uint32_t n = 0;
        while (line)
            words[n++] = slice_str(strsep(&line, " "));
        answer->size = at;
        script_context_command(c, words, n, false, answer);
    }
    free(text);
}

static void encode_step(const char *line, struct buf *steps)
{
    const struct slice script[] = {slice_str(line + 4), slice_str("0")};
    const struct once once = id_of(line + 1);
    struct operation o = flushdb_operation(FLUSHDB_THIS);
    struct buf room = {0};
    char *end;

    if (line[0] == '@') {
        const uint64_t token = strtoull(strchr(line, ' '), &end, 10);
        o = guard_step(line[1] == '-' ? NULL : &once, token,
                       (uint32_t)strtoul(end, NULL, 10));
    } else if (!strncmp(line, "lua ", 4)) {
        assert_null(eval_encode(script, 2, false, &room, &o));
        o.argument |= strcmp(line, "lua ?") ? 0 : EVAL_UNKNOWN;
    } else if (strcmp(line, "flushdb")) {
        o = typed_call(line, &room);
    }
    operation_encode(&o, steps);
    buf_release(&room);
}

static struct operation multi_of(const char *lines)
{
    struct exec e = {.n_checks = checks.size > 0, .checks = buf_slice(&checks)};
    struct buf steps = {0}, *value = &w.values[w.n];
    char *text = strdup(lines), *rest = text;

    for (char *line; (line = strsep(&rest, ";")); e.n_calls++)
        encode_step(line + strspn(line, " "), &steps);
    e.calls = buf_slice(&steps);
    buf_clear(value);
    eval_encode_multi(&e, value);
    buf_release(&checks);
    buf_release(&steps);
    free(text);
    return eval_of_multi(slice_str("a"), buf_slice(value));
}

static bool killed(void *arg UNUSED)
{
    return is_killed;
}

/* Runs the added tasks in the group that has all keys, but logs nothing. */
static void evaluate(void)
{
    const struct script_context_tools tools = {
        .read = read_stored, .arg = &w.one.store, .spent_ms = spent_ms,
        .killed = killed, .run = run_commands};

    script_run_release(&w.run);
    remote_free(w.run.remote);
    w.run = (struct script_run){
        .clock_ms = MAX_OF(w.one.clock, (uint64_t)NOW), .slow = w.run.slow,
        .bytes_max = ENTRY_BYTES_MAX, .tasks = w.tasks, .n = w.n,
        .disk_full = w.grant.disk_full,
        .level = w.run.level, .read_only = w.run.read_only,
        .has_locks = w.run.has_locks, .locked = w.run.locked};
    memcpy(w.run.slots, w.one.m.slots, sizeof w.run.slots);
    for (unsigned i = 0; i < w.n; i++)
        w.tasks[i] = (struct script_task){.operation = &w.asked[i]};
    script_run_run(&w.run, &tools);
    w.n = 0;
}

static struct operation exec_of(unsigned task)
{
    return (struct operation){.op = OP_EXEC, .key = slice_str("a"),
                              .value = buf_slice(&w.tasks[task].exec)};
}

/* Runs the added tasks together, and returns the last one's reply. */
static const char *run(void)
{
    const unsigned last = w.n - 1;
    static char text[32];

    if (is_across)
        round_run();
    else
        evaluate();
    published = w.tasks[last].messages.size;
    if (is_across)
        return said(last);
    snprintf(text, sizeof text, "!%s", status_name(w.run.next));
    if (w.run.done <= last)
        return text;
    for (unsigned i = 0; i <= last; i++) {
        const struct operation exec = exec_of(i);
        assert_true(w.run.logged || !exec_is_guarded(&exec));
        rig_add(&w.one, &exec);
    }
    rig_ends(&w.one);
    return rig_said(&w.one, last);
}

#define SAYS(lines, expected)                                                  \
    (add(multi_of(lines)), assert_string_equal(run(), expected))

static int start(void **state)
{
    rounds_setup(state);
    w.script = run_commands;
    is_across = is_killed = false;
    return 0;
}

static int start_across(void **state)
{
    start(state);
    is_across = true;
    return 0;
}

#define ONE_TEST(f) TEST_WITH(f, start, rounds_teardown)
#define ACROSS_TEST(f) TEST_WITH(f, start_across, rounds_teardown)
#define BOTH_TEST(f)                                                           \
    static void f(void);                                                       \
    ONE_TEST(f##_in_one_group)                                                 \
    {                                                                          \
        f();                                                                   \
    }                                                                          \
    ACROSS_TEST(f##_across_groups)                                             \
    {                                                                          \
        f();                                                                   \
    }                                                                          \
    static void f(void)

/* ---- IDs ---- */

BOTH_TEST(a_repetition_gets_the_first_answers)
{
    SAYS("@x1 0 2; incr a; lua incr b|publish ch m; incr c", "[0 1 0 1]");
    assert_true(published);
    SAYS("@x1 0 2; incr a; lua incr b|publish ch m; incr c", "[1 1 0 2]");
    assert_false(published);
    SAYS("@x2 0 1; incr a; mget a b", "[2 " REUSED " ['1' '1']]");
    SAYS("@x1 0 1; incr a", "[2 " REUSED "]");
    SAYS("@y1 0 0", "[0]");
    SAYS("@y1 0 0; @y2 0 0", "[1 2]");
}

BOTH_TEST(later_steps_and_tasks_see_a_record)
{
    add(multi_of("@x1 0 1; incr a; @x1 0 1; incr a"));
    SAYS("@x1 0 1; incr a; @y1 0 1; incr a", "[1 1 0 2]");
    SAYS("@x1 0 1; incr a; @y1 0 1; incr a; get a", "[1 1 1 2 '2']");
}

BOTH_TEST(errors_and_empty_answers_are_kept)
{
    SAYS("set b x; @x1 0 2; lpop a; incr b",
         "[+OK 0 null -ERR value is not an integer or out of range]");
    SAYS("rpush a 1; del b; @x1 0 2; lpop a; incr b",
         "[1 1 1 null -ERR value is not an integer or out of range]");
}

BOTH_TEST(a_poll_is_kept_once_it_has_taken_something)
{
    SAYS("@X1 0 1; lpop a", "[0 null]");
    SAYS("rpush a 1 2; @X1 0 1; lpop a", "[2 0 '1']");
    SAYS("@X1 0 1; lpop a", "[1 '1']");
    SAYS("xgroup create b g $ mkstream", "[+OK]");
    SAYS("@Y1 0 1; xreadgroup group g me streams b >; xinfo consumers b g",
         "[0 noarray []]");
    SAYS("@Y2 0 0", "[0]");
}

/* Would break: the EVAL that follows a NOSCRIPT never runs, or the resend of a
 * MULTI repeats its other writes. */
BOTH_TEST(a_missing_script_is_kept_only_beside_writes)
{
#define NOSCRIPT "-NOSCRIPT No matching script. Please use EVAL."
    SAYS("@x1 0 1; lua ?", "[0 " NOSCRIPT "]");
    SAYS("@x1 0 1; lua incr a", "[0 1]");
    SAYS("@x1 0 1; lua ?", "[1 1]");
    SAYS("@y1 0 2; incr a; lua ?", "[0 2 " NOSCRIPT "]");
    SAYS("@y1 0 2; incr a; lua incr a", "[1 2 " NOSCRIPT "]");
}

BOTH_TEST(an_id_needs_no_right_and_a_denial_is_not_kept)
{
    struct operation o = multi_of("@x1 0 1; incr a; @y1 0 1; incr b");
    struct buf grants = {0};

    eval_add_grant(&grants, USE_READ, slice_str("a"));
    eval_add_grant(&grants, USE_WRITE, slice_str("a"));
    eval_encode_limited(&o, buf_slice(&grants), &w.values[1], &o);
    add(o);
    assert_non_null(strstr(run(), "[0 1 0 -ERR The user"));
    assert_int_equal(w.tasks[0].denied, USE_WRITE);
    SAYS("@x1 0 1; incr a; @y1 0 1; incr b", "[1 1 0 1]");
    buf_release(&grants);
}

/* Would break: a client caches a kept answer, and never hears of a change. */
BOTH_TEST(a_repetition_reports_its_reads_as_unknown)
{
    for (unsigned i = 0; i < 2; i++) {
        struct operation o = multi_of("@x1 0 1; lua incr a");
        o.argument |= EVAL_TRACKED;
        add(o);
        assert_string_equal(run(), i ? "[[1 1] null]" : "[[0 1] '']");
    }
}

static void watch_absent(const char *key)
{
    exec_check_encode(&(struct exec_check){slice_str(key)}, &checks);
}

BOTH_TEST(a_record_overrides_a_failed_watch)
{
    watch_absent("a");
    SAYS("@x1 0 1; incr a", "[0 1]");
    watch_absent("a");
    SAYS("@x1 0 1; incr a", "[1 1]");
    watch_absent("a");
    SAYS("@x1 0 1; incr a; incr b", "noarray");
    watch_absent("a");
    SAYS("@y1 0 1; incr a", "noarray");
    SAYS("@y1 0 1; incr a", "[0 2]");
}

BOTH_TEST(an_aborted_task_keeps_nothing)
{
    SAYS("@x1 9 1; incr a; @- 5 1; flushdb",
         "-ERR A flush cannot have a fencing token: nothing was written");
    SAYS("@x1 5 1; incr a", "[0 1]");
}

BOTH_TEST(guards_need_level_11)
{
    w.run.level = SINCE_10;
    SAYS("@- 5 1; incr a", "!WRONG_VERSION");
}

ACROSS_TEST(records_outlast_a_flush_in_their_task)
{
    w.run.slow = true;
    SAYS("@x1 7 1; incr a; @y1 0 1; flushdb; @x1 7 1; incr a; @- 6 1; incr a",
         "[0 1 0 +OK 1 1 3 " FENCED "]");
    SAYS("@x1 7 1; incr a; @y1 0 1; flushdb; @- 6 1; incr a",
         "[1 1 1 +OK 3 " FENCED "]");
}

/* ---- tokens ---- */

BOTH_TEST(keys_that_may_be_written_remember_the_token)
{
    SAYS("@- 7 3; del a; sunionstore b c; lua get d|incr e", "[0 0 0 1]");
    SAYS("@- 6 1; incr a; @- 6 1; incr b; @- 6 1; incr e",
         "[3 " FENCED " 3 " FENCED " 3 " FENCED "]");
    SAYS("@- 6 3; incr c; incr d; get e; @- 7 1; incr e", "[0 1 1 '1' 0 2]");
    SAYS("@- 6 1; mset f 1 a 1; @- 1 1; incr f", "[3 " FENCED " 0 1]");
}

/* Would break: a late holder's first writes stay, or its neighbors' are lost or
 * doubled. */
BOTH_TEST(fenced_steps_leave_no_trace)
{
    add(multi_of("@- 7 1; incr c"));
    SAYS("incr a; @x1 0 1; incr d; @- 6 2; incr a; "
         "lua publish ch m|rpush b 1|incr c; @- 6 1; lua incr a|incr c; incr a",
         "[1 0 1 3 " FENCED " " FENCED " 3 " FENCED " 2]");
    assert_false(published);
    SAYS("@- 6 1; lua publish ch m|incr c", "[3 " FENCED "]");
    assert_false(published);
    SAYS("@- 1 2; incr a; llen b; get c; @x1 0 1; incr d; get d",
         "[0 3 0 '1' 1 1 '1']");
}

BOTH_TEST(a_repetition_ignores_a_newer_token)
{
    SAYS("@x1 5 1; incr a; @- 6 1; incr a; @y1 5 1; incr a",
         "[0 1 0 2 3 " FENCED "]");
    SAYS("@x1 5 1; incr a; @y1 7 1; incr a", "[1 1 3 " FENCED "]");
}

/* ---- one group ---- */

/* Runs `lines`, lets `meanwhile` overtake it, and returns its entry's result.
 */
static const char *overtaken(const char *lines, const char *meanwhile)
{
    struct buf late = {0};
    struct operation exec;

    add(multi_of(lines));
    evaluate();
    exec = exec_of(0);
    assert_int_equal(operation_check(&exec, NULL), STATUS_BAD_MESSAGE);
    buf_append(&late, exec.value.data, exec.value.size);
    exec.value = buf_slice(&late);
    add(multi_of(meanwhile));
    run();
    rig_do(&w.one, NOW, exec);
    buf_release(&late);
    assert_int_equal(w.one.results[0].open, w.one.results[0].status != 0);
    return rig_said(&w.one, 0);
}

ONE_TEST(items_are_checked_when_they_are_applied)
{
    assert_string_equal(overtaken("@x1 0 1; incr a", "@x2 0 0"), "!NOT_MET");
    assert_string_equal(overtaken("@- 5 1; incr a", "@- 6 1; del a"),
                        "!NOT_MET");
    assert_string_equal(overtaken("@- 8 1; incr a", "@- 7 1; del a"), "[0 1]");
}

ONE_TEST(a_record_expires)
{
    SAYS("@x1 0 1; incr a", "[0 1]");
    w.one.clock += ONCE_RECORD_MS - 1;
    SAYS("@x1 0 1; incr a", "[1 1]");
    w.one.clock++;
    SAYS("@x1 0 1; incr a", "[0 2]");
}

ONE_TEST(a_record_counts_as_a_key_of_its_slot)
{
    const struct once once = id_of("x1");
    const uint16_t slot = slot_of(once_name(&once));
    struct operation exec;

    slot_set_add(&w.run.locked, slot);
    w.run.has_locks = true;
    SAYS("@x1 0 1; incr a", "!BUSY");
    w.run.has_locks = false;
    add(multi_of("@x1 0 1; incr a"));
    evaluate();
    exec = exec_of(0);
    w.one.m.slots[slot / 8] ^= (uint8_t)(1 << slot % 8);
    assert_int_equal(rig_do(&w.one, NOW, exec)->status, STATUS_CROSS_GROUP);
    SAYS("@x1 0 1; incr a", "!CROSS_GROUP");
}

BOTH_TEST(a_full_disk_keeps_only_short_replies)
{
    SAYS("setrange a 300 x", "[301]");
    w.grant.disk_full = true;
    SAYS("@x1 0 1; getex a ex 9", "!DISK_FULL");
    SAYS("@y1 0 1; del a", "[0 1]");
}

ONE_TEST(a_standby_refuses_guards)
{
    w.run.read_only = true;
    SAYS("@x1 0 0", "!READONLY");
}

ONE_TEST(script_kill_spares_plain_commands)
{
    w.run.slow = is_killed = true;
    SAYS("@x1 0 1; incr a", "[0 1]");
    SAYS("@y1 0 1; lua incr a",
         "-ERR Script killed by user with SCRIPT KILL...");
}

ONE_TEST(malformed_guard_steps_are_refused)
{
    static const char *const bad[] = {"@x1 0 2; incr a",
                                      "@x1 0 2; @- 5 1; incr a"};

    for (unsigned i = 0; i < ARRAY_LEN(bad); i++) {
        const struct operation o = multi_of(bad[i]);
        assert_int_equal(operation_check(&o, NULL), STATUS_BAD_MESSAGE);
    }
}

/* ---- across groups ---- */

static const char *call(const char *id, uint64_t token, const char *line)
{
    struct operation o = typed_call(line, &w.values[0]);
    const struct once once = id_of(id);

    o.flags = token ? OPERATION_IF_FENCE : 0;
    o.fence = token;
    once_attach(&o, &once);
    add(o);
    return run();
}

ACROSS_TEST(a_call_shares_its_record_with_a_step)
{
    assert_string_equal(call("x1", 7, "msetnx a 1 b 1"), "1");
    assert_false(reply_of(0).repeated);
    assert_string_equal(call("x1", 7, "msetnx a 1 b 1"), "1");
    assert_true(reply_of(0).repeated);
    assert_string_equal(call("x2", 0, "del a"), "!REUSED");
    assert_string_equal(call("y1", 6, "del c b"), "!FENCED");
    SAYS("@x1 7 1; msetnx a 1 b 1; @y1 0 1; del c b; @z1 1 1; incr c",
         "[1 1 3 " FENCED " 0 1]");
    assert_string_equal(call("z1", 1, "incr c"), "1");
}

/* Would break: each guarded write needs a second LOCK, and so a commit more. */
ACROSS_TEST(records_are_fetched_with_the_declared_keys)
{
    add(multi_of("@x1 5 2; incr a; incr b"));
    round_begin();
    txn_want_declared(w.run.remote, &w.asked[0]);
    assert_true(round_pass());
}
