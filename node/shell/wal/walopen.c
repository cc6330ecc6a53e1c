/* walopen.c - the log's files given to recovery when the node starts.
 *
 * DATA/wal/ID holds the log id, which is random and in every batch; beside it
 * lie the segments (walfiles.c). An error of the disk is no statement about
 * what is there: a folder that cannot be listed ends the start, and so does a
 * read that fails for another reason than its blocks. Unreadable blocks are
 * retried with backoff. Recovery is told of those that remain, which is final,
 * only if they look like bad sectors and other nodes have the data, or if the
 * operator has created the file SKIP_UNREADABLE. No segment is written to. */
#include "node/shell/wal/walfiles.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/shell/node.h"
#include "proto/base/crc.h"
#include "proto/base/log.h"
#include "raft/wal/format.h"
#include "raft/wal/recovery.h"

enum {
    PATH_SIZE = 4300,
    PIECE_BYTES = 1 << 20,
    /* A disk may take seconds for each block that it cannot read: behind so
     * many in a row the rest of the piece counts as one of them. */
    BAD_ROW_MAX = 16,
    AGAIN_S_MAX = 8, /* the pauses double up to this */
    SKIP_PATH_SIZE = PATH_SIZE + 32,
};

struct mapped {
    void *at;
    size_t size;
    uint64_t id;
    bool checked; /* for blocks that cannot be read */
};

struct opening {
    struct node *n;
    char dir[PATH_SIZE];
    uint64_t *ids; /* of the segments, in no order */
    unsigned n_ids, cap_ids;
    struct wal_recovery *recovery;
    struct mapped *maps;
    unsigned n_maps;
    enum status late; /* of check_late() */
    char *error;
};

/* A range of one file that the disk does not give. */
struct hole {
    size_t from, to;
};

static enum status refuse(struct opening *o, const char *what,
                          const char *path, const char *why)
{
    snprintf(o->error, DATADIR_ERROR_SIZE, "cannot %s %s: %s", what, path,
             why);
    return STATUS_IO_ERROR;
}

/* ---- the names ---- */

static bool is_segment(const char *name, const char *behind, uint64_t *id)
{
    char again[64];

    *id = strtoull(name, NULL, 16);
    snprintf(again, sizeof again, "%016" PRIx64 ".seg%s", *id, behind);
    return !strcmp(name, again);
}

/* A file that a stop has left half made; others' files are not ours to remove,
 * whatever they are called. */
static void remove_leftover(const struct opening *o, const char *name)
{
    char path[PATH_SIZE];
    uint64_t id;

    if (!is_segment(name, ".new", &id) && strcmp(name, "ID.new"))
        return;
    snprintf(path, sizeof path, "%s/%.255s", o->dir, name);
    if (unlink(path))
        log_warn("leftover_stays", "path=%s error=\"%s\"", path,
                 strerror(errno));
}

/* Half a list would be a log that lacks segments, an empty one a new log. */
static enum status list_segments(struct opening *o)
{
    struct dirent *e;
    DIR *d = opendir(o->dir);
    int failed;

    if (!d)
        return refuse(o, "list", o->dir, strerror(errno));
    while (errno = 0, (e = readdir(d)) != NULL) {
        uint64_t id;
        if (!is_segment(e->d_name, "", &id)) {
            remove_leftover(o, e->d_name);
            continue;
        }
        if (o->n_ids == o->cap_ids) {
            o->cap_ids = o->cap_ids ? o->cap_ids * 2 : 32;
            o->ids = xrealloc(o->ids, o->cap_ids * sizeof *o->ids);
        }
        o->ids[o->n_ids++] = id;
    }
    failed = errno;
    closedir(d);
    if (failed)
        return refuse(o, "list", o->dir, strerror(failed));
    return dir_sync(o->dir);
}

/* ---- the log id ---- */

/* All segments that were ever written begin with a batch, and that has it. */
static bool id_in_segments(const struct opening *o, uint8_t *id)
{
    bool found = false;

    for (unsigned i = 0; i < o->n_ids; i++) {
        uint8_t block[WAL_BLOCK];
        struct wal_header h;
        int fd = walfiles_descriptor(o->dir, o->ids[i], false);
        ssize_t got = fd < 0 ? -1 : pread(fd, block, sizeof block, 0);
        if (fd >= 0)
            close(fd);
        if (got < 0 || wal_header_decode(slice_of(block, (size_t)got), &h) !=
                           WAL_HEADER_OURS)
            continue;
        if (found && memcmp(id, h.log_id, WAL_LOG_ID_BYTES))
            return false;
        memcpy(id, h.log_id, WAL_LOG_ID_BYTES);
        found = true;
    }
    return found;
}

