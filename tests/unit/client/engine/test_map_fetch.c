/* test_map_fetch.c - when the map is asked for, and who is in it. */
#include <stdio.h>

#include "tests/unit/test.h"

#include "client/engine/engine.h"
#include "proto/outdated.h"
#include "tests/unit/client/fixture.h"

/* Not 0: the client's clock stands at this time. Its timers go on. */
static uint64_t clock_held;

uint64_t real_now(const uv_loop_t *loop) __asm__("__real_uv_now");
uint64_t held_now(const uv_loop_t *loop) __asm__("__wrap_uv_now");
uint64_t real_hrtime(void) __asm__("__real_uv_hrtime");
uint64_t held_hrtime(void) __asm__("__wrap_uv_hrtime");

uint64_t held_now(const uv_loop_t *loop)
{
    return clock_held ? clock_held : real_now(loop);
}

uint64_t held_hrtime(void)
{
    return clock_held ? clock_held * 1000000 : real_hrtime();
}

static unsigned asked(const struct fixture *t)
{
    unsigned n = 0;

    for (unsigned i = 0; i < t->f.n_nodes; i++)
        n += t->f.nodes[i].map_requests;
    return n;
}

/* Broken: every request would fetch the whole map. */
TEST(a_quiet_cluster_is_asked_once)
{
    struct fixture *t = begin(3);

    for (unsigned i = 0; i < 100; i++) {
        char key[16];
        snprintf(key, sizeof key, "k%u", i);
        assert_int_equal(set(t, key, "v").status, COAT_OK);
    }
    assert_int_equal(asked(t), 1);
    stop(t);
}

/* Breaks if an old cluster gets requests that it would misread. */
TEST(an_outdated_cluster_gets_no_request)
{
    struct fixture *t = begin(3);
    struct answer a;

    t->f.map->level = SERVING_LEVEL_MIN - 1;
    a = set(t, "k", "v");
    assert_int_equal(a.status, COAT_WRONG_VERSION);
    assert_string_equal(a.detail, DETAIL_OUTDATED);
    assert_int_equal(t->f.n_log, 0);
    t->f.map->level++;
    t->f.map->epoch++;
    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    stop(t);
}

/* Breaks if applications fail while nodes of both releases raise the level. */
TEST(requests_wait_while_one_node_raises_the_level)
{
    struct fixture *t = begin(3);
    struct answer a;

    t->f.map->level = SERVING_LEVEL_MIN - 1;
    t->f.nodes[2].raises = true;
    set_start(t, "k", "v", &a);
    while (asked(t) < 5 && !a.done)
        uv_run(&t->loop, UV_RUN_ONCE);
    assert_false(a.done);
    assert_int_equal(t->f.n_log, 0);
    t->f.map->level++;
    t->f.map->epoch++;
    run_until(&t->loop, &a.done);
    assert_int_equal(a.status, COAT_OK);
    stop(t);
}

/* Broken: in an election every client would flood the nodes with questions. */
TEST(many_reasons_to_ask_make_few_questions)
{
    struct fixture *t = begin(1);
    struct answer a[200];

    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    t->f.nodes[0].mode = FAKE_REFUSE;
    t->f.nodes[0].refusal = STATUS_MOVED;
    t->f.nodes[0].refusals = 400;
    for (unsigned i = 0; i < 200; i++) {
        char key[16];
        snprintf(key, sizeof key, "k%u", i);
        set_start(t, key, "v", &a[i]);
    }
    for (unsigned i = 0; i < 200; i++) {
        run_until(&t->loop, &a[i].done);
        assert_int_equal(a[i].status, COAT_OK);
    }
    assert_true(asked(t) < 30);
    stop(t);
}

