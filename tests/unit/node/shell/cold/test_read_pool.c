/* test_read_pool.c - how many items run at once, and in which order. */
#include "tests/unit/node/shell/scratch.h"

#include <semaphore.h>
#include <stdatomic.h>
#include <unistd.h>

#include "node/shell/cold/read_pool.h"
#include "proto/base/macros.h"

enum { ITEMS = 1000 };

/* Each item blocks until the test posts `go`. */
struct batch {
    struct read_task task;
    sem_t started, go, finished;
    atomic_uint begun, runs[ITEMS];
};

static void run(struct read_task *t, unsigned item)
{
    struct batch *b = CONTAINER_OF(t, struct batch, task);

    b->begun++;
    sem_post(&b->started);
    sem_wait(&b->go);
    b->runs[item]++;
}

static void done(struct read_task *t)
{
    sem_post(&CONTAINER_OF(t, struct batch, task)->finished);
}

/* Submits a batch of `items` reads, and waits until `running` of them have
 * started. */
static void start(struct batch *b, enum read_lane lane, unsigned items,
                  unsigned running)
{
    *b = (struct batch){.task = {items, run, done}};
    sem_init(&b->started, 0, 0);
    sem_init(&b->go, 0, 0);
    sem_init(&b->finished, 0, 0);
    read_pool_submit(lane, &b->task);
    while (running--)
        sem_wait(&b->started);
}

static void finish(struct batch *b)
{
    for (unsigned i = 0; i < b->task.items; i++)
        sem_post(&b->go);
    sem_wait(&b->finished);
    for (unsigned i = 0; i < b->task.items; i++)
        assert_int_equal(b->runs[i], 1);
}

/* Would break: a GET waits for all reads of another client's HGETALL. */
TEST(a_single_read_overtakes_a_batch)
{
    static struct batch many, one;

    start(&many, READ_LANE_KEYS, ITEMS, READ_POOL_DEPTH);
    start(&one, READ_LANE_KEYS, 1, 0);
    sem_post(&many.go);
    sem_wait(&many.started);
    sem_post(&many.go);
    sem_wait(&one.started);
    assert_int_equal(many.begun, READ_POOL_DEPTH + 1);
    finish(&one);
    finish(&many);
}

/* Would break: clients' scans keep a group from applying its log. */
TEST(a_full_lane_does_not_delay_another)
{
    static struct batch scans, fetch;

    start(&scans, READ_LANE_BULK, ITEMS, READ_POOL_WORKERS);
    start(&fetch, READ_LANE_APPLY, 1, 1);
    finish(&fetch);
    assert_int_equal(scans.begun, READ_POOL_WORKERS);
    finish(&scans);
}

static int set_deadline(void **state)
{
    (void)state;
    alarm(120); /* a failure shows as a hang */
    return 0;
}

TEST_GROUP(set_deadline, NULL)
