/* directory.c - storage in a local or mounted directory. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/cli/storage/backend.h"
#include "client/cli/storage/space.h"

enum { OPEN_FOLDER = O_RDONLY | O_DIRECTORY | O_CLOEXEC, WALK_FDS = 8 };

/* Translates errno unless `good`. Closes `fd` unless it is -1. */
static enum storage_result finish(bool good, int fd,
                                  struct storage_error *error)
{
    int cause = errno;

    if (fd >= 0)
        close(fd);
    if (good)
        return STORAGE_OK;
    space_note_errno(cause);
    storage_fail(error, "%s", strerror(cause));
    return cause == ENOENT ? STORAGE_MISSING : STORAGE_FAILED;
}

static enum storage_result sync_folder(const struct storage *s,
                                       const char *folder,
                                       struct storage_error *error)
{
    int fd = openat(s->fd, folder, OPEN_FOLDER);

    return finish(fd >= 0 && (!fsync(fd) || errno == EINVAL), fd, error);
}

/* Syncs all folders above `name`, since a writer that created one of them may
 * have been killed before it could. */
static enum storage_result sync_parents(const struct storage *s,
                                        const char *name,
                                        struct storage_error *error)
{
    char *copy = xstrdup(name), *slash;
    enum storage_result result = STORAGE_OK;

    while (result == STORAGE_OK && (slash = strrchr(copy, '/'))) {
        *slash = 0;
        result = sync_folder(s, copy, error);
    }
    free(copy);
    return result == STORAGE_OK ? sync_folder(s, ".", error) : result;
}

static bool make_parents(const struct storage *s, const char *name)
{
    char *copy = xstrdup(name);
    bool good = true;

    for (char *at = copy; good && (at = strchr(at, '/')); *at++ = '/') {
        *at = 0;
        good = !mkdirat(s->fd, copy, 0700) || errno == EEXIST;
    }
    free(copy);
    return good;
}

static enum storage_result directory_put(struct storage *s, const char *name,
                                         const char *temporary,
                                         struct slice bytes,
                                         struct storage_error *error)
{
    enum storage_result result;
    int fd = -1;

    if (make_parents(s, name))
        fd = openat(s->fd, temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
                    0600);
    result = finish(fd >= 0 && storage_write_all(fd, bytes) && !fsync(fd), fd,
                    error);
    if (result == STORAGE_OK)
        result = finish(!renameat(s->fd, temporary, s->fd, name), -1, error);
    if (result == STORAGE_OK)
        return sync_parents(s, name, error);
    (void)unlinkat(s->fd, temporary, 0);
    return result;
}

/* Like finish(). Blames the file only if its folder still shows it. */
static enum storage_result fail_get(const struct storage *s, const char *name,
                                    int fd, struct storage_error *error)
{
    bool of_file = errno == EACCES || errno == EPERM || errno == EIO ||
                   errno == EBADMSG || errno == EUCLEAN || errno == ELOOP;
    enum storage_result result = finish(false, fd, error);
    struct stat st;

    error->unreadable =
        of_file && !fstatat(s->fd, name, &st, AT_SYMLINK_NOFOLLOW);
    return result;
}

static enum storage_result directory_get(struct storage *s, const char *name,
                                         uint64_t offset, size_t size,
                                         struct buf *out,
                                         struct storage_error *error)
{
    int fd = openat(s->fd, name, O_RDONLY | O_CLOEXEC);
    struct stat st;
    uint64_t end;

    if (fd < 0 || fstat(fd, &st))
        return fail_get(s, name, fd, error);
    end = MIN_OF(offset + size, (uint64_t)st.st_size);
    while (offset < end) {
        size_t left = (size_t)(end - offset);
        ssize_t n = pread(fd, buf_reserve(out, left), left, (off_t)offset);
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return fail_get(s, name, fd, error);
        if (!n)
            break;
        out->size += (size_t)n;
        offset += (uint64_t)n;
    }
    return finish(true, fd, error);
}

static bool add_entry(int folder, const char *name, struct buf *out)
{
    struct storage_entry entry;
    struct stat st;

    if (!strcmp(name, ".") || !strcmp(name, ".."))
        return true;
    if (fstatat(folder, name, &st, AT_SYMLINK_NOFOLLOW))
        return errno == ENOENT; /* deleted meanwhile */
    entry = (struct storage_entry){.name = xstrdup(name),
                                   .is_folder = S_ISDIR(st.st_mode)};
    entry.size = entry.is_folder ? 0 : (uint64_t)st.st_size;
    buf_append(out, &entry, sizeof entry);
    return true;
}

static enum storage_result directory_list(struct storage *s, const char *folder,
                                          struct buf *out,
                                          struct storage_error *error)
{
    int fd = openat(s->fd, *folder ? folder : ".", OPEN_FOLDER);
    DIR *list = fd >= 0 ? fdopendir(fd) : NULL;
    enum storage_result result;
    const struct dirent *e;

    if (!list)
        return finish(false, fd, error);
    do {
        errno = 0;
        e = readdir(list);
    } while (e && add_entry(fd, e->d_name, out));
    result = finish(!errno, -1, error);
    closedir(list);
    return result;
}

static int remove_visited(const char *path, const struct stat *st UNUSED,
                          int type UNUSED, struct FTW *walk UNUSED)
{
    return remove(path) && errno != ENOENT;
}

static enum storage_result directory_remove(struct storage *s, const char *name,
                                            bool is_folder,
                                            struct storage_error *error)
{
    char *path = storage_path(s, name);
    int failed = is_folder ? nftw(path, remove_visited, WALK_FDS,
                                  FTW_DEPTH | FTW_PHYS)
                           : unlinkat(s->fd, name, 0);
    enum storage_result result = finish(!failed, -1, error);

    free(path);
    /* A manifest must not come back after a crash without its files. */
    return result == STORAGE_OK && !is_folder ? sync_parents(s, name, error)
                                              : result;
}

enum storage_result directory_open(struct storage *s,
                                   struct storage_error *error)
{
    static const struct storage_backend backend = {
        directory_put, directory_get, directory_list, directory_remove};
    bool created = s->flags & STORAGE_CREATE && !mkdir(s->location, 0700);

    s->backend = &backend;
    if (s->flags & STORAGE_CREATE && !created && errno != EEXIST)
        return finish(false, -1, error);
    s->fd = open(s->location, OPEN_FOLDER);
    if (s->fd < 0)
        return finish(false, -1, error);
    /* A parent that may be written but not read cannot be synced. */
    return created && !faccessat(s->fd, "..", R_OK, 0)
               ? sync_folder(s, "..", error)
               : STORAGE_OK;
}
