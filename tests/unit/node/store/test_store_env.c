/* test_store_env.c - several stores share one budget and one account. */
#include "tests/unit/node/store/fixture.h"

#include <dirent.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "node/store/store_iter.h"

/* A shutdown frees the env when no store is open: a wrong count frees it under
 * a running one, or waits for ever. */
static void the_count_follows_opens_and_closes(void **state)
{
    struct fixture f, g;
    struct store_env *env_of_g;

    (void)state;
    fixture_init(&f, NULL);
    fixture_init(&g, NULL);
    env_of_g = g.env;
    g.env = f.env;
    assert_int_equal(store_env_open_count(f.env), 0);
    fixture_open(&f);
    fixture_open(&g);
    assert_int_equal(store_env_open_count(f.env), 2);
    store_close(f.store);
    f.store = NULL;
    assert_int_equal(store_env_open_count(f.env), 1);
    expect(g.store, NULL, "k", NULL);
    store_close(g.store);
    g.store = NULL;
    assert_int_equal(store_env_open_count(f.env), 0);
    g.env = env_of_g;
    fixture_release(&g);
    fixture_release(&f);
    store_env_free(NULL);
}

/* The cache is the node's largest piece of memory: reading more than its
 * budget must not make it grow beyond. */
static void the_block_cache_keeps_its_budget(void **state)
{
    struct store_env_options options = {.cache_bytes = 512 * 1024};
    struct store_env_stats stats;
    struct store_value v;
    struct fixture f;
    char key[16];

    (void)state;
    fixture_init(&f, &options);
    fixture_open(&f);
    put_many(f.store, "k", 4000);
    assert_int_equal(store_flush_wait(f.store), STATUS_OK);
    for (int i = 0; i < 4000; i++) {
        snprintf(key, sizeof key, "k%04d", i);
        assert_int_equal(store_get(f.store, NULL, slice_str(key), STORE_ANY,
                                   &v), STATUS_OK);
        store_value_release(&v);
    }
    store_env_stats(f.env, &stats);
    assert_true(stats.cache_bytes > 100 * 1024);
    assert_true(stats.cache_bytes < 700 * 1024);
    fixture_release(&f);
}

/* A value stays whole while it is held, whatever the cache evicts. */
static void a_held_value_is_pinned(void **state)
{
    struct store_env_options options = {.cache_bytes = 64 * 1024};
    struct store_env_stats stats;
    struct store_value held, v;
    struct fixture f;
    char key[16], value[1024];

    (void)state;
    fixture_init(&f, &options);
    fixture_open(&f);
    put_many(f.store, "k", 1000);
    assert_int_equal(store_flush_wait(f.store), STATUS_OK);
    assert_int_equal(store_get(f.store, NULL, slice_str("k0000"), STORE_ANY,
                               &held), STATUS_OK);
    for (int i = 1; i < 1000; i++) {
        snprintf(key, sizeof key, "k%04d", i);
        assert_int_equal(store_get(f.store, NULL, slice_str(key), STORE_ANY,
                                   &v), STATUS_OK);
        store_value_release(&v);
    }
    store_env_stats(f.env, &stats);
    assert_true(stats.cache_pinned_bytes > 0);
    assert_int_equal(held.bytes.size, 1024);
    fill_value("k0000", value, sizeof value);
    assert_memory_equal(held.bytes.data, value, sizeof value);
    store_value_release(&held);
    fixture_release(&f);
}

/* The policy of the process's threads with this name; -1: they differ, or there
 * is none. */
static int policy_of(const char *name)
{
    DIR *d = opendir("/proc/self/task");
    struct dirent *e;
    int found = -1, n = 0;

    assert_non_null(d);
    while ((e = readdir(d))) {
        char path[300], is[32] = "";
        FILE *f;
        int policy;
        if (e->d_name[0] == '.')
            continue;
        snprintf(path, sizeof path, "/proc/self/task/%s/comm", e->d_name);
        f = fopen(path, "r");
        if (f && !fgets(is, sizeof is, f))
            is[0] = 0;
        if (f)
            fclose(f);
        if (strncmp(is, name, strlen(name)) != 0)
            continue;
        policy = sched_getscheduler((int)strtol(e->d_name, NULL, 10));
        found = n++ && policy != found ? -1 : policy;
    }
    closedir(d);
    return found;
}

/* Would break: compactions keep the loops from the processors, until the next
 * tick. */
static void compactions_are_patient_and_who_opens_a_store_is_not(void **state)
{
    struct fixture f;

    (void)state;
    fixture_init(&f, NULL);
    fixture_open(&f);
    assert_int_equal(policy_of("rocksdb:low"), SCHED_BATCH);
    assert_int_equal(sched_getscheduler(0), SCHED_OTHER);
    fixture_release(&f);
}

/* How many descriptors point into `dir`. */
static unsigned open_in(const char *dir)
{
    DIR *d = opendir("/proc/self/fd");
    struct dirent *e;
    unsigned n = 0;

    assert_non_null(d);
    while ((e = readdir(d))) {
        char path[300], to[512];
        ssize_t size;
        snprintf(path, sizeof path, "/proc/self/fd/%.200s", e->d_name);
        size = readlink(path, to, sizeof to - 1);
        if (size > 0) {
            to[size] = 0;
            n += !strncmp(to, dir, strlen(dir));
        }
    }
    closedir(d);
    return n;
}