static enum status write_id(const struct opening *o, const uint8_t *id)
{
    struct buf b = {0};
    enum status st;

    buf_append(&b, id, WAL_LOG_ID_BYTES);
    buf_u32(&b, crc32c(0, id, WAL_LOG_ID_BYTES));
    st = file_replace(o->dir, "ID", buf_slice(&b));
    buf_release(&b);
    return st;
}

/* Made once, before the first segment. */
static enum status log_id(struct opening *o, uint8_t *id)
{
    struct buf b = {0};
    enum status st = file_read(o->dir, "ID", &b);
    bool good = st == STATUS_OK && b.size == WAL_LOG_ID_BYTES + 4 &&
                crc32c(0, b.data, WAL_LOG_ID_BYTES) ==
                    get_u32(b.data + WAL_LOG_ID_BYTES);
    bool given_up = st == STATUS_OK && !b.size && !o->n_ids;

    if (good)
        memcpy(id, b.data, WAL_LOG_ID_BYTES);
    buf_release(&b);
    if (good)
        return STATUS_OK;
    if (st == STATUS_BUSY)
        return refuse(o, "read the ID in", o->dir, file_status_text(st));
    if (id_in_segments(o, id)) {
        log_warn("wal_id_restored", "path=%s/ID was=\"%s\"", o->dir,
                 st == STATUS_OK ? "damaged" : status_text(st));
        return write_id(o, id);
    }
    if (st != STATUS_OK && st != STATUS_NOT_FOUND)
        return refuse(o, "read the ID in", o->dir, file_status_text(st));
    if (given_up ||
        (st == STATUS_NOT_FOUND && o->n->dir.init < INIT_STATE_CREATED))
        return getrandom(id, WAL_LOG_ID_BYTES, 0) == WAL_LOG_ID_BYTES
                   ? write_id(o, id)
                   : STATUS_IO_ERROR;
    snprintf(o->error, DATADIR_ERROR_SIZE,
             "%s/ID is damaged or missing, and cannot be rebuilt from any "
             "segment: the log cannot be read without it. Restore that file "
             "from a copy. The replicas on other nodes keep running; keep this "
             "directory until all of them are healthy. To go on without the "
             "log, leave only an empty file ID in its folder, start the node, "
             "and see `coatcheck recover`",
             o->dir);
    return STATUS_CORRUPT;
}

/* ---- one file ---- */

/* How far can the file be read from `at` on? Gives `at` itself when the block
 * there cannot, and why in errno. */
static size_t read_on(int fd, uint8_t *scratch, size_t at, size_t size)
{
    size_t want = MIN_OF(size - at, (size_t)PIECE_BYTES);
    ssize_t got;

    /* In the middle of a piece Linux gives what comes before the bad block, or
     * nothing of the piece: then that block alone may be good. */
    while ((got = pread(fd, scratch, want, (off_t)at)) <= 0) {
        if (got < 0 && errno == EINTR)
            continue;
        if (!got)
            errno = ENODATA;
        if (want <= WAL_BLOCK)
            return at;
        want = WAL_BLOCK;
    }
    return at + (size_t)got;
}

/* What disks, and file systems that check, say of a block. */
static bool is_bad_block(int cause)
{
    return cause == EIO || cause == EBADMSG || cause == EUCLEAN ||
           cause == EILSEQ || cause == ENODATA;
}

/* Read every block once; gives the ranges that the disk does not give. `*cause`
 * is the errno that has ended it early, or 0. The ranges are whole pages, which
 * may be larger than blocks: no less can be mapped or covered. */
static struct hole *find_holes(int fd, size_t size, unsigned *n, int *cause)
{
    const size_t page = (size_t)getpagesize();
    uint8_t *scratch = xmalloc(PIECE_BYTES);
    struct hole *holes = NULL;
    size_t row = 0;

    *n = 0;
    *cause = 0;
    for (size_t at = 0; at < size;) {
        size_t to = read_on(fd, scratch, at, size);
        if (to > at) {
            at = to;
            row = 0;
            continue;
        }
        if (!is_bad_block(errno)) {
            *cause = errno;
            break;
        }
        at -= at % page;
        to = at + page;
        if (++row >= BAD_ROW_MAX)
            to = at - at % PIECE_BYTES + PIECE_BYTES;
        to = MIN_OF(to, size);
        if (*n && holes[*n - 1].to == at) {
            holes[*n - 1].to = to;
        } else {
            holes = xrealloc(holes, (*n + 1) * sizeof *holes);
            holes[(*n)++] = (struct hole){at, to};
        }
        at = to;
    }
    free(scratch);
    return holes;
}

/* A mapped block that the disk does not give would end the process when it is
 * looked at: zeros take its place. */
