/* test_greet.c - what a hello teaches is kept: of others, and of ourselves. The
 * daemon is node 1 of a cluster of two, the test speaks as node 2. */
#include "tests/unit/node/shell/peer.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

static bool is_state(struct peer_test *f, const char *state)
{
    struct node_status s = ask_status(&f->client);
    bool same = slice_equal(s.state, slice_str(state));

    arena_release(&f->client.arena);
    arena_init(&f->client.arena, NULL, 0, ARENA_STATUS_MAX);
    return same;
}

static void restart(struct peer_test *f)
{
    ask_close(&f->client);
    daemon_stop(f->d);
    daemon_start(f->d);
    ask_open(&f->client, f->d->port);
}

/* The number of the last boot of node 2 that the daemon has met. */
static uint64_t remembered(struct peer_test *f)
{
    struct hello stranger = f->hello, answer;
    struct ask p;

    stranger.to = 2; /* refused before anything is learned of it */
    ask_open(&p, f->d->peer_port);
    peer_send_hello(&p, &stranger);
    answer = peer_take_answer(&p);
    assert_int_equal(answer.status, STATUS_WRONG_NODE);
    ask_close(&p);
    return answer.known.number;
}

/* What a process says that is started with the directory of `h`. */
static struct hello started_anew(const struct hello *h, uint64_t number)
{
    struct hello next = *h;

    next.lineage.starts++;
    lineage_boot(&next.lineage, next.lineage.count + 1, number);
    return next;
}

/* The next HELLO on a connection that is up. */
static struct hello said_again(struct ask *p)
{
    struct hello h;

    do
        assert_true(ask_receive(p));
    while (p->h.type != MESSAGE_HELLO); /* items come, too */
    assert_int_equal(hello_decode(p->payload, &h), STATUS_OK);
    return h;
}

#define FIXTURE_TEST(f) TEST_WITH(f, peer_setup_active, peer_teardown)

/* Would break: a copy made of a running node, put back after that has ended,
 * would be taken for its next start. */
FIXTURE_TEST(a_boot_that_begins_while_connected_is_remembered)
{
    struct peer_test *f = *state;
    struct hello copy;
    struct ask p;

    lineage_boot(&f->hello.lineage, 6, 66);
    copy = f->hello;
    peer_must_accept(f, &p, &f->hello);
    assert_int_equal(remembered(f), 66);
    lineage_boot(&f->hello.lineage, 7, 77);
    peer_send_hello(&p, &f->hello);
    while (remembered(f) != 77)
        assert_true(is_state(f, "serving")); /* a turn later */
    ask_close(&p);
    lineage_boot(&copy.lineage, 8, 88);
    peer_must_refuse(f, &copy, STATUS_WRONG_NODE);
    restart(f);
    peer_must_refuse(f, &copy, STATUS_WRONG_NODE);
    assert_int_equal(remembered(f), 77);
}

/* Would break: a copy made of a running node, and started beside it, would take
 * its place with a log that was read while it was written. */
FIXTURE_TEST(who_lives_is_asked_before_a_later_boot_is_believed)
{
    struct peer_test *f = *state;
    struct hello copy;
    struct ask p;

    lineage_boot(&f->hello.lineage, 6, 66);
    copy = started_anew(&f->hello, 70);
    peer_must_accept(f, &p, &f->hello);
    peer_must_refuse(f, &copy, STATUS_BUSY);
    assert_int_equal(said_again(&p).status, STATUS_EXISTS);
    lineage_boot(&f->hello.lineage, 7, 77);
    peer_send_hello(&p, &f->hello);
    while (remembered(f) != 77)
        assert_true(is_state(f, "serving"));
    peer_must_refuse(f, &copy, STATUS_WRONG_NODE);
    ask_close(&p);
}

/* Would break: a node that begins a boot between the hellos of its two channels
 * would be taken for a copy of itself. Each question makes it begin another, so
 * two nodes could go on doubting each other. */
FIXTURE_TEST(a_process_is_not_doubted_for_its_own_later_boot)
{
    struct peer_test *f = *state;
    struct ask bulk, control;

    lineage_boot(&f->hello.lineage, 6, 66);
    f->hello.channel = CHANNEL_BULK;
    peer_must_accept(f, &bulk, &f->hello);
    lineage_boot(&f->hello.lineage, 7, 77);
    f->hello.channel = CHANNEL_CONTROL;
    peer_must_accept(f, &control, &f->hello);
    assert_int_equal(remembered(f), 77);
    ask_close(&control);
    ask_close(&bulk);
}

/* Would break: a node whose control channel is down, or dead unnoticed, would
 * seem dead to who asks, and its copy would be let in. */
