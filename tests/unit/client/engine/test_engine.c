/* test_engine.c - routing, redirects, retries and unknown outcomes, against
 * nodes on the test's own loop. */
#include <stdio.h>
#include <stdlib.h>

#include "tests/unit/test.h"

#include "tests/unit/client/fixture.h"

/* Broken: nothing works at all. */
TEST(what_was_set_is_found_and_deleted)
{
    struct fixture *t = begin(3);
    struct answer a;

    a = set(t, "k", "v1");
    assert_int_equal(a.status, COAT_OK);
    assert_int_equal(a.version, 1);
    a = get(t, "k");
    assert_int_equal(a.status, COAT_OK);
    assert_int_equal(a.size, 2);
    assert_memory_equal(a.value, "v1", 2);
    a = (struct answer){0};
    assert_int_equal(coat_delete(t->c, COAT_STR("k"), NULL, answer_take, &a),
                     COAT_OK);
    run_until(&t->loop, &a.done);
    assert_int_equal(a.status, COAT_OK);
    assert_int_equal(get(t, "k").status, COAT_NOT_FOUND);
    stop(t);
}

/* Broken: every request would take a detour, at twice the cost. */
TEST(requests_go_straight_to_the_leader)
{
    struct fixture *t = begin(3);
    struct coat_counters n;

    for (unsigned i = 0; i < 50; i++) {
        char key[16];
        struct answer a;
        snprintf(key, sizeof key, "key%u", i);
        a = set(t, key, "v");
        assert_int_equal(a.attempts, 1);
        assert_int_equal(t->f.log[t->f.n_log - 1].node,
                         fake_leader(&t->f, key)->id);
    }
    coat_client_counters(t->c, &n);
    assert_int_equal(n.redirects, 0);
    assert_int_equal(n.retries, 0);
    assert_int_equal(n.requests, 50);
    assert_int_equal(n.replies, 50);
    stop(t);
}

/* Broken: a leader that is cut off keeps its clients for as long as that lasts,
 * although the others have elected another one. */
TEST(who_names_itself_in_vain_is_not_asked_for_ever)
{
    struct fixture *t = begin(3);
    struct fake_node *old = fake_leader(&t->f, "k");

    for (unsigned i = 0; i < 3; i++)
        t->f.nodes[i].mode = FAKE_FORWARD;
    old->mode = FAKE_REFUSE;
    old->refusal = STATUS_UNAVAILABLE;
    old->refusals = UINT32_MAX;
    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    assert_int_not_equal(t->f.log[0].node, old->id);
    stop(t);
}

/* Broken: each request would take a detour through the node that has the key's
 * own slot. */
TEST(keys_that_live_together_have_one_leader)
{
    struct coat_options o = COAT_OPTIONS;
    struct fixture *t;
    struct coat_counters n;

    o.keyspace = "db1";
    t = begin_with(3, o);
    fake_together(&t->f, "db1");
    for (unsigned i = 0; i < 20; i++) {
        char key[16];
        snprintf(key, sizeof key, "key%u", i);
        assert_int_equal(set(t, key, "v").attempts, 1);
        assert_int_equal(t->f.log[t->f.n_log - 1].node, t->f.log[0].node);
    }
    coat_client_counters(t->c, &n);
    assert_int_equal(n.redirects, 0);
    stop(t);
}

/* Broken: a new leader would never be found, or asked for again each time. */
TEST(a_redirect_is_followed_at_once_and_remembered)
{
    struct fixture *t = begin(3);
    struct coat_counters n;
    struct fake_node *other;

    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    other = fake_other(&t->f, "k");
    fake_lead(&t->f, "k", other->id);
    assert_int_equal(set(t, "k", "w").attempts, 2);
    assert_int_equal(set(t, "k", "x").attempts, 1);
    assert_int_equal(t->f.log[2].node, other->id);
    coat_client_counters(t->c, &n);
    assert_int_equal(n.redirects, 1);
    stop(t);
}

