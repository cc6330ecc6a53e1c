/* test_mail.c - frontends' messages, when loop 0 is not the main loop. */
#include "tests/unit/node/shell/peer.h"

#include "node/shell/peer/lanes.h"
#include "node/shell/peer/links.h"

/* Would break: a starting node publishes on a connection that is then replaced,
 * or skips a node that joined while it was down. */
TEST(all_nodes_are_reached_only_by_lasting_links)
{
    static struct link link = {.node = 2}, *all = &link;
    static struct links links = {.v = &all, .count = 1};
    static struct node n = {.id = 1, .main_index = 1, .links = &links};
    static struct map_node nodes[] = {{1}, {2}, {3, .lost = true}};
    static struct cluster_map map = {.epoch = 5, .nodes = nodes, .n_nodes = 3};

    assert_int_equal(uv_mutex_init(&links.lock), 0);
    assert_false(links_reach_all(&n, &map));
    link.mail = (struct mail_state){.number = 1, .provisional = true};
    assert_false(links_reach_all(&n, &map));
    link.mail = (struct mail_state){.number = 2, .map_epoch = 6};
    assert_false(links_reach_all(&n, &map));
    map.epoch++;
    assert_true(links_reach_all(&n, &map));
}

/* Would break: only the main loop can close what loop 0 finds malformed. */
TEST_WITH(malformed_mail_ends_its_connection, peer_setup_active, peer_teardown)
{
    static const char *const threads[] = {"1", "2"};
    struct peer_test *f = *state;
    struct ask p;

    for (unsigned i = 0; i < ARRAY_LEN(threads); i++) {
        ask_close(&f->client);
        daemon_kill(f->d);
        f->d->args[0] = "--threads";
        f->d->args[1] = threads[i];
        f->d->args[2] = NULL;
        daemon_start(f->d);
        ask_open(&f->client, f->d->port);
        ask_open(&p, f->d->peer_port);
        peer_send_hello(&p, &f->hello);
        assert_int_equal(peer_take_answer(&p).status, STATUS_OK);
        ask_send(&p, FRAME_ONEWAY, MESSAGE_MAIL, 0, slice_str("short"));
        while (ask_receive(&p))
            continue;
        ask_close(&p);
        daemon_wait_said(f->d, "it sent a malformed message");
    }
}

/* Would break: memory, while the main loop is slower than the publishers. */
TEST(mail_between_the_threads_counts_as_backlog)
{
    static struct loop loops[2];
    static struct links links;
    static struct link link = {.links = &links, .node = 2, .mail = {7, 10}};
    static struct link *all = &link;
    static struct node n = {.loops = loops, .main_index = 1, .links = &links};
    const struct slice five = slice_str("12345");

    links = (struct links){.n = &n, .v = &all, .count = 1};
    assert_int_equal(uv_mutex_init(&links.lock), 0);
    loops[0] = (struct loop){.node = &n, .batching = true};
    loops[1] = (struct loop){.node = &n, .index = 1};
    assert_false(links_send_message(&n, 3, 0, five, 15));
    assert_true(links_send_message(&n, 2, 0, five, 15));
    assert_true(links_send_message(&n, 2, 0, five, 15));
    assert_false(links_send_message(&n, 2, 0, five, 15));
    assert_int_equal(links_message_backlog(&n, 2), 20);
    /* The main loop finds that the connection has gone. */
    post_receive(NULL, &loops[0].outbox[1], &loops[1]);
    assert_false(links_can_send_message(&n, 2));
    assert_int_equal(link.mail_queued, 0);
}
