/* script_test.h - setup and assertions shared by the script tests. */
#ifndef TESTS_UNIT_NODE_SCRIPT_SCRIPT_TEST_H
#define TESTS_UNIT_NODE_SCRIPT_SCRIPT_TEST_H

#include "tests/unit/test.h"

#include "tests/unit/node/script/lua_rig.h"

static struct lua_rig *t;

static inline int lua_rig_setup(void **state UNUSED)
{
    t = lua_rig_new();
    return 0;
}

static inline int lua_rig_teardown(void **state UNUSED)
{
    lua_rig_free(t);
    return 0;
}

#define LUA_RIG_TEST(f) TEST_WITH(f, lua_rig_setup, lua_rig_teardown)

#define SAYS(source, expected)                                                 \
    assert_string_equal(lua_rig_eval(t, source), expected)

static inline void assert_has(const char *text, const char *part)
{
    if (!strstr(text, part))
        fail_msg("no \"%s\" in \"%.200s\"", part, text);
}

/* Asserts that the script fails with an error that contains `part`. */
static inline void fails(const char *source, const char *part)
{
    const char *text = lua_rig_eval(t, source);

    assert_has(text, part);
    assert_int_equal(text[0], '-');
}

/* Asserts that the time limit stops a long-running script. */
static inline void times_out(const char *source)
{
    t->reads_per_ms = 1;
    lua_rig_clear(t);
    t->script_run.slow = false;
    lua_rig_script(t, source, "0");
    assert_string_equal(lua_rig_run(t), "!INCOMPLETE");
    /* The time limit stopped it, not the memory limit. */
    assert_true(t->clock_reads >=
                SCRIPT_CONTEXT_QUICK_MS);
    t->reads_per_ms = 0;
}

#endif