/* Broken: during an election without hints requests would fail. */
TEST(without_a_hint_the_map_tells_the_leader)
{
    struct fixture *t = begin(3);
    struct answer a;

    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    fake_leader(&t->f, "k")->hint_none = true;
    fake_lead(&t->f, "k", fake_other(&t->f, "k")->id);
    a = set(t, "k", "w");
    assert_int_equal(a.status, COAT_OK);
    assert_true(a.attempts >= 2);
    stop(t);
}

/* Broken: after a forwarded answer every request would go the long way. */
TEST(an_answer_that_names_the_leader_is_believed)
{
    struct fixture *t = begin(3);
    struct fake_node *old;

    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    old = fake_leader(&t->f, "k");
    old->mode = FAKE_FORWARD;
    fake_lead(&t->f, "k", fake_other(&t->f, "k")->id);
    assert_int_equal(set(t, "k", "w").status, COAT_OK);
    assert_int_equal(t->f.log[1].node, old->id);
    assert_int_equal(set(t, "k", "x").status, COAT_OK);
    assert_int_not_equal(t->f.log[2].node, old->id);
    stop(t);
}

/* Broken: slots that moved would be looked for at their old place for ever. */
TEST(a_newer_map_is_fetched_when_a_slot_has_moved)
{
    struct fixture *t = begin(3);
    struct fake_node *n;
    struct coat_counters before, after;

    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    coat_client_counters(t->c, &before);
    n = fake_leader(&t->f, "k");
    n->mode = FAKE_REFUSE;
    n->refusal = STATUS_MOVED;
    n->refusals = 1;
    t->f.map->epoch++;
    for (unsigned s = 0; s < SLOT_COUNT; s++)
        t->f.map->owner[s] = 1 + t->f.map->owner[s] % 8;
    assert_int_equal(set(t, "k", "w").status, COAT_OK);
    assert_int_equal(t->f.log[1].node, fake_leader(&t->f, "k")->id);
    do { /* the hint may have been quicker than the map */
        uv_run(&t->loop, UV_RUN_ONCE);
        coat_client_counters(t->c, &after);
    } while (after.map_fetches == before.map_fetches);
    stop(t);
}

/* Broken: of a pipeline a get is answered that does not see the set before it,
 * as that was refused and is sent again. */
TEST(a_read_sees_the_write_that_was_submitted_before_it)
{
    struct fixture *t = begin_once(3);
    struct answer write, read = {0};
    struct fake_node *n;

    assert_int_equal(set(t, "k", "old").status, COAT_OK);
    n = fake_leader(&t->f, "k");
    n->mode = FAKE_REFUSE;
    n->refusal = STATUS_BUSY;
    n->refusals = 1;
    set_start(t, "k", "new", &write);
    assert_int_equal(coat_get(t->c, COAT_STR("k"), NULL, answer_take, &read),
                     COAT_OK);
    run_until(&t->loop, &read.done);
    assert_int_equal(read.status, COAT_OK);
    assert_int_equal(read.size, 3);
    assert_memory_equal(read.value, "new", 3);
    assert_int_equal(write.status, COAT_OK);
    stop(t);
}

/* Broken: a set and a get are repeated after silence. The set's first attempt
 * was refused, so the late reply to the get's first attempt lacks its value. */
TEST(a_late_reply_does_not_hide_a_repeated_write_from_a_read)
{
    struct fixture *t = calloc(1, sizeof *t);
    struct coat_options o = COAT_OPTIONS;
    struct fake_node *n = &t->f.nodes[0];
    struct answer write, read = {0};

    o.attempt_timeout = 50;
    start(t, 1, o);
    assert_int_equal(set(t, "k", "old").status, COAT_OK);
    n->mode = FAKE_HOLD;
    set_start(t, "k", "new", &write);
    assert_int_equal(coat_get(t->c, COAT_STR("k"), NULL, answer_take, &read),
                     COAT_OK);
    while (n->n_held < 4 && !read.done)
        uv_run(&t->loop, UV_RUN_ONCE);
    n->held[0].conn = NULL; /* not executed */
    n->mode = FAKE_SERVE;
    fake_release(n, false);
    run_until(&t->loop, &read.done);
    run_until(&t->loop, &write.done);
    assert_int_equal(write.status, COAT_OK);
    assert_int_equal(read.status, COAT_OK);
    assert_memory_equal(read.value, "new", 3);
    stop(t);
}

