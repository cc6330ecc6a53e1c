/* driven.h - a client in a coat_loop, and fake nodes, in simulated time.
 *
 * The client runs only when its timeout is 0 or edge-triggered epoll reports
 * its descriptor, so a lost wake-up fails the test. */
#ifndef TESTS_UNIT_CLIENT_DRIVEN_H
#define TESTS_UNIT_CLIENT_DRIVEN_H

#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

#include "tests/unit/client/fixture.h"

static _Atomic uint64_t clock_ms = 1000000;
static struct fixture *t; /* its libuv loop has only the nodes */
static struct coat_loop *loop;
static int epoll;
static unsigned wakeups; /* number of 1 ms steps in which the client ran */

/* Replaces libc's function, for libuv too. */
int simulated_time(clockid_t id, struct timespec *out) __asm__("clock_gettime");
int simulated_time(clockid_t id UNUSED, struct timespec *out)
{
    *out = (struct timespec){(time_t)(clock_ms / 1000),
                             (long)(clock_ms % 1000) * 1000000};
    return 0;
}

static inline void pass(unsigned ms)
{
    struct epoll_event event;

    for (; ms; ms--, clock_ms++) {
        bool woke = false;
        for (unsigned round = 0; round < 4; round++) {
            uv_run(&t->loop, UV_RUN_NOWAIT);
            if (coat_loop_timeout(loop) && !epoll_wait(epoll, &event, 1, 0))
                continue;
            assert_int_equal(coat_loop_process(loop), COAT_OK);
            woke = true;
        }
        wakeups += woke;
    }
}

#define UNTIL(condition)                                                       \
    do {                                                                       \
        uint64_t deadline = clock_ms + 10000;                                  \
        while (!(condition) && clock_ms < deadline)                            \
            pass(1);                                                           \
        assert_true(condition);                                                \
    } while (0)

static inline unsigned wakeups_in(unsigned ms)
{
    wakeups = 0;
    pass(ms);
    return wakeups;
}

static inline int driven_start(void **state UNUSED)
{
    struct epoll_event event = {.events = EPOLLIN | EPOLLET};
    struct coat_options o = COAT_OPTIONS;
    char error[COAT_ERROR_MAX];

    t = calloc(1, sizeof *t);
    assert_int_equal(uv_loop_init(&t->loop), 0);
    fake_cluster_init(&t->f, &t->loop, 3, 6);
    o.endpoints = t->f.endpoints;
    o.seed = 1;
    loop = coat_loop_new(error, sizeof error);
    t->c = coat_loop_client_new(loop, &o, error, sizeof error);
    assert_non_null(t->c);
    epoll = epoll_create1(0);
    return epoll_ctl(epoll, EPOLL_CTL_ADD, coat_loop_fd(loop), &event);
}

static inline int driven_stop(void **state UNUSED)
{
    bool closed = !t->c;

    if (t->c)
        coat_client_close(t->c, mark, &closed);
    UNTIL(closed);
    assert_int_equal(coat_loop_free(loop), COAT_OK);
    t->c = NULL;
    stop(t);
    return close(epoll);
}

#define DRIVEN_TEST(f) TEST_WITH(f, driven_start, driven_stop)

#endif
