/* test_message_window.c - who waits for messages that are not yet delivered. */
#include "tests/unit/test.h"

#include "node/core/order/message_window.h"
#include "proto/call/exec.h"

static const struct message_claim large = {MESSAGE_WINDOW_BYTES + 1, 1};
static const instant start = {5000};

static struct message_window full_window(void)
{
    struct message_window w = {0};

    assert_false(message_window_blocks(&w, large, start));
    message_window_admit(&w, large, start);
    message_window_send(&w, large);
    return w;
}

/* Breaks if a flood on one channel stops the producers of other channels. */
TEST(only_a_quiet_channel_passes_a_full_window)
{
    struct message_window w = full_window();
    const struct message_claim other = {1000, 2};
    unsigned n = 0;

    assert_true(message_window_blocks(&w, (struct message_claim){1, 1}, start));
    assert_false(message_window_blocks(&w, (struct message_claim){0}, start));
    for (; n < 100 && !message_window_blocks(&w, other, start); n++)
        message_window_admit(&w, other, start);
    assert_int_equal(n, 16);
    message_window_delivered(&w, large);
    assert_false(message_window_blocks(&w, large, start));
}

/* Breaks if all waiters commit at once, or a failed commit keeps its room. */
TEST(a_reservation_counts_until_it_expires)
{
    struct message_window w = {0};

    message_window_admit(&w, large, start);
    assert_true(message_window_blocks(&w, large, start));
    assert_false(message_window_blocks(
        &w, large, instant_add(start, MS(MESSAGE_WINDOW_RESERVED_MS))));
}

/* Breaks if others can keep a producer waiting forever. */
TEST(one_producer_passes_each_second)
{
    struct message_window w = full_window();
    const instant later = instant_add(start, MS(MESSAGE_WINDOW_PASS_MS));

    assert_true(message_window_blocks(&w, large, (instant){later.ms - 1}));
    assert_false(message_window_blocks(&w, large, later));
    message_window_admit(&w, large, later);
    assert_true(message_window_blocks(&w, large, later));
}

/* Breaks if those that pass can pile up messages without bound. */
TEST(nobody_passes_a_large_backlog)
{
    struct message_window w = full_window();

    message_window_send(&w, (struct message_claim){32 << 20, 1});
    assert_true(message_window_blocks(&w, (struct message_claim){1, 2},
                                      instant_add(start, MS(60000))));
}

/* Breaks if a script is judged by another channel than it publishes to. */
TEST(a_script_claims_the_bucket_of_its_channel)
{
    const struct slice words[4] = {
        {0}, slice_str("0"), slice_str("news"), slice_str("text")};
    struct buf messages = {0};
    struct message_claim x;

    exec_message_append(words, &messages);
    x = message_claim_of_script(buf_slice(&messages));
    assert_int_equal(x.bytes, messages.size);
    assert_int_equal(x.bucket, message_claim_of(words[2], 1).bucket);
    buf_release(&messages);
}
