/* replica_id.c - see replica_id.h. */
#include "node/shell/datadir/replica_id.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/shell/datadir/salvage_files.h"
#include "node/shell/failpoint.h"
#include "node/shell/node.h"
#include "node/shell/store/stores.h"
#include "node/store/store.h"
#include "proto/base/log.h"

enum { LEVEL = 1, PATH_SIZE = 4300 };

static const char magic[] = "COATRE", name[] = "replica";

enum status replica_id_read(const struct node *n, uint32_t group,
                            struct placed *out)
{
    char dir[PATH_SIZE];
    struct buf b = {0};
    struct slice rest;
    enum status st;

    *out = (struct placed){.group = group};
    stores_group_path(n, group, dir, sizeof dir);
    st = file_read(dir, name, &b);
    if (st == STATUS_OK)
        st = file_unseal(&b, magic, LEVEL, &rest);
    if (st == STATUS_OK && rest.size >= 16) {
        out->replica = get_u64(rest.data);
        out->epoch = get_u64(rest.data + 8);
        out->differs = rest.size >= 24 && get_u64(rest.data + 16);
        out->damage = rest.size >= 28 ? get_u32(rest.data + 24) : 0;
    } else if (file_is_unread(st)) {
        buf_release(&b);
        return st;
    } else if (st != STATUS_NOT_FOUND) {
        log_error("replica_id_lost", "path=%s/%s why=\"%s\"", dir, name,
                  status_text(st == STATUS_OK ? STATUS_CORRUPT : st));
    }
    buf_release(&b);
    return STATUS_OK;
}

static enum status write_id(const struct node *n, const struct placed *p)
{
    char dir[PATH_SIZE];
    struct buf b = {0};
    enum status st;

    snprintf(dir, sizeof dir, "%s/groups", n->dir.path);
    st = dir_make(dir);
    stores_group_path(n, p->group, dir, sizeof dir);
    if (st == STATUS_OK)
        st = dir_make(dir);
    buf_grow(&b, FILE_HEADER_BYTES);
    buf_u64(&b, p->replica);
    buf_u64(&b, p->epoch);
    if (p->differs || p->damage)
        buf_u64(&b, p->differs);
    if (p->damage)
        buf_u32(&b, p->damage);
    file_seal(&b, magic, LEVEL);
    if (st == STATUS_OK)
        st = FAILPOINT(REPLICA_ID_BEFORE)
                 ? STATUS_IO_ERROR
                 : file_replace(dir, name, buf_slice(&b));
    FAILPOINT_PASS(REPLICA_ID_WRITTEN);
    buf_release(&b);
    return st;
}

enum status replica_id_write(const struct node *n, uint32_t group,
                             uint64_t replica, uint64_t epoch)
{
    return write_id(n, &(struct placed){.group = group, .replica = replica,
                                        .epoch = epoch});
}

/* Serializes updates, because workers change different fields of one file. */
static pthread_mutex_t changing = PTHREAD_MUTEX_INITIALIZER;

static enum status begin_change(const struct node *n, uint32_t group,
                                struct placed *p)
{
    pthread_mutex_lock(&changing);
    return replica_id_read(n, group, p);
}

static enum status end_change(const struct node *n, const struct placed *p,
                              enum status st)
{
    if (st == STATUS_OK)
        st = p->replica ? write_id(n, p) : STATUS_NOT_FOUND;
    pthread_mutex_unlock(&changing);
    return st;
}

enum status replica_id_rename(const struct node *n, uint32_t group,
                              uint64_t replica, uint64_t epoch)
{
    struct placed p;
    enum status st = begin_change(n, group, &p);

    p.replica = replica;
    p.epoch = epoch;
    p.differs = false;
    return end_change(n, &p, st);
}

enum status replica_id_set_aside(const struct node *n, uint32_t group)
{
    struct placed p;
    enum status st = begin_change(n, group, &p);

    p.differs = true;
    return end_change(n, &p, st);
}

enum status replica_id_note_damage(const struct node *n, uint32_t group,
                                   uint64_t replica, unsigned found)
{
    struct placed p;
    enum status st = begin_change(n, group, &p);

    p.damage = found;
    return end_change(n, &p, st || p.replica == replica ? st
                                                        : STATUS_NOT_FOUND);
}

/* Calls `each` for the entries of groups/ named by a group number plus
 * `tail`. */
static enum status list(const struct node *n, const char *tail,
                        replica_id_each *each, void *arg)
{
    char dir[PATH_SIZE], again[32];
    uv_fs_t list;
    uv_dirent_t e;
    int found;

    snprintf(dir, sizeof dir, "%s/groups", n->dir.path);
    found = uv_fs_scandir(NULL, &list, dir, 0, NULL);
    while (found > 0 && !uv_fs_scandir_next(&list, &e)) {
        uint32_t group = (uint32_t)strtoul(e.name, NULL, 10);
        snprintf(again, sizeof again, "%u%s", group, tail);
        if (!strcmp(again, e.name))
            each(arg, group);
    }
    uv_fs_req_cleanup(&list);
    return found < 0 && found != UV_ENOENT ? STATUS_IO_ERROR : STATUS_OK;
}

enum status replica_id_list(const struct node *n, replica_id_each *each,
                            void *arg)
{
    return list(n, "", each, arg);
}

/* ---- removing ---- */

static bool is_store(const char *file)
{
    return !strncmp(file, "store-", 6) || !strncmp(file, "half-", 5) ||
           !strncmp(file, "send-", 5);
}

static enum status remove_stores(const char *dir)
{
    char path[PATH_SIZE + 300], error[512];
    enum status st = STATUS_OK;
    uv_fs_t list;
    uv_dirent_t e;
    int found = uv_fs_scandir(NULL, &list, dir, 0, NULL);

