/* test_script_run.c - the results of scripts that run in one batch. */
#include "tests/unit/node/script/script_test.h"

#include "proto/slot.h"

static const char add[] = "redis.call('get', 'other') "
                          "return redis.call('incr', KEYS[1])";

static struct exec exec_of(unsigned task)
{
    struct exec e;

    assert_int_equal(exec_decode(buf_slice(&t->tasks[task].exec), &e),
                     STATUS_OK);
    return e;
}

LUA_RIG_TEST(batched_scripts_check_only_new_keys)
{
    lua_rig_script(t, add, "1 a");
    lua_rig_script(t, add, "1 a");
    lua_rig_script(t, add, "1 b");
    assert_string_equal(lua_rig_run(t), "1 2 1");
    assert_true(t->script_run.logged);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(exec_of(i).n_checks, i == 0 ? 2 : i - 1);
        assert_int_equal(exec_of(i).n_calls, 1);
        assert_int_equal(exec_of(i).flags,
                         EXEC_LEVEL_11 | (i ? EXEC_FOLLOWS : 0));
        assert_int_equal(exec_of(i).clock_ms, LUA_RIG_CLOCK_MS);
    }
}

/* Would break: the next script sees the discarded writes of an aborted
 * script. */
LUA_RIG_TEST(none_runs_behind_one_that_was_broken_off)
{
    lua_rig_script(t, add, "1 a");
    lua_rig_script(t, "redis.call('incr', 'a') string.rep('x', 1e9)", "0");
    lua_rig_script(t, add, "1 a");
    t->script_run.slow = false;
    assert_string_equal(lua_rig_run(t), "1!INCOMPLETE");
    SAYS("return redis.call('get', 'a')", "'1'");
}

LUA_RIG_TEST(an_entry_is_not_overfilled)
{
    for (unsigned i = 0; i < 3; i++)
        lua_rig_script(t, "return redis.call('append', 'k', ('v'):rep(1e5))",
                       "0");
    assert_string_equal(lua_rig_run(t), "100000 200000");
}

/* A script that is the first to see a key expired must write a log entry, which
 * advances the group clock. Would break: a later GET still finds the key. */
LUA_RIG_TEST(the_first_read_of_an_expiry_is_logged)
{
    SAYS("return redis.call('set', 'k', 'v', 'px', 10)", "+OK");
    for (unsigned later = 9; later <= 10; later++) {
        lua_rig_clear(t);
        t->script_run.clock_ms += later;
        lua_rig_script(t, "return redis.call('exists', 'k')", "0");
        assert_string_equal(lua_rig_run(t), later == 9 ? "1" : "0");
        assert_int_equal(t->script_run.logged, later == 10);
    }
}

/* Would break: a script does not see the keyspace's default TTL on the keys it
 * creates, so its PERSIST looks like a no-op and is not logged. */
LUA_RIG_TEST(a_script_sees_the_default_time_to_live)
{
    t->script_run.default_ttl_ms = 5000;
    lua_rig_script(t, "local c = redis.call c('set', 'a', 1) c('sadd', 'b', 1) "
                      "return {c('ttl', 'b'), c('persist', 'a')}", "0");
    assert_string_equal(lua_rig_run(t), "[5 1]");
    assert_int_equal(exec_of(0).n_calls, 3);
}

/* Would break: replicas replay a script at another level than it ran at, or
 * release 0.5.0 gets a flag that it does not know. */
LUA_RIG_TEST(a_script_logs_the_level_at_which_it_ran)
{
    for (unsigned level = SINCE_10; level <= SINCE_11; level++) {
        struct operation exec = {.op = OP_EXEC};

        lua_rig_use(t, 0);
        lua_rig_clear(t);
        t->script_run.level = level;
        t->script_run.default_ttl_ms = 5000;
        lua_rig_script(t, "redis.call('incr', 'a') "
                          "return redis.call('ttl', 'a')", "0");
        assert_string_equal(lua_rig_run(t), level == SINCE_11 ? "5" : "-1");
        assert_int_equal(exec_of(0).flags,
                         level == SINCE_11 ? EXEC_LEVEL_11 : 0);
        exec.value = buf_slice(&t->tasks[0].exec);
        assert_int_equal(operation_level(&exec) == SINCE_11, level == SINCE_11);
    }
}

