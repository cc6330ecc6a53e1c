/* test_store_write.c - deferred write sets behave like those applied
 * immediately. */
#include "tests/unit/node/store/fixture.h"

#include "node/store/store_private.h"

/* Returns a store whose memtable is large enough that small write sets are
 * deferred. */
static struct store *filled(void **state)
{
    struct fixture *f = *state;

    put_many(f->store, "k", 200);
    return f->store;
}

static void del_once(struct store *s, const char *key)
{
    struct write_set w = {0};

    write_set_delete_once(&w, slice_str(key));
    assert_int_equal(store_apply(s, &w), STATUS_OK);
    write_set_release(&w);
}

#define STORE_TEST(f) TEST_WITH(f, fixture_setup, fixture_teardown)

/* Breaks if a get, a scan or a restart misses an acknowledged write. */
STORE_TEST(what_is_put_off_is_seen_by_all)
{
    struct fixture *f = *state;
    struct store *s = filled(state);
    struct store_view *v;

    put(s, "get", "1");
    assert_int_equal(write_set_count(&s->put_off), 1);
    expect(s, NULL, "get", "1");
    put(s, "view", "2");
    v = store_view_take(s);
    put(s, "view", "3");
    expect(s, v, "view", "2");
    store_view_unref(v);
    del(s, "k0007");
    assert_int_equal(write_set_count(&s->put_off), 2);
    assert_int_equal(store_flush_wait(s), STATUS_OK);
    fixture_reopen(f);
    expect(f->store, NULL, "view", "3");
    expect(f->store, NULL, "k0007", NULL);
}

STORE_TEST(a_large_set_does_not_overtake_small_ones)
{
    struct store *s = filled(state);

    del(s, "k0007");
    put_many(s, "k", 20);
    assert_int_equal(write_set_count(&s->put_off), 0);
    assert_int_equal(table_count(s->active), 200);
    del(s, "k0008");
    for (unsigned i = 0; i < 2; i++) {
        struct store_value v;
        assert_int_equal(store_get(s, NULL, slice_str(i ? "k0008" : "k0007"),
                                   STORE_OWN, &v),
                         i ? STATUS_NOT_FOUND : STATUS_OK);
        store_value_release(&v);
    }
}

/* Of several deferred writes of the group record (key "g", with the applied
 * index), only the last reaches the memtable. It must not override a later
 * delete. */
STORE_TEST(the_last_word_about_the_group_record_counts)
{
    struct store *s = filled(state);
    struct group_record r;
    struct buf bytes = {0};

    put_record(s, 1);
    put(s, "a", "1");
    put_record(s, 2);
    assert_int_equal(store_group_record(s, NULL, &bytes, &r), STATUS_OK);
    assert_int_equal(r.applied_index, 2);
    put_record(s, 3);
    del(s, "g");
    expect(s, NULL, "g", NULL);
    put_record(s, 4);
    del_range(s, "f", "h");
    expect(s, NULL, "g", NULL);
    put_record(s, 5);
    del_range(s, "f", "h");
    put_record(s, 6);
    assert_int_equal(store_flush_wait(s), STATUS_OK);
    assert_int_equal(store_flushed_record(s, &bytes, &r), STATUS_OK);
    assert_int_equal(r.applied_index, 6);
    buf_release(&bytes);
}

/* Budgets count only memtables, so deferred writes must stay small. An empty
 * memtable must mean that there is nothing to flush. */
STORE_TEST(little_is_put_off)
{
    struct fixture *f = *state;
    struct store *s = f->store;

    for (unsigned i = 0; i < 500; i++) {
        char prefix[] = {(char)('a' + i / 26), (char)('a' + i % 26), 0};
        struct store_stats stats;
        put_many(s, prefix, 4);
        store_stats(s, &stats);
        assert_int_equal(stats.memtable_bytes, table_bytes(s->active));
        assert_true(write_set_bytes(&s->put_off) <= stats.memtable_bytes / 8);
        assert_true(write_set_bytes(&s->put_off) <= (size_t)128 * 1024);
    }
}

/* Breaks if a deleted session reappears after a restart. */
STORE_TEST(what_is_deleted_once_is_gone_wherever_it_was)
{
    struct fixture *f = *state;
    const char *const keys[] = {"r-file", "r-flushing", "r-table"};

    put(f->store, keys[0], "v");
    assert_int_equal(store_flush_wait(f->store), STATUS_OK);
    put(f->store, keys[1], "v");
    assert_int_equal(store_flush_begin(f->store), STATUS_OK);
    put(f->store, keys[2], "v");
    for (unsigned i = 0; i < 3; i++) {
        expect(f->store, NULL, keys[i], "v");
        del_once(f->store, keys[i]);
        expect(f->store, NULL, keys[i], NULL);
    }
    assert_int_equal(table_count(store_table(f->store)), 2);
    assert_int_equal(store_flush_wait(f->store), STATUS_OK);
    fixture_reopen(f);
    for (unsigned i = 0; i < 3; i++)
        expect(f->store, NULL, keys[i], NULL);
}

/* A value that a worker read must not be cached if its key was deleted
 * meanwhile, even by a single delete, which leaves no tombstone. */
STORE_TEST(what_is_deleted_once_is_not_kept_for_a_worker)
{
    struct store *s = filled(state);
    struct store_view *v;

    put(s, "r", "v");
    v = store_view_take(s);
    del_once(s, "r");
    store_keep(s, v, slice_str("r"), slice_str("v"));
    store_view_unref(v);
    expect(s, NULL, "r", NULL);
}

/* Breaks if the flush fails forever because RocksDB refuses to write an empty
 * file. */
STORE_TEST(a_table_of_which_nothing_is_left_is_flushed)
{
    struct fixture *f = *state;

    for (unsigned i = 0; i < 2; i++) {
        put(f->store, i ? "r1" : "r0", "v");
        del_once(f->store, i ? "r1" : "r0");
        assert_int_equal(store_flush_wait(f->store), STATUS_OK);
    }
}
