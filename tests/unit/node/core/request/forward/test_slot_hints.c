/* test_slot_hints.c - hints reveal a slot's new owner before the map does. */
#include "tests/unit/node/core/slot_moves.h"

#include "node/core/request/forward/slot_hints.h"
#include "node/core/request/requests.h"
#include "proto/slot.h"

static struct trial t;

static void start(void)
{
    struct cluster_options o = trial_three();

    o.groups = 2;
    trial_start(&t, &o);
    asking_begin(&t);
    trial_elect(&t, 1);
    trial_elect(&t, 2);
}

static void end(void)
{
    trial_judge(&t);
    trial_release(&t);
    asking_end();
}

/* Returns a slot of group 1, skipping its first `skip` slots. */
static uint16_t slot_of_one(unsigned skip)
{
    uint16_t slot = 0;

    while (moves_map()->owner[slot] != 1 || skip--)
        slot++;
    return slot;
}

/* A hint records a slot's new owner before the map does. Would break: moved
 * slots are unreachable while the meta group has no leader; or a hint stays in
 * force after the slot has moved again. */
TEST(a_hint_lasts_until_a_newer_map)
{
    struct shard *s;
    struct cluster_map *map;
    uint16_t slot, other;

    start();
    s = t.c.nodes[0].loops[0].shard;
    slot = slot_of_one(0);
    other = slot_of_one(1);
    assert_int_equal(slot_hints_group(s, slot), 1);
    slot_hints_set_owner(s, slot, 2);
    assert_int_equal(slot_hints_group(s, slot), 2);
    assert_int_equal(slot_hints_group(s, other), 1);
    slot_hints_set_owner(s, slot, 99); /* there is no such group */
    assert_int_equal(slot_hints_group(s, slot), 2);
    map = map_copy(s->map);
    slot_hints_map(s, map); /* the newer map names group 1 */
    assert_int_equal(slot_hints_group(s, slot), 1);
    map_free(map);
    end();
}

static bool has_taken(struct trial *x UNUSED, void *arg)
{
    const struct replica *r = arg;

    return r->machine.move.phase == MOVE_TAKEN;
}

/* Would break: an unrelated map change, made before the map records the
 * handover, makes the slot's new owner refuse requests for it. */
TEST(a_map_change_from_before_the_handover_keeps_the_hint)
{
    struct sim_node *n;
    struct shard *s;
    struct cluster_map *map;
    uint16_t slot;

    start();
    n = trial_elect(&t, 2);
    s = loop_of(n, 2)->shard;
    slot = slot_of_one(0);
    moves_one(slot, 2);
    trial_wait(&t, 60000, has_taken, trial_replica(n, 2), "a handover");
    assert_false(map_move_find(s->map, 1)->taken);
    map = map_copy(s->map);
    slot_hints_map(s, map);
    assert_int_equal(slot_hints_group(s, slot), 2);
    map_free(map);
    moves_wait(1);
    assert_int_equal(slot_hints_group(s, slot), 2);
    end();
}

/* Would break: a delayed reply redirects requests to a group that no longer
 * owns the slot. */
TEST(a_stale_reply_sets_no_hint)
{
    struct forwarded w = {.op = OP_GET, .group = 1};
    struct shard *s;

    start();
    s = trial_other(&t, trial_leader(&t, 2))->loops[0].shard;
    w.slot = slot_of_one(0);
    w.changes = s->owners.changes;
    slot_hints_heard(s, &w, 1); /* nothing new */
    assert_int_equal(s->owners.changes, w.changes);
    slot_hints_set_owner(s, slot_of_one(1), 2);
    slot_hints_heard(s, &w, 2);
    assert_int_equal(slot_hints_group(s, w.slot), 1);
    w.changes = s->owners.changes;
    slot_hints_heard(s, &w, 2);
    assert_int_equal(slot_hints_group(s, w.slot), 2);
    end();
}

/* Would break: a peer with an old map names a former owner. If this node leads
 * that group, now or later, it refuses the slot until the next map. */
TEST(a_leader_drops_a_hint_for_a_slot_that_it_lacks)
{
    struct forwarded w = {.op = OP_GET, .group = 1};
    struct sim_node *leader;

    start();
    leader = trial_leader(&t, 2);
    w.slot = slot_of_one(0);
    for (struct sim_node *n = t.c.nodes; n < t.c.nodes + t.c.o.nodes; n++) {
        struct shard *s = loop_of(n, 2)->shard;

        w.changes = s->owners.changes;
        slot_hints_heard(s, &w, 2);
        assert_int_equal(slot_hints_group(s, w.slot), n == leader ? 1 : 2);
    }
    start_crash(&t.c, leader);
    assert_int_equal(
        slot_hints_group(loop_of(trial_elect(&t, 2), 2)->shard, w.slot), 1);
    start_node(&t.c, leader);
    end();
}

/* Would break: a slot moves twice while a write to its first owner is in
 * flight, and a later write of the same connection overtakes that write. */
TEST(writes_to_former_owners_are_not_overtaken)
{
    static const struct session none;
    const struct operation o = {.op = OP_SET, .key = slice_str("k")};
    struct routed q = {.from = {.conn = ASKING_CONN}, .operation = &o,
                       .session = &none};
    struct forwarded w = {.op = OP_SET, .group = 1};
    struct shard *s;

    start();
    s = t.c.nodes[0].loops[0].shard;
    q.slot = w.slot = slot_of_one(0);
    q.group = 1;
    assert_false(slot_hints_overtakes(s, &q));
    chains_sent(&s->chains, ASKING_CONN, 1, 2);
    s->owners.writes_out++;
    w.changes = s->owners.changes;
    slot_hints_set_owner(s, q.slot, 2);
    q.group = 2;
    assert_true(slot_hints_overtakes(s, &q));
    slot_hints_set_owner(s, q.slot, 1);
    slot_hints_set_owner(s, q.slot, 2);
    assert_true(slot_hints_overtakes(s, &q));
    q.from.conn++; /* another connection */
    assert_false(slot_hints_overtakes(s, &q));
    q.from.conn--;
    chains_answered(&s->chains, ASKING_CONN, 1);
    slot_hints_answered(s, &w);
    assert_false(slot_hints_overtakes(s, &q));
    end();
}

/* Would break: a read reaches the new owner by way of the former one, after a
 * later read of its connection, and returns a newer value than that did. */
TEST(a_read_at_a_former_owner_is_not_overtaken)
{
    const struct operation o = {.op = OP_GET, .key = slice_str("k")};
    struct routed q = {.from.conn = ASKING_CONN, .operation = &o, .group = 2};
    struct forwarded w = {.from = q.from, .op = OP_GET, .group = 1,
                          .in_order = true};
    struct shard *s;
    uint64_t id;

    start();
    s = t.c.nodes[0].loops[0].shard;
    q.slot = w.slot = slot_of_one(0);
    id = forwards_add(&s->forwards, &w);
    slot_hints_set_owner(s, slot_of_one(1), 2);
    assert_false(slot_hints_overtakes(s, &q));
    slot_hints_set_owner(s, w.slot, 2);
    assert_true(slot_hints_overtakes(s, &q));
    q.from.conn++;
    assert_false(slot_hints_overtakes(s, &q));
    assert_true(forwards_take(&s->forwards, id, &w));
    slot_hints_read_ended(s, &w);
    q.from = w.from;
    assert_false(slot_hints_overtakes(s, &q));
    end();
}
