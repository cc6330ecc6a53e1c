/* test_sandbox.c - no script exceeds its limits or leaves state behind. */
#include "tests/unit/node/script/script_test.h"

#include <stdio.h>

LUA_RIG_TEST(nothing_keeps_a_script_alive)
{
    times_out("while true do end");
    times_out("local function f() while true do pcall(f) end end f()");
    times_out("local function f() while true do end end "
              "while true do xpcall(f, f) end");
    times_out("local function f(n) for i = 1, n > 0 and 9 or 0 do "
              "coroutine.resume(coroutine.create(f), n - 1) end end f(30)");
    t->reads_per_ms = 1;
    fails("redis.call('set', 'k', 1) while true do end", "after 5 seconds");
    SAYS("while true do redis.call('echo', 'short') end",
         "-ERR Script ended after 5 seconds: nothing was written");
    /* This clock advances when it is read, so interning seems slow. */
    fails("for i = 1, 200 do redis.call('rpush', 'l', ('x'):rep(99)) end "
          "while true do redis.call('lrange', 'l', 0, -1) end",
          "migration_batch_size");
    t->killed = true;
    fails("while true do pcall(redis.call, 'ping') end", "killed by user");
    t->killed = false;
    SAYS("return redis.call('get', 'k')", "null");
}

/* Returns how often the limits are checked while `statement` runs. Table `o`
 * has 2,000 string keys; with `wordy`, the script also gets 2,000 arguments. */
static uint64_t limit_checks(const char *statement, bool wordy)
{
    static struct slice words[2002];
    struct operation *o;
    struct buf *value;
    char source[200];

    snprintf(source, sizeof source,
             "local o = {} for i = 1, 2000 do o['k' .. i] = i end %s",
             statement);
    words[0] = slice_str(source);
    for (size_t i = 1; i < ARRAY_LEN(words); i++)
        words[i] = slice_str("0");
    lua_rig_clear(t);
    t->reads_per_ms = UINT64_MAX;
    o = lua_rig_task(t, &value);
    assert_null(eval_encode(words, wordy ? ARRAY_LEN(words) : 2, false, value,
                            o));
    assert_null(strpbrk(lua_rig_run(t), "-!"));
    return t->clock_reads;
}

/* Would break: with strings whose Lua hashes collide, one call takes many
 * seconds despite the time limit and SCRIPT KILL. */
LUA_RIG_TEST(many_strings_in_one_call_are_no_way_round)
{
    static const char *const calls[] = {
        "redis.call('lrange', 'l', 0, -1)",
        "redis.setresp(3) redis.call('hgetall', 'h')",
        "redis.setresp(3) redis.call('smembers', 's')",
        "cmsgpack.unpack(('\\161a'):rep(2000))",
        "cmsgpack.unpack('\\220\\7\\208' .. ('\\161a'):rep(2000))",
        "struct.unpack(('c1'):rep(2000), ('a'):rep(2000))",
        "string.gsub(('a'):rep(2000), 'a', o)",
        "cjson.encode(o)", "cmsgpack.pack(o)", "table.maxn(o)",
        "return {map = o}"};
    uint64_t enough;

    SAYS("for i = 1, 2000 do redis.call('rpush', 'l', i) "
         "redis.call('hset', 'h', i, i) redis.call('sadd', 's', i) end",
         "null");
    enough = limit_checks("", false) + 100;
    for (size_t i = 0; i < ARRAY_LEN(calls); i++)
        if (limit_checks(calls[i], false) < enough)
            fail_msg("the limits are hardly looked at in %s", calls[i]);
    assert_true(limit_checks("", true) >= enough);
    times_out("pcall(redis.call, 'lrange', 'l', 0, -1)");
}

