/* test_run.c - Redis commands through the library, against a real daemon. */
#include "tests/unit/test.h"

#include <poll.h>
#include <stdio.h>
#include "client/coatcheck.h"
#include "proto/base/macros.h"
#include "tests/unit/node/shell/daemon.h"

static struct daemon *node;

static int start(void **state UNUSED)
{
    node = daemon_new();
    daemon_start(node);
    daemon_init(node, "2");
    return 0;
}

static int stop(void **state UNUSED)
{
    daemon_free(node);
    return 0;
}

static struct coat_session *connect_to_node(void)
{
    struct coat_options o = COAT_OPTIONS;
    char error[COAT_ERROR_MAX], endpoint[32];

    snprintf(endpoint, sizeof endpoint, "127.0.0.1:%u", node->port);
    o.endpoints = endpoint;
    o.timeout = 60000;
    o.consistency = COAT_STALE; /* Redis commands ignore this */
    return coat_connect(&o, error, sizeof error);
}

#define WORDS(...)                                                             \
    (const struct coat_bytes[]){__VA_ARGS__},                                  \
        ARRAY_LEN(((const struct coat_bytes[]){__VA_ARGS__}))
#define W COAT_STR

static void keep(const struct coat_reply *reply, void *user)
{
    *(struct coat_answer **)user = coat_answer_of(reply->value);
}

static void process(struct coat_loop *loop)
{
    struct pollfd ready = {coat_loop_fd(loop), POLLIN, 0};

    (void)poll(&ready, 1, coat_loop_timeout(loop));
    assert_int_equal(coat_loop_process(loop), COAT_OK);
}

/* Breaks if a read overtakes the preceding write. */
TEST(commands_are_run_in_order)
{
    struct coat_session *s = connect_to_node();
    struct coat_answer *added = NULL, *top;

    assert_int_equal(coat_run(coat_session_client(s),
                              WORDS(W("zadd"), W("z"), W("1.5"),
                                    COAT_BYTES("a\0b", 3)),
                              NULL, keep, &added),
                     COAT_OK);
    assert_int_equal(coat_run_wait(s, WORDS(W("ZRANGE"), W("z"), W("0"),
                                            W("-1"), W("WITHSCORES")),
                                   NULL, &top),
                     COAT_OK);
    assert_true(added && added->integer == 1);
    assert_true(top->kind == COAT_ANSWER_MAP && top->n == 2);
    assert_memory_equal(top->items[0].bytes.data, "a\0b", 4);
    assert_true(top->items[1].number == 1.5);
    assert_int_equal(coat_get_wait(s, W("z"), NULL, NULL), COAT_WRONG_TYPE);
    coat_answer_free(added);
    assert_int_equal(
        coat_run_wait(s, WORDS(W("EVAL"), W("return redis.call('del',KEYS[1])"),
                               W("1"), W("z")),
                      NULL, &added),
        COAT_OK);
    assert_int_equal(added->integer, 1);
    coat_answer_free(added);
    coat_answer_free(top);
    coat_disconnect(s);
}

TEST(a_command_runs_in_a_poll_loop)
{
    struct coat_options o = COAT_OPTIONS;
    char error[COAT_ERROR_MAX], endpoint[32];
    struct coat_loop *loop = coat_loop_new(error, sizeof error);
    struct coat_answer *length = NULL;
    struct coat_client *c;

    snprintf(endpoint, sizeof endpoint, "127.0.0.1:%u", node->port);
    o.endpoints = endpoint;
    o.timeout = 60000;
    c = coat_loop_client_new(loop, &o, error, sizeof error);
    assert_false(coat_run(c, WORDS(W("RPUSH"), W("polled"), W("a"), W("b")),
                          NULL, keep, (void *)&length));
    while (coat_outstanding(c))
        process(loop);
    assert_true(length && length->integer == 2);
    coat_answer_free(length);
    coat_client_close(c, NULL, NULL);
    while (coat_loop_free(loop) == COAT_BUSY)
        process(loop);
}

static void keep_status(const struct coat_reply *reply, void *user)
{
    *(enum coat_status *)user = reply->status;
}

/* Breaks if a blocking command ends at its request's timeout, holds up other
 * requests, or outlives its client. */
TEST(blocking_commands_wait_until_data_or_the_end)
{
    const struct coat_call brief = {.timeout = 300};
    struct coat_session *s = connect_to_node();
    struct coat_client *c = coat_session_client(s);
    enum coat_status ended = COAT_OK;
    struct coat_answer *a;

    assert_false(coat_run(c, WORDS(W("BLPOP"), W("never"), W("0")), NULL,
                          keep_status, &ended));
    while (coat_run_wait(s, WORDS(W("BLPOP"), W("idle"), W("0.5")), &brief, &a))
        assert_int_equal(ended, COAT_OK); /* the plan came too late */
    assert_int_equal(a->kind, COAT_ANSWER_NULL);
    coat_answer_free(a);
    assert_true(coat_outstanding(c) && ended == COAT_OK);
    coat_disconnect(s);
    assert_int_equal(ended, COAT_CANCELLED);
}

/* Breaks if an error gives no reason. */
TEST(what_cannot_be_run_is_refused)
{
    struct coat_session *s = connect_to_node();
    struct coat_answer *a;

    assert_int_equal(coat_run_wait(s, NULL, 0, NULL, &a), COAT_INVALID);
    assert_null(a);
    assert_int_equal(coat_run_wait(s, WORDS(W("MULTI")), NULL, &a),
                     COAT_INVALID);
    assert_int_equal(coat_run_wait(s, WORDS(W("HGET"), W("h")), NULL, &a),
                     COAT_INVALID);
    assert_string_equal(coat_session_detail(s),
                        "wrong number of arguments for this command");
    assert_int_equal(coat_run_wait(s, WORDS(W("INCR"), W("")), NULL, &a),
                     COAT_KEY_EMPTY);
    coat_disconnect(s);
}