/* Broken: a renumbered or new node would never be talked to. */
TEST(nodes_of_a_newer_map_are_used)
{
    struct fixture *t = begin(3);
    struct fake_node *n;
    char address[ADDRESS_MAX + 1];

    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    n = fake_leader(&t->f, "k");
    /* The same port under another name stands for a new address. */
    snprintf(address, sizeof address, "localhost:%u",
             (unsigned)listener_address(n->listener)->port);
    memcpy(t->f.map->nodes[n->id - 1].client_address, address,
           sizeof address);
    t->f.map->epoch++;
    n->mode = FAKE_REFUSE;
    n->refusal = STATUS_MOVED;
    n->refusals = 1;
    assert_int_equal(set(t, "k", "w").status, COAT_OK);
    while (t->c->routes.map->epoch < t->f.map->epoch)
        uv_run(&t->loop, UV_RUN_ONCE);
    assert_int_equal(set(t, "k", "x").status, COAT_OK);
    assert_true(peer_at(t->c, address)->in_map);
    assert_non_null(peer_up_link(peer_at(t->c, address)));
    stop(t);
}

/* The client gets the next map from the node at this address. */
static void fetch_from(struct fixture *t, const char *address)
{
    const uint64_t before = t->c->counters.map_fetches;

    t->c->map_fetch.turn = NULL;
    for (struct peer *p = t->c->peers; strcmp(p->text, address) != 0;
         p = p->next)
        t->c->map_fetch.turn = p;
    map_fetch_want(t->c);
    while (t->c->counters.map_fetches == before)
        uv_run(&t->loop, UV_RUN_ONCE);
}

/* A node leaves; the client hears of it by a refusal, or from the node
 * `itself`. */
static void let_go(bool itself)
{
    struct coat_options o = COAT_OPTIONS;
    struct fixture *t = calloc(1, sizeof *t);
    struct cluster_map *map;
    struct peer *p;
    char one[300], left[ADDRESS_MAX + 1];
    unsigned known = 0;

    assert_int_equal(uv_loop_init(&t->loop), 0);
    fake_cluster_init(&t->f, &t->loop, 3, 8);
    snprintf(one, sizeof one, "%s", t->f.map->nodes[0].client_address);
    snprintf(left, sizeof left, "%s", t->f.map->nodes[2].client_address);
    o.endpoints = one;
    t->c = coat_client_new(&t->loop, &o, (char[COAT_ERROR_MAX]){0},
                           COAT_ERROR_MAX);
    for (unsigned i = 0; i < 30; i++) {
        char key[16];
        snprintf(key, sizeof key, "k%u", i);
        assert_int_equal(set(t, key, "v").status, COAT_OK);
    }
    map = t->f.map;
    map->n_nodes = 2;
    map->epoch++;
    for (unsigned g = 0; g < map->n_groups; g++) {
        struct map_group *group = &map->groups[g];
        unsigned kept = 0;
        for (unsigned k = 0; k < group->n_replicas; k++)
            if (group->replicas[k].node != 3)
                group->replicas[kept++] = group->replicas[k];
        group->n_replicas = kept;
        t->f.leaders[g] = 1;
    }
    assert_int_equal(map_check(map, NULL), STATUS_OK);
    t->f.nodes[2].mode = FAKE_REFUSE;
    t->f.nodes[2].refusal = STATUS_MOVED;
    t->f.nodes[2].refusals = 1000;
    if (itself)
        fetch_from(t, left);
    for (unsigned i = 0; i < 30; i++) {
        char key[16];
        snprintf(key, sizeof key, "k%u", i);
        assert_int_equal(set(t, key, "v").status, COAT_OK);
    }
    do {
        uv_run(&t->loop, UV_RUN_ONCE);
        for (known = 0, p = t->c->peers; p; p = p->next)
            known += strcmp(p->text, left) == 0;
    } while (known);
    for (;;) {
        bool open = false;
        for (unsigned i = 0; i < FAKE_CONNS_MAX; i++)
            open |= t->f.nodes[2].conns[i] != NULL;
        if (!open)
            break;
        uv_run(&t->loop, UV_RUN_ONCE);
    }
    stop(t);
}

/* Broken: connections to nodes that left would stay open for ever. */
TEST(a_node_that_has_left_is_let_go)
{
    let_go(false);
}

/* Broken: the connection on which the map came is used when it was freed. */
TEST(a_node_may_tell_that_it_has_left)
{
    let_go(true);
}

