/* test_group_receive.c - messages on their way through the guard. */
#include "tests/unit/test.h"

#include "one.h"
#include "proto/base/bytes.h"

static void make_change(struct message *m, unsigned at,
                        const struct members *list)
{
    blob_unref(m->entries[at].payload);
    m->entries[at].type = ENTRY_CHANGE;
    m->entries[at].payload = one_members_blob(list);
}

/* Misrouted and malformed messages change nothing. */
TEST(messages_for_others_are_refused)
{
    struct one x = {0};
    struct message *m;

    one_start(&x, 3, 4, 5, 1);
    one_clear(&x);
    m = one_append(2, 9, 5, 1, 5, 1);
    m->group = 8;
    assert_int_equal(one_receive(&x, m), STATUS_BAD_MESSAGE);
    m = one_append(2, 9, 5, 1, 5, 1);
    m->to = 3;
    assert_int_equal(one_receive(&x, m), STATUS_BAD_MESSAGE);
    m = one_append(1, 9, 5, 1, 5, 1);
    assert_int_equal(one_receive(&x, m), STATUS_BAD_MESSAGE);
    m = one_append(2, 9, 5, 0, 5, 1);
    assert_int_equal(one_receive(&x, m), STATUS_BAD_MESSAGE);
    assert_int_equal(x.fx.n, 0);
    assert_int_equal(group_term(x.g), 4);
    one_release(&x);
}

/* L1: three changes in one message, then a new leader takes the last back:
 * the list must be the second one. */
TEST(changes_in_one_message_are_taken_one_by_one)
{
    struct members four = one_members(3, 1), five = one_members(3, 2),
                   six = one_members(3, 3);
    struct one x = {0};
    struct message *m;
    uint64_t index;

    one_start(&x, 3, 4, 2, 1);
    m = one_append(2, 5, 2, 1, 2, 6);
    make_change(m, 1, &four);
    make_change(m, 2, &five);
    make_change(m, 5, &six);
    assert_int_equal(one_receive(&x, m), STATUS_OK);
    assert_true(members_equal(group_members(x.g), &six));
    assert_true(members_equal(group_members_committed(x.g, &index), &five));
    assert_int_equal(index, 5);
    one_persist(&x);
    /* Index 8 is replaced. */
    assert_int_equal(one_receive(&x, one_append(3, 6, 7, 5, 2, 1)), STATUS_OK);
    assert_true(members_equal(group_members(x.g), &five));
    one_release(&x);
}

/* L1: a replaced change was not committed; nor was it when logs differ. */
TEST(a_replaced_change_is_not_taken_for_committed)
{
    struct members four = one_members(3, 1), five = one_members(3, 2);
    struct one x = {0};
    struct message *m;
    uint64_t index;

    one_start(&x, 3, 4, 2, 1);
    m = one_append(2, 5, 2, 1, 2, 1);
    make_change(m, 0, &four);
    assert_int_equal(one_receive(&x, m), STATUS_OK);
    /* A later change, whose predecessor we do not have: rejected. */
    m = one_append(3, 6, 7, 6, 2, 1);
    make_change(m, 0, &five);
    assert_int_equal(one_receive(&x, m), STATUS_OK);
    group_members_committed(x.g, &index);
    assert_int_equal(index, 1);
    /* One whose predecessor stands here with another term: rejected. */
    m = one_append(3, 6, 3, 6, 2, 1);
    make_change(m, 0, &five);
    assert_int_equal(one_receive(&x, m), STATUS_OK);
    group_members_committed(x.g, &index);
    assert_int_equal(index, 1);
    /* Another change in its place. */
    m = one_append(3, 6, 2, 1, 2, 1);
    make_change(m, 0, &five);
    assert_int_equal(one_receive(&x, m), STATUS_OK);
    assert_true(members_equal(group_members(x.g), &five));
    group_members_committed(x.g, &index);
    assert_int_equal(index, 1);
    one_release(&x);
}

/* L7: two leaders in one term mean that a promise was broken somewhere; going
 * on would corrupt memory, and data. */
