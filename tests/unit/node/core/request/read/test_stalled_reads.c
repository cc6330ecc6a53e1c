/* test_stalled_reads.c - a temporarily unreadable store is not damaged:
 * requests wait or get a retryable error. */
#include "tests/unit/node/core/asking.h"

#include "proto/call/calls.h"
#include "proto/op/scan.h"

static struct trial t;
static struct sim_node *leader;

static int start(void **state UNUSED)
{
    struct cluster_options o = trial_three();

    trial_start(&t, &o);
    trial_run(&t, 5000); /* lets leadership settle */
    leader = trial_elect(&t, 1);
    asking_begin(&t);
    return 0;
}

static void all_short(bool on)
{
    for (unsigned i = 0; i < t.c.o.nodes; i++)
        cluster_replica(&t.c.nodes[i], 1)->short_of_files = on;
}

static int end(void **state UNUSED)
{
    all_short(false);
    trial_run(&t, 1000);
    for (unsigned i = 0; i < t.c.o.nodes; i++)
        assert_int_equal(trial_replica(&t.c.nodes[i], 1)->mode,
                         REPLICA_SERVING);
    trial_judge(&t);
    trial_release(&t);
    asking_end();
    return 0;
}

static enum status once(struct operation o)
{
    asking_send(leader, "", &o, NULL);
    return asking_wait()->status;
}

static struct operation of_key(enum op op)
{
    return (struct operation){.op = op, .key = slice_str("k"),
                              .argument = op == OP_INCR};
}

/* Returns command `id` on the test key. The result borrows `room`. */
static struct operation call(unsigned id, struct buf *room)
{
    const struct slice words[] = {slice_str(call_kind(id)->name),
                                  slice_str("k")};
    struct operation o;

    call_encode(&(struct call_words){call_kind(id), words, 2}, 0, room, &o);
    return o;
}

#define FIXTURE_TEST(f) TEST_WITH(f, start, end)

FIXTURE_TEST(reads_get_a_retryable_error)
{
    struct buf words = {0}, range = {0};
    struct operation reads[] = {of_key(OP_GET), call(CALL_STRLEN, &words),
                                {.op = OP_SCAN}};

    scan_encode(&(struct scan){.group = 1}, &range);
    reads[2].value = buf_slice(&range);
    assert_int_equal(once(of_key(OP_INCR)), STATUS_OK);
    for (size_t i = 0; i < ARRAY_LEN(reads); i++) {
        all_short(true);
        assert_int_equal(once(reads[i]), STATUS_UNAVAILABLE);
        all_short(false);
        assert_int_equal(once(reads[i]), STATUS_OK);
    }
    buf_release(&words);
    buf_release(&range);
}

/* A write waits until the store is readable again. The test covers a native
 * INCR, which reads its records up front, and a Redis INCR, which reads them
 * while it executes. */
FIXTURE_TEST(a_write_waits_and_is_executed_once)
{
    struct buf words = {0};
    const struct operation writes[] = {of_key(OP_INCR),
                                       call(CALL_INCR, &words)};

    for (size_t i = 0; i < ARRAY_LEN(writes); i++) {
        all_short(true);
        asking_send(leader, "", &writes[i], NULL);
        trial_run(&t, 200);
        assert_false(asking.answered);
        all_short(false);
        assert_int_equal(asking_wait()->status, STATUS_OK);
    }
    assert_int_equal(once(of_key(OP_GET)), STATUS_OK);
    assert_true(slice_equal(asking.reply.value, slice_str("2")));
    buf_release(&words);
}

FIXTURE_TEST(expiry_resumes_after_the_stall)
{
    struct operation set = of_key(OP_SET);

    set.flags = OPERATION_TTL;
    set.expire = 500;
    assert_int_equal(once(set), STATUS_OK);
    all_short(true);
    trial_run(&t, 2000);
    assert_int_equal(asking_rows(leader, 1, LAYOUT_DATA), 1);
    all_short(false);
    trial_run(&t, 1000);
    assert_int_equal(asking_rows(leader, 1, LAYOUT_DATA), 0);
}

/* A leader whose store stays unreadable transfers leadership. Otherwise the
 * group could serve only cached keys, despite two healthy replicas. */
FIXTURE_TEST(a_lasting_stall_transfers_leadership)
{
    const uint64_t term = group_term(trial_replica(leader, 1)->raft);

    assert_int_equal(once(of_key(OP_INCR)), STATUS_OK);
    cluster_replica(leader, 1)->short_of_files = true;
    /* Occasional failures cause no handover. */
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(once(of_key(OP_GET)), STATUS_UNAVAILABLE);
        trial_run(&t, 5000);
    }
    assert_int_equal(group_term(trial_replica(leader, 1)->raft), term);
    assert_int_equal(ask_op(leader, "", of_key(OP_GET), NULL)->status,
                     STATUS_OK);
    assert_true(trial_leader(&t, 1) != leader);
}