/* Broken: a node that hangs would keep the client from learning the map. */
TEST(a_silent_node_does_not_keep_the_map_away)
{
    struct fixture *t = begin(3);

    t->f.nodes[0].map_silent = true;
    t->f.nodes[1].map_silent = true;
    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    stop(t);
}

static struct fixture *begin_patient(void)
{
    struct coat_options o = COAT_OPTIONS;

    o.timeout = 60000;
    return begin_with(3, o);
}

/* Broken: while a node is replaced no new client that names it gets in. */
TEST(a_blank_node_does_not_keep_the_map_away)
{
    for (unsigned good = 0; good < 3; good++) {
        struct fixture *t = begin_patient();
        for (unsigned i = 0; i < 3; i++)
            t->f.nodes[i].not_initialised = i != good;
        assert_int_equal(set(t, "k", "v").status, COAT_OK);
        stop(t);
    }
}

/* Broken: who has forgotten `cluster init` would read of a time-out. */
TEST(blank_nodes_are_believed_if_no_other_answers)
{
    struct fixture *t = begin_patient();

    t->f.nodes[0].not_initialised = true;
    t->f.nodes[1].map_silent = true;
    fake_stop(&t->f.nodes[2]);
    assert_int_equal(set(t, "k", "v").status, COAT_NOT_INITIALISED);
    assert_true(t->f.nodes[0].map_requests < 10); /* it did not wait long */
    stop(t);
}

/* Until the node has been asked for the map so many more times. */
static void ask_more(struct fixture *t, const struct fake_node *n,
                     unsigned times)
{
    unsigned end = n->map_requests + times;

    while (n->map_requests < end) {
        map_fetch_want(t->c);
        t->c->map_fetch.in_a_row = 0; /* short pauses */
        uv_run(&t->loop, UV_RUN_ONCE);
    }
}

/* Broken: after a restore running programs would keep the old groups. */
TEST(a_cluster_in_the_place_of_ours_is_followed)
{
    for (unsigned epoch = 4; epoch <= 5; epoch++) {
        struct fixture *t = begin_patient();
        t->f.map->epoch = 5;
        assert_int_equal(set(t, "k", "v").status, COAT_OK);
        t->f.map->cluster[0]++;
        t->f.map->epoch = epoch;
        for (unsigned i = 0; i < 3; i++)
            fake_break(&t->f.nodes[i]);
        if (epoch == 4)
            fake_stop(&t->f.nodes[2]);
        for (unsigned i = 0; i < 100; i++)
            if (t->c->routes.map->cluster[0] != t->f.map->cluster[0])
                ask_more(t, &t->f.nodes[0], 1);
        assert_memory_equal(t->c->routes.map->cluster, t->f.map->cluster,
                            ID_BYTES);
        t->f.leaders[fake_group(&t->f, "k")] = 1;
        assert_int_equal(set(t, "k", "w").status, COAT_OK);
        stop(t);
    }
}

/* Broken: a node that was given to another cluster would take clients along. */
TEST(another_cluster_is_not_followed_while_ours_answers)
{
    struct fixture *t = begin_patient();
    struct cluster_map *other = map_copy(t->f.map);

    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    other->cluster[0]++;
    other->epoch += 10;
    for (unsigned i = 0; i < 2; i++) {
        t->f.nodes[i].map = other;
        fake_break(&t->f.nodes[i]);
    }
    ask_more(t, &t->f.nodes[0], 4);
    assert_memory_equal(t->c->routes.map->cluster, t->f.map->cluster, ID_BYTES);
    stop(t);
    map_free(other);
}

/* Broken: who names two clusters by mistake would write to both. */
TEST(a_wrong_endpoint_is_not_followed_while_ours_is_down)
{
    struct fixture *t = begin(1);
    struct fake_cluster *other = calloc(1, sizeof *other);

    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    fake_cluster_init(other, &t->loop, 1, 8);
    other->map->cluster[0]++;
    other->map->epoch += 10;
    peer_at(t->c, other->endpoints)->endpoint = true;
    fake_stop(&t->f.nodes[0]);
    while (!peer_at(t->c, t->f.endpoints)->failed)
        uv_run(&t->loop, UV_RUN_ONCE);
    ask_more(t, &other->nodes[0], 4);
    assert_memory_equal(t->c->routes.map->cluster, t->f.map->cluster, ID_BYTES);
    fake_cluster_close(other);
    stop(t);
    free(other);
}

