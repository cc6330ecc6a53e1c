/* spool.c - see spool.h. */
#include "client/cli/archive/follow/spool.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "client/cli/file/temp_file.h"
#include "client/cli/report.h"
#include "client/cli/storage/backend.h"
#include "proto/base/log.h"

/* For more files, one sync of the file system replaces theirs. It is not the
 * rule, because it also waits for the writes of other programs. */
enum { SYNC_SINGLY_MAX = 4 };

/* Anyone could have created the folder, since its name is predictable. */
static int open_folder(const struct spool *s)
{
    int fd = open(s->path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    struct stat st;

    if (fd < 0 ||
        (!fstat(fd, &st) && st.st_uid == geteuid() && !(st.st_mode & S_IRWXO)))
        return fd;
    close(fd);
    errno = EPERM;
    return -1;
}

static int open_file(const struct spool *s, const char *name, int flags)
{
    int folder = open_folder(s), fd;
    struct archive_name flat;

    if (folder < 0)
        return -1;
    snprintf(flat.text, sizeof flat.text, "%s", name);
    for (char *c = flat.text; (c = strchr(c, '/'));)
        *c = '-';
    fd = openat(folder, flat.text, flags | O_NOFOLLOW | O_CLOEXEC, 0600);
    close(folder);
    return fd;
}

static DIR *list_folder(const struct spool *s)
{
    int fd = open_folder(s);
    DIR *folder = fd < 0 ? NULL : fdopendir(fd);

    if (fd >= 0 && !folder)
        close(fd);
    return folder;
}

static void explain_errno(struct spool *s)
{
    snprintf(s->why, sizeof s->why, "the agent cannot write to %.150s: %s; "
             "set its TMPDIR to another folder", s->path, strerror(errno));
}

/* Truncates last, because a second agent may be reading the same file. */
static const char *put(void *user, const char *name, struct slice bytes)
{
    struct spool *s = user;
    int fd = !mkdir(s->path, 0700) || errno == EEXIST
                 ? open_file(s, name, O_WRONLY | O_CREAT)
                 : -1;
    bool ok = fd >= 0 && storage_write_all(fd, bytes) &&
              !ftruncate(fd, (off_t)bytes.size);

    if (!ok)
        explain_errno(s);
    if (fd >= 0)
        close(fd);
    return ok ? NULL : s->why;
}

static bool get(void *user, const char *name, struct buf *out)
{
    int fd = open_file(user, name, O_RDONLY);
    struct stat st;
    bool ok;

    if (fd < 0)
        return false;
    ok = !fstat(fd, &st) && st.st_size > 0 &&
         st.st_size <= ARCHIVE_FILE_BYTES_MAX &&
         read(fd, buf_reserve(out, (size_t)st.st_size), (size_t)st.st_size) ==
             st.st_size;
    if (ok)
        out->size += (size_t)st.st_size;
    close(fd);
    return ok;
}

static void clear(void *user)
{
    const struct spool *s = user;
    DIR *folder = list_folder(s);

    if (!folder)
        return;
    for (const struct dirent *e; (e = readdir(folder));)
        if (e->d_name[0] != '.')
            unlinkat(dirfd(folder), e->d_name, 0);
    closedir(folder);
    rmdir(s->path);
}

static bool sync_entry(int folder, const char *name)
{
    int fd = openat(folder, name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    bool ok;

    if (fd < 0) /* $TMPDIR need not be readable */
        return errno == EACCES && !syncfs(folder);
    ok = !fsync(fd) || errno == EINVAL; /* some systems cannot sync a folder */
    close(fd);
    return ok;
}

static bool sync_folder(DIR *folder)
{
    const int fd = dirfd(folder);
    unsigned files = 0;

    for (const struct dirent *e; (e = readdir(folder));)
        if (e->d_name[0] != '.' && ++files > SYNC_SINGLY_MAX)
            return !syncfs(fd);
    rewinddir(folder);
    for (const struct dirent *e; (e = readdir(folder));)
        if (e->d_name[0] != '.' && !sync_entry(fd, e->d_name))
            return false;
    return sync_entry(fd, ".") && sync_entry(fd, "..");
}

static const char *sync_all(void *user)
{
    struct spool *s = user;
    DIR *folder = list_folder(s);
    bool ok = folder && sync_folder(folder);

    if (!ok)
        explain_errno(s);
    if (folder)
        closedir(folder);
    return ok ? NULL : s->why;
}

static void warn_if_in_memory(void)
{
    struct statfs fs;

    if (!statfs(temp_file_folder(), &fs) &&
        (fs.f_type == TMPFS_MAGIC || fs.f_type == RAMFS_MAGIC))
        log_warn("spool_in_memory", "note=\"a reboot loses the log file in "
                 "progress: set TMPDIR to a folder on a disk\"");
}

struct follower_spool spool_init(struct spool *s,
                                 const uint8_t cluster[ID_BYTES])
{
    char id[2 * ID_BYTES + 1];

    id_format(cluster, id);
    snprintf(s->path, sizeof s->path, "%s/coatcheck-spool-%u-%s",
             temp_file_folder(), (unsigned)geteuid(), id);
    warn_if_in_memory();
    return (struct follower_spool){put, get, clear, sync_all, s};
}
