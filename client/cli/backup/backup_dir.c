/* backup_dir.c - see backup_dir.h. */
#include "client/cli/backup/backup_dir.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/cli/storage/backend.h"
#include "client/cli/storage/space.h"
#include "proto/call/eval.h"
#include "proto/limits.h"
#include "proto/slot.h"

enum {
    SYNC_BYTES = 64 << 20, /* sync interval; bounds the final fsync */
    PAGE_BYTES = 4096,     /* of the kernel's cache */
    NAME_BYTES = 32,
    PREFETCH_CHUNKS = 3,
};

static const char manifest[] = "manifest", unfinished[] = "manifest.part";

/* Sets d->why and returns false. */
static PRINTF(2, 3) bool fail(struct backup_dir *d, const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    vsnprintf(d->why, sizeof d->why, fmt, ap);
    va_end(ap);
    return false;
}

static bool fail_at(struct backup_dir *d, const char *doing, const char *name)
{
    space_note_errno(errno);
    return fail(d, "cannot %s %s%s%s: %s", doing, d->path, name ? "/" : "",
                name ? name : "", strerror(errno));
}

static void group_name(uint32_t group, char name[NAME_BYTES])
{
    snprintf(name, NAME_BYTES, "group-%u", group);
}

/* ---- the folder ---- */

/* Returns true for the name of a group file or an unfinished manifest. The meta
 * group (0) has no file. */
static bool is_ours(const char *name)
{
    const char *dash = strchr(name, '-');
    uint32_t group = dash ? (uint32_t)strtoul(dash + 1, NULL, 10) : 0;
    char own[NAME_BYTES];

    group_name(group, own);
    if (!group || strncmp(name, own, strlen(own)) != 0)
        return !strcmp(name, unfinished);
    return !name[strlen(own)] || backup_chunk_is_suffix(name + strlen(own));
}

static bool list_files(struct backup_dir *d, struct storage_list *list)
{
    struct storage_error error;

    return storage_list(d->storage, "", list, &error) == STORAGE_OK ||
           fail(d, "%s", error.text);
}

static bool lacks_manifest(struct backup_dir *d,
                           const struct storage_list *list)
{
    return !storage_list_has(list, manifest) ||
           fail(d, "%s already contains a backup: choose another directory",
                d->path);
}

/* Returns the name of an entry that no backup has written, or NULL. */
static const char *foreign_entry(const struct storage_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        const struct storage_entry *e = &list->entries[i];
        if (e->is_folder || !(is_ours(e->name) || !strcmp(e->name, manifest)))
            return e->name;
    }
    return NULL;
}

/* Deletes the files of an unfinished backup; fails if the folder holds anything
 * else. */
static bool make_empty(struct backup_dir *d)
{
    struct storage_error error;
    struct storage_list list;
    bool good = list_files(d, &list) && lacks_manifest(d, &list);

    if (good && foreign_entry(&list))
        good = fail(d, "%s is not empty: choose a new directory", d->path);
    for (size_t i = 0; good && i < list.count; i++)
        if (storage_delete(d->storage, list.entries[i].name, &error))
            good = fail(d, "%s", error.text);
    storage_list_release(&list);
    return good;
}

static bool open_folder(struct backup_dir *d, const char *path, unsigned flags)
{
    struct storage_error error;

    *d = (struct backup_dir){.path = xstrdup(path), .fd = -1};
    d->storage = storage_open(path, flags, &error);
    if (!d->storage)
        return fail(d, "%s", error.text);
    d->fd = storage_directory_fd(d->storage);
    d->chunks = backup_chunks_new(d->storage);
    return true;
}

bool backup_dir_make(struct backup_dir *d, const char *path)
{
    if (!open_folder(d, path, STORAGE_CREATE))
        return false;
    if (storage_is_remote(d->storage))
        return make_empty(d);
    /* A complete backup may be locked by a reader rather than a writer; leave
     * it to make_empty(), which rejects it with the right message. */
    if (flock(d->fd, LOCK_EX | LOCK_NB) && faccessat(d->fd, manifest, F_OK, 0))
        return fail(d, "another backup is being written to %s", path);
    if (!make_empty(d))
        return false;
    return !fchmod(d->fd, 0700) || fail_at(d, "protect", NULL);
}

