/* test_ask.c - asking named nodes. */
#include "tests/unit/test.h"

#include "client/cli/admin/ask.h"
#include "client/engine/login/login.h"
#include "proto/codec/relay.h"
#include "tests/unit/client/cli/run_cli.h"

/* Broken: a status would be shown for the wrong node, or for none. */
TEST(each_answer_belongs_to_its_question)
{
    struct nodes *t = nodes_start(3);
    struct ask asks[3] = {0};

    for (unsigned i = 0; i < 3; i++) {
        asks[i].address = *listener_address(t->f.nodes[2 - i].listener);
        asks[i].type = MESSAGE_STATUS;
    }
    ask_all(asks, 3, MS(5000));
    for (unsigned i = 0; i < 3; i++) {
        struct status_reply m;
        struct arena arena;
        arena_init(&arena, NULL, 0, ARENA_STATUS_MAX);
        assert_int_equal(asks[i].status, STATUS_OK);
        assert_int_equal(
            status_reply_decode(buf_slice(&asks[i].reply), &arena, &m),
            STATUS_OK);
        assert_int_equal(m.node.node, 3 - i);
        arena_release(&arena);
    }
    ask_release(asks, 3);
    nodes_stop(t);
}

static void count_told(unsigned ended, void *user)
{
    unsigned *told = user;

    assert_int_equal(ended, 1);
    ++*told;
}

/* Broken: who waits for a minute would see nothing move. */
TEST(waiting_is_told)
{
    struct nodes *t = nodes_prepare(2);
    struct ask asks[2] = {0};
    unsigned told = 0;

    for (unsigned i = 0; i < 2; i++) {
        asks[i].address = *listener_address(t->f.nodes[i].listener);
        asks[i].type = MESSAGE_MAP;
    }
    t->f.nodes[0].map_silent = true;
    fake_stop(&t->f.nodes[1]); /* ends at once */
    fake_thread_start(&t->f);
    ask_all_telling(asks, 2, MS(350), count_told, &told);
    assert_true(told >= 1);
    assert_int_equal(asks[0].status, STATUS_TIMEOUT);
    ask_release(asks, 2);
    nodes_stop(t);
}

/* Broken: one dead or silent node would hide the others, or hang. */
TEST(silence_and_absence_are_told_apart)
{
    struct nodes *t = nodes_prepare(3);
    struct ask asks[3] = {0};

    for (unsigned i = 0; i < 3; i++) {
        asks[i].address = *listener_address(t->f.nodes[i].listener);
        asks[i].type = MESSAGE_MAP;
    }
    t->f.nodes[0].map_silent = true;
    fake_stop(&t->f.nodes[1]);
    fake_thread_start(&t->f);
    ask_all(asks, 3, MS(2000)); /* the third has to answer in it */
    assert_int_equal(asks[0].status, STATUS_TIMEOUT);
    assert_int_equal(asks[1].status, STATUS_CONNECTION);
    assert_has(asks[1].detail, "127.0.0.1:");
    assert_int_equal(asks[2].status, STATUS_OK);
    ask_release(asks, 3);
    nodes_stop(t);
}

/* Broken: a node without our map would get the password, and its
 * denial would end the whole command. */
TEST(a_node_that_names_no_cluster_gets_no_password)
{
    struct nodes *t = nodes_prepare(1);
    struct ask a = {.address = *listener_address(t->f.nodes->listener),
                    .type = MESSAGE_STATUS, .cluster = t->f.map->cluster,
                    .node = 1};

    t->f.nodes->not_initialised = true;
    t->f.nodes->login = STATUS_UNAUTHENTICATED;
    fake_thread_start(&t->f);
    ask_login(&(struct login){.user = "anna"});
    ask_all(&a, 1, MS(60000));
    assert_int_equal(a.status, STATUS_OK);
    ask_release(&a, 1);
    a.type = MESSAGE_INIT;
    ask_all(&a, 1, MS(60000));
    assert_int_equal(a.status, STATUS_NOT_INITIALISED);
    assert_false(a.sent);
    ask_login(&(struct login){0});
    nodes_stop(t);
}
