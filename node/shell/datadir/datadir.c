/* datadir.c - see datadir.h. Behind the header of file_seal():
 *
 * identity: "COATID": directory id | u64 boot count | u8 init state | 7 x 0 |
 *           cluster id
 * lineage:  "COATLN": as lineage_encode()
 * map:      "COATMP": encoded map */
#include "node/shell/datadir/datadir.h"

#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

#include "node/shell/failpoint.h"
#include "proto/base/log.h"
#include "proto/levels.h"

/* The identity and the map have the directory's feature level as their format's
 * level, once it is sealed. Before that, a removed node's identity has a level
 * that earlier programs refuse: they know no such state. */
enum { FILE_LEVEL = 1, REMOVED_LEVEL = 2, IDENTITY_BYTES = 48 };

const char *init_state_name(enum init_state s)
{
    static const char *const names[] = {"blank", "accepted", "created",
                                        "serving", "removed"};
    return names[s];
}

/* Returns the seal of data at a feature level, or 0 if it has none. */
static uint16_t seal_of(unsigned level)
{
    return level < LEVEL_OF_SEALED_DIRECTORIES ? 0 : (uint16_t)level;
}

static enum status save_identity(struct datadir *d, enum init_state init,
                                 uint16_t seal)
{
    const uint16_t least =
        init == INIT_STATE_REMOVED ? REMOVED_LEVEL : FILE_LEVEL;
    struct buf b = {0};
    enum status st;

    buf_grow(&b, FILE_HEADER_BYTES);
    buf_append(&b, d->directory, ID_BYTES);
    buf_u64(&b, d->lineage.count);
    buf_u64(&b, init);
    buf_append(&b, d->cluster, ID_BYTES);
    file_seal(&b, "COATID", MAX_OF(seal, least));
    st = FAILPOINT(IDENTITY_BEFORE)
             ? STATUS_IO_ERROR
             : file_keep(d->path, "identity", buf_slice(&b));
    FAILPOINT_PASS(IDENTITY_AFTER);
    if (st == STATUS_OK) {
        d->init = init;
        d->seal = seal;
    }
    buf_release(&b);
    return st;
}

enum status datadir_save_init(struct datadir *d, enum init_state init)
{
    const uint16_t seal = MAX_OF(d->seal, seal_of(d->map ? d->map->level : 0));

    /* A blank directory holds nothing, and may join a cluster of any level. */
    return save_identity(d, init, init == INIT_STATE_BLANK ? 0 : seal);
}

enum status datadir_seal(struct datadir *d, unsigned level)
{
    if (level > FEATURE_LEVEL)
        return STATUS_WRONG_VERSION;
    if (seal_of(level) <= d->seal || d->init == INIT_STATE_BLANK)
        return STATUS_OK;
    log_info("directory_sealing", "level=%u", level);
    return save_identity(d, d->init, seal_of(level));
}

enum status datadir_save_map(struct datadir *d, const struct cluster_map *map)
{
    struct buf b = {0};
    enum status st = datadir_seal(d, map->level);

    if (st != STATUS_OK)
        return st;
    buf_grow(&b, FILE_HEADER_BYTES);
    map_encode(map, &b);
    /* This keeps the seal if the identity comes back from an old backup. */
    file_seal(&b, "COATMP", MAX_OF(seal_of(map->level), (uint16_t)FILE_LEVEL));
    st = FAILPOINT(MAP_BEFORE) ? STATUS_IO_ERROR
                               : file_keep(d->path, "map", buf_slice(&b));
    FAILPOINT_PASS(MAP_AFTER);
    if (st == STATUS_OK && map != d->map) {
        map_free(d->map);
        d->map = map_copy(map);
    }
    buf_release(&b);
    return st;
}

enum status datadir_save_lineage(struct datadir *d)
{
    struct lineage stored = d->lineage;
    struct buf b = {0};
    enum status st;

    stored.refused |= stored.suspended;
    buf_grow(&b, FILE_HEADER_BYTES);
    lineage_encode(&stored, &b);
    file_seal(&b, "COATLN", FILE_LEVEL);
    st = file_keep(d->path, "lineage", buf_slice(&b));
    buf_release(&b);
    return st;
}

