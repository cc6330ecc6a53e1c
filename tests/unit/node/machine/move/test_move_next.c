/* test_move_next.c - a move's next step follows from both groups' states, and
 * no stale state leads to slots with two owners. */
#include "tests/unit/node/core/core_test.h"

#include "node/machine/move/move_next.h"

enum { FROM = 3, TO = 5, M = 8 };

static const uint8_t slots[MOVE_SLOT_BYTES] = {1};

static struct move half(enum move_phase phase, uint32_t pass)
{
    return (struct move){.phase = phase, .last = M, .id = M, .pass = pass};
}

static const struct move before = {.last = M - 1}, over = {.last = M};

struct case_of {
    struct move source, target;
    bool cancelled, taken, last, give_up;
    enum move_next_kind kind;
    uint32_t group;
    enum move_step_kind step;
    uint32_t pass;
};

static void check(const struct case_of *c, unsigned at)
{
    const struct move_spec w = {.id = M, .from = FROM, .to = TO,
                                .slots = slots, .cancelled = c->cancelled,
                                .taken = c->taken};
    struct move_next n =
        move_next(&w, &c->source, &c->target, c->last, c->give_up);

    if (n.kind != c->kind || n.group != c->group || n.step.kind != c->step ||
        n.step.pass != c->pass)
        fail_msg("case %u: kind %d, %s %u to group %u", at, n.kind,
                 move_step_name(n.step.kind), n.step.pass, n.group);
    if (n.step.kind)
        assert_int_equal(n.step.id, M);
}

static void check_all(const struct case_of *v, unsigned n)
{
    for (unsigned i = 0; i < n; i++)
        check(&v[i], i);
}

TEST(move_next_goes_through_the_whole_course)
{
    struct move whole = half(MOVE_IN, 3);
    const struct case_of v[] = {
        {before, before, .kind = MOVE_NEXT_STEP, .group = TO,
         .step = MOVE_STEP_IN},
        {before, half(MOVE_IN, 1), .kind = MOVE_NEXT_STEP, .group = FROM,
         .step = MOVE_STEP_OUT},
        {half(MOVE_OUT, 1), half(MOVE_IN, 1), .kind = MOVE_NEXT_PAGE,
         .group = TO},
        {half(MOVE_OUT, 1), half(MOVE_IN, 2), .kind = MOVE_NEXT_STEP,
         .group = FROM, .step = MOVE_STEP_PASS, .pass = 2},
        {half(MOVE_OUT, 2), half(MOVE_IN, 3), .last = true,
         .kind = MOVE_NEXT_STEP, .group = FROM, .step = MOVE_STEP_FREEZE,
         .pass = 3},
        {half(MOVE_FROZEN, 3), half(MOVE_IN, 3), .kind = MOVE_NEXT_PAGE,
         .group = TO},
        {half(MOVE_FROZEN, 3), half(MOVE_IN, 3), .give_up = true,
         .kind = MOVE_NEXT_STEP, .group = TO, .step = MOVE_STEP_SKIP,
         .pass = 3},
        {half(MOVE_FROZEN, 3), half(MOVE_IN, 4), .kind = MOVE_NEXT_STEP,
         .group = FROM, .step = MOVE_STEP_THAW, .pass = 3},
        {half(MOVE_FROZEN, 3), whole, .give_up = true, .kind = MOVE_NEXT_STEP,
         .group = TO, .step = MOVE_STEP_TAKE, .pass = 3},
        {half(MOVE_FROZEN, 3), half(MOVE_TAKEN, 3), .kind = MOVE_NEXT_STEP,
         .group = FROM, .step = MOVE_STEP_GIVEN},
        {half(MOVE_GIVEN, 3), half(MOVE_TAKEN, 3), .kind = MOVE_NEXT_REPORT,
         .group = TO},
        {half(MOVE_GIVEN, 3), half(MOVE_TAKEN, 3), .taken = true,
         .kind = MOVE_NEXT_STEP, .group = TO, .step = MOVE_STEP_CLEAN},
        {half(MOVE_GIVEN, 3), over, .taken = true, .kind = MOVE_NEXT_DISCARD,
         .group = FROM, .step = MOVE_STEP_CLEAN},
        {over, over, .taken = true, .kind = MOVE_NEXT_OVER},
    };
    struct case_of w[ARRAY_LEN(v)];

    memcpy(w, v, sizeof v);
    w[8].target.whole = true;
    check_all(w, ARRAY_LEN(w));
}

TEST(move_next_ends_a_move_that_is_cancelled)
{
    const struct case_of v[] = {
        {before, before, .cancelled = true, .kind = MOVE_NEXT_STEP,
         .group = TO, .step = MOVE_STEP_REFUSE},
        {half(MOVE_OUT, 1), half(MOVE_IN, 1), .cancelled = true,
         .kind = MOVE_NEXT_STEP, .group = TO, .step = MOVE_STEP_REFUSE},
        {half(MOVE_OUT, 1), half(MOVE_REFUSED, 1), .cancelled = true,
         .kind = MOVE_NEXT_STEP, .group = FROM, .step = MOVE_STEP_BACK},
        {before, over, .cancelled = true, .kind = MOVE_NEXT_STEP,
         .group = FROM, .step = MOVE_STEP_BACK},
        {over, half(MOVE_REFUSED, 1), .cancelled = true,
         .kind = MOVE_NEXT_DISCARD, .group = TO, .step = MOVE_STEP_CLEAN},
        {over, over, .cancelled = true, .kind = MOVE_NEXT_OVER},
        /* Too late to cancel: the target has taken the slots. */
        {half(MOVE_FROZEN, 3), half(MOVE_TAKEN, 3), .cancelled = true,
         .kind = MOVE_NEXT_STEP, .group = FROM, .step = MOVE_STEP_GIVEN},
        /* The source will never start this move. */
        {over, half(MOVE_IN, 1), .kind = MOVE_NEXT_STEP, .group = TO,
         .step = MOVE_STEP_REFUSE},
    };

    check_all(v, ARRAY_LEN(v));
}

TEST(move_next_waits_when_a_state_is_too_old)
{
    struct move busy = half(MOVE_OUT, 1);
    const struct case_of v[] = {
        /* Our copy of the source's state is outdated. If the target ended the
         * move now, the source would conclude that the target had refused the
         * slots. */
        {before, half(MOVE_TAKEN, 3), .taken = true, .kind = MOVE_NEXT_WAIT},
        {half(MOVE_GIVEN, 3), half(MOVE_IN, 3), .cancelled = true,
         .kind = MOVE_NEXT_WAIT},
        {half(MOVE_OUT, 3), half(MOVE_IN, 2), .kind = MOVE_NEXT_WAIT},
        /* One of the groups is in another move. */
        {busy, before, .kind = MOVE_NEXT_WAIT},
        {before, busy, .kind = MOVE_NEXT_WAIT},
    };
    struct case_of w[ARRAY_LEN(v)];

    memcpy(w, v, sizeof v);
    w[3].source.id = w[3].source.last = M - 1;
    w[4].target.id = w[4].target.last = M - 1;
    check_all(w, ARRAY_LEN(w));
}