/* Broken: when our nodes restart, weeks after one was given to another cluster,
 * the client would go over to that. */
TEST(an_endpoint_that_was_given_away_is_not_followed)
{
    enum { BY_ANOTHER_NAME, REMOVED };

    for (unsigned how = BY_ANOTHER_NAME; how <= REMOVED; how++) {
        struct fixture *t = begin(2);
        struct fake_node *given = &t->f.nodes[1];
        struct cluster_map *other = map_copy(t->f.map);
        char *address = t->f.map->nodes[1].client_address;
        other->cluster[0]++;
        if (how == REMOVED)
            ask_more(t, given, 2);
        strcpy(address, "gone/2");
        t->f.map->epoch++;
        if (how == BY_ANOTHER_NAME) /* it never was in the map */
            ask_more(t, given, 2);
        else
            ask_more(t, &t->f.nodes[0], 2);
        given->map = other;
        fake_break(given);
        if (how == BY_ANOTHER_NAME) {
            ask_more(t, given, 2);
            ask_more(t, &t->f.nodes[0], 2);
        }
        fake_stop(&t->f.nodes[0]);
        ask_more(t, given, 5);
        assert_memory_equal(t->c->routes.map->cluster, t->f.map->cluster,
                            ID_BYTES);
        stop(t);
        map_free(other);
    }
}

/* Broken: a cluster that is starting would be said not to exist. */
TEST(a_node_that_has_no_map_yet_is_waited_for)
{
    struct fixture *t = begin_patient();

    t->f.nodes[0].not_initialised = t->f.nodes[1].not_initialised = true;
    t->f.nodes[2].maps_unavailable = 2;
    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    stop(t);
}

/* Broken: a write would be executed by the other cluster, and end OK. */
TEST(nothing_is_sent_to_a_node_of_another_cluster)
{
    struct fixture *t = begin_patient();
    struct cluster_map *other = map_copy(t->f.map);
    struct fake_node *n = fake_leader(&t->f, "k");
    unsigned requests;

    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    requests = n->requests;
    other->cluster[0]++;
    n->map = other;
    fake_break(n);
    while (!strstr(t->c->trouble, "another cluster"))
        ask_more(t, n, 1);
    t->c->settings.timeout = MS(100);
    assert_int_not_equal(set(t, "k", "w").status, COAT_OK);
    assert_int_equal(n->requests, requests);
    t->c->settings.timeout = MS(60000);
    n->map = NULL; /* it is ours again */
    assert_int_equal(set(t, "k", "x").status, COAT_OK);
    stop(t);
    map_free(other);
}

/* ---- blank nodes with TLS, which turn away who comes from elsewhere ---- */

/* Nodes of `blank`, a mask, are such; the others answer a login so. */
static struct fixture *begin_login(unsigned blank, enum status others)
{
    struct coat_options o = COAT_OPTIONS;
    struct fixture *t;

    o.timeout = 60000;
    o.user = "anna";
    o.password = "sesame";
    t = begin_with(3, o);
    for (unsigned i = 0; i < 3; i++) {
        struct fake_node *n = &t->f.nodes[i];
        n->login = blank >> i & 1 ? STATUS_UNAUTHENTICATED : others;
        n->users_epoch = blank >> i & 1 ? 0 : 7;
        n->mode = FAKE_FORWARD;
    }
    return t;
}

/* Broken: while a node is replaced no client that names it first gets in, and
 * requests that are sent to it fail. */
TEST(a_blank_node_does_not_refuse_a_login_for_all)
{
    for (unsigned good = 0; good < 3; good++) {
        struct fixture *t = begin_login(7 & ~(1u << good), STATUS_OK);
        fake_lead(&t->f, "k", t->f.nodes[(good + 1) % 3].id);
        assert_int_equal(set(t, "k", "v").status, COAT_OK);
        stop(t);
    }
}

