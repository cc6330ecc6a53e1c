/* salvage_files.c - see salvage_files.h. */
#include "node/shell/datadir/salvage_files.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "node/shell/node.h"
#include "proto/base/log.h"
#include "raft/wal/recovery.h"

enum { LEVEL = 1, PATH_SIZE = 4300 };

static const char magic[] = "COATSA", name[] = "entries", folder[] = "/salvage";

static const char *errno_text(void)
{
    return uv_strerror(uv_translate_sys_error(errno));
}

static void path_of(const struct node *n, uint32_t group, const char *tail,
                    char path[PATH_SIZE])
{
    snprintf(path, PATH_SIZE, "%s/groups/%u%s", n->dir.path, group, tail);
}

bool salvage_files_exist(const struct node *n, uint32_t group)
{
    char dir[PATH_SIZE];

    path_of(n, group, folder, dir);
    return !access(dir, F_OK);
}

/* walfiles_open() never recycles a segment that has another name. */
static void link_segment(const struct node *n, uint64_t id, const char *dir)
{
    char from[PATH_SIZE], to[PATH_SIZE + 32];

    snprintf(from, sizeof from, "%s/wal/%016" PRIx64 ".seg", n->dir.path, id);
    snprintf(to, sizeof to, "%s/%016" PRIx64 ".seg", dir, id);
    if (link(from, to) && errno != ENOENT && errno != EEXIST)
        log_warn("damaged_data_not_kept", "path=%s error=\"%s\"", from,
                 errno_text());
}

static void link_segments(const struct node *n, const struct wal_recovered *log,
                          const char *dir)
{
    if (!log->n_damage || log->damage[0].kind == WAL_DAMAGE_TORN)
        return;
    for (uint64_t id = log->damage[0].segment; id <= log->last_segment; id++)
        link_segment(n, id, dir);
}

void salvage_files_link_log(const struct node *n, uint32_t group)
{
    char dir[PATH_SIZE], wal[PATH_SIZE], *end;
    uv_fs_t list;
    uv_dirent_t e;
    bool ok;

    snprintf(wal, sizeof wal, "%s/wal", n->dir.path);
    path_of(n, group, folder, dir);
    ok = uv_fs_scandir(NULL, &list, wal, 0, NULL) >= 0 && !dir_make(dir);
    while (ok && !uv_fs_scandir_next(&list, &e)) {
        uint64_t id = strtoull(e.name, &end, 16);
        if (strcmp(end, ".seg") != 0)
            continue;
        link_segment(n, id, dir);
        wal_mark_damaged(n->journal.wal, id);
    }
    uv_fs_req_cleanup(&list);
    if (!ok || dir_sync(dir))
        log_warn("damaged_data_not_kept", "path=%s", wal);
}

enum status salvage_files_save(const struct node *n,
                               const struct wal_recovered *log,
                               uint64_t replica, struct wal_salvage *s)
{
    char dir[PATH_SIZE];
    struct buf b = {0};
    struct slice rest;
    enum status st;
    bool saved;

    path_of(n, s->group, folder, dir);
    st = file_read(dir, name, &b);
    if (file_is_unread(st))
        goto out;
    saved = !st && !file_unseal(&b, magic, LEVEL, &rest) && rest.size >= 8 &&
            get_u64(rest.data) == replica;
    if (saved)
        wal_salvage_merge(s, slice_of(rest.data + 8, rest.size - 8));
    buf_clear(&b);
    buf_grow(&b, FILE_HEADER_BYTES);
    buf_u64(&b, replica);
    wal_salvage_encode(s, &b);
    file_seal(&b, magic, LEVEL);
    st = dir_make(dir);
    if (!st && !saved)
        link_segments(n, log, dir);
    if (!st)
        st = file_replace(dir, name, buf_slice(&b));
    log_write(st ? LOG_LEVEL_ERROR : LOG_LEVEL_INFO, "log_salvaged",
              "group=%u last=%" PRIu64 " lost=%" PRIu64 " path=%s saved=%s",
              s->group, s->last_index, s->lost, dir, status_name(st));
    st = STATUS_OK;
out:
    buf_release(&b);
    return st;
}

bool salvage_files_keep(const struct node *n, uint32_t group, bool store)
{
    char from[PATH_SIZE], to[PATH_SIZE], groups[PATH_SIZE], tail[32];

    snprintf(groups, sizeof groups, "%s/groups", n->dir.path);
    snprintf(tail, sizeof tail, ".damaged-%" PRIu64, node_wall_ms());
    path_of(n, group, store ? "" : folder, from);
    path_of(n, group, tail, to);
    if (!rename(from, to)) {
        log_warn("damaged_data_kept", "path=%s", to);
        return dir_sync(groups) == STATUS_OK;
    }
    if (errno == ENOENT)
        return true;
    log_error("leftover_stays", "path=%s error=\"%s\"", from, errno_text());
    return false;
}

void salvage_files_remove(const char *group_dir)
{
    char dir[PATH_SIZE], path[PATH_SIZE + 300];
    uv_fs_t list;
    uv_dirent_t e;
    int found;

    snprintf(dir, sizeof dir, "%s%s", group_dir, folder);
    found = uv_fs_scandir(NULL, &list, dir, 0, NULL);
    while (found > 0 && !uv_fs_scandir_next(&list, &e)) {
        snprintf(path, sizeof path, "%s/%.255s", dir, e.name);
        if (strstr(e.name, name) || strstr(e.name, ".seg"))
            unlink(path);
    }
    uv_fs_req_cleanup(&list);
    if (found != UV_ENOENT && rmdir(dir))
        log_warn("leftover_stays", "path=%s error=\"%s\"", dir, errno_text());
}
