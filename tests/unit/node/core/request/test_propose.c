/* test_propose.c - admission of writes into the leader's log. */
#include "tests/unit/node/core/asking.h"

static struct trial t;

/* A nearly full disk refuses SETs, but accepts deletes, which free space. */
TEST(a_nearly_full_disk_refuses_only_sets)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader;

    trial_start(&t, &o);
    leader = trial_elect(&t, 1);
    assert_int_equal(trial_answer(&t, leader, OP_SET, 0)->status, STATUS_OK);
    leader->nearly_full = true;
    trial_run(&t, 200);
    assert_int_equal(trial_answer(&t, leader, OP_SET, 0)->status,
                     STATUS_DISK_FULL);
    assert_int_equal(trial_answer(&t, leader, OP_GET, 0)->status, STATUS_OK);
    assert_int_equal(trial_answer(&t, leader, OP_DELETE, 0)->status,
                     STATUS_OK);
    leader->nearly_full = false;
    trial_run(&t, 200);
    assert_int_equal(trial_answer(&t, leader, OP_SET, 0)->status, STATUS_OK);
    trial_judge(&t);
    trial_release(&t);
}

/* Would break: deletes use up the log space that elections need, and then even
 * reads fail. */
TEST(a_log_without_space_refuses_deletes_too)
{
    struct cluster_options o = trial_three();
    struct event e = {.type = EVENT_DISK, .disk.log_full = true};
    struct sim_node *leader;
    size_t deleted, read;

    trial_start(&t, &o);
    leader = trial_elect(&t, 1);
    assert_int_equal(trial_answer(&t, leader, OP_SET, 0)->status, STATUS_OK);
    loop_post_event(&t.c, &leader->loops[0], loop_of(leader, 1), &e);
    deleted = trial_ask(&t, leader, OP_DELETE, 0);
    read = trial_ask(&t, leader, OP_GET, 0);
    trial_run(&t, 50);
    assert_int_equal(trial_past(&t, deleted)->status, STATUS_DISK_FULL);
    assert_int_equal(trial_past(&t, read)->status, STATUS_OK);
    trial_run(&t, 200); /* the next disk report shows free space */
    assert_int_equal(trial_answer(&t, leader, OP_DELETE, 0)->status,
                     STATUS_OK);
    trial_judge(&t);
    trial_release(&t);
}

/* Writes over the limit get BUSY, and accepted writes are not lost. */
TEST(pending_writes_are_bounded)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader;
    size_t number[4];
    unsigned ok = 0, busy = 0;

    trial_start(&t, &o);
    leader = trial_elect(&t, 1);
    leader->loops[0].shard->o.pending_bytes_max = 300;
    for (unsigned i = 0; i < 4; i++)
        number[i] = trial_ask(&t, leader, OP_SET, 0);
    trial_run(&t, 100);
    for (unsigned i = 0; i < 4; i++) {
        ok += trial_past(&t, number[i])->status == STATUS_OK;
        busy += trial_past(&t, number[i])->status == STATUS_BUSY;
    }
    assert_int_equal(ok + busy, 4);
    assert_true(ok > 0 && busy > 0);
    assert_int_equal(leader->loops[0].shard->pending_bytes, 0);
    leader->loops[0].shard->o.pending_bytes_max = 1 << 20;
    trial_judge(&t);
    trial_release(&t);
}

TEST(writes_of_over_half_a_batch_are_not_refused)
{
    static const uint8_t bytes[SEGMENT_BYTES];
    struct cluster_options o = trial_three();
    struct operation set = {.op = OP_SET, .key = slice_str("k")};
    struct sim_node *n;

    trial_start(&t, &o);
    asking_begin(&t);
    trial_run(&t, 5000);
    n = trial_elect(&t, 1);
    set.value = slice_of(bytes, n->loops[0].shard->o.entry_bytes_max * 2 / 3);
    assert_true(set.value.size <= sizeof bytes);
    for (unsigned i = 0; i < 12; i++) {
        asking_send(n, "", &set, NULL);
        assert_false(asking.answered);
    }
    assert_int_equal(asking_wait()->status, STATUS_OK);
    asking_end();
    trial_release(&t);
}
