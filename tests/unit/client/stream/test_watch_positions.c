/* test_watch_positions.c - watches follow moving slots, over fake nodes. */
#include "client/stream/watch.h"
#include "tests/unit/client/fixture.h"

#include <stdio.h>

#include "proto/base/rng.h"
#include "proto/slot.h"

enum { KEYS = 4, ROUNDS = 200 };

/* A watch and the last value that it delivered for each key. The test writes
 * the values 1, 2, 3, ... to each key. */
struct mirror {
    struct coat_watch *watch;
    unsigned told[KEYS];
    bool ready, done;
    enum coat_status status;
};

static void on_event(const struct coat_event *e, void *user)
{
    struct mirror *m = user;
    char value[16] = "";
    unsigned key;

    m->ready |= e->kind == COAT_EVENT_READY;
    if (e->kind != COAT_EVENT_PUT)
        return;
    key = ((const char *)e->key.data)[1] - '0';
    memcpy(value, e->value.data, e->value.size);
    assert_int_equal(strtoul(value, NULL, 10), ++m->told[key]);
}

static void on_end(enum coat_status status, const char *detail UNUSED,
                   void *user)
{
    struct mirror *m = user;

    m->done = true;
    m->status = status;
}

static void watch(struct fixture *t, const struct coat_watch_options *o,
                  struct mirror *m)
{
    m->ready = m->done = false;
    assert_int_equal(coat_watch_start(t->c, o, on_event, on_end, m, &m->watch),
                     COAT_OK);
    run_until(&t->loop, &m->ready);
}

static void change(struct fixture *t, unsigned key, unsigned *last)
{
    char name[8], value[16];

    snprintf(name, sizeof name, "k%u", key);
    snprintf(value, sizeof value, "%u", ++last[key]);
    fake_change(&t->f, name, value);
}

static void run_to(struct fixture *t, const struct mirror *m, unsigned key,
                   unsigned last)
{
    while (m->told[key] < last && !m->done)
        uv_run(&t->loop, UV_RUN_ONCE);
    assert_false(m->done);
}

/* Randomly moves slots, makes groups lag, and resumes the watch from its
 * cursor. */
static void storm(struct fixture *t, struct coat_watch_options o, uint64_t seed,
                  unsigned first, unsigned n)
{
    struct mirror m = {0};
    unsigned last[KEYS] = {0};
    struct rng g;
    bool given = true;
    char *cursor = NULL;

    rng_init(&g, seed);
    watch(t, &o, &m);
    for (unsigned i = 0; i < ROUNDS; i++) {
        char key[8];
        unsigned k = first + (unsigned)rng_below(&g, n);
        snprintf(key, sizeof key, "k%u", k);
        if (!rng_below(&g, 4)) {
            unsigned to = 1 + (unsigned)rng_below(&g, t->f.map->n_groups - 1);
            if (!given)
                fake_give(&t->f);
            given = to == fake_group(&t->f, key);
            if (!given)
                fake_take(&t->f, key, to);
        }
        change(t, k, last);
        if (!rng_below(&g, 20))
            fake_break(&t->f.nodes[rng_below(&g, 3)]);
        if (!rng_below(&g, 30)) {
            char *next = coat_watch_cursor(m.watch);
            coat_watch_stop(m.watch);
            free(cursor);
            o.cursor = cursor = next;
            watch(t, &o, &m);
        }
        uv_run(&t->loop, UV_RUN_NOWAIT);
    }
    if (!given)
        fake_give(&t->f);
    for (unsigned k = first; k < first + n; k++)
        run_to(t, &m, k, last[k]);
    coat_watch_stop(m.watch);
    free(cursor);
}

/* Takes all slots from the last group, so that a watch learns of that group
 * only when slots move there. */
static void empty_the_last_group(struct fixture *t)
{
    struct cluster_map *map = t->f.map;

    for (unsigned i = 0; i < SLOT_COUNT; i++)
        if (map->owner[i] == map->groups[map->n_groups - 1].id)
            map->owner[i] = map->groups[1].id;
}

/* Breaks if a change is delivered twice, never, or before an earlier change to
 * the same key in another group. */
TEST(all_keys_are_followed_wherever_they_go)
{
    for (uint64_t seed = 1; seed <= 2; seed++) {
        struct fixture *t = begin(3);
        t->f.marks = seed % 2;
        empty_the_last_group(t);
        storm(t, (struct coat_watch_options)COAT_WATCH_OPTIONS, seed, 0, KEYS);
        stop(t);
    }
}

