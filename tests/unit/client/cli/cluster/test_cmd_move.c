/* test_cmd_move.c - `move` and `rebalance`, run as separate processes. */
#include "proto/map/map_move.h"
#include "tests/unit/client/cli/run_cli.h"

static const char *e; /* the endpoints */

/* Starts three fake nodes, with all slots in group 1. */
static struct nodes *begin(void)
{
    struct nodes *t = nodes_prepare(3);

    for (unsigned s = 0; s < SLOT_COUNT; s++)
        t->f.map->owner[s] = 1;
    fake_thread_start(&t->f);
    e = t->f.endpoints;
    return t;
}

/* Breaks if a repeated command moves other slots or reports a failure. */
TEST(slots_are_moved_by_their_numbers)
{
    struct nodes *t = begin();
    struct run *r;

    for (unsigned i = 0; i < 2; i++)
        EXPECT(0, "move 1: moving 12 slots from group 1 to group 2\n", "move",
               "slots", "0-9,500,16383", "--to", "2",
               i ? "--timeout=9000" : "--dry-run");
    EXPECT(0, "no new moves are needed: the slots are already in place or "
           "being moved\n", "move", "slots",
           "0-9,500,16383", "--to", "2");
    /* --wait also waits for a move that an earlier command started. */
    EXPECT(3, "no new moves are needed: the slots are already in place or "
           "being moved\n", "move", "slots",
           "0-9", "--to", "2", "--wait=300");
    EXPECT(0, "{\n  \"moves\": []\n}\n", "-o", "json", "move", "slots", "0-9",
           "--to", "2", "--dry-run");
    EXPECT(0, "move 2: moving 100 slots from group 1 to group 2\n",
           "move", "slots",
           "0-109", "--to", "2");
    EXPECT(0, "move 1: 12 slots of group 1 to group 2: copying\n"
              "move 2: 100 slots of group 1 to group 2: waiting\n",
           "move", "list");
    EXPECT(0, "move 2 is cancelled\n", "move", "cancel", "2");
    EXPECT(1, "", "move", "cancel", "2");
    EXPECT(0, "move 1 is cancelled\n", "move", "cancel", "1");
    EXPECT(1, "", "move", "slots", "1", "--to", "99");
    EXPECT(1, "", "move", "slots", "group=99", "--to", "2");
    r = RUN("-e", e, "move", "slots", "1", "--to", "2");
    assert_int_equal(r->code, 4);
    assert_has(r->err, "already moving");
    assert_one_line(r->err);
    free(r);
    EXPECT(3, "move 3: moving 16372 slots from group 1 to group 2\n", "move",
           "slots", "100-499,501-16382,10-99", "--to", "2", "--wait=300");
    nodes_stop(t);
}

/* Breaks if a late cancel succeeds although the slots have moved. */
TEST(a_cancel_that_comes_too_late_is_an_error)
{
    struct nodes *t = nodes_prepare(3);
    struct run *r;

    for (unsigned s = 0; s < SLOT_COUNT; s++)
        t->f.map->owner[s] = 1;
    t->f.cancels_too_late = true;
    fake_thread_start(&t->f);
    e = t->f.endpoints;
    EXPECT(0, "move 1: moving 1 slot from group 1 to group 2\n",
           "move", "slots",
           "7", "--to", "2");
    r = RUN("-e", e, "move", "cancel", "1", "--wait");
    assert_int_equal(r->code, 4);
    assert_string_equal(r->out, "");
    assert_has(r->err, "too late to cancel");
    free(r);
    nodes_stop(t);
}

/* Breaks if groups without slots stay empty. */
TEST(a_rebalance_moves_what_is_missing_once)
{
    struct nodes *t = begin();
    struct run *r;
    unsigned moved = 0;

    r = RUN("-e", e, "rebalance");
    assert_int_equal(r->code, 0);
    assert_has(r->out, "from group 1 to group 2");
    free(r);
    fake_thread_pause(&t->f);
    for (unsigned i = 0; i < t->f.map->n_moves; i++)
        moved += slot_set_count(&t->f.map->moves[i].slots);
    assert_int_equal(t->f.map->n_moves, t->f.map->n_groups - 2);
    assert_in_range(moved,
                    SLOT_COUNT - SLOT_COUNT / (t->f.map->n_groups - 1) - 1,
                    SLOT_COUNT - SLOT_COUNT / (t->f.map->n_groups - 1));
    fake_thread_start(&t->f);
    EXPECT(0, "no new moves are needed: the slots are already in place or "
           "being moved\n", "rebalance");
    EXPECT(0, "{\n  \"moves\": []\n}\n", "-o", "json", "rebalance");
    nodes_stop(t);
}

