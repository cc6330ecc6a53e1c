/* test_damaged_sender.c - which replica sends the snapshot when the leader's
 * store is damaged. */
#include "tests/unit/node/core/replica/left_behind.h"

#include "node/core/jobs/leader_transfer.h"
#include "node/core/vitals.h"

/* Returns true once the node has the manifest of a snapshot that will not fail
 * verification. */
static bool has_a_list(struct trial *x, void *arg)
{
    const struct replica *r = trial_replica(arg, 1);
    struct sim_node *leader = trial_leader(x, 1);

    return r && r->receive.state >= RECEIVE_BEGINNING && leader &&
           !(cluster_replica(leader, 1)->rotten &&
             trial_replica(leader, 1)->send.verify);
}

/* Restarts `lost`, expects a snapshot within `ms`, and returns its sender. */
static struct sim_node *sender_to(struct sim_node *lost, uint64_t ms)
{
    struct sim_node *sender;

    start_node(&t.c, lost);
    trial_wait(&t, ms, has_a_list, lost, "a snapshot");
    sender = trial_leader(&t, 1);
    assert_int_equal(trial_replica(lost, 1)->receive.from,
                     trial_replica(sender, 1)->id);
    return sender;
}

static struct sim_node *third(const struct sim_node *a,
                              const struct sim_node *b)
{
    struct sim_node *n = t.c.nodes;

    while (n == a || n == b)
        n++;
    return n;
}

/* Would break: a leader with a damaged store sends the snapshot instead of
 * transferring leadership, and so copies the damage. The loop checks that the
 * limit on such transfers is reset for each snapshot. */
TEST(a_damaged_leader_leaves_the_snapshot_to_a_sound_one)
{
    struct cluster_options o = flushing(0);
    struct sim_node *lost = left_behind(&o), *damaged = trial_leader(&t, 1);

    cluster_replica(damaged, 1)->rotten = true;
    for (unsigned round = 1; round <= 4; round++) {
        assert_ptr_equal(sender_to(lost, 5000), third(lost, damaged));
        trial_run(&t, 8000);
        assert_int_equal(t.c.count.installs, round);
        assert_ptr_equal(trial_leader(&t, 1), damaged); /* leads again */
        leave_behind(damaged, lost);
    }
    trial_release(&t);
}

/* Would break: a leader with a bad sector retries the snapshot forever, or
 * takes the disk's error for damage. */
TEST(a_leader_with_disk_errors_leaves_the_snapshot_to_another)
{
    struct cluster_options o = flushing(0);
    struct sim_node *lost = left_behind(&o), *failing = trial_leader(&t, 1);

    cluster_replica(failing, 1)->bad_sector = true;
    assert_ptr_equal(sender_to(lost, 30000), third(lost, failing));
    assert_false(replica_has_bad_block(trial_replica(failing, 1)));
    trial_release(&t);
}

/* Would break: every snapshot reads the disk twice. */
TEST(an_intact_store_is_verified_only_while_it_is_sent)
{
    struct cluster_options o = flushing(0);
    const struct replica *r =
        trial_replica(sender_to(left_behind(&o), 5000), 1);

    assert_true(r->send.unread);
    assert_true(r->send.verify);
    trial_release(&t);
}

static unsigned bad_blocks(struct sim_node *n)
{
    struct shard_vitals v = {0};

    vitals_add(loop_of(n, 1)->shard, &v);
    return v.bad_block.n;
}

/* Would break: the alarm about a damaged store ends when the replica gives up
 * leadership, or persists after the store was replaced or read without
 * errors. */
TEST(damage_is_reported_while_it_lasts)
{
    for (unsigned replaced = 0; replaced < 2; replaced++) {
        struct cluster_options o = flushing(0);
        struct sim_node *lost = left_behind(&o), *damaged = trial_leader(&t, 1);
        struct sim_node *sound = third(lost, damaged);
        cluster_replica(damaged, 1)->rotten = true;
        assert_ptr_equal(sender_to(lost, 5000), sound);
        trial_run(&t, 8000);
        assert_int_equal(bad_blocks(damaged), 1);
        assert_int_equal(bad_blocks(sound) + bad_blocks(lost), 0);
        cluster_replica(damaged, 1)->rotten = false;
        if (replaced) {
            trial_isolate(&t, damaged, true);
            trial_run(&t, 5000);
            write_past(trial_elect(&t, 1));
            trial_isolate(&t, damaged, false);
        } else {
            leave_behind(damaged, lost);
            assert_ptr_equal(sender_to(lost, 5000), damaged);
        }
        trial_run(&t, 8000);
        assert_int_equal(t.c.count.installs, 2);
        assert_int_equal(bad_blocks(damaged), 0);
        trial_release(&t);
    }
}

static bool is_out(struct trial *x UNUSED, void *arg)
{
    return trial_replica(arg, 1)->mode == REPLICA_QUARANTINED;
}

/* Would break: a replica that is known to be damaged leads for another day. */
TEST(a_damaged_sender_is_verified_soon)
{
    struct cluster_options o = flushing(0);
    struct sim_node *lost, *damaged;

    o.verify_ms = UINT64_C(24) * 3600 * 1000;
    o.victims = 1;
    o.no_controller = true; /* so replicas are not rebuilt */
    trial_start(&t, &o);
    trial_run(&t, 200000); /* lets the first replica comparison finish */
    damaged = trial_elect(&t, 1);
    lost = trial_other(&t, damaged);
    trial_isolate(&t, lost, true);
    write_past(damaged);
    damaged->damaged = true;
    cluster_replica(damaged, 1)->rotten = true;
    cluster_replica(damaged, 1)->undigested = STATUS_CORRUPT;
    trial_isolate(&t, lost, false);
    trial_wait(&t, 90000, is_out, damaged, "it is set aside");
    assert_int_equal(t.c.count.installs, 1);
    trial_release(&t);
}

