/* test_members_next.c - the steps from any member list to the one in the
 * map. */
#include "node/core/jobs/members_next.h"

#include "proto/base/rng.h"
#include "tests/unit/node/core/core_test.h"

enum { ROWS_MAX = 9 };

/* A group as its leader sees it. */
struct context {
    struct members list;
    struct members_next_row rows[ROWS_MAX];
    unsigned n;
    uint64_t self;
};

static struct members_next_row *add(struct context *s, uint64_t replica,
                                    bool voter)
{
    struct members_next_row *r = &s->rows[s->n++];

    *r = (struct members_next_row){
        .replica = replica, .heard = true, .ready = true};
    if (voter)
        assert_true(members_add(&s->list, replica, MEMBER_VOTER));
    return r;
}

/* Returns a group of three healthy voters, led by replica 1. */
static struct context three(void)
{
    struct context s = {.self = 1};

    for (uint64_t r = 1; r <= 3; r++)
        add(&s, r, true);
    return s;
}

static struct members_next_step next(const struct context *s)
{
    return members_next(&s->list, s->rows, s->n, s->self);
}

/* Asserts that the next step changes `replica`, and applies the step. */
static void step(struct context *s, uint64_t replica)
{
    struct members_next_step x = next(s);

    assert_int_equal(x.verdict, MEMBERS_NEXT_CHANGE);
    assert_int_equal(x.replica, replica);
    assert_int_equal(members_step(&s->list, &x.list), STATUS_OK);
    s->list = x.list;
}

TEST(what_the_map_wants_is_left_alone)
{
    struct context s = three();

    assert_int_equal(next(&s).verdict, MEMBERS_NEXT_DONE);
}

TEST(a_living_voter_is_replaced_by_way_of_four)
{
    struct context s = three();

    s.rows[2].leaving = true;
    add(&s, 4, false)->ready = false;
    step(&s, 4);
    assert_int_equal(next(&s).why, MEMBERS_NEXT_CATCHING_UP);
    s.rows[3].ready = true;
    step(&s, 4);
    assert_int_equal(members_voters(&s.list), 4);
    step(&s, 3);
    assert_int_equal(next(&s).verdict, MEMBERS_NEXT_DONE);
}

TEST(a_dead_voter_is_replaced_by_way_of_two)
{
    struct context s = three();

    s.rows[2] = (struct members_next_row){.replica = 3, .leaving = true,
                                          .dead = true};
    add(&s, 4, false)->ready = false;
    step(&s, 4);
    /* The dead voter stays until its replacement has caught up. */
    assert_int_equal(next(&s).why, MEMBERS_NEXT_CATCHING_UP);
    s.rows[3].heard = false;
    assert_int_equal(next(&s).why, MEMBERS_NEXT_ABSENT);
    assert_int_equal(next(&s).replica, 4);
    s.rows[3].heard = true;
    s.rows[3].ready = true;
    step(&s, 3);
    assert_int_equal(members_voters(&s.list), 2);
    step(&s, 4);
    assert_int_equal(next(&s).verdict, MEMBERS_NEXT_DONE);
}

TEST(a_leader_hands_over_before_it_goes)
{
    struct context s = three();
    struct members_next_step x;

    s.rows[0].leaving = true;
    add(&s, 4, false);
    step(&s, 4);
    step(&s, 4);
    s.rows[1].ready = false; /* a lagging new leader would delay writes */
    assert_int_equal(next(&s).replica, 3);
    s.rows[1].ready = true;
    x = next(&s);
    assert_int_equal(x.verdict, MEMBERS_NEXT_HAND_OVER);
    assert_int_equal(x.replica, 2);
    s.self = 2;
    step(&s, 1);
    assert_int_equal(next(&s).verdict, MEMBERS_NEXT_DONE);
}

TEST(nobody_goes_while_another_is_silent)
{
    struct context s = three();

    s.rows[2].leaving = true;
    s.rows[1].heard = false;
    assert_int_equal(next(&s).verdict, MEMBERS_NEXT_WAIT);
    assert_int_equal(next(&s).why, MEMBERS_NEXT_SILENT);
    assert_int_equal(next(&s).replica, 2);
}