/* ---- reading: each has a check, and is decoded when it has passed ---- */

static enum status check_identity(const void *arg, const struct buf *b)
{
    struct slice rest;
    enum status st = file_unseal(b, "COATID", FEATURE_LEVEL, &rest);

    (void)arg;
    if (st != STATUS_OK)
        return st;
    return rest.size == IDENTITY_BYTES &&
                   get_u64(rest.data + ID_BYTES + 8) <= INIT_STATE_REMOVED
               ? STATUS_OK
               : STATUS_CORRUPT;
}

/* `*count`: of the boot before. */
static enum status read_identity(struct datadir *d, uint64_t *count)
{
    struct buf b = {0};
    enum status st = file_recall(d->path, "identity", check_identity, NULL, &b);

    if (st == STATUS_OK) {
        struct reader r = reader_of(buf_slice(&b));
        d->seal = seal_of(file_level(&b));
        reader_bytes(&r, FILE_HEADER_BYTES);
        memcpy(d->directory, reader_bytes(&r, ID_BYTES).data, ID_BYTES);
        *count = reader_u64(&r);
        d->init = (enum init_state)reader_u64(&r);
        memcpy(d->cluster, reader_bytes(&r, ID_BYTES).data, ID_BYTES);
    }
    buf_release(&b);
    return st;
}

static enum status check_lineage(const void *arg, const struct buf *b)
{
    struct lineage l;
    struct slice rest;
    enum status st = file_unseal(b, "COATLN", FILE_LEVEL, &rest);
    struct reader r;

    (void)arg;
    if (st != STATUS_OK)
        return st;
    r = reader_of(rest);
    return lineage_decode(&r, &l) ? STATUS_OK : STATUS_CORRUPT;
}

/* Without it the node goes on: the others then know its next boots by their
 * count alone, as those of an earlier release. */
static enum status read_lineage(struct datadir *d)
{
    struct buf b = {0};
    enum status st = file_recall(d->path, "lineage", check_lineage, NULL, &b);
    struct reader r = reader_of(buf_slice(&b));

    reader_bytes(&r, FILE_HEADER_BYTES);
    if (st == STATUS_OK && !lineage_decode(&r, &d->lineage))
        st = STATUS_CORRUPT;
    if (st == STATUS_CORRUPT) {
        log_error("lineage_lost", "path=%s/lineage", d->path);
        d->lineage = (struct lineage){0};
    }
    buf_release(&b);
    return st == STATUS_NOT_FOUND || st == STATUS_CORRUPT ? STATUS_OK : st;
}

static enum status check_map(const void *arg, const struct buf *b)
{
    struct cluster_map *map = NULL;
    struct slice rest;
    enum status st = file_unseal(b, "COATMP", FEATURE_LEVEL, &rest);

    if (st == STATUS_OK)
        st = map_decode(rest, &map);
    if (st == STATUS_OK && map->level > FEATURE_LEVEL)
        st = STATUS_WRONG_VERSION;
    if (st == STATUS_OK && arg && memcmp(map->cluster, arg, ID_BYTES))
        st = STATUS_CORRUPT;
    map_free(map);
    return st == STATUS_OK || st == STATUS_WRONG_VERSION ? st : STATUS_CORRUPT;
}

/* Of one that check_map() found good. */
static struct cluster_map *map_of_file(const struct buf *b)
{
    struct cluster_map *map = NULL;
    enum status st = map_decode(slice_of(b->data + FILE_HEADER_BYTES,
                                         b->size - FILE_HEADER_BYTES),
                                &map);

    return st == STATUS_OK ? map : NULL;
}

static enum status read_map(struct datadir *d)
{
    struct buf b = {0};
    enum status st = file_recall(d->path, "map", check_map, d->cluster, &b);

    if (st == STATUS_OK)
        d->map = map_of_file(&b);
    buf_release(&b);
    return st;
}

static void user_name(uid_t id, char *to, size_t size)
{
    const struct passwd *p = getpwuid(id);

    if (p)
        snprintf(to, size, "%s", p->pw_name);
    else
        snprintf(to, size, "user %u", (unsigned)id);
}

