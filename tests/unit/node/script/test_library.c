/* test_library.c - a library's code, and the functions that it registers. */
#include "tests/unit/node/script/library_test.h"

#include <stdio.h>

static const char *load(const char *body)
{
    static char code[400];

    snprintf(code, sizeof code, "#!lua name=lib\n%s", body);
    return FUNCTION("load", "replace", code);
}

/* Would break: a function reads another user's arguments. */
LUA_RIG_TEST(functions_get_their_own_arguments_only)
{
    load("server.register_function('Both', function(...) return {...} end) "
         "redis.register_function('old', function() return ARGV end)");
    assert_string_equal(FCALL("bOTH", "1", "k", "a"), "[['k'] ['a']]");
    lua_rig_clear(t);
    lua_rig_script(t, "return server == redis", "0 secret");
    assert_string_equal(lua_rig_run(t), "1");
    assert_has(FCALL("OLD", "0"), "nonexistent global variable 'ARGV' script: "
                                  "old, on @user_function:2.");
}

/* Would break: each call compiles its library, or old code stays in use. */
LUA_RIG_TEST(a_library_runs_once_for_each_version)
{
    static const char counter[] = "local n = 0 server.register_function('f', "
                                  "function() n = n + 1 return n end)";

    load(counter);
    assert_string_equal(FCALL("f", "0"), "1");
    assert_string_equal(FCALL("f", "0"), "2");
    load(counter);
    assert_string_equal(FCALL("f", "0"), "1");
}

/* Would break: loading writes keys, or leaves scripts without their globals. */
LUA_RIG_TEST(loading_sees_only_the_means_to_register)
{
    assert_has(load("server.call('set', 'k', 1)"), "variable 'call'");
    assert_has(load("local m = math"), "variable 'math'");
    assert_has(load("server.x = 1"), "readonly table");
    assert_has(load("server.log(9, 'x')"), "functions: ERR Invalid debug");
    assert_has(load("local v = server.SERVER_NAME"), "No functions registered");
    assert_has(load("local v = redis.REDIS_VERSION"), "No functions");
    SAYS("return math.floor(server.VALKEY_VERSION_NUM / 65536)", "9");
    load("local r = server.register_function r('f', function() r('g', r) end)");
    assert_has(FCALL("f", "0"), "can only be called on FUNCTION LOAD");
}

LUA_RIG_TEST(bad_registrations_are_refused)
{
    static const char *const cases[][2] = {
        {"r('a-b', r)", "-ERR Function names can only contain"},
        {"r(('a'):rep(257), r)", "at most 256 characters"},
        {"r('f', r) r('F', r)", "-ERR Function already exists in the library"},
        {"r('f')", "only applicable to Lua table"},
        {"r{function_name='f', callback=r, flags={'x'}}", "unknown flag given"},
        {"r{function_name='f', callback=r, 1}", "unknown argument given"},
        {"r{function_name='f'}", "must get a callback"},
        {"r{function_name='f', callback=r, description=('a'):rep(2^20 + 1)}",
         "at most 1 MiB"},
    };
    char body[200];

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        snprintf(body, sizeof body, "local r = server.register_function %s",
                 cases[i][0]);
        assert_has(load(body), cases[i][1]);
        assert_false(t->script_run.logged);
    }
    t->reads_per_ms = 1;
    assert_has(load("while true do end"), "FUNCTION LOAD timeout");
    SAYS("return math.abs(-1)", "1");
}

LUA_RIG_TEST(only_no_writes_functions_are_read_only)
{
    load("local function f() return server.call('incr', 'k') end "
         "server.register_function('writes', f) server.register_function{"
         "function_name='reads', callback=f, flags={'NO-WRITES'}}");
    assert_string_equal(FCALL("writes", "0"), "1");
    assert_has(FCALL_RO("writes", "0"), "script with write flag");
    assert_has(FCALL("reads", "0"), "Write commands are not allowed");
    assert_has(FCALL_RO("reads", "0"), "Write commands are not allowed");
}

/* Would break: a node that cannot read the libraries says "not found". */
LUA_RIG_TEST(without_the_libraries_a_call_is_refused)
{
    lua_rig_script(t, "return 1", "0");
    lua_rig_script(t, "f", "0")->argument |= EVAL_FUNCTION;
    assert_string_equal(lua_rig_run(t), "1!UNAVAILABLE");
}
