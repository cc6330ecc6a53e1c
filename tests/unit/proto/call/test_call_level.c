/* test_call_level.c - the feature level that each Redis command and option
 * needs. */
#include <stdio.h>

#include "tests/unit/test.h"

#include "proto/call/answer.h"
#include "proto/call/call_check.h"
#include "proto/call/call_level.h"
#include "proto/call/eval.h"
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

/* Breaks if a request's flags hide the level of its commands or its reply. */
TEST(a_request_needs_the_highest_level_in_it)
{
    static const unsigned flags[] = {0, EVAL_BATCH, EVAL_RULES, EVAL_MAY_CROSS};
    struct buf room = {0}, value = {0};
    struct operation o = typed_exec((struct exec){0}, "GET k;DELEX k", &room);
    struct exec e;

    assert_int_equal(exec_decode(o.value, &e), STATUS_OK);
    eval_encode_multi(&e, &value);
    for (size_t i = 0; i < ARRAY_LEN(flags); i++) {
        struct operation multi = eval_of_multi(o.key, buf_slice(&value));
        multi.argument |= flags[i];
        assert_int_equal(operation_level(&multi), 8);
    }
    o.flags = OPERATION_ANY_GROUP;
    assert_int_equal(operation_level(&o), 8);
    buf_clear(&value);
    answer_text(&value, ANSWER_DECIMAL, slice_str("1"));
    o = typed_exec((struct exec){.answer = buf_slice(&value)}, "DEL k", &room);
    assert_int_equal(operation_level(&o), 8);
    buf_release(&room);
    buf_release(&value);
}

/* Breaks if an argument of a lower level hides what the call needs. */
TEST(value_conditions_need_level_8)
{
    assert_level("INCREX k", 8);
    assert_level("DELEX k IFEQ v", 8);
    assert_level("DIGEST \"\"", 8);
    assert_level("SET k v GET EX 1 ifdeq d", 8);
    assert_level("SET k v IFNE IFEQ", 8);
    assert_level("SET k v IFEQ IFNE", 6);
    assert_level("SET ifne ifne EX ifne", 5);
}

/* Would break: replicas of level 6 refuse a logged call that others run. */
TEST(an_absent_name_needs_its_mark_and_level)
{
    const struct slice words[] = {{0}, slice_str(""), slice_str("k")};
    struct buf value = {0};
    struct operation o;

    call_encode(&(struct call_words){call_kind(CALL_DEL), words, 3}, 0, &value,
                &o);
    assert_true(slice_equal(o.key, words[2]));
    assert_int_equal(operation_check_logged(&o), STATUS_OK);
    assert_int_equal(call_level(&o), 7);
    o.argument = CALL_DEL;
    assert_int_equal(operation_check_logged(&o), STATUS_KEY_EMPTY);
    buf_release(&value);
}

/* Breaks if a replica of level 5 rejects what the others execute. */
TEST(new_options_and_calls_need_level_6)
{
    static const char *const lines[] = {
        "SET k v EX 1 ifeq w", "BITCOUNT k 1", "ZRANK k m WITHSCORE",
        "ZREVRANK k m WITHSCORE", "HSCAN k 0 COUNT 1 NOVALUES",
        "ZSCAN k 0 NOSCORES MATCH x", "XREAD COUNT 1 STREAMS k l 0 +",
        "PFADD k"};

    for (size_t i = 0; i < ARRAY_LEN(lines); i++)
        assert_level(lines[i], 6);
}

/* Breaks if a key or value that looks like a newer option makes a command fail
 * until the cluster is upgraded. */
TEST(keys_values_and_patterns_are_no_options)
{
    static const char *const lines[] = {
        "SET ifeq ifeq NX", "BITCOUNT k", "BITCOUNT k 1 2", "ZRANK k withscore",
        "HSCAN novalues 0 MATCH novalues", "XREAD STREAMS k + 0 0",
        "XRANGE k - +"};

    for (size_t i = 0; i < ARRAY_LEN(lines); i++)
        assert_level(lines[i], 5);
}

/* Breaks if a new replica executes what an old leader has logged and
 * rejected. */
TEST(a_call_of_level_5_has_no_new_option)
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

static unsigned level_with(const char *commands, int bytes)
{
    struct buf room = {0};
    struct operation o;
    unsigned level;
    char line[4200];

    snprintf(line, sizeof line, "%s %0*d", commands, bytes, 1);
    o = typed_exec((struct exec){0}, line, &room);
    level = call_level(&o);
    buf_release(&room);
    return level;
}

/* Breaks if below level 7, a MULTI pops a job and then cannot add it. */
TEST(a_long_member_needs_level_7)
{
    assert_int_equal(level_with("LPOP l;ZADD z NX 1", 4097), 7);
    assert_int_equal(level_with("ZINCRBY z 1", 4097), 7);
    assert_int_equal(level_with("GEOADD z 1 1", 4097), 7);
    assert_int_equal(level_with("ZADD z 1", 4096), 5);
    assert_int_equal(level_with("ZADD z XX 1", 4097), 5);
    assert_int_equal(level_with("ZREM z", 4097), 5);
}

/* Breaks if below level 7, a MULTI runs without one of its commands. */
TEST(the_additions_of_redis_8_need_level_7)
{
    assert_level("XDELEX s IDS 1 1", 7);
    assert_level("XACKDEL s g IDS 1 1", 7);
    assert_level("XADD s NOMKSTREAM MAXLEN ~ 1 LIMIT 1 acked * f v", 7);
    assert_level("XTRIM s DELREF MINID 1", 7);
    assert_level("BITOP one d a", 7);
    assert_level("XADD acked MAXLEN 1 * acked acked", 5);
    assert_level("BITOP OR one one", 6);
}
