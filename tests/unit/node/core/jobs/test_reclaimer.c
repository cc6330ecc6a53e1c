/* test_reclaimer.c - the leader frees the B+tree pages of deleted collections
 * in the background, and the group then becomes idle. */
#include "tests/unit/node/core/asking.h"

#include "node/core/jobs/jobs.h"
#include "tests/sim/rows/model.h"

static struct trial t;

static int start(void **state UNUSED)
{
    struct cluster_options o = trial_three();

    trial_start(&t, &o);
    trial_run(&t, 3000);
    asking_begin(&t);
    return 0;
}

static int end(void **state UNUSED)
{
    trial_judge(&t);
    trial_release(&t);
    asking_end();
    return 0;
}

static void ask(struct operation o)
{
    assert_int_equal(ask_op(trial_elect(&t, 1), "", o, NULL)->status,
                     STATUS_OK);
}

static void plant(const char *key)
{
    const struct model_step s = {MODEL_ADD, LAYOUT_TYPE_ZSET, 0, 200, 0};
    struct arg_list words = {0};
    const struct call_words w = model_words(&s, slice_str(key), &words);
    struct buf value = {0};
    struct operation o;

    call_encode(&w, 0, &value, &o);
    ask(o);
    buf_release(&value);
    arg_list_release(&words);
}

static void overwrite(const char *key)
{
    ask((struct operation){.op = OP_SET, .key = slice_str(key)});
}

/* Counts the tree records left in all replicas. */
static unsigned left(void)
{
    unsigned n = 0;

    for (unsigned i = 0; i < t.c.o.nodes; i++)
        n += asking_rows(&t.c.nodes[i], 1, LAYOUT_PAGE) +
             asking_rows(&t.c.nodes[i], 1, LAYOUT_OWNER) +
             asking_rows(&t.c.nodes[i], 1, LAYOUT_DEAD);
    return n;
}

#define FIXTURE_TEST(f) TEST_WITH(f, start, end)

FIXTURE_TEST(deleted_and_expired_trees_are_freed)
{
    plant("a");
    plant("b");
    assert_true(left() > 0);
    ask((struct operation){.op = OP_DELETE, .key = slice_str("a")});
    ask((struct operation){.op = OP_EXPIRE, .key = slice_str("b"),
                           .flags = OPERATION_TTL, .expire = 100});
    trial_run(&t, 1000);
    assert_int_equal(left(), 0);
}

/* Would break: an idle group keeps the pages of an overwritten collection, or
 * never quiesces again after freeing them. */
FIXTURE_TEST(a_group_quiesces_after_freeing_old_trees)
{
    struct sim_node *leader = trial_elect(&t, 1);

    for (unsigned round = 0; round < 3; round++) {
        plant("a");
        trial_run(&t, 5000 * (uint64_t)round);
        overwrite("a");
        trial_run(&t, RECLAIMER_AUDIT_PAUSE_MS + 1000);
        assert_int_equal(left(), 0);
        ask((struct operation){.op = OP_DELETE, .key = slice_str("a")});
    }
    plant("stays");
    trial_run(&t, 10000);
    assert_true(trial_replica(leader, 1)->rest.rests);
    assert_int_equal(leader->loops[0].shard->jobs->reclaimer.next.ms,
                     INSTANT_NEVER.ms);
}

FIXTURE_TEST(the_next_leader_finds_what_was_left)
{
    plant("a");
    plant("b");
    /* Trigger a search for orphaned trees now, so that the next search is not
     * due before the crash. */
    overwrite("c");
    trial_run(&t, 100);
    overwrite("a");
    ask((struct operation){.op = OP_DELETE, .key = slice_str("b")});
    for (unsigned i = 0; i < t.c.o.nodes; i++)
        start_crash(&t.c, &t.c.nodes[i]);
    for (unsigned i = 0; i < t.c.o.nodes; i++)
        start_node(&t.c, &t.c.nodes[i]);
    trial_elect(&t, 1);
    trial_run(&t, 3000);
    assert_int_equal(left(), 0);
}
