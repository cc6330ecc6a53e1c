/* test_store_reclaim.c - deletes free disk space without further writes. */
#include "tests/unit/node/store/fixture.h"

#include <sched.h>
#include <stdio.h>
#include <unistd.h>

#include "node/store/store_private.h"

/* Too few tables to trigger a compaction, each with RECORDS records of 1
 * KiB. */
enum { TABLES = 3, RECORDS = 2000 };

static uint64_t bytes_on_disk(struct store *s)
{
    struct store_stats stats;

    store_stats(s, &stats);
    return stats.table_bytes;
}

static void flush(struct store *s)
{
    assert_int_equal(store_flush_begin(s), STATUS_OK);
    while (store_flush_busy(s))
        sched_yield();
}

/* A flush releases the old snapshot only after it has reported completion.
 * Until then, no compaction starts. */
static void wait_for_old_snapshot(struct store *s)
{
    while (store_property(s, "rocksdb.num-snapshots") > 1)
        sched_yield();
}

/* Checks once whether deleted data should be compacted away, as the event loop
 * does, but without the cooldown. */
static void look(struct store *s)
{
    atomic_store(&s->reclaim.ended_ms, 0);
    if (store_reclaim_look(s))
        flush(s);
    usleep(1000);
}

static void fill(struct fixture *f)
{
    char prefix[16];

    for (unsigned t = 0; t < TABLES; t++) {
        snprintf(prefix, sizeof prefix, "dkey%u.", t);
        put_many(f->store, prefix, RECORDS);
        flush(f->store);
    }
    assert_true(bytes_on_disk(f->store) > (uint64_t)TABLES * RECORDS * 500);
}

static struct store_env_options soon = {.reclaim_after_ms = 1};

/* Would break: a full disk could not be emptied by deleting. */
TEST(what_is_deleted_leaves_the_disk)
{
    struct fixture f;
    uint64_t before;

    fixture_init(&f, &soon);
    fixture_open(&f);
    fill(&f);
    before = bytes_on_disk(f.store);
    for (unsigned i = 0; i < RECORDS; i++) {
        char key[32];
        snprintf(key, sizeof key, "dkey0.%04u", i);
        del(f.store, key);
    }
    while (bytes_on_disk(f.store) > before / 4 * 3)
        look(f.store);
    expect(f.store, NULL, "dkey0.0007", NULL);
    del_range(f.store, "dkey1", "dkey2"); /* as when a keyspace is dropped */
    while (bytes_on_disk(f.store) > before / 2)
        look(f.store);
    expect(f.store, NULL, "dkey1.0007", NULL);
    fixture_reopen(&f);
    for (unsigned i = 0; i < RECORDS; i += 100) {
        struct store_value v;
        char key[32];
        snprintf(key, sizeof key, "dkey2.%04u", i);
        assert_int_equal(store_get(f.store, NULL, slice_str(key), STORE_ANY,
                                   &v), STATUS_OK);
        store_value_release(&v);
    }
    fixture_release(&f);
}

/* Breaks if a restart or a snapshot right after a flush keeps the keys on disk,
 * also in a keyspace that has new keys; or if every opening compacts. */
TEST(a_flushed_keyspace_leaves_the_disk_after_a_reopening)
{
    struct fixture f;
    uint64_t before;

    fixture_init(&f, &soon);
    fixture_open(&f);
    fill(&f);
    del_range(f.store, "dkey1", "dkey2");
    put_many(f.store, "dkey1-new", 10);
    flush(f.store);
    before = bytes_on_disk(f.store);
    fixture_reopen(&f);
    for (unsigned i = 0; bytes_on_disk(f.store) > before / 4 * 3; i++) {
        assert_true(i < 60000);
        look(f.store);
    }
    fixture_reopen(&f);
    assert_false(store_reclaim_look(f.store));
    assert_true(f.store->reclaim.thread_made);
    while (atomic_load(&f.store->reclaim.works))
        sched_yield();
    assert_int_equal(atomic_load(&f.store->reclaim.ended_ms), 0);
    fixture_release(&f);
}

/* Breaks if deleting large values frees no space. They are stored separately,
 * outside the range that is compacted for small records. */
