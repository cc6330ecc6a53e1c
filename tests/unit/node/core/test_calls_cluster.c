/* test_calls_cluster.c - Redis commands end to end through real shards. */
#include "tests/unit/node/core/asking.h"

#include "proto/call/answer.h"
#include "tests/unit/proto/typed_call.h"

static struct trial t;
static struct buf room;

/* Starts the cluster and returns the leader of its only data group. */
static struct sim_node *begin(struct cluster_options o)
{
    o.groups = 1;
    trial_start(&t, &o);
    asking_begin(&t);
    return trial_elect(&t, 1);
}

static int end(void **state UNUSED)
{
    asking_end();
    trial_release(&t);
    buf_release(&room);
    return 0;
}

static const struct reply *ask_once(struct sim_node *n, const char *line)
{
    struct operation o = typed_call(line, &room);

    asking_send(n, "", &o, NULL);
    return asking_wait();
}

static int64_t integer_of(const struct reply *r)
{
    struct reader in = reader_of(r->value);
    struct answer_item item;

    assert_int_equal(r->status, STATUS_OK);
    assert_int_equal(answer_read(&in, &item), STATUS_OK);
    assert_int_equal(item.kind, ANSWER_INTEGER);
    return item.integer;
}

static int64_t ask_number(struct sim_node *n, const char *line)
{
    return integer_of(ask_op(n, "", typed_call(line, &room), NULL));
}

#define FIXTURE_TEST(f) TEST_WITH(f, NULL, end)

FIXTURE_TEST(a_full_disk_lets_pops_go_on)
{
    struct sim_node *leader = begin(trial_three());

    assert_int_equal(ask_number(leader, "RPUSH k a b"), 2);
    leader->nearly_full = true;
    trial_run(&t, 200);
    assert_int_equal(ask_once(leader, "RPUSH k c")->status, STATUS_DISK_FULL);
    assert_int_equal(ask_once(leader, "LPOP k")->status, STATUS_OK);
    assert_int_equal(ask_number(leader, "LLEN k"), 1);
}

/* A pipelined read sees the preceding write of its connection, even if that
 * write is so large that it is forwarded in parts. */
FIXTURE_TEST(a_read_sees_the_large_call_before_it)
{
    static char line[8 + 2 * 3000] = "RPUSH k";
    struct cluster_options o = trial_three();
    struct operation push;
    struct sim_node *other;

    o.part_bytes = 1000;
    other = trial_other(&t, begin(o));
    assert_int_equal(ask_number(other, "RPUSH k a"), 1);
    for (size_t i = 0; i < 3000; i++)
        memcpy(line + 7 + 2 * i, " v", 3);
    push = typed_call(line, &room);
    asking_send(other, "", &push, NULL);
    assert_int_equal(integer_of(ask_once(other, "LLEN k")), 3001);
    trial_converge(&t);
    assert_true(asking_rows(other, 1, LAYOUT_PAGE) > 1);
}

/* Applying an entry pauses while uncached records are fetched. The commands
 * that have already run must keep their results meanwhile. */
FIXTURE_TEST(results_outlast_the_rounds_of_their_entry)
{
    struct sim_node *leader = begin(trial_three());
    struct operation o;

    assert_int_equal(ask_number(leader, "DEL k"), 0);
    for (int64_t i = 1; i <= 40; i++) {
        size_t set = trial_ask(&t, leader, OP_SET, 0);
        o = typed_call("RPUSH k 0123456789012345678901234567890123456789 "
                       "b c d e f g h i j", &room);
        asking_send(leader, "", &o, NULL);
        assert_int_equal(integer_of(asking_wait()), 10 * i);
        trial_run(&t, 20);
        assert_int_equal(trial_past(&t, set)->status, STATUS_OK);
    }
    trial_converge(&t);
}
