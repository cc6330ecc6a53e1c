/* test_replica_id.c - the replica ID in a group's directory, and the removal of
 * that directory. */
#include "tests/unit/node/shell/bare.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "node/shell/datadir/damaged_data.h"
#include "node/shell/datadir/replica_id.h"
#include "node/shell/store/stores.h"
#include "node/store/store.h"

static int setup(void **state)
{
    struct bare *b = bare_setup(state);
    struct store_env_options o = {0};

    b->n.env = store_env_new(&o);
    return 0;
}

static int teardown(void **state)
{
    struct bare *b = *state;

    store_env_free(b->n.env);
    return bare_teardown(state);
}

static void must_be(struct bare *b, uint32_t group, uint64_t replica,
                    uint64_t epoch)
{
    struct placed p;

    assert_int_equal(replica_id_read(&b->n, group, &p), STATUS_OK);
    assert_int_equal(p.group, group);
    assert_int_equal(p.replica, replica);
    assert_int_equal(p.epoch, epoch);
}

static void seen(void *arg, uint32_t group)
{
    *(uint32_t *)arg |= 1u << group;
}

#define FIXTURE_TEST(f) TEST_WITH(f, setup, teardown)

/* Breaks if a replica's data is used under its successor's ID. */
FIXTURE_TEST(the_id_lies_beside_the_data)
{
    struct bare *b = *state;
    uint32_t groups = 0;

    must_be(b, 3, 0, 0);
    assert_int_equal(replica_id_list(&b->n, seen, &groups), STATUS_OK);
    assert_int_equal(groups, 0);
    assert_int_equal(replica_id_write(&b->n, 3, 70, 9), STATUS_OK);
    assert_int_equal(replica_id_write(&b->n, 5, 71, 10), STATUS_OK);
    must_be(b, 3, 70, 9);
    must_be(b, 5, 71, 10);
    assert_int_equal(replica_id_list(&b->n, seen, &groups), STATUS_OK);
    assert_int_equal(groups, 1u << 3 | 1u << 5);
}

/* Breaks if a diverged replica rejoins after a restart, or its successor
 * inherits the quarantine. */
FIXTURE_TEST(a_diverged_replica_stays_quarantined)
{
    struct bare *b = *state;
    struct placed p;

    assert_int_equal(replica_id_set_aside(&b->n, 3), STATUS_NOT_FOUND);
    assert_int_equal(replica_id_write(&b->n, 3, 70, 9), STATUS_OK);
    assert_int_equal(replica_id_read(&b->n, 3, &p), STATUS_OK);
    assert_false(p.differs);
    assert_int_equal(replica_id_set_aside(&b->n, 3), STATUS_OK);
    must_be(b, 3, 70, 9);
    assert_int_equal(replica_id_read(&b->n, 3, &p), STATUS_OK);
    assert_true(p.differs);
    assert_int_equal(replica_id_write(&b->n, 3, 71, 10), STATUS_OK);
    assert_int_equal(replica_id_read(&b->n, 3, &p), STATUS_OK);
    assert_false(p.differs);
}

/* A flipped bit must not yield another replica's ID. */
FIXTURE_TEST(a_damaged_id_is_none)
{
    struct bare *b = *state;

    assert_int_equal(replica_id_write(&b->n, 3, 70, 9), STATUS_OK);
    file_flip(path_of(b->n.dir.path, "groups/3/replica"), 14);
    must_be(b, 3, 0, 0);
}

static void make_store(struct bare *b, uint32_t group)
{
    struct write_set set = {0};

    write_set_put(&set, slice_str("k"), slice_str("v"));
    assert_int_equal(stores_create(&b->n, group, &set, b->error), STATUS_OK);
    write_set_release(&set);
}

/* Breaks if a removed replica's files remain, or unrelated files are deleted
 * with them. */
FIXTURE_TEST(only_replica_files_are_removed)
{
    struct bare *b = *state;

    /* Nothing to remove yet. */
    assert_int_equal(replica_id_remove(&b->n, 3), STATUS_OK);
    assert_int_equal(replica_id_write(&b->n, 3, 70, 9), STATUS_OK);
    make_store(b, 3);
    assert_int_equal(replica_id_remove(&b->n, 3), STATUS_OK);
    assert_false(file_exists(path_of(b->n.dir.path, "groups/3")));

    assert_int_equal(replica_id_write(&b->n, 3, 70, 9), STATUS_OK);
    make_store(b, 3);
    file_put(path_of(b->n.dir.path, "groups/3/notes"), slice_str("mine"));
    assert_int_equal(replica_id_remove(&b->n, 3), STATUS_OK);
    assert_true(file_exists(path_of(b->n.dir.path, "groups/3/notes")));
    assert_false(file_exists(path_of(b->n.dir.path, "groups/3/store-0")));
    must_be(b, 3, 0, 0);
}

/* Breaks if files are deleted while a worker still reads them. */
FIXTURE_TEST(a_store_that_is_open_stays)
{
    struct bare *b = *state;
    char dir[600];
    struct store_options o = {.dir = dir, .mode = STORE_OPEN};
    struct store *s;

    assert_int_equal(replica_id_write(&b->n, 3, 70, 9), STATUS_OK);
    make_store(b, 3);
    snprintf(dir, sizeof dir, "%.500s/groups/3/store-0", b->n.dir.path);
    assert_int_equal(store_open(b->n.env, &o, &s, NULL, 0), STATUS_OK);
    assert_int_equal(replica_id_remove(&b->n, 3), STATUS_BUSY);
    must_be(b, 3, 70, 9);
    store_close(s);
    assert_int_equal(replica_id_remove(&b->n, 3), STATUS_OK);
    must_be(b, 3, 0, 0);
}

/* Breaks if the set-aside data of a damaged replica is kept until writes are
 * refused for lack of space, because the space that compactions need was not
 * counted. */
FIXTURE_TEST(what_was_kept_goes_before_sets_are_refused)
{
    struct bare *b = *state;
    uv_loop_t *uv = b->n.loops[0].uv;

    b->n.o.disk_reserve_bytes = 100;
    damaged_data_add(&b->n, 1, 7);
    b->n.disk_free = 250;
    damaged_data_tick(&b->n);
    assert_int_equal(uv->active_reqs.count, 0);
    b->n.disk_needs = 100;
    damaged_data_tick(&b->n);
    while (uv->active_reqs.count)
        uv_run(uv, UV_RUN_ONCE);
    assert_int_equal(damaged_data_bytes(&b->n), 0);
    damaged_data_free(&b->n);
}

/* Breaks if a damaged store that should be kept is deleted because listing its
 * directory failed for lack of file descriptors. */
FIXTURE_TEST(a_folder_that_cannot_be_listed_is_not_empty)
{
    struct bare *b = *state;
    enum status st;

    make_store(b, 3);
    no_files(true);
    st = replica_id_keep(&b->n, 3);
    no_files(false);
    assert_int_equal(st, STATUS_IO_ERROR);
    assert_int_equal(replica_id_keep(&b->n, 3), STATUS_OK);
    assert_int_equal(replica_id_keep(&b->n, 3), STATUS_NOT_FOUND);
}

/* Breaks if an ID file that cannot be opened counts as having no quarantine
 * mark. */
FIXTURE_TEST(running_out_of_descriptors_is_an_error)
{
    struct bare *b = *state;
    struct placed p;
    enum status st;

    assert_int_equal(replica_id_write(&b->n, 3, 70, 9), STATUS_OK);
    no_files(true);
    st = replica_id_read(&b->n, 3, &p);
    no_files(false);
    assert_int_equal(st, STATUS_BUSY);
}
