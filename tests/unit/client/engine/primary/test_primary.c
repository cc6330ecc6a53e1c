/* test_primary.c - a client with the endpoints of two related clusters. */
#include <stdio.h>

#include "client/engine/primary/choice.h"
#include "tests/unit/client/fixture.h"

static struct fixture *t;
/* `alias` stands for a host name: it hands out the map of east or west. */
static struct fake_cluster *east, west[1], alias[1];
static const struct coat_call briefly = {.timeout = 30};

static void set_role(struct fake_cluster *f, enum cluster_role kind,
                     uint64_t generation)
{
    f->map->role = (struct map_role){
        .kind = kind, .epoch = ++f->map->epoch, .generation = generation};
    memcpy(f->map->role.lineage, east->map->cluster, ID_BYTES);
}

static int setup(void **state UNUSED)
{
    t = calloc(1, sizeof *t);
    east = &t->f;
    assert_int_equal(uv_loop_init(&t->loop), 0);
    fake_cluster_init(east, &t->loop, 1, 4);
    fake_cluster_init(west, &t->loop, 1, 2);
    fake_cluster_init(alias, &t->loop, 1, 4);
    alias->nodes[0].id = 9;
    alias->nodes[0].map = east->map;
    east->map->archive_interval_ms = 1000;
    west->map->cluster[0]--;
    set_role(west, CLUSTER_STANDBY, 0);
    fake_put(east, "where", "east");
    fake_put(west, "where", "west");
    return 0;
}

static int teardown(void **state UNUSED)
{
    fake_cluster_close(west);
    fake_cluster_close(alias);
    stop(t);
    return 0;
}

static void connect_to(const struct fake_cluster *a,
                       const struct fake_cluster *b)
{
    struct coat_options o = COAT_OPTIONS;
    char endpoints[2 * sizeof a->endpoints], error[COAT_ERROR_MAX];

    snprintf(endpoints, sizeof endpoints, "%s%s%s", a->endpoints, b ? "," : "",
             b ? b->endpoints : "");
    o.endpoints = endpoints;
    o.timeout = 30000;
    t->c = coat_client_new(&t->loop, &o, error, sizeof error);
    assert_non_null(t->c);
}

static void must_read_from(const char *cluster)
{
    struct answer a = get(t, "where");

    assert_int_equal(a.status, COAT_OK);
    assert_string_equal(a.value, cluster);
}

static void switch_to_west(void)
{
    set_role(east, CLUSTER_STANDBY, 0);
    set_role(west, CLUSTER_PRIMARY, 1);
}

static void await_standby(void)
{
    map_fetch_want(t->c);
    while (!t->c->routes.map || choice_is_primary(t->c->routes.map))
        uv_run(&t->loop, UV_RUN_ONCE);
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

FIXTURE_TEST(a_client_starts_at_the_latest_primary)
{
    set_role(west, CLUSTER_PRIMARY, 1); /* east has not noticed */
    connect_to(west, east);
    must_read_from("west");
}

/* Breaks if recreating a standby keeps applications from starting. */
FIXTURE_TEST(a_new_standby_is_skipped)
{
    memset(west->map->role.lineage, 0, ID_BYTES);
    connect_to(west, east);
    must_read_from("east");
}

/* Users upgrade the standby first. */
FIXTURE_TEST(an_outdated_primary_is_reported)
{
    east->map->level = SERVING_LEVEL_MIN - 1;
    connect_to(west, east);
    assert_int_equal(set(t, "k", "v").status, COAT_WRONG_VERSION);
    assert_null(fake_value(east, "k"));
}

FIXTURE_TEST(a_reader_follows_a_switch_and_back)
{
    connect_to(west, east);
    must_read_from("east");
    switch_to_west();
    must_read_from("west");
    set_role(west, CLUSTER_STANDBY, 1);
    set_role(east, CLUSTER_PRIMARY, 2);
    must_read_from("east");
}

FIXTURE_TEST(a_writer_follows_a_changed_name)
{
    connect_to(alias, NULL);
    must_read_from("east");
    switch_to_west();
    alias->nodes[0].map = west->map;
    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    assert_string_equal(fake_value(west, "k"), "v");
}

/* East executes a write, but its reply is lost as it becomes a standby. */
static void lose_a_reply(struct answer *a)
{
    connect_to(east, west);
    must_read_from("east");
    east->nodes[0].mute = true;
    set_start(t, "k", "v", a);
    while (!east->n_results)
        uv_run(&t->loop, UV_RUN_ONCE);
    set_role(east, CLUSTER_STANDBY, 0);
    fake_break(&east->nodes[0]);
}

FIXTURE_TEST(a_retry_keeps_its_id_across_a_switch)
{
    struct answer a;

    lose_a_reply(&a);
    west->results[west->n_results++] = east->results[--east->n_results];
    set_role(west, CLUSTER_PRIMARY, 1);
    run_until(&t->loop, &a.done);
    assert_int_equal(a.status, COAT_OK);
    assert_int_equal(west->repeated, 1);
    assert_null(fake_value(west, "k"));
}

FIXTURE_TEST(a_lost_reply_does_not_become_a_refusal)
{
    struct answer a;

    lose_a_reply(&a);
    t->c->settings.attempts_max = 2;
    east->nodes[0].map_silent = true;
    run_until(&t->loop, &a.done);
    assert_int_equal(a.status, COAT_UNKNOWN);
}

FIXTURE_TEST(only_stale_reads_work_without_the_primary)
{
    const struct coat_call stale = {.consistency = COAT_STALE};
    struct answer a;

    fake_stop(&east->nodes[0]);
    connect_to(east, west);
    assert_int_equal(get_how(t, "where", &stale).status, COAT_OK);
    a = get_how(t, "where", &briefly);
    assert_int_equal(a.status, COAT_READONLY);
    assert_non_null(strstr(a.detail, east->endpoints));
}

FIXTURE_TEST(a_chosen_standby_serves_reads)
{
    struct answer a;

    alias->nodes[0].map = west->map;
    connect_to(alias, west);
    must_read_from("west");
    a = set(t, "k", "v");
    assert_int_equal(a.status, COAT_READONLY);
    assert_int_equal(a.attempts, 1);
}

FIXTURE_TEST(an_unrelated_primary_is_not_followed)
{
    connect_to(east, west);
    must_read_from("east");
    switch_to_west();
    west->map->role.lineage[1]++;
    assert_false(choice_prefers(east->map, west->map));
    await_standby();
    assert_int_equal(get_how(t, "where", &briefly).status, COAT_READONLY);
}

FIXTURE_TEST(rivals_are_ordered_and_old_primaries_ignored)
{
    set_role(west, CLUSTER_STANDBY, 1);
    assert_false(choice_prefers(west->map, east->map));
    set_role(west, CLUSTER_PRIMARY, 2);
    set_role(east, CLUSTER_PRIMARY, 2);
    assert_true(choice_prefers(west->map, east->map));
    assert_false(choice_prefers(east->map, west->map));
}

FIXTURE_TEST(a_pinned_client_stays)
{
    connect_to(alias, NULL);
    t->c->primary.pinned = true;
    must_read_from("east");
    switch_to_west();
    alias->nodes[0].map = west->map;
    assert_int_equal(set(t, "k", "v").status, COAT_READONLY);
    must_read_from("east");
}

FIXTURE_TEST(a_pinned_client_refuses_two_clusters)
{
    connect_to(east, west);
    t->c->primary.pinned = true;
    assert_int_equal(get(t, "where").status, COAT_WRONG_CLUSTER);
}
