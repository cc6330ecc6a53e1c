/* test_switch.c - a received snapshot replaces the old store despite crashes
 * and failures. */
#include "tests/unit/node/core/replica/left_behind.h"

static bool switched(struct trial *x UNUSED, void *arg)
{
    struct sim_replica *r = cluster_replica(arg, 1);

    return r->install && r->install->store;
}

/* The node crashes after it has switched to a snapshot's store, but before the
 * RESET record that discards its old log is durable. The next start must
 * complete the installation. */
TEST(a_crash_after_the_switch_is_finished_at_start)
{
    struct cluster_options o = flushing(100);
    struct sim_node *lost;
    uint64_t before;

    lost = left_behind(&o);
    start_node(&t.c, lost);
    lost->slow_disk_until = t.c.now + 60000; /* delays the log's reset */
    t.c.disk_max = 0;
    trial_wait(&t, 20000, switched, lost, "a switched store");
    before = mem_table_record(&cluster_replica(lost, 1)->open->live)
                 .applied_index;
    start_crash(&t.c, lost); /* the old log is still in place */
    lost->slow_disk_until = 0;
    assert_int_equal(t.c.count.installs, 0);
    start_node(&t.c, lost);
    assert_true(trial_replica(lost, 1)->applied > before);
    trial_run(&t, 5000);
    assert_int_equal(t.c.count.installs, 0); /* nothing was sent again */
    assert_int_equal(trial_replica(lost, 1)->applied,
                     trial_replica(trial_leader(&t, 1), 1)->applied);
    trial_judge(&t);
    trial_release(&t);
}

static bool committing(struct trial *x UNUSED, void *arg)
{
    struct sim_replica *r = cluster_replica(arg, 1);

    return r->install && r->install->committing;
}

/* The store is slow meanwhile, or the commit could end between two checks. */
static void start_until_commit(struct sim_node *lost)
{
    const unsigned store_max = t.c.store_max;

    start_node(&t.c, lost);
    t.c.store_max = 200;
    trial_wait(&t, 60000, committing, lost, "a commit");
    t.c.store_max = store_max;
}

/* Makes the replica on `n` fail by sending it an append from a second leader of
 * the same term. */
static void second_leader(struct sim_node *n)
{
    struct replica *r = trial_replica(n, 1);
    struct sim_node *leader = trial_leader(&t, 1);
    struct message *m = message_new(MESSAGE_APPEND, 0);
    struct event e = {.type = EVENT_PEER_FRAME};
    struct buf b = {0};
    size_t begun;

    for (unsigned i = 0; i < t.c.o.nodes; i++)
        if (&t.c.nodes[i] != n && &t.c.nodes[i] != leader)
            e.frame.node = t.c.nodes[i].id;
    m->group = 1;
    m->from = cluster_replica(cluster_node(&t.c, e.frame.node), 1)->id;
    m->to = r->id;
    m->term = group_term(r->raft);
    begun = item_begin(&b, ITEM_RAFT);
    message_encode(m, &b);
    item_end(&b, begun);
    e.frame.items = buf_slice(&b);
    cluster_replica(n, 1)->accused = true;
    loop_step(&t.c, loop_of(n, 1), &e);
    message_free(m);
    buf_release(&b);
    assert_null(r->raft);
    assert_int_equal(r->mode, REPLICA_FAILED);
}

/* A replica that fails while it switches to a snapshot's store must not restart
 * until the switch is done. From the old store, it would acknowledge entries
 * that the installation then drops from the log. */
TEST(a_group_waits_for_its_switched_store)
{
    struct cluster_options o = flushing(100);
    struct sim_node *lost;

    lost = left_behind(&o);
    start_node(&t.c, lost);
    t.c.disk_max = 0;
    t.c.store_max = 1000; /* long enough for a restart in between */
    trial_wait(&t, 60000, committing, lost, "a commit");
    lost->slow_disk_until = t.c.now + 8000;
    second_leader(lost);
    trial_run(&t, 7000);
    assert_null(trial_replica(lost, 1)->raft);
    assert_int_equal(t.c.count.installs, 0);
    t.c.store_max = 2;
    trial_run(&t, 10000);
    assert_int_equal(t.c.count.installs, 1);
    assert_int_equal(t.c.count.restarts, 1);
    assert_int_equal(trial_replica(lost, 1)->mode, REPLICA_SERVING);
    trial_judge(&t);
    trial_release(&t);
}

static bool failed(struct trial *x UNUSED, void *arg)
{
    return trial_replica(arg, 1)->mode == REPLICA_FAILED;
}

/* If the switch to a received snapshot fails, the replica restarts with its old
 * store, and the next attempt succeeds. */
TEST(a_failed_switch_is_tried_again)
{
    struct cluster_options o = flushing(100);
    struct sim_node *lost;

    lost = left_behind(&o);
    start_until_commit(lost);
    t.c.stall = 4000; /* all store operations fail */
    trial_wait(&t, 10000, failed, lost, "a failure");
    t.c.stall = 0;
    trial_run(&t, 10000);
    assert_int_equal(t.c.count.installs, 1);
    assert_int_equal(trial_replica(lost, 1)->mode, REPLICA_SERVING);
    trial_judge(&t);
    trial_release(&t);
}

/* Would break: a follower with no disk space for a snapshot gives up
 * permanently, even if space is freed later. */
TEST(a_switch_is_tried_however_often_it_failed)
{
    struct cluster_options o = flushing(100);
    struct sim_node *lost;

    lost = left_behind(&o);
    start_until_commit(lost);
    trial_replica(lost, 1)->restarts = 8;
    t.c.stall = 4000;
    trial_wait(&t, 10000, failed, lost, "a failure");
    t.c.stall = 0;
    trial_run(&t, 80000);
    assert_int_equal(t.c.count.installs, 1);
    assert_int_equal(trial_replica(lost, 1)->mode, REPLICA_SERVING);
    trial_judge(&t);
    trial_release(&t);
}
