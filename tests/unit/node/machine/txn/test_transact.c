/* test_transact.c - OP_TRANSACT across groups. */
#include "tests/unit/node/machine/txn/rounds.h"

#define OP(name, k, v, ...)                                                    \
    {.op = OP_##name, .key = slice_str(k), .value = slice_str(v), __VA_ARGS__}

/* Builds a transaction with the optional comparison `c`. A nonzero `fence`
 * applies to the key "c". */
static struct operation transaction(const struct compare *c, uint64_t fence,
                                    const struct operation *v, unsigned n)
{
    struct buf *value = &w.values[w.n];

    buf_clear(value);
    transaction_begin(value, c != NULL, n, 0);
    if (c)
        transaction_compare_encode(value, c);
    for (unsigned i = 0; i < n; i++)
        operation_encode(&v[i], value);
    return (struct operation){.op = OP_TRANSACT, .key = slice_str("c"),
                              .flags = fence ? OPERATION_IF_FENCE : 0,
                              .fence = fence, .value = buf_slice(value)};
}

static void both(const struct operation *v, unsigned n, enum status expected)
{
    const struct operation o = transaction(NULL, 0, v, n);
    const struct result one = *rig_do(&w.one, NOW, o);

    add(o);
    round_run();
    assert_int_equal(one.status, expected);
    assert_int_equal(reply_of(0).status, expected);
    assert_int_equal(reply_of(0).argument, one.argument);
    assert_int_equal(reply_of(0).value.size,
                     one.value.size + (expected ? 0 : sizeof w.id.random));
    for (char key[] = "a"; key[0] <= 'c'; key[0]++) {
        struct layout_value x = {0}, y = {0};
        assert_int_equal(rig_record(&w.one, key, &x),
                         rig_record(rig_of(key), key, &y));
        assert_true(slice_equal(x.bytes, y.bytes));
        assert_int_equal(x.expire_at_ms, y.expire_at_ms);
    }
}

ROUNDS_TEST(it_deletes_on_a_full_disk)
{
    const struct operation sets[] = {OP(SET, "a", "1"), OP(SET, "b", "2")};
    const struct operation deletes[] = {OP(DELETE, "a", ""),
                                        OP(DELETE, "b", "")};

    both(sets, ARRAY_LEN(sets), STATUS_OK);
    w.grant.disk_full = true;
    both(deletes, ARRAY_LEN(deletes), STATUS_OK);
    add(transaction(NULL, 0, sets, ARRAY_LEN(sets)));
    round_run();
    assert_int_equal(reply_of(0).status, STATUS_DISK_FULL);
}

ROUNDS_TEST(results_match_those_of_one_group)
{
    const struct operation first[] = {
        OP(SET, "a", "1", .flags = OPERATION_TTL, .expire = 50),
        OP(INCR, "a", "", .argument = 4), OP(APPEND, "b", "xy"),
        OP(SET_RANGE, "b", "z", .argument = 3), OP(SET, "c", "gone"),
        OP(DELETE, "c", "")};
    const struct operation second[] = {
        OP(EXPIRE, "b", "", .flags = OPERATION_TTL, .expire = 70),
        OP(RENAME, "a", "c"), OP(COPY, "b", "a"), OP(APPEND, "a", "!"),
        OP(GET, "b", "")};
    const struct operation failing[] = {OP(SET, "c", "never"),
                                        OP(INCR, "b", "", .argument = 1)};

    both(first, ARRAY_LEN(first), STATUS_OK);
    both(second, ARRAY_LEN(second), STATUS_OK);
    both(failing, ARRAY_LEN(failing), STATUS_NOT_A_NUMBER);
}

/* Breaks if a reply differs from the stored sum while the level is raised. */
ROUNDS_TEST(floats_are_added_at_the_coordinators_level)
{
    static const char *const sums[] = {"0.30000000000000004", "0.3"};
    struct operation v[] = {OP(SET, "a", "0.1"), OP(INCR_FLOAT, "a", "")};
    struct buf room = {0};
    struct layout_value a, b;

    memcpy(&v[1].argument, &(double){0.2}, sizeof v[1].argument);
    for (unsigned i = 0; i < 2; i++) {
        w.run.level = 8 + i;
        rig_of("a")->level = rig_of("b")->level = 9 - i;
        add(transaction(NULL, 0, v, 2));
        add(typed_exec((struct exec){0}, "set b 0.1; incrbyfloat b 0.2",
                       &room));
        round_run();
        assert_true(rig_record(rig_of("a"), "a", &a));
        assert_true(slice_equal(a.bytes, slice_str(sums[i])));
        assert_true(rig_record(rig_of("b"), "b", &b));
        assert_true(slice_equal(b.bytes, slice_str(sums[i])));
    }
    buf_release(&room);
}

/* Returns the version in the reply to the transaction's first operation. */
static uint64_t version_told(unsigned task)
{
    const struct slice all = reply_of(task).value;
    struct operation_reply r;

    assert_int_equal(all.data[0], 1);
    assert_int_equal(operation_reply_decode(
                         slice_of(all.data + 8, get_u32(all.data + 4)), &r),
                     STATUS_OK);
    return r.version;
}

ROUNDS_TEST(replies_mark_versions_not_yet_known)
{
    const struct operation set = OP(SET, "a", "1"), get = OP(GET, "a", "");
    struct compare same = {COMPARE_VERSION, RELATION_EQUAL, slice_str("a")};

    add(transaction(NULL, 0, &set, 1));
    add(transaction(NULL, 0, &get, 1));
    round_run();
    assert_true(version_is_mark(version_told(0)));
    assert_int_equal(w.tasks[1].verdict, TASK_DEFERRED);
    same.version = rig_version(rig_of("a"), 0);
    add(transaction(&same, 0, &get, 1));
    add(transaction(&same, 0, &set, 1));
    add(transaction(&same, 0, &set, 1));
    round_run();
    assert_int_equal(version_told(0), same.version);
    assert_int_equal(reply_of(1).value.data[0], 1);
    assert_int_equal(reply_of(2).value.data[0], 0);
    same.relation = RELATION_AT_LEAST;
    add(transaction(NULL, 0, &set, 1));
    add(transaction(&same, 0, &set, 1));
    round_run();
    assert_int_equal(w.tasks[1].verdict, TASK_DEFERRED);
}

/* Would break: a node of the last release meets a mark in its log. */
ROUNDS_TEST(level_10_has_no_marks)
{
    const struct operation set = OP(SET, "a", "1");
    struct buf operations = {0};

    w.run.level = 10;
    add(transaction(NULL, 0, &set, 1));
    round_run();
    assert_int_equal(version_told(0), 0);
    assert_int_equal(reply_of(0).version, 0);
    segments_join(buf_slice(&w.run.writes[0]), 1, &operations);
    assert_true(operations.size);
    assert_int_equal(commit_last_mark(buf_slice(&operations)), 0);
    buf_release(&operations);
}

ROUNDS_TEST(an_earlier_expire_keeps_the_version)
{
    const struct operation set = OP(SET, "a", "1");
    struct compare same = {COMPARE_VERSION, RELATION_EQUAL, slice_str("a")};

    add(transaction(NULL, 0, &set, 1));
    round_run();
    same.version = rig_version(rig_of("a"), 0);
    add_line("expire a 100");
    add(transaction(&same, 0, &set, 1));
    round_run();
    assert_int_equal(reply_of(1).value.data[0], 1);
}

ROUNDS_TEST(its_fence_holds_within_and_after_the_round)
{
    const struct operation incr = OP(INCR, "a", "", .argument = 1);
    const struct operation late =
        OP(SET, "c", "v", .flags = OPERATION_IF_FENCE, .fence = 8);

    add(transaction(NULL, 9, &incr, 1));
    add(transaction(NULL, 8, &incr, 1));
    round_run();
    assert_int_equal(reply_of(0).status, STATUS_OK);
    assert_int_equal(reply_of(1).status, STATUS_FENCED);
    assert_int_equal(rig_do(rig_of("c"), NOW, late)->status, STATUS_FENCED);
    add(transaction(NULL, 8, &incr, 1));
    round_run();
    assert_int_equal(reply_of(0).status, STATUS_FENCED);
    assert_true(rig_holds(rig_of("a"), "a", "1"));
}

/* ---- with Redis commands ---- */

static struct operation command(const char *line)
{
    static struct buf rooms[8];
    static unsigned next;

    return typed_call(line, &rooms[next++ % ARRAY_LEN(rooms)]);
}

static struct operation_reply result_of(unsigned task, unsigned place)
{
    struct reader r = reader_of(reply_of(task).value);
    struct operation_reply result;

    reader_u32(&r);
    do
        assert_false(
            operation_reply_decode(reader_bytes(&r, reader_u32(&r)), &result));
    while (place--);
    return result;
}

ROUNDS_TEST(commands_and_operations_see_each_other)
{
    const struct operation v[] = {
        OP(SET, "a", "1"), command("incrby a 4"), OP(GET, "a", ""),
        OP(APPEND, "a", "0"), command("rpush b x"),
        OP(EXPIRE, "b", "", .flags = OPERATION_TTL, .expire = 70),
        command("pttl b")};

    add(transaction(NULL, 0, v, ARRAY_LEN(v)));
    round_run();
    assert_true(slice_equal(result_of(0, 2).value, slice_str("5")));
    for (unsigned i = 0; i < ARRAY_LEN(v); i++)
        assert_int_equal(version_is_mark(result_of(0, i).version), i < 6);
    assert_int_equal(reply_of(0).version, result_of(0, 0).version);
    assert_int_not_equal(result_of(0, 0).version, result_of(0, 4).version);
    assert_int_equal(result_of(0, 4).version, result_of(0, 5).version);
    assert_string_equal(across("get a; lrange b 0 -1; pttl b"),
                        "['50' ['x'] 70]");
}

ROUNDS_TEST(a_command_reports_the_version_of_the_key_that_it_wrote)
{
    const struct operation v[] = {OP(SET, "a", "1"), command("copy a b"),
                                  OP(GET, "b", "")};

    add(transaction(NULL, 0, v, ARRAY_LEN(v)));
    round_run();
    assert_int_not_equal(result_of(0, 1).version, result_of(0, 0).version);
    assert_int_equal(result_of(0, 1).version, result_of(0, 2).version);
}

/* Breaks if another transaction's write gets this one's version. */
ROUNDS_TEST(only_the_first_transaction_reads_a_version_after_a_command)
{
    const struct operation v[] = {command("rpush b x"), OP(GET, "a", "")};

    add_line("set a 1");
    add(transaction(NULL, 0, v, ARRAY_LEN(v)));
    round_run();
    assert_int_equal(w.tasks[1].verdict, TASK_DEFERRED);
    assert_string_equal(across("llen b"), "0");
}

ROUNDS_TEST(a_failure_undoes_all_but_the_fence)
{
    const struct {
        struct operation last;
        enum status status;
    } ways[] = {{command("sadd b x"), STATUS_WRONG_TYPE},
                {command("lset b 5 x"), STATUS_INVALID},
                {OP(INCR, "a", "", .argument = 1), STATUS_NOT_A_NUMBER}};

    for (unsigned i = 0; i < ARRAY_LEN(ways); i++) {
        const struct operation v[] = {OP(SET, "a", "v"), command("rpush b x"),
                                      OP(GET, "c", ""), ways[i].last};
        add(transaction(NULL, 10 + i, v, ARRAY_LEN(v)));
        add_line("exists a b");
        round_run();
        assert_int_equal(reply_of(0).status, ways[i].status);
        assert_int_equal(reply_of(0).argument, 3);
        assert_int_equal(reply_of(0).version, 0);
        assert_int_equal(answer_is_whole(reply_of(0).value), i < 2);
        assert_string_equal(said(1), "0");
        add(transaction(NULL, 9 + i, v, 2));
        round_run();
        assert_int_equal(reply_of(0).status, STATUS_FENCED);
        assert_string_equal(across("exists a b"), "0");
    }
}

/* No state machine may meet one, and no node of the last release. */
ROUNDS_TEST(commands_need_the_coordinator_and_level_11)
{
    const struct operation push = command("rpush b x");
    struct operation o = transaction(NULL, 0, &push, 1);

    assert_int_equal(operation_check(&o, NULL), STATUS_INVALID);
    o.flags = OPERATION_ANY_GROUP;
    assert_int_equal(operation_level(&o), 11);
}
