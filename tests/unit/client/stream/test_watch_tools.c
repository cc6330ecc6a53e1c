/* test_watch_tools.c - watches that block, over fake nodes in a thread. */
#include "tests/unit/client/fixture.h"

#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

struct rig {
    struct fake_cluster f;
    uv_loop_t loop;
    struct coat_session *s;
};

static struct rig *open_rig(void)
{
    struct rig *r = calloc(1, sizeof *r);
    struct coat_options o = COAT_OPTIONS;
    char error[COAT_ERROR_MAX];

    assert_int_equal(uv_loop_init(&r->loop), 0);
    fake_cluster_init(&r->f, &r->loop, 3, 8);
    o.endpoints = r->f.endpoints;
    fake_thread_start(&r->f);
    r->s = coat_connect(&o, error, sizeof error);
    assert_non_null(r->s);
    return r;
}

static void close_rig(struct rig *r)
{
    coat_disconnect(r->s);
    fake_thread_stop(&r->f);
    assert_int_equal(uv_loop_close(&r->loop), 0);
    free(r);
}

/* What is written when coat_watch_open has returned is told. */
TEST(what_is_written_behind_open_is_told)
{
    struct rig *r = open_rig();
    struct coat_watch *w;
    struct coat_event e;
    char *cursor;

    assert_int_equal(coat_watch_open(r->s, NULL, &w), COAT_OK);
    assert_int_equal(coat_watch_next(w, 20, &e), COAT_TIMEOUT);
    for (unsigned i = 0; i < 10; i++) {
        char key[16];
        snprintf(key, sizeof key, "k%u", i);
        assert_int_equal(coat_set_wait(r->s, COAT_STR(key), COAT_STR("v"),
                                       NULL, NULL),
                         COAT_OK);
        assert_int_equal(coat_watch_next(w, 10000, &e), COAT_OK);
        assert_int_equal(e.kind, COAT_EVENT_PUT);
        assert_int_equal(e.key.size, strlen(key));
        assert_memory_equal(e.key.data, key, e.key.size);
        assert_int_equal(e.before, COAT_BEFORE_UNKNOWN);
    }
    cursor = coat_watch_cursor(w);
    assert_true(strlen(cursor) > 8);
    free(cursor);
    coat_watch_close(w);
    coat_watch_close(NULL);
    close_rig(r);
}

/* Broken: a copy that is kept by a watch could not know that it has what its
 * own program has just written, nor that nothing has changed since. */
TEST(progress_is_told_to_who_asks)
{
    struct rig *r = open_rig();
    struct coat_watch_options o = COAT_WATCH_OPTIONS;
    struct coat_bytes other = COAT_STR("b1"), mine = COAT_STR("a1");
    struct coat_watch *w;
    struct coat_event e;

    fake_thread_pause(&r->f);
    r->f.marks = true;
    fake_thread_start(&r->f);
    o.prefix = COAT_STR("a");
    o.flags = COAT_WATCH_PROGRESS;
    assert_int_equal(coat_watch_open(r->s, &o, &w), COAT_OK);
    assert_int_equal(coat_watch_told(w, mine), 0);
    assert_int_equal(coat_set_wait(r->s, mine, other, NULL, NULL), COAT_OK);
    while (coat_watch_told(w, mine) < 1) /* the first one of its group */
        assert_int_equal(coat_watch_next(w, 10000, &e), COAT_OK);
    assert_int_equal(coat_watch_told(w, other), 0);
    assert_int_equal(coat_set_wait(r->s, other, mine, NULL, NULL),
                     COAT_OK); /* nobody watches this one */
    while (coat_watch_told(w, other) < 1) {
        assert_int_equal(coat_watch_next(w, 10000, &e), COAT_OK);
        assert_int_equal(e.kind, COAT_EVENT_PROGRESS);
    }
    coat_watch_close(w);
    close_rig(r);
}

