/* test_exec.c - the encoding of a MULTI/EXEC transaction. */
#include "tests/unit/test.h"

#include "proto/call/exec.h"

/* Breaks if decoding loses a watched key, a command or the reply, or accepts
 * truncated input. */
TEST(it_reads_back_whole_or_not_at_all)
{
    struct exec_check check = {slice_str("k"), 7, 9};
    struct operation call = {.op = OP_CALL, .key = slice_str("k")};
    struct buf checks = {0}, calls = {0}, value = {0};
    struct reader r;
    struct exec e;

    exec_check_encode(&check, &checks);
    operation_encode(&call, &calls);
    e = (struct exec){.n_checks = 1, .n_calls = 1, .flags = EXEC_FOLLOWS,
                      .clock_ms = 5, .checks = buf_slice(&checks),
                      .calls = buf_slice(&calls), .answer = slice_str("a")};
    exec_encode(&e, &value);
    for (size_t size = 0; size < value.size; size++)
        assert_int_equal(exec_decode(slice_of(value.data, size), &e),
                         STATUS_BAD_MESSAGE);
    assert_int_equal(exec_decode(buf_slice(&value), &e), STATUS_OK);
    assert_true(e.flags == EXEC_FOLLOWS && e.clock_ms == 5);
    assert_true(slice_equal(e.calls, buf_slice(&calls)));
    assert_true(slice_equal(e.answer, slice_str("a")));
    r = reader_of(e.checks);
    assert_int_equal(exec_check_decode(&r, &check), STATUS_OK);
    assert_true(check.version == 7 && check.deadline == 9);
    value.data[e.calls.data - value.data] = OP_SET;
    assert_int_equal(exec_decode(buf_slice(&value), &e), STATUS_BAD_MESSAGE);
    put_u32(value.data, TRANSACTION_ITEMS_MAX + 1);
    assert_int_equal(exec_decode(buf_slice(&value), &e), STATUS_TOO_LARGE);
    buf_release(&checks);
    buf_release(&calls);
    buf_release(&value);
}