TEST(deleted_large_values_leave_the_disk)
{
    enum { VALUES = 20, BYTES = 256 * 1024 };
    struct write_set w = {0};
    struct fixture f;
    char key[32];

    fixture_init(&f, &soon);
    fixture_open(&f);
    for (unsigned i = 0; i < VALUES; i++) {
        snprintf(key, sizeof key, "dlarge%02u", i);
        fill_value(key, write_set_put_reserve(&w, slice_str(key), BYTES),
                   BYTES);
    }
    assert_int_equal(store_apply(f.store, &w), STATUS_OK);
    write_set_release(&w);
    flush(f.store);
    assert_true(bytes_on_disk(f.store) > (uint64_t)VALUES / 2 * BYTES);
    for (unsigned i = 0; i < VALUES; i++) {
        snprintf(key, sizeof key, "dlarge%02u", i);
        del(f.store, key);
    }
    while (bytes_on_disk(f.store) > BYTES)
        look(f.store);
    fixture_release(&f);
}

/* Breaks if deleted data that a view kept alive through a compaction stays on
 * disk until the next write. */
TEST(what_a_reader_kept_leaves_it_later)
{
    struct store_view *view;
    struct fixture f;
    uint64_t before;
    char key[32];

    fixture_init(&f, &soon);
    fixture_open(&f);
    fill(&f);
    before = bytes_on_disk(f.store);
    view = store_view_take(f.store);
    for (unsigned i = 0; i < RECORDS; i++) {
        snprintf(key, sizeof key, "dkey0.%04u", i);
        del(f.store, key);
    }
    flush(f.store);
    usleep(5000);
    assert_false(store_reclaim_look(f.store));
    /* Compacting now would free nothing, as the next lines show. */
    assert_false(f.store->reclaim.thread_made);
    rocksdb_compact_range_cf(f.store->db, f.store->cf, NULL, 0, NULL, 0);
    assert_true(bytes_on_disk(f.store) > before / 4 * 3);
    store_view_unref(view);
    while (bytes_on_disk(f.store) > before / 4 * 3)
        look(f.store);
    fixture_release(&f);
}

/* Breaks if a store is compacted over and over, either without deletes or under
 * continuous deletes. */
TEST(reclaiming_needs_deletes_and_a_cooldown)
{
    struct fixture f;

    fixture_init(&f, &soon);
    fixture_open(&f);
    put(f.store, "dkey", "v");
    flush(f.store);
    del(f.store, "r-session"); /* internal records do not count */
    usleep(5000);
    assert_false(store_reclaim_look(f.store));
    assert_false(f.store->reclaim.thread_made);
    del(f.store, "dkey");
    usleep(5000);
    assert_true(store_reclaim_look(f.store)); /* the delete needs a flush */
    flush(f.store);
    wait_for_old_snapshot(f.store);
    assert_false(store_reclaim_look(f.store));
    assert_true(f.store->reclaim.thread_made);
    while (atomic_load(&f.store->reclaim.works))
        sched_yield();
    del(f.store, "dkey");
    usleep(5000);
    assert_false(store_reclaim_look(f.store));
    store_env_space(f.env, true);
    /* Make the cooldown independent of machine speed. */
    atomic_store(&f.store->reclaim.took_ms, 10);
    atomic_store(&f.store->reclaim.ended_ms, store_now_ms() - 1000);
    assert_true(store_reclaim_look(f.store));
    fixture_release(&f);
}

/* Breaks if compacting a large store blocks shutdown or the removal of a
 * replica. */
TEST(closing_ends_it)
{
    struct fixture f;

    for (unsigned round = 0; round < 5; round++) {
        fixture_init(&f, &soon);
        fixture_open(&f);
        fill(&f);
        for (unsigned t = 0; t < TABLES; t++) {
            char key[16];
            snprintf(key, sizeof key, "dkey%u.0000", t);
            del(f.store, key);
        }
        usleep(2000);
        assert_true(store_reclaim_look(f.store));
        flush(f.store);
        assert_false(store_reclaim_look(f.store));
        usleep(round * 4000);
        fixture_reopen(&f);
        expect(f.store, NULL, "dkey1.0000", NULL);
        fixture_release(&f);
    }
}

/* Would break: a trim each second postpones other reclaiming or causes endless
 * compactions, or trimmed history never leaves an idle store. */
TEST(history_is_compacted_only_on_request)
{
    const struct slice begin = slice_str("~i"), end = slice_str("~i2");
    struct fixture f;
    uint64_t bytes;

    fixture_init(&f, &soon);
    fixture_open(&f);
    put_many(f.store, "~i1", RECORDS);
    put(f.store, "~i2", "kept");
    flush(f.store);
    del_range(f.store, "~i", "~i2");
    assert_int_equal(f.store->reclaim.last_ms, 0);
    bytes = store_file_bytes(f.store, begin, end);
    assert_true(bytes > (uint64_t)RECORDS * 500);
    store_reclaim_trimmed(f.store, begin, end, bytes, false);
    while (bytes_on_disk(f.store) > bytes / 10)
        look(f.store);
    expect(f.store, NULL, "~i2", "kept");
    fixture_release(&f);
}

