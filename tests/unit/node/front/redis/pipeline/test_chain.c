/* test_chain.c - which writes of a connection are sent, and what they name. */
#include "tests/unit/test.h"

#include "node/front/redis/pipeline/chain.h"

enum { EPOCH = 5 };

static struct write_chains all;
static struct identity sender;
static struct sent {
    struct request_id id;
    struct session session;
    struct write_chain *chain;
} writes[64];

static int begin(void **state UNUSED)
{
    write_chains_release(&all);
    identity_init(&sender, (const uint8_t[16]){1});
    return 0;
}

static bool admits(uint32_t group)
{
    return write_chains_admit(&all, EPOCH, group, &sender);
}

static struct sent *send_to(uint32_t group)
{
    struct sent *w = &writes[sender.next];

    assert_true(admits(group));
    identity_add(&sender, &w->id);
    identity_session(&sender, &w->id, (instant){1}, MS(1), &w->session);
    w->chain =
        write_chains_add(&all, EPOCH, group, &sender, false, &w->session);
    return w;
}

/* Answers from the log; the write then gives up its sequence number. */
static bool answer(struct sent *w, enum status status)
{
    const struct operation_reply r = {.status = status, .clock = 1};
    bool resumes = write_chains_remove(&all, w->chain, &sender, &w->id, &r);

    identity_forget(&sender, &w->id);
    return resumes;
}

#define CHAIN_TEST(f) TEST_WITH(f, begin, NULL)

CHAIN_TEST(a_write_names_the_last_in_flight_to_its_group)
{
    assert_int_equal(send_to(1)->session.after, 0);
    assert_int_equal(send_to(2)->session.after, 0);
    assert_int_equal(send_to(1)->session.after, 1);
    answer(&writes[2], STATUS_OK);
    assert_int_equal(send_to(2)->session.after, 0);
}

/* Breaks if a resent write names a later one, so that neither ever runs, or if
 * an acknowledgment lets the later one run first. */
CHAIN_TEST(a_broken_chain_drains_before_the_resend)
{
    struct sent *first = send_to(1), *second = send_to(1);

    assert_false(answer(first, STATUS_CROSS_GROUP));
    assert_false(admits(1));
    assert_true(write_chains_are_draining(&all, EPOCH));
    assert_int_equal(send_to(2)->session.acknowledged, 1);
    assert_true(answer(second, STATUS_BUSY));
    assert_false(write_chains_are_draining(&all, EPOCH));
    assert_int_equal(send_to(1)->session.acknowledged, 3);
}

/* Breaks if a write to a moved key cannot name the one before it. */
CHAIN_TEST(another_map_or_identity_waits)
{
    struct sent *w = send_to(1);

    assert_false(write_chains_admit(&all, EPOCH, 1, &(struct identity){0}));
    assert_false(write_chains_admit(&all, EPOCH + 1, 2, &sender));
    answer(w, STATUS_OK);
    assert_true(write_chains_admit(&all, EPOCH + 1, 2, &sender));
}

/* Breaks if a whole pipeline is logged again for each write that succeeds. */
CHAIN_TEST(a_refusal_by_the_log_starts_a_window)
{
    assert_false(answer(send_to(1), STATUS_BUSY));
    for (unsigned i = 0; i < CHAIN_WINDOW_MIN; i++)
        send_to(1);
    assert_false(admits(1));
    assert_true(answer(&writes[2], STATUS_OK));
    send_to(1);
    send_to(1);
    assert_false(admits(1));
}

TEST_GROUP(NULL, begin)
