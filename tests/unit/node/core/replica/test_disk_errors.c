/* test_disk_errors.c - a disk error is retried, and is never damage. */
#include "tests/unit/node/core/asking.h"

static struct trial t;
static struct sim_node *leader;

static void start(unsigned nodes)
{
    struct cluster_options o = trial_three();

    o.nodes = o.replicas = nodes;
    trial_start(&t, &o);
    trial_run(&t, 5000); /* lets leadership settle */
    leader = trial_elect(&t, 1);
    assert_int_equal(trial_answer(&t, leader, OP_SET, 0)->status, STATUS_OK);
}

static void fail_disk(struct sim_node *n, bool on)
{
    cluster_replica(n, 1)->bad_sector = cluster_replica(n, 1)->disk_fails = on;
    cluster_replica(n, 1)->failures = 1; /* it may stop */
}

static bool serves(struct trial *x UNUSED, void *n)
{
    return trial_replica(n, 1)->mode == REPLICA_SERVING;
}

static bool is_broken(struct trial *x UNUSED, void *n)
{
    return replica_is_broken(trial_replica(n, 1));
}

static const char *reason(void)
{
    return shard_replica_reason(loop_of(leader, 1)->shard, 1);
}

static void end(void)
{
    for (unsigned i = 0; i < t.c.o.nodes; i++)
        fail_disk(&t.c.nodes[i], false);
    for (unsigned i = 0; i < t.c.o.nodes; i++) {
        trial_wait(&t, 10000, serves, &t.c.nodes[i], "the replica's return");
        assert_false(replica_has_bad_block(trial_replica(&t.c.nodes[i], 1)));
    }
    leader = trial_elect(&t, 1);
    assert_int_equal(trial_answer(&t, leader, OP_SET, 0)->status, STATUS_OK);
    trial_judge(&t);
    trial_release(&t);
}

/* Breaks if one failed read costs a replica, or if the group waits for it. */
TEST(a_failed_read_stops_the_replica_until_the_disk_works)
{
    start(3);
    fail_disk(leader, true);
    assert_int_equal(trial_answer(&t, leader, OP_GET, 0)->status,
                     STATUS_UNAVAILABLE);
    assert_int_equal(trial_replica(leader, 1)->mode, REPLICA_FAILED);
    assert_ptr_not_equal(trial_elect(&t, 1), leader);
    assert_int_equal(trial_answer(&t, leader, OP_GET, 0)->status, STATUS_OK);
    trial_run(&t, 30000);
    assert_false(is_broken(&t, leader));
    end();
}

/* Breaks if the retries end, or if they come without backoff. */
TEST(a_group_outlives_an_hour_of_errors_on_all_its_disks)
{
    start(3);
    for (unsigned i = 0; i < 3; i++)
        fail_disk(&t.c.nodes[i], true);
    (void)trial_answer(&t, leader, OP_DELETE, 0);
    trial_run(&t, 3600000);
    assert_int_equal(trial_replica(leader, 1)->mode, REPLICA_FAILED);
    assert_in_range(trial_replica(leader, 1)->disk_errors, 400, 500);
    end();
}

/* Breaks if a bad sector takes the other keys of a group's only replica out of
 * service, or is reported to clients as damage. */
TEST(the_only_replica_serves_on_after_a_failed_read)
{
    start(1);
    fail_disk(leader, true);
    assert_int_equal(trial_answer(&t, leader, OP_GET, 0)->status,
                     STATUS_UNAVAILABLE);
    assert_true(serves(&t, leader));
    assert_string_equal(reason(), "reads of its store have failed");
    fail_disk(leader, false);
    trial_run(&t, 61000);
    assert_null(reason());
    end();
}

/* Breaks if a passing error invites the operator to drop an entry. */
TEST(only_a_lasting_error_names_the_entry_to_skip)
{
    start(1);
    fail_disk(leader, true);
    (void)trial_answer(&t, leader, OP_DELETE, 0);
    assert_string_equal(trial_replica(leader, 1)->reason,
                        "the store cannot be read");
    end();
}

static bool is_replaced(struct trial *x UNUSED, void *id)
{
    const struct cluster_map *map = loop_of(leader, 1)->shard->map;

    return !map_replica_find(map_group_find(map, 1), *(uint64_t *)id);
}

/* Breaks if a lasting error leaves the group short of a replica. */
TEST(a_replica_with_a_lasting_error_is_replaced)
{
    struct sim_node *n;
    uint64_t id;

    start(3);
    n = trial_other(&t, leader);
    id = trial_replica(n, 1)->id;
    fail_disk(n, true);
    assert_int_equal(trial_answer(&t, leader, OP_DELETE, 0)->status, STATUS_OK);
    trial_wait(&t, 70000, is_broken, n, "its request for a replacement");
    assert_int_equal(trial_replica(n, 1)->mode, REPLICA_FAILED);
    trial_wait(&t, 60000, is_replaced, &id, "its removal");
    trial_release(&t);
}