/* Mostly the node was started once as somebody else. */
static void explain_denied(const struct datadir *d, const char *what,
                           char *error)
{
    char path[4300], owner[64] = "another user", self[64];
    struct stat st;

    snprintf(path, sizeof path, "%s/%s", d->path, what);
    if (!stat(path, &st) || !stat(d->path, &st))
        user_name(st.st_uid, owner, sizeof owner);
    user_name(geteuid(), self, sizeof self);
    snprintf(error, DATADIR_ERROR_SIZE,
             "data directory %.200s: %s belongs to %s, but this process runs "
             "as %s: change the owner of all its files (chown -R %s)",
             d->path, what, owner, self, self);
}

enum status datadir_lock(struct datadir *d, char *error)
{
    char path[4200], pid[32];
    struct flock l = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    int n;

    snprintf(path, sizeof path, "%s/lock", d->path);
    d->lock_fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (d->lock_fd < 0 && errno == EACCES) {
        explain_denied(d, "lock", error);
        return STATUS_DENIED;
    }
    if (d->lock_fd < 0) {
        snprintf(error, DATADIR_ERROR_SIZE, "cannot open %s: %s", path,
                 strerror(errno));
        return STATUS_IO_ERROR;
    }
    if (fcntl(d->lock_fd, F_SETLK, &l)) {
        struct flock who = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
        fcntl(d->lock_fd, F_GETLK, &who);
        snprintf(error, DATADIR_ERROR_SIZE,
                 "data directory %s is in use by another daemon (pid %d): "
                 "stop it or use another directory",
                 d->path, (int)who.l_pid);
        return STATUS_BUSY;
    }
    n = snprintf(pid, sizeof pid, "%d\n", (int)getpid());
    /* It is for people to read; on a full disk the lock holds without. */
    if ((ftruncate(d->lock_fd, 0) || write(d->lock_fd, pid, (size_t)n) != n) &&
        errno != ENOSPC && errno != EDQUOT) {
        snprintf(error, DATADIR_ERROR_SIZE, "cannot write %s: %s", path,
                 strerror(errno));
        return STATUS_IO_ERROR;
    }
    return STATUS_OK;
}

/* Magic numbers of statfs(2). */
static enum status check_filesystem(struct datadir *d, bool unsafe_disk,
                                    char *error)
{
    static const struct {
        long magic;
        const char *name;
        bool refused;
    } kinds[] = {
        {0x01021994, "tmpfs", true},      {(long)0x858458f6, "ramfs", true},
        {0x6969, "nfs", true},            {(long)0xff534d42, "cifs", true},
        {0x517b, "smb", true},            {(long)0xfe534d42, "smb2", true},
        {(long)0x9123683e, "btrfs", false}, {0x2fc12fc1, "zfs", false},
    };
    struct statfs fs;

    if (statfs(d->path, &fs)) {
        snprintf(error, DATADIR_ERROR_SIZE, "cannot examine %s: %s", d->path,
                 strerror(errno));
        return STATUS_IO_ERROR;
    }
    for (unsigned i = 0; i < ARRAY_LEN(kinds); i++) {
        if ((uint32_t)kinds[i].magic != (uint32_t)fs.f_type)
            continue;
        if (kinds[i].refused && !unsafe_disk) {
            snprintf(error, DATADIR_ERROR_SIZE,
                     "data directory %s is on %s, where synced data is not "
                     "durable: use a local disk (or --unsafe-disk for a trial)",
                     d->path, kinds[i].name);
            return STATUS_DENIED;
        }
        d->unsafe_filesystem = kinds[i].refused ? kinds[i].name : NULL;
        log_warn("filesystem", "path=%s type=%s note=%s", d->path,
                 kinds[i].name,
                 kinds[i].refused ? "unsafe" : "copy-on-write_is_slow");
    }
    return STATUS_OK;
}

/* The median of a few 4 KiB overwrites + fdatasync, in microseconds; -1 when
 * they fail. */
