/* files.c - small files sealed, kept twice and replaced atomically; directories
 * synced. */
#include "node/shell/datadir/datadir.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/shell/failpoint.h"
#include "proto/base/crc.h"
#include "proto/base/log.h"

enum { AT_LEVEL = 6, AT_CRC = 8 };

static uint32_t crc_of(const struct buf *b)
{
    return crc32c(crc32c(0, b->data, AT_CRC), b->data + FILE_HEADER_BYTES,
                  b->size - FILE_HEADER_BYTES);
}

void file_seal(struct buf *b, const char *magic, uint16_t level)
{
    memcpy(b->data, magic, AT_LEVEL);
    put_u16(b->data + AT_LEVEL, level);
    put_u32(b->data + AT_CRC, crc_of(b));
}

uint16_t file_level(const struct buf *b)
{
    return get_u16(b->data + AT_LEVEL);
}

enum status file_unseal(const struct buf *b, const char *magic,
                        uint16_t level, struct slice *rest)
{
    /* The sum first: a flipped bit of the level is damage, not news. */
    if (b->size < FILE_HEADER_BYTES || memcmp(b->data, magic, AT_LEVEL) ||
        get_u32(b->data + AT_CRC) != crc_of(b))
        return STATUS_CORRUPT;
    if (file_level(b) > level)
        return STATUS_WRONG_VERSION;
    *rest = slice_of(b->data + FILE_HEADER_BYTES,
                     b->size - FILE_HEADER_BYTES);
    return STATUS_OK;
}

static enum status errno_status(void)
{
    return errno == ENOSPC || errno == EDQUOT ? STATUS_DISK_FULL
           : errno == ENOENT                  ? STATUS_NOT_FOUND
           : errno == EACCES || errno == EPERM ? STATUS_DENIED
                                              : STATUS_IO_ERROR;
}

enum status dir_sync(const char *path)
{
    enum status st = STATUS_OK;
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0)
        return errno_status();
    if (fsync(fd))
        st = errno_status();
    close(fd);
    return st;
}

/* Who may pass through a folder but not list it cannot open it, nor sync it:
 * then the whole file system. */
static enum status sync_parent(const char *path)
{
    char parent[4200];
    enum status st;
    int fd;

    /* Also of "a/", "." and a link to somewhere else. */
    if (snprintf(parent, sizeof parent, "%s/..", path) >= (int)sizeof parent)
        return STATUS_INVALID;
    st = dir_sync(parent);
    if (st != STATUS_DENIED)
        return st;
    fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return errno_status();
    st = syncfs(fd) ? errno_status() : STATUS_OK;
    close(fd);
    return st;
}

enum status dir_make(const char *path)
{
    if (mkdir(path, 0700)) {
        struct stat st;
        /* It may be there without being lasting: go on to sync the parent. */
        if (errno != EEXIST || stat(path, &st) || !S_ISDIR(st.st_mode))
            return errno_status();
    }
    if (FAILPOINT(DIRECTORY_MADE))
        return errno_status();
    return sync_parent(path);
}

static enum status write_all(int fd, struct slice bytes)
{
    size_t done = 0;

    while (done < bytes.size) {
        ssize_t n = write(fd, bytes.data + done, bytes.size - done);
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0)
            return errno_status();
        done += (size_t)n;
    }
    return STATUS_OK;
}

/* The folder is opened first: a want of files leaves all as it was. */
static enum status rename_synced(const char *dir, const char *from,
                                 const char *to)
{
    int folder = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    enum status st = STATUS_OK;

    if (folder < 0)
        return errno_status();
    if (FAILPOINT(FILE_SYNCED) || rename(from, to))
        st = errno_status();
    else if (FAILPOINT(FILE_RENAMED) || fsync(folder))
        st = STATUS_UNKNOWN; /* which of the two is there after a crash */
    close(folder);
    return st;
}

enum status file_replace(const char *dir, const char *name, struct slice bytes)
{
    char path[4300], temp[4300];
    enum status st;
    int fd;

