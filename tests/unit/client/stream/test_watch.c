/* test_watch.c - watches over fake nodes: strands, repetitions, positions. */
#include "client/stream/watch.h"
#include "proto/levels.h"
#include "tests/unit/client/fixture.h"

#include <stdio.h>
#include <string.h>

struct seen {
    struct coat_watch *watch;
    unsigned n, n_progress;
    char keys[200][16];
    bool ready, done;
    enum coat_status status;
    unsigned stop_at; /* 0: never */
    unsigned want;    /* events, then enough */
    bool enough;
    char *cursor;     /* taken at the last one */
};

static void on_event(const struct coat_event *e, void *user)
{
    struct seen *s = user;

    assert_false(s->done);
    if (e->kind == COAT_EVENT_READY) {
        s->ready = true;
        return;
    }
    if (e->kind == COAT_EVENT_PROGRESS) {
        s->n_progress++;
        return;
    }
    assert_true(s->n < 200 && e->key.size < 16);
    memcpy(s->keys[s->n], e->key.data, e->key.size);
    s->n++;
    if (s->n == s->want) {
        s->enough = true;
        s->cursor = coat_watch_cursor(s->watch);
    }
    if (s->n == s->stop_at) {
        coat_watch_stop(s->watch);
        s->done = true;
    }
}

static void on_end(enum coat_status status, const char *detail, void *user)
{
    struct seen *s = user;

    assert_non_null(detail);
    assert_false(s->done);
    s->done = true;
    s->status = status;
}

static void start_watch(struct fixture *t, const struct coat_watch_options *o,
                        struct seen *s)
{
    assert_int_equal(coat_watch_start(t->c, o, on_event, on_end, s,
                                      &s->watch),
                     COAT_OK);
    run_until(&t->loop, &s->ready);
}

/* `n` changes of keys that all belong to different groups or not. */
static void put(struct fixture *t, unsigned from, unsigned to)
{
    for (unsigned i = from; i < to; i++) {
        char key[16];
        snprintf(key, sizeof key, "k%03u", i);
        fake_change(&t->f, key, "v");
    }
}

/* Each key was told once, and keys of one group in their order. */
static void check(const struct fixture *t, const struct seen *s,
                  unsigned from, unsigned to)
{
    assert_int_equal(s->n, to - from);
    for (unsigned i = from; i < to; i++) {
        char key[16];
        unsigned times = 0;
        snprintf(key, sizeof key, "k%03u", i);
        for (unsigned k = 0; k < s->n; k++) {
            times += !strcmp(s->keys[k], key);
            for (unsigned m = 0; m < k; m++)
                if (fake_group(&t->f, s->keys[k]) ==
                    fake_group(&t->f, s->keys[m]))
                    assert_true(strcmp(s->keys[m], s->keys[k]) < 0);
        }
        assert_int_equal(times, 1);
    }
}

TEST(changes_of_all_groups_are_told)
{
    struct fixture *t = begin(3);
    struct seen *s = calloc(1, sizeof *s);

    s->want = 50;
    start_watch(t, NULL, s);
    put(t, 0, 50);
    run_until(&t->loop, &s->enough);
    check(t, s, 0, 50);
    coat_watch_stop(s->watch);
    free(s->cursor);
    free(s);
    stop(t);
}

/* Broken: a watch of transactions that began before the upgrade delivers parts
 * without steps, or asks for none while its map is old. */
TEST(a_watch_asks_again_when_it_is_offered_steps)
{
    struct fixture *t = begin(3);
    struct seen *s = calloc(1, sizeof *s);
    struct coat_watch_options o = COAT_WATCH_OPTIONS;
    struct buf part = {0};
    struct strand *x;

    t->f.map->level = LEVEL_OF_WHOLE_TRANSACTIONS - 1;
    o.flags = COAT_WATCH_TRANSACTIONS;
    start_watch(t, &o, s);
    x = s->watch->strands[0];
    assert_int_equal(watch_whole_flags(x), 0);
    watch_part_begin(&part);
    watch_event_encode(&(struct watch_event){.kind = CHANGE_PUT,
                                             .key = slice_str("half"),
                                             .version = x->place.version + 1},
                       &part);
    watch_part_end(&part, 0, x->place.version + 1, 0, 1);
    watch_part_owned(&part, 0, WATCH_OFFERS_STEPS);
    watch_on_part(x, buf_slice(&part));
    assert_int_equal(s->n, 0);
    assert_int_equal(x->asked, 0);
    assert_int_equal(watch_whole_flags(x), WATCH_STEPS);
    coat_watch_stop(s->watch);
    buf_release(&part);
    free(s);
    stop(t);
}

