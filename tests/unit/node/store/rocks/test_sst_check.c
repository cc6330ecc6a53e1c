/* test_sst_check.c - verifying SST files piece by piece while they are sent. */
#include "tests/unit/node/store/fixture.h"

#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/store/rocks/sst_check.h"
#include "node/store/store_private.h"

enum { PIECE = 10000, WHOLE = -1, KEYS = 600 };

/* Status of the last piece that send_file() checked. */
static enum status verdict;

/* Verifies an SST file piece by piece, as a snapshot's sender does. Returns the
 * offset of the first refused piece, or WHOLE if there is none. */
static off_t send_file(const char *path)
{
    struct sst_check *c = sst_check_new();
    int fd = open(path, O_RDONLY);
    uint8_t piece[PIECE];
    off_t at = 0;
    ssize_t n;

    while ((n = pread(fd, piece, PIECE, at)) > 0) {
        verdict =
            sst_check_piece(c, 1, fd, (uint64_t)at, slice_of(piece, (size_t)n));
        if (verdict != STATUS_OK)
            break;
        at += n;
    }
    close(fd);
    sst_check_free(c);
    return n ? at : WHOLE;
}

static off_t size_of(const char *path)
{
    struct stat st;

    assert_int_equal(stat(path, &st), 0);
    return st.st_size;
}

static bool is_withheld(const char *path, off_t at)
{
    off_t refused;

    flip_bit(path, at);
    refused = send_file(path);
    flip_bit(path, at);
    return refused != WHOLE && refused <= at;
}

/* Writes a table and returns its path. Takes ownership of `o`. */
static const char *write_table(struct fixture *f, rocksdb_options_t *o)
{
    rocksdb_sstfilewriter_t *w = rocksdb_sstfilewriter_create(f->env->files, o);
    char key[64], value[200] = {0}, *err = NULL;
    static char path[400];

    snprintf(path, sizeof path, "%s/table", f->root);
    rocksdb_sstfilewriter_open(w, path, &err);
    for (unsigned i = 0; i < KEYS; i++) {
        snprintf(key, sizeof key, "d%040u", i);
        rocksdb_sstfilewriter_put(w, key, 41, value, sizeof value, &err);
        if (i % 50 == 0)
            rocksdb_sstfilewriter_delete_range(w, key, 41, "e", 1, &err);
    }
    rocksdb_sstfilewriter_finish(w, &err);
    assert_null(err);
    rocksdb_sstfilewriter_destroy(w);
    rocksdb_options_destroy(o);
    return path;
}

/* Returns the approximate number of bytes in which damage goes undetected.
 * Takes ownership of `o`. */
static off_t unchecked_bytes(struct fixture *f, rocksdb_options_t *o)
{
    const char *path = write_table(f, o);
    off_t missed = 0, size;

    assert_true(is_withheld(path, 0));
    assert_int_equal(verdict, STATUS_CORRUPT);
    assert_int_equal(send_file(path), WHOLE);
    size = size_of(path);
    for (off_t at = 0; at < size; at += 7)
        missed += is_withheld(path, at) ? 0 : 7;
    assert_int_equal(truncate(path, size - 1), 0);
    assert_int_equal(send_file(path), 0);
    return missed;
}

/* Damage anywhere in an SST file is found before it is sent, except in the
 * footer's padding, the sequence number and the filter's directory. These
 * tables are compressed, including their indexes. */
TEST_WITH(damage_is_found_before_its_piece_is_sent,
          fixture_setup, fixture_teardown)
{
    struct fixture *f = *state;
    rocksdb_options_t *released = rocksdb_options_create();

    assert_in_range(
        unchecked_bytes(f, rocksdb_options_create_copy(f->env->base)), 0, 140);
    /* Earlier releases do not partition the index. */
    rocksdb_options_set_compression(released, rocksdb_lz4_compression);
    assert_in_range(
        unchecked_bytes(f, store_options_with(released,
                                              "block_based_table_factory="
                                              "{format_version=5}")),
        0, 56);
    rocksdb_options_destroy(released);
}

/* Would break: an intact store raises the alarm store_damaged. */
TEST_WITH(another_format_is_not_called_damage, fixture_setup, fixture_teardown)
{
    static const char *const formats[] = {
        "compression=kZlibCompression",
        "block_based_table_factory={format_version=3}",
        "block_based_table_factory={format_version=5;checksum=kCRC32c}",
        "block_based_table_factory={format_version=5;"
        "index_block_restart_interval=4}",
        "block_based_table_factory={format_version=5;"
        "index_type=kBinarySearchWithFirstKey}",
    };
    rocksdb_options_t *base = rocksdb_options_create();

    rocksdb_options_set_compression(base, rocksdb_lz4_compression);
    for (unsigned i = 0; i < ARRAY_LEN(formats); i++) {
        rocksdb_options_t *o = store_options_with(base, formats[i]);
        assert_int_equal(send_file(write_table(*state, o)), 0);
        assert_int_equal(verdict, STATUS_WRONG_VERSION);
    }
    rocksdb_options_destroy(base);
}

static void check_tables(const struct fixture *f)
{
    char pattern[400];
    glob_t found;

    snprintf(pattern, sizeof pattern, "%s/*.sst", f->dir);
    assert_int_equal(glob(pattern, 0, NULL, &found), 0);
    assert_true(found.gl_pathc >= 4);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        const char *path = found.gl_pathv[i];
        off_t size = size_of(path);
        assert_int_equal(send_file(path), WHOLE);
        for (off_t k = 1; size > PIECE && k < 20; k++)
            assert_true(is_withheld(path, size / 20 * k));
    }
    globfree(&found);
}

/* Would break: an intact store counts as damaged because of a sequence number,
 * many index partitions, a large value or a table without records. */
TEST(every_kind_of_flushed_table_is_understood)
{
    enum { LARGE = 100000 };
    struct write_set w = {0};
    struct fixture f;

    fixture_init(&f, &(struct store_env_options){.no_compaction = true});
    fixture_open(&f);
    put_many(f.store, "dkey", 4000);
    fill_value("dlarge", write_set_put_reserve(&w, slice_str("dlarge"), LARGE),
               LARGE);
    assert_int_equal(store_apply(f.store, &w), STATUS_OK);
    write_set_release(&w);
    assert_int_equal(store_flush_wait(f.store), STATUS_OK);
    del_range(f.store, "da", "dz");
    assert_int_equal(store_flush_wait(f.store), STATUS_OK);
    check_tables(&f);
    fixture_release(&f);
}
