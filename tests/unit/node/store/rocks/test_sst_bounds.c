/* test_sst_bounds.c - the keys at which the tables of a level meet. */
#include "tests/unit/node/store/fixture.h"

#include <stdio.h>

#include "node/store/rocks/sst_bounds.h"
#include "node/store/store_private.h"

/* Ingests a table of these two keys into the lowest level where it overlaps no
 * other table. */
static void add_table(struct fixture *f, const char *first, const char *last)
{
    rocksdb_envoptions_t *env = rocksdb_envoptions_create();
    rocksdb_sstfilewriter_t *w =
        rocksdb_sstfilewriter_create(env, f->env->base);
    char path[400], *error = NULL;

    (void)snprintf(path, sizeof path, "%s/table", f->root);
    rocksdb_sstfilewriter_open(w, path, &error);
    rocksdb_sstfilewriter_put(w, first, strlen(first), "", 0, &error);
    rocksdb_sstfilewriter_put(w, last, strlen(last), "", 0, &error);
    rocksdb_sstfilewriter_finish(w, &error);
    rocksdb_ingest_external_file(f->store->db, &(const char *){path}, 1,
                                 f->env->ingest, &error);
    assert_null(error);
    rocksdb_sstfilewriter_destroy(w);
    rocksdb_envoptions_destroy(env);
}

/* Asserts that `e` holds exactly the one-letter keys in `letters`. */
static void must_be(const struct sst_bounds *e, const char *letters)
{
    assert_int_equal(e->n, strlen(letters));
    for (size_t i = 0; i < e->n; i++)
        assert_true(slice_equal(e->keys[i], slice_of(letters + i, 1)));
}

/* Breaks if the cached bounds miss new tables, or each scan lists all files. */
TEST_WITH(they_are_listed_anew_when_tables_have_changed,
          fixture_setup, fixture_teardown)
{
    struct fixture *f = *state;
    struct sst_bounds *before, *again, *after;

    add_table(f, "m", "n");
    before = sst_bounds_take(f->store);
    again = sst_bounds_take(f->store);
    assert_ptr_equal(again, before);
    add_table(f, "u", "v");
    add_table(f, "c", "d");
    after = sst_bounds_take(f->store);
    must_be(before, "");
    must_be(after, "dmnu");
    assert_int_equal(sst_bounds_before(after, slice_str("a"), true), 0);
    assert_int_equal(sst_bounds_before(after, slice_str("m"), false), 1);
    assert_int_equal(sst_bounds_before(after, slice_str("m"), true), 2);
    assert_int_equal(sst_bounds_before(after, slice_str("z"), false), 4);
    sst_bounds_unref(before);
    sst_bounds_unref(again);
    sst_bounds_unref(after);
}