static double measure_fsync(struct datadir *d)
{
    enum { TRIES = 9 };
    char path[4200], block[4096] = {0};
    double us[TRIES], median = -1;
    int fd;

    snprintf(path, sizeof path, "%s/fsync.probe", d->path);
    fd = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0)
        return -1;
    if (pwrite(fd, block, sizeof block, 0) != sizeof block || fsync(fd))
        goto out;
    for (unsigned i = 0; i < TRIES; i++) {
        struct timespec a, b;
        clock_gettime(CLOCK_MONOTONIC, &a);
        block[0] = (char)i;
        if (pwrite(fd, block, sizeof block, 0) != sizeof block ||
            fdatasync(fd))
            goto out;
        clock_gettime(CLOCK_MONOTONIC, &b);
        us[i] = (double)(b.tv_sec - a.tv_sec) * 1e6 +
                (double)(b.tv_nsec - a.tv_nsec) / 1e3;
        for (unsigned j = i; j > 0 && us[j] < us[j - 1]; j--) {
            double t = us[j];
            us[j] = us[j - 1];
            us[j - 1] = t;
        }
    }
    median = us[TRIES / 2];
out:
    close(fd);
    unlink(path);
    return median;
}

/* Does anything here belong to an identity? It is written before all else. */
static bool holds_data(const struct datadir *d)
{
    static const char *const names[] = {"wal", "groups", "map"};
    char path[4200];

    for (unsigned i = 0; i < ARRAY_LEN(names); i++) {
        snprintf(path, sizeof path, "%s/%s", d->path, names[i]);
        if (!access(path, F_OK) || errno != ENOENT)
            return true;
    }
    return false;
}

void datadir_explain(const struct datadir *d, enum status st, const char *what,
                     char *error)
{
    if (st == STATUS_DENIED)
        explain_denied(d, what, error);
    else if (st == STATUS_WRONG_VERSION)
        snprintf(error, DATADIR_ERROR_SIZE,
                 "data directory %s was written by a newer version (%s): run "
                 "that version",
                 d->path, what);
    else if (st != STATUS_CORRUPT)
        snprintf(error, DATADIR_ERROR_SIZE,
                 "data directory %.200s: %s cannot be read: %s. Check the "
                 "disk; nothing was changed",
                 d->path, what, file_status_text(st));
    else
        snprintf(error, DATADIR_ERROR_SIZE,
                 "data directory %.200s: %s is damaged or missing, and so is "
                 "its copy. The log and the replicas are unchanged: keep them, "
                 "and restore only this file from %s",
                 d->path, what,
                 strcmp(what, "map") ? "any backup of this directory, however "
                                       "old"
                                     : "any node of the cluster: it is the "
                                       "same on all");
}

/* Not if `cluster init` was making its replicas. */
static bool is_active(const struct cluster_map *map, uint32_t node)
{
    for (unsigned i = 0; i < map->n_groups; i++) {
        const struct map_replica *r = map_replica_on(&map->groups[i], node);
        if (r && r->state == REPLICA_CREATING && map->epoch == 1)
            return false;
    }
    return true;
}

/* Both copies of the identity are gone: the map names each node's directory,
 * and `address` says which node we are. Should that be wrong, the others find
 * out: the lineage does not know the last boot of who we claim to be. */
static bool claim(struct datadir *d, const char *address)
{
    struct buf b = {0};
    struct cluster_map *map = NULL;
    bool found = false;

    if (address &&
        file_recall(d->path, "map", check_map, NULL, &b) == STATUS_OK)
        map = map_of_file(&b);
    for (unsigned i = 0; map && !found && i < map->n_nodes; i++) {
        const struct map_node *n = &map->nodes[i];
        if (strcmp(n->peer_address, address) || !is_active(map, n->id))
            continue;
        found = true;
        memcpy(d->directory, n->directory, ID_BYTES);
        memcpy(d->cluster, map->cluster, ID_BYTES);
        d->init = INIT_STATE_ACTIVE;
        log_error("identity_lost",
                  "path=%s/identity taken_for_node=%u address=%s", d->path,
                  n->id, address);
    }
    map_free(map);
    buf_release(&b);
    return found;
}

