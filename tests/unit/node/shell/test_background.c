/* test_background.c - low-priority jobs on real worker threads. */
#include <stdatomic.h>

#include "tests/unit/test.h"

#include "node/shell/background.h"
#include "proto/base/macros.h"

enum { MANY = 50 };

struct job {
    struct background_job task;
    unsigned number;
};

static atomic_uint at_once, most, ran;
static unsigned over;

static void run(struct background_job *e UNUSED)
{
    unsigned now = atomic_fetch_add(&at_once, 1) + 1;
    unsigned seen = atomic_load(&most);

    while (now > seen && !atomic_compare_exchange_weak(&most, &seen, now))
        ;
    atomic_fetch_add(&ran, 1);
    atomic_fetch_sub(&at_once, 1);
}

static void done(struct background_job *e UNUSED)
{
    over++;
}

/* Breaks if a snapshot occupies all workers and delays reads, or queued jobs
 * never run. */
TEST(few_run_at_once_and_none_is_forgotten)
{
    static struct job jobs[MANY];
    struct rate_limit pace = {0};
    struct background b;
    uv_loop_t uv;

    assert_int_equal(uv_loop_init(&uv), 0);
    background_init(&b, &uv, &pace);
    for (unsigned i = 0; i < MANY; i++) {
        jobs[i].task.run = run;
        jobs[i].task.done = done;
        background_add(&b, &jobs[i].task);
    }
    assert_int_equal(b.running, BACKGROUND_RUNNING_MAX);
    assert_int_equal(b.waiting, MANY - BACKGROUND_RUNNING_MAX);
    assert_false(background_full(&b));
    uv_run(&uv, UV_RUN_DEFAULT);
    assert_int_equal(over, MANY);
    assert_int_equal(atomic_load(&ran), MANY);
    assert_in_range(atomic_load(&most), 1, BACKGROUND_RUNNING_MAX);
    assert_int_equal(b.running + b.waiting, 0);
    uv_close((uv_handle_t *)&b.timer, NULL);
    uv_run(&uv, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&uv), 0);
}

/* Breaks if a job that the rate limit delays never starts. */
TEST(throttled_jobs_run_later)
{
    static struct job jobs[4];
    struct rate_limit pace = {.rate = 1000000};
    struct background b;
    uv_loop_t uv;
    uint64_t start = uv_hrtime();

    over = 0;
    assert_int_equal(uv_loop_init(&uv), 0);
    background_init(&b, &uv, &pace);
    for (unsigned i = 0; i < 4; i++) {
        jobs[i].task.run = run;
        jobs[i].task.done = done;
        jobs[i].task.bytes = 20000; /* takes 20 ms at this rate */
        background_add(&b, &jobs[i].task);
    }
    /* Skip the check if the test ran so slowly that the second job is due. */
    if (uv_hrtime() / 1000 - start / 1000 < 20000 - RATE_LIMIT_AHEAD_US)
        assert_int_equal(b.running, 1);
    uv_run(&uv, UV_RUN_DEFAULT);
    assert_int_equal(over, 4);
    assert_true(uv_hrtime() - start >= 50000000);
    uv_close((uv_handle_t *)&b.timer, NULL);
    uv_run(&uv, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&uv), 0);
}
