/* test_backlog.c - a full batch does not cause BUSY, and no write overtakes a
 * refused write to the same key. */
#include "node/core/order/wait_slot.h"
#include "node/store/rocks/pressure.h"
#include "tests/unit/node/core/asking.h"

static struct trial t;
static uint8_t bytes[SEGMENT_BYTES];

static struct sim_node *begin(void)
{
    struct cluster_options o = trial_three();

    o.part_bytes = 20000; /* values above twice this go in parts */
    trial_start(&t, &o);
    asking_begin(&t);
    trial_run(&t, 5000);
    return trial_elect(&t, 1);
}

static void end(void)
{
    asking_end();
    trial_release(&t);
}

static void send_set(struct sim_node *n, const char *key, size_t size,
                     uint64_t sequence, uint64_t acknowledged)
{
    const struct operation o = {.op = OP_SET, .key = slice_str(key),
                                .value = slice_of(bytes, size)};
    const struct session id = {.client = {1}, .sequence = sequence,
                               .acknowledged = acknowledged,
                               .not_after = cluster_wall(&t.c, n) + 60000};

    asking_send(n, "", &o, &id);
}

static enum status set(struct sim_node *n, const char *key, size_t size,
                       uint64_t sequence, uint64_t acknowledged)
{
    send_set(n, key, size, sequence, acknowledged);
    return asking_wait()->status;
}

static void limit(struct sim_node *n, size_t pending_bytes)
{
    n->loops[0].shard->o.pending_bytes_max = pending_bytes;
}

TEST(writes_of_over_half_a_batch_are_not_refused)
{
    struct sim_node *n = begin();
    size_t size = n->loops[0].shard->o.entry_bytes_max * 2 / 3;

    assert_true(size <= sizeof bytes);
    for (uint64_t i = 1; i <= 12; i++) {
        send_set(n, "k", size, i, 0);
        assert_false(asking.answered);
    }
    assert_int_equal(asking_wait()->status, STATUS_OK);
    end();
}

TEST(nothing_overtakes_a_refused_write)
{
    for (unsigned forwarded = 0; forwarded < 2; forwarded++) {
        struct sim_node *leader = begin();
        struct sim_node *n = forwarded ? trial_other(&t, leader) : leader;
        limit(leader, 1000);
        assert_int_equal(set(n, "k", 2000, 1, 0), STATUS_BUSY);
        assert_int_equal(set(n, "k", 1, 2, 0), STATUS_BUSY);
        assert_int_equal(set(n, "other", 1, 3, 0), STATUS_OK);
        limit(leader, 100000);
        assert_int_equal(set(n, "k", 2000, 1, 0), STATUS_OK);
        assert_int_equal(set(n, "k", 1, 2, 0), STATUS_OK);
        end();
    }
}

static void press(struct sim_node *n, uint16_t pressure)
{
    n->pressure = pressure;
    trial_run(&t, 300);
}

/* Pipelines `count` writes to a store that is behind, so that most wait. */
static struct sim_node *begin_waiting(uint16_t pressure, uint64_t count)
{
    struct sim_node *n = begin();

    press(n, pressure);
    for (uint64_t i = 1; i <= count; i++)
        send_set(n, "k", 32 << 10, i, 0);
    return n;
}

TEST(nothing_overtakes_a_write_that_waited_in_vain)
{
    struct sim_node *n = begin_waiting(PRESSURE_MAX, 10);

    assert_int_equal(asking_wait()->status, STATUS_BUSY);
    press(n, 0);
    assert_int_equal(set(n, "k", 1, 11, 0), STATUS_BUSY);
    assert_int_equal(set(n, "k", 1, 1, 0), STATUS_OK);
    end();
}

TEST(nothing_overtakes_a_write_refused_after_a_wait)
{
    struct sim_node *n = begin_waiting(800, 5);

    limit(n, 1000);
    assert_int_equal(set(n, "k", 1, 6, 0), STATUS_BUSY);
    end();
}

TEST(nothing_overtakes_a_write_in_parts_that_waited)
{
    struct sim_node *n = begin_waiting(PRESSURE_MAX, 10);

    assert_int_equal(set(n, "large", 50000, 11, 0), STATUS_BUSY);
    press(n, 0);
    assert_int_equal(set(n, "large", 1, 12, 0), STATUS_BUSY);
    end();
}

/* Its sender resolves such writes newest first, which must not be refused. */
TEST(a_refusal_that_cannot_be_sent_is_forgotten)
{
    struct sim_node *leader = begin_waiting(900, 0);
    struct sim_node *n = trial_other(&t, leader);

    for (uint64_t i = 1; i <= 10; i++)
        send_set(n, "k", 32 << 10, i, 0);
    trial_run(&t, 100);
    start_crash(&t.c, n);
    trial_run(&t, 300);
    assert_false(wait_slot_has(leader->loops[0].shard, 1, 0));
    assert_int_equal(leader->loops[0].shard->backlog.by_key.count, 0);
    end();
}

TEST(a_refusal_outlasts_earlier_writes_that_wait)
{
    struct sim_node *n = begin_waiting(800, 140); /* the queue overflows */

    assert_int_equal(asking_wait()->status, STATUS_BUSY);
    trial_run(&t, 500);
    send_set(n, "k", 1, 141, 0);
    assert_true(asking.answered);
    assert_int_equal(asking.reply.status, STATUS_BUSY);
    end();
}

TEST(a_write_that_never_returns_is_forgotten)
{
    struct sim_node *n = begin();

    limit(n, 1000);
    assert_int_equal(set(n, "k", 2000, 1, 0), STATUS_BUSY);
    /* The client has given up on write 1. */
    assert_int_equal(set(n, "k", 1, 2, 2), STATUS_OK);
    assert_int_equal(set(n, "k", 2000, 3, 3), STATUS_BUSY);
    trial_run(&t, BACKLOG_MS + 600);
    assert_int_equal(n->loops[0].shard->backlog.by_key.count, 0);
    assert_int_equal(set(n, "k", 1, 4, 3), STATUS_OK);
    end();
}
