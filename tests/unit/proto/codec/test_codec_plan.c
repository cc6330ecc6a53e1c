/* test_codec_plan.c - the cluster's plan as a message. */
#include <string.h>

#include "tests/unit/test.h"

#include "proto/codec/plan_reply.h"

TEST(a_plan_round_trips)
{
    const struct plan_line a = {.kind = PLAN_LINE_NOW, .node = 5, .group = 0,
                                .replica = 41, .bytes = UINT64_C(5) << 30};
    const struct plan_line b = {.kind = PLAN_LINE_WAITING, .node = 2,
                                .in_ms = 170000};
    struct plan_reply m = {.epoch = 9, .paused = true}, got;
    struct buf bytes = {0};

    plan_reply_add(&m, &a, "replica %d", 41);
    plan_reply_add(&m, &b, "%s", "silent");
    plan_reply_encode(&m, &bytes);
    assert_int_equal(plan_reply_decode(buf_slice(&bytes), &got), STATUS_OK);
    assert_int_equal(got.n, 2);
    assert_int_equal(got.epoch, 9);
    assert_true(got.paused);
    assert_false(got.cut);
    assert_memory_equal(&got.lines[0], &m.lines[0],
                        offsetof(struct plan_line, text));
    assert_string_equal(got.lines[0].text, "replica 41");
    assert_int_equal(got.lines[1].in_ms, 170000);
    plan_reply_release(&got);
    for (size_t n = 1; n < bytes.size; n++)
        if (!plan_reply_decode(slice_of(bytes.data, n), &got))
            plan_reply_release(&got);
    plan_reply_release(&m);
    buf_release(&bytes);
}

/* Breaks if a large plan takes unbounded memory, or is truncated silently. */
TEST(a_long_plan_is_cut_and_says_so)
{
    const struct plan_line at = {.kind = PLAN_LINE_NEXT};
    struct plan_reply m = {0}, got;
    struct buf bytes = {0};

    for (unsigned i = 0; i < PLAN_LINES_MAX + 5; i++)
        plan_reply_add(&m, &at, "%u", i);
    assert_int_equal(m.n, PLAN_LINES_MAX);
    assert_true(m.cut);
    plan_reply_encode(&m, &bytes);
    assert_int_equal(plan_reply_decode(buf_slice(&bytes), &got), STATUS_OK);
    assert_int_equal(got.n, PLAN_LINES_MAX);
    assert_true(got.cut);
    assert_string_equal(got.lines[999].text, "999");
    plan_reply_release(&got);
    plan_reply_release(&m);
    buf_release(&bytes);
}
