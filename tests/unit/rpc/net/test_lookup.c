/* test_lookup.c - name lookups, some of which hang, with a fake
 * getaddrinfo(). */
#include "tests/unit/test.h"

#include <netdb.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "rpc/net/lookup.h"
#include "tests/unit/rpc/resolver.h"

struct asked {
    struct lookup *l;
    unsigned times;
    struct lookup_found found;
};

static void on_found(const struct lookup_found *found, void *user)
{
    struct asked *a = user;

    a->times++;
    a->found = *found;
}

static void ask(uv_loop_t *loop, struct asked *a, const char *host)
{
    const char *why = NULL;

    *a = (struct asked){0};
    a->l = lookup_new(loop, host, on_found, a, &why);
    assert_non_null(a->l);
    assert_int_equal(a->times, 0);
}

static void until(uv_loop_t *loop, const struct asked *a)
{
    while (!a->times)
        uv_run(loop, UV_RUN_ONCE);
}

/* Breaks if a forked child crashes or hangs in exit(), or cannot resolve
 * names. Must run first: an exiting thread of another test could hold a
 * sanitizer lock, which the forked child would never release. */
TEST(a_forked_child_looks_up_and_exits)
{
    struct asked a, b;
    uv_loop_t loop, own;
    int status;
    pid_t pid;

    assert_int_equal(uv_loop_init(&loop), 0);
    resolver_hold();
    ask(&loop, &a, "hang-here");
    while (!resolver_asked("hang-here"))
        sched_yield();
    pid = fork();
    if (!pid) {
#ifdef __SANITIZE_THREAD__
        exit(0); /* the sanitizer allows no threads in such a child */
#endif
        if (uv_loop_init(&own))
            _exit(2);
        ask(&own, &b, "two");
        until(&own, &b);
        exit(b.found.n == 2 ? 0 : 3);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
    resolver_let_go();
    until(&loop, &a);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
}

/* Breaks if one unresponsive name server blocks all lookups. */
TEST(hung_lookups_do_not_block_others)
{
    struct asked hang[8], good, again, bad;
    uv_loop_t loop;

    assert_int_equal(uv_loop_init(&loop), 0);
    resolver_hold();
    for (unsigned i = 0; i < 8; i++) {
        char host[16];
        snprintf(host, sizeof host, "hang%u", i);
        ask(&loop, &hang[i], host);
    }
    ask(&loop, &good, "two");
    until(&loop, &good);
    assert_null(good.found.why);
    assert_int_equal(good.found.n, 2);
    assert_int_equal(good.found.at[0].v4.sin_addr.s_addr,
                     htonl(INADDR_LOOPBACK));
    ask(&loop, &bad, "none");
    until(&loop, &bad);
    assert_string_equal(bad.found.why, "no such host");
    ask(&loop, &again, "hang3"); /* shares the pending lookup */
    lookup_free(hang[5].l);
    resolver_let_go();
    for (unsigned i = 0; i < 8; i++)
        if (i != 5)
            until(&loop, &hang[i]);
    until(&loop, &again);
    assert_int_equal(resolver_asked("hang3"), 1);
    assert_int_equal(hang[5].times, 0);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
}

/* Breaks if closing a loop or exiting waits for a name server. */
TEST(cancelling_does_not_wait)
{
    struct asked a;
    uv_loop_t loop;

    assert_int_equal(uv_loop_init(&loop), 0);
    resolver_hold();
    ask(&loop, &a, "hang-on");
    lookup_free(a.l);
    lookup_free(NULL);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
    assert_int_equal(a.times, 0);
    resolver_let_go();
}

TEST(too_many_names_are_refused_by_name)
{
    static struct asked a[LOOKUP_NAMES_MAX];
    const char *why = NULL;
    char host[16];
    uv_loop_t loop;
    struct lookup *l = NULL;

    assert_int_equal(uv_loop_init(&loop), 0);
    resolver_hold();
    for (unsigned i = 0; i < LOOKUP_NAMES_MAX && !why; i++) {
        snprintf(host, sizeof host, "hang-%u", i);
        a[i].times = 0;
        a[i].l = lookup_new(&loop, host, on_found, &a[i], &why);
    }
    if (!why)
        l = lookup_new(&loop, "hang-last", on_found, &a[0], &why);
    assert_null(l);
    assert_string_equal(why, "too many other names are being looked up");
    resolver_let_go();
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
}

static int set_deadline(void **state)
{
    (void)state;
    alarm(60); /* fail instead of hanging */
    return 0;
}

TEST_GROUP(set_deadline, NULL)
