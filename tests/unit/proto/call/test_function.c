/* test_function.c - FCALL and FUNCTION as operations. */
#include "tests/unit/test.h"

#include "proto/call/function.h"

/* Breaks if a library change needs only read rights, or a coordinator treats it
 * as a script. */
TEST(a_request_cannot_pass_for_another_kind)
{
    const struct slice words[] = {slice_str("Flush")};
    struct buf value = {0};
    struct operation o;
    struct eval e;

    assert_null(function_encode(words, 1, &value, &o));
    assert_int_equal(eval_decode(&o, &e), STATUS_OK);
    assert_int_equal(function_subcommand_of(&e), FUNCTION_FLUSH);
    o.argument = EVAL_LIBRARIES_READ;
    assert_int_equal(eval_decode(&o, &e), STATUS_OK);
    assert_int_equal(function_subcommand_of(&e), FUNCTION_UNKNOWN);
    o.flags = OPERATION_ANY_GROUP;
    assert_int_equal(eval_decode(&o, &e), STATUS_BAD_MESSAGE);
    assert_non_null(function_encode((struct slice[]){slice_str("load")}, 1,
                                    &value, &o));
    buf_release(&value);
}

/* Would break: an FCALL in a MULTI runs without its libraries. */
TEST(a_call_is_found_inside_a_transaction)
{
    const struct slice words[] = {slice_str("f"), slice_str("0")};
    struct buf value = {0}, steps = {0}, all = {0};
    struct operation o;

    assert_null(eval_encode(words, 2, false, &value, &o));
    operation_encode(&o, &steps);
    assert_null(function_encode_call(words, 2, false, &value, &o));
    operation_encode(&o, &steps);
    eval_encode_multi(&(struct exec){.n_calls = 2, .calls = buf_slice(&steps)},
                      &all);
    o = eval_of_multi(slice_str("k"), buf_slice(&all));
    assert_true(function_is_called(&o));
    buf_release(&value);
    buf_release(&steps);
    buf_release(&all);
}
