/* test_call_level.c - the mark of options that old logs may hold. */
#include "tests/unit/test.h"

#include "proto/call/call_level.h"
#include "tests/unit/proto/typed_call.h"

static bool is_marked(const char *line)
{
    struct buf room = {0};
    const bool marked = typed_call(line, &room).argument & CALL_NEW_OPTION;

    buf_release(&room);
    return marked;
}

/* Would break: replay runs a call that was refused when it was logged. */
TEST(an_absent_name_needs_its_mark)
{
    const struct slice words[] = {{0}, slice_str(""), slice_str("k")};
    struct buf value = {0};
    struct operation o;

    call_encode(&(struct call_words){call_kind(CALL_DEL), words, 3}, 0, &value,
                &o);
    assert_true(slice_equal(o.key, words[2]));
    assert_int_equal(operation_check_logged(&o), STATUS_OK);
    o.argument = CALL_DEL;
    assert_int_equal(operation_check_logged(&o), STATUS_KEY_EMPTY);
    buf_release(&value);
}

/* Breaks if an option is hidden from its command. */
TEST(new_options_are_marked)
{
    static const char *const lines[] = {
        "SET k v EX 1 ifeq w", "BITCOUNT k 1", "ZRANK k m WITHSCORE",
        "ZREVRANK k m WITHSCORE", "HSCAN k 0 COUNT 1 NOVALUES",
        "ZSCAN k 0 NOSCORES MATCH x", "XREAD COUNT 1 STREAMS k l 0 +"};

    for (size_t i = 0; i < ARRAY_LEN(lines); i++)
        assert_true(is_marked(lines[i]));
}

/* Breaks if a key or value that looks like a newer option is garbled when an
 * old log is replayed. */
TEST(keys_values_and_patterns_are_no_options)
{
    static const char *const lines[] = {
        "SET ifeq ifeq NX", "BITCOUNT k", "BITCOUNT k 1 2", "ZRANK k withscore",
        "HSCAN novalues 0 MATCH novalues", "XREAD STREAMS k + 0 0",
        "XRANGE k - +"};

    for (size_t i = 0; i < ARRAY_LEN(lines); i++)
        assert_false(is_marked(lines[i]));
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
        assert_int_equal(call_decode(&o, &words, &w), STATUS_OK);
        assert_int_equal(call_new_option(&w), 0);
    }
    buf_release(&room);
    buf_release(&words);
}
