/* test_join.c - an uninitialized daemon joins a running cluster. */
#include "tests/unit/node/shell/ask.h"
#include "tests/unit/node/shell/daemon.h"

#include <stdio.h>
#include <stdlib.h>

struct two {
    struct daemon *member, *blank;
    char members[64], at[64];
};

static int begin(void **state)
{
    struct two *t = xcalloc(1, sizeof *t);

    t->member = daemon_new();
    t->blank = daemon_new();
    daemon_start(t->member);
    daemon_init(t->member, "2");
    snprintf(t->members, sizeof t->members, "127.0.0.1:%u", t->member->port);
    snprintf(t->at, sizeof t->at, "127.0.0.1:%u", t->blank->port);
    *state = t;
    return 0;
}

static int end(void **state)
{
    struct two *t = *state;

    if (t->blank->pid)
        daemon_stop(t->blank);
    daemon_stop(t->member);
    daemon_free(t->blank);
    daemon_free(t->member);
    free(t);
    return 0;
}

static void must_be_node(const struct two *t, uint32_t node)
{
    struct ask a;
    struct node_status s;

    ask_open(&a, t->blank->port);
    s = ask_status(&a);
    /* Poll, since the node may need several attempts to join. */
    for (unsigned i = 0; !s.node && i < 6000; i++) {
        arena_release(&a.arena);
        arena_init(&a.arena, NULL, 0, ARENA_STATUS_MAX);
        (void)ask_receive_within(&a, 10);
        s = ask_status(&a);
    }
    assert_int_equal(s.node, node);
    assert_true(slice_equal(s.state, slice_str("serving")));
    assert_int_equal(s.n_replicas, 0);
    /* forwarded, since this node has no replicas */
    ask_get(&a, "key", "value");
    ask_close(&a);
}

static void must_add(struct two *t, int code, const char *text)
{
    char out[2000];

    if (daemon_cli(t->member, out, sizeof out, "node", "add", t->at, "--zone",
                   "b", NULL) != code || !strstr(out, text))
        fail_msg("not %d, '%s': %s", code, text, out);
}

static void set_key(struct two *t)
{
    struct ask a;

    ask_open(&a, t->member->port);
    ask_must_set(&a, "key", "value");
    ask_close(&a);
}

#define FIXTURE_TEST(f) TEST_WITH(f, begin, end)

FIXTURE_TEST(the_option_lets_it_join_and_is_ignored_later)
{
    struct two *t = *state;

    set_key(t);
    t->blank->args[0] = "--join";
    t->blank->args[1] = t->members;
    daemon_start(t->blank);
    daemon_wait_said(t->blank, "node_joined node=2");
    must_be_node(t, 2);
    daemon_stop(t->blank);
    daemon_start(t->blank);
    must_be_node(t, 2);
    assert_false(daemon_said(t->blank, "node_joined"));
    must_add(t, 0, "node 2");
}

FIXTURE_TEST(an_invitation_lets_it_join_and_may_be_repeated)
{
    struct two *t = *state;

    set_key(t);
    must_add(t, 3, "start coatcheckd");
    daemon_start(t->blank);
    must_add(t, 0, "node 2 joined");
    must_be_node(t, 2);
    must_add(t, 0, "node 2");
}

/* Breaks if a crash between saving the map and the identity wastes a node ID,
 * or leaves an unusable node in the map. */
FIXTURE_TEST(an_interrupted_join_keeps_its_id)
{
    static const char *const points[] = {
        "MAP_BEFORE=crash", "MAP_AFTER=crash", "IDENTITY_BEFORE=crash@2",
        "IDENTITY_AFTER=crash@2", "MAP_BEFORE=error"};
    struct two *t = *state;

    set_key(t);
    for (unsigned i = 0; i < ARRAY_LEN(points); i++) {
        struct daemon *d = daemon_new();
        daemon_free(t->blank);
        t->blank = d;
        d->args[0] = "--join";
        d->args[1] = t->members;
        d->failpoints = true;
        setenv("COAT_FAILPOINT", points[i], 1);
        daemon_start(d);
        daemon_wait_said(d, "failpoint_acts");
        unsetenv("COAT_FAILPOINT");
        if (strstr(points[i], "crash")) {
            daemon_kill(d);
            daemon_start(d);
        } else {
            daemon_wait_said(d, "join_not_kept");
            daemon_wait_said(d, "node_joined");
        }
        must_be_node(t, 2 + i);
        daemon_stop(d);
    }
}