TEST(one_key_is_followed_wherever_it_goes)
{
    for (uint64_t seed = 1; seed <= 2; seed++) {
        struct fixture *t = begin(3);
        struct coat_watch_options o = COAT_WATCH_OPTIONS;
        o.key = COAT_STR("k2");
        storm(t, o, seed, 2, 1);
        stop(t);
    }
}

/* Breaks if a watch from a given version misses changes made between that
 * version and the key's move. */
TEST(an_old_start_version_finds_the_former_group)
{
    struct fixture *t = begin(1);
    struct coat_watch_options o = COAT_WATCH_OPTIONS;
    struct mirror m = {.told = {1}};
    unsigned last[KEYS] = {0}, to;

    change(t, 0, last);
    change(t, 0, last);
    to = fake_group(&t->f, "k0") == 1 ? 2 : 1;
    fake_take(&t->f, "k0", to);
    fake_give(&t->f);
    change(t, 0, last);
    o.key = COAT_STR("k0");
    o.after = 1;
    watch(t, &o, &m);
    run_to(t, &m, 0, 3);
    coat_watch_stop(m.watch);
    stop(t);
}

static void remove_the_last_group(struct fixture *t)
{
    empty_the_last_group(t);
    t->f.map->epoch++;
    fake_end_watches(&t->f, --t->f.map->n_groups, STATUS_INVALID);
}

static bool misses_a_group(const struct coat_watch *w)
{
    for (unsigned i = 0; i < w->n_strands; i++)
        if (!w->places[i]->over && w->strands[i]->failures > 8 &&
            !map_group_find(w->flow.client->routes.map, w->places[i]->group))
            return true;
    return false;
}

/* Breaks if a client that was idle while a group was removed cannot watch. */
TEST(a_group_that_went_before_it_began_is_not_waited_for)
{
    struct fixture *t = begin(1);
    struct mirror m = {0};
    unsigned last[KEYS] = {0};

    assert_int_equal(get(t, "k").status, COAT_NOT_FOUND); /* fetches the map */
    remove_the_last_group(t);
    assert_int_equal(
        coat_watch_start(t->c, NULL, on_event, on_end, &m, &m.watch), COAT_OK);
    while (!m.ready) {
        assert_false(m.done || misses_a_group(m.watch));
        uv_run(&t->loop, UV_RUN_ONCE);
    }
    change(t, 0, last);
    run_to(t, &m, 0, 1);
    coat_watch_stop(m.watch);
    stop(t);
}

static bool has_let_a_group_go(const struct coat_watch *w)
{
    for (unsigned i = 0; i < w->n_strands; i++)
        if (w->places[i]->over)
            return true;
    return false;
}

/* Breaks if a watch that began between a group's last move and its removal ends
 * with COMPACTED. */
TEST(a_group_without_slots_may_go)
{
    struct fixture *t = begin(1);
    struct mirror m = {0};
    unsigned last[KEYS] = {0};

    assert_int_equal(get(t, "k").status, COAT_NOT_FOUND); /* fetches the map */
    empty_the_last_group(t);
    watch(t, NULL, &m);
    remove_the_last_group(t);
    while (!has_let_a_group_go(m.watch)) {
        assert_false(misses_a_group(m.watch));
        uv_run(&t->loop, UV_RUN_ONCE);
        assert_false(m.done);
    }
    change(t, 0, last);
    run_to(t, &m, 0, 1);
    coat_watch_stop(m.watch);
    stop(t);
}

/* A client with a stale map resumes a cursor that includes a new group. Breaks
 * if the watch ends with COMPACTED when that group receives slots. */
TEST(a_group_that_is_younger_than_the_map_is_not_let_go)
{
    struct fixture *t = begin(1);
    struct coat_watch_options o = COAT_WATCH_OPTIONS;
    struct mirror m = {0};
    unsigned last[KEYS] = {0};
    struct cluster_map *old;
    char *cursor;

    assert_int_equal(get(t, "k").status, COAT_NOT_FOUND); /* fetches the map */
    empty_the_last_group(t);
    watch(t, NULL, &m);
    o.cursor = cursor = coat_watch_cursor(m.watch);
    coat_watch_stop(m.watch);
    old = map_copy(t->f.map);
    old->n_groups--;
    routes_release(&t->c->routes);
    assert_true(routes_set_map(&t->c->routes, old));
    t->f.map->epoch++;
    watch(t, &o, &m);
    fake_take(&t->f, "k0", t->f.map->n_groups - 1);
    fake_give(&t->f);
    change(t, 0, last);
    run_to(t, &m, 0, 1);
    coat_watch_stop(m.watch);
    free(cursor);
    stop(t);
}

/* A key passes through a new group while its consumer is away. Breaks if the
 * last group's changes overtake those of the other two. */
