/* test_reports.c - the reports that shards send to the controller. */
#include "tests/unit/node/core/core_test.h"

#include "node/core/control/reports.h"
#include "node/core/shard_state.h"
#include "tests/sim/trial.h"

static struct node_report sample(void)
{
    struct node_report t = {.free_bytes = 1u << 30, .n_hears = 2,
                            .n_broken = 1, .n_groups = 2};

    t.hears = xcalloc(2, sizeof *t.hears);
    t.hears[0] = 2;
    t.hears[1] = 3;
    t.broken = xcalloc(1, sizeof *t.broken);
    t.broken[0] = (struct broken_replica){4, 17};
    t.groups = xcalloc(2, sizeof *t.groups);
    t.groups[0] = (struct group_facts){.group = 0, .term = 7, .epoch = 12,
                                       .bytes = 5, .changing = true};
    t.groups[1] = (struct group_facts){.group = 9,
                                       .term = 1,
                                       .n = 2,
                                       .bytes = 0x123456789a,
                                       .why = MEMBERS_NEXT_SILENT,
                                       .awaited = 22,
                                       .move = {6, 2, 1234, MOVE_FULL},
                                       .load = {true, 70, 90},
                                       .large = {1, {{16383, 260}}},
                                       .demand = {1000, 300, 95, 7, 20},
                                       .move_progress = 4,
                                       .copy_progress = 5};
    t.groups[1].replicas[0] = (struct replica_facts){21, true, true, true,
                                                     false};
    t.groups[1].replicas[1] = (struct replica_facts){22, true, false, false,
                                                     true};
    return t;
}

TEST(a_report_round_trips)
{
    struct node_report t = sample(), got;
    struct buf b = {0};

    node_report_encode(&t, &b);
    assert_true(node_report_decode(buf_slice(&b), &got));
    assert_int_equal(got.free_bytes, 1u << 30);
    assert_false(got.groups[0].load.known);
    assert_int_equal(got.groups[1].load.low, 70);
    assert_int_equal(got.groups[1].load.high, 90);
    assert_int_equal(got.groups[1].large.v[0].slot, 16383);
    assert_int_equal(got.groups[1].large.v[0].mib, 260);
    assert_int_equal(got.groups[1].move_progress, 4);
    assert_int_equal(got.groups[1].copy_progress, 5);
    assert_int_equal(got.groups[1].demand.groups, 1000);
    assert_int_equal(got.groups[1].demand.seconds, 300);
    assert_int_equal(got.groups[1].demand.hot_slot_percent, 20);
    assert_int_equal(got.n_hears, 2);
    assert_int_equal(got.hears[1], 3);
    assert_int_equal(got.broken[0].group, 4);
    assert_int_equal(got.broken[0].replica, 17);
    assert_int_equal(got.groups[0].term, 7);
    assert_int_equal(got.groups[0].epoch, 12);
    assert_true(got.groups[0].changing);
    assert_int_equal(got.groups[0].bytes, 5);
    assert_int_equal(got.groups[1].bytes, 0x123456789a);
    assert_false(got.groups[1].changing);
    assert_int_equal(got.groups[1].replicas[1].replica, 22);
    assert_false(got.groups[1].replicas[1].voter);
    assert_true(got.groups[1].replicas[1].broken);
    assert_int_equal(got.groups[0].why, MEMBERS_NEXT_NO_REASON);
    assert_int_equal(got.groups[1].why, MEMBERS_NEXT_SILENT);
    assert_int_equal(got.groups[1].awaited, 22);
    assert_int_equal(got.groups[0].move.id, 0);
    assert_int_equal(got.groups[1].move.id, 6);
    assert_int_equal(got.groups[1].move.pass, 2);
    assert_int_equal(got.groups[1].move.copied, 1234);
    assert_int_equal(got.groups[1].move.why, MOVE_FULL);
    node_report_release(&got);
    node_report_release(&t);
    buf_release(&b);
}

/* Would break: a report from another release is rejected as malformed because
 * of an unknown reason code, and its sender is disconnected. */
TEST(reasons_that_are_not_known_are_passed_over)
{
    enum { GROUP_9 = 8 + 4 + 2 * 4 + 4 + 12 + 4 + 32, WHY = GROUP_9 + 30 };
    struct node_report t = sample(), got;
    struct buf b = {0};

    node_report_encode(&t, &b);
    assert_int_equal(b.data[WHY], MEMBERS_NEXT_SILENT);
    b.data[WHY] = 200;
    assert_true(node_report_decode(buf_slice(&b), &got));
    assert_int_equal(got.groups[1].why, MEMBERS_NEXT_NO_REASON);
    node_report_release(&got);
    node_report_release(&t);
    buf_release(&b);
}

/* Would break: a malformed report causes an out-of-bounds read or a huge
 * allocation. */
TEST(malformed_facts_are_refused)
{
    struct node_report t = sample(), got;
    struct buf b = {0};

    node_report_encode(&t, &b);
    for (size_t n = 0; n < b.size; n++)
        assert_false(node_report_decode(slice_of(b.data, n), &got));
    buf_u8(&b, 0);
    assert_false(node_report_decode(buf_slice(&b), &got));
    b.size--;
    put_u32(b.data + 8, UINT32_MAX);
    assert_false(node_report_decode(buf_slice(&b), &got));
    node_report_release(&t);
    buf_release(&b);
}

/* Would break: a report lists replicas that do not exist, or omits ones that
 * do. */
TEST(a_leader_reports_its_group)
{
    struct cluster_options o = trial_three();
    struct trial t;
    struct sim_node *n;
    struct node_report told;

    trial_start(&t, &o);
    trial_run(&t, 3000);
    n = trial_leader(&t, 1);
    node_report_collect(n->loops[0].shard, &told);
    assert_int_equal(told.n_hears, 2);
    assert_int_equal(told.n_broken, 0);
    assert_true(told.n_groups >= 1);
    for (unsigned i = 0; i < told.n_groups; i++) {
        const struct group_facts *f = &told.groups[i];
        assert_int_equal(f->n, 3);
        assert_int_equal(f->leader, n->id);
        assert_false(f->changing);
        for (unsigned k = 0; k < 3; k++)
            assert_true(f->replicas[k].listed && f->replicas[k].voter &&
                        f->replicas[k].in_step && !f->replicas[k].broken);
    }
    node_report_release(&told);
    trial_judge(&t);
    trial_release(&t);
}
