/* test_group_suspect.c - replica 1 suspects its leader, replica 2. */
#include "tests/unit/test.h"

#include "one.h"
#include "raft/group_impl.h"

enum { LAST = 9, SOON_MS = 20, ELECTION_MS = 500 };

static struct one x;

static void append(unsigned entries)
{
    (void)one_receive(&x, one_append(2, 1, LAST, 1, LAST, entries));
}

static void suspect(void)
{
    x = (struct one){0};
    one_start(&x, 3, 1, LAST, 1);
    append(0);
    group_suspect(x.g, x.now);
    one_clear(&x);
}

static void run(unsigned ms)
{
    while (ms--)
        if (++x.now.ms >= group_deadline(x.g).ms)
            group_timeout(x.g, x.now, &x.fx);
}

static bool grants_pre_vote(uint64_t last_index)
{
    struct message *m = one_message(MESSAGE_VOTE, 3, 2, 0);
    const struct group_effect *e;

    m->vote.pre_vote = true;
    m->vote.last_index = last_index;
    m->vote.last_term = 1;
    one_clear(&x);
    (void)one_receive(&x, m);
    e = one_find(&x, GROUP_SEND, 0);
    return e && e->send.message->vote_result.granted;
}

static void receive_grant(void)
{
    struct message *m = one_message(MESSAGE_VOTE_RESULT, 3, 2, 0);

    m->vote_result.pre_vote = m->vote_result.granted = true;
    (void)one_receive(&x, m);
}

TEST(campaigns_are_few_and_raise_no_term)
{
    suspect();
    run(SOON_MS);
    assert_int_equal(one_count(&x, GROUP_SEND), 2);
    assert_false(one_find(&x, GROUP_SEND, 0)->send.message->vote.disrupt);
    run(2 * ELECTION_MS);
    assert_int_equal(one_count(&x, GROUP_SEND), 2 * 7);
    run(ELECTION_MS / 2);
    assert_int_equal(one_count(&x, GROUP_SEND), 2 * 7);
    assert_int_equal(group_term(x.g), 1);
    one_release(&x);
}

TEST(an_append_ends_the_suspicion)
{
    suspect();
    append(0);
    run(ELECTION_MS - 1);
    assert_false(grants_pre_vote(LAST + 1));
    one_release(&x);
}

TEST(a_promise_outlasts_the_suspicion)
{
    suspect();
    group_promise(x.g, instant_add(x.now, MS(400)));
    run(399);
    assert_false(grants_pre_vote(LAST + 1));
    assert_int_equal(group_role(x.g), GROUP_FOLLOWER);
    run(SOON_MS);
    assert_int_equal(group_role(x.g), GROUP_CANDIDATE);
    one_release(&x);
}

TEST(a_campaign_follows_a_slow_sync_at_once)
{
    suspect();
    append(1);
    group_suspect(x.g, x.now);
    run(200);
    assert_int_equal(group_role(x.g), GROUP_FOLLOWER);
    one_persist(&x);
    run(SOON_MS);
    assert_int_equal(group_role(x.g), GROUP_CANDIDATE);
    one_release(&x);
}

TEST(a_candidate_gives_way_for_a_while)
{
    suspect();
    run(SOON_MS);
    assert_true(grants_pre_vote(LAST + 1));
    receive_grant();
    assert_int_equal(group_term(x.g), 1);
    run(ELECTION_MS / 2 + SOON_MS);
    receive_grant();
    assert_int_equal(group_term(x.g), 2);
    /* Unlike the pre-vote, the real election gets the full election timeout. */
    assert_true(group_deadline(x.g).ms >= x.now.ms + ELECTION_MS);
    one_release(&x);
}

TEST(a_worse_candidate_prompts_a_campaign)
{
    suspect();
    assert_false(grants_pre_vote(LAST - 1));
    run(1);
    assert_int_equal(group_role(x.g), GROUP_CANDIDATE);
    one_release(&x);
}
