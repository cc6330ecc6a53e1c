/* test_builtins.c - the Lua library functions that are replaced or guarded. */
#include "tests/unit/node/script/script_test.h"

#include <stdio.h>

LUA_RIG_TEST(os_has_only_a_clock_that_advances)
{
    SAYS("return {next(os), next(os, 'clock')}", "['clock']");
    fails("os.clock = nil", "readonly table");
    t->reads_per_ms = 1;
    SAYS("local start = os.clock() while os.clock() - start < 1 do end "
         "return os.clock() - start", "1");
}

LUA_RIG_TEST(nothing_leads_out)
{
    SAYS("local all = {} for _, name in ipairs{'io', 'debug', 'require', "
         "'package', 'module', 'dofile', 'loadfile', 'print', 'newproxy'} do "
         "all[#all + 1] = rawget(_G, name) and name end return all", "[]");
    SAYS("return {select(2, loadstring(string.dump(function() end)))}",
         "['byte code cannot be loaded']");
    SAYS("local code = {string.dump(function() end)} "
         "return load(function() return table.remove(code) end)", "null");
    SAYS("local code = {'4', 'return '} "
         "return load(function() return table.remove(code) end)()", "4");
}

LUA_RIG_TEST(errors_are_caught_as_in_redis)
{
    SAYS("return {pcall(redis.call, 'nothing')}",
         "[null 'ERR Unknown Redis command called from script']");
    SAYS("return {pcall(function(a) return a, 2 end, 1)}", "[1 1 2]");
    SAYS("return {xpcall(function() error('a', 0) end, "
         "function(e) return e .. 'b' end)}", "[null 'ab']");
}

LUA_RIG_TEST(tables_work_as_ever)
{
    SAYS("local a = {3, 1} table.insert(a, 2) table.insert(a, 1, 4) "
         "return {table.remove(a, 2), table.remove(a), a, table.remove({})}",
         "[3 2 [4 1]]");
    SAYS("local a = {3, 1, 2} table.sort(a) return {unpack(a, 2)}", "[2 3]");
    SAYS("local a = {3, 1, 2} table.sort(a, function(x, y) return x > y end) "
         "return a", "[3 2 1]");
    SAYS("return {table.maxn{1, [7] = 1, ['9'] = 1}, table.maxn{[-1] = 1}}",
         "[7 0]");
    SAYS("return {('ab'):rep(3), ('ab'):rep(0), (''):rep(2e9)}",
         "['ababab' '' '']");
}

LUA_RIG_TEST(foreach_sees_what_a_library_has)
{
    SAYS("return table.foreach(string, function(name, f) "
         "if f == string.upper then return name end end)", "'upper'");
}

/* Would break: each of these calls takes minutes or overflows a buffer. */
LUA_RIG_TEST(extreme_arguments_do_no_harm)
{
    times_out("table.insert({}, -2^31, 1)");
    times_out("local a = {1, 2, 3, 4} for i = 29, 2, -1 do a[2^i] = 1 end "
              "a[5] = 1 for i = 1, 1e9 do table.remove(a, 1) end");
    fails("unpack({1, 2, 3}, -2, 2^31 - 1)", "too many results");
    SAYS("return {bit.tohex(65535, -2^31), bit.tohex(255, 2), bit.tohex(1)}",
         "['0000FFFF' 'ff' '00000001']");
}

LUA_RIG_TEST(random_numbers_differ_unless_seeded)
{
    char first[64];

    snprintf(first, sizeof first, "%s",
             lua_rig_eval(t, "return math.random(2^30)"));
    assert_string_not_equal(lua_rig_eval(t, "return math.random(2^30)"), first);
    SAYS("math.randomseed(0) return {math.random(100), math.random(5, 5)}",
         "[18 5]");
    fails("math.random(0)", "interval is empty");
}
