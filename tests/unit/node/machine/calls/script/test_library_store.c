/* test_library_store.c - the subcommands of FUNCTION. */
#include "tests/unit/node/script/library_test.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/machine/calls/script/library_store.h"
#include "proto/rdb/rdb_io.h"

static void add_dumped(struct buf *body, const char *code)
{
    buf_u8(body, RDB_OPCODE_FUNCTION);
    rdb_write_string(body, slice_str(code));
}

/* Runs FUNCTION RESTORE with the payload `body`, which it releases. Returns the
 * reply. */
static const char *restore(struct buf *body, const char *policy)
{
    const char *text;

    rdb_payload_finish(body, 0, RDB_VERSION_VALKEY_9);
    text = function_of((struct slice[]){slice_str("restore"), buf_slice(body),
                                        slice_str(policy)}, 3);
    buf_release(body);
    return text;
}

/* Would break: a failed FUNCTION LOAD or RESTORE leaves some of its libraries
 * or functions behind. */
LUA_RIG_TEST(changes_are_atomic)
{
    struct buf body = {0};

    FUNCTION("load", LIBRARY("a", "f", "return 1"));
    FUNCTION("load", LIBRARY("b", "g", "return 2"));
    assert_has(FUNCTION("load", LIBRARY("a", "h", "")), "'a' already exists");
    assert_has(FUNCTION("load", "replace", LIBRARY("a", "G", "")),
               "Function G already exists");
    add_dumped(&body, LIBRARY("c", "h", ""));
    add_dumped(&body, LIBRARY("b", "i", ""));
    assert_has(restore(&body, "append"), "Library b already exists");
    add_dumped(&body, LIBRARY("c", "h", ""));
    body.size--;
    assert_has(restore(&body, "flush"), "Failed loading library payload");
    assert_has(FCALL("h", "0"), "Function not found");
    assert_string_equal(FCALL("f", "0"), "1");

    add_dumped(&body, LIBRARY("a", "g", "return 3"));
    add_dumped(&body, LIBRARY("b", "f", "return 4"));
    assert_string_equal(restore(&body, "replace"), "+OK");
    assert_string_equal(FCALL("f", "0"), "4");
}

LUA_RIG_TEST(libraries_can_be_deleted_on_a_full_disk)
{
    const struct slice words[] = {slice_str("delete"), slice_str("a")};
    struct operation *o;
    struct buf *value;

    FUNCTION("load", LIBRARY("a", "f", ""));
    FUNCTION("load", LIBRARY("b", "g", ""));
    lua_rig_clear(t);
    t->script_run.disk_full = true;
    o = lua_rig_task(t, &value);
    assert_null(function_encode(words, ARRAY_LEN(words), value, o));
    assert_string_equal(lua_rig_run(t), "+OK");
}

LUA_RIG_TEST(number_and_size_are_bounded)
{
    char *code = xcalloc(1, LIBRARY_CODE_MAX + 2);
    struct buf body = {0};

    for (int i = 0; i < LIBRARY_SET_LIBRARIES_MAX; i++) {
        snprintf(code, 100, LIBRARY("l%d", "f%d", ""), i, i);
        add_dumped(&body, code);
    }
    assert_string_equal(restore(&body, "flush"), "+OK");
    assert_has(FUNCTION("load", LIBRARY("a", "f", "")), "1024 libraries");
    FUNCTION("flush");
    assert_has(FUNCTION("load", "#!lua name=a\nfor i = 0, 16384 do "
                        "server.register_function('f' .. i, server.log) end"),
               "16384 functions");
    for (int i = 0; i < 8; i++) {
        memset(code, ' ', LIBRARY_CODE_MAX);
        code[snprintf(code, 100, LIBRARY("l%d", "f%d", ""), i, i)] = ' ';
        assert_has(FUNCTION("load", code), i < 7 ? "'l" : "at most 8 MiB");
    }
    code[LIBRARY_CODE_MAX] = ' ';
    assert_has(FUNCTION("load", code), "at most 1 MiB");
    free(code);
}

LUA_RIG_TEST(flush_removes_damaged_libraries)
{
    /* Damage the stored libraries. The fixture keeps them in an ordinary key,
     * which a script can overwrite. */
    SAYS("redis.call('set', 'functions', 'x')", "null");
    library_version++;
    assert_has(FUNCTION("list"), "damaged");
    assert_has(FCALL("f", "0"), "damaged");
    assert_string_equal(FUNCTION("flush"), "+OK");
    assert_string_equal(FUNCTION("list"), "[]");
}