/* Broken: a moment of overload would become an error of the application. */
TEST(a_busy_answer_is_repeated_until_it_works)
{
    struct fixture *t = begin(1);
    struct answer a;

    t->f.nodes[0].mode = FAKE_REFUSE;
    t->f.nodes[0].refusal = STATUS_BUSY;
    t->f.nodes[0].refusals = 3;
    a = set(t, "k", "v");
    assert_int_equal(a.status, COAT_OK);
    assert_int_equal(a.attempts, 4);
    stop(t);
}

/* Broken: a write that may have been executed would be executed twice. */
TEST(a_write_that_may_have_been_executed_is_not_repeated)
{
    static const enum status unsafe[] = {STATUS_UNKNOWN, STATUS_IO_ERROR,
                                         STATUS_INTERNAL};
    struct fixture *t = begin(1);

    for (unsigned i = 0; i < ARRAY_LEN(unsafe); i++) {
        struct answer a;
        t->f.nodes[0].mode = FAKE_REFUSE;
        t->f.nodes[0].refusal = unsafe[i];
        t->f.nodes[0].refusals = 1;
        a = set(t, "k", "v");
        assert_int_equal((int)a.status, (int)unsafe[i]);
        assert_int_equal(a.attempts, 1);
    }
    assert_int_equal(t->f.n_log, 0);
    stop(t);
}

/* Broken: reads would fail where asking again is free. */
TEST(a_read_is_repeated_whatever_happened)
{
    struct fixture *t = begin(1);
    struct answer a;

    t->f.nodes[0].mode = FAKE_REFUSE;
    t->f.nodes[0].refusal = STATUS_UNKNOWN;
    t->f.nodes[0].refusals = 2;
    a = get(t, "k");
    assert_int_equal(a.status, COAT_NOT_FOUND);
    assert_int_equal(a.attempts, 3);
    stop(t);
}

/* Broken: what asking again cannot change would be asked for seconds. */
TEST(final_answers_are_not_repeated)
{
    static const enum status final[] = {STATUS_NO_KEYSPACE, STATUS_DENIED,
                                        STATUS_DISK_FULL, STATUS_TIMEOUT};
    struct fixture *t = begin(1);

    for (unsigned i = 0; i < ARRAY_LEN(final); i++) {
        struct answer a;
        t->f.nodes[0].mode = FAKE_REFUSE;
        t->f.nodes[0].refusal = final[i];
        t->f.nodes[0].refusals = 1;
        a = set(t, "k", "v");
        assert_int_equal((int)a.status, (int)final[i]);
        assert_int_equal(a.attempts, 1);
    }
    stop(t);
}

/* Broken: the application would believe that its write did not happen. */
TEST(a_connection_that_breaks_leaves_writes_unknown)
{
    struct fixture *t = begin(3);
    struct answer a;

    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    fake_leader(&t->f, "k")->mode = FAKE_DROP;
    a = set(t, "k", "w");
    assert_int_equal(a.status, COAT_UNKNOWN);
    assert_int_equal(a.attempts, 1);
    assert_true(a.detail[0]);
    stop(t);
}

/* Broken: a restarted node would be an error for every reader. */
TEST(a_connection_that_breaks_is_nothing_to_a_read)
{
    struct fixture *t = begin(3);
    struct fake_node *old;
    struct answer a;

    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    old = fake_leader(&t->f, "k");
    old->mode = FAKE_DROP;
    fake_lead(&t->f, "k", fake_other(&t->f, "k")->id);
    a = get(t, "k");
    assert_int_equal(a.status, COAT_OK);
    assert_true(a.attempts >= 2);
    stop(t);
}

