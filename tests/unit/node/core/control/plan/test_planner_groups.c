/* test_planner_groups.c - adding, removing and reweighting groups: the planner
 * moves few slots, changes nothing else, and terminates. */
#include "node/core/control/plan/planner_groups.h"

#include "proto/base/rng.h"
#include "proto/map/map_group.h"
#include "proto/map/map_move.h"
#include "tests/unit/node/core/control/planner_rig.h"
#include "tests/unit/proto/map_scatter.h"

enum { GROUPS_MAX = 100 };

static struct group_facts told[GROUPS_MAX];
static uint64_t now;
static uint64_t moved_slots;
static unsigned moves;

static void change(struct context *s, struct map_change c)
{
    assert_int_equal(map_change_apply(s->map, &c, NULL, NULL), STATUS_OK);
}

static uint32_t add(struct context *s)
{
    const struct map_change c = {.kind = MAP_GROUP_ADD};
    uint64_t id;

    assert_int_equal(map_change_apply(s->map, &c, &id, NULL), STATUS_OK);
    return (uint32_t)id;
}

/* Simulates reports from all leaders: new replicas are voters, and leaving
 * replicas are no longer members. */
static void all_tell(struct context *s)
{
    const struct cluster_map *m = s->map;

    assert_true(m->n_groups <= GROUPS_MAX);
    for (unsigned i = 0; i < m->n_groups; i++) {
        const struct map_group *g = &m->groups[i];
        told[i] = (struct group_facts){.group = g->id, .reported_ms = now,
                                       .epoch = m->epoch, .n = g->n_replicas};
        for (unsigned k = 0; k < g->n_replicas; k++) {
            bool stays = g->replicas[k].state != REPLICA_LEAVING;
            told[i].replicas[k] = (struct replica_facts){
                g->replicas[k].id, stays, stays, stays, false};
        }
    }
    s->facts.groups = told;
    s->facts.n_groups = m->n_groups;
    for (unsigned i = 0; i < s->facts.n_nodes; i++)
        s->nodes[i].heard_ms = now;
}

/* Completes one slot move, as its two groups would. Returns false if there is
 * none. */
static bool carry_on(struct context *s)
{
    for (unsigned i = 0; i < s->map->n_moves; i++) {
        const struct map_move *m = &s->map->moves[i];
        uint64_t id = m->id;
        if (map_move_of(s->map, m->from) != m)
            continue;
        moves++;
        if (!m->cancelled) {
            moved_slots += slot_set_count(&m->slots);
            change(s, (struct map_change){.kind = MAP_MOVE_TAKEN, .value = id});
        }
        change(s, (struct map_change){.kind = MAP_MOVE_END, .value = id});
        return true;
    }
    return false;
}

/* Runs the planner until it is idle. Slots may move only to or from group `one`
 * (0: any group). */
static void settle(struct context *s, uint32_t one)
{
    unsigned steps = 0, idle = 0;

    /* Stop after three idle steps. The planner may never report that it is
     * done, as it can wait forever for a third node. */
    for (moved_slots = moves = 0; idle < 3; steps++) {
        struct plan p;
        all_tell(s);
        p = planner_next(s->map, &s->facts, now);
        assert_true(steps < 3000);
        if (p.verdict == PLAN_CHANGE) {
            change(s, p.change);
            if (p.change.kind == MAP_MOVE_BEGIN)
                assert_true(!one || p.change.to == one ||
                            p.change.group == one);
            idle = 0;
        } else if (!carry_on(s)) {
            idle++;
            now += GROUP_LINGER_MS;
        }
    }
    assert_int_equal(map_check(s->map, NULL), STATUS_OK);
    assert_false(s->map->compacting);
    for (unsigned i = 1; i < s->map->n_groups; i++) {
        assert_int_equal(s->map->groups[i].state, GROUP_SERVING);
        assert_false(s->map->groups[i].placing);
    }
}

static struct context *begin(unsigned nodes, unsigned groups)
{
    struct context *s = context(nodes, groups);

    now = NOW;
    settle(s, 0);
    return s;
}

