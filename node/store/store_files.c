/* store_files.c - see store_files.h. */
#include "node/store/store_files.h"

#include <assert.h>
#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>

#include "node/store/store_private.h"

bool store_is_halted(struct store *s)
{
    return store_background_status(s) == STATUS_IO_ERROR;
}

bool store_cannot_compact(struct store *s)
{
    return s->no_compaction || store_background_status(s) == STATUS_CORRUPT;
}

enum status store_checkpoint(struct store *s, const char *dir, char *error,
                             size_t error_size)
{
    rocksdb_checkpoint_t *checkpoint;
    char *err = NULL;
    enum status status;

    if (access(dir, F_OK) == 0) {
        if (error && error_size)
            snprintf(error, error_size, "%s: exists", dir);
        return STATUS_EXISTS;
    }
    status = store_flush_wait(s);
    if (status != STATUS_OK) {
        if (error && error_size)
            snprintf(error, error_size, "%s: flush: %s", s->dir,
                     status_text(status));
        return status;
    }
    checkpoint = rocksdb_checkpoint_object_create(s->db, &err);
    /* 0: there is no log to copy. */
    if (!err)
        rocksdb_checkpoint_create(checkpoint, dir, 0, &err);
    if (checkpoint)
        rocksdb_checkpoint_object_destroy(checkpoint);
    status = rocks_error(store_place(s), "checkpoint", err, error, error_size);
    return status != STATUS_OK ? status : store_sync_parent(dir);
}

enum status store_read_record(struct store_env *env, const char *dir,
                              struct buf *bytes, struct group_record *out,
                              char *error, size_t error_size)
{
    struct slice key = layout_single_key(LAYOUT_GROUP);
    struct rocks_place place = {dir, 0, NULL};
    rocksdb_pinnableslice_t *pin;
    rocksdb_t *db;
    char *err = NULL;
    enum status status = store_present(dir);

    buf_clear(bytes);
    if (status != STATUS_OK) {
        if (error && error_size)
            snprintf(error, error_size, "%s: %s", dir,
                     status == STATUS_NOT_FOUND ? "there is no store"
                                                : "cannot be examined");
        return status;
    }
    db = rocksdb_open_for_read_only(env->base, dir, 0, &err);
    if (!db || err) {
        assert(!db);
        return rocks_error(place, "open_read_only", err, error, error_size);
    }
    pin = rocksdb_get_pinned(db, env->read_any, (const char *)key.data,
                             key.size, &err);
    if (err)
        status = rocks_error(place, "read_record", err, error, error_size);
    else
        status = store_record_take(pin, bytes, out);
    rocksdb_close(db);
    return status;
}

/* ---- files ---- */

static bool all_digits(const char *from, const char *to)
{
    if (from == to)
        return false;
    for (; from < to; from++)
        if (!isdigit((unsigned char)*from))
            return false;
    return true;
}

bool store_file_name_valid(const char *name)
{
    size_t n = strlen(name);
    const char *end = name + n;

    if (n == 0 || n >= sizeof ((struct store_file *)0)->name)
        return false;
    if (!strcmp(name, "CURRENT") || !strcmp(name, "IDENTITY"))
        return true;
    if (!strncmp(name, "MANIFEST-", 9))
        return all_digits(name + 9, end);
    if (!strncmp(name, "OPTIONS-", 8))
        return all_digits(name + 8, end);
    if (n > 4 && (!strcmp(end - 4, ".sst") || !strcmp(end - 4, ".log")))
        return all_digits(name, end - 4);
    return false;
}

static int file_compare(const void *a, const void *b)
{
    return strcmp(((const struct store_file *)a)->name,
                  ((const struct store_file *)b)->name);
}

/* Files that RocksDB and flushes make beside the store's own. */
static bool ignored(const char *name)
{
    return !strcmp(name, STORE_INGEST_FILE) ||
           !strcmp(name, STORE_LARGE_FILE) || !strcmp(name, ".") ||
           !strcmp(name, "..") || !strcmp(name, "LOCK") ||
           !strncmp(name, "LOG", 3);
}

enum status store_file_list(const char *dir, struct store_file **files,
                            size_t *count)
{
    DIR *d = opendir(dir);
    struct dirent *entry;
    struct store_file *list = NULL;
    size_t n = 0, cap = 0;
    struct stat st;
    enum status status = STATUS_OK;

    *files = NULL;
    *count = 0;
    if (!d)
        return errno == ENOENT ? STATUS_NOT_FOUND : STATUS_IO_ERROR;
    while (status == STATUS_OK && (errno = 0, entry = readdir(d))) {
        if (ignored(entry->d_name))
            continue;
        if (fstatat(dirfd(d), entry->d_name, &st, AT_SYMLINK_NOFOLLOW) != 0) {
            status = STATUS_IO_ERROR;
        } else if (!S_ISREG(st.st_mode) ||
                   !store_file_name_valid(entry->d_name)) {
            status = STATUS_CORRUPT;
        } else {
            if (n == cap) {
                cap = cap ? 2 * cap : 64;
                list = xrealloc(list, cap * sizeof *list);
            }
            list[n] = (struct store_file){.size = (uint64_t)st.st_size};
            memcpy(list[n++].name, entry->d_name,
                   strlen(entry->d_name) + 1); /* it fits: checked above */
        }
    }
    /* A list that lacks files would be a store that lacks data. */
    if (status == STATUS_OK && errno)
        status = STATUS_IO_ERROR;
    closedir(d);
    if (status != STATUS_OK) {
        free(list);
        return status;
    }
    if (n)
        qsort(list, n, sizeof *list, file_compare);
    *files = list;
    *count = n;
    return STATUS_OK;
}

enum status store_file_identity(const char *path, uint8_t *out)
{
    enum { END_BYTES = 64 * 1024 }; /* properties and index of the index */
    size_t n = strlen(path), size, got = 0;
    uint8_t *bytes = NULL;
    struct stat st;
    XXH128_canonical_t hash;
    enum status status = STATUS_IO_ERROR;
    int fd;

    if (n < 4 || strcmp(path + n - 4, ".sst") != 0)
        return STATUS_NOT_FOUND;
    fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return errno == ENOENT ? STATUS_NOT_FOUND : STATUS_IO_ERROR;
    if (fstat(fd, &st) != 0)
        goto out;
    size = MIN_OF((size_t)END_BYTES, (size_t)st.st_size);
    bytes = xmalloc(size + 1);
    while (got < size) {
        ssize_t r = pread(fd, bytes + got, size - got,
                          st.st_size - (off_t)(size - got));
        if (r < 0 && errno == EINTR)
            continue;
        if (r <= 0)
            goto out;
        got += (size_t)r;
    }
    XXH128_canonicalFromHash(&hash, XXH3_128bits(bytes, size));
    _Static_assert(sizeof hash == STORE_IDENTITY_BYTES, "as promised");
    memcpy(out, &hash, sizeof hash);
    status = STATUS_OK;
out:
    free(bytes);
    close(fd);
    return status;
}
