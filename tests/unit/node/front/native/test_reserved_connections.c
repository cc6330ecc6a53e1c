/* test_reserved_connections.c - a node at its connection limit. */
#include "tests/unit/node/shell/ask.h"
#include "tests/unit/node/shell/daemon.h"

#include <stdio.h>
#include <stdlib.h>

enum { PLACES = 3 };

/* A one-node cluster that all tests share and leave intact. */
static struct daemon *shared;

static int start_shared(void **state)
{
    struct ask a;

    (void)state;
    shared = daemon_new();
    shared->args[0] = "--connections-max";
    shared->args[1] = "3";
    daemon_start(shared);
    daemon_init(shared, "3");
    ask_open(&a, shared->port);
    ask_must_set(&a, "ready", "yes");
    ask_close(&a);
    return 0;
}

static int stop_shared(void **state)
{
    (void)state;
    daemon_stop(shared);
    daemon_free(shared);
    return 0;
}

/* Connects until the node admits the connection as a regular client. */
static void enter(struct ask *a)
{
    ask_open(a, shared->port);
    while (ask_set(a, "k", "v") == STATUS_BUSY) {
        ask_close(a); /* a closed connection was still counted */
        ask_open(a, shared->port);
    }
}

static int setup(void **state)
{
    struct ask *v = xcalloc(PLACES, sizeof *v);

    for (unsigned i = 0; i < PLACES; i++)
        enter(&v[i]);
    *state = v;
    return 0;
}

static int teardown(void **state)
{
    struct ask *v = *state;

    for (unsigned i = 0; i < PLACES; i++) {
        ask_get(&v[i], "ready", "yes"); /* no client was evicted */
        ask_close(&v[i]);
    }
    free(v);
    return 0;
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

/* Breaks if a node at its connection limit refuses status requests. */
FIXTURE_TEST(an_operator_gets_in_when_all_places_are_taken)
{
    enum { MANY = 100 };
    static struct ask guests[MANY];
    char out[4096];

    /* These connections are over the limit and stay open, so the node evicts
     * the oldest of them. */
    for (unsigned i = 0; i < MANY; i++) {
        ask_open(&guests[i], shared->port);
        assert_true(ask_status(&guests[i]).n_replicas > 0);
    }
    assert_false(ask_receive(&guests[0]));
    assert_int_equal(daemon_cli(shared, out, sizeof out, "status", NULL), 0);
    for (unsigned i = 0; i < MANY; i++)
        ask_close(&guests[i]);
}

/* Breaks if the refusal does not name the setting to change. */
FIXTURE_TEST(a_client_too_many_is_told_the_limit)
{
    struct get_reply got;
    struct ask a;
    char detail[256];

    ask_open(&a, shared->port);
    ask_send(&a, FRAME_REQUEST, MESSAGE_GET, 5, slice_str("\x12\x01k"));
    assert_true(ask_receive(&a));
    assert_int_equal(a.h.type, MESSAGE_GET_REPLY);
    assert_int_equal(get_reply_decode(a.payload, &got), STATUS_OK);
    assert_int_equal(got.status, STATUS_BUSY);
    snprintf(detail, sizeof detail, "%.*s", (int)got.detail.size,
             (const char *)got.detail.data);
    must_say(detail, "has reached its limit of 3 clients (connections-max");
    /* The node closes the connection so that the client tries another node. */
    assert_false(ask_receive(&a));
    ask_close(&a);
}

/* Breaks if a client that connected while the node was full is still refused
 * after another client leaves. */
FIXTURE_TEST(a_guest_takes_a_place_that_becomes_free)
{
    struct ask *v = *state;
    struct ask guest;

    ask_open(&guest, shared->port);
    assert_true(ask_status(&guest).n_replicas > 0);
    ask_close(&v[0]);
    /* Fill the node again. `guest` becomes a regular client once v[1]
     * closes. */
    enter(&v[0]);
    ask_close(&v[1]);
    while (ask_status(&v[0]).n_replicas && ask_set(&guest, "k", "w")) {
        ask_close(&guest); /* v[1] was still counted */
        ask_open(&guest, shared->port);
    }
    v[1] = guest;
}

TEST_GROUP(start_shared, stop_shared)