/* Would break: the planner undoes a cancellation. */
TEST(a_cancelled_move_is_not_planned_again)
{
    static const struct map_change causes[] = {
        {MAP_GROUP_ADD},
        {MAP_GROUP_LEAVE, .group = 1},
        {MAP_GROUP_WEIGHT, .group = 1, .value = 10},
        {MAP_COMPACT, .value = 1},
    };

    for (unsigned i = 0; i < ARRAY_LEN(causes); i++) {
        struct context *s = begin(3, 3);

        map_scatter(s->map);
        change(s, causes[i]);
        while (s->map->n_moves < (s->map->compacting ? 1 : 2)) {
            all_tell(s);
            change(s, planner_next(s->map, &s->facts, now).change);
        }
        change(s, (struct map_change){MAP_MOVE_CANCEL, .value = 1});
        settle(s, 0);
        assert_int_equal(moved_slots, 0);
        release(s);
    }
}

/* Would break: adding a group moves more than its share of slots, moves slots
 * between existing groups, or takes many small moves. */
TEST(a_new_group_gets_only_its_share)
{
    for (unsigned n = 1; n < 20; n = n * 2 + 1) {
        struct context *s = begin(3, n);
        for (unsigned k = 0; k < 2; k++) {
            uint32_t id = add(s);
            unsigned groups = s->map->n_groups - 1;
            settle(s, id);
            assert_int_equal(map_group_find(s->map, id)->n_replicas, 3);
            assert_int_equal(map_slots_of(s->map, id), moved_slots);
            assert_in_range(moved_slots, SLOT_COUNT / groups * 3 / 4,
                            SLOT_COUNT / groups * 21 / 20);
            assert_in_range(moves, 1, groups + groups / 4 + 1);
        }
        release(s);
    }
}

/* Would break: the first new group to be ready takes a large share of slots and
 * then passes most of them on. */
TEST(adding_several_groups_moves_slots_once)
{
    struct context *s = begin(3, 6);
    unsigned theirs = 0;

    for (unsigned k = 0; k < 6; k++)
        add(s);
    settle(s, 0);
    for (uint32_t id = 7; id <= 12; id++)
        theirs += map_slots_of(s->map, id);
    assert_in_range(moved_slots, theirs, theirs * 21 / 20);
    assert_in_range(theirs, SLOT_COUNT * 2 / 5, SLOT_COUNT * 21 / 40);
    release(s);
}

/* Would break: a group is removed while it still has keys, or is never
 * removed. */
TEST(a_leaving_group_hands_over_all_slots)
{
    for (unsigned n = 2; n < 20; n = n * 2 + 1) {
        struct context *s = begin(3, n);
        unsigned had = map_slots_of(s->map, 1);
        uint64_t began = now;
        change(s, (struct map_change){.kind = MAP_GROUP_LEAVE, .group = 1,
                                      .value = GROUP_LINGER_MS});
        settle(s, 1);
        assert_int_equal(moved_slots, had);
        assert_null(map_group_find(s->map, 1));
        assert_true(now >= began + GROUP_LINGER_MS);
        release(s);
    }
}

/* Would break: a group's weight has no effect on its share of slots. */
TEST(a_weight_is_a_share)
{
    struct context *s = begin(3, 4);

    change(s, (struct map_change){.kind = MAP_GROUP_WEIGHT, .group = 2,
                                  .value = 300});
    settle(s, 2);
    assert_in_range(map_slots_of(s->map, 2), SLOT_COUNT * 4 / 10,
                    SLOT_COUNT / 2);
    change(s, (struct map_change){.kind = MAP_GROUP_WEIGHT, .group = 2,
                                  .value = 50});
    settle(s, 2);
    assert_in_range(map_slots_of(s->map, 2), SLOT_COUNT / 8, SLOT_COUNT / 6);
    release(s);
}

/* Would break: a new group waits forever for a node that died before creating
 * the first replica. */