/* Would break: leadership returns to the damaged replica before a large
 * snapshot has been transferred. */
TEST(leadership_stays_while_its_snapshot_is_fetched)
{
    struct cluster_options o = flushing(2000000);
    struct sim_node *lost = left_behind(&o), *damaged = trial_leader(&t, 1);
    struct sim_node *sound = third(lost, damaged);

    cluster_replica(damaged, 1)->rotten = true;
    assert_ptr_equal(sender_to(lost, 5000), sound);
    trial_replica(sound, 1)->led_since = (instant){0};
    start_crash(&t.c, lost);
    trial_run(&t, 10000);
    assert_ptr_equal(trial_leader(&t, 1), sound);
    trial_run(&t, 10000); /* the receiver has stopped fetching */
    assert_ptr_equal(trial_leader(&t, 1), damaged);
    trial_release(&t);
}

/* Would break: an intact leader on a node that is being removed hands over to a
 * damaged replica before its snapshot is sent, so replacing nodes leaves only
 * damaged replicas. */
TEST(a_leader_that_is_leaving_sends_its_snapshot_first)
{
    struct cluster_options o = flushing(2000000);
    struct sim_node *lost = left_behind(&o), *damaged = trial_leader(&t, 1);
    struct sim_node *sound = third(lost, damaged);
    struct shard *s = loop_of(sound, 1)->shard;
    struct map_node *own;
    struct effects fx = {0};

    cluster_replica(damaged, 1)->rotten = true;
    assert_ptr_equal(sender_to(lost, 5000), sound);
    own = (struct map_node *)map_node_find(s->map, sound->id);
    own->state = NODE_LEAVING;
    leader_transfer_turn(s, &fx);
    assert_int_equal(group_can_submit(trial_replica(sound, 1)->raft, 1),
                     STATUS_OK);
    own->state = NODE_DRAINING; /* a drain must not be delayed */
    leader_transfer_turn(s, &fx);
    assert_int_not_equal(group_can_submit(trial_replica(sound, 1)->raft, 1),
                         STATUS_OK);
    effects_release(&fx);
    trial_release(&t);
}

/* Would break: a bad sector that only snapshot transfers read blocks new
 * replicas forever. */
TEST(a_read_error_transfers_leadership)
{
    struct cluster_options o = flushing(2000000);
    struct sim_node *lost = left_behind(&o), *damaged = trial_leader(&t, 1);
    struct event e = {.type = EVENT_CHECKPOINT};

    assert_ptr_equal(sender_to(lost, 5000), damaged);
    e.checkpoint.group = 1;
    e.checkpoint.token = trial_replica(damaged, 1)->send.token;
    e.checkpoint.status = STATUS_CORRUPT;
    e.checkpoint.served = true;
    loop_step(&t.c, loop_of(damaged, 1), &e);
    trial_run(&t, 30000);
    assert_int_equal(t.c.count.installs, 1);
    assert_int_equal(trial_replica(third(lost, damaged), 1)->send.to,
                     trial_replica(lost, 1)->id);
    trial_release(&t);
}

/* Would break: an SST file in an unknown format counts as damage, or is sent
 * without verification. */
TEST(an_unknown_format_is_left_to_a_full_check)
{
    struct cluster_options o = flushing(2000000);
    struct sim_node *leader = sender_to(left_behind(&o), 5000);
    const struct replica *r = trial_replica(leader, 1);
    struct event e = {.type = EVENT_CHECKPOINT};

    e.checkpoint.group = 1;
    e.checkpoint.token = r->send.token;
    e.checkpoint.status = STATUS_WRONG_VERSION;
    e.checkpoint.served = true;
    loop_step(&t.c, loop_of(leader, 1), &e);
    assert_int_equal(bad_blocks(leader), 0);
    trial_run(&t, 30000);
    assert_int_equal(t.c.count.installs, 1);
    assert_true(r->send.token > e.checkpoint.token);
    assert_false(r->send.unread);
    trial_release(&t);
}

static void must_catch_up(struct sim_node *lost)
{
    trial_run(&t, 10000);
    assert_int_equal(t.c.count.installs, 1);
    assert_int_equal(trial_replica(lost, 1)->applied,
                     trial_replica(trial_leader(&t, 1), 1)->applied);
}

/* Would break: a group whose replicas all have a bad block never gets a new
 * replica, and keeps changing its leader. */
TEST(where_all_are_damaged_a_store_goes_as_it_is)
{
    struct cluster_options o = flushing(0);
    struct sim_node *lost = left_behind(&o), *damaged = trial_leader(&t, 1);

    cluster_replica(damaged, 1)->rotten = true;
    cluster_replica(third(lost, damaged), 1)->rotten = true;
    start_node(&t.c, lost);
    trial_run(&t, 300000); /* not urgent: the group has a majority */
    assert_int_equal(t.c.count.installs, 0);
    trial_wait(&t, 200000, has_a_list, lost, "a snapshot");
    must_catch_up(lost);
    trial_judge(&t);
    trial_release(&t);
}

/* Would break: the group never regains a majority, because the lagging replica
 * gets no snapshot. */
TEST(where_the_sound_one_is_down_a_store_goes_as_it_is)
{
    struct cluster_options o = flushing(0);
    struct sim_node *lost = left_behind(&o), *damaged = trial_leader(&t, 1);

    cluster_replica(damaged, 1)->rotten = true;
    start_crash(&t.c, third(lost, damaged));
    assert_ptr_equal(sender_to(lost, 20000), damaged);
    must_catch_up(lost);
    assert_int_equal(trial_answer(&t, damaged, OP_SET, 0)->status, STATUS_OK);
    trial_release(&t);
}
