/* test_wait.c - the blocking form of each call, against nodes in a thread. */
#include "client/session.h"
#include "tests/unit/client/fixture.h"

struct cluster {
    uv_loop_t loop;
    struct fake_cluster f;
    struct coat_session *s;
};

static const struct coat_bytes k = {"k", 1};
static const struct coat_reply *reply;

static struct cluster *open_cluster(void)
{
    struct cluster *c = calloc(1, sizeof *c);
    struct coat_options o = COAT_OPTIONS;
    char error[COAT_ERROR_MAX];

    assert_int_equal(uv_loop_init(&c->loop), 0);
    fake_cluster_init(&c->f, &c->loop, 3, 4);
    fake_thread_start(&c->f);
    o.endpoints = c->f.endpoints;
    c->s = coat_connect(&o, error, sizeof error);
    assert_non_null(c->s);
    return c;
}

static void close_cluster(struct cluster *c)
{
    coat_disconnect(c->s);
    fake_thread_stop(&c->f);
    assert_int_equal(uv_loop_close(&c->loop), 0);
    free(c);
}

/* Breaks if the blocking API lacks an option or a result field of the
 * asynchronous API. */
TEST(each_write_tells_all_that_came_back)
{
    struct cluster *c = open_cluster();
    struct coat_write once = {.flags = COAT_IF_ABSENT, .ttl = 5000};
    struct coat_write previous = {.flags = COAT_PREVIOUS};
    struct coat_write minute = {.flags = COAT_EXPIRE_NX, .ttl = 60000};
    uint64_t version;

    assert_int_equal(coat_set_with_wait(c->s, k, COAT_STR("7"), &once, NULL,
                                        &reply),
                     COAT_OK);
    version = reply->version;
    assert_int_equal(coat_set_with_wait(c->s, k, COAT_STR("8"), &once, NULL,
                                        &reply),
                     COAT_NOT_MET);
    assert_int_equal(reply->version, version);
    assert_int_equal(coat_look_wait(c->s, k, NULL, &reply), COAT_OK);
    assert_int_equal(reply->deadline, FAKE_CLOCK + 5000);
    assert_int_equal(coat_incr_with_wait(c->s, k, 5, &minute, NULL, &reply),
                     COAT_OK);
    assert_int_equal(reply->number, 12);
    assert_int_equal(coat_append_wait(c->s, k, COAT_STR("0"), NULL, NULL,
                                      &reply),
                     COAT_OK);
    assert_int_equal(reply->number, 3);
    once = (struct coat_write){.flags = COAT_PERSIST};
    assert_int_equal(coat_expire_wait(c->s, k, &once, NULL, NULL), COAT_OK);
    assert_int_equal(coat_delete_with_wait(c->s, k, &previous, NULL, &reply),
                     COAT_OK);
    assert_int_equal(reply->value.size, 3);
    assert_memory_equal(reply->value.data, "120", 3);
    assert_int_equal(coat_delete_with_wait(c->s, k, NULL, NULL, NULL),
                     COAT_NOT_FOUND);
    assert_int_equal(coat_set_range_wait(c->s, k, 2, COAT_STR("x"), &once,
                                         NULL, &reply),
                     COAT_INVALID);
    assert_int_equal(reply->status, COAT_INVALID);
    assert_true(coat_session_detail(c->s)[0]);
    assert_int_equal(coat_incr_float_wait(c->s, COAT_STR(""), 1, NULL, NULL,
                                          &reply),
                     COAT_KEY_EMPTY);
    close_cluster(c);
}

TEST(transactions_and_keyspaces_are_waited_for)
{
    struct cluster *c = open_cluster();
    struct coat_transaction *t = coat_transaction_new();
    struct coat_keyspace settings = {.set = COAT_KEYSPACE_TTL,
                                     .default_ttl = 1000};
    struct coat_reply results[2];
    int first;

    coat_transaction_set(t, k, COAT_STR("1"), NULL);
    coat_transaction_incr(t, k, 41, NULL);
    assert_int_equal(coat_transact_wait(c->s, t, NULL, &reply), COAT_OK);
    coat_transaction_free(t);
    assert_int_equal(coat_transaction_results(reply->value, &first, results,
                                              2),
                     2);
    assert_int_equal(first, 1);
    assert_int_equal(results[1].number, 42);
    assert_int_equal(coat_keyspace_create_wait(c->s, "carts", NULL, NULL,
                                               NULL),
                     COAT_OK);
    assert_int_equal(coat_keyspace_alter_wait(c->s, "carts", &settings, NULL,
                                              NULL),
                     COAT_OK);
    assert_int_equal(coat_keyspace_drop_wait(c->s, "carts", NULL, NULL),
                     COAT_OK);
    assert_int_equal(coat_keyspace_drop_wait(c->s, "none", NULL, &reply),
                     COAT_NO_KEYSPACE);
    close_cluster(c);
}
