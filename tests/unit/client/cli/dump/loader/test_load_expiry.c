/* test_load_expiry.c - a command and a deadline are one operation. */
#include "tests/unit/test.h"

#include <stdlib.h>

#include "client/cli/dump/loader/load_expiry.h"
#include "proto/call/calls.h"
#include "proto/call/exec.h"

static void next_call_is(struct reader *calls, const char *name,
                         const char *last)
{
    struct buf room = {0};
    struct call_words w;
    struct operation o;

    assert_int_equal(operation_decode(calls, &o), STATUS_OK);
    assert_int_equal(call_decode(&o, &room, &w), STATUS_OK);
    assert_ptr_equal(w.kind, call_kind_named(slice_str(name)));
    assert_int_equal(w.n, 3);
    assert_true(slice_equal(w.words[1], slice_str("k")));
    assert_true(slice_equal(w.words[2], slice_str(last)));
    buf_release(&room);
}

/* Breaks if a key that the command creates gets no deadline. */
TEST(the_deadline_follows_the_command)
{
    const struct coat_bytes words[] = {COAT_STR("SADD"), COAT_STR("k"),
                                       COAT_STR("m")};
    struct buf value = {0};
    struct operation o;
    struct reader calls;
    struct exec e;

    assert_true(load_expiry_encode(words, 3, 1700000000000, &value, &o));
    assert_int_equal(o.op, OP_EXEC);
    assert_int_equal(operation_check(&o, NULL), STATUS_OK);
    assert_int_equal(exec_decode(o.value, &e), STATUS_OK);
    calls = reader_of(e.calls);
    next_call_is(&calls, "SADD", "m");
    next_call_is(&calls, "PEXPIREAT", "1700000000000");
    assert_int_equal(reader_left(&calls), 0);
    buf_release(&value);
}

/* Breaks if an oversized row makes `load` abort instead of reporting the
 * line. */
TEST(a_command_that_is_too_large_is_refused)
{
    char *large = xcalloc(1, VALUE_BYTES_MAX);
    const struct coat_bytes words[] = {COAT_STR("SADD"), COAT_STR("k"),
                                       COAT_BYTES(large, VALUE_BYTES_MAX)};
    struct buf value = {0};
    struct operation o;

    assert_false(load_expiry_encode(words, 3, 1700000000000, &value, &o));
    buf_release(&value);
    free(large);
}

/* Breaks if rejected elements count as loaded. */
TEST(an_error_of_either_is_found)
{
    const struct coat_answer items[] = {
        {.kind = COAT_ANSWER_INTEGER},
        {.kind = COAT_ANSWER_ERROR, .bytes = COAT_STR("ERR no")}};
    struct coat_answer both = {.kind = COAT_ANSWER_ARRAY, .items = items};

    assert_null(load_expiry_error(&items[0]));
    assert_string_equal(load_expiry_error(&items[1]), "ERR no");
    both.n = 1;
    assert_null(load_expiry_error(&both));
    both.n = 2;
    assert_string_equal(load_expiry_error(&both), "ERR no");
}