static const char *copy_in(unsigned database, unsigned level)
{
    lua_rig_clear(t);
    t->script_run.database = database;
    t->script_run.level = level;
    lua_rig_script(t, "redis.call('set', 'a', 1) return "
                      "redis.pcall('copy', 'a', 'b', 'db', 3, 'replace')", "0");
    return lua_rig_run(t);
}

LUA_RIG_TEST(copy_may_name_the_scripts_database)
{
    assert_has(copy_in(3, SINCE_10), "another database");
    assert_has(copy_in(0, SINCE_11), "another database");
    SAYS("return redis.call('exists', 'b')", "0");
    assert_string_equal(copy_in(3, SINCE_11), "1");
    SAYS("return redis.call('get', 'b')", "'1'");
}

static const char *without_b(const char *rest, bool logged)
{
    uint16_t slot = slot_of(slice_str("b"));

    lua_rig_clear(t);
    t->script_run.slots[slot / 8] ^= (uint8_t)(1u << slot % 8);
    lua_rig_script(t, "redis.call('incr', 'a') redis.pcall('get', 'b')", rest);
    t->tasks[0].logged = logged;
    return lua_rig_run(t);
}

LUA_RIG_TEST(keys_of_another_group_end_it)
{
    assert_string_equal(without_b("1 b", false), "!MOVED");
    assert_string_equal(without_b("2 a b", false), "!CROSS_GROUP");
    assert_int_equal(t->script_run.elsewhere.size, 0);
    assert_has(without_b("1 a", false), "-CROSSSLOT");
    assert_has(without_b("0", true), "-CROSSSLOT");
    assert_string_equal(without_b("0", false), "!CROSS_GROUP");
    assert_memory_equal(t->script_run.elsewhere.data, "b", 1);
    SAYS("return redis.call('exists', 'a')", "0");
}

/* Would break: a script is half applied, for example a pop without its push. */
LUA_RIG_TEST(a_full_disk_refuses_the_whole)
{
    SAYS("return redis.call('mset', 'a', 1, 'b', 2)", "+OK");
    lua_rig_clear(t);
    t->script_run.disk_full = true;
    lua_rig_script(t, "return redis.call('del', 'a')", "0");
    lua_rig_script(t, "redis.call('del', 'b') redis.pcall('incr', 'c')", "0");
    assert_string_equal(lua_rig_run(t), "1!DISK_FULL");
}

static const char *multi(uint64_t version)
{
    const struct slice incr[] = {slice_str("incr"), slice_str("a")};
    const struct slice script[] = {slice_str(add), slice_str("1"), incr[1]};
    struct buf checks = {0}, steps = {0}, room = {0}, *value;
    struct operation step, *o;

    exec_check_encode(&(struct exec_check){incr[1], version, 0}, &checks);
    call_encode(&(struct call_words){call_kind(CALL_INCR), incr, 2}, 0, &room,
                &step);
    operation_encode(&step, &steps);
    assert_null(eval_encode(script, 3, false, &room, &step));
    operation_encode(&step, &steps);
    step.argument |= EVAL_UNKNOWN;
    operation_encode(&step, &steps);
    o = lua_rig_task(t, &value);
    eval_encode_multi(&(struct exec){.n_checks = 1, .n_calls = 3,
                                     .checks = buf_slice(&checks),
                                     .calls = buf_slice(&steps)}, value);
    *o = eval_of_multi(incr[1], buf_slice(value));
    buf_release(&checks);
    buf_release(&steps);
    buf_release(&room);
    return lua_rig_run(t);
}

LUA_RIG_TEST(a_multi_is_one_task)
{
    assert_string_equal(multi(7), "noarray");
    lua_rig_clear(t);
    assert_string_equal(
        multi(0), "[1 2 -NOSCRIPT No matching script. Please use EVAL.]");
    /* A MULTI with a WATCH is not run after a script of the same batch, which
     * may have written the watched key. */
    lua_rig_clear(t);
    lua_rig_script(t, add, "1 a");
    assert_string_equal(multi(SCRATCH_HOST_VERSION), "3");
}