/* Who is it? Gives the count of its boot before. */
static enum status identify(struct datadir *d, const char *address,
                            uint64_t *count, char *error)
{
    enum status st = read_identity(d, count);

    if (st == STATUS_NOT_FOUND && !holds_data(d)) {
        if (getrandom(d->directory, ID_BYTES, 0) == ID_BYTES)
            return STATUS_OK;
        snprintf(error, DATADIR_ERROR_SIZE, "no random numbers");
        return STATUS_IO_ERROR;
    }
    if (st == STATUS_NOT_FOUND)
        st = STATUS_CORRUPT;
    if (st == STATUS_CORRUPT && claim(d, address))
        return STATUS_OK;
    if (st != STATUS_OK)
        datadir_explain(d, st, "identity", error);
    return st;
}

/* Both files have the count; either may have come back from a backup. */
static enum status next_boot(struct datadir *d, uint64_t above)
{
    uint64_t number = 0;
    enum status st;

    while (!number)
        if (getrandom(&number, sizeof number, 0) != sizeof number)
            return STATUS_IO_ERROR;
    lineage_boot(&d->lineage, MAX_OF(above, d->lineage.count) + 1, number);
    st = datadir_save_lineage(d);
    return st == STATUS_OK ? datadir_save_init(d, d->init) : st;
}

enum status datadir_mark(struct datadir *d)
{
    struct lineage before = d->lineage;
    enum status st = next_boot(d, 0);

    /* What may not be on disk must not be told: a restart would not know it. */
    if (st != STATUS_OK)
        d->lineage = before;
    return st;
}

static enum status count_boot(struct datadir *d, uint64_t above, char *error)
{
    enum status st;

    /* Before there was a lineage each boot was a start. */
    d->lineage.starts = (d->lineage.count ? d->lineage.starts : above) + 1;
    st = next_boot(d, above);
    if (st == STATUS_DENIED)
        explain_denied(d, "copies", error);
    else if (st != STATUS_OK)
        snprintf(error, DATADIR_ERROR_SIZE, "cannot write %s/identity: %s",
                 d->path, status_text(st));
    return st;
}

enum status datadir_open_at(struct datadir *d, const char *path,
                            bool unsafe_disk, const char *address, char *error)
{
    uint64_t count = 0;
    enum status st;

    *d = (struct datadir){.lock_fd = -1};
    if (snprintf(d->path, sizeof d->path, "%s", path) >= 4000) {
        snprintf(error, DATADIR_ERROR_SIZE, "data directory name too long");
        return STATUS_INVALID;
    }
    st = dir_make(path);
    if (st != STATUS_OK) {
        snprintf(error, DATADIR_ERROR_SIZE,
                 "cannot create data directory %s: %s", path, strerror(errno));
        return st;
    }
    st = datadir_lock(d, error);
    if (st == STATUS_OK)
        st = check_filesystem(d, unsafe_disk, error);
    if (st == STATUS_OK)
        st = identify(d, address, &count, error);
    if (st != STATUS_OK)
        goto out;
    st = read_lineage(d);
    if (st != STATUS_OK) {
        datadir_explain(d, st, "lineage", error);
        goto out;
    }
    if (d->init != INIT_STATE_BLANK) {
        st = read_map(d);
        if (st == STATUS_NOT_FOUND)
            st = STATUS_CORRUPT;
        if (st == STATUS_CORRUPT && d->init >= INIT_STATE_ACTIVE) {
            log_error("map_lost",
                      "path=%s/map help=\"wait for another node to send it, or "
                      "copy the file from any node: it is the same on all\"",
                      d->path);
            st = STATUS_OK;
        }
        if (st != STATUS_OK) {
            datadir_explain(d, st, "map", error);
            goto out;
        }
    }
    st = count_boot(d, count, error);
    d->fsync_us = measure_fsync(d);
out:
    if (st != STATUS_OK)
        datadir_close(d);
    return st;
}

enum status datadir_decide(struct datadir *d, char *error)
{
    d->lineage.starts--; /* it is still this one */
    return count_boot(d, lineage_decide(&d->lineage), error);
}

void datadir_close(struct datadir *d)
{
    if (d->lock_fd >= 0)
        close(d->lock_fd);
    d->lock_fd = -1;
    map_free(d->map);
    d->map = NULL;
}
