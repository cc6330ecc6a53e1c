/* spool.c - see spool.h. */
#include "client/cli/archive/follow/spool.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/cli/file/temp_file.h"
#include "client/cli/report.h"
#include "client/cli/storage/backend.h"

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
        snprintf(s->why, sizeof s->why, "the agent cannot write to %.150s: %s; "
                 "set its TMPDIR to another folder", s->path, strerror(errno));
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
    int fd = open_folder(s);
    DIR *folder;

    if (fd < 0)
        return;
    folder = fdopendir(fd);
    if (!folder) {
        close(fd);
        return;
    }
    for (const struct dirent *e; (e = readdir(folder));)
        if (e->d_name[0] != '.')
            unlinkat(fd, e->d_name, 0);
    closedir(folder);
    rmdir(s->path);
}

struct follower_spool spool_init(struct spool *s,
                                 const uint8_t cluster[ID_BYTES])
{
    char id[2 * ID_BYTES + 1];

    id_format(cluster, id);
    snprintf(s->path, sizeof s->path, "%s/coatcheck-spool-%u-%s",
             temp_file_folder(), (unsigned)geteuid(), id);
    return (struct follower_spool){put, get, clear, s};
}