/* Broken: losing one machine would be losing its keys. */
TEST(a_dead_leader_is_replaced_by_the_next)
{
    struct fixture *t = begin(3);
    uint32_t next;

    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    next = fake_other(&t->f, "k")->id;
    fake_stop(fake_leader(&t->f, "k"));
    fake_lead(&t->f, "k", next);
    for (;;) { /* the connection's end may come after the first write */
        struct answer a = set(t, "k", "w");
        if (a.status == COAT_OK)
            break;
        assert_int_equal(a.status, COAT_UNKNOWN);
    }
    assert_int_equal(get(t, "k").status, COAT_OK);
    assert_int_equal(t->f.log[t->f.n_log - 1].node, next);
    stop(t);
}

/* Broken: a silent node would hold the application for ever. */
TEST(time_runs_out_as_unknown_for_writes_only)
{
    struct coat_options o = COAT_OPTIONS;
    struct coat_call how = {.timeout = 500}; /* enough to be sent in */
    struct fixture *t;
    struct answer a = {0};

    t = begin_with(1, o);
    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    t->f.nodes[0].mode = FAKE_SILENT;
    assert_int_equal(get_how(t, "k", &how).status, COAT_TIMEOUT);
    assert_int_equal(coat_set(t->c, COAT_STR("k"), COAT_STR("w"), &how,
                              answer_take, &a), COAT_OK);
    run_until(&t->loop, &a.done);
    assert_int_equal(a.status, COAT_UNKNOWN);
    stop(t);
}

/* Broken: one stopped process would fail all reads of its keys. */
TEST(a_silent_node_is_left_for_another_by_reads)
{
    struct coat_options o = COAT_OPTIONS;
    struct fixture *t;
    struct answer a;

    o.attempt_timeout = 300; /* plenty for who answers */
    t = begin_with(3, o);
    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    fake_leader(&t->f, "k")->mode = FAKE_SILENT;
    fake_leader(&t->f, "k")->map_silent = true;
    fake_lead(&t->f, "k", fake_other(&t->f, "k")->id);
    a = get(t, "k");
    assert_int_equal(a.status, COAT_OK);
    stop(t);
}

/* Broken: the application would not learn that nobody is there. */
TEST(nobody_there_is_a_timeout_that_says_where)
{
    struct coat_options o = COAT_OPTIONS;
    struct fixture *t = calloc(1, sizeof *t);
    struct answer a;
    char endpoint[sizeof t->f.endpoints];

    start(t, 1, o);
    snprintf(endpoint, sizeof endpoint, "%s", t->f.endpoints);
    stop(t);
    t = calloc(1, sizeof *t);
    o.endpoints = endpoint; /* free again */
    o.timeout = 1000; /* enough to be refused in */
    start(t, 1, o);
    a = set(t, "k", "v");
    assert_int_equal(a.status, COAT_TIMEOUT);
    assert_int_equal(a.attempts, 0);
    assert_non_null(strstr(a.detail, endpoint));
    stop(t);
}

/* Broken: who named a port of something else, or a stopped process, would be
 * told that time is over and nothing more. */
TEST(a_silent_node_is_named_when_time_runs_out)
{
    struct coat_options o = COAT_OPTIONS;
    struct fixture *t = calloc(1, sizeof *t);
    struct answer a;

    o.timeout = 200;
    start(t, 1, o);
    t->f.nodes[0].map_silent = true;
    a = get(t, "k");
    assert_int_equal(a.status, COAT_TIMEOUT);
    assert_int_equal(a.attempts, 0);
    assert_non_null(strstr(a.detail, t->f.endpoints));
    t->f.nodes[0].map_silent = false;
    t->f.nodes[0].mode = FAKE_SILENT;
    do /* until it is asked for the key itself, knowing the map */
        a = set(t, "k", "v");
    while (a.status == COAT_TIMEOUT);
    assert_int_equal(a.status, COAT_UNKNOWN);
    assert_non_null(strstr(a.detail, t->f.endpoints));
    stop(t);
}

/* Broken: before cluster init every command would hang until its timeout. */
TEST(a_node_without_a_cluster_says_so_at_once)
{
    struct fixture *t = begin(1);
    struct answer a;

    t->f.nodes[0].not_initialised = true;
    a = set(t, "k", "v");
    assert_int_equal(a.status, COAT_NOT_INITIALISED);
    t->f.nodes[0].not_initialised = false;
    for (;;) { /* it may still wait for the answer before */
        a = set(t, "k", "v");
        if (a.status == COAT_OK)
            break;
        assert_int_equal(a.status, COAT_NOT_INITIALISED);
    }
    stop(t);
}