LUA_RIG_TEST(garbage_does_not_count_in_coroutines)
{
    SAYS("return coroutine.wrap(function() local s, t = ('x'):rep(4e6) "
         "for i = 1, 40 do t = s .. i end return #t end)()", "4000002");
    /* These loops call no function after a yield or after an inner coroutine
     * ends, yet their garbage must be collected. */
    SAYS("local s, t = ('x'):rep(4e6) local f = coroutine.wrap(function() "
         "coroutine.yield() for i = 1, 40 do t = s .. i end "
         "pcall(coroutine.wrap(function() error() end)) "
         "for i = 1, 40 do t = s .. i end end) f() f() "
         "for i = 1, 40 do t = s .. i end return #t", "4000002");
    SAYS("local s, t = ('x'):rep(4e6) local c = coroutine.create(function() "
         "coroutine.yield() for i = 1, 40 do t = s .. i end "
         "xpcall(coroutine.wrap(function() error() end), type) "
         "for i = 1, 40 do t = s .. i end end) "
         "coroutine.resume(c) coroutine.resume(c) "
         "for i = 1, 40 do t = s .. i end return #t", "4000002");
}

LUA_RIG_TEST(memory_ends_a_script_whatever_it_catches)
{
    fails("local s = 'x' while true do s = s .. s end", "at 64 MiB");
    fails("pcall(string.rep, 'x', 1e9) return 1", "at 64 MiB");
    fails("local a, s = {}, ('x'):rep(1e6) "
          "for i = 1, 100 do a[i] = s .. i end", "at 64 MiB");
    /* Garbage does not count toward the memory limit. */
    SAYS("local a, s = ('y'):rep(4e7), ('x'):rep(1e6) "
         "for i = 1, 100 do local b = s .. i; tostring(i) end return #a",
         "40000000");
    SAYS("local a, s = ('y'):rep(4e7), ('x'):rep(1e6) "
         "for i = 1, 100 do local b = s .. i end return #a", "40000000");
    SAYS("local s, p = '', ('x'):rep(2e4) "
         "for i = 1, 400 do s = s .. p end return #s", "8000000");
    fails("local function f() return 1 + f() end f()", "stack overflow");
}

/* Would break: one user's script changes what another's does. */
LUA_RIG_TEST(libraries_cannot_be_changed)
{
    static const char *const tries[] = {
        "x = 1", "redis = 1", "redis.call = 1", "string.len = 1",
        "_G.tostring = 1", "rawset(_G, 'x', 1)", "rawset(math, 'pi', 3)",
        "table.insert(cjson, 1)", "setmetatable(_G, {})",
        "setmetatable(bit, nil)", "getmetatable(_G).__index = {}",
        "getmetatable('').__index.len = 1", "rawset(getmetatable(''), 1, 1)",
        "rawget(getmetatable(''), '__index').len = 1",
        "table.foreach(_G, function(k, v) if k == 'bit' then v.x = 1 end end)",
        "getmetatable('').__index = {}", "getfenv(tostring).x = 1",
        "rawget(_G, 'table').x = 1", "select(2, pairs(struct)).x = 1",
        "loadstring('x = 1')()", "getfenv(0).x = 1",
        "for k, v in pairs(_G) do if k == 'redis' then v.x = 1 end end"};

    for (size_t i = 0; i < ARRAY_LEN(tries); i++)
        fails(tries[i], "Attempt to modify a readonly table");
    SAYS("return {rawget(_G, 'x') == nil, rawget(math, 'pi'), "
         "next(bit) ~= nil}", "[1 3 1]");
}

LUA_RIG_TEST(the_metatable_of_strings_can_be_read)
{
    SAYS("local m = getmetatable('') "
         "return {m.__index.upper('a'), m.__index == string}", "['A' 1]");
}

LUA_RIG_TEST(what_a_script_sets_ends_with_it)
{
    for (unsigned i = 0; i < 2; i++)
        SAYS("local n, set = #KEYS, setfenv; set(0, {}) set(1, {}) return n",
             "0");
    SAYS("return loadstring('return #ARGV')()", "0");
    SAYS("collectgarbage('setpause', 1000) redis.setresp(3)", "null");
    SAYS("return {collectgarbage('setpause', 200), true}", "[200 1]");
}
