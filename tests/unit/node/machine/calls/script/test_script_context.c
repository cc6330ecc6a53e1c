/* test_script_context.c - the commands of a script, and its sender's rights. */
#include "tests/unit/node/script/script_test.h"

#include "proto/slot.h"

static const char *limited(const char *source)
{
    static const char grants[] = "\1\1r\1\1b\2\1b\2\1w";
    struct buf value = {0};
    struct operation *o;
    const char *text;

    lua_rig_clear(t);
    o = lua_rig_script(t, source, "0");
    eval_encode_limited(o, slice_str(grants), &value, o);
    text = lua_rig_run(t);
    buf_release(&value);
    return text;
}

LUA_RIG_TEST(counts_and_channels_need_rights)
{
    lua_rig_use(t, KEYSPACE_TOGETHER);
    assert_has(limited("redis.call('dbsize')"), "can't access");
    assert_has(limited("redis.call('randomkey')"), "can't access");
    assert_has(limited("redis.call('pubsub', 'channels')"), "can't access");
    assert_has(limited("redis.call('pubsub', 'numsub', 'r', 'w')"),
               "can't access");
    assert_string_equal(
        limited("local may = redis.acl_check_cmd return {may('info'), "
                "may('pubsub', 'numsub', 'r'), not may('dbsize'), "
                "not may('slowlog', 'get'), not may('acl', 'list')}"),
        "[1 1 1 1 1]");
}

LUA_RIG_TEST(blocking_commands_do_not_wait)
{
    SAYS("return redis.call('blpop', 'l', 0)", "null");
    SAYS("local r = redis.call r('rpush', 'l', 'a', 'b', 'c', 'd') "
         "r('zadd', 'z', 1, 'x', 2, 'y') "
         "return {r('blpop', 'l', 0), r('brpop', 'l', 0), "
         "r('brpoplpush', 'l', 'm', 0), "
         "r('blmove', 'l', 'm', 'left', 'left', 0), "
         "r('bzpopmin', 'z', 0), r('bzpopmax', 'z', 0)}",
         "[['l' 'a'] ['l' 'd'] 'c' 'b' ['z' 'x' '1'] ['z' 'y' '2']]");
    SAYS("return redis.call('exists', 'l', 'z', 'm')", "1");
}

/* Would break: a script lists keys that its user may not read. */
LUA_RIG_TEST(lists_need_the_right_to_their_beginning)
{
    lua_rig_use(t, KEYSPACE_TOGETHER);
    assert_string_equal(limited("return redis.call('keys', 'r*')"), "[]");
    assert_has(limited("return redis.call('keys', 'w*')"), "can't access");
    assert_has(limited("return redis.call('keys', '[r]*')"), "can't access");
    assert_has(limited("return redis.call('scan', 0)"), "can't access");
    assert_string_equal(
        limited("local may = redis.acl_check_cmd return {"
                "may('scan', 0, 'match', 'r*'), may('keys', 'b'), "
                "not may('keys', '*'), not may('scan', 0)}"),
        "[1 1 1 1]");
}

LUA_RIG_TEST(commands_without_keys_are_few)
{
    SAYS("return {redis.call('ping'), redis.call('time'), "
         "redis.call('ECHO', 'a')}", "[+PONG ['1000' '0'] 'a']");
    fails("redis.call('swapdb', 0, 1)", "not allowed from script");
    SAYS("return redis.call('xread', 'block', 0, 'streams', 'k', 0)", "null");
    fails("redis.call('time', 1)", "Wrong number of args");
    SAYS("return redis.call('blmpop', 0, 1, 'k', 'left')", "null");
}

LUA_RIG_TEST(messages_wait_for_the_log)
{
    SAYS("return redis.call('spublish', 'c', 'mm')", "0");
    assert_true(t->script_run.logged);
    assert_int_equal(t->tasks[0].messages.size, 12);
    assert_memory_equal(t->tasks[0].messages.data, "\1\1\0\0\0c\2\0\0\0mm", 12);
}

/* Would break: a script logs a write with an invalid key or an excessive size,
 * which no replica can execute. */
LUA_RIG_TEST(keys_that_cannot_be_are_not_written)
{
    fails("redis.call('set', '', 1)", "the key is empty");
    fails("redis.call('set', ('k'):rep(65536), 1)", "longer than 65535");
    SAYS("return redis.call('exists', '')", "0");
    fails("redis.call('set', 'k', ('v'):rep(2^24 + 1))", "too much at once");
    fails("for i = 0, 16384 do redis.call('incr', 'k') end", "too much");
    SAYS("return redis.call('exists', 'k')", "0");
}

/* Would break: undeclared keys bypass permission checks. */
LUA_RIG_TEST(each_command_needs_its_rights)
{
    assert_string_equal(
        limited("local a = {} for i, c in ipairs{{'get', 'r1'}, {'get', 'w1'}, "
                "{'set', 'w1', 1}, {'set', 'r1', 1}, {'incr', 'w1'}, "
                "{'incr', 'b1'}, {'mget', 'r1', 'x'}, {'publish', 'w', 1}, "
                "{'publish', 'r', 1}, {'sort_ro', 'r1', 'by', 'r*'}} do "
                "local x = redis.pcall(unpack(c)) "
                "a[i] = type(x) == 'table' and x.err and 0 or 1 "
                "assert(redis.acl_check_cmd(unpack(c)) == (a[i] == 1)) end "
                "return a"),
        "[1 0 1 0 0 1 0 1 0 0]");
}
