/* store_scrub.c - see store_scrub.h. */
#include "node/store/store_scrub.h"

#include <stdlib.h>

#include "node/store/store_private.h"

enum {
    OPEN_FILES = 20, /* RocksDB's minimum; each open file pins its index */
    AHEAD_BYTES = 256 << 10,
    RECORD_BYTES = 64, /* fixed cost charged for each record */
};

struct store_scrub {
    struct store_env *env;
    struct rocks_place place;
    rocksdb_t *db; /* NULL: not open yet */
    rocksdb_readoptions_t *how;
    rocksdb_iterator_t *it;
};

struct store_scrub *store_scrub_new(struct store_env *env, const char *dir)
{
    struct store_scrub *s = xcalloc(1, sizeof *s);

    s->env = env;
    s->place.dir = dir;
    return s;
}

void store_scrub_free(struct store_scrub *s)
{
    if (s && s->db) {
        rocksdb_iter_destroy(s->it);
        rocksdb_readoptions_destroy(s->how);
        rocksdb_close(s->db);
    }
    free(s);
}

/* Returns options with a private block cache. The shared cache identifies a
 * table by content, not by path, and would return blocks that the live store
 * read before they were damaged. Pinning makes RocksDB read every index and
 * filter partition when it opens a table. */
static rocksdb_options_t *options_of(const struct store_env *env)
{
    rocksdb_options_t *o = store_options_with(
        env->base, "block_based_table_factory={block_cache=1M;"
                   "metadata_cache_options={partition_pinning=kAll}}");

    rocksdb_options_set_max_open_files(o, OPEN_FILES);
    rocksdb_options_set_skip_stats_update_on_db_open(o, 1);
    /* Never seek past a key's older values, so that their blocks are read. */
    rocksdb_options_set_max_sequential_skip_in_iterations(o, UINT64_MAX);
    return o;
}

/* Converts RocksDB's error to the scrub's status, and frees `err`. */
static enum status verdict(const struct store_scrub *s, char *err)
{
    enum status st = rocks_open_status(err);

    (void)rocks_error(s->place, "scrub", err, NULL, 0);
    return st;
}

/* Opens the store and an iterator. The iterator ignores range deletions, since
 * RocksDB may drop an error while skipping one (checked_iter.h). */
static enum status begin(struct store_scrub *s)
{
    rocksdb_options_t *o = options_of(s->env);
    char *err = NULL;

    s->db = rocksdb_open_for_read_only(o, s->place.dir, 0, &err);
    rocksdb_options_destroy(o);
    if (!s->db)
        return verdict(s, err);
    s->how = rocksdb_readoptions_create();
    rocksdb_readoptions_set_fill_cache(s->how, 0);
    rocksdb_readoptions_set_ignore_range_deletions(s->how, 1);
    rocksdb_readoptions_set_readahead_size(s->how, AHEAD_BYTES);
    s->it = rocksdb_create_iterator(s->db, s->how);
    rocksdb_iter_seek_to_first(s->it);
    return STATUS_OK;
}

enum status store_scrub_step(struct store_scrub *s, size_t bytes)
{
    enum status st = s->db ? STATUS_OK : begin(s);
    char *err = NULL;
    size_t seen = 0;

    if (st != STATUS_OK)
        return st;
    while (rocksdb_iter_valid(s->it)) {
        size_t key, value;
        if (seen >= bytes)
            return STATUS_INCOMPLETE;
        (void)rocksdb_iter_key(s->it, &key);
        (void)rocksdb_iter_value(s->it, &value);
        seen += key + value + RECORD_BYTES;
        rocksdb_iter_next(s->it);
    }
    rocksdb_iter_get_error(s->it, &err);
    return verdict(s, err);
}
