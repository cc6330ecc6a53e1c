/* test_group_forgot.c - who has lost what it had acknowledged is noticed, gets
 * it again, and keeps out of elections meanwhile. */
#include "tests/unit/test.h"

#include "one.h"
#include "proto/base/bytes.h"
#include "raft/group_impl.h"
#include "raft/guard.h"

enum { LAST = 9, KEPT = 3 };

/* A heartbeat later, with 2 in step. */
static void beat(struct one *x)
{
    x->now = group_deadline(x->g);
    group_timeout(x->g, x->now, &x->fx);
    one_accept(x, 2, group_last(x->g));
}

/* Leader of 1 to 3, who all have everything. */
static void lead(struct one *x)
{
    one_start(x, 3, 1, LAST - 1, 1);
    one_elect(x);
    assert_int_equal(group_last(x->g), LAST);
    one_accept(x, 3, LAST);
    one_clear(x);
}

/* Would break: the leader would send nothing to that follower any more, count
 * it for commits, and call everything healthy. */
TEST(a_follower_that_goes_on_rejecting_has_forgotten)
{
    struct group_effect *e = NULL;
    struct one x = {0};
    struct message *m = NULL;
    unsigned beats = 0;

    lead(&x);
    while (!(e = one_find(&x, GROUP_FORGOT, 0)) && ++beats < 50) {
        assert_int_equal(group_match(x.g, 3), LAST);
        one_reject(&x, 3, LAST, KEPT);
        if (!one_find(&x, GROUP_FORGOT, 0))
            beat(&x);
    }
    assert_non_null(e);
    assert_in_range(beats, 5, 30);
    assert_int_equal(e->forgot.replica, 3);
    assert_int_equal(e->forgot.had, LAST);
    assert_int_equal(e->forgot.has, KEPT);
    assert_int_equal(group_match(x.g, 3), 0);
    one_clear(&x);
    beat(&x);
    for (unsigned k = 0; (m = one_sent(&x, MESSAGE_APPEND, k)); k++)
        if (m->to == 3)
            break;
    assert_non_null(m);
    assert_int_equal(m->append.prev_index, KEPT);
    assert_int_equal(m->n_entries, LAST - KEPT);
    assert_int_equal(m->append.forgot, LAST);
    one_clear(&x);
    one_accept(&x, 3, LAST);
    e = one_find(&x, GROUP_FORGOT, 0);
    assert_non_null(e);
    assert_int_equal(e->forgot.has, e->forgot.had);
    assert_int_equal(group_match(x.g, 3), LAST);
    one_release(&x);
}

/* Would break: a message that was long on its way would make a good follower
 * begin again. */
TEST(late_rejections_beside_good_answers_mean_nothing)
{
    struct one x = {0};

    lead(&x);
    for (unsigned i = 0; i < 60; i++) {
        one_reject(&x, 3, LAST, KEPT);
        if (i % 4 == 3)
            one_accept(&x, 3, LAST);
        beat(&x);
    }
    for (unsigned i = 0; i < 60; i++) /* all at once */
        one_reject(&x, 3, LAST, KEPT);
    assert_null(one_find(&x, GROUP_FORGOT, 0));
    assert_int_equal(group_match(x.g, 3), LAST);
    one_release(&x);
}

/* Broken: memory would be written that is not what we take it for. */
TEST(only_what_a_leader_knows_is_forgotten)
{
    struct one x = {0};

    one_start(&x, 3, 1, LAST - 1, 1);
    assert_false(guard_forget_match(&x.g->r, 3, 1)); /* it does not lead */
    assert_false(guard_probes(&x.g->r, 3));
    one_elect(&x);
    one_accept(&x, 3, LAST);
    assert_false(guard_forget_match(&x.g->r, 9, 1)); /* nobody's */
    assert_false(guard_probes(&x.g->r, 9));
    assert_int_equal(group_match(x.g, 3), LAST);
    assert_true(guard_forget_match(&x.g->r, 3, 1));
    assert_true(guard_probes(&x.g->r, 3));
    assert_int_equal(group_match(x.g, 3), 0);
    assert_int_equal(group_match(x.g, 2), LAST);
    one_release(&x);
}

