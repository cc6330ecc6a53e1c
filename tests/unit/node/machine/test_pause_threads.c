/* test_pause_threads.c - several event loops pause their entries at once.
 *
 * The test `pause_under_tsan` runs this with the thread sanitizer. cmocka's
 * assertions work only in the main thread, so the loops use assert(). */
#include "tests/unit/test.h"

#include <assert.h>
#include <pthread.h>
#include <sched.h>
#include <stdlib.h>

#include "node/machine/pause.h"
#include "proto/base/bytes.h"

enum { LOOPS = 4, JOBS = 3, TURNS = 300, STEPS = 10 };

struct job {
    struct pause pause;
    unsigned wanted, done;
    bool cancelled;
};

struct loop {
    pthread_t thread;
    struct job jobs[JOBS];
    unsigned pauses, finished, cancelled;
};

static pthread_barrier_t turn;

/* Owns memory across its pauses, and lets other threads run in between. */
static void count(void *arg)
{
    struct job *j = arg;
    unsigned *own = xcalloc(1, sizeof *own);

    while (*own < j->wanted && !pause_is_cancelled()) {
        j->done = ++*own;
        sched_yield();
        pause_point(STEPS);
    }
    j->cancelled = pause_is_cancelled();
    free(own);
}

static void take_turn(struct loop *l, struct job *j, bool cancels)
{
    const unsigned before = j->pause.suspended ? j->done : 0;

    if (cancels && j->pause.suspended) {
        pause_cancel(&j->pause);
        assert(j->cancelled && j->done == before);
        l->cancelled++;
        return;
    }
    j->pause.used = 0;
    if (pause_run(&j->pause, count, j)) {
        assert(!j->cancelled && j->done == j->wanted);
        l->finished++;
    } else {
        assert(j->done == before + j->pause.interval / STEPS);
        l->pauses++;
    }
}

/* In every turn, some loops resume a job while others cancel one. Each then
 * ends with some jobs paused. */
static void *run_loop(void *arg)
{
    struct loop *l = arg;

    for (unsigned i = 0; i < TURNS; i++) {
        pthread_barrier_wait(&turn);
        take_turn(l, &l->jobs[i % JOBS], (i + l->jobs[0].wanted) % 7 == 0);
    }
    for (unsigned i = 0; i < JOBS; i++)
        pause_cancel(&l->jobs[i].pause);
    return NULL;
}

/* Breaks if threads share a count of steps, a cancellation or a spare stack. */
TEST(loops_pause_resume_and_cancel_side_by_side)
{
    struct loop loops[LOOPS] = {0};

    assert_int_equal(pthread_barrier_init(&turn, NULL, LOOPS), 0);
    for (unsigned i = 0; i < LOOPS; i++) {
        for (unsigned k = 0; k < JOBS; k++)
            loops[i].jobs[k] = (struct job){{(2 + k) * STEPS}, 9 + i};
        assert_int_equal(
            pthread_create(&loops[i].thread, NULL, run_loop, &loops[i]), 0);
    }
    for (struct loop *l = loops; l < loops + LOOPS; l++) {
        assert_int_equal(pthread_join(l->thread, NULL), 0);
        assert_true(l->pauses && l->finished && l->cancelled);
    }
    pthread_barrier_destroy(&turn);
}

/* For arm64, compilers keep the address of a thread's variables across a pause,
 * so a job cannot change its thread there. */
#ifdef __x86_64__
static void *leave_paused(void *arg)
{
    struct job *j = arg;

    assert(!pause_run(&j->pause, count, j));
    return NULL;
}

/* The daemon does this at its end, if it is built to look for leaks. */
TEST(a_job_is_cancelled_after_its_thread_has_ended)
{
    struct job j = {{100}, 1000};
    pthread_t thread;

    assert_int_equal(pthread_create(&thread, NULL, leave_paused, &j), 0);
    assert_int_equal(pthread_join(thread, NULL), 0);
    pause_cancel(&j.pause);
    assert_true(j.cancelled);
    assert_int_equal(j.done, 10);
}
#endif