/* Would break: each trim empties the row cache, or leaves stale rows in it. */
TEST(trimming_keeps_the_row_cache)
{
    struct store_value v;
    struct fixture f;

    fixture_init(&f, NULL);
    fixture_open(&f);
    put(f.store, "dkey", "value");
    put(f.store, "~i1", "image");
    flush(f.store);
    for (unsigned i = 0; i < 4; i++) {
        expect(f.store, NULL, "dkey", "value");
        expect(f.store, NULL, "~i1", "image");
    }
    del_range(f.store, "~i", "~i2");
    expect(f.store, NULL, "~i1", NULL);
    assert_int_equal(store_get(f.store, NULL, slice_str("dkey"), STORE_ANY, &v),
                     STATUS_OK);
    assert_non_null(v.rows);
    store_value_release(&v);
    fixture_release(&f);
}

/* Breaks if a store with continuous deletes, such as expiries, is flushed every
 * second but never compacted. */
TEST(it_begins_although_more_is_deleted)
{
    struct fixture f;

    fixture_init(&f, &soon);
    fixture_open(&f);
    put(f.store, "dkey", "v");
    flush(f.store);
    del(f.store, "dkey");
    usleep(5000);
    assert_true(store_reclaim_look(f.store));
    assert_int_equal(store_flush_begin(f.store), STATUS_OK);
    del(f.store, "dkey"); /* too late for this flush */
    while (store_flush_busy(f.store))
        sched_yield();
    wait_for_old_snapshot(f.store);
    assert_false(store_reclaim_look(f.store));
    assert_true(f.store->reclaim.thread_made);
    while (atomic_load(&f.store->reclaim.works))
        sched_yield();
    atomic_store(&f.store->reclaim.ended_ms, 0);
    usleep(5000);
    assert_true(store_reclaim_look(f.store)); /* the second delete is pending */
    fixture_release(&f);
}

/* Runs reclaim checks until no work is pending. */
static void look_to_the_end(struct store *s)
{
    do
        look(s);
    while (s->reclaim.first_ms || s->reclaim.taken_ms ||
           atomic_load(&s->reclaim.works));
}

static void delete_singly(struct store *s)
{
    char key[32];

    for (unsigned i = 0; i < RECORDS; i++) {
        snprintf(key, sizeof key, "dkey0.%04u", i);
        del(s, key);
    }
}

static void delete_as_range(struct store *s)
{
    del_range(s, "dkey0", "dkey1");
}

/* Breaks if the disk stays full because the node restarted before reclaiming
 * the space. */
TEST(a_restart_does_not_forget_what_was_deleted)
{
    void (*const ways[])(struct store *) = {delete_singly, delete_as_range};
    struct fixture f;

    for (unsigned i = 0; i < ARRAY_LEN(ways); i++) {
        uint64_t before;
        fixture_init(&f, &soon);
        fixture_open(&f);
        put_many(f.store, "dkey0.", RECORDS);
        put(f.store, "dkey1", "stays");
        flush(f.store);
        before = bytes_on_disk(f.store);
        ways[i](f.store);
        flush(f.store);
        fixture_reopen(&f);
        look_to_the_end(f.store);
        /* While the disk has room, only a flushed keyspace is compacted. */
        assert_int_equal(bytes_on_disk(f.store) < before / 10,
                         ways[i] == delete_as_range);
        store_env_space(f.env, true);
        look_to_the_end(f.store);
        assert_true(bytes_on_disk(f.store) < before / 10);
        expect(f.store, NULL, "dkey1", "stays");
        fixture_release(&f);
    }
}

/* Breaks if a restart forgets deleted large values, which have their own
 * files. */
TEST(a_restart_remembers_deleted_large_values)
{
    enum { BYTES = 256 * 1024 };
    struct write_set w = {0};
    struct fixture f;

    fixture_init(&f, &soon);
    fixture_open(&f);
    fill_value("dlarge", write_set_put_reserve(&w, slice_str("dlarge"), BYTES),
               BYTES);
    assert_int_equal(store_apply(f.store, &w), STATUS_OK);
    write_set_release(&w);
    flush(f.store);
    /* Overwriting makes the separately stored large value garbage, although no
     * key is deleted. */
    put(f.store, "dlarge", "small");
    flush(f.store);
    fixture_reopen(&f);
    store_env_space(f.env, true);
    look_to_the_end(f.store);
    assert_true(bytes_on_disk(f.store) < BYTES / 10);
    expect(f.store, NULL, "dlarge", "small");
    fixture_release(&f);
}