    snprintf(path, sizeof path, "%s/%s", dir, name);
    snprintf(temp, sizeof temp, "%s/%s.new", dir, name);
    fd = open(temp, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0)
        return errno_status();
    st = FAILPOINT(FILE_WRITE_BEFORE) ? errno_status() : write_all(fd, bytes);
    if (st == STATUS_OK && (FAILPOINT(FILE_WRITTEN) || fsync(fd)))
        st = errno_status();
    if (close(fd) && st == STATUS_OK)
        st = errno_status();
    if (st == STATUS_OK)
        st = rename_synced(dir, temp, path);
    FAILPOINT_PASS(FILE_REPLACED);
    if (st != STATUS_OK)
        log_error("file_replace_failed", "path=%s status=%s", path,
                  status_name(st));
    return st;
}

bool file_shortage(int cause)
{
    return cause == EMFILE || cause == ENFILE || cause == ENOMEM;
}

bool file_is_unread(enum status st)
{
    return st == STATUS_BUSY || st == STATUS_DENIED || st == STATUS_IO_ERROR;
}

const char *file_status_text(enum status st)
{
    return st == STATUS_BUSY ? "too few open files or too little memory"
                             : status_text(st);
}

enum status file_read(const char *dir, const char *name, struct buf *out)
{
    char path[4300];
    enum status st = STATUS_OK;
    int fd;

    buf_clear(out);
    snprintf(path, sizeof path, "%s/%s", dir, name);
    fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return file_shortage(errno) ? STATUS_BUSY : errno_status();
    for (;;) {
        ssize_t n = read(fd, buf_reserve(out, 65536), 65536);
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            st = file_shortage(errno) ? STATUS_BUSY : STATUS_IO_ERROR;
        if (n <= 0)
            break;
        out->size += (size_t)n;
    }
    close(fd);
    return st;
}

/* ---- kept twice ---- */

static void copies_of(const char *dir, char *path, size_t size)
{
    snprintf(path, size, "%s/copies", dir);
}

enum status file_keep(const char *dir, const char *name, struct slice bytes)
{
    char copies[4200];
    enum status st;

    copies_of(dir, copies, sizeof copies);
    /* The copy first: it is never the older one. */
    st = file_replace(copies, name, bytes);
    if (st == STATUS_NOT_FOUND) {
        st = dir_make(copies);
        if (st == STATUS_OK)
            st = file_replace(copies, name, bytes);
    }
    return st == STATUS_OK ? file_replace(dir, name, bytes) : st;
}

enum status
file_recall(const char *dir, const char *name,
            enum status (*check)(const void *arg, const struct buf *bytes),
            const void *arg, struct buf *out)
{
    struct buf copy = {0};
    char copies[4200];
    enum status st = file_read(dir, name, out), copied;

    if (st == STATUS_OK)
        st = check(arg, out);
    if (st == STATUS_DENIED || st == STATUS_WRONG_VERSION || st == STATUS_BUSY)
        return st;
    copies_of(dir, copies, sizeof copies);
    copied = file_read(copies, name, &copy);
    if (st == STATUS_OK) {
        /* An earlier release keeps no copy; or it is damaged. */
        if ((copied != STATUS_OK ||
             !slice_equal(buf_slice(&copy), buf_slice(out))) &&
            file_keep(dir, name, buf_slice(out)) != STATUS_OK)
            log_warn("copy_not_kept", "path=%s/%s", copies, name);
    } else if (copied == STATUS_OK && check(arg, &copy) == STATUS_OK) {
        log_warn("file_healed", "path=%s/%s was=%s from=%s", dir, name,
                 status_name(st), copies);
        buf_clear(out);
        buf_append(out, copy.data, copy.size);
        st = file_replace(dir, name, buf_slice(out));
    } else if (file_is_unread(copied)) {
        st = copied; /* the copy may be intact */
    } else if (copied != STATUS_NOT_FOUND && st == STATUS_NOT_FOUND) {
        st = STATUS_CORRUPT; /* there was one */
    }
    buf_release(&copy);
    return st;
}
