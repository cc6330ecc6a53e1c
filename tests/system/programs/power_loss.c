/* power_loss.c - records what a process has synced, and stops it at a power
 * cut. Loaded with LD_PRELOAD; failures/power.py is the other half.
 *
 * POWER_DISK     the folder whose files are tracked
 * POWER_JOURNAL  a folder with the file "records", and a hard link to each
 *                synced file, which keeps its contents after it is deleted
 * POWER_SWITCH   a file with a struct power, shared by all processes */
/* NOLINTNEXTLINE(clang-diagnostic-reserved-*): it would rename pwrite() */
#undef _FILE_OFFSET_BITS

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <ftw.h>
#include <inttypes.h>
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#define EXPORT __attribute__((visibility("default")))

enum kind {
    OVERWRITE,   /* of `size` bytes from `at`; data: the old ones, unless 0 */
    FILE_SYNC,   /* of `size` bytes, begun when the records ended at `at` */
    FOLDER_SYNC, /* data: "ID NAME/" for each entry */
};

struct record {
    uint64_t kind, id, at, size, data_size;
};

struct file {
    struct stat st;
    char link[32], path[PATH_MAX];
};

static struct power {
    atomic_int off, lying;
    atomic_int countdown; /* events that match `pattern`, until the cut */
    char pattern[256], last_event[256];
} *power;

static const char *disk;
static int journal, records;

static void must(bool ok)
{
    if (!ok) {
        perror("power_loss.c");
        abort();
    }
}

