/* test_interpreter.c - compiling and running scripts, and locating their
 * errors. */
#include "tests/unit/node/script/script_test.h"

#include <stdio.h>
#include <stdlib.h>

LUA_RIG_TEST(keys_and_arguments_are_its_own)
{
    lua_rig_script(t, "return {KEYS, ARGV}", "2 a b c");
    lua_rig_script(t, "KEYS[1] = 1; return {KEYS, ARGV}", "0 d");
    lua_rig_script(t, "return {KEYS, ARGV}", "0");
    assert_string_equal(lua_rig_run(t),
                        "[['a' 'b'] ['c']] [[1] ['d']] [[] []]");
}

LUA_RIG_TEST(errors_are_worded_as_by_redis)
{
    SAYS("return x", "-ERR user_script:1: Script attempted to access "
                     "nonexistent global variable 'x' script: "
                     "03c387736bb5cc009ff35151572cee04677aa374, on "
                     "@user_script:1.");
    fails("\n\nredis.call('incr')", "-ERR Wrong number of args calling Redis "
                                    "command from script script: ");
    fails("\n\nredis.call('incr')", ", on @user_script:3.");
    fails("\ntable.sort({3, 1, 2, 'a'})", ", on @user_script:2.");
    fails("string.gsub('a', 'a', error)", ", on =[C]:-1.");
    fails("local function f()\nreturn 1 + f() end\nf()", "on @user_script:2.");
    fails("error({err='MINE a\\nb'})", "-MINE a b script: ");
    fails("error({})", "-ERR unknown error script: ");
    fails("error()", "-ERR nil script: ");
    SAYS("return +", "-ERR Error compiling script (new function): "
                     "user_script:1: unexpected symbol near '+'");
    fails("\033Lua", "byte code cannot be loaded");
}

LUA_RIG_TEST(the_first_line_says_whether_it_writes)
{
    fails("#!lua flags=no-writes\nredis.call('del', 'k')", "read-only scripts");
    fails("#!lua\nerror('x')", "user_script:2: x");
    lua_rig_clear(t);
    lua_rig_script(t, "#!lua\nreturn 1", "0")->argument |= EVAL_READ_ONLY;
    lua_rig_script(t, "return redis.pcall('del', 'k')", "0")->argument |=
        EVAL_READ_ONLY;
    assert_string_equal(lua_rig_run(t),
                        "-ERR Can not execute a script with write flag using "
                        "*_ro command. -ERR Write commands are not allowed "
                        "from read-only scripts.");
}

/* Would break: a client that generates a new script per request exhausts
 * memory. */
LUA_RIG_TEST(many_scripts_are_forgotten)
{
    char source[32], answer[16];

    for (unsigned i = 0; i < 2500; i++) {
        snprintf(source, sizeof source, "return %u", i % 1500);
        snprintf(answer, sizeof answer, "%u", i % 1500);
        SAYS(source, answer);
    }
    assert_in_range(strtol(lua_rig_eval(t, "collectgarbage() return gcinfo()"),
                           NULL, 10), 1, 1024);
}
