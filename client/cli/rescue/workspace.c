/* workspace.c - see workspace.h. */
#include "client/cli/rescue/workspace.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <inttypes.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "client/cli/file/temp_file.h"

#define PREFIX "coatcheck-restore-"

enum { KEEP_SECONDS = 86400, HASH_DIGITS = 16, LOCK_TRIES = 40 };

static int delete_entry(const char *path, const struct stat *st UNUSED,
                        int type UNUSED, struct FTW *walk UNUSED)
{
    (void)remove(path);
    return 0;
}

static void delete_tree(const char *path)
{
    (void)nftw(path, delete_entry, 16, FTW_DEPTH | FTW_PHYS);
}

/* Opens and locks a directory that only this user can access. Otherwise returns
 * -1 and sets errno; EWOULDBLOCK means that it is in use. */
static int lock_private(const char *path, struct stat *st)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC), error;

    if (fd < 0)
        return -1;
    if (flock(fd, LOCK_EX | LOCK_NB) || fstat(fd, st))
        error = errno;
    else if (st->st_uid != geteuid() || st->st_mode & (S_IRWXG | S_IRWXO))
        error = EPERM;
    else
        return fd;
    close(fd);
    errno = error;
    return -1;
}

static bool is_workspace(const char *name)
{
    return !strncmp(name, PREFIX, strlen(PREFIX)) &&
           strlen(name) == strlen(PREFIX) + HASH_DIGITS &&
           strspn(name + strlen(PREFIX), "0123456789abcdef") == HASH_DIGITS;
}

static void delete_abandoned(void)
{
    DIR *folder = opendir(temp_file_folder());
    const struct dirent *e;

    if (!folder)
        return;
    while ((e = readdir(folder))) {
        char path[PATH_MAX];
        struct stat st;
        int fd;
        snprintf(path, sizeof path, "%s/%s", temp_file_folder(), e->d_name);
        fd = is_workspace(e->d_name) ? lock_private(path, &st) : -1;
        if (fd < 0)
            continue;
        if (st.st_mtime + KEEP_SECONDS < time(NULL))
            delete_tree(path);
        close(fd);
    }
    closedir(folder);
}

static uint64_t fnv1a(struct slice s)
{
    uint64_t hash = UINT64_C(0xcbf29ce484222325);

    for (size_t i = 0; i < s.size; i++)
        hash = (hash ^ s.data[i]) * UINT64_C(0x100000001b3);
    return hash;
}

int workspace_open(struct workspace *w, struct cli *cli, struct slice command)
{
    struct stat st;

    delete_abandoned();
    snprintf(w->path, sizeof w->path, "%s/" PREFIX "%016" PRIx64,
             temp_file_folder(), fnv1a(command) ^ geteuid());
    /* The node of a killed command holds the lock for a moment longer. */
    for (unsigned i = 0; i < LOCK_TRIES; i++) {
        w->fd = mkdir(w->path, S_IRWXU) && errno != EEXIST
                    ? -1
                    : lock_private(w->path, &st);
        if (w->fd >= 0)
            return 0;
        if (errno != EWOULDBLOCK)
            return cli_error(cli, EXIT_REFUSED, "restore: cannot use %s as a "
                             "private directory (%s): set TMPDIR to another "
                             "place", w->path, strerror(errno));
        usleep(50000);
    }
    return cli_error(cli, EXIT_REFUSED, "restore: the same restore is already "
                     "running, in %s", w->path);
}

void workspace_close(struct workspace *w, bool keep)
{
    if (!keep) {
        workspace_delete(w, "state"); /* first: it refers to the other files */
        delete_tree(w->path);
    }
    close(w->fd);
}

struct workspace_path workspace_path(const struct workspace *w,
                                     const char *name)
{
    struct workspace_path path;

    snprintf(path.text, sizeof path.text, "%s/%s", w->path, name);
    return path;
}

void workspace_delete(const struct workspace *w, const char *name)
{
    delete_tree(workspace_path(w, name).text);
}

int workspace_report_unwritten(struct cli *cli)
{
    return cli_error(cli, EXIT_REFUSED, "restore: cannot write to %s (%s): "
                     "set TMPDIR to a larger disk", temp_file_folder(),
                     strerror(errno));
}

bool workspace_save(const struct workspace *w, const void *state, size_t size)
{
    FILE *f = fopen(workspace_path(w, "state.new").text, "we");
    bool ok = f && fwrite(state, size, 1, f) && !fflush(f) && !fsync(fileno(f));

    return f && !fclose(f) && ok &&
           !renameat(w->fd, "state.new", w->fd, "state") && !fsync(w->fd);
}

void workspace_load(const struct workspace *w, void *state, size_t size)
{
    FILE *f = fopen(workspace_path(w, "state").text, "re");

    if (!f || !fread(state, size, 1, f) || fgetc(f) != EOF)
        memset(state, 0, size);
    if (f)
        fclose(f);
}
