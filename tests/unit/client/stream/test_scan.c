/* test_scan.c - scans over fake nodes: order, pauses, cursors, faults. */
#include "client/stream/scan.h"
#include "tests/unit/client/fixture.h"

#include <stdio.h>
#include <string.h>

enum { KEYS = 100 };

struct seen {
    bool is_snapshot;
    struct coat_scan *scan;
    unsigned n;
    char keys[3 * KEYS][16];
    char values[3 * KEYS][16];
    bool done;
    enum coat_status status;
    unsigned pause_each, cancel_at; /* 0: never */
    char *cursor;                   /* taken at the end, if wanted */
    bool want_cursor;
};

static void on_entry(const struct coat_entry *e, void *user)
{
    struct seen *s = user;

    assert_false(s->done);
    assert_true(s->n < 3 * KEYS && e->key.size < 16);
    memcpy(s->keys[s->n], e->key.data, e->key.size);
    if (e->value.size)
        memcpy(s->values[s->n], e->value.data, e->value.size);
    s->n++;
    if (s->pause_each && s->n % s->pause_each == 0)
        coat_scan_pause(s->scan);
    if (s->n == s->cancel_at) {
        coat_scan_cancel(s->scan);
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
    s->is_snapshot = coat_scan_is_snapshot(s->scan);
    if (s->want_cursor)
        s->cursor = coat_scan_cursor(s->scan);
}

static struct fixture *begin_filled(void)
{
    struct coat_options o = {sizeof o, .consistency = COAT_PER_KEY};
    struct fixture *t = begin_with(3, o);

    for (unsigned i = 0; i < KEYS; i++) {
        char key[16], value[16];
        snprintf(key, sizeof key, "k%03u", i * 37 % KEYS);
        snprintf(value, sizeof value, "v%u", i * 37 % KEYS);
        fake_put(&t->f, key, value);
    }
    return t;
}

static void start_scan(struct fixture *t, const struct coat_scan_options *o,
                       struct seen *s)
{
    assert_int_equal(coat_scan_start(t->c, o, on_entry, on_end, s, &s->scan),
                     COAT_OK);
    assert_int_equal(s->n, 0);
}

static struct seen *run(struct fixture *t, const struct coat_scan_options *o)
{
    struct seen *s = calloc(1, sizeof *s);

    start_scan(t, o, s);
    run_until(&t->loop, &s->done);
    return s;
}

/* Keys from..to-1 in this direction, as they were put. */
static void check(const struct seen *s, unsigned from, unsigned to,
                  bool reverse)
{
    assert_int_equal(s->status, COAT_OK);
    assert_int_equal(s->n, to - from);
    for (unsigned i = 0; i < s->n; i++) {
        unsigned want = reverse ? to - 1 - i : from + i;
        char key[16];
        snprintf(key, sizeof key, "k%03u", want);
        assert_string_equal(s->keys[i], key);
    }
}

/* Breaks if a default scan fails where no snapshot can be taken, or hides that.
 * The fake nodes refuse snapshots. */
TEST(only_a_default_scan_goes_on_without_a_snapshot)
{
    struct fixture *t = begin_filled();
    struct coat_scan_options o = COAT_SCAN_OPTIONS;
    struct seen *s;

    o.consistency = COAT_LINEARIZABLE;
    s = run(t, &o);
    check(s, 0, KEYS, false);
    assert_false(s->is_snapshot);
    free(s);
    o.flags = COAT_SNAPSHOT;
    s = run(t, &o);
    assert_int_equal(s->status, COAT_READONLY);
    free(s);
    o.consistency = COAT_PER_KEY;
    assert_int_equal(coat_scan_start(t->c, &o, NULL, NULL, NULL, NULL),
                     COAT_INVALID);
    stop(t);
}

TEST(groups_are_merged_in_key_order_whatever_the_page)
{
    static const unsigned pages[] = {0, 1, 3, 7};

    for (unsigned i = 0; i < 8; i++) {
        struct fixture *t = begin_filled();
        struct coat_scan_options o = COAT_SCAN_OPTIONS;
        struct seen *s;
        o.flags = i % 2 ? COAT_REVERSE : 0;
        o.page_keys = pages[i / 2];
        s = run(t, &o);
        check(s, 0, KEYS, i % 2);
        assert_string_equal(s->values[0], i % 2 ? "v99" : "v0");
        free(s);
        stop(t);
    }
}

TEST(ranges_prefixes_and_limits_cut_it)
{
    struct fixture *t = begin_filled();
    struct coat_scan_options o = COAT_SCAN_OPTIONS;
    struct seen *s;

    o.begin = COAT_STR("k020");
    o.end = COAT_STR("k040");
    s = run(t, &o);
    check(s, 20, 40, false);
    free(s);
    o.prefix = COAT_STR("k03");
    s = run(t, &o);
    check(s, 30, 40, false);
    free(s);
    o.limit = 3;
    s = run(t, &o);
    check(s, 30, 33, false);
    free(s);
    o.flags = COAT_REVERSE | COAT_KEYS_ONLY;
    s = run(t, &o);
    check(s, 37, 40, true);
    assert_string_equal(s->values[0], "");
    free(s);
    stop(t);
}

/* Would break: every group reads as many entries as the whole scan returns. */
TEST(groups_share_the_limit)
{
    struct fixture *t = begin_filled();
    struct coat_scan_options o = COAT_SCAN_OPTIONS;
    unsigned entries = 0;
    struct seen *s;

    o.limit = 20;
    s = run(t, &o);
    check(s, 0, 20, false);
    for (unsigned i = 0; i < 3; i++)
        entries += t->f.nodes[i].scanned;
    assert_in_range(entries, 20, 75); /* 20 from each would be all KEYS */
    free(s);
    stop(t);
}

TEST(a_group_with_all_keys_needs_one_more_page)
{
    struct fixture *t = begin(3);
    struct coat_scan_options o = COAT_SCAN_OPTIONS;
    unsigned pages = 0;
    struct seen *s;

    for (unsigned i = 0; i < KEYS; i++) {
        char key[16];
        snprintf(key, sizeof key, "{a}%03u", i);
        fake_put(&t->f, key, "v");
    }
    o.limit = 90;
    s = run(t, &o);
    assert_int_equal(s->n, 90);
    assert_string_equal(s->keys[89], "{a}089");
    for (unsigned i = 0; i < 3; i++)
        pages += t->f.nodes[i].scans;
    assert_int_equal(pages, t->f.map->n_groups); /* counts the meta group */
    free(s);
    stop(t);
}

/* While it is paused nothing comes; behind a pause nothing is missing. */
TEST(a_paused_scan_waits)
{
    struct fixture *t = begin_filled();
    struct seen *s = calloc(1, sizeof *s);
    struct coat_scan_options o = COAT_SCAN_OPTIONS;
    unsigned rounds = 0;

    o.page_keys = 2;
    s->pause_each = 10;
    start_scan(t, &o, s);
    while (!s->done) {
        uv_run(&t->loop, UV_RUN_ONCE);
        assert_true(s->n <= 10 * (rounds + 1));
        if (s->n == 10 * (rounds + 1)) {
            rounds++;
            coat_scan_resume(s->scan);
        }
    }
    check(s, 0, KEYS, false);
    free(s);
    stop(t);
}

TEST(a_cancelled_scan_says_nothing_more)
{
    struct fixture *t = begin_filled();
    struct seen *s = calloc(1, sizeof *s);
    struct answer a;

    s->cancel_at = 5;
    start_scan(t, NULL, s);
    run_until(&t->loop, &s->done);
    a = get(t, "k001");
    assert_int_equal(a.status, COAT_OK);
    assert_int_equal(s->n, 5);
    *s = (struct seen){0};
    start_scan(t, NULL, s);
    coat_scan_cancel(s->scan); /* before anything came */
    assert_int_equal(get(t, "k001").status, COAT_OK);
    assert_int_equal(s->n, 0);
    free(s);
    stop(t);
}

/* With a limit the end is a place to go on from; in another client too. */
TEST(a_cursor_goes_on_behind_the_last_entry)
{
    for (unsigned reverse = 0; reverse < 2; reverse++) {
        struct fixture *t = begin_filled();
        struct coat_scan_options o = COAT_SCAN_OPTIONS;
        unsigned n = 0;
        char *cursor = NULL;
        o.flags = reverse ? COAT_REVERSE : 0;
        o.limit = 7;
        for (;;) {
            struct seen s = {.want_cursor = true};
            o.cursor = cursor;
            start_scan(t, &o, &s);
            run_until(&t->loop, &s.done);
            assert_int_equal(s.status, COAT_OK);
            for (unsigned i = 0; i < s.n; i++, n++) {
                char key[16];
                snprintf(key, sizeof key, "k%03u", reverse ? KEYS - 1 - n : n);
                assert_string_equal(s.keys[i], key);
            }
            free(cursor);
            cursor = s.cursor;
            if (s.n < 7)
                break;
        }
        assert_int_equal(n, KEYS);
        free(cursor);
        stop(t);
    }
}

TEST(a_cursor_of_another_scan_is_refused)
{
    struct fixture *t = begin_filled();
    struct coat_scan_options o = COAT_SCAN_OPTIONS;
    struct seen *s = calloc(1, sizeof *s);
    struct coat_scan *scan;

    s->want_cursor = true;
    start_scan(t, &o, s);
    run_until(&t->loop, &s->done);
    o.cursor = s->cursor;
    o.flags = COAT_REVERSE;
    assert_int_equal(coat_scan_start(t->c, &o, on_entry, on_end, s, &scan),
                     COAT_BAD_CURSOR);
    o.flags = 0;
    o.prefix = COAT_STR("x");
    assert_int_equal(coat_scan_start(t->c, &o, on_entry, on_end, s, &scan),
                     COAT_BAD_CURSOR);
    o.prefix.size = 0;
    o.keyspace = "other";
    assert_int_equal(coat_scan_start(t->c, &o, on_entry, on_end, s, &scan),
                     COAT_BAD_CURSOR);
    o.keyspace = "no name";
    assert_int_equal(coat_scan_start(t->c, &o, on_entry, on_end, s, &scan),
                     COAT_INVALID);
    o.keyspace = NULL;
    o.pattern = COAT_STR("[a");
    assert_int_equal(coat_scan_start(t->c, &o, on_entry, on_end, s, &scan),
                     COAT_INVALID);
    assert_non_null(strstr(coat_client_refusal(t->c), "without a ]"));
    o.pattern = COAT_STR("");
    o.cursor = "rubbish";
    assert_int_equal(coat_scan_start(t->c, &o, on_entry, on_end, s, &scan),
                     COAT_BAD_CURSOR);
    free(s->cursor);
    free(s);
    stop(t);
}

/* Leaders change and connections break while pages are under way. */
TEST(it_survives_changes_of_leaders)
{
    struct fixture *t = begin_filled();
    struct coat_scan_options o = COAT_SCAN_OPTIONS;
    struct seen *s = calloc(1, sizeof *s);

    o.page_keys = 2;
    o.timeout = 20000;
    s->pause_each = 9;
    start_scan(t, &o, s);
    for (unsigned i = 0; !s->done; i++) {
        uv_run(&t->loop, UV_RUN_ONCE);
        if (s->n % 9 || !s->n)
            continue;
        for (unsigned g = 0; g < t->f.map->n_groups; g++)
            t->f.leaders[g] = 1 + (t->f.leaders[g] + i) % 3;
        if (i % 4 == 0)
            fake_break(&t->f.nodes[i % 3]);
        coat_scan_resume(s->scan);
    }
    check(s, 0, KEYS, false);
    free(s);
    stop(t);
}

TEST(an_error_that_stays_ends_it)
{
    struct fixture *t = begin_filled();
    struct seen *s;

    for (unsigned i = 0; i < 3; i++) {
        t->f.nodes[i].mode = FAKE_REFUSE;
        t->f.nodes[i].refusal = STATUS_NO_KEYSPACE;
        t->f.nodes[i].refusals = 100;
    }
    s = run(t, NULL);
    assert_int_equal(s->status, COAT_NO_KEYSPACE);
    assert_int_equal(s->n, 0);
    free(s);
    stop(t);
}

/* Broken: who has been idle while a group was removed cannot scan. */
TEST(a_group_that_nobody_knows_is_looked_for_in_a_newer_map)
{
    struct fixture *t = begin_filled();
    struct seen *s;

    for (unsigned i = 0; i < 3; i++) {
        t->f.nodes[i].mode = FAKE_REFUSE;
        t->f.nodes[i].refusal = STATUS_INVALID;
        t->f.nodes[i].refusals = 2;
    }
    s = run(t, NULL);
    check(s, 0, KEYS, false);
    free(s);
    stop(t);
}

TEST(closing_the_client_ends_it)
{
    struct fixture *t = begin_filled();
    struct seen *s = calloc(1, sizeof *s);

    s->pause_each = 1;
    start_scan(t, NULL, s);
    while (!s->n)
        uv_run(&t->loop, UV_RUN_ONCE);
    stop(t);
    assert_true(s->done);
    assert_int_equal(s->status, COAT_CANCELLED);
    free(s);
}

/* A tag is enough to ask one group only. */
TEST(a_tag_scans_its_group_alone)
{
    struct fixture *t = begin_filled();
    struct coat_scan_options o = COAT_SCAN_OPTIONS;
    struct seen *s;
    unsigned want = 0;

    o.tag = COAT_STR("k007");
    s = run(t, &o);
    for (unsigned i = 0; i < KEYS; i++) {
        char key[16];
        snprintf(key, sizeof key, "k%03u", i);
        want += fake_group(&t->f, key) == fake_group(&t->f, "k007");
    }
    assert_int_equal(s->n, want);
    free(s);
    stop(t);
}

/* Where keys live together a tag leaves nothing out. */
TEST(keys_that_live_together_have_any_tag)
{
    struct coat_options its = COAT_OPTIONS;
    struct coat_scan_options o = COAT_SCAN_OPTIONS;
    struct fixture *t;

    its.keyspace = "db1";
    its.consistency = COAT_PER_KEY;
    t = begin_with(3, its);
    fake_together(&t->f, "db1");
    for (unsigned i = 0; i < 2; i++) {
        struct coat_counters before, after;
        struct seen *s;
        assert_int_equal(set(t, "k", "v").status, COAT_OK);
        coat_client_counters(t->c, &before);
        s = run(t, &o);
        coat_client_counters(t->c, &after);
        assert_int_equal(s->n, 1);
        if (o.tag.size)
            assert_int_equal(after.requests - before.requests, 1);
        free(s);
        o.tag = COAT_STR("elsewhere");
    }
    stop(t);
}

/* Broken: whoever has the map of before would be told that there is nothing. */
TEST(a_keyspace_that_was_made_anew_is_found)
{
    struct coat_options its = COAT_OPTIONS;
    struct fixture *t;
    struct seen *s;

    its.keyspace = "db1";
    t = begin_with(3, its);
    fake_together(&t->f, "db1");
    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    fake_anew(&t->f, "db1");
    s = run(t, NULL);
    assert_int_equal(s->status, COAT_OK);
    assert_int_equal(s->n, 1);
    free(s);
    stop(t);
}

/* Would break: what moves while a scan, a dump or a count goes on is in none of
 * the pages, and nobody hears of it. */
TEST(slots_that_move_meanwhile_hide_no_key)
{
    for (unsigned to = 1; to <= 2; to++) {
        struct fixture *t = begin_filled();
        struct seen *s = calloc(1, sizeof *s);
        struct coat_scan_options o = COAT_SCAN_OPTIONS;
        bool moved = false;
        o.page_keys = 2;
        s->pause_each = 30;
        start_scan(t, &o, s);
        while (!s->done) {
            uv_run(&t->loop, UV_RUN_ONCE);
            if (s->n % 30 || !s->n)
                continue;
            for (unsigned i = 0; i < SLOT_COUNT; i++) {
                moved |= t->f.map->owner[i] == 3 - to;
                if (t->f.map->owner[i] == 3 - to)
                    t->f.map->owner[i] = to;
            }
            t->f.map->epoch += moved;
            moved = false;
            coat_scan_resume(s->scan);
        }
        check(s, 0, KEYS, false);
        free(s);
        stop(t);
    }
}

/* Broken: a program would wait for `cluster init`, not ask for a password. */
TEST(a_missing_login_is_called_so)
{
    struct fixture *t = begin(1);
    struct seen *s;

    t->f.nodes[0].wants_login = true;
    s = run(t, NULL);
    assert_int_equal(s->status, COAT_UNAUTHENTICATED);
    free(s);
    stop(t);
}

static struct seen *run_stale(struct fixture *t)
{
    struct coat_scan_options o = COAT_SCAN_OPTIONS;

    o.consistency = COAT_STALE;
    return run(t, &o);
}

/* The client's map has no slots in the last group, which has some by now. */
static struct fixture *begin_behind(void)
{
    struct fixture *t = begin_filled();
    struct cluster_map *now = t->f.map, *old = map_copy(now);
    struct seen *s;

    for (unsigned i = 0; i < SLOT_COUNT; i++)
        if (old->owner[i] == old->groups[old->n_groups - 1].id)
            old->owner[i] = old->groups[1].id;
    t->f.map = old;
    s = run_stale(t);
    check(s, 0, KEYS, false);
    free(s);
    map_free(old);
    t->f.map = now;
    now->epoch++;
    return t;
}

/* Broken: a service that only scans would never see a new group's keys. */
TEST(a_stale_scan_finds_a_group_that_its_map_does_not)
{
    struct fixture *t = begin_behind();
    struct seen *s = run_stale(t);

    check(s, 0, KEYS, false);
    free(s);
    stop(t);
}

/* Broken: what is to work while much is down would wait for a better map. */
TEST(a_stale_scan_takes_what_it_gets_in_the_end)
{
    struct fixture *t = begin_behind();
    struct seen *s;

    t->f.map->epoch--; /* no node has a newer one */
    s = run_stale(t);
    assert_int_equal(s->status, COAT_OK);
    assert_in_range(s->n, 1, KEYS - 1);
    free(s);
    stop(t);
}

/* Broken: nodes that do not know a group yet would make it wait for a map each
 * time, and blind for groups that it does not know. */
TEST(a_node_without_the_group_costs_a_stale_scan_no_try)
{
    struct fixture *t = begin_filled();
    struct coat_scan_options o = COAT_SCAN_OPTIONS;
    struct seen *s = calloc(1, sizeof *s);

    for (unsigned i = 0; i < 3; i++) {
        t->f.nodes[i].mode = FAKE_REFUSE;
        t->f.nodes[i].refusal = STATUS_INVALID;
        t->f.nodes[i].refusals = 4;
    }
    o.consistency = COAT_STALE;
    start_scan(t, &o, s);
    while (!s->done) {
        assert_false(s->scan->stale_anew || s->scan->fetches);
        uv_run(&t->loop, UV_RUN_ONCE);
    }
    check(s, 0, KEYS, false);
    free(s);
    stop(t);
}

/* Broken: it would end OK with keys of two clusters. */
TEST(it_ends_when_the_client_goes_to_another_cluster)
{
    struct fixture *t = begin_filled();
    struct seen *s = calloc(1, sizeof *s);

    s->pause_each = 1;
    start_scan(t, NULL, s);
    while (!s->n)
        uv_run(&t->loop, UV_RUN_ONCE);
    t->f.map->cluster[0]++;
    for (unsigned i = 0; i < t->f.n_nodes; i++)
        fake_break(&t->f.nodes[i]);
    while (t->c->routes.map->cluster[0] != t->f.map->cluster[0]) {
        map_fetch_want(t->c);
        uv_run(&t->loop, UV_RUN_ONCE);
    }
    s->pause_each = 0;
    coat_scan_resume(s->scan);
    run_until(&t->loop, &s->done);
    assert_int_equal(s->status, COAT_WRONG_CLUSTER);
    free(s);
    stop(t);
}

/* Broken: its first pages would time out in the loop's first turn. */
TEST(a_scan_works_after_a_quiet_period)
{
    struct fixture *t = begin(1);
    struct seen s = {0};

    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    stay_quiet(t);
    assert_int_equal(coat_scan_start(t->c, NULL, on_entry, on_end, &s, &s.scan),
                     COAT_OK);
    run_until(&t->loop, &s.done);
    assert_int_equal(s.status, COAT_OK);
    assert_int_equal(s.n, 1);
    stop(t);
}