__attribute__((constructor)) static void attach(void)
{
    int fd;

    disk = getenv("POWER_DISK");
    if (!disk)
        return;
    journal = open(getenv("POWER_JOURNAL"), O_RDONLY | O_CLOEXEC);
    records = openat(journal, "records", O_WRONLY | O_APPEND | O_CLOEXEC);
    fd = open(getenv("POWER_SWITCH"), O_RDWR);
    power =
        mmap(NULL, sizeof *power, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    must(records >= 0 && power != MAP_FAILED);
    close(fd);
}

static void halt_if_off(void)
{
    while (power->off)
        pause();
}

static void event(const char *verb, const struct file *f)
{
    char text[sizeof power->last_event];

    snprintf(text, sizeof text, "%s %s", verb, f->path + strlen(disk));
    if (power->countdown > 0 && !fnmatch(power->pattern, text, 0) &&
        --power->countdown == 0) {
        memcpy(power->last_event, text, sizeof text);
        power->off = true;
    }
    halt_if_off();
}

static bool is_tracked(int fd, struct file *f)
{
    ssize_t n;

    if (!power || fstat(fd, &f->st) || !f->st.st_nlink ||
        !(S_ISREG(f->st.st_mode) || S_ISDIR(f->st.st_mode)))
        return false;
    snprintf(f->link, sizeof f->link, "/proc/self/fd/%d", fd);
    n = readlink(f->link, f->path, sizeof f->path - 1);
    must(n > 0);
    f->path[n] = 0;
    return !strncmp(f->path, disk, strlen(disk));
}

/* Returns the ID of a file or folder, or 0 if it has been deleted. A file gets
 * a link in the folder `links`, so its inode number is never reused. A folder
 * cannot, so its ID includes its time of birth. */
EXPORT uint64_t power_loss_keep(int links, const char *path);
uint64_t power_loss_keep(int links, const char *path)
{
    int fd = open(path, O_PATH | O_CLOEXEC);
    char link[32], name[32];
    struct statx x;
    uint64_t id;

    must(fd >= 0 || errno == ENOENT);
    if (fd < 0)
        return 0;
    must(!statx(fd, "", AT_EMPTY_PATH, STATX_BASIC_STATS | STATX_BTIME, &x));
    id = x.stx_ino;
    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    snprintf(name, sizeof name, "%" PRIu64, id);
    if (S_ISDIR(x.stx_mode)) {
        id ^= (x.stx_btime.tv_nsec + 1ULL) << 33;
    } else if (linkat(AT_FDCWD, link, links, name, AT_SYMLINK_FOLLOW) &&
               errno != EEXIST) {
        must(errno == ENOENT);
        id = 0;
    }
    close(fd);
    return id;
}

/* Hides the journal's link, because a node never reuses a linked segment. */
EXPORT int stat(const char *path, struct stat *st)
{
    char name[32];

    if (fstatat(AT_FDCWD, path, st, 0))
        return -1;
    snprintf(name, sizeof name, "%ju", (uintmax_t)st->st_ino);
    if (power && st->st_nlink > 1 && !faccessat(journal, name, F_OK, 0))
        st->st_nlink--;
    return 0;
}

static void append(const struct file *f, struct record r, void *data)
{
    struct iovec parts[] = {{&r, sizeof r}, {data, r.data_size}};

    r.id = power_loss_keep(journal, f->link);
    halt_if_off();
    if (r.kind == OVERWRITE || !power->lying)
        must(writev(records, parts, 2) == (ssize_t)(sizeof r + r.data_size));
}

/* A negative `at` means the descriptor's position. */
static void before_write(int fd, off_t at, size_t size)
{
    struct record r = {OVERWRITE};
    struct file f;
    ssize_t n;
    char *old;
    int in;

    if (!size || !is_tracked(fd, &f))
        return;
    event("write", &f);
    if (at < 0)
        at = lseek(fd, 0, fcntl(fd, F_GETFL) & O_APPEND ? SEEK_END : SEEK_CUR);
    if (at >= f.st.st_size)
        return;
    old = malloc(size);
    in = open(f.link, O_RDONLY | O_CLOEXEC);
    posix_fadvise(in, 0, 0, POSIX_FADV_RANDOM);
    n = pread(in, old, size, at);
    must(n > 0);
    r.at = (uint64_t)at;
    r.size = (uint64_t)n;
    r.data_size = old[0] || memcmp(old, old + 1, r.size - 1) ? r.size : 0;
    append(&f, r, old);
    close(in);
    free(old);
}

EXPORT ssize_t write(int fd, const void *data, size_t size)
{
    before_write(fd, -1, size);
    return syscall(SYS_write, fd, data, size);
}

EXPORT ssize_t pwrite(int fd, const void *data, size_t size, off_t at)
{
    before_write(fd, at, size);
    return syscall(SYS_pwrite64, fd, data, size, at);
}

EXPORT ssize_t pwrite64(int fd, const void *data, size_t size, off64_t at)
{
    return pwrite(fd, data, size, at);
}

/* Returns false, and records nothing, if an entry has vanished meanwhile. */
static bool record_entries(const struct file *f)
{
    char path[PATH_MAX], *text;
    size_t size;
    FILE *out = open_memstream(&text, &size);
    DIR *folder = opendir(f->link);
    uint64_t id = 1;

    must(out && folder);
    for (struct dirent *e; id && (e = readdir(folder));) {
        if (!strcmp(e->d_name, ".") || !strcmp(e->d_name, ".."))
            continue;
        snprintf(path, sizeof path, "%s/%s", f->link, e->d_name);
        id = power_loss_keep(journal, path);
        fprintf(out, "%" PRIu64 " %s/", id, e->d_name);
    }
    closedir(folder);
    fclose(out);
    if (id)
        append(f, (struct record){FOLDER_SYNC, .data_size = size}, text);
    free(text);
    return id != 0;
}

static int sync_with(long call, int fd)
{
    static pthread_mutex_t listing = PTHREAD_MUTEX_INITIALIZER;
    struct record r = {FILE_SYNC};
    struct file f;

    if (!is_tracked(fd, &f))
        return (int)syscall(call, fd);
    event("sync", &f);
    r.at = (uint64_t)lseek(records, 0, SEEK_END);
    r.size = (uint64_t)f.st.st_size;
    if (syscall(call, fd))
        return -1;
    if (S_ISDIR(f.st.st_mode)) {
        pthread_mutex_lock(&listing); /* the last record must be the newest */
        while (!record_entries(&f))
            continue;
        pthread_mutex_unlock(&listing);
    } else {
        append(&f, r, NULL);
    }
    event("synced", &f);
    return 0;
}

EXPORT int fsync(int fd)
{
    return sync_with(SYS_fsync, fd);
}

EXPORT int fdatasync(int fd)
{
    return sync_with(SYS_fdatasync, fd);
}

static int sync_path(const char *path, const struct stat *st, int type)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);

    (void)st;
    (void)type;
    if (fd >= 0) {
        must(!fsync(fd));
        close(fd);
    }
    return 0;
}

EXPORT int syncfs(int fd)
{
    struct file f;

    return is_tracked(fd, &f) ? ftw(disk, sync_path, 8)
                              : (int)syscall(SYS_syncfs, fd);
}
