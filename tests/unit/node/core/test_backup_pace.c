/* test_backup_pace.c - when a backup yields to clients, and by how much. */
#include "tests/unit/node/core/asking.h"

#include "node/core/backup_pace.h"
#include "node/core/shard_state.h"
#include "proto/backup/backup.h"

static struct trial t;

static void send_backup_request(struct sim_node *n)
{
    const struct backup_request a = {.what = BACKUP_HOLD, .group = 1,
                                     .view = 7};
    struct operation o = {.op = OP_BACKUP, .key = slice_str("-")};
    struct buf value = {0};

    backup_request_encode(&a, &value);
    o.value = buf_slice(&value);
    asking_send(n, "", &o, NULL);
    buf_release(&value);
    assert_int_equal(asking_wait()->status, STATUS_OK);
}

/* Would break: a backup of an idle node yields to its own requests, or a leader
 * ignores the clients of other nodes. */
TEST(only_clients_slow_a_backup_down)
{
    struct cluster_options o = trial_three();
    struct sim_node *leader, *other;
    const struct shard *s;
    instant asked_at;

    trial_start(&t, &o);
    asking_begin(&t);
    leader = trial_elect(&t, 1);
    other = &t.c.nodes[leader == &t.c.nodes[0]];
    s = loop_of(leader, 1)->shard;
    trial_run(&t, 1000);
    asked_at = s->now;
    send_backup_request(leader);
    assert_false(backup_pace_applies(s, asked_at));
    trial_run(&t, 2000); /* its pause of writes times out */
    assert_int_equal(trial_answer(&t, other, OP_SET, 0)->status, STATUS_OK);
    assert_true(backup_pace_applies(s, s->now));
    trial_run(&t, 1000);
    assert_true(backup_pace_applies(s, asked_at));
    assert_false(backup_pace_applies(s, s->now));
    trial_judge(&t);
    trial_release(&t);
    asking_end();
}

/* Would break: pages follow without a pause if they are cheap to read, or if
 * they are small because little has changed. */
TEST(both_work_and_size_earn_a_pause)
{
    assert_int_equal(backup_pace_period_us(2000, 0, 1000), 6000);
    assert_int_equal(backup_pace_period_us(100, 0, 1000000), 10000);
}

/* Would break: a backup keeps its pace on a machine without a free core, or
 * hardly advances there. */
TEST(a_late_loop_lengthens_the_pause_up_to_a_limit)
{
    assert_int_equal(backup_pace_period_us(2000, 1000, 1000), 9000);
    assert_int_equal(backup_pace_period_us(2000, 1000000, 1000), 24000);
}