FIXTURE_TEST(who_is_asked_answers_on_the_channel_of_the_question)
{
    struct peer_test *f = *state;
    struct hello question;
    struct ask bulk, control;

    lineage_boot(&f->hello.lineage, 6, 66);
    question = f->hello;
    question.channel = CHANNEL_BULK;
    peer_must_accept(f, &bulk, &question);
    lineage_boot(&f->hello.lineage, 7, 77); /* overtakes the question */
    peer_must_accept(f, &control, &f->hello);
    question.status = STATUS_EXISTS;
    peer_send_hello(&bulk, &question);
    assert_int_equal(said_again(&bulk).lineage.count, 2);
    assert_int_equal(remembered(f), 77);
    ask_close(&control);
    ask_close(&bulk);
}

/* Would break: the answer to a question would be lost with its connection, and
 * the next copy would get in unasked. */
FIXTURE_TEST(who_calls_again_is_asked_anew)
{
    struct peer_test *f = *state;
    struct hello copy;
    struct ask first, second;

    lineage_boot(&f->hello.lineage, 6, 66);
    copy = started_anew(&f->hello, 70);
    peer_must_accept(f, &first, &f->hello);
    peer_must_refuse(f, &copy, STATUS_BUSY);
    peer_must_accept(f, &second, &f->hello);
    peer_must_refuse(f, &copy, STATUS_BUSY);
    assert_int_equal(said_again(&second).status, STATUS_EXISTS);
    ask_close(&second);
    ask_close(&first);
}

/* Would break: a node whose connection is dead, which nobody has noticed, could
 * not come back. */
FIXTURE_TEST(who_does_not_answer_makes_way)
{
    struct peer_test *f = *state;
    struct hello next, answer;
    struct ask p, q;
    bool in = false;

    lineage_boot(&f->hello.lineage, 6, 66);
    next = started_anew(&f->hello, 77);
    peer_must_accept(f, &p, &f->hello);
    while (!in) {
        ask_open(&q, f->d->peer_port);
        peer_send_hello(&q, &next);
        answer = peer_take_answer(&q);
        in = answer.status == STATUS_OK;
        assert_true(in || answer.status == STATUS_BUSY);
        ask_close(&q);
    }
    ask_close(&p);
}

/* Would break: a node whose older copy was put back would go on with those that
 * have not met the newer one. */
FIXTURE_TEST(who_hears_of_an_unknown_boot_takes_part_no_more)
{
    struct peer_test *f = *state;
    struct hello h = f->hello;
    struct ask p;

    peer_must_accept(f, &p, &f->hello);
    ask_close(&p);
    assert_true(is_state(f, "serving"));
    h.known = (struct boot){.count = 1, .number = 12345};
    peer_must_refuse(f, &h, STATUS_WRONG_NODE);
    assert_true(is_state(f, "refused"));
    peer_must_refuse(f, &f->hello, STATUS_WRONG_NODE);
    restart(f);
    assert_true(is_state(f, "refused"));
    peer_must_refuse(f, &f->hello, STATUS_WRONG_NODE);
}

/* Broken: the node went on without, let in any older copy, and wrote that over
 * both good files. */
FIXTURE_TEST(boots_that_cannot_be_read_end_the_start)
{
    static const char *const names[][2] = {{"boots", "first"},
                                           {"copies/boots", "second"}};
    struct peer_test *f = *state;
    const char *data = f->d->data;
    struct ask p;

    lineage_boot(&f->hello.lineage, 6, 66);
    peer_must_accept(f, &p, &f->hello);
    ask_close(&p);
    ask_close(&f->client);
    daemon_stop(f->d);
    for (unsigned i = 0; i < 2; i++) {
        const char *path = path_of(data, names[i][0]);
        assert_int_equal(rename(path, path_of(data, names[i][1])), 0);
        assert_int_equal(mkdir(path, 0700), 0);
    }
    assert_int_equal(daemon_start_refused(f->d), 1);
    assert_true(daemon_said(f->d, "boots cannot be read"));
    for (unsigned i = 0; i < 2; i++) {
        const char *path = path_of(data, names[i][0]);
        assert_int_equal(rmdir(path), 0);
        assert_int_equal(rename(path_of(data, names[i][1]), path), 0);
    }
    daemon_start(f->d);
    ask_open(&f->client, f->d->port);
    assert_int_equal(remembered(f), 66);
}

/* Broken: only the next hello tried again, on an idle cluster none. */
FIXTURE_TEST(boots_that_were_not_saved_are_saved_later)
{
    struct peer_test *f = *state;
    const char *data = f->d->data;
    struct ask p;

    assert_int_equal(mkdir(path_of(data, "boots.new"), 0700), 0);
    lineage_boot(&f->hello.lineage, 6, 66);
    peer_must_accept(f, &p, &f->hello);
    daemon_wait_said(f->d, "boots_not_saved");
    assert_false(file_exists(path_of(data, "boots")));
    assert_int_equal(rmdir(path_of(data, "boots.new")), 0);
    for (unsigned i = 0; !file_exists(path_of(data, "boots")); i++) {
        assert_true(i < 3000); /* only a hang takes as long */
        usleep(10000);
    }
    ask_close(&p);
    restart(f);
    assert_int_equal(remembered(f), 66);
}