/* Broken: a dead first endpoint would keep everybody out. */
TEST(any_endpoint_will_do)
{
    struct fixture *t = calloc(1, sizeof *t);
    struct coat_options o = COAT_OPTIONS;
    static char endpoints[sizeof t->f.endpoints];

    assert_int_equal(uv_loop_init(&t->loop), 0);
    fake_cluster_init(&t->f, &t->loop, 3, 8);
    snprintf(endpoints, sizeof endpoints, "%s", t->f.endpoints);
    fake_stop(&t->f.nodes[0]);
    for (unsigned g = 0; g < t->f.map->n_groups; g++)
        t->f.leaders[g] = 2;
    o.endpoints = endpoints;
    t->c = coat_client_new(&t->loop, &o, (char[COAT_ERROR_MAX]){0},
                           COAT_ERROR_MAX);
    assert_non_null(t->c);
    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    stop(t);
}

/* Broken: stale reads would all load the leader. */
TEST(stale_reads_are_spread_over_the_replicas)
{
    struct fixture *t = begin(3);
    struct coat_call how = {.consistency = COAT_STALE};
    unsigned seen = 0;

    for (unsigned i = 0; i < 3; i++)
        t->f.nodes[i].mode = FAKE_FORWARD;
    for (unsigned i = 0; i < 60; i++)
        assert_int_equal(get_how(t, "k", &how).status, COAT_NOT_FOUND);
    for (unsigned i = 0; i < 3; i++)
        seen += t->f.nodes[i].requests > 5;
    assert_int_equal(seen, 3);
    stop(t);
}

/* Broken: a node of another kind on the port would be talked to for ever. */
TEST(an_unreadable_reply_breaks_the_connection)
{
    struct fixture *t = begin(1);

    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    t->f.nodes[0].mode = FAKE_GARBAGE;
    assert_int_equal(set(t, "k", "w").status, COAT_UNKNOWN);
    t->f.nodes[0].mode = FAKE_SERVE;
    assert_int_equal(set(t, "k", "w").status, COAT_OK);
    stop(t);
}

/* The answer to a set that was executed is lost; its next try gets `refusal`
 * before any log has seen it. */
static void refused_after_a_loss(enum status refusal, enum coat_status told)
{
    struct fixture *t = begin_once(1);
    struct fake_node *n = &t->f.nodes[0];
    struct answer a;

    n->forgets = 1;
    set_start(t, "k", "v", &a);
    while (n->forgets)
        uv_run(&t->loop, UV_RUN_ONCE);
    n->mode = FAKE_REFUSE;
    n->refusal = refusal;
    n->refusals = 1;
    run_until(&t->loop, &a.done);
    assert_string_equal(fake_value(&t->f, "k"), "v");
    assert_int_equal(a.status, told);
    /* What is unknown is settled before the next write. */
    assert_int_equal(set(t, "k", "w").status, COAT_OK);
    assert_int_equal(t->f.repeated, told == COAT_UNKNOWN);
    stop(t);
}

/* Broken: a script that was executed would be reported as refused, because a
 * slot of its keys has moved before it was sent again. */
TEST(only_its_group_says_what_became_of_a_lost_write)
{
    static const enum status refusals[] = {
        STATUS_CROSS_GROUP, STATUS_WRONG_VERSION, STATUS_TOO_LARGE,
        STATUS_NOT_MET,     STATUS_BAD_MESSAGE,   STATUS_DENIED,
        STATUS_QUOTA,       STATUS_DISK_FULL};

    for (unsigned i = 0; i < ARRAY_LEN(refusals); i++)
        refused_after_a_loss(refusals[i], COAT_UNKNOWN);
    refused_after_a_loss(STATUS_NO_KEYSPACE, COAT_NO_KEYSPACE);
    refused_after_a_loss(STATUS_OK, COAT_OK);
}
