/* test_failover.c - requests follow a new leader, and only a new one.
 *
 * attempt_timeout is longer than any test, so it never causes a retry. */
#include "tests/unit/client/fixture.h"

#include <stdio.h>

#include "client/stream/watch.h"

static struct fixture *t;
static struct fake_node *old, *heir;

#define UNTIL(condition)                                                       \
    while (!(condition))                                                       \
    uv_run(&t->loop, UV_RUN_ONCE)

static int create(void **state UNUSED)
{
    struct coat_options o = COAT_OPTIONS;

    o.timeout = 30000;
    o.attempt_timeout = o.connect_timeout = 600000;
    t = calloc(1, sizeof *t);
    start(t, 3, o);
    old = &t->f.nodes[0];
    heir = &t->f.nodes[1];
    fake_lead(&t->f, "k", old->id);
    return 0;
}

static int connect_to_leader(void **state)
{
    create(state);
    assert_int_equal(set(t, "k", "0").status, COAT_OK);
    return 0;
}

static int destroy(void **state UNUSED)
{
    stop(t);
    return 0;
}

static void pass_ticks(unsigned n)
{
    uint64_t end = t->c->ticks + n;

    UNTIL(t->c->ticks >= end);
}

static unsigned map_requests(void)
{
    return old->map_requests + heir->map_requests + t->f.nodes[2].map_requests;
}

#define FIXTURE_TEST(f) TEST_WITH(f, connect_to_leader, destroy)

FIXTURE_TEST(a_pipeline_leaves_a_silent_leader_in_order)
{
    struct answer a, b, read;

    old->stopped = true;
    set_start(t, "k", "1", &a);
    set_start(t, "k", "2", &b);
    UNTIL(t->c->failover.stalled);
    pass_ticks(10);
    assert_int_equal(t->c->counters.retries, 0);
    fake_lead(&t->f, "k", heir->id);
    read = get(t, "k");
    assert_string_equal(read.value, "2");
    assert_true(a.done && !a.status && b.done && !b.status);
    assert_int_equal(t->f.n_log, 3);
}

FIXTURE_TEST(a_write_at_a_deposed_leader_runs_once)
{
    struct answer a;

    old->mute = true;
    set_start(t, "k", "1", &a);
    UNTIL(t->f.n_log == 2);
    fake_lead(&t->f, "k", heir->id);
    UNTIL(a.done);
    assert_int_equal(a.status, COAT_OK);
    assert_int_equal(t->f.n_log, 2);
    assert_int_equal(t->f.repeated, 1);
}

/* That reply may be unlogged, and the second attempt may still execute. */
FIXTURE_TEST(a_resent_write_ignores_the_reply_to_its_first_attempt)
{
    static struct answer a;
    struct request *r = NULL;
    uint64_t id;

    old->mute = true;
    set_start(t, "k", "1", &a);
    UNTIL(t->f.n_log == 2);
    for (struct peer *p = t->c->peers; p; p = p->next)
        for (unsigned i = 0; i < p->n_links; i++)
            if (p->links[i] && p->links[i]->sent.count &&
                request_is_write(p->links[i]->sent.first))
                r = p->links[i]->sent.first;
    assert_non_null(r);
    id = r->id;
    engine_resend(t->c, r);
    UNTIL(r->place == REQUEST_SENT);
    engine_reply(t->c, r->link, id, &(struct outcome){.clock = 1});
    assert_false(a.done);
}

FIXTURE_TEST(a_write_without_an_id_stays)
{
    static struct answer a;

    t->c->settings.at_most_once = true;
    old->stopped = true;
    set_start(t, "k", "1", &a);
    fake_lead(&t->f, "k", heir->id);
    UNTIL(t->c->failover.stalled &&
          t->c->routes.leader[fake_group(&t->f, "k")] == heir->id);
    pass_ticks(10);
    assert_int_equal(t->c->counters.retries, 0);
}

FIXTURE_TEST(a_slow_leader_gets_no_copies_and_few_probes)
{
    unsigned maps = map_requests(), probes = old->probes;
    struct answer a;

    old->mode = FAKE_HOLD;
    set_start(t, "k", "1", &a);
    pass_ticks(80);
    fake_release(old, false);
    UNTIL(a.done);
    assert_int_equal(a.attempts, 1);
    assert_in_range(map_requests() - maps, 1, 4);
    assert_in_range(old->probes - probes, 1, 6);
}

FIXTURE_TEST(a_new_leader_ends_a_pause)
{
    struct answer a;

    fake_stop(old);
    set_start(t, "k", "1", &a);
    UNTIL(t->c->delayed.first && t->c->delayed.first->pauses >= 3);
    t->c->delayed.first->wake_at = INSTANT_NEVER;
    UNTIL(!t->c->map_fetch.wanted && !t->c->map_fetch.pending);
    fake_lead(&t->f, "k", heir->id);
    UNTIL(a.done);
    assert_int_equal(a.status, COAT_OK);
}

static void on_event(const struct coat_event *e, void *puts)
{
    *(unsigned *)puts += e->kind == COAT_EVENT_PUT;
}

static void on_end(enum coat_status status UNUSED, const char *detail,
                   void *user UNUSED)
{
    fail_msg("the watch ended: %s", detail);
}

FIXTURE_TEST(an_idle_watch_leaves_a_silent_leader)
{
    struct coat_watch_options o = {.size = sizeof o, .key = COAT_STR("k")};
    struct coat_watch *w;
    unsigned puts = 0;
    uint64_t began;

    assert_int_equal(coat_watch_start(t->c, &o, on_event, on_end, &puts, &w),
                     COAT_OK);
    UNTIL(w->told_ready);
    began = t->c->ticks;
    old->stopped = old->frozen = true;
    fake_lead(&t->f, "k", heir->id);
    fake_change(&t->f, "k", "1");
    UNTIL(puts);
    /* The watch must switch leaders well before its own timeout of 400
     * ticks. */
    assert_in_range(t->c->ticks - began, 1, 200);
    coat_watch_stop(w);
}

TEST_WITH(a_silent_first_endpoint_is_passed_over, create, destroy)
{
    old->stopped = true;
    fake_lead(&t->f, "k", heir->id);
    assert_int_equal(set(t, "k", "1").status, COAT_OK);
    assert_int_equal(old->connections, 1);
    /* The client must move on before its map request expires, at 100 ticks. */
    assert_in_range(t->c->ticks, 1, 50);
}

/* Breaks if requests keep trying the unreachable leader, each losing one
 * attempt_timeout. */
FIXTURE_TEST(an_unreachable_leader_is_bypassed)
{
    struct peer *p = t->c->node_peers[0];

    heir->mode = t->f.nodes[2].mode = FAKE_FORWARD;
    old->stopped = true;
    t->c->settings.attempt_timeout = MS(300);
    while (!p->liveness.silent)
        assert_int_equal(set(t, "k", "1").status, COAT_OK);
    t->c->settings.attempt_timeout = MS(600000);
    p->suspect_until.ms = 1; /* long ago */
    assert_int_equal(set(t, "k", "2").status, COAT_OK);
    old->stopped = false;
    fake_break(old);
    UNTIL(old->connections == 2 && peer_up_link(p));
    assert_int_equal(set(t, "k", "3").status, COAT_OK);
    assert_int_equal(fake_present(&t->f, "k")->node, old->id);
}
