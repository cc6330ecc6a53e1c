/* test_inline_scripts.c - which scripts an event loop runs itself. */
#include "tests/unit/node/script/script_test.h"

#include <stdio.h>
#include <unistd.h>

#include "node/shell/scripts/inline_scripts.h"
#include "proto/base/log.h"

enum { MINUTE_US = 60000000, SHORT_US = 50000 };

static const char endless[] = "while true do end";
static struct inline_scripts *s;
static uint64_t now_us;
static unsigned lines;

/* A mock store without keys. A key that ends in D needs a disk read, and one
 * that ends in Z makes the thread sleep. */
static enum status read_record(void *arg UNUSED, struct slice key,
                               uint32_t want UNUSED,
                               struct slice *record UNUSED, size_t *size)
{
    *size = 0;
    if (key.data[key.size - 1] == 'Z')
        usleep(2 * SHORT_US);
    return key.data[key.size - 1] == 'D' ? STATUS_INCOMPLETE : STATUS_NOT_FOUND;
}

static struct operation *batch_of(const char *source)
{
    lua_rig_clear(t);
    t->script_run.slow = false;
    return lua_rig_script(t, source, "0");
}

static enum inline_outcome run_batch(void)
{
    return inline_scripts_run(s, &t->script_run, now_us, read_record, NULL);
}

static enum inline_outcome run(const char *source)
{
    batch_of(source);
    inline_scripts_turn(s);
    return run_batch();
}

static void is_aborted_even_if_caught(const char *source)
{
    static const char *const around[][2] = {
        {"", ""},
        {"return {pcall(function()", "end)}"},
        {"return {xpcall(function()", "end, type)}"},
        {"return {coroutine.resume(coroutine.create(function()", "end))}"}};
    char text[400];

    for (size_t i = 0; i < ARRAY_LEN(around); i++) {
        snprintf(text, sizeof text, "%s %s %s", around[i][0], source,
                 around[i][1]);
        now_us += MINUTE_US;
        if (run(text) != INLINE_ABORTED)
            fail_msg("not aborted: %s", text);
    }
}

/* Would break: a script stalls the event loop in one uninterruptible step; or
 * it fails on the loop's tighter limits instead of moving to a thread. */
LUA_RIG_TEST(what_may_take_long_is_left_to_a_thread)
{
    static const char *const sources[] = {
        "redis.pcall('get', 'D')",
        "redis.pcall('keys', '{a}*')",
        "redis.pcall('lcs', 'a', 'b')",
        "redis.pcall('sort', 'a', 'by', ('x'):rep(200) .. '*')",
        "redis.pcall('setrange', 'a', 2e6, 'x') redis.pcall('pfcount', 'a')",
        "local x = ('x'):rep(4e4) redis.pcall('exists', x, x)",
        "local x = ('x'):rep(4e4) return {x, x}",
        "local x = ('x'):rep(7e4)",
        "local x for i = 1, 5e4 do x = {x} end",
        "cjson.decode('[' .. ('1,'):rep(5000) .. '1]')",
        ("local function f(n) if n > 0 then "
         "('a'):gsub('a', function() f(n - 1) end) end end f(60)")};

    s = inline_scripts_new(MINUTE_US);
    for (size_t i = 0; i < ARRAY_LEN(sources); i++) {
        is_aborted_even_if_caught(sources[i]);
        assert_int_equal(lua_rig_run(t)[0], '[');
        now_us += MINUTE_US;
        assert_int_equal(run("return redis.call('incr', 'n')"), INLINE_DONE);
        assert_int_equal(t->script_run.done, 1);
        assert_true(t->script_run.logged);
    }
    inline_scripts_free(s);
    s = inline_scripts_new(INLINE_SCRIPTS_BATCH_US);
    is_aborted_even_if_caught(endless);
    is_aborted_even_if_caught("('a'):rep(99):find(('a*'):rep(20) .. 'b')");
    inline_scripts_free(s);
}

LUA_RIG_TEST(some_batches_are_not_tried)
{
    static char large[SCRIPT_CONTEXT_LOOP_BYTES + 1];

    s = inline_scripts_new(MINUTE_US);
    assert_int_equal(run(memset(large, ' ', sizeof large - 1)), INLINE_SKIPPED);
    batch_of("f")->argument |= EVAL_FUNCTION;
    assert_int_equal(run_batch(), INLINE_SKIPPED);
    batch_of("return 1")->argument = EVAL_LOAD;
    assert_int_equal(run_batch(), INLINE_SKIPPED);
    batch_of("return 1");
    t->script_run.slow = true;
    assert_int_equal(run_batch(), INLINE_SKIPPED);
    inline_scripts_free(s);
}

static void count_line(enum log_level level UNUSED, const char *line UNUSED)
{
    lines++;
}

/* Would break: scripts that are aborted on the event loop and rerun on a thread
 * write, publish or log twice. */
LUA_RIG_TEST(an_aborted_batch_leaves_nothing)
{
    static const char add[] =
        "redis.call('publish', 'c', 'm') return redis.call('incr', 'n')";

    s = inline_scripts_new(MINUTE_US);
    log_set(count_line, LOG_LEVEL_DEBUG);
    batch_of(add);
    lua_rig_script(t, "redis.call('publish', 'c', 'm') redis.log(3, 'x') "
                      "return redis.call('incr', 'D')", "0");
    lua_rig_script(t, add, "0");
    assert_int_equal(run_batch(), INLINE_ABORTED);
    assert_string_equal(lua_rig_run(t), "1 1 2");
    assert_int_equal(lines, 1);
    assert_int_equal(t->tasks[0].messages.size, t->tasks[2].messages.size);
    assert_int_equal(t->tasks[1].messages.size, t->tasks[2].messages.size);
    inline_scripts_free(s);
}

LUA_RIG_TEST(time_without_the_processor_does_not_count)
{
    s = inline_scripts_new(SHORT_US);
    assert_int_equal(run("return type(redis.call('get', 'Z'))"), INLINE_DONE);
    inline_scripts_free(s);
}

LUA_RIG_TEST(wasted_time_is_bounded)
{
    s = inline_scripts_new(SHORT_US);
    assert_int_equal(run(endless), INLINE_ABORTED);
    /* The endless script has used up the loop's time budget, so even a short
     * one is left to a thread. */
    assert_int_equal(run("return 1"), INLINE_SKIPPED);
    now_us += UINT64_C(90) * SHORT_US;
    assert_int_equal(run("return 1"), INLINE_DONE);
    /* The budget has recovered, but the script that was aborted is not tried
     * again yet. */
    assert_int_equal(run(endless), INLINE_SKIPPED);
    now_us += MINUTE_US;
    assert_int_equal(run(endless), INLINE_ABORTED);
    inline_scripts_free(s);

    /* Test the limit per event loop iteration. */
    s = inline_scripts_new(INLINE_SCRIPTS_BATCH_US);
    for (unsigned i = 0; i < INLINE_SCRIPTS_TURN_BATCHES; i++) {
        batch_of(endless);
        run_batch();
        now_us += MINUTE_US;
    }
    assert_int_equal(run_batch(), INLINE_SKIPPED);
    assert_int_equal(run(endless), INLINE_ABORTED);
    inline_scripts_free(s);
}
