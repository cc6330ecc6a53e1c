/* test_takes.c - which writes take something. */
#include "tests/unit/test.h"

#include <stdio.h>

#include "proto/call/eval.h"
#include "proto/call/takes.h"

/* Appends the operation of a command whose words are separated by spaces. */
static void append(const char *line, struct buf *out)
{
    struct slice words[16];
    struct buf value = {0};
    struct operation o;
    uint32_t n = 0;

    for (const char *at = line; *at; at += *at == ' ') {
        words[n] = slice_of(at, strcspn(at, " "));
        at += words[n++].size;
    }
    if (!strncmp(line, "EVAL", 4))
        assert_null(eval_encode(words + 1, n - 1, line[4] == '_', &value, &o));
    else
        call_encode(&(struct call_words){call_kind_named(words[0]), words, n},
                    0, &value, &o);
    operation_encode(&o, out);
    buf_release(&value);
}

static bool takes(const char *line)
{
    struct buf bytes = {0};
    struct operation o;
    struct reader r;
    bool result;

    append(line, &bytes);
    r = reader_of(buf_slice(&bytes));
    assert_int_equal(operation_decode(&r, &o), STATUS_OK);
    result = operation_takes(&o, true);
    buf_release(&bytes);
    return result;
}

/* Breaks if a new command joins or misses the list unnoticed. */
TEST(the_calls_that_take_are_these)
{
    static const char expected[] =
        " blmove blmpop blpop brpop brpoplpush bzmpop bzpopmax bzpopmin getdel "
        "getset hgetdel json.arrpop lmove lmpop lpop rpop rpoplpush smove spop "
        "xautoclaim xclaim xreadgroup zmpop zpopmax zpopmin ";

    for (unsigned number = 1; number < CALL_NEXT; number++) {
        const struct call_kind *k = call_kind(number);
        const struct operation o = {.op = OP_CALL, .argument = number};
        char name[40];
        if (!k)
            continue;
        snprintf(name, sizeof name, " %s ", k->name);
        if (operation_takes(&o, true) != !!strstr(expected, name))
            fail_msg("%s", k->name);
    }
}

TEST(options_scripts_and_newer_calls_take)
{
    assert_true(takes("SET k v NX get"));
    assert_false(takes("SET get get"));
    assert_true(takes("EVAL source 1 k"));
    assert_false(operation_takes(&(struct operation){.op = OP_EVAL}, false));
    assert_false(takes("EVAL_RO source 1 k"));
    assert_true(operation_takes(
        &(struct operation){.op = OP_CALL, .argument = CALL_NEXT}, false));
    assert_true(operation_takes(
        &(struct operation){.op = OP_DELETE, .flags = OPERATION_PREVIOUS},
        false));
    assert_false(operation_takes(&(struct operation){.op = OP_DELETE}, true));
}

static bool multi_takes(const char *first, const char *second)
{
    struct buf calls = {0}, exec = {0}, multi = {0};
    struct exec e = {.n_calls = 2};
    struct operation o;
    bool result;

    append(first, &calls);
    append(second, &calls);
    e.calls = buf_slice(&calls);
    exec_encode(&e, &exec);
    eval_encode_multi(&e, &multi);
    o = eval_of_multi(slice_str("k"), buf_slice(&multi));
    result = operation_takes(&o, true);
    o = (struct operation){.op = OP_EXEC, .value = buf_slice(&exec)};
    assert_int_equal(operation_takes(&o, true), result);
    buf_release(&calls);
    buf_release(&exec);
    buf_release(&multi);
    return result;
}

TEST(a_transaction_takes_by_a_pop_or_by_reading_and_deleting)
{
    assert_true(multi_takes("INCR n", "LPOP k"));
    assert_true(multi_takes("LRANGE k 0 9", "LTRIM k 10 -1"));
    assert_false(multi_takes("LRANGE k 0 9", "RPUSH k v"));
    assert_true(multi_takes("GET k", "DEL k"));
    assert_false(multi_takes("GET k", "EXPIRE k 9"));
    assert_false(multi_takes("INCR n", "DEL k"));
}