TEST(nonsense_is_a_usage_error)
{
    static const char *const slots[] = {"x", "", "1-", "-1", "5-4", "16384",
                                        "1,", "1;2", "group=0", "group="};

    e = closed_port();
    for (unsigned i = 0; i < ARRAY_LEN(slots); i++)
        EXPECT(2, "", "move", "slots", slots[i], "--to", "2");
    EXPECT(2, "", "move");
    EXPECT(2, "", "move", "all");
    EXPECT(2, "", "move", "slots", "1");
    EXPECT(2, "", "move", "slots", "1", "--to", "0");
    EXPECT(2, "", "move", "cancel");
    EXPECT(2, "", "move", "cancel", "x");
    EXPECT(2, "", "move", "list", "1");
    EXPECT(2, "", "move", "cancel", "1", "--dry-run");
    EXPECT(2, "", "rebalance", "1");
}

static void lose_cancels(struct fake_node *n, const struct map_change *c)
{
    n->forgets = c->kind == MAP_MOVE_CANCEL;
}

/* Breaks if an executed cancel fails with "there is no such move", or a late
 * cancel reports success. */
TEST(a_cancel_whose_answer_is_lost_is_judged_by_the_slots)
{
    struct nodes *t = begin();

    RUN_CODE(0, "-e", e, "move", "slots", "7", "--to", "2");
    RUN_CODE(0, "-e", e, "move", "slots", "8", "--to", "2");
    fake_thread_pause(&t->f);
    t->f.changed = lose_cancels;
    fake_thread_start(&t->f);
    EXPECT(0, "move 2 is cancelled\n", "move", "cancel", "2");
    fake_thread_pause(&t->f);
    t->f.cancels_too_late = true;
    fake_thread_start(&t->f);
    EXPECT(4, "", "move", "cancel", "1");
    nodes_stop(t);
}

/* Breaks if the command trusts a partitioned node's stale map about slot owners
 * or the existence of a new group. */
TEST(an_old_map_does_not_say_that_it_is_done)
{
    struct nodes *t = begin();
    struct cluster_map *old;

    fake_thread_pause(&t->f);
    old = map_copy(t->f.map);
    old->n_groups--; /* lacks group 4 */
    t->f.nodes[2].map = old;
    t->f.map->epoch++;
    t->f.map->owner[7] = 2;
    t->f.map->owner[8] = 4;
    e = old->nodes[2].client_address;
    fake_thread_start(&t->f);
    EXPECT(0, "move 1: moving 1 slot from group 2 to group 1\n",
           "move", "slots",
           "7", "--to", "1", "--dry-run");
    EXPECT(0, "move 1: moving 1 slot from group 2 to group 1\n",
           "move", "slots",
           "7", "--to", "1");
    EXPECT(0, "no new moves are needed: the slots are already in place or "
           "being moved\n", "move", "slots", "8",
           "--to", "4");
    fake_thread_pause(&t->f);
    t->f.nodes[0].map = t->f.nodes[1].map = old;
    fake_thread_start(&t->f);
    EXPECT(3, "", "--timeout=1000", "move", "slots", "8", "--to", "1");
    EXPECT(1, "", "move", "slots", "8", "--to", "4");
    fake_thread_pause(&t->f);
    /* During a restore no node confirms a map, so the command must not require
     * that. */
    old->restoring = true;
    fake_thread_start(&t->f);
    RUN_CODE(0, "-e", e, "move", "slots", "8", "--to", "1");
    nodes_stop(t);
    old->n_groups++;
    map_free(old);
}

/* Breaks if a compaction starts without its cost, or on --dry-run. */
TEST(a_compaction_prints_its_cost_first)
{
    struct nodes *t = begin();

    for (unsigned real = 0; real < 2; real++) {
        struct run *r = RUN("-e", e, "rebalance", "--compact",
                            real ? "--timeout=9000" : "--dry-run");

        assert_int_equal(r->code, 0);
        assert_has(r->out, "must move; that takes at least");
        free(r);
        fake_thread_pause(&t->f);
        assert_int_equal(t->f.map->compacting, real);
        fake_thread_start(&t->f);
    }
    EXPECT(0, "{\n  \"moves\": []\n}\n", "-o", "json", "rebalance");
    EXPECT(0, "{\n  \"state\": \"stopped\"\n}\n", "-o", "json", "rebalance",
           "--compact", "--stop");
    EXPECT(2, "", "rebalance", "--stop");
    EXPECT(2, "", "rebalance", "--compact", "--stop", "--dry-run");
    nodes_stop(t);
}