/* Breaks if a command fails with CROSS_GROUP, a script that uses another
 * group's key runs twice, or requests with the same first key are reordered by
 * taking different routes. */
TEST(commands_take_keys_of_any_groups)
{
    enum { SCRIPTS = 100 }; /* more than a request's attempt limit */
    static const char script[] =
        "for k in ('abcdef'):gmatch('.') do redis.call('append', k, 's') end";
    struct coat_session *s = connect_to_node();
    struct coat_client *c = coat_session_client(s);
    struct coat_answer *a;

    assert_int_equal(coat_run(c, WORDS(W("MSET"), W("a"), W("1"), W("b"),
                                       W("2"), W("c"), W("3"), W("d"), W("4")),
                              NULL, NULL, NULL), COAT_OK);
    assert_int_equal(coat_run(c, WORDS(W("APPEND"), W("a"), W("x")), NULL, NULL,
                              NULL), COAT_OK);
    for (unsigned i = 0; i < SCRIPTS; i++)
        assert_int_equal(coat_run(c, WORDS(W("EVAL"), W(script), W("1"),
                                           W("a")), NULL, NULL, NULL), COAT_OK);
    assert_int_equal(coat_run(c, WORDS(W("APPEND"), W("a"), W("y")), NULL, NULL,
                              NULL), COAT_OK);
    assert_int_equal(coat_run_wait(s, WORDS(W("MGET"), W("a"), W("b"), W("c"),
                                            W("d"), W("e"), W("f")),
                                   NULL, &a), COAT_OK);
    assert_int_equal(a->n, 6);
    assert_int_equal(a->items[0].bytes.size, SCRIPTS + 3);
    assert_memory_equal(a->items[0].bytes.data, "1xs", 3);
    assert_string_equal((const char *)a->items[0].bytes.data + SCRIPTS, "ssy");
    assert_int_equal(a->items[3].bytes.size, SCRIPTS + 1);
    assert_int_equal(a->items[5].bytes.size, SCRIPTS);
    coat_answer_free(a);
    coat_disconnect(s);
}

/* Breaks if keys of one group do not reach the coordinator, if a result lacks
 * its version, or if an error is not explained. */
TEST(a_transaction_includes_commands)
{
    struct coat_session *s = connect_to_node();
    const struct coat_call latest = {.consistency = COAT_LINEARIZABLE};
    struct coat_transaction *t = coat_transaction_new();
    const struct coat_reply *r;
    struct coat_reply results[2];
    struct coat_answer *a;

    coat_transaction_if_version(t, W("{t}order"), COAT_EQUAL, 0);
    coat_transaction_set(t, W("{t}order"), W("paid"), NULL);
    coat_transaction_run(t, WORDS(W("RPUSH"), W("{t}outbox"), W("mail")));
    coat_transaction_else(t);
    coat_transaction_run(t, WORDS(W("LPOP"), W("{t}outbox")));
    coat_transaction_run(t, WORDS(W("LLEN"), W("{t}order")));
    assert_int_equal(coat_transact_wait(s, t, NULL, &r), COAT_OK);
    assert_int_equal(coat_transaction_results(r->value, NULL, results, 2), 2);
    assert_int_equal((a = coat_answer_of(results[1].value))->integer, 1);
    coat_answer_free(a);
    assert_int_equal(coat_transact_wait(s, t, NULL, &r), COAT_WRONG_TYPE);
    assert_int_equal(r->number, 1);
    assert_int_equal((a = coat_answer_of(r->value))->kind, COAT_ANSWER_ERROR);
    coat_answer_free(a);
    assert_int_equal(coat_look_wait(s, W("{t}outbox"), &latest, &r), COAT_OK);
    assert_int_equal(r->version, results[1].version);
    assert_int_equal(r->version, results[0].version);
    coat_transaction_run(t, WORDS(W("EVAL"), W("return 1"), W("0")));
    assert_int_equal(coat_transact_wait(s, t, NULL, &r), COAT_INVALID);
    coat_transaction_free(t);
    coat_disconnect(s);
}

/* Breaks if some way to send a command loses its token, or a script's answer
 * keeps the guard's. */
TEST(any_write_can_be_fenced)
{
    static const char script[] = "return redis.call('rpush', ARGV[1], 'x')";
    const struct {
        const struct coat_bytes *words;
        size_t n;
    } writes[] = {
        {WORDS(W("RPUSH"), W("fenced"), W("x"))},
        {WORDS(W("EVAL"), W(script), W("0"), W("fenced"))},
        {WORDS(W("BLPOP"), W("fenced"), W("0"))},
        {WORDS(W("DEL"), W("a"), W("b"), W("c"), W("fenced"))}};
    struct coat_session *s = connect_to_node();
    struct coat_answer *a;

    for (unsigned i = 0; i < ARRAY_LEN(writes); i++) {
        const struct coat_bytes *words = writes[i].words;
        const size_t n = writes[i].n;
        assert_false(coat_run_fenced_wait(s, words, n, 10 + i, NULL, &a));
        assert_true(i > 1 || a->integer == i + 1);
        coat_answer_free(a);
        assert_int_equal(coat_run_fenced_wait(s, words, n, 9 + i, NULL, &a),
                         COAT_FENCED);
        assert_int_equal(coat_run_fenced_wait(s, words, n, 0, NULL, &a),
                         COAT_INVALID);
    }
    coat_disconnect(s);
}

TEST_GROUP(start, stop)
