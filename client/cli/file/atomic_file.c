/* atomic_file.c - see atomic_file.h. */
#include "client/cli/file/atomic_file.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/bytes.h"

enum { LINKS_MAX = 40 }; /* the kernel's limit on symbolic links */

/* Follows symbolic links, and returns the allocated path, or NULL with errno
 * set. Unlike realpath(), it needs no access to the parents of the working
 * directory. */
static char *links_followed(const char *path)
{
    char at[PATH_MAX], target[PATH_MAX];
    size_t size = (size_t)snprintf(at, sizeof at, "%s", path);

    for (unsigned i = 0; i <= LINKS_MAX && size < sizeof at; i++) {
        ssize_t n = readlink(at, target, sizeof target - 1);
        const char *slash = strrchr(at, '/');
        if (n < 0)
            return errno == EINVAL ? xstrdup(at) : NULL; /* not a link */
        target[n] = 0;
        size = slash && target[0] != '/' ? (size_t)(slash + 1 - at) : 0;
        size += (size_t)snprintf(at + size, sizeof at - size, "%s", target);
    }
    errno = size < sizeof at ? ELOOP : ENAMETOOLONG;
    return NULL;
}

/* Sets p->path and p->part. Returns 0, or an errno value if the path cannot be
 * resolved. ENOENT means that the file does not exist yet, or has no name, like
 * /dev/stdout redirected to a deleted file. */
static int resolve_paths(struct atomic_file *p, const char *path)
{
    size_t size;
    int why;

    p->path = realpath(path, NULL);
    if (!p->path)
        p->path = links_followed(path);
    why = p->path ? 0 : errno;
    if (!p->path)
        p->path = xstrdup(path);
    size = strlen(p->path) + sizeof ".part";
    p->part = xcalloc(1, size);
    snprintf(p->part, size, "%s.part", p->path);
    return why;
}

static void release(struct atomic_file *p)
{
    int why = errno;

    free(p->path);
    free(p->part);
    *p = (struct atomic_file){0};
    errno = why;
}

static bool opened(struct atomic_file *p, FILE *f)
{
    p->f = f;
    if (!f)
        release(p);
    return f != NULL;
}

/* Closes `fd` and returns -1, preserving errno. */
static int close_and_fail(int fd)
{
    int why = errno;

    close(fd);
    errno = why;
    return -1;
}

/* Opens and locks the file without truncating it; returns -1 on failure.
 * Proceeds without a lock if the file system has none. */
static int open_locked(const char *path, int flags)
{
    int fd = open(path, O_WRONLY | O_CLOEXEC | flags, 0666);
    struct stat own, named;

    if (fd < 0)
        return -1;
    if ((flock(fd, LOCK_EX | LOCK_NB) && errno == EWOULDBLOCK) ||
        fstat(fd, &own))
        return close_and_fail(fd);
    /* Check that `path` still names our file: the previous lock holder may have
     * renamed it since we opened it. */
    if (stat(path, &named) || named.st_dev != own.st_dev ||
        named.st_ino != own.st_ino) {
        errno = EWOULDBLOCK;
        return close_and_fail(fd);
    }
    return fd;
}

/* Truncates the file to `size` and returns a stream positioned there. Fails
 * with EINVAL if it is shorter. Takes ownership of `fd`, which may be -1. */
static FILE *cut(int fd, off_t size)
{
    struct stat st;
    FILE *f = NULL;

    if (fd < 0)
        return NULL;
    errno = EINVAL;
    if (!fstat(fd, &st) && size <= st.st_size &&
        (!S_ISREG(st.st_mode) ||
         (!ftruncate(fd, size) && lseek(fd, size, SEEK_SET) == size)))
        f = fdopen(fd, "w");
    if (!f)
        (void)close_and_fail(fd);
    return f;
}

/* Opens the final path directly. Only a `plain` (named, regular) file is
 * locked. */
static FILE *open_directly(struct atomic_file *p, bool plain)
{
    free(p->part);
    p->part = NULL;
    return plain ? cut(open_locked(p->path, 0), 0) : fopen(p->path, "w");
}

/* Creates the target of a dangling link, so that the link is not replaced. */
static bool make_linked(const char *path)
{
    struct stat st;
    FILE *f;

    if (lstat(path, &st) || !S_ISLNK(st.st_mode) || !stat(path, &st))
        return true;
    f = fopen(path, "a");
    return f && !fclose(f);
}

/* Returns N if `path` resolves to /proc/self/fd/N, otherwise -1. */
static int descriptor_named(const char *path)
{
    char ours[PATH_MAX], at[PATH_MAX], copy[PATH_MAX], folder[PATH_MAX];
    char target[PATH_MAX];
    int size = snprintf(at, sizeof at, "%s", path);

    if (!realpath("/proc/self/fd", ours))
        return -1;
    for (unsigned i = 0; i < LINKS_MAX && size < PATH_MAX; i++) {
        ssize_t n = readlink(at, target, sizeof target - 1);
        memcpy(copy, at, (size_t)size + 1);
        const char *above = dirname(copy);
        if (n <= 0)
            break;
        /* Keep the folder unresolved if realpath() fails, as it does without
         * access to the parents of the working directory. */
        if (!realpath(above, folder))
            snprintf(folder, sizeof folder, "%s", above);
        if (!strcmp(folder, ours))
            return (int)strtol(basename(at), NULL, 10);
        target[n] = 0;
        size = snprintf(at, sizeof at, "%s/%s", target[0] == '/' ? "" : folder,
                        target);
    }
    return -1;
}

