/* test_values.c - conversion between command replies and Lua values. */
#include "tests/unit/node/script/script_test.h"

#include <stdio.h>

LUA_RIG_TEST(values_become_answers)
{
    SAYS("return {1.9, -1.9, 'a', true, false, {}, {1, nil, 3}, type}",
         "[1 -1 'a' 1 null [] [1] null]");
    SAYS("return {0/0, 1e300}", "[-9223372036854775808 -9223372036854775808]");
    SAYS("return {{ok='a\\r\\nb'}, {err='E e'}, {double=1.5}, {big_number='1'},"
         "{verbatim_string={format='md', string='s'}}, {map={a=1}}, "
         "{set={b=1}}, {verbatim_string={}, 7}}",
         "[+a  b -E e 1.5d (1 =md :s map['a' 1] set['b'] [7]]");
    SAYS("redis.setresp(3) return {true, false}", "[#1 #0]");
    SAYS("return setmetatable({}, {__index = error})", "[]");
}

LUA_RIG_TEST(answers_become_values_by_the_protocol)
{
    static const char calls[] =
        "return {redis.call('zscore', 'z', 'a'), redis.call('hgetall', 'h'), "
        "redis.call('smembers', 's'), "
        "redis.call('zrange', 'z', 0, 0, 'withscores'), "
        "redis.call('get', 'none'), 0}";
    char source[300];

    SAYS("redis.call('zadd', 'z', 0.5, 'a') redis.call('sadd', 's', 'm') "
         "return {redis.call('hset', 'h', 'f', 'v'), redis.call('type', 'h')}",
         "[1 +hash]");
    SAYS(calls, "['0.5' ['f' 'v'] ['m'] ['a' '0.5'] null 0]");
    snprintf(source, sizeof source, "redis.setresp(3) %s", calls);
    SAYS(source, "[0.5d map['f' 'v'] set['m'] [['a' 0.5d]]]");
}

LUA_RIG_TEST(no_answer_is_endless)
{
    assert_has(lua_rig_eval(t, "local a = {} a[1] = a return a"),
               "[[-ERR reached lua stack limit]]");
    fails("local a = ('x'):rep(1e4) for i = 1, 60 do a = {a, a} end return a",
          "too much at once");
}