TEST(a_group_on_a_dead_node_is_created_elsewhere)
{
    struct context *s = begin(4, 4);
    uint32_t id = add(s), on = map_group_find(s->map, id)->replicas[0].node;
    struct plan p;

    all_tell(s);
    s->facts.n_groups--; /* the new group has no leader */
    p = planner_next(s->map, &s->facts, now);
    assert_int_equal(p.verdict, PLAN_WAIT);
    s->nodes[on - 1].heard_ms = now - FACTS_OLD_MS - 1;
    p = planner_next(s->map, &s->facts, now);
    assert_int_equal(p.verdict, PLAN_CHANGE);
    assert_int_equal(p.change.kind, MAP_GROUP_ADD);
    assert_true(p.change.node != on);
    change(s, p.change);
    assert_null(map_group_find(s->map, id));
    settle(s, id + 1);
    release(s);
}

/* Would break: the first replica's node dies before other replicas vote, so the
 * group never has a leader and blocks requests that span all groups. */
TEST(a_new_group_without_its_voter_is_recreated)
{
    struct context *s = begin(4, 2);
    uint32_t id = add(s);
    const struct map_replica first = map_group_find(s->map, id)->replicas[0];
    struct plan p;

    change(s, (struct map_change){.kind = MAP_REPLICA_ACTIVE, .group = id,
                                  .replica = first.id});
    all_tell(s);
    s->facts.n_groups--; /* the new group has no leader */
    p = planner_next(s->map, &s->facts, now);
    assert_int_not_equal(p.change.kind, MAP_GROUP_ADD);
    s->nodes[first.node - 1].heard_ms = now - FACTS_OLD_MS - 1;
    p = planner_next(s->map, &s->facts, now);
    assert_int_equal(p.verdict, PLAN_CHANGE);
    assert_int_equal(p.change.kind, MAP_GROUP_ADD);
    assert_true(p.change.node != first.node);
    change(s, p.change);
    assert_null(map_group_find(s->map, id));
    settle(s, id + 1);
    release(s);
}

/* Would break: some interleaving of operator changes and planner steps never
 * terminates (invariant J6). */
TEST(random_group_changes_terminate)
{
    for (unsigned seed = 0; seed < 8; seed++) {
        struct rng rng = {seed};
        struct context *s = begin(1 + seed % 6, 1 + seed % 9);
        for (unsigned i = 0; i < 25; i++) {
            struct map_change c = {
                .kind = MAP_GROUP_ADD +
                        (enum map_change_kind)rng_below(&rng, 5),
                .group = s->map->groups[rng_below(&rng, s->map->n_groups)].id,
                .value = rng_below(&rng, 400)};
            struct plan p;
            if (c.kind == MAP_GROUP_SERVES || c.kind == MAP_GROUP_ADD)
                c = (struct map_change){.kind = MAP_GROUP_ADD};
            if (!rng_below(&rng, 8))
                c = (struct map_change){.kind = MAP_COMPACT, .value = 1};
            if (s->map->n_groups < 12 || c.kind != MAP_GROUP_ADD)
                (void)!map_change_apply(s->map, &c, NULL, NULL);
            for (uint64_t k = rng_below(&rng, 12); k; k--) {
                all_tell(s);
                p = planner_next(s->map, &s->facts, now);
                if (p.verdict == PLAN_CHANGE)
                    change(s, p.change);
                if (!rng_below(&rng, 3))
                    carry_on(s);
            }
        }
        settle(s, 0);
        release(s);
    }
}

static struct plan next(struct context *s)
{
    all_tell(s);
    return planner_next(s->map, &s->facts, now);
}

static void double_groups(struct context *s)
{
    for (unsigned n = s->map->n_groups - 1; n; n--)
        add(s);
    settle(s, 0);
}

/* Would break: every new group reads the store of every old one. */
TEST(doubling_takes_one_move_per_new_group)
{
    static const unsigned sizes[] = {1, 3, 5, 7, 9, 11, 25, 48};

    for (unsigned i = 0; i < ARRAY_LEN(sizes); i++) {
        struct context *s = begin(1, sizes[i]);

        for (unsigned n = sizes[i]; 2 * n < GROUPS_MAX; n *= 2) {
            double_groups(s);
            assert_int_equal(moves, n);
            assert_int_equal(map_ranges(s->map), 2 * n);
        }
        release(s);
    }
}

