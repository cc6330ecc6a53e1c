/* test_redis_api.c - the table `redis`. */
#include "tests/unit/node/script/script_test.h"

#include <stdio.h>

#include "proto/base/log.h"
#include "proto/levels.h"

LUA_RIG_TEST(arguments_are_strings_and_numbers)
{
    SAYS("return {redis.call('echo', 2^53 - 1), redis.call('echo', 0.1)}",
         "['9007199254740991' '0.1']");
    lua_rig_clear(t);
    t->script_run.level = LEVEL_OF_SHORT_LUA_NUMBERS - 1;
    lua_rig_script(t, "return redis.call('echo', 0.1)", "0");
    assert_string_equal(lua_rig_run(t), "'0.10000000000000001'");
    fails("redis.call()", "at least one argument");
    SAYS("return redis.pcall('echo', {}).err",
         "'ERR Lua redis lib command arguments must be strings or integers'");
}

/* As in Redis, an error does not roll back a script's earlier writes. */
LUA_RIG_TEST(what_was_written_before_an_error_stays)
{
    fails("redis.call('set', 'k', 'v') redis.call('incr', 'k') "
          "redis.call('del', 'k')", "-ERR value is not an integer");
    SAYS("return redis.call('get', 'k')", "'v'");
}

LUA_RIG_TEST(helpers_answer_as_in_redis)
{
    SAYS("return {redis.error_reply('-A b'), redis.error_reply('word'), "
         "redis.status_reply('s'), redis.status_reply(1)}",
         "[-A b -ERR word +s -ERR wrong number or type of arguments]");
    SAYS("return redis.sha1hex('')",
         "'da39a3ee5e6b4b0d3255bfef95601890afd80709'");
    SAYS("redis.set_repl(redis.REPL_NONE) return {redis.replicate_commands(), "
         "redis.REDIS_VERSION, redis.acl_check_cmd('get', 'k')}",
         "[1 '7.2.4' 1]");
    fails("redis.setresp(4)", "must be 2 or 3");
    fails("redis.set_repl(9)", "Invalid replication flags");
    fails("redis.acl_check_cmd('nothing')", "Invalid command passed");
}

LUA_RIG_TEST(scripts_see_the_version_of_redis)
{
    SAYS("return {redis.REDIS_VERSION, server.REDIS_VERSION_NUM}",
         "['7.2.4' 459268]");
}

static char logged[512];

static void keep_line(enum log_level level UNUSED, const char *line)
{
    snprintf(logged, sizeof logged, "%s", line);
}

/* Would break: a script can forge lines in the audit log. */
LUA_RIG_TEST(a_line_of_the_log_stays_one)
{
    log_set(keep_line, LOG_LEVEL_INFO);
    SAYS("redis.log(redis.LOG_WARNING, 'a\"\\nb', 1, ('x'):rep(999))", "null");
    log_set(NULL, LOG_LEVEL_INFO);
    assert_has(logged, "script_says text=\"a??b 1 xxx");
    assert_has(logged, "xxx\"");
    fails("redis.log(9, 'a')", "Invalid debug level");
}