/* Returns true if the strand has not been asked again after `ms`. */
static bool keeps_request(struct fixture *t, struct strand *x, unsigned ms)
{
    for (unsigned i = 0; i < ms; i += 10, t->loop.time += 10)
        watch_whole_tick(x->watch);
    return x->asked;
}

/* Broken: a group with a backlog gets new requests for each transaction. Or a
 * watch that began after a group's part waits for it forever. */
TEST(a_group_is_not_asked_again_while_its_part_waits)
{
    struct fixture *t = begin(3);
    struct seen *s = calloc(1, sizeof *s);
    struct coat_watch_options o = COAT_WATCH_OPTIONS;
    struct strand *x;
    uint64_t began;

    t->f.map->level = LEVEL_OF_WHOLE_TRANSACTIONS - 1; /* need not settle */
    o.flags = COAT_WATCH_TRANSACTIONS;
    start_watch(t, &o, s);
    x = s->watch->strands[0];
    began = t->loop.time;
    s->watch->doubt_at.ms = 0;
    txn_merge_source(&s->watch->merge, x->place.group)->named[0].round = 1;
    assert_true(keeps_request(t, x, WATCH_PROGRESS_DEFAULT_MS));
    x->anchor.latest.version = x->place.version + 1; /* it says that it lags */
    assert_true(keeps_request(t, x, 60000));
    x->place.version++;
    x->anchor.latest.version++; /* later writes do not prolong the wait */
    assert_false(keeps_request(t, x, 2000));
    t->loop.time = began;
    coat_watch_stop(s->watch);
    free(s);
    stop(t);
}

/* Leaders change and connections break between any two parts; a transaction
 * may have been told in half. Broken: an event comes twice, or never. */
TEST(nothing_is_lost_or_told_twice_when_leaders_change)
{
    struct fixture *t = begin(3);
    struct seen *s = calloc(1, sizeof *s);

    for (unsigned i = 0; i < 3; i++)
        t->f.nodes[i].part_events = 2;
    t->f.changes_per_version = 3;
    s->want = 100;
    start_watch(t, NULL, s);
    for (unsigned i = 0; !s->enough; i++) {
        if (i < 100)
            put(t, i, i + 1);
        if (i % 7 == 3)
            fake_break(&t->f.nodes[i % 3]);
        if (i % 11 == 5)
            for (unsigned g = 0; g < t->f.map->n_groups; g++) {
                t->f.leaders[g] = 1 + (t->f.leaders[g] + i) % 3;
                fake_end_watches(&t->f, g, STATUS_NOT_LEADER);
            }
        uv_run(&t->loop, UV_RUN_ONCE);
    }
    check(t, s, 0, 100);
    coat_watch_stop(s->watch);
    free(s->cursor);
    free(s);
    stop(t);
}

/* Broken: a watch that is asked anew while it still passes over what it has
 * told before would forget how much that was, and tell some of it again. */
TEST(what_was_told_is_known_however_often_it_is_asked_anew)
{
    struct strand x = {.place.version = 5, .skip_version = 6, .skip = 3};
    uint32_t count;

    assert_int_equal(strand_rest(&x, &count), 6);
    assert_int_equal(count, 3);
    x.in_progress = 6;
    for (x.count = 1; x.count <= 3; x.count++) { /* passed over */
        assert_int_equal(strand_rest(&x, &count), 6);
        assert_int_equal(count, 3);
    }
    assert_int_equal(x.count, 4);
    assert_int_equal(strand_rest(&x, &count), 6);
    assert_int_equal(count, 4);
    x.in_progress = 7; /* a later one */
    x.count = 1;
    assert_int_equal(strand_rest(&x, &count), 7);
    assert_int_equal(count, 1);
    x = (struct strand){.place.version = 7, .skip_version = 6, .skip = 3};
    assert_int_equal(strand_rest(&x, &count), 0); /* it is complete */
}

