/* test_script_store.c - the scripts that were loaded. */
#include "tests/unit/node/script/script_test.h"

#include <stdlib.h>

#include "node/machine/calls/script/script_store.h"

static const char *store(enum eval_kind kind, const char *word)
{
    const struct slice words[] = {slice_str(word), slice_str("bytes")};
    struct operation *o;
    struct buf *value;

    lua_rig_clear(t);
    o = lua_rig_task(t, &value);
    eval_encode_store(kind, words, kind == EVAL_EXISTS ? 2 : kind != EVAL_FLUSH,
                      value, o);
    return lua_rig_run(t);
}

#define SHA "e0e1f9fabfc9d4800c877a703b823ac0578ff8db" /* of "return 1" */

LUA_RIG_TEST(a_script_is_kept_under_its_sha)
{
    assert_string_equal(store(EVAL_SOURCE, SHA), "null");
    assert_string_equal(store(EVAL_LOAD, "return 1"), "'" SHA "'");
    assert_true(t->script_run.logged);
    assert_string_equal(store(EVAL_LOAD, "return 1"), "'" SHA "'");
    assert_false(t->script_run.logged);
    assert_string_equal(store(EVAL_SOURCE, SHA), "'return 1'");
    assert_string_equal(store(EVAL_SOURCE, "bytes"), "null");
    assert_string_equal(store(EVAL_EXISTS, SHA), "[1 0]");
    assert_string_equal(store(EVAL_FLUSH, ""), "+OK");
    assert_string_equal(store(EVAL_EXISTS, SHA), "[0 0]");
    assert_has(store(EVAL_LOAD, "return +"), "-ERR Error compiling");
    assert_false(t->script_run.logged);
}

LUA_RIG_TEST(a_full_store_makes_room)
{
    char *source = xcalloc(1, SCRIPT_STORE_SOURCE_MAX + 2);

    memset(source, '-', SCRIPT_STORE_SOURCE_MAX + 1);
    assert_has(store(EVAL_LOAD, source), "at most 1 MiB");
    source[SCRIPT_STORE_SOURCE_MAX] = '\0';
    for (unsigned i = 0; i < 36; i++) {
        source[2] = (char)('0' + i);
        assert_int_equal(store(EVAL_LOAD, source)[0], '\'');
    }
    /* The fixture has only one keyspace, so a script can inspect the script
     * store. */
    SAYS("return {redis.call('hlen', 'scripts'), "
         "redis.call('hget', 'scripts', 'bytes')}", "[33 '33554432']");
    free(source);
}
