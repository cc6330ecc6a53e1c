/* backup_series.c - see backup_series.h. */
#include "client/cli/backup/backup_series.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <time.h>

#include "client/cli/backup/backup_dir.h"

static const char pattern[] = "00000000T000000.000Z";

static bool is_member(const struct storage_entry *e)
{
    for (size_t i = 0; i < sizeof pattern; i++)
        if (pattern[i] == '0' ? e->name[i] < '0' || e->name[i] > '9'
                              : e->name[i] != pattern[i])
            return false;
    return e->is_folder;
}

static int fail(struct cli *cli, const char *path)
{
    return cli_error(cli, EXIT_REFUSED, "backup: %s: %s", path,
                     errno == EWOULDBLOCK ? "another backup is being written"
                                          : strerror(errno));
}

/* Deletes the unfinished backups. Given the manifest of s->next, also deletes
 * its cluster's backups beyond the newest `others`, except the only consistent
 * one. s->next itself is neither deleted nor counted. */
static int sweep(struct cli *cli, const struct backup_series *s,
                 const struct backup_manifest *next, uint64_t others)
{
    bool has_consistent = next && next->flags & BACKUP_CONSISTENT;
    struct storage_error error;
    struct storage_list list;
    uint64_t seen = 0;
    int code = 0;

    if (storage_list(s->parent, "", &list, &error) != STORAGE_OK)
        return cli_error(cli, EXIT_REFUSED, "backup: %s", error.text);
    for (size_t n = list.count; n--;) {
        char *path = storage_path(s->parent, list.entries[n].name);
        struct backup_dir d;
        bool obsolete = false;
        if (!is_member(&list.entries[n]) || !strcmp(path, s->next)) {
            free(path);
            continue;
        }
        if (!backup_dir_open(&d, path)) {
            obsolete = backup_dir_is_unfinished(&d);
        } else if (next && !memcmp(d.m.cluster, next->cluster, ID_BYTES)) {
            const bool consistent = d.m.flags & BACKUP_CONSISTENT;
            obsolete = ++seen > others && (has_consistent || !consistent);
            has_consistent |= consistent;
        }
        if (obsolete && d.fd >= 0 && flock(d.fd, LOCK_EX | LOCK_NB))
            fprintf(cli->err, "coatcheck: backup: %s is in use, and was not "
                    "deleted\n", path);
        else if (obsolete && !backup_dir_delete(&d))
            code = cli_error(cli, EXIT_REFUSED, "backup: %s", d.why);
        backup_dir_close(&d);
        free(path);
    }
    storage_list_release(&list);
    return code;
}

int backup_series_open(struct cli *cli, struct backup_series *s,
                       const char *parent, uint64_t now_ms)
{
    time_t now = (time_t)(now_ms / 1000);
    char name[sizeof pattern], *path;
    struct storage_error error;
    struct tm utc;
    int length, fd;

    s->parent = storage_open(parent, STORAGE_CREATE, &error);
    if (!s->parent)
        return cli_error(cli, EXIT_REFUSED, "backup: %s", error.text);
    strftime(name, sizeof name, "%Y%m%dT%H%M%S", gmtime_r(&now, &utc));
    path = storage_path(s->parent, name);
    length = snprintf(s->next, sizeof s->next, "%s.%03uZ", path,
                      (unsigned)(now_ms % 1000));
    free(path);
    if (length >= PATH_MAX)
        return cli_error(cli, EXIT_USAGE, "backup: the path is too long");
    fd = storage_directory_fd(s->parent);
    if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB))
        return fail(cli, parent);
    /* A leftover that cannot be deleted must not prevent the new backup. */
    (void)sweep(cli, s, NULL, 0);
    return 0;
}

int backup_series_prune(struct cli *cli, const struct backup_series *s,
                        uint64_t keep)
{
    struct backup_dir d;
    int code = backup_dir_open(&d, s->next)
                   ? sweep(cli, s, &d.m, keep - 1)
                   : cli_error(cli, EXIT_REFUSED, "backup: %s", d.why);

    backup_dir_close(&d);
    return code;
}

void backup_series_discard(struct cli *cli, const struct backup_series *s)
{
    struct backup_dir d;

    /* Opening fails if the manifest is damaged; delete the folder anyway. */
    if ((backup_dir_open(&d, s->next) || d.storage) && backup_dir_delete(&d))
        fprintf(cli->err, "coatcheck: backup: %s failed verification, and was "
                "deleted\n", s->next);
    else
        (void)cli_error(cli, EXIT_REFUSED, "backup: %s", d.why);
    backup_dir_close(&d);
}

void backup_series_close(struct backup_series *s)
{
    storage_close(s->parent);
}