/* Broken: what lies in a table that is not open was there, and had no bytes:
 * the replica was taken for damaged. */
static void expect_or_wait(struct store *s, const char *key, const char *value)
{
    struct store_value v;
    enum status status =
        store_get(s, NULL, slice_str(key), STORE_CACHE_ONLY, &v);

    if (status != STATUS_INCOMPLETE) {
        assert_int_equal(status, STATUS_OK);
        assert_true(slice_equal(v.bytes, slice_str(value)));
    }
    store_value_release(&v);
}

/* Would break: a thousand groups, each with some tables, need more files than
 * the node may have open, and then nothing works any more. */
static void a_store_keeps_to_its_part_of_the_files(void **state)
{
    enum { TABLES = 24 };
    struct store_env_options o = {.no_compaction = true};
    struct fixture f;
    char key[16];

    (void)state;
    fixture_init(&f, &o);
    fixture_open(&f);
    for (unsigned i = 0; i < TABLES; i++) {
        snprintf(key, sizeof key, "key%u", i);
        put(f.store, key, "v");
        assert_int_equal(store_flush_wait(f.store), STATUS_OK);
    }
    assert_true(open_in(f.dir) >= TABLES);
    store_close(f.store);
    f.store = NULL;
    store_env_limit_files(f.env, STORE_FILES_MIN);
    fixture_open(&f);
    for (unsigned round = 0; round < 2; round++)
        for (unsigned i = 0; i < TABLES; i++) {
            snprintf(key, sizeof key, "key%u", i);
            expect_or_wait(f.store, key, "v");
            expect(f.store, NULL, key, "v");
            assert_true(open_in(f.dir) <= STORE_FILES_MIN);
        }
    put(f.store, "more", "w");
    assert_int_equal(store_flush_wait(f.store), STATUS_OK);
    expect(f.store, NULL, "more", "w");
    assert_true(open_in(f.dir) <= STORE_FILES_MIN);
    fixture_release(&f);
}

/* How each way of reading `key` ends. */
static void read_each_way(struct store *s, const char *key, enum status ends[3])
{
    const struct slice k = slice_str(key);
    const struct store_iter_options o = {.lower = k, .tier = STORE_ANY};
    struct store_view *view = store_view_take(s);
    struct store_iter *it = store_iter_new(view, &o);
    struct store_value v;
    enum status its;

    ends[0] = store_get(s, view, k, STORE_ANY, &v);
    store_value_release(&v);
    ends[1] = store_multi_get(s, view, &k, 1, STORE_ANY, &v, &its);
    store_value_release(&v);
    for (store_iter_first(it); store_iter_valid(it);)
        store_iter_next(it);
    ends[2] = store_iter_status(it);
    store_iter_free(it);
    store_view_unref(view);
}

/* Would break: a whole store is given up as damaged because the machine was
 * short of files for a moment, when a table had to be opened. */
static void reads_stall_while_no_table_can_be_opened(void **state)
{
    enum { TABLES = 24 };
    struct store_env_options o = {.no_compaction = true};
    enum status ends[TABLES][3];
    unsigned stalled[3] = {0};
    struct rlimit usual, none;
    char keys[TABLES][16];
    struct fixture f;

    (void)state;
    fixture_init(&f, &o);
    store_env_limit_files(f.env, STORE_FILES_MIN);
    fixture_open(&f);
    for (unsigned i = 0; i < TABLES; i++) {
        (void)snprintf(keys[i], sizeof keys[i], "key%u", i);
        put(f.store, keys[i], "v");
        assert_int_equal(store_flush_wait(f.store), STATUS_OK);
    }
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &usual), 0);
    none = (struct rlimit){0, usual.rlim_max};
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &none), 0);
    for (unsigned i = 0; i < TABLES; i++)
        read_each_way(f.store, keys[i], ends[i]);
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &usual), 0);
    for (unsigned i = 0; i < TABLES; i++) {
        for (unsigned way = 0; way < 3; way++) {
            assert_true(ends[i][way] == STATUS_OK ||
                        ends[i][way] == STATUS_STALLED);
            stalled[way] += ends[i][way] == STATUS_STALLED;
        }
        read_each_way(f.store, keys[i], ends[i]);
        for (unsigned way = 0; way < 3; way++)
            assert_int_equal(ends[i][way], STATUS_OK);
        expect(f.store, NULL, keys[i], "v");
    }
    assert_true(stalled[0] && stalled[1] && stalled[2]);
    fixture_release(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_count_follows_opens_and_closes),
        cmocka_unit_test(the_block_cache_keeps_its_budget),
        cmocka_unit_test(a_held_value_is_pinned),
        cmocka_unit_test(
            compactions_are_patient_and_who_opens_a_store_is_not),
        cmocka_unit_test(a_store_keeps_to_its_part_of_the_files),
        cmocka_unit_test(reads_stall_while_no_table_can_be_opened),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
