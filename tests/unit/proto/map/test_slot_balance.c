/* test_slot_balance.c - rebalancing moves only the slots that it must. */
#include <stdlib.h>

#include "tests/unit/test.h"

#include "proto/base/rng.h"
#include "proto/map/map_group.h"
#include "proto/map/slot_balance.h"
#include "tests/unit/proto/map_sample.h"
#include "tests/unit/proto/map_scatter.h"

/* A range takes about 100 bytes in the reply to CLUSTER SLOTS. */
enum { RANGES_IN_32_KIB = 320 };

/* Gives the placing groups their shares. Checks that no slot moves between
 * other groups, and that no placing group both gives and takes. */
static void place(struct cluster_map *m)
{
    static uint32_t wanted[SLOT_COUNT];
    unsigned held[GROUP_COUNT_MAX] = {0}, weights = 0;
    bool gave[GROUP_COUNT_MAX] = {0}, took[GROUP_COUNT_MAX] = {0};

    map_place_groups(m, wanted);
    for (unsigned s = 0; s < SLOT_COUNT; s++) {
        const uint32_t from = m->owner[s], to = wanted[s];

        held[m->owner[s] = to]++;
        if (from == to)
            continue;
        assert_true(m->groups[from].placing || m->groups[to].placing);
        gave[from] = took[to] = true;
    }
    for (unsigned i = 1; i < m->n_groups; i++)
        if (m->groups[i].state == GROUP_SERVING)
            weights += m->groups[i].weight;
    for (unsigned i = 1; weights && i < m->n_groups; i++) {
        struct map_group *g = &m->groups[i];
        const unsigned share = g->weight * SLOT_COUNT / weights;

        assert_false(g->placing && gave[i] && took[i]);
        if (g->state == GROUP_LEAVING)
            assert_int_equal(held[i], 0);
        else if (g->placing)
            assert_in_range(held[i], share, share + 1);
        g->placing = false;
    }
}

/* Adds, removes or reweights one to four groups. Group 1 always stays. */
static void resize(struct cluster_map *m, struct rng *rng, bool weighted)
{
    const uint64_t kind = rng_below(rng, 3 + weighted);

    for (uint64_t n = 1 + rng_below(rng, 4); n; n--) {
        const struct map_change add = {.kind = MAP_GROUP_ADD};
        uint64_t id = 2 + rng_below(rng, m->n_groups - 2);

        if (kind < 2)
            assert_int_equal(map_change_apply(m, &add, &id, NULL), STATUS_OK);
        m->groups[id].state = kind == 2 ? GROUP_LEAVING : GROUP_SERVING;
        m->groups[id].placing = true;
        if (weighted)
            m->groups[id].weight = 1 + (uint32_t)rng_below(rng, 1000);
    }
    place(m);
}

/* Breaks if this is not consistent hashing: a new group takes only its share,
 * and a removed one gives only its own slots. */
TEST(resizes_move_only_the_changed_shares)
{
    for (unsigned seed = 0; seed < 30; seed++) {
        struct cluster_map *m = sample_map(1, 2 + seed, 0);
        struct rng rng = {seed};

        if (seed % 3 == 0)
            map_scatter(m);
        for (unsigned i = 0; i < 10; i++)
            resize(m, &rng, seed % 2);
        map_free(m);
    }
}

TEST(ten_resizes_keep_the_table_small_and_even)
{
    for (unsigned seed = 0; seed < 40; seed++) {
        struct cluster_map *m = sample_map(1, 6 + seed % 4 * 6, 0);
        struct rng rng = {seed};
        struct slot_balance *b;

        for (unsigned i = 0; i < 10; i++)
            resize(m, &rng, false);
        assert_in_range(map_ranges(m), 1, RANGES_IN_32_KIB);
        b = slot_balance_new(m);
        for (unsigned i = 1; i < b->n; i++)
            assert_in_range(abs(b->groups[i].held - b->groups[i].share), 0,
                            b->groups[i].share / 12);
        free(b);
        map_free(m);
    }
}

/* Breaks if rebalancing never converges after manual slot moves. */
TEST(any_assignment_converges)
{
    for (unsigned n = 1; n < 30; n++) {
        struct cluster_map *m = sample_map(1, n, 0);
        struct rng rng = {n};
        struct map_change move;
        struct slot_balance *b;

        for (unsigned s = 0; s < SLOT_COUNT; s++)
            m->owner[s] = 1 + (uint32_t)rng_below(&rng, 1 + n / 2);
        for (unsigned i = 1; i <= n; i++) {
            m->groups[i].weight = 1 + (uint32_t)rng_below(&rng, 1000);
            m->groups[i].placing = true;
        }
        place(m);
        b = slot_balance_new(m);
        for (unsigned i = 1; i <= n; i++)
            assert_false(slot_balance_next(b, i, &move));
        free(b);
        map_free(m);
    }
}

/* Breaks if compaction reorders the arcs to repair a few stray slots. */
TEST(compaction_keeps_arcs_where_they_are)
{
    static uint16_t wanted[SLOT_COUNT];
    struct cluster_map *m = sample_map(1, 8, 0);
    struct slot_balance *b;

    for (unsigned s = 0; s < SLOT_COUNT; s++)
        m->owner[s] = s % 64 ? 8 - s / 2048 : 1;
    b = slot_balance_new(m);
    slot_balance_arcs(b, wanted);
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        assert_int_equal(wanted[s], 8 - s / 2048);
    free(b);
    map_free(m);
}