/* Broken: the same, for who logs in by a certificate. */
TEST(a_blank_node_does_not_refuse_a_certificate_for_all)
{
    for (unsigned good = 0; good <= 3; good++) {
        struct fixture *t = begin_patient();
        t->c->settings.tls = true; /* its connections are plain all the same */
        for (unsigned i = 0; i < 3; i++)
            t->f.nodes[i].wants_login = i != good;
        assert_int_equal(set(t, "k", "v").status,
                         good < 3 ? COAT_OK : COAT_UNAUTHENTICATED);
        stop(t);
    }
}

/* Broken: one wrong password would count at every node. */
TEST(a_wrong_password_is_tried_once)
{
    struct fixture *t = begin_login(1, STATUS_UNAUTHENTICATED);
    struct answer a;

    clock_held = uv_now(&t->loop); /* beside a slow node the next is dialled */
    a = set(t, "k", "v");
    clock_held = 0;
    assert_int_equal(a.status, COAT_UNAUTHENTICATED);
    assert_string_equal(a.detail, "wrong password");
    assert_int_equal(t->f.nodes[1].logins + t->f.nodes[2].logins, 1);
    assert_false(t->c->map_fetch.wanted);
    stop(t);
}

/* An answer, and whether the map was wanted at that moment: later a dialer that
 * fails again may want it. */
struct told {
    struct answer a;
    const struct coat_client *c;
    bool wanted;
};

static void told_take(const struct coat_reply *reply, void *user)
{
    struct told *told = user;

    answer_take(reply, &told->a);
    told->wanted = told->c->map_fetch.wanted;
}

/* Broken: who is served by no node would read of a time-out, and go on. */
TEST(who_is_turned_away_by_all_is_told_why)
{
    struct fixture *t = begin_login(7, STATUS_OK);
    struct told told = {.c = t->c};

    fake_stop(&t->f.nodes[2]);
    assert_int_equal(coat_set(t->c, COAT_STR("k"), COAT_STR("v"), NULL,
                              told_take, &told),
                     COAT_OK);
    run_until(&t->loop, &told.a.done);
    assert_int_equal(told.a.status, COAT_UNAUTHENTICATED);
    assert_string_equal(told.a.detail, "no users");
    assert_false(told.wanted);
    t->f.nodes[0].login = t->f.nodes[1].login = STATUS_OK;
    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    stop(t);
}

/* Broken: a request would shake hands with a blank node every 20 ms, and end as
 * a time-out that says nothing. */
TEST(a_request_that_is_turned_away_pauses)
{
    struct fixture *t = begin_login(6, STATUS_OK);
    struct request *r;
    struct answer a;

    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    t->f.nodes[0].login = STATUS_UNAUTHENTICATED;
    t->f.nodes[0].users_epoch = 0;
    fake_break(&t->f.nodes[0]);
    while (peer_up_link(t->c->node_peers[0]))
        uv_run(&t->loop, UV_RUN_ONCE);
    set_start(t, "k", "w", &a);
    while (!(r = t->c->delayed.first) || r->pauses < 3)
        uv_run(&t->loop, UV_RUN_ONCE);
    assert_int_equal(r->refusal, STATUS_UNAUTHENTICATED);
    t->f.nodes[0].login = STATUS_OK;
    run_until(&t->loop, &a.done);
    assert_int_equal(a.status, COAT_OK);
    stop(t);
}

/* Broken: where each pause outlasts the suspicion, a request would go to a
 * blank leader until its time is over. */
TEST(a_blank_leader_is_not_asked_forever)
{
    struct fixture *t = begin_login(6, STATUS_OK);
    struct answer a;

    fake_lead(&t->f, "k", t->f.nodes[1].id);
    assert_int_equal(set(t, "k", "v").status, COAT_OK);
    set_start(t, "k", "w", &a);
    while (!a.done) {
        t->c->node_peers[1]->suspect_until = (instant){0};
        assert_true(t->f.nodes[1].logins < 12);
        uv_run(&t->loop, UV_RUN_ONCE);
    }
    assert_int_equal(a.status, COAT_OK);
    stop(t);
}