/* Breaks if each start on a full disk rewrites all stores. */
TEST(a_restart_compacts_nothing_where_no_key_went)
{
    struct fixture f;

    fixture_init(&f, &soon);
    fixture_open(&f);
    put_many(f.store, "dkey", 10);
    flush(f.store);
    del(f.store, "r-session");
    flush(f.store);
    fixture_reopen(&f);
    store_env_space(f.env, true);
    look_to_the_end(f.store);
    assert_int_equal(atomic_load(&f.store->reclaim.ended_ms), 0);
    fixture_release(&f);
}

/* Asks for a compaction during a long pause, and waits for it. */
static void reclaim_now(struct store *s, bool all)
{
    atomic_store(&s->reclaim.took_ms, 3600000);
    atomic_store(&s->reclaim.ended_ms, store_now_ms());
    assert_false(store_reclaim_look(s));
    assert_false(atomic_load(&s->reclaim.works));
    store_reclaim_now(s, all);
    do {
        if (store_reclaim_look(s))
            flush(s);
        sched_yield();
    } while (s->reclaim.taken_ms);
    while (atomic_load(&s->reclaim.works))
        sched_yield();
}

/* Breaks if an idle store keeps deleted records: after point or range deletes,
 * before or after a restart. */
TEST(an_idle_store_does_not_wait_for_the_pause)
{
    for (unsigned i = 0; i < 4; i++) {
        const bool restarts = i / 2;
        struct fixture f;
        uint64_t before;
        fixture_init(&f, &soon);
        fixture_open(&f);
        put_many(f.store, "dkey0.", RECORDS);
        put(f.store, "dkey1", "stays");
        flush(f.store);
        before = bytes_on_disk(f.store);
        (i % 2 ? delete_singly : delete_as_range)(f.store);
        if (restarts) {
            flush(f.store);
            fixture_reopen(&f);
            f.store->reclaim.searched = true;
        }
        reclaim_now(f.store, restarts);
        assert_true(bytes_on_disk(f.store) < before / 10);
        expect(f.store, NULL, "dkey1", "stays");
        assert_false(store_reclaim_look(f.store));
        assert_false(atomic_load(&f.store->reclaim.works));
        fixture_release(&f);
    }
}

/* Such keys leave no tombstone, so nothing else would ask for a flush. */
TEST(an_idle_store_frees_keys_that_never_reached_a_file)
{
    uint8_t first[LAYOUT_PAGE_KEY_BYTES], end[LAYOUT_PAGE_KEY_BYTES];
    struct write_set w = {0};
    struct store_usage u;
    struct fixture f;

    fixture_init(&f, &soon);
    fixture_open(&f);
    put_many(f.store, "dkey0.", RECORDS);
    assert_true(store_usage(f.store, &u));
    assert_int_equal(u.keys, RECORDS);
    delete_singly(f.store);
    assert_true(store_usage(f.store, &u));
    assert_int_equal(u.keys, 0);
    assert_true(MIN_OF(u.bytes, u.written_bytes) > (uint64_t)RECORDS * 1000);
    reclaim_now(f.store, false);
    write_set_delete(&w, layout_page_key(first, 0, 1, 5));
    write_set_delete_range(&w, layout_page_key(first, 0, 1, 10),
                           layout_page_key(end, 0, 1, 310));
    assert_int_equal(store_apply(f.store, &w), STATUS_OK);
    write_set_release(&w);
    assert_true(store_usage(f.store, &u));
    assert_true(u.bytes < (uint64_t)RECORDS * 50);
    assert_int_equal(u.deleted_pages, 301);
    fixture_release(&f);
}

/* Breaks if a few expiring keys have a quiet store rewritten every minute. */
TEST(a_trickle_of_deletes_waits_longer_than_many)
{
    struct store_reclaim *r;
    struct fixture f;

    fixture_init(&f, &soon);
    fixture_open(&f);
    r = &f.store->reclaim;
    put_many(f.store, "dkey0.", RECORDS);
    reclaim_now(f.store, false);
    del(f.store, "dkey0.0007");
    usleep(5000);
    atomic_store(&r->took_ms, 1);
    atomic_store(&r->ended_ms, store_now_ms() - 61000);
    assert_false(store_reclaim_look(f.store));
    delete_singly(f.store);
    usleep(5000);
    assert_true(store_reclaim_look(f.store));
    fixture_release(&f);
}
