/* test_eval.c - scripts as operations. */
#include "tests/unit/test.h"

#include "proto/call/eval.h"
#include "proto/codec/codec.h"

static struct buf value, keys;

static const char *encode(const char *count, struct operation *o)
{
    const struct slice words[] = {slice_str("source"), slice_str(count),
                                  slice_str(""), slice_str("a"),
                                  slice_str("b")};

    buf_clear(&value);
    return eval_encode(words, ARRAY_LEN(words), true, &value, o);
}

static bool note(void *arg UNUSED, struct slice key)
{
    buf_append(&keys, key.data, key.size);
    return true;
}

TEST(the_first_valid_key_routes)
{
    struct operation o;
    struct eval e;

    assert_null(encode("3", &o));
    assert_true(slice_equal(o.key, slice_str("a")));
    assert_int_equal(eval_decode(&o, &e), STATUS_OK);
    assert_int_equal(e.flags, EVAL_READ_ONLY);
    assert_int_equal(e.n_words, 4);
    assert_true(eval_keys(&o, note, NULL));
    assert_true(slice_equal(buf_slice(&keys), slice_str("ab")));
    assert_null(encode("1", &o));
    assert_true(o.argument & EVAL_ANYWHERE);
    assert_int_equal(operation_check(&o, NULL), STATUS_OK);
    assert_non_null(strstr(encode("4", &o), "greater than number of args"));
    assert_non_null(strstr(encode("-1", &o), "negative"));
    assert_non_null(strstr(encode("x", &o), "not an integer"));
}

TEST(malformed_scripts_are_refused)
{
    struct operation o, cut;

    assert_null(encode("3", &o));
    for (cut = o; cut.value.size--;)
        assert_int_equal(operation_check(&cut, NULL), STATUS_BAD_MESSAGE);
    o.argument |= 1u << 31;
    assert_int_equal(operation_check(&o, NULL), STATUS_BAD_MESSAGE);
    o.argument = EVAL_LOAD;
    assert_int_equal(operation_check(&o, NULL), STATUS_BAD_MESSAGE);
}

/* Breaks if a client can attach its own key permissions to a script. */
TEST(grants_are_replaced)
{
    struct buf own = {0}, given = {0};
    struct operation o;
    struct eval e;

    assert_null(encode("3", &o));
    eval_encode_limited(&o, slice_of("\1\0\2\0", 4), &own, &o);
    eval_encode_limited(&o, slice_str("\1\1a\2\2ab"), &given, &o);
    assert_int_equal(eval_decode(&o, &e), STATUS_OK);
    assert_int_equal(e.n_words, 4);
    assert_true(eval_may(&e, USE_READ | USE_WRITE, slice_str("abc")));
    assert_true(eval_may(&e, USE_READ, slice_str("a")));
    assert_false(eval_may(&e, USE_READ | USE_WRITE, slice_str("a")));
    assert_false(eval_may(&e, USE_READ, slice_str("")));
    buf_release(&own);
    buf_release(&given);
}

/* Breaks if any native client can read the loaded scripts. */
TEST(no_native_client_reaches_the_script_store)
{
    const struct slice sha = slice_str("sha");
    struct operate_request m = {0};
    struct buf bytes = {0};
    const char *why;

    buf_clear(&value);
    eval_encode_store(EVAL_SOURCE, &sha, 1, &value, &m.operation);
    assert_int_equal(operation_check(&m.operation, NULL), STATUS_OK);
    operate_request_encode(&m, &bytes);
    assert_int_equal(operate_request_decode(buf_slice(&bytes), &m, &why),
                     STATUS_INVALID);
    buf_release(&bytes);
}