TEST(a_cursor_goes_on_behind_the_last_event)
{
    struct fixture *t = begin(3);
    struct coat_watch_options o = COAT_WATCH_OPTIONS;
    struct seen *s = calloc(1, sizeof *s);
    char *cursor;

    t->f.changes_per_version = 4;
    for (unsigned i = 0; i < 3; i++)
        t->f.nodes[i].part_events = 3;
    s->stop_at = s->want = 23;
    start_watch(t, &o, s);
    put(t, 0, 60);
    run_until(&t->loop, &s->done);
    cursor = s->cursor;
    s->done = s->enough = s->ready = false;
    s->stop_at = 0;
    s->want = 60; /* on top of those before */
    s->cursor = NULL;
    o.cursor = cursor;
    start_watch(t, &o, s);
    run_until(&t->loop, &s->enough);
    check(t, s, 0, 60);
    coat_watch_stop(s->watch);
    free(cursor);
    free(s->cursor);
    free(s);
    stop(t);
}

TEST(foreign_cursors_and_wrong_options_are_refused)
{
    struct fixture *t = begin(1);
    struct coat_watch_options o = COAT_WATCH_OPTIONS;
    struct seen *s = calloc(1, sizeof *s);
    struct coat_watch *w;
    char *cursor;

    start_watch(t, &o, s);
    cursor = coat_watch_cursor(s->watch);
    o.cursor = cursor;
    o.prefix = COAT_STR("x");
    assert_int_equal(coat_watch_start(t->c, &o, on_event, on_end, s, &w),
                     COAT_BAD_CURSOR);
    o.cursor = "nonsense";
    assert_int_equal(coat_watch_start(t->c, &o, on_event, on_end, s, &w),
                     COAT_BAD_CURSOR);
    o.cursor = NULL;
    o.key = COAT_STR("k");
    assert_int_equal(coat_watch_start(t->c, &o, on_event, on_end, s, &w),
                     COAT_INVALID);
    o.prefix.size = 0;
    o.key.size = 0;
    o.after = 7; /* of which group? */
    assert_int_equal(coat_watch_start(t->c, &o, on_event, on_end, s, &w),
                     COAT_INVALID);
    o.after = 0;
    o.progress = 5;
    assert_int_equal(coat_watch_start(t->c, &o, on_event, on_end, s, &w),
                     COAT_INVALID);
    assert_non_null(strstr(coat_client_refusal(t->c), "progress"));
    coat_watch_stop(s->watch);
    free(cursor);
    free(s);
    stop(t);
}

TEST(compacted_ends_it)
{
    struct fixture *t = begin(3);
    struct seen *s = calloc(1, sizeof *s);

    start_watch(t, NULL, s);
    fake_end_watches(&t->f, 1, STATUS_COMPACTED);
    run_until(&t->loop, &s->done);
    assert_int_equal(s->status, COAT_COMPACTED);
    free(s);
    stop(t);
}

/* Broken: who watches more than one node serves would wait for ever, and not
 * know why. */
TEST(a_node_that_serves_no_more_watches_is_told)
{
    struct coat_options o = COAT_OPTIONS;
    struct seen *s = calloc(1, sizeof *s);
    struct fixture *t;

    o.timeout = 1000; /* enough to be told in */
    t = begin_with(1, o);
    t->f.nodes[0].no_more_watches = true;
    assert_int_equal(coat_watch_start(t->c, NULL, on_event, on_end, s,
                                      &s->watch),
                     COAT_OK);
    run_until(&t->loop, &s->done);
    assert_int_equal(s->status, COAT_TOO_MANY);
    assert_false(s->ready);
    free(s);
    stop(t);
}

/* A node that says nothing any more, not even that it is idle, is left. */
TEST(a_silent_node_is_asked_anew)
{
    struct fixture *t = begin(1);
    struct coat_watch_options o = COAT_WATCH_OPTIONS;
    struct seen *s = calloc(1, sizeof *s);
    unsigned asked;

    o.progress = 100;
    start_watch(t, &o, s);
    asked = t->f.nodes[0].watches;
    while (t->f.nodes[0].watches < 2 * asked)
        uv_run(&t->loop, UV_RUN_ONCE);
    assert_true(t->f.nodes[0].cancels > 0);
    assert_false(s->done);
    coat_watch_stop(s->watch);
    free(s);
    stop(t);
}

/* Broken: after an outage, a node whose map lacks a group would end the watch
 * as INVALID, before the client has fetched a new map. */
