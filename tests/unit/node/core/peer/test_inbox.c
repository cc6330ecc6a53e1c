/* test_inbox.c - incoming peer frames: damage, forgery and map updates. */
#include "tests/unit/node/core/core_test.h"

#include "tests/sim/trial.h"

static struct trial t;

static struct sim_node *settled_leader(struct cluster_options *o)
{
    trial_start(&t, o);
    trial_run(&t, 5000); /* lets leadership settle */
    return trial_elect(&t, 1);
}

/* Frames are untrusted input: the node must survive any content. */
TEST(damaged_frames_do_no_harm)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader;

    leader = settled_leader(&o);
    for (unsigned round = 0; round < 3000; round++) {
        struct event e = {.type = EVENT_PEER_FRAME};
        struct buf b = {0};
        unsigned size = (unsigned)cluster_random(&t.c, 80);
        size_t begun = item_begin(
            &b, (enum item_type)cluster_random(&t.c, ITEM_USE + 2));
        if (begun || size % 7 == 0)
            buf_clear(&b);
        for (unsigned i = 0; i < size; i++)
            buf_u8(&b, cluster_chance(&t.c, 500)
                           ? 0
                           : (uint8_t)cluster_random(&t.c, 255));
        if (size % 7)
            item_end(&b, 0);
        e.frame.node = trial_other(&t, leader)->id;
        e.frame.items = buf_slice(&b);
        loop_step(&t.c, &leader->loops[0], &e);
        buf_release(&b);
    }
    trial_run(&t, 3000);
    assert_int_equal(
        trial_answer(&t, trial_other(&t, NULL), OP_SET, 0)->status,
        STATUS_OK);
    trial_judge(&t);
    trial_release(&t);
}

/* After a malformed message the stream is unreliable. Reconnecting shows both
 * sides that messages were lost. */
TEST(a_malformed_item_ends_the_connections)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader, *other;
    struct event e = {.type = EVENT_PEER_FRAME};
    struct buf b = {0};
    unsigned broken;

    leader = settled_leader(&o);
    other = trial_other(&t, leader);
    broken = t.c.count.broken;
    item_end(&b, item_begin(&b, (enum item_type)99));
    e.frame.node = other->id;
    e.frame.items = buf_slice(&b);
    loop_step(&t.c, &leader->loops[0], &e);
    trial_run(&t, 1);
    assert_int_equal(t.c.count.broken, broken + 2);
    /* The new connections must stay open. */
    trial_run(&t, 1000);
    assert_int_equal(t.c.count.broken, broken + 2);
    b.size = ITEM_HEADER_BYTES - 1; /* truncated header */
    e.frame.items = buf_slice(&b);
    loop_step(&t.c, &leader->loops[0], &e);
    trial_run(&t, 1000);
    assert_int_equal(t.c.count.broken, broken + 4);
    assert_int_equal(trial_answer(&t, other, OP_SET, 0)->status, STATUS_OK);
    buf_release(&b);
    trial_judge(&t);
    trial_release(&t);
}

/* A node that impersonates another replica could vote twice. */
TEST(messages_of_a_wrong_sender_are_dropped)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader, *other;
    struct event e = {.type = EVENT_PEER_FRAME};
    struct message *m = message_new(MESSAGE_VOTE, 0);
    struct buf b = {0};
    size_t begun;
    uint64_t term;

    leader = settled_leader(&o);
    other = trial_other(&t, leader);
    term = trial_replica(leader, 1)->term;
    m->group = 1;
    m->from = trial_replica(other, 1)->id;
    m->to = trial_replica(leader, 1)->id;
    m->term = term + 50;
    m->vote.last_index = 1000;
    m->vote.last_term = term + 50;
    m->vote.disrupt = true;
    begun = item_begin(&b, ITEM_RAFT);
    message_encode(m, &b);
    item_end(&b, begun);
    for (unsigned i = 0; i < o.nodes; i++)
        if (&t.c.nodes[i] != leader && &t.c.nodes[i] != other)
            e.frame.node = t.c.nodes[i].id; /* not the claimed sender */
    e.frame.items = buf_slice(&b);
    loop_step(&t.c, &leader->loops[0], &e);
    assert_int_equal(group_term(trial_replica(leader, 1)->raft), term);
    message_free(m);
    buf_release(&b);
    trial_release(&t);
}

/* A node that restarts with a new address reports it to the meta group. Every
 * shard gets the new map, even on nodes that were down. */
TEST(a_changed_address_reaches_every_shard)
{
    struct cluster_options o = trial_three();
    struct sim_node *moved, *away;

    o.groups = 4;
    o.loops = 3;
    trial_start(&t, &o);
    moved = &t.c.nodes[0];
    away = &t.c.nodes[1];
    start_crash(&t.c, moved);
    start_node(&t.c, moved);
    start_crash(&t.c, away);
    trial_run(&t, 6000);
    start_node(&t.c, away);
    trial_run(&t, 6000);
    for (unsigned i = 0; i < o.nodes; i++) {
        struct sim_node *n = &t.c.nodes[i];
        for (unsigned k = 0; k < n->n_loops; k++) {
            const struct cluster_map *map = shard_map(n->loops[k].shard);
            assert_string_equal(map_node_find(map, moved->id)->peer_address,
                                "node1-2:7411");
        }
    }
    trial_judge(&t);
    trial_release(&t);
}