/* Would break: the group has only two voters while the third replica catches
 * up, possibly for hours, so one failure stops it. */
TEST(one_voter_becomes_three)
{
    struct context s = {.self = 1};

    add(&s, 1, true);
    add(&s, 2, false);
    add(&s, 3, false)->ready = false;
    step(&s, 2);
    step(&s, 3);
    assert_int_equal(next(&s).why, MEMBERS_NEXT_CATCHING_UP);
    assert_int_equal(next(&s).replica, 3);
    s.rows[2].ready = true;
    step(&s, 2);
    step(&s, 3);
    assert_int_equal(members_voters(&s.list), 3);
    assert_int_equal(next(&s).verdict, MEMBERS_NEXT_DONE);
}

TEST(two_voters_never_become_one)
{
    struct context s = {.self = 1};

    add(&s, 1, true);
    add(&s, 2, true)->leaving = true;
    assert_int_equal(next(&s).why, MEMBERS_NEXT_LAST_VOTERS);
}

TEST(a_damaged_voter_makes_room_for_a_new_one)
{
    struct context s = three();

    s.rows[2].leaving = s.rows[2].broken = s.rows[2].dead = true;
    step(&s, 3);
    assert_int_equal(members_voters(&s.list), 2);
}

static int can_bear(const struct context *s)
{
    int heard = 0;

    for (unsigned i = 0; i < s->n; i++)
        heard += s->rows[i].heard && !s->rows[i].broken &&
                 members_is_voter(&s->list, s->rows[i].replica);
    return heard - (int)members_quorum(&s->list);
}

/* Returns a random group in which a majority of the voters is reachable. */
static struct context any(struct rng *g)
{
    struct context s;

    do {
        unsigned voters = 3 + (unsigned)rng_below(g, 3);
        unsigned new = (unsigned)rng_below(g, 4);
        s = (struct context){.self = 1};
        for (uint64_t r = 1; r <= voters + new; r++) {
            struct members_next_row *row = add(&s, r, r <= voters);
            row->leaving = r <= voters && rng_below(g, 3) == 0;
            row->heard = r == 1 || rng_below(g, 5) != 0;
            row->dead = !row->heard;
            row->ready = row->heard;
        }
    } while (can_bear(&s) < 0);
    return s;
}

/* From any start, the steps terminate and never reduce fault tolerance
 * needlessly. If all remaining replicas respond, the final list matches the
 * map. */
TEST(any_member_list_converges_safely)
{
    struct rng g;

    rng_init(&g, 12);
    for (unsigned i = 0; i < 20000; i++) {
        struct context s = any(&g);
        unsigned steps = 0, stay = 0, silent = 0;
        struct members_next_step x;
        for (unsigned k = 0; k < s.n; k++) {
            stay += !s.rows[k].leaving;
            silent += !s.rows[k].leaving && !s.rows[k].heard;
        }
        for (;; steps++) {
            int before = can_bear(&s);
            assert_true(steps < 30);
            x = next(&s);
            if (x.verdict == MEMBERS_NEXT_HAND_OVER) {
                assert_int_not_equal(x.replica, s.self);
                s.self = x.replica;
                continue;
            }
            if (x.verdict != MEMBERS_NEXT_CHANGE)
                break;
            assert_int_equal(members_step(&s.list, &x.list), STATUS_OK);
            s.list = x.list;
            assert_true(members_is_voter(&s.list, s.self));
            assert_true(can_bear(&s) >= 0);
            assert_true(can_bear(&s) >= MIN_OF(before, 1) ||
                        can_bear(&s) >= (int)(stay - 1) / 2);
        }
        if (!silent && stay >= 2)
            assert_int_equal(x.verdict, MEMBERS_NEXT_DONE);
        if (x.verdict == MEMBERS_NEXT_DONE)
            assert_int_equal(members_voters(&s.list), stay);
    }
}