TEST(an_outage_does_not_use_up_the_patience_with_a_missing_group)
{
    struct fixture *t = begin(1);
    struct seen *s = calloc(1, sizeof *s);
    struct request *r;
    struct strand *x;

    start_watch(t, NULL, s);
    x = s->watch->strands[0];
    x->failures = 20;
    r = calls_find(&t->c->calls, x->asked);
    engine_finish(t->c, r, &(struct outcome){.status = STATUS_INVALID});
    assert_false(s->done);
    s->want = 20;
    put(t, 0, 20);
    run_until(&t->loop, &s->enough);
    check(t, s, 0, 20);
    coat_watch_stop(s->watch);
    free(s->cursor);
    free(s);
    stop(t);
}

/* A leader that is stopped keeps its connections and is deposed without knowing
 * it. Broken: it would be asked again and again until it wakes. */
TEST(a_frozen_leader_is_left_for_its_successor)
{
    struct fixture *t = begin(3);
    struct coat_watch_options o = COAT_WATCH_OPTIONS;
    struct seen *s = calloc(1, sizeof *s);

    o.progress = 100;
    s->want = 20;
    start_watch(t, &o, s);
    t->f.nodes[0].frozen = true;
    for (unsigned g = 0; g < t->f.map->n_groups; g++)
        if (t->f.leaders[g] == 1)
            t->f.leaders[g] = 2;
    put(t, 0, 20);
    run_until(&t->loop, &s->enough);
    check(t, s, 0, 20);
    coat_watch_stop(s->watch);
    free(s->cursor);
    free(s);
    stop(t);
}

TEST(closing_the_client_ends_it)
{
    struct fixture *t = begin(2);
    struct seen *s = calloc(1, sizeof *s);

    start_watch(t, NULL, s);
    stop(t);
    assert_true(s->done);
    assert_int_equal(s->status, COAT_CANCELLED);
    free(s);
}

/* Broken: a watch of one key would be told nothing for ever, by the group that
 * has its own slot; the keyspace is younger than the client's map. */
TEST(a_key_that_lives_with_others_is_watched_where_it_is)
{
    struct fixture *t = begin(3);
    struct coat_watch_options o = COAT_WATCH_OPTIONS;
    struct seen *s = calloc(1, sizeof *s);

    assert_int_equal(set(t, "k", "v").status, COAT_OK); /* it has a map */
    fake_together(&t->f, "db1");
    o.keyspace = "db1";
    o.key = COAT_STR("k007");
    s->want = 1;
    start_watch(t, &o, s);
    put(t, 0, 20);
    run_until(&t->loop, &s->enough);
    assert_string_equal(s->keys[0], "k007");
    coat_watch_stop(s->watch);
    free(s->cursor);
    free(s);
    stop(t);
}

/* Broken: whoever has the map of before would wait for changes in a group that
 * the keyspace has left, and be told nothing for ever. */
TEST(a_keyspace_that_was_made_anew_is_watched)
{
    struct coat_options its = COAT_OPTIONS;
    struct fixture *t;
    struct seen *s = calloc(1, sizeof *s);

    its.keyspace = "db1";
    t = begin_with(3, its);
    fake_together(&t->f, "db1");
    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    fake_anew(&t->f, "db1");
    s->want = 20;
    start_watch(t, NULL, s);
    put(t, 0, 20);
    run_until(&t->loop, &s->enough);
    check(t, s, 0, 20);
    coat_watch_stop(s->watch);
    free(s->cursor);
    free(s);
    stop(t);
}

/* Broken: who started before `cluster init` could never watch a key of a
 * keyspace that is younger than his map. */
TEST(a_map_that_was_denied_before_does_not_end_it)
{
    struct fixture *t = begin(1);
    struct coat_watch_options o = COAT_WATCH_OPTIONS;
    struct seen *s = calloc(1, sizeof *s);

    t->f.nodes[0].not_initialised = true;
    assert_int_equal(set(t, "k", "v").status, COAT_NOT_INITIALISED);
    t->f.nodes[0].not_initialised = false;
    while (!t->c->routes.map)
        uv_run(&t->loop, UV_RUN_ONCE);
    fake_together(&t->f, "db1");
    o.keyspace = "db1";
    o.key = COAT_STR("k007");
    assert_int_equal(coat_watch_start(t->c, &o, on_event, on_end, s, &s->watch),
                     COAT_OK);
    while (!s->ready && !s->done)
        uv_run(&t->loop, UV_RUN_ONCE);
    assert_false(s->done);
    coat_watch_stop(s->watch);
    free(s);
    stop(t);
}