TEST(a_second_leader_stops_the_group)
{
    struct one x = {0};
    struct one y = {0};

    one_start(&x, 3, 1, 5, 1);
    one_elect(&x);
    assert_int_equal(
        one_receive(&x, one_append(3, group_term(x.g), 5, 1, 5, 0)),
        STATUS_QUARANTINED);
    assert_int_equal(group_role(x.g), GROUP_FAILED);
    assert_non_null(one_find(&x, GROUP_STOPPED, 0));
    assert_int_equal(one_submit(&x, 5), STATUS_QUARANTINED);
    assert_int_equal(group_deadline(x.g).ms, UINT64_MAX);
    one_clear(&x);
    group_timeout(x.g, x.now, &x.fx);
    group_persisted(x.g, x.now, x.seq, &x.fx);
    assert_int_equal(x.fx.n, 0);
    one_release(&x);

    one_start(&y, 3, 4, 5, 1);
    assert_int_equal(one_receive(&y, one_append(2, 4, 5, 1, 5, 0)), STATUS_OK);
    assert_int_equal(one_receive(&y, one_append(3, 4, 5, 1, 5, 0)),
                     STATUS_QUARANTINED);
    one_release(&y);
}

/* A committed entry is contradicted: somebody lost data. */
TEST(a_contradicted_commit_stops_the_group)
{
    struct one x = {0};

    one_start(&x, 3, 4, 5, 1);
    assert_int_equal(one_receive(&x, one_append(2, 4, 5, 1, 5, 0)), STATUS_OK);
    assert_int_equal(one_receive(&x, one_append(3, 6, 2, 1, 5, 2)),
                     STATUS_QUARANTINED);
    assert_non_null(one_find(&x, GROUP_STOPPED, 0));
    one_release(&x);
}

/* L5: a rejection from below what it once acknowledged. */
TEST(a_wiped_follower_does_not_confuse_the_leader)
{
    struct one x = {0};

    one_start(&x, 3, 1, 5, 1);
    one_elect(&x);
    one_accept(&x, 3, 6);
    for (int i = 0; i < 10; i++) {
        one_accept(&x, 2, 6);
        x.now = group_deadline(x.g);
        group_timeout(x.g, x.now, &x.fx);
    }
    one_clear(&x);
    one_reject(&x, 3, 6, 0);
    assert_null(one_sent(&x, MESSAGE_APPEND, 0));
    assert_int_equal(group_match(x.g, 3), 6);
    one_release(&x);
}

/* L18: late results of an election that is over. */
TEST(a_vote_result_means_nothing_to_a_follower)
{
    struct message *m = one_message(MESSAGE_VOTE_RESULT, 2, 9, 0);
    struct one x = {0};

    one_start(&x, 3, 4, 5, 1);
    one_clear(&x);
    m->version = 2;
    assert_int_equal(one_receive(&x, m), STATUS_OK);
    assert_int_equal(x.fx.n, 0);
    assert_int_equal(group_term(x.g), 4);
    one_release(&x);
}

/* L21: half of the failover time is waiting for voters to forget. */
TEST(a_voter_forgets_a_silent_leader)
{
    struct one x = {0};

    one_start(&x, 3, 4, 5, 1);
    assert_int_equal(one_receive(&x, one_append(2, 4, 5, 1, 5, 0)), STATUS_OK);
    for (unsigned i = 0; i < 2; i++) {
        struct message *m = one_message(MESSAGE_VOTE, 3, 5, 0);
        m->version = 2;
        m->vote.last_index = 5;
        m->vote.last_term = 1;
        m->vote.pre_vote = true;
        one_clear(&x);
        assert_int_equal(one_receive(&x, m), STATUS_OK);
        m = one_sent(&x, MESSAGE_VOTE_RESULT, 0);
        assert_int_equal(m->vote_result.granted, i);
        assert_true(m->vote_result.pre_vote);
        x.now.ms += 500;
    }
    one_release(&x);
}

static bool pre_vote_granted(struct one *x)
{
    struct message *m = one_message(MESSAGE_VOTE, 3, 5, 0);

    m->version = 2;
    m->vote.last_index = 6;
    m->vote.last_term = 4;
    m->vote.pre_vote = true;
    one_clear(x);
    assert_int_equal(one_receive(x, m), STATUS_OK);
    return one_sent(x, MESSAGE_VOTE_RESULT, 0)->vote_result.granted;
}

/* L21: a standby's timer begins anew whenever it expires, so that its leader
 * seemed to have been heard. It may be a voter in the candidate's log, and the
 * one whose vote is wanted. Found by the simulator, seed 500001972. */
