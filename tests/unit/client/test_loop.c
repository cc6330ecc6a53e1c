/* test_loop.c - clients that another event loop drives. */
#include <signal.h>
#include <sys/wait.h>

#include "tests/unit/client/driven.h"

static void write_and_rest(void)
{
    struct answer a;

    set_start(t, "k", "v", &a);
    UNTIL(a.done);
    assert_int_equal(a.status, COAT_OK);
    UNTIL(coat_loop_timeout(loop) == -1);
}

DRIVEN_TEST(an_unused_client_has_no_deadline)
{
    write_and_rest();
    assert_int_equal(wakeups_in(2000), 0);
    clock_ms += 3600000;
    write_and_rest();
}

DRIVEN_TEST(a_request_is_sent_before_the_wait)
{
    struct answer a;

    write_and_rest();
    set_start(t, "k", "w", &a);
    (void)coat_loop_timeout(loop);
    assert_int_equal(conn_set_pending(t->c->set), 0);
    UNTIL(a.done);
}

DRIVEN_TEST(a_timeout_counts_from_the_submission)
{
    const struct coat_call how = {.timeout = 100};
    struct answer a = {0};

    write_and_rest();
    fake_leader(&t->f, "k")->mode = FAKE_SILENT;
    clock_ms += 7000;
    assert_false(coat_get(t->c, COAT_STR("k"), &how, answer_take, &a));
    pass(99);
    assert_false(a.done);
    pass(12);
    assert_int_equal(a.status, COAT_TIMEOUT);
}

static void shut_down(uv_handle_t *handle, void *count)
{
    int fd;

    if (!uv_fileno(handle, &fd) && !shutdown(fd, SHUT_WR))
        ++*(unsigned *)count;
}

DRIVEN_TEST(a_failed_send_is_retried_without_sigpipe)
{
    unsigned sockets = 0;
    struct answer a;

    write_and_rest();
    uv_walk(t->c->loop, shut_down, &sockets);
    assert_true(sockets);
    signal(SIGPIPE, SIG_DFL);
    set_start(t, "k", "w", &a);
    (void)coat_loop_timeout(loop);
    /* Ignore SIGPIPE again, because the fake nodes' writes may raise it. */
    signal(SIGPIPE, SIG_IGN);
    UNTIL(a.done);
    assert_int_equal(a.status, COAT_OK);
}

static void count_call(uv_poll_t *poll, int status UNUSED, int events UNUSED)
{
    ++*(unsigned *)poll->data;
}

DRIVEN_TEST(unread_input_needs_no_new_edge)
{
    unsigned calls = 0;
    uv_poll_t poll = {.data = &calls};
    int ends[2];

    write_and_rest();
    assert_int_equal(pipe(ends), 0);
    assert_int_equal(write(ends[1], "x", 1), 1);
    uv_poll_init(t->c->loop, &poll, ends[0]);
    uv_poll_start(&poll, UV_READABLE, count_call);
    UNTIL(calls >= 10);
    uv_close((uv_handle_t *)&poll, NULL);
    pass(1);
    close(ends[0]);
    close(ends[1]);
}

static void close_client(const struct coat_reply *reply UNUSED, void *closed)
{
    assert_int_equal(coat_loop_process(loop), COAT_INVALID);
    assert_int_equal(coat_loop_free(loop), COAT_INVALID);
    coat_client_close(t->c, mark, closed);
    t->c = NULL;
}

DRIVEN_TEST(a_callback_may_close_but_not_reenter)
{
    bool closed = false;

    assert_int_equal(coat_loop_free(loop), COAT_BUSY);
    assert_false(coat_get(t->c, COAT_STR("k"), NULL, close_client, &closed));
    UNTIL(closed);
    assert_int_equal(coat_loop_timeout(loop), -1);
}

DRIVEN_TEST(an_election_wakes_only_to_renew)
{
    struct coat_election *e = coat_election_new(
        t->c, COAT_STR("lock"), COAT_STR("me"), 3000, NULL, NULL);
    bool ended = false;

    UNTIL(coat_election_token(e));
    pass(500);
    assert_in_range(wakeups_in(4000), 4, 16);
    assert_true(coat_election_token(e));
    coat_election_end(e, mark, &ended);
    UNTIL(ended);
}

DRIVEN_TEST(a_child_leaves_the_loop_alone)
{
    char error[COAT_ERROR_MAX];
    int status;
    pid_t child;

    write_and_rest();
    child = fork();
    if (!child)
        _exit(coat_loop_fd(loop) != -1 || coat_loop_timeout(loop) != -1 ||
              coat_loop_process(loop) != COAT_CLOSED ||
              coat_loop_client_new(loop, NULL, error, sizeof error) ||
              coat_loop_free(loop) != COAT_CLOSED);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    write_and_rest();
}