/* Broken: a program would wait for `cluster init`, not ask for a password. */
TEST(a_missing_login_is_called_so)
{
    struct fixture *t = begin(1);
    struct seen *s = calloc(1, sizeof *s);

    t->f.nodes[0].wants_login = true;
    assert_int_equal(coat_watch_start(t->c, NULL, on_event, on_end, s, NULL),
                     COAT_OK);
    run_until(&t->loop, &s->done);
    assert_int_equal(s->status, COAT_UNAUTHENTICATED);
    free(s);
    stop(t);
}

/* Broken: one whose token is revoked would be silent, and go on guessing; or a
 * node that lags would end it. */
TEST(a_login_that_is_refused_ends_it_after_a_few_tries)
{
    struct fixture *t = begin(1);
    struct fake_node *n = &t->f.nodes[0];
    struct coat_watch_options o = COAT_WATCH_OPTIONS;
    struct seen *s = calloc(1, sizeof *s);

    o.key = COAT_STR("k");
    n->strangers = 1;
    start_watch(t, &o, s);
    n->strangers = 4;
    fake_break(n);
    while (!s->done && n->strangers)
        uv_run(&t->loop, UV_RUN_ONCE);
    assert_int_equal(n->strangers, 1);
    assert_int_equal(s->status, COAT_UNAUTHENTICATED);
    free(s);
    stop(t);
}

/* A watch of "k" whose pauses are cut short, until it is ready or over. */
static void watch_in_haste(struct fixture *t, struct seen *s)
{
    struct coat_watch_options o = COAT_WATCH_OPTIONS;

    o.key = COAT_STR("k");
    assert_int_equal(coat_watch_start(t->c, &o, on_event, on_end, s, &s->watch),
                     COAT_OK);
    while (!s->ready && !s->done) {
        if (s->watch->strands)
            s->watch->strands[0]->ask_at.ms = 0;
        uv_run(&t->loop, UV_RUN_ONCE);
    }
}

/* Broken: a node that was made blank, or lags with its users, would end it. */
TEST(one_node_that_refuses_the_login_does_not_end_it)
{
    for (unsigned leads = 0; leads < 2; leads++) {
        struct fixture *t = begin(3);
        struct seen *s = calloc(1, sizeof *s);
        assert_int_equal(get(t, "k").status, COAT_NOT_FOUND);
        fake_leader(&t->f, "k")->strangers = leads ? 4 : 1000;
        if (!leads)
            fake_lead(&t->f, "k", fake_other(&t->f, "k")->id);
        watch_in_haste(t, s);
        assert_true(s->ready);
        coat_watch_stop(s->watch);
        free(s);
        stop(t);
    }
}

/* Broken: it would go on guessing, at all nodes or at the one that is left. */
TEST(a_login_that_nobody_takes_ends_it)
{
    for (unsigned up = 1; up <= 3; up += 2) {
        struct fixture *t = begin(3);
        struct seen *s = calloc(1, sizeof *s);
        unsigned asked = 0;
        assert_int_equal(get(t, "k").status, COAT_NOT_FOUND);
        for (unsigned i = 0; i < 3; i++) {
            t->f.nodes[i].strangers = 1000;
            t->f.nodes[i].wants_login = true;
            if (i >= up)
                fake_stop(&t->f.nodes[i]);
        }
        watch_in_haste(t, s);
        assert_int_equal(s->status, COAT_UNAUTHENTICATED);
        for (unsigned i = 0; i < 3; i++)
            asked += t->f.nodes[i].watches;
        assert_in_range(asked, 3, 12);
        free(s);
        stop(t);
    }
}

/* Broken: a copy would go on with the changes of a restored cluster. */
TEST(it_ends_when_the_client_goes_to_another_cluster)
{
    struct fixture *t = begin(1);
    struct seen *s = calloc(1, sizeof *s);

    start_watch(t, NULL, s);
    t->f.map->cluster[0]++;
    for (unsigned i = 0; i < t->f.n_nodes; i++)
        fake_break(&t->f.nodes[i]);
    while (t->c->routes.map->cluster[0] != t->f.map->cluster[0]) {
        map_fetch_want(t->c);
        uv_run(&t->loop, UV_RUN_ONCE);
    }
    put(t, 0, 1);
    while (!s->done && !s->n)
        uv_run(&t->loop, UV_RUN_ONCE);
    assert_int_equal(s->status, COAT_COMPACTED);
    free(s);
    stop(t);
}