static void pass_through_a_new_group(uint64_t stream_ms)
{
    struct fixture *t = begin(1);
    struct cluster_map *map = t->f.map;
    struct coat_watch_options o = COAT_WATCH_OPTIONS;
    struct mirror m = {0};
    unsigned last[KEYS] = {0};
    char *cursor;

    empty_the_last_group(t);
    map->owner[slot_of(slice_str("k0"))] = 2;
    map->next_group = --map->n_groups;
    watch(t, &o, &m);
    o.cursor = cursor = coat_watch_cursor(m.watch);
    coat_watch_stop(m.watch);
    map->next_group = ++map->n_groups;
    map->keyspaces[0].stream_ms = stream_ms; /* unknown to the client so far */
    for (unsigned i = 0; i < 2; i++) {
        change(t, 0, last);
        fake_take(&t->f, "k0", i ? 1 : map->n_groups - 1);
        fake_give(&t->f);
    }
    change(t, 0, last);
    watch(t, &o, &m);
    run_to(t, &m, 0, 3);
    coat_watch_stop(m.watch);
    free(cursor);
    stop(t);
}

TEST(a_new_group_is_read_in_order)
{
    pass_through_a_new_group(0);
    pass_through_a_new_group(1000);
}

/* Starts a watch without a position in the last group, and then silences group
 * 1, which has key 0. Key 1 is in group 2. */
static struct fixture *lag_in_one_group(struct mirror *m)
{
    struct fixture *t = begin(3);

    empty_the_last_group(t);
    t->f.map->owner[slot_of(slice_str("k0"))] = 1;
    t->f.map->owner[slot_of(slice_str("k1"))] = 2;
    for (unsigned i = 0; i < t->f.map->n_groups; i++)
        t->f.leaders[i] = t->f.nodes[i == 1].id;
    watch(t, NULL, m);
    t->f.nodes[1].frozen = true;
    return t;
}

static void end_lag(struct fixture *t)
{
    t->f.nodes[1].frozen = false;
    fake_break(&t->f.nodes[1]);
}

static void move(struct fixture *t, const char *key, unsigned to)
{
    fake_take(&t->f, key, to);
    fake_give(&t->f);
}

static void run_until_held(struct fixture *t, const struct mirror *m)
{
    for (;;) {
        uv_run(&t->loop, UV_RUN_ONCE);
        assert_false(m->done);
        for (unsigned i = 0; i < m->watch->n_strands; i++)
            if (m->watch->places[i]->hold)
                return;
    }
}

/* A watch sees the later of two moves into a group first. Breaks if it skips
 * changes of the earlier move's key, or ends, also after it is resumed. */
TEST(a_group_that_is_filled_from_two_is_read_in_order)
{
    struct coat_watch_options o = COAT_WATCH_OPTIONS;
    struct mirror m = {0};
    struct fixture *t = lag_in_one_group(&m);
    const unsigned new = t->f.map->n_groups - 1;
    unsigned last[KEYS] = {0};
    char *cursor;

    change(t, 0, last);
    move(t, "k0", new);
    change(t, 0, last);
    move(t, "k1", new);
    change(t, 0, last);
    change(t, 1, last);
    run_until_held(t, &m);
    o.cursor = cursor = coat_watch_cursor(m.watch);
    coat_watch_stop(m.watch);
    assert_int_equal(
        coat_watch_start(t->c, &o, on_event, on_end, &m, &m.watch), COAT_OK);
    run_until_held(t, &m);
    end_lag(t);
    run_to(t, &m, 0, 3);
    run_to(t, &m, 1, 1);
    coat_watch_stop(m.watch);
    free(cursor);
    stop(t);
}

/* A key passes through a group that is then removed. Breaks if the watch
 * delivers the key's later changes before it finds that some are lost. */
TEST(changes_lost_with_a_group_are_not_skipped)
{
    struct mirror m = {0};
    struct fixture *t = lag_in_one_group(&m);
    const unsigned gone = t->f.map->n_groups - 1;
    unsigned last[KEYS] = {0};

    move(t, "k0", gone);
    change(t, 0, last);
    remove_the_last_group(t);
    t->f.map->owner[slot_of(slice_str("k0"))] = gone;
    routes_release(&t->c->routes);
    assert_true(routes_set_map(&t->c->routes, map_copy(t->f.map)));
    t->f.map->n_groups++; /* only to make the marks */
    move(t, "k0", 2);
    t->f.map->n_groups--;
    change(t, 0, last);
    run_until_held(t, &m);
    end_lag(t);
    run_until(&t->loop, &m.done);
    assert_int_equal(m.status, COAT_COMPACTED);
    assert_int_equal(m.told[0], 0);
    stop(t);
}