    /* Always iterate to the end: libuv leaks the last entry if we stop on
     * it. */
    while (found > 0 && !uv_fs_scandir_next(&list, &e)) {
        if (st != STATUS_OK || !is_store(e.name))
            continue;
        snprintf(path, sizeof path, "%s/%.255s", dir, e.name);
        st = store_destroy(path, error, sizeof error);
        if (st != STATUS_OK && st != STATUS_BUSY)
            log_warn("store_stays", "dir=%s error=\"%s\"", path, error);
    }
    uv_fs_req_cleanup(&list);
    return found < 0 && found != UV_ENOENT ? STATUS_IO_ERROR : st;
}

static enum status remove_file(const char *dir, const char *file)
{
    char path[PATH_SIZE + 32];

    snprintf(path, sizeof path, "%s/%s", dir, file);
    return unlink(path) && errno != ENOENT ? STATUS_IO_ERROR : dir_sync(dir);
}

static enum status remove_group(const char *dir)
{
    enum status st;

    if (access(dir, F_OK) && errno == ENOENT)
        return STATUS_OK;
    salvage_files_remove(dir);
    st = remove_stores(dir);
    if (st == STATUS_OK)
        st = remove_file(dir, "CURRENT");
    FAILPOINT_PASS(REPLICA_STORE_REMOVED);
    /* Remove the ID file last, so that a restart can finish the removal. */
    if (st == STATUS_OK)
        st = remove_file(dir, name);
    FAILPOINT_PASS(REPLICA_ID_REMOVED);
    if (st == STATUS_OK && rmdir(dir))
        log_warn("leftover_stays", "path=%s error=\"%s\"", dir,
                 uv_strerror(uv_translate_sys_error(errno)));
    if (st != STATUS_OK && st != STATUS_BUSY)
        log_error("replica_stays", "path=%s why=\"%s\"", dir,
                  status_text(st));
    return st;
}

enum status replica_id_remove(const struct node *n, uint32_t group)
{
    char dir[PATH_SIZE];

    stores_group_path(n, group, dir, sizeof dir);
    return remove_group(dir);
}

/* ---- keeping ---- */

static const char damaged[] = ".damaged";

static void kept_path(const struct node *n, uint32_t group, char *path,
                      size_t size)
{
    stores_group_path(n, group, path, size - sizeof damaged);
    memcpy(path + strlen(path), damaged, sizeof damaged);
}

/* Returns the total size of the files in `dir`. With `stores`, includes its
 * store-* subdirectories. */
static uint64_t bytes_in(const char *dir, bool stores)
{
    char path[PATH_SIZE + 300];
    uint64_t bytes = 0;
    uv_fs_t files, one;
    uv_dirent_t e;
    int found = uv_fs_scandir(NULL, &files, dir, 0, NULL);

    while (found > 0 && !uv_fs_scandir_next(&files, &e)) {
        snprintf(path, sizeof path, "%s/%.255s", dir, e.name);
        if (stores && !strncmp(e.name, "store-", 6)) {
            bytes += bytes_in(path, false);
            continue;
        }
        if (!uv_fs_stat(NULL, &one, path, NULL))
            bytes += one.statbuf.st_size;
        uv_fs_req_cleanup(&one);
    }
    uv_fs_req_cleanup(&files);
    return bytes;
}

/* Returns OK if `dir` holds a store, and NOT_FOUND if not. After IO_ERROR that
 * is unknown, so nothing may be removed. */
static enum status find_store(const char *dir)
{
    enum status st = STATUS_NOT_FOUND;
    uv_fs_t files;
    uv_dirent_t e;
    int found = uv_fs_scandir(NULL, &files, dir, 0, NULL);

    while (found > 0 && !uv_fs_scandir_next(&files, &e))
        if (!strncmp(e.name, "store-", 6))
            st = STATUS_OK;
    uv_fs_req_cleanup(&files);
    if (found >= 0 || found == UV_ENOENT)
        return st;
    log_error("replica_stays", "path=%s why=\"%s\"", dir, uv_strerror(found));
    return STATUS_IO_ERROR;
}

enum status replica_id_keep(const struct node *n, uint32_t group)
{
    char from[PATH_SIZE], to[PATH_SIZE], groups[PATH_SIZE];
    enum status st;

    stores_group_path(n, group, from, sizeof from);
    kept_path(n, group, to, sizeof to);
    st = find_store(from);
    if (st != STATUS_OK)
        return st;
    if (!access(to, F_OK))
        return STATUS_EXISTS;
    snprintf(groups, sizeof groups, "%s/groups", n->dir.path);
    if (rename(from, to) || dir_sync(groups) != STATUS_OK) {
        log_error("replica_stays", "path=%s why=\"%s\"", from,
                  uv_strerror(uv_translate_sys_error(errno)));
        return STATUS_IO_ERROR;
    }
    FAILPOINT_PASS(REPLICA_KEPT);
    log_info("damaged_data_kept", "path=%s", to);
    return STATUS_OK;
}

uint64_t replica_id_kept_bytes(const struct node *n, uint32_t group)
{
    char dir[PATH_SIZE];

    kept_path(n, group, dir, sizeof dir);
    return bytes_in(dir, true);
}

void replica_id_remove_kept(const struct node *n, uint32_t group)
{
    char dir[PATH_SIZE];

    kept_path(n, group, dir, sizeof dir);
    if (remove_group(dir) != STATUS_OK)
        log_warn("leftover_stays", "path=%s", dir);
}

enum status replica_id_list_kept(const struct node *n, replica_id_each *each,
                                 void *arg)
{
    return list(n, damaged, each, arg);
}
