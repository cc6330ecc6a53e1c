/* test_call_level.c - new options of old calls. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/call/call_check.h"
#include "proto/call/call_level.h"
#include "tests/unit/proto/typed_call.h"

static void assert_level(const char *line, unsigned level)
{
    struct buf room = {0}, words = {0};
    struct operation o = typed_call(line, &room);
    struct call_words w;

    assert_int_equal(call_level(&o), level);
    assert_int_equal(call_decode(&o, &words, &w), STATUS_OK);
    assert_int_equal(call_words_level(&w), level);
    o = typed_exec((struct exec){0}, line, &room);
    assert_int_equal(call_level(&o), level);
    buf_release(&room);
    buf_release(&words);
}

/* Broken: a replica of level 5 rejects what the others execute. */
static void new_options_and_calls_need_level_6(void **state UNUSED)
{
    static const char *const lines[] = {
        "SET k v EX 1 ifeq w", "BITCOUNT k 1", "ZRANK k m WITHSCORE",
        "ZREVRANK k m WITHSCORE", "HSCAN k 0 COUNT 1 NOVALUES",
        "ZSCAN k 0 NOSCORES MATCH x", "XREAD COUNT 1 STREAMS k l 0 +",
        "PFADD k"};

    for (size_t i = 0; i < ARRAY_LEN(lines); i++)
        assert_level(lines[i], 6);
}

/* Broken: a command that worked fails until the upgrade. */
static void keys_values_and_patterns_are_no_options(void **state UNUSED)
{
    static const char *const lines[] = {
        "SET ifeq ifeq NX", "BITCOUNT k", "BITCOUNT k 1 2", "ZRANK k withscore",
        "HSCAN novalues 0 MATCH novalues", "XREAD STREAMS k + 0 0",
        "XRANGE k - +"};

    for (size_t i = 0; i < ARRAY_LEN(lines); i++)
        assert_level(lines[i], 5);
}

/* Broken: a new replica executes what an old leader has logged and rejected. */
static void a_call_of_level_5_has_no_new_option(void **state UNUSED)
{
    static const char *const lines[] = {
        "SET k v IFEQ w", "SET k v EX IFEQ IFEQ w EX 1", "BITCOUNT k 1",
        "HSCAN k 0 NOVALUES", "XREAD STREAMS k +"};
    struct buf room = {0}, words = {0};
    struct call_words w;

    for (size_t i = 0; i < ARRAY_LEN(lines); i++) {
        struct operation o = typed_call(lines[i], &room);
        o.argument &= ~(uint64_t)CALL_NEW_OPTION;
        assert_int_equal(call_level(&o), 5);
        assert_int_equal(call_decode(&o, &words, &w), STATUS_OK);
        assert_int_equal(call_new_option(&w), 0);
    }
    buf_release(&room);
    buf_release(&words);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(new_options_and_calls_need_level_6),
        cmocka_unit_test(keys_values_and_patterns_are_no_options),
        cmocka_unit_test(a_call_of_level_5_has_no_new_option),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