/* Broken: a child would wait for ever, or read what is its parent's. */
TEST(in_a_forked_child_they_are_closed)
{
    struct rig *r = open_rig();
    struct coat_bytes key = COAT_STR("k");
    enum coat_status each;
    struct coat_value value = {0};
    struct coat_watch *w;
    struct coat_scan *s;
    struct coat_entry entry;
    struct coat_event e;
    int status;
    pid_t pid;

    assert_int_equal(coat_set_wait(r->s, key, key, NULL, NULL), COAT_OK);
    assert_int_equal(coat_watch_open(r->s, NULL, &w), COAT_OK);
    assert_int_equal(coat_scan_open(r->s, NULL, &s), COAT_OK);
    pid = fork();
    if (!pid) {
        bool closed =
            coat_watch_next(w, 10000, &e) == COAT_CLOSED &&
            coat_scan_next(s, &entry) == COAT_CLOSED &&
            coat_mget_wait(r->s, &key, 1, NULL, &value, &each) ==
                COAT_CLOSED &&
            coat_lock_wait(r->s, key, key, 1000, 0, NULL) == COAT_CLOSED &&
            coat_keyspaces_wait(r->s, NULL, NULL) == COAT_CLOSED;
        coat_watch_close(w);
        coat_scan_close(s);
        coat_disconnect(r->s);
        _exit(closed ? 0 : 1);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
    assert_int_equal(coat_scan_next(s, &entry), COAT_OK);
    assert_int_equal(coat_scan_next(s, &entry), COAT_NOT_FOUND);
    coat_scan_close(s);
    assert_int_equal(coat_set_wait(r->s, key, key, NULL, NULL), COAT_OK);
    assert_int_equal(coat_watch_next(w, 10000, &e), COAT_OK);
    coat_watch_close(w);
    close_rig(r);
}

/* What came before it was asked to go on is there at once. */
TEST(a_cursor_survives_its_session)
{
    struct rig *r = open_rig();
    struct coat_watch_options o = COAT_WATCH_OPTIONS;
    struct coat_watch *w;
    struct coat_event e;
    char *cursor;

    o.key = COAT_STR("only");
    assert_int_equal(coat_watch_open(r->s, &o, &w), COAT_OK);
    cursor = coat_watch_cursor(w);
    coat_watch_close(w);
    assert_int_equal(coat_set_wait(r->s, COAT_STR("only"), COAT_STR("v"), NULL,
                                   NULL),
                     COAT_OK);
    assert_int_equal(coat_set_wait(r->s, COAT_STR("other"), COAT_STR("v"),
                                   NULL, NULL),
                     COAT_OK);
    o.cursor = cursor;
    o.after = 1;
    assert_int_equal(coat_watch_open(r->s, &o, &w), COAT_INVALID);
    assert_non_null(strstr(coat_session_detail(r->s), "and no cursor"));
    o.after = 0;
    assert_int_equal(coat_watch_open(r->s, &o, &w), COAT_OK);
    assert_int_equal(coat_watch_next(w, 10000, &e), COAT_OK);
    assert_memory_equal(e.key.data, "only", 4);
    assert_int_equal(coat_watch_next(w, 20, &e), COAT_TIMEOUT);
    coat_watch_close(w);
    free(cursor);
    close_rig(r);
}

/* Broken: who asks what was there before could not tell nothing from a value,
 * nor from one that is not told. */
TEST(what_was_before_is_told_to_who_asks)
{
    static const char *const values[] = {"one", "LARGE", "three"};
    static const enum coat_before before[] = {
        COAT_BEFORE_NOTHING, COAT_BEFORE_VALUE, COAT_BEFORE_LARGE};
    struct rig *r = open_rig();
    struct coat_watch_options o = COAT_WATCH_OPTIONS;
    struct coat_watch *w;
    struct coat_event e;

    o.flags = COAT_WATCH_PREVIOUS;
    assert_int_equal(coat_watch_open(r->s, &o, &w), COAT_OK);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(coat_set_wait(r->s, COAT_STR("k"),
                                       COAT_STR(values[i]), NULL, NULL),
                         COAT_OK);
        assert_int_equal(coat_watch_next(w, 10000, &e), COAT_OK);
        assert_int_equal(e.before, before[i]);
        assert_int_equal(e.previous.size, i == 1 ? 3 : 0);
        if (i == 1)
            assert_memory_equal(e.previous.data, "one", 3);
    }
    coat_watch_close(w);
    close_rig(r);
}
