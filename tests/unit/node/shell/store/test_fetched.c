/* test_fetched.c - what was wanted of records is there, and no more is held. */
#include "tests/unit/node/shell/bare.h"

#include <stdio.h>

#include "node/shell/store/fetched.h"
#include "node/store/store_view.h"

enum { LARGE = 1 << 20 };

static int setup(void **state)
{
    return !bare_setup(state);
}

static struct slice keys[4];
static uint8_t large[LARGE];

/* A store with three records, the first two large. */
static struct store *store_with_records(struct bare *b)
{
    struct store_env_options o = {.cache_bytes = 1 << 20};
    char dir[SCRATCH_PATH + 8];
    struct store_options so = {.dir = dir, .mode = STORE_OPEN_OR_CREATE};
    struct write_set set = {0};
    struct store *s;

    memset(large, 'x', sizeof large);
    for (unsigned i = 0; i < 4; i++)
        keys[i] = slice_of(&"d1d2d3d4"[(size_t)2 * i], 2);
    for (unsigned i = 0; i < 3; i++)
        write_set_put(&set, keys[i], slice_of(large, i < 2 ? LARGE : 100));
    b->n.env = store_env_new(&o);
    snprintf(dir, sizeof dir, "%s/s", b->n.dir.path);
    assert_int_equal(store_open(b->n.env, &so, &s, b->error, sizeof b->error),
                     STATUS_OK);
    assert_int_equal(store_apply(s, &set), STATUS_OK);
    write_set_release(&set);
    return s;
}

static void end(struct bare *b, struct store *s)
{
    store_close(s);
    store_env_free(b->n.env);
}

static unsigned pinned(const struct fetched_records *f)
{
    unsigned n = 0;

    for (unsigned i = 0; i < f->n; i++)
        n += f->values[i].pin || f->values[i].table || f->values[i].rows;
    return n;
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, bare_teardown)

/* In memory, and from the tables on disk. Broken: 512 deletes of 16 MiB values
 * took 8 GiB on every replica. */
FIXTURE_TEST(a_little_of_a_large_value_holds_little)
{
    struct bare *b = *state;
    struct store *s = store_with_records(b);
    uint32_t want[] = {20, INT32_MAX, INT32_MAX, 20};
    struct effect e = {.fetch = {keys, want, 4, 32 << 20}};

    for (unsigned flushed = 0; flushed < 2; flushed++) {
        struct fetched_records f = fetched_of(&e);
        struct store_view *view = flushed ? store_view_take(s) : NULL;
        struct inline_reads near = {0};
        if (flushed) /* large values in files are not for a loop */
            assert_int_equal(fetched_read(&f, s, NULL, &near),
                             STATUS_INCOMPLETE);
        assert_int_equal(pinned(&f), 0);
        assert_int_equal(fetched_read(&f, s, view, &near), STATUS_OK);
        assert_int_equal(f.records[0].size, LARGE);
        assert_int_equal(f.records[0].record.size, FETCH_CUT_BYTES);
        assert_memory_equal(f.records[0].record.data, large, 20);
        assert_int_equal(f.records[1].record.size, LARGE);
        assert_memory_equal(f.records[1].record.data, large, LARGE);
        assert_int_equal(f.records[2].record.size, 100);
        assert_memory_equal(f.records[2].record.data, large, 100);
        assert_false(f.records[3].present);
        assert_int_equal(pinned(&f), 1); /* which was wanted whole */
        fetched_free(&f);
        store_view_unref(view);
        assert_int_equal(store_flush_wait(s), STATUS_OK);
    }
    end(b, s);
}

/* The rule of event.h: replicas cut at the same place, whatever they hold. */
FIXTURE_TEST(what_exceeds_the_bound_is_cut)
{
    struct bare *b = *state;
    struct store *s = store_with_records(b);
    uint32_t want[] = {INT32_MAX, INT32_MAX, INT32_MAX, 20};
    struct effect e = {.fetch = {keys, want, 4, LARGE}};
    struct fetched_records f = fetched_of(&e);

    assert_int_equal(fetched_read(&f, s, NULL, &(struct inline_reads){0}),
                     STATUS_OK);
    assert_int_equal(f.records[0].record.size, LARGE);
    assert_int_equal(f.records[1].size, LARGE);
    assert_int_equal(f.records[1].record.size, FETCH_CUT_BYTES);
    assert_int_equal(f.records[2].record.size, FETCH_CUT_BYTES);
    assert_int_equal(pinned(&f), 1);
    fetched_free(&f);
    end(b, s);
}

/* Broken: a pop of 10,000 values of 1 MiB read them all, to be refused. */
FIXTURE_TEST(a_call_gets_nothing_beyond_the_bound)
{
    struct bare *b = *state;
    struct store *s = store_with_records(b);
    uint32_t want[] = {INT32_MAX, INT32_MAX, INT32_MAX, 20};
    struct effect e = {.fetch = {keys, want, 4, LARGE, .some = true}};
    struct fetched_records f = fetched_of(&e);

    assert_int_equal(fetched_read(&f, s, NULL, &(struct inline_reads){0}),
                     STATUS_OK);
    assert_int_equal(f.records[0].record.size, LARGE);
    for (unsigned i = 0; i < 4; i++)
        assert_int_equal(f.records[i].unread, i > 0);
    fetched_free(&f);
    end(b, s);
}