static enum status cover_holes(struct mapped *m, const struct hole *holes,
                               unsigned n, const char *path)
{
    size_t bytes = 0;

    for (unsigned i = 0; i < n; i++) {
        size_t size = holes[i].to - holes[i].from;
        bytes += size;
        if (mmap((uint8_t *)m->at + holes[i].from, size, PROT_READ,
                 MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1,
                 0) == MAP_FAILED)
            return STATUS_IO_ERROR;
    }
    if (n)
        log_error("wal_unreadable",
                  "path=%s offset=%zu places=%u bytes=%zu what=\"the disk "
                  "cannot read them\"",
                  path, holes[0].from, n, bytes);
    return STATUS_OK;
}

static bool is_replicated(const struct cluster_map *map)
{
    for (unsigned i = 0; map && i < map->n_groups; i++)
        if (map->groups[i].n_replicas < 2)
            return false;
    return map != NULL;
}

static void skip_path(const struct node *n, char path[SKIP_PATH_SIZE])
{
    snprintf(path, SKIP_PATH_SIZE, "%s/wal/SKIP_UNREADABLE", n->dir.path);
}

bool walfiles_skips_unreadable(const struct node *n)
{
    char path[SKIP_PATH_SIZE];

    skip_path(n, path);
    return !access(path, F_OK);
}

/* Read all of the file, and cover what the disk does not give. */
static enum status check_blocks(struct opening *o, int fd, const char *path,
                                struct mapped *m, struct hole **holes,
                                unsigned *n)
{
    int cause;

    m->checked = true;
    *holes = find_holes(fd, m->size, n, &cause);
    for (unsigned s = 1; *n && !cause && s <= AGAIN_S_MAX; s *= 2) {
        log_warn("wal_read_retried", "path=%s seconds=%u", path, s);
        free(*holes);
        sleep(s);
        *holes = find_holes(fd, m->size, n, &cause);
    }
    if (*n && !cause && !walfiles_skips_unreadable(o->n) &&
        ((*holes)->to - (*holes)->from == m->size ||
         !is_replicated(o->n->dir.map)))
        return refuse(o, "read", path,
                      "the disk fails; nothing was changed. Repair it, or give "
                      "up the unreadable entries by creating the file "
                      "SKIP_UNREADABLE in that folder");
    return cause ? refuse(o, "read", path, strerror(cause))
                 : cover_holes(m, *holes, *n, path);
}

/* Takes `holes`. */
static void tell_holes(struct opening *o, uint64_t id, struct hole *holes,
                       unsigned n)
{
    for (unsigned i = 0; i < n; i++)
        wal_recovery_unread(o->recovery, id, holes[i].from,
                            holes[i].to - holes[i].from);
    free(holes);
}

/* Recovery is about to read segment `id`, and will find it in the page cache.
 * It cannot be stopped: after an error it gets zeros, and its result is
 * discarded. */
static void check_late(void *arg, uint64_t id)
{
    struct opening *o = arg;
    struct mapped *m = NULL;
    struct hole *holes = NULL;
    char path[PATH_SIZE];
    unsigned n = 0;

    for (unsigned i = 0; i < o->n_maps; i++)
        if (o->maps[i].id == id && !o->maps[i].checked)
            m = &o->maps[i];
    if (!m)
        return;
    snprintf(path, sizeof path, "%.4200s/%016" PRIx64 ".seg", o->dir, id);
    if (o->late == STATUS_OK) {
        int fd = walfiles_descriptor(o->dir, id, false);
        o->late = fd < 0 ? refuse(o, "open", path, strerror(errno))
                         : check_blocks(o, fd, path, m, &holes, &n);
        if (fd >= 0)
            close(fd);
        tell_holes(o, id, holes, n);
    }
    if (o->late != STATUS_OK)
        (void)mmap(m->at, m->size, PROT_READ,
                   MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0);
}

static enum status map_file(struct opening *o, int fd, const char *path,
                            uint64_t id, size_t size)
{
    struct mapped m = {.size = size, .id = id};
    struct hole *holes = NULL;
    enum status st = STATUS_OK;
    uint8_t first[WAL_BLOCK];
    unsigned n = 0;

    if (size) {
        m.at = mmap(NULL, size, PROT_READ, MAP_PRIVATE, fd, 0);
        if (m.at == MAP_FAILED)
            return refuse(o, "map", path, strerror(errno));
        madvise(m.at, size, MADV_SEQUENTIAL);
        /* Only the first block is looked at before check_late(). */
        if (pread(fd, first, sizeof first, 0) != sizeof first)
            st = check_blocks(o, fd, path, &m, &holes, &n);
        o->maps = xrealloc(o->maps, (o->n_maps + 1) * sizeof *o->maps);
        o->maps[o->n_maps++] = m;
    }
    if (st == STATUS_OK)
        st = wal_recovery_segment(o->recovery, id,
                                  slice_of(size ? m.at : "", size));
    tell_holes(o, id, holes, n);
    return st;
}