/* Would break: an upgrade moves slots, or its cluster grows by many moves. */
TEST(a_scattered_map_stays_and_grows_cheaply)
{
    struct context *s = begin(1, 48);

    map_scatter(s->map);
    settle(s, 0);
    assert_int_equal(moves, 0);
    double_groups(s);
    assert_in_range(moves, 48, 95);
    assert_in_range(moved_slots, 48 * 170, 48 * 171);
    release(s);
}

/* Would break: a group stays empty because its only move was cancelled. */
TEST(a_cancelled_move_starts_again)
{
    struct context *s = begin(1, 1);
    const uint32_t id = add(s);

    while (next(s).verdict == PLAN_CHANGE)
        change(s, next(s).change);
    map_moves_cancel(s->map, 0, id);
    settle(s, id);
    assert_int_equal(map_slots_of(s->map, id), SLOT_COUNT / 2);
    release(s);
}

/* Runs a compaction in which some moves are slow and some are cancelled. */
static void compact_within_shares(struct context *s, unsigned weights,
                                  struct rng *rng)
{
    change(s, (struct map_change){.kind = MAP_COMPACT, .value = 1});
    moved_slots = 0;
    for (unsigned steps = 0; s->map->compacting; steps++) {
        const struct plan p = next(s);

        assert_true(steps < 3000);
        if (p.change.kind == MAP_MOVE_BEGIN)
            assert_in_range(map_slots_of(s->map, p.change.to) +
                                slot_set_count(&p.change.slots),
                            1, s->map->groups[p.change.to].weight * SLOT_COUNT *
                                       5 / 4 / weights + 4);
        if (p.verdict == PLAN_CHANGE)
            change(s, p.change);
        if (!rng_below(rng, 20))
            map_moves_cancel(s->map, 0, 0);
        if (rng_below(rng, 2))
            carry_on(s);
    }
}

/* Would break: compaction overfills a group, repeats moves or never ends. */
TEST(compaction_leaves_one_arc_per_group)
{
    for (unsigned n = 1; n < 14; n++) {
        struct context *s = begin(1, n);
        struct rng rng = {n};
        struct cluster_map *before;
        unsigned weights = 0, differ = 0;

        for (unsigned i = 1; i <= n; i++)
            weights += s->map->groups[i].weight =
                n % 2 ? 1 + (uint32_t)rng_below(&rng, 1000) : 100;
        map_scatter(s->map);
        before = map_copy(s->map);
        compact_within_shares(s, weights, &rng);
        assert_int_equal(map_ranges(s->map), n);
        for (unsigned k = 0; k < SLOT_COUNT; k++)
            differ += before->owner[k] != s->map->owner[k];
        assert_int_equal(moved_slots, differ);
        compact_within_shares(s, weights, &rng);
        assert_int_equal(moved_slots, 0);
        map_free(before);
        release(s);
    }
}

TEST(compaction_yields_to_a_pause_and_a_switch)
{
    const struct map_change start = {.kind = MAP_COMPACT, .value = 1};
    struct context *s = begin(1, 3);

    map_scatter(s->map);
    change(s, start);
    assert_int_equal(next(s).change.kind, MAP_MOVE_BEGIN);
    s->map->paused = true;
    assert_int_equal(next(s).why, PLAN_PAUSED);
    s->map->paused = false;
    s->facts.switching = true;
    assert_int_equal(next(s).why, PLAN_SWITCH);
    s->facts.switching = false;
    s->map->role.kind = CLUSTER_DEPOSED;
    assert_int_equal(next(s).why, PLAN_SWITCH);
    change(s, (struct map_change){.kind = MAP_COMPACT});
    assert_int_equal(map_change_apply(s->map, &start, NULL, NULL),
                     STATUS_READONLY);
    release(s);
}

/* The switch waits for the new group, so held moves must not delay it. */
TEST(a_group_is_created_while_a_switch_holds_moves)
{
    struct context *s = begin(3, 3);
    struct plan p;

    add(s);
    s->map->groups[1].state = GROUP_LEAVING;
    s->map->groups[1].placing = true;
    s->facts.switching = true;
    while ((p = next(s)).verdict == PLAN_CHANGE)
        change(s, p.change);
    assert_int_equal(s->map->groups[4].state, GROUP_SERVING);
    assert_int_equal(s->map->n_moves, 0);
    release(s);
}
