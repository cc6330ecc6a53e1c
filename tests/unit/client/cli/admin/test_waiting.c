/* test_waiting.c - when --wait ends, and how it reports progress. */
#include "tests/unit/client/cli/run_cli.h"

#include <signal.h>

#include "client/cli/admin/waiting.h"

struct seen {
    unsigned looks, of;
};

/* A `done` callback that completes one unit of work per poll. */
static bool counts(const struct waiting_poll *l, void *user, unsigned *left)
{
    struct seen *s = user;

    assert_non_null(l->s->map);
    *left = s->of - s->looks++;
    return !*left;
}

struct said {
    int code;
    char *err;
};

static struct said wait_at(struct nodes *t, const struct waiting *w,
                           bool terminal, enum output output)
{
    struct said s = {0};
    size_t size;
    struct cli cli = {.endpoints = t->f.endpoints, .timeout = 3000,
                      .output = output, .out = stdout,
                      .err_is_terminal = terminal,
                      .err = open_memstream(&s.err, &size)};

    s.code = wait_until(&cli, w);
    fclose(cli.err);
    return s;
}

/* Breaks if --wait ends early, never ends, or shows no progress. */
TEST(a_terminal_sees_how_far_it_is)
{
    struct nodes *t = nodes_prepare(3);
    struct seen seen = {.of = 4};
    struct waiting w = {.what = "node remove 3", .unit = "replicas",
                        .done = counts, .user = &seen};
    struct said s;

    t->f.nodes[1].install_of = 2000 << 20;
    fake_thread_start(&t->f);
    s = wait_at(t, &w, true, OUTPUT_TABLE);
    assert_int_equal(s.code, 0);
    assert_int_equal(seen.looks, 5);
    assert_has(s.err, "\rreplicas 1/4  #-");
    assert_has(s.err, "-  5 groups: 10% of ");
    assert_has(s.err, " left\033[K");
    assert_string_equal(s.err + strlen(s.err) - 4, "\r\033[K");
    free(s.err);
    seen = (struct seen){.of = 2};
    s = wait_at(t, &w, false, OUTPUT_TABLE);
    assert_int_equal(s.code, 0);
    assert_string_equal(s.err, ""); /* too short a wait for a progress line */
    free(s.err);
    nodes_stop(t);
}

TEST(the_time_ends_it_and_what_is_left_is_said)
{
    struct nodes *t = nodes_start(3);
    struct seen seen = {.of = 1000000};
    struct waiting w = {.what = "node remove 3", .unit = "replicas", .ms = 2500,
                        .by_plan = "its replicas will move", .done = counts,
                        .user = &seen};
    struct said s;

    s = wait_at(t, &w, false, OUTPUT_TABLE);
    assert_int_equal(s.code, EXIT_UNAVAILABLE);
    assert_has(s.err, "coatcheck: node remove 3: stopped waiting; the change "
                      "is still in progress: replicas ");
    assert_has(s.err, "/1000000, group 1: its new replica on node 5 gets the "
                      "data\n");
    free(s.err);
    nodes_stop(t);
}

static bool leaves(const struct waiting_poll *l, void *user, unsigned *left)
{
    char *endpoint = user;
    bool over = !strcmp(endpoint, closed_port());

    assert_non_null(l->s->map);
    *left = !over;
    memcpy(endpoint, closed_port(), strlen(closed_port()) + 1);
    return over;
}

/* Breaks if waiting fails when the endpoint is the node being removed. */
TEST(the_node_that_was_asked_may_go)
{
    struct nodes *t = nodes_start(3);
    char endpoint[sizeof t->f.endpoints];
    struct waiting w = {.what = "node remove 3", .unit = "replicas",
                        .done = leaves, .user = endpoint};
    struct cli cli = {.endpoints = endpoint, .timeout = 3000, .out = stdout,
                      .err = tmpfile()};

    snprintf(endpoint, sizeof endpoint, "%s", t->f.endpoints);
    assert_int_equal(wait_until(&cli, &w), 0);
    fclose(cli.err);
    nodes_stop(t);
}

/* Breaks if waiting for work that starts only after `resume` hangs or reports
 * success. */
TEST(a_paused_cluster_is_not_waited_for)
{
    struct nodes *t = nodes_prepare(3);
    struct seen seen = {.of = 1000000};
    struct waiting w = {.what = "node add db4:7410", .unit = "replicas",
                        .by_plan = "it will get replicas", .done = counts,
                        .user = &seen};
    struct said s;

    t->f.map->paused = true;
    fake_thread_start(&t->f);
    s = wait_at(t, &w, false, OUTPUT_TABLE);
    assert_int_equal(s.code, EXIT_UNAVAILABLE);
    assert_string_equal(s.err, "coatcheck: node add db4:7410: the cluster is "
                               "paused: it will get replicas after `coatcheck "
                               "resume`\n");
    free(s.err);
    nodes_stop(t);
}

/* Breaks if Ctrl-C appears to cancel the removal, or the interrupted script
 * continues with the next node. */
TEST(an_interrupt_ends_the_waiting_and_says_so)
{
    struct nodes *t = nodes_prepare(3);
    char text[512] = {0};
    size_t size = 0;
    int pipes[2], status;
    pid_t child;
    ssize_t n;

    assert_int_equal(pipe(pipes), 0);
    child = fork();
    assert_true(child >= 0);
    if (!child) {
        struct seen seen = {.of = 1000000};
        struct waiting w = {.what = "node remove 3", .unit = "replicas",
                            .done = counts, .user = &seen};
        struct cli cli = {.endpoints = t->f.endpoints, .timeout = 3000,
                          .out = stdout, .err_is_terminal = true,
                          .err = fdopen(pipes[1], "w")};
        signal(SIGINT, SIG_DFL);
        _exit(wait_until(&cli, &w));
    }
    /* Start the thread after fork(): under TSan, the child of a threaded
     * process receives no signals. */
    fake_thread_start(&t->f);
    close(pipes[1]);
    assert_true(read(pipes[0], text, 1) == 1); /* the child is waiting */
    assert_int_equal(kill(child, SIGINT), 0);
    while ((n = read(pipes[0], text + size, sizeof text - 1 - size)) > 0)
        size += (size_t)n;
    close(pipes[0]);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGINT);
    assert_has(text, "\n"
                     "coatcheck: node remove 3: stopped waiting; the change "
                     "continues in the background: see `coatcheck plan`\n");
    nodes_stop(t);
}