/* Make what is read lasting, and really read it (recovery.h). */
static enum status open_segment(struct opening *o, uint64_t id)
{
    char path[PATH_SIZE];
    int fd = walfiles_descriptor(o->dir, id, false);
    struct stat info;
    enum status st;

    snprintf(path, sizeof path, "%.4200s/%016" PRIx64 ".seg", o->dir, id);
    if (fd < 0 || fdatasync(fd) || fstat(fd, &info)) {
        st = refuse(o, "open", path, strerror(errno));
    } else {
        posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
        st = map_file(o, fd, path, id, (size_t)info.st_size);
    }
    if (st != STATUS_OK && !o->error[0])
        snprintf(o->error, DATADIR_ERROR_SIZE, "log segment %s: %s", path,
                 st == STATUS_WRONG_NODE
                     ? "belongs to another data directory"
                 : st == STATUS_WRONG_VERSION
                     ? "written by a newer version: run that version"
                     : status_text(st));
    if (fd >= 0)
        close(fd);
    return st;
}

/* ---- all of it ---- */

static void release(struct opening *o)
{
    wal_recovery_free(o->recovery);
    for (unsigned i = 0; i < o->n_maps; i++)
        munmap(o->maps[i].at, o->maps[i].size);
    free(o->maps);
    free(o->ids);
}

static void report(const struct wal_recovered *found)
{
    for (unsigned i = 0; i < found->n_damage; i++) {
        const struct wal_damage *d = &found->damage[i];
        enum log_level level = d->kind == WAL_DAMAGE_TORN ? LOG_LEVEL_INFO
                                                          : LOG_LEVEL_ERROR;
        log_write(level, "wal_damage",
                  "segment=%016" PRIx64 " offset=%u size=%u what=\"%s\"",
                  d->segment, d->offset, d->size, wal_damage_text(d->kind));
    }
}

static enum status recover(struct opening *o, const struct wal_options *options,
                           struct wal_recovered **found)
{
    enum status st = STATUS_OK;

    o->recovery = wal_recovery_new(options);
    for (unsigned i = 0; i < o->n_ids && st == STATUS_OK; i++)
        st = open_segment(o, o->ids[i]);
    if (st != STATUS_OK)
        return st;
    wal_recovery_on_use(o->recovery, check_late, o);
    *found = wal_recovery_finish(o->recovery);
    o->recovery = NULL;
    if (o->late == STATUS_OK)
        report(*found);
    return o->late;
}

/* Recycling a segment would overwrite the file that salvage_files.h keeps. */
static void protect_linked(const struct opening *o)
{
    char path[PATH_SIZE];
    struct stat info;

    for (unsigned i = 0; i < o->n_ids; i++) {
        snprintf(path, sizeof path, "%.4200s/%016" PRIx64 ".seg", o->dir,
                 o->ids[i]);
        if (!stat(path, &info) && info.st_nlink > 1)
            wal_mark_damaged(o->n->journal.wal, o->ids[i]);
    }
}

enum status walfiles_open(struct node *n, walfiles_take *take, void *arg,
                          char *error)
{
    char skip[SKIP_PATH_SIZE];
    struct opening o = {.n = n, .error = error};
    struct wal_recovered *found = NULL;
    struct wal_options options;
    uint8_t id[WAL_LOG_ID_BYTES];
    enum status st;

    error[0] = 0;
    snprintf(o.dir, sizeof o.dir, "%s/wal", n->dir.path);
    st = dir_make(o.dir);
    if (st == STATUS_OK)
        st = list_segments(&o);
    if (st == STATUS_OK)
        st = log_id(&o, id);
    if (st != STATUS_OK)
        goto out;
    options = wal_options_default(id);
    if (n->o.segment_bytes)
        options.segment_bytes = n->o.segment_bytes;
    n->wal_options = options;
    st = recover(&o, &options, &found);
    if (st != STATUS_OK)
        goto out;
    st = take(arg, found);
    for (unsigned i = 0; i < found->n_remove && st == STATUS_OK; i++)
        st = walfiles_remove(o.dir, found->remove[i], error);
    if (st != STATUS_OK)
        goto out;
    journal_init(&n->journal, wal_new(&options, found));
    protect_linked(&o);
    skip_path(n, skip);
    (void)unlink(skip); /* it counts for one start */
out:
    if (st != STATUS_OK && !error[0])
        snprintf(error, DATADIR_ERROR_SIZE, "cannot open the log in %s: %s",
                 o.dir, status_text(st));
    wal_recovered_free(found);
    release(&o);
    return st;
}
