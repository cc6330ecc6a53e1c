/* test_txn_merge.c - merges the changes of several groups, which arrive at any
 * pace. */
#include "tests/unit/test.h"

#include "proto/base/rng.h"
#include "proto/merge/txn_merge.h"

enum { GROUPS = 4, TRANSACTIONS = 40, STEPS_MAX = 5, ITEMS_MAX = 400 };

static struct txn_merge merge;

/* `groups` has a bit for each participant, or is 0. */
static void read_step(uint32_t group, uint64_t round, uint64_t number,
                      unsigned groups)
{
    struct buf value = {0};

    buf_u64(&value, round);
    buf_u64(&value, number);
    for (uint32_t g = 1; g <= GROUPS; g++)
        if (groups >> g & 1)
            buf_u32(&value, g);
    assert_true(txn_merge_step(&merge, group, buf_slice(&value)));
    buf_release(&value);
}

/* Returns a bit for each group that may be read. */
static unsigned readable(void)
{
    unsigned groups = 0;

    for (uint32_t g = 1; g <= GROUPS; g++)
        groups |= (unsigned)txn_merge_may_read(&merge, g) << g;
    return groups;
}

enum { A = 1 << 1, B = 1 << 2, C = 1 << 3, D = 1 << 4 };

/* Breaks if unrelated groups wait, or are read within a transaction. */
TEST(a_transaction_opens_when_all_parts_are_there)
{
    read_step(1, 7, 2, A | B);
    assert_int_equal(readable(), B | C | D);
    read_step(2, 7, 1, A | B);
    assert_int_equal(readable(), B);
    read_step(2, 7, 1, A | B); /* after a repeated request */
    read_step(2, 7, 3, 0);
    assert_int_equal(readable(), A);
    read_step(1, 7, WATCH_STEP_END, 0);
    assert_int_equal(readable(), B);
    read_step(2, 7, WATCH_STEP_END, 0);
    assert_int_equal(readable(), A | B | C | D);
    assert_false(txn_merge_step(&merge, 1, slice_str("too short")));
    txn_merge_release(&merge);
}

/* Breaks if a watch that began between two parts waits forever, or skips a
 * round that named the group only after its request. */
TEST(a_part_that_does_not_come_is_passed)
{
    read_step(1, 7, 1, A | B);
    assert_false(txn_source_doubt(txn_merge_source(&merge, 2)));
    assert_true(txn_source_doubt(txn_merge_source(&merge, 2)));
    read_step(3, 8, 1, B | C);
    txn_source_pass(txn_merge_source(&merge, 2));
    txn_merge_update(&merge);
    assert_int_equal(readable(), A);
    read_step(1, 7, WATCH_STEP_END, 0);
    assert_int_equal(readable(), A | B | D);
    txn_merge_release(&merge);
}

/* Breaks if A waits for B's part, while B waits for A to pass a slot move. */
TEST(a_held_source_causes_no_deadlock)
{
    uint64_t ends;

    txn_merge_source(&merge, 2)->held = true;
    txn_merge_source(&merge, 3)->behind = true;
    read_step(1, 7, 1, A | B);
    assert_false(readable() & A); /* C may still release it */
    txn_merge_source(&merge, 3)->behind = false;
    txn_merge_update(&merge);
    ends = merge.ends;
    read_step(1, 7, WATCH_STEP_END, 0);
    assert_true(readable() & A);
    txn_merge_source(&merge, 2)->held = false;
    read_step(2, 7, 2, A | B);
    assert_int_equal(merge.ends, ends);
    read_step(2, 7, WATCH_STEP_END, 0);
    assert_int_not_equal(merge.ends, ends);
    txn_merge_release(&merge);
}

/* ---- random histories ---- */

static struct transaction_model {
    uint64_t round;
    unsigned steps, read, groups;
    uint32_t group_of[STEPS_MAX + 1];
} all[TRANSACTIONS];

static struct history {
    struct item {
        unsigned id, step; /* step 0 ends the round */
        bool is_first;
    } items[ITEMS_MAX];
    unsigned n, at;
} histories[GROUPS + 1];

static void append_part(uint32_t group, unsigned id)
{
    struct history *h = &histories[group];
    const unsigned before = h->n;

    for (unsigned step = 1; step <= all[id].steps; step++)
        if (all[id].group_of[step] == group) {
            h->items[h->n] = (struct item){id, step, h->n == before};
            h->n++;
        }
    if (h->n > before)
        h->items[h->n++] = (struct item){id};
}

/* Odd transactions are slow if `crosses`. Each group interleaves the two lanes
 * in its own way. */
static void draw_histories(struct rng *rng, bool crosses)
{
    for (unsigned id = 0; id < TRANSACTIONS; id++) {
        struct transaction_model *t = &all[id];
        *t = (struct transaction_model){
            (id + 1) | (crosses && id % 2 ? ROUND_SLOW_LANE : 0),
            1 + (unsigned)rng_below(rng, STEPS_MAX)};
        for (unsigned step = 1; step <= t->steps; step++) {
            t->group_of[step] = 1 + (uint32_t)rng_below(rng, GROUPS);
            t->groups |= 1u << t->group_of[step];
        }
    }
    for (uint32_t g = 1; g <= GROUPS; g++) {
        histories[g] = (struct history){0};
        for (unsigned id = 0; id < TRANSACTIONS; id += 2) {
            const unsigned swap = crosses && rng_below(rng, 2);
            append_part(g, id + swap);
            append_part(g, id + !swap);
        }
    }
}

static unsigned partly_read(void)
{
    unsigned n = 0;

    for (unsigned id = 0; id < TRANSACTIONS; id++)
        n += all[id].read && all[id].read < all[id].steps;
    return n;
}

/* Reads the change that follows a group's last step, and then its next step. */
static void read_on(uint32_t group, bool crosses)
{
    struct history *h = &histories[group];
    const struct item *last = h->at ? &h->items[h->at - 1] : NULL;
    const struct item *next = &h->items[h->at++];
    const uint64_t ends = merge.ends;

    if (last && last->step) {
        all[last->id].read++;
        if (round_lane((struct round_id){all[last->id].round}) ==
            TXN_LANE_QUICK)
            assert_int_equal(all[last->id].read, last->step);
    }
    read_step(group, all[next->id].round,
              next->step ? next->step : WATCH_STEP_END,
              next->is_first ? all[next->id].groups : 0);
    if (merge.ends != ends || !crosses)
        assert_in_range(partly_read(), 0, merge.ends == ends);
}

/* Breaks if lanes that cross cause a deadlock, a torn mark, or disorder in the
 * quick lane, or if other transactions share a mark. */
TEST(random_histories_come_whole_and_in_order)
{
    for (uint64_t seed = 0; seed < 200; seed++) {
        struct rng rng;

        rng_init(&rng, seed);
        draw_histories(&rng, seed % 2);
        for (;;) {
            const uint32_t g = 1 + (uint32_t)rng_below(&rng, GROUPS);
            unsigned unread = 0;

            for (uint32_t i = 1; i <= GROUPS; i++)
                unread |= (unsigned)(histories[i].at < histories[i].n) << i;
            if (!unread)
                break;
            assert_true(unread & readable());
            if ((unread & readable()) >> g & 1)
                read_on(g, seed % 2);
        }
        assert_int_equal(merge.turn, 0);
        txn_merge_release(&merge);
    }
}
