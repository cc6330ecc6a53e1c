/* test_keyspace.c - keyspaces are made, changed, dropped and listed. */
#include <stdio.h>
#include <stdlib.h>

#include "tests/unit/test.h"

#include "tests/unit/client/fixture.h"

struct seen {
    unsigned n, dropping;
    struct coat_keyspace last;
    char name[65];
};

static void take(const char *name, const struct coat_keyspace *k, void *user)
{
    struct seen *s = user;

    s->n++;
    s->dropping += (unsigned)k->dropping;
    s->last = *k;
    snprintf(s->name, sizeof s->name, "%s", name);
}

/* Broken: settings would get lost on their way, or an old list be told. */
TEST(what_is_created_is_listed)
{
    struct coat_options o = COAT_OPTIONS;
    struct coat_keyspace k = {.set = COAT_KEYSPACE_KEYS | COAT_KEYSPACE_TTL,
                              .keys_max = 100, .default_ttl = 5000};
    char error[COAT_ERROR_MAX];
    uv_loop_t loop;
    struct fake_cluster *f = calloc(1, sizeof *f);
    struct coat_session *s;
    struct seen seen = {0};
    enum coat_status rv;

    assert_int_equal(uv_loop_init(&loop), 0);
    fake_cluster_init(f, &loop, 3, 4);
    fake_thread_start(f);
    o.endpoints = f->endpoints;
    s = coat_connect(&o, error, sizeof error);
    assert_non_null(s);
    rv = coat_keyspace_create(coat_session_client(s), "carts", &k, NULL,
                              coat_session_reply, s);
    assert_int_equal(coat_session_wait(s, rv, NULL), COAT_OK);
    assert_int_equal(coat_keyspaces_wait(s, take, &seen), COAT_OK);
    assert_int_equal(seen.n, 2);
    assert_string_equal(seen.name, "carts");
    assert_int_equal(seen.last.keys_max, 100);
    assert_int_equal(seen.last.default_ttl, 5000);
    k = (struct coat_keyspace){.set = COAT_KEYSPACE_BYTES, .bytes_max = 77};
    rv = coat_keyspace_alter(coat_session_client(s), "carts", &k, NULL,
                             coat_session_reply, s);
    assert_int_equal(coat_session_wait(s, rv, NULL), COAT_OK);
    rv = coat_keyspace_alter(coat_session_client(s), "nope", &k, NULL,
                             coat_session_reply, s);
    assert_int_equal(coat_session_wait(s, rv, NULL), COAT_NO_KEYSPACE);
    rv = coat_keyspace_drop(coat_session_client(s), "carts", NULL,
                            coat_session_reply, s);
    assert_int_equal(coat_session_wait(s, rv, NULL), COAT_OK);
    seen = (struct seen){0};
    assert_int_equal(coat_keyspaces_wait(s, take, &seen), COAT_OK);
    assert_int_equal(seen.dropping, 1);
    assert_int_equal(seen.last.bytes_max, 77);
    coat_disconnect(s);
    fake_thread_stop(f);
    assert_int_equal(uv_loop_close(&loop), 0);
    free(f);
}

static void drop(const char *name, const struct coat_keyspace *k, void *session)
{
    struct seen seen = {0};

    (void)k;
    assert_int_equal(coat_keyspaces_wait(session, take, &seen), COAT_OK);
    if (strcmp(name, "default") != 0)
        assert_int_equal(coat_keyspace_drop_wait(session, name, NULL, NULL),
                         COAT_OK);
}

/* Broken: the list was that of a map which the next one freed. */
TEST(who_is_told_may_use_the_session)
{
    static const char *const names[] = {"a", "b", "c", "d"};
    struct coat_options o = COAT_OPTIONS;
    char error[COAT_ERROR_MAX];
    uv_loop_t loop;
    struct fake_cluster *f = calloc(1, sizeof *f);
    struct coat_session *s;
    struct seen seen = {0};

    assert_int_equal(uv_loop_init(&loop), 0);
    fake_cluster_init(f, &loop, 3, 4);
    fake_thread_start(f);
    o.endpoints = f->endpoints;
    s = coat_connect(&o, error, sizeof error);
    assert_non_null(s);
    for (unsigned i = 0; i < 4; i++)
        assert_int_equal(
            coat_keyspace_create_wait(s, names[i], NULL, NULL, NULL), COAT_OK);
    assert_int_equal(coat_keyspaces_wait(s, drop, s), COAT_OK);
    assert_int_equal(coat_keyspaces_wait(s, take, &seen), COAT_OK);
    assert_int_equal(seen.dropping, 4);
    coat_disconnect(s);
    fake_thread_stop(f);
    assert_int_equal(uv_loop_close(&loop), 0);
    free(f);
}