bool atomic_file_is_given(const char *path)
{
    struct stat st;
    int fd;

    if (stat(path, &st) || !S_ISREG(st.st_mode))
        return false;
    fd = descriptor_named(path);
    return fd == STDOUT_FILENO || fd == STDERR_FILENO ||
           (fd >= 0 && fcntl(fd, F_GETFL) & O_APPEND);
}

/* Returns a stream for the open descriptor that `path` names. Duplicates it,
 * because opening the path would start at offset 0. */
static FILE *open_given(const char *path)
{
    int fd = fcntl(descriptor_named(path), F_DUPFD_CLOEXEC, 0);
    FILE *f = fd < 0 ? NULL : fdopen(fd, "w");

    if (!f && fd >= 0)
        (void)close_and_fail(fd);
    return f;
}

/* Call after opening FILE.part has failed. Returns true if its folder is not
 * writable. Sets errno to EEXIST if the cause is an unwritable FILE.part. */
static bool folder_is_closed(const char *part)
{
    struct stat st;
    int why = errno;

    if (why != EACCES && why != EROFS && why != EPERM)
        return false;
    errno = lstat(part, &st) || why == EROFS ? why : EEXIST;
    return errno != EEXIST;
}

bool atomic_file_new(struct atomic_file *p, const char *path)
{
    struct stat st;
    int unnamed;
    bool there;
    FILE *f;

    *p = (struct atomic_file){0};
    if (atomic_file_is_given(path))
        return opened(p, open_given(path));
    if (!make_linked(path))
        return false;
    unnamed = resolve_paths(p, path);
    there = !stat(p->path, &st);
    /* Without the real path there can be no FILE.part. Fail rather than
     * overwrite existing data in place. */
    if (there && unnamed && unnamed != ENOENT && S_ISREG(st.st_mode) &&
        st.st_nlink && st.st_size) {
        errno = unnamed;
        return opened(p, NULL);
    }
    if (there && (unnamed || !S_ISREG(st.st_mode)))
        return opened(p, open_directly(p, false));
    f = cut(open_locked(p->part, O_CREAT), 0);
    if (!f && folder_is_closed(p->part) && there)
        f = open_directly(p, true);
    else if (f && there)
        (void)fchmod(fileno(f), st.st_mode & 07777);
    return opened(p, f);
}

/* Like open_locked(), but fails with ESTALE if `at` is no longer valid. */
static int open_at(const char *path, const struct part_place *at)
{
    int fd = open_locked(path, 0);

    if (fd < 0 || !at->holds || at->holds(at->user))
        return fd;
    errno = ESTALE;
    return close_and_fail(fd);
}

/* Locks FILE and renames it to FILE.part. First creates and locks an empty
 * FILE.part, so that the rename cannot replace one that another writer has just
 * created. */
static int make_part(const struct atomic_file *p, const struct part_place *at)
{
    int empty = open_locked(p->part, O_CREAT | O_EXCL), fd;

    if (empty < 0) {
        errno = errno == EEXIST ? EWOULDBLOCK : errno;
        return -1;
    }
    fd = open_at(p->path, at);
    if (fd >= 0 && rename(p->path, p->part))
        fd = close_and_fail(fd);
    if (fd < 0) {
        int why = errno;
        (void)unlink(p->part);
        errno = why;
    }
    (void)close_and_fail(empty);
    return fd;
}

bool atomic_file_resume(struct atomic_file *p, const char *path,
                        struct part_place at)
{
    struct stat st;
    bool there;

    *p = (struct atomic_file){0};
    (void)resolve_paths(p, path);
    there = !stat(p->part, &st);
    if ((!there && (!at.in_place || stat(p->path, &st))) ||
        !S_ISREG(st.st_mode) || at.size < 0 ||
        (!there && at.size > st.st_size)) {
        errno = EINVAL;
        return opened(p, NULL);
    }
    return opened(p, cut(there ? open_at(p->part, &at) : make_part(p, &at),
                         (off_t)at.size));
}

/* Syncs the parent folder, which makes a rename durable. */
static bool sync_folder(const char *path)
{
    char *copy = xstrdup(path);
    int fd = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool good = fd >= 0 && (!fsync(fd) || errno == EINVAL);

    if (fd >= 0)
        close(fd);
    free(copy);
    return good;
}

bool atomic_file_end(struct atomic_file *p)
{
    bool good = !fflush(p->f) && !ferror(p->f);

    /* Rename the file before closing it, because closing releases the lock. */
    if (good && p->part)
        good = !fsync(fileno(p->f)) && !rename(p->part, p->path) &&
               sync_folder(p->path);
    good = !fclose(p->f) && good;
    release(p);
    return good;
}

void atomic_file_leave(struct atomic_file *p)
{
    if (p->f)
        fclose(p->f);
    release(p);
}