static bool standby_votes_after(unsigned ms)
{
    struct members members = one_members(3, 0);
    struct one x = {0};
    struct message *m;
    bool granted;

    one_start(&x, 3, 4, 5, 1);
    members.v[0].role = MEMBER_STANDBY; /* that is us */
    m = one_append(2, 4, 5, 1, 5, 1);
    blob_unref(m->entries[0].payload);
    m->entries[0].type = ENTRY_CHANGE;
    m->entries[0].payload = one_members_blob(&members);
    assert_int_equal(one_receive(&x, m), STATUS_OK);
    one_persist(&x);
    for (unsigned i = 0; i < ms; i += 50) {
        x.now.ms += 50;
        group_timeout(x.g, x.now, &x.fx);
    }
    granted = pre_vote_granted(&x);
    one_release(&x);
    return granted;
}

TEST(a_standby_forgets_a_silent_leader_for_good)
{
    for (unsigned ms = 0; ms < 500; ms += 50)
        assert_false(standby_votes_after(ms));
    for (unsigned ms = 1000; ms < 4000; ms += 50)
        assert_true(standby_votes_after(ms));
}

/* L23: a repeated first message after the log was truncated. */
TEST(an_old_message_does_not_lengthen_the_log)
{
    struct one x = {0};
    struct message *m;

    one_start(&x, 3, 1, 10, 1);
    assert_int_equal(one_receive(&x, one_append(2, 1, 10, 1, 10, 0)),
                     STATUS_OK);
    group_applied(x.g, 10);
    group_flushed(x.g, x.now, 8, &x.fx);
    assert_int_equal(group_first(x.g), 9);
    one_clear(&x);
    m = one_append(2, 1, 0, 0, 3, 3);
    assert_int_equal(one_receive(&x, m), STATUS_OK);
    assert_int_equal(group_last(x.g), 10);
    assert_int_equal(one_count(&x, GROUP_PERSIST_ENTRIES), 0);
    m = one_sent(&x, MESSAGE_APPEND_RESULT, 0);
    assert_int_equal(m->append_result.rejected, 0);
    assert_int_equal(m->append_result.last_index, 8);
    /* One that reaches beyond the end adds only what is new. */
    one_clear(&x);
    assert_int_equal(one_receive(&x, one_append(2, 1, 5, 1, 3, 7)), STATUS_OK);
    assert_int_equal(group_last(x.g), 12);
    assert_int_equal(
        one_find(&x, GROUP_PERSIST_ENTRIES, 0)->persist_entries.first, 11);
    one_release(&x);
}

/* Gives how many entries of `size` bytes it takes, of 20, if the leader has
 * committed up to `commit`. */
static uint64_t takes(struct one *x, size_t size, uint64_t commit)
{
    uint64_t before = group_last(x->g);

    for (unsigned i = 0; i < 20; i++) {
        struct message *m = one_append(2, 1, group_last(x->g), 1, commit, 1);
        blob_unref(m->entries[0].payload);
        m->entries[0].payload = blob_new(size);
        assert_int_equal(one_receive(x, m), STATUS_OK);
        one_persist(x);
        one_clear(x);
    }
    return group_last(x->g) - before;
}

/* Would break: a follower whose store is slower than its log runs out of
 * memory; or one waits for a commit that needs what it does not take. */
TEST(who_does_not_apply_takes_no_more)
{
    struct one x = {.options.inflight_bytes_max = 1000};

    one_start(&x, 3, 1, 5, 1);
    assert_int_equal(takes(&x, 1000, 5), 20);
    group_applied(x.g, 5);
    takes(&x, 1000, 100);
    assert_int_equal(takes(&x, 1000, 100), 0);
    group_applied(x.g, group_last(x.g));
    assert_int_equal(takes(&x, 1000, 100), 5);
    one_release(&x);
}

/* The same, of many groups that each have less. */
TEST(a_spent_budget_leaves_each_group_little)
{
    struct tail_budget budget = {.bytes_max = 1000};
    struct one x = {.options.budget = &budget};

    one_start(&x, 3, 1, 5, 1);
    assert_int_equal(takes(&x, MESSAGE_BYTES_SPLIT / 2 + 1, 100), 2);
    budget.bytes_max = 64 << 20;
    assert_int_equal(takes(&x, MESSAGE_BYTES_SPLIT / 2, 100), 20);
    one_release(&x);
}