static bool sync_parent(const char *path)
{
    char *copy = xstrdup(path);
    int fd = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool good = fd >= 0 && (!fsync(fd) || errno == EINVAL);

    if (fd >= 0)
        close(fd);
    free(copy);
    return good;
}

static int create(struct backup_dir *d, const char *name)
{
    return openat(d->fd, name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
}

static bool finish_directory(struct backup_dir *d, struct slice bytes)
{
    int fd = create(d, unfinished);
    bool good = fd >= 0 && storage_write_all(fd, bytes) && !fsync(fd);

    if (fd >= 0)
        good = !close(fd) && good;
    /* Make the group files' directory entries durable before the manifest's. */
    good = good && !fsync(d->fd) &&
           !renameat(d->fd, unfinished, d->fd, manifest) && !fsync(d->fd) &&
           sync_parent(d->path);
    return good || fail_at(d, "write", manifest);
}

static bool has_all_chunks(struct backup_dir *d,
                           const struct storage_list *list)
{
    for (unsigned i = 0; i < d->m.n_groups; i++) {
        const struct backup_group *g = &d->m.groups[i];
        for (uint32_t k = 0; k < g->chunks; k++) {
            struct backup_chunk_name name =
                backup_chunk_name(&d->m, g->group, k);
            if (!storage_list_has(list, name.text))
                return fail(d, "%s/%s was deleted, probably by another backup "
                            "to the same location", d->path, name.text);
        }
    }
    return true;
}

/* A remote has no lock, so this checks that no other backup has interfered. */
static bool finish_remote(struct backup_dir *d, struct slice bytes)
{
    struct storage_error error;
    struct storage_list list;
    bool good;

    if (!backup_chunks_flush(d->chunks, &error))
        return fail(d, "%s", error.text);
    good = list_files(d, &list) && lacks_manifest(d, &list) &&
           has_all_chunks(d, &list);
    storage_list_release(&list);
    if (good && storage_put(d->storage, manifest, bytes, &error))
        return fail(d, "%s", error.text);
    return good;
}

bool backup_dir_finish(struct backup_dir *d)
{
    struct buf bytes = {0};
    bool good;

    backup_manifest_encode(&d->m, &bytes);
    good = storage_is_remote(d->storage)
               ? finish_remote(d, buf_slice(&bytes))
               : finish_directory(d, buf_slice(&bytes));
    buf_release(&bytes);
    return good;
}

bool backup_dir_is_unfinished(const struct backup_dir *d)
{
    return d->unfinished;
}

bool backup_dir_delete(struct backup_dir *d)
{
    struct storage_error error;
    struct storage_list list;
    bool good = list_files(d, &list);
    const char *kept = foreign_entry(&list);

    if (d->unfinished && storage_list_has(&list, manifest))
        kept = manifest; /* it was finished meanwhile */
    if (kept)
        good = fail(d, "%s was not deleted, because it contains %s", d->path,
                    kept);
    storage_list_release(&list);
    if (good && (storage_delete(d->storage, manifest, &error) ||
                 storage_delete_folder(d->storage, "", &error)))
        return fail(d, "%s", error.text);
    return good;
}

void backup_dir_close(struct backup_dir *d)
{
    backup_chunks_free(d->chunks);
    storage_close(d->storage);
    free(d->path);
    d->chunks = NULL;
    d->storage = NULL;
    d->path = NULL;
    d->fd = -1;
    backup_manifest_release(&d->m);
}

/* ---- reading the manifest ---- */

static bool decode_manifest(struct backup_dir *d, struct slice bytes)
{
    uint32_t format;

    switch (backup_manifest_decode(bytes, &d->m, &format)) {
    case STATUS_OK:
        return true;
    case STATUS_WRONG_VERSION:
        return fail(d, "%s needs feature level %u, but this program supports "
                    "level %d: use a newer coatcheck", d->path, format,
                    (int)FEATURE_LEVEL);
    default:
        return fail(d, "%s/%s is damaged", d->path, manifest);
    }
}

/* Records a failed read in `d`. Returns true for STORAGE_OK. */
static bool was_read(struct backup_dir *d, enum storage_result result,
                     const struct storage_error *error)
{
    d->remote_failed = result == STORAGE_FAILED && !error->unreadable &&
                       storage_is_remote(d->storage);
    return result == STORAGE_OK || fail(d, "%s", error->text);
}

bool backup_dir_open(struct backup_dir *d, const char *path)
{
    struct storage_error error;
    enum storage_result result;
    struct buf bytes = {0};
    bool good;

    if (!open_folder(d, path, 0))
        return false;
    result = storage_get(d->storage, manifest, BACKUP_MANIFEST_BYTES_MAX,
                         &bytes, &error);
    good = was_read(d, result, &error) && decode_manifest(d, buf_slice(&bytes));
    buf_release(&bytes);
    d->unfinished = result == STORAGE_MISSING;
    if (d->unfinished)
        return fail(d, "%s has no manifest: it is not a backup, or the backup "
                    "did not finish", path);
    return good;
}

/* ---- writing a group's file ---- */

static void next_chunk(struct backup_writer *w)
{
    buf_clear(&w->chunk);
    buf_grow(&w->chunk, BACKUP_CHUNK_HEAD_BYTES);
}

static bool unwritten(struct backup_writer *w)
{
    char name[NAME_BYTES];

    group_name(w->row.group, name);
    return fail_at(w->dir, "write", name);
}

bool backup_writer_begin(struct backup_writer *w)
{
    char name[NAME_BYTES];

    w->row.chunks = w->level = 0;
    w->row.keys = w->row.bytes = w->unsynced = w->sent = 0;
    next_chunk(w);
    if (storage_is_remote(w->dir->storage))
        return true;
    group_name(w->row.group, name);
    if (w->fd >= 0)
        close(w->fd);
    w->fd = create(w->dir, name);
    return w->fd >= 0 || unwritten(w);
}

static bool append_chunk(struct backup_writer *w)
{
    if (!storage_write_all(w->fd, buf_slice(&w->chunk)))
        return unwritten(w);
    w->unsynced += w->chunk.size;
    if (w->unsynced < SYNC_BYTES)
        return true;
    w->unsynced = 0;
    return !fdatasync(w->fd) || unwritten(w);
}

static bool upload_chunk(struct backup_writer *w)
{
    struct backup_chunk_name name =
        backup_chunk_name(&w->dir->m, w->row.group, w->row.chunks);
    struct storage_error error;

    return backup_chunks_put(w->dir->chunks, name.text, &w->chunk, &error) ||
           fail(w->dir, "%s", error.text);
}

static bool write_chunk(struct backup_writer *w, unsigned flags)
{
    struct backup_chunk c = {.group = w->row.group, .number = w->row.chunks,
                             .flags = flags};
    struct slice items =
        slice_of(w->chunk.data + BACKUP_CHUNK_HEAD_BYTES,
                 w->chunk.size - BACKUP_CHUNK_HEAD_BYTES);

    memcpy(c.id, w->dir->m.id, ID_BYTES);
    backup_chunk_head(&c, items, w->chunk.data);
    w->row.bytes += w->chunk.size;
    if (storage_is_remote(w->dir->storage) ? !upload_chunk(w)
                                           : !append_chunk(w))
        return false;
    w->row.chunks++;
    next_chunk(w);
    return true;
}

/* Sends about `bytes` more of the file to the disk, without waiting. A sync of
 * many chunks at once would delay the log of a node on that disk. Errors show
 * in the next sync. */
static void write_behind(struct backup_writer *w, size_t bytes)
{
    /* Whole pages, so that the next chunk does not wait for one of them. */
    const uint64_t end = MIN_OF(w->sent + bytes + PAGE_BYTES, w->row.bytes) /
                         PAGE_BYTES * PAGE_BYTES;

    if (w->fd < 0 || end <= w->sent)
        return;
    (void)sync_file_range(w->fd, (off_t)w->sent, (off_t)(end - w->sent),
                          SYNC_FILE_RANGE_WRITE);
    w->sent = end;
}

bool backup_writer_add(struct backup_writer *w, struct slice items,
                       unsigned keys)
{
    const unsigned level = copy_items_level(items);

    write_behind(w, items.size);
    buf_append(&w->chunk, items.data, items.size);
    w->row.keys += keys;
    w->level = MAX_OF(w->level, level);
    return w->chunk.size < BACKUP_CHUNK_BYTES || backup_writer_cut(w);
}

bool backup_writer_cut(struct backup_writer *w)
{
    return write_chunk(w, 0);
}

bool backup_writer_end(struct backup_writer *w)
{
    int fd = w->fd;

    w->dir->m.level = MAX_OF(w->dir->m.level, w->level);
    if (!write_chunk(w, BACKUP_CHUNK_LAST))
        return false;
    if (fd >= 0 && fsync(fd))
        return unwritten(w);
    w->fd = -1;
    buf_release(&w->chunk);
    return fd < 0 || !close(fd) || unwritten(w);
}

void backup_writer_release(struct backup_writer *w)
{
    if (w->fd >= 0)
        close(w->fd);
    w->fd = -1;
    buf_release(&w->chunk);
}

/* ---- reading a group's file ---- */

void backup_reader_init(struct backup_reader *r, struct backup_dir *d,
                        const struct backup_group *g)
{
    *r = (struct backup_reader){.dir = d, .group = g};
}

static enum backup_read damaged(const struct backup_reader *r,
                                enum backup_read how, const char *what)
{
    uint32_t number = r->next - (how == BACKUP_READ_DAMAGED);
    struct backup_chunk_name name =
        backup_chunk_name(&r->dir->m, r->group->group, number);

    if (!r->split)
        group_name(r->group->group, name.text);
    fail(r->dir, "%s/%s: group %u, chunk %u of %u %s", r->dir->path, name.text,
         r->group->group, number + 1, r->group->chunks, what);
    return how;
}

/* Appends up to `size` further bytes of the group's file to r->chunk. */
static enum storage_result read_range(struct backup_reader *r, size_t size,
                                      struct storage_error *error)
{
    char name[NAME_BYTES];

    group_name(r->group->group, name);
    return storage_get_range(r->dir->storage, name, r->at + r->chunk.size, size,
                             &r->chunk, error);
}

static enum storage_result read_chunk_file(struct backup_reader *r,
                                           struct storage_error *error)
{
    struct backup_dir *d = r->dir;
    const struct backup_group *g = r->group;
    struct backup_chunk_name name = backup_chunk_name(&d->m, g->group, r->next);
    enum storage_result result =
        backup_chunks_get(d->chunks, name.text, &r->chunk, error);

    /* Only one backup of a chain reads ahead, which bounds the memory. */
    if (result != STORAGE_OK || backup_has_base(&d->m))
        return result;
    for (uint32_t i = 1; i <= PREFETCH_CHUNKS && r->next + i < g->chunks; i++) {
        name = backup_chunk_name(&d->m, g->group, r->next + i);
        backup_chunks_prefetch(d->chunks, name.text);
    }
    return result;
}

/* Reads the next chunk's header, or all of the chunk if it is a file. */
static enum storage_result read_start(struct backup_reader *r,
                                      struct storage_error *error)
{
    buf_clear(&r->chunk);
    return r->split ? read_chunk_file(r, error)
                    : read_range(r, BACKUP_CHUNK_HEAD_BYTES, error);
}

/* Like read_start(), for the first chunk. Tries both layouts, because backups
 * can be copied between directories and remotes. */
static enum storage_result find_layout(struct backup_reader *r,
                                       struct storage_error *error)
{
    struct storage_error other;
    enum storage_result result;

    r->split = storage_is_remote(r->dir->storage);
    result = read_start(r, error);
    if (result != STORAGE_MISSING)
        return result;
    r->split = !r->split;
    result = read_start(r, &other);
    if (result == STORAGE_FAILED)
        *error = other;
    return result;
}

enum backup_read backup_reader_next(struct backup_reader *r)
{
    struct storage_error error;
    enum storage_result result;
    struct backup_chunk c;
    bool last = r->next + 1 == r->group->chunks;

    if (r->next == r->group->chunks)
        return BACKUP_READ_END;
    result = r->next ? read_start(r, &error) : find_layout(r, &error);
    if (!was_read(r->dir, result, &error))
        return BACKUP_READ_LOST;
    if (r->chunk.size < BACKUP_CHUNK_HEAD_BYTES)
        return damaged(r, BACKUP_READ_LOST, "is missing");
    if (backup_chunk_decode(slice_of(r->chunk.data, BACKUP_CHUNK_HEAD_BYTES),
                            &c) != STATUS_OK ||
        r->at + BACKUP_CHUNK_HEAD_BYTES + c.size > r->group->bytes)
        return damaged(r, BACKUP_READ_LOST, "is damaged, and the chunks after "
                                            "it cannot be read");
    if (!r->split && !was_read(r->dir, read_range(r, c.size, &error), &error))
        return BACKUP_READ_LOST;
    if (r->chunk.size < BACKUP_CHUNK_HEAD_BYTES + c.size)
        return damaged(r, BACKUP_READ_LOST, "is truncated");
    r->at += r->chunk.size;
    r->next++;
    if (backup_chunk_check(slice_of(r->chunk.data, BACKUP_CHUNK_HEAD_BYTES),
                           backup_reader_items(r)) != STATUS_OK)
        return damaged(r, BACKUP_READ_DAMAGED, "is damaged");
    if (memcmp(c.id, r->dir->m.id, ID_BYTES) != 0 ||
        c.group != r->group->group || c.number != r->next - 1 ||
        (r->split && last && r->at != r->group->bytes) ||
        (c.flags & BACKUP_CHUNK_LAST) != (last ? BACKUP_CHUNK_LAST : 0))
        return damaged(r, BACKUP_READ_DAMAGED,
                       "belongs to another backup, group or position");
    return BACKUP_READ_CHUNK;
}

struct slice backup_reader_items(const struct backup_reader *r)
{
    return slice_of(r->chunk.data + BACKUP_CHUNK_HEAD_BYTES,
                    r->chunk.size - BACKUP_CHUNK_HEAD_BYTES);
}

void backup_reader_back(struct backup_reader *r)
{
    r->next--;
    r->at -= r->chunk.size;
}

void backup_reader_suspend(struct backup_reader *r)
{
    buf_release(&r->chunk);
}

/* ---- records and the list of keyspaces ---- */

uint32_t backup_keyspace_of(const struct copy_item *i)
{
    enum copy_owner owner;
    uint32_t keyspace;
    uint16_t slot;

    if (copy_item_owner(i, &owner, &slot, &keyspace) != STATUS_OK)
        return 0;
    return keyspace == EVAL_STORE_KEYSPACE ? 0 : keyspace;
}

/* Keep this check equal to that of map_keyspace_given(), which decides whether
 * a cluster map has assigned the ID. */
bool backup_is_unlisted(const struct backup_manifest *m, uint32_t keyspace)
{
    if (!keyspace_is_together(keyspace))
        return keyspace && keyspace >= m->next_keyspace;
    return (keyspace & ~KEYSPACE_TOGETHER) / KEYSPACE_CHOICES >=
           m->next_together;
}