static bool votes(struct one *x, bool pre_vote)
{
    struct message *m = one_message(MESSAGE_VOTE, 3, group_term(x->g) + 1, 0);

    m->version = 2;
    m->vote.last_index = 100;
    m->vote.last_term = group_term(x->g);
    m->vote.pre_vote = pre_vote;
    m->vote.disrupt = true;
    one_clear(x);
    assert_int_equal(one_receive(x, m), STATUS_OK);
    one_persist(x);
    m = one_sent(x, MESSAGE_VOTE_RESULT, 0);
    return m && m->vote_result.granted;
}

/* Nobody is heard for many election timeouts. */
static bool stands(struct one *x)
{
    for (unsigned i = 0; i < 10; i++) {
        x->now = group_deadline(x->g);
        group_timeout(x->g, x->now, &x->fx);
        if (group_role(x->g) != GROUP_FOLLOWER)
            return true;
    }
    return false;
}

static void hear(struct one *x, uint64_t term, uint64_t prev, uint64_t commit,
                 unsigned n, uint64_t forgot)
{
    struct message *m =
        one_append(2, term, prev, prev > KEPT ? term : 1, commit, n);

    m->append.forgot = forgot;
    assert_int_equal(one_receive(x, m), STATUS_OK);
    one_persist(x);
}

/* Would break: the one that lost a write would help to elect the one that never
 * had it, and the write would be gone. */
TEST(who_has_forgotten_does_not_vote)
{
    struct group_effect *e;
    struct one x = {0};

    one_start(&x, 3, 4, KEPT, 1);
    hear(&x, 5, KEPT, KEPT, 0, LAST);
    e = one_find(&x, GROUP_FORGOT, 0);
    assert_non_null(e);
    assert_int_equal(e->forgot.replica, 1);
    assert_int_equal(e->forgot.had, LAST);
    assert_int_equal(e->forgot.has, KEPT);
    assert_false(group_whole(x.g));
    assert_false(votes(&x, false));
    assert_false(stands(&x));
    assert_false(group_confirms(x.g, group_term(x.g)));
    hear(&x, 5, KEPT, KEPT, LAST - KEPT, LAST); /* there, not committed */
    assert_false(group_whole(x.g));
    assert_false(votes(&x, false));
    one_clear(&x);
    hear(&x, 5, LAST, LAST, 0, 0);
    assert_non_null(one_find(&x, GROUP_FORGOT, 0));
    assert_true(group_whole(x.g));
    assert_true(group_confirms(x.g, group_term(x.g)));
    assert_true(votes(&x, false));
    one_release(&x);
}

/* Would break: what it had acknowledged was never committed and is replaced by
 * a shorter log: it would wait for ever. */
TEST(a_later_leaders_commit_is_enough)
{
    struct one x = {0};

    one_start(&x, 3, 4, KEPT, 1);
    hear(&x, 5, KEPT, KEPT, 0, LAST);
    assert_false(group_whole(x.g));
    hear(&x, 6, KEPT, KEPT + 1, 1, 0);
    assert_true(group_whole(x.g));
    assert_true(stands(&x));
    one_release(&x);
}

/* Would break: a directory that somebody let in although it is old would vote
 * before it has what it lacks. */
TEST(who_begins_doubtful_waits_for_a_leader)
{
    struct one x = {.doubtful = true};

    one_start(&x, 3, 4, KEPT, 1);
    assert_false(group_whole(x.g));
    assert_false(stands(&x));
    assert_false(votes(&x, true));
    assert_false(votes(&x, false));
    hear(&x, 5, KEPT, LAST, 1, 0);
    assert_false(group_whole(x.g));
    hear(&x, 5, KEPT + 1, LAST, LAST - KEPT - 1, 0);
    assert_true(group_whole(x.g));
    assert_true(stands(&x));
    one_release(&x);
}

/* Would break: with nobody else to ask it would never serve again. */
TEST(an_only_voter_has_no_doubts)
{
    struct one x = {.doubtful = true};

    one_start(&x, 1, 4, KEPT, 1);
    assert_true(group_whole(x.g));
    assert_true(stands(&x));
    one_release(&x);
}
