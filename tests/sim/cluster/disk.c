/* disk.c - see disk.h. */
#include "tests/sim/cluster/disk.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/planted.h"
#include "raft/wal/format.h"
#include "tests/sim/cluster/cluster.h"

void disk_release(struct disk *d)
{
    for (unsigned i = 0; i < d->files; i++) {
        free(d->file[i].bytes);
        free(d->file[i].seen);
    }
    free(d->file);
    free(d->jobs);
    *d = (struct disk){0};
}

void disk_copy(struct disk *to, const struct disk *from)
{
    assert(!to->files);
    to->files = to->cap = from->files;
    to->file = xcalloc(from->files + 1, sizeof *to->file);
    for (unsigned i = 0; i < from->files; i++) {
        to->file[i] = from->file[i];
        to->file[i].seen = NULL;
        to->file[i].bytes = xmalloc(from->file[i].size + 1);
        memcpy(to->file[i].bytes, from->file[i].bytes, from->file[i].size);
    }
    memcpy(to->batch, from->batch, sizeof to->batch);
    to->n_batches = from->n_batches;
}

void disk_wipe(struct disk *d)
{
    bool full = d->full;

    disk_release(d);
    d->full = full;
}

struct disk_file *disk_find(struct disk *d, uint64_t id)
{
    for (unsigned i = 0; i < d->files; i++)
        if (d->file[i].id == id)
            return &d->file[i];
    return NULL;
}

struct wal_options disk_options(uint32_t segment_bytes, uint32_t node)
{
    uint8_t id[WAL_LOG_ID_BYTES] = "simulated log";
    struct wal_options o;

    id[WAL_LOG_ID_BYTES - 1] = (uint8_t)node;
    o = wal_options_default(id);
    o.segment_bytes = segment_bytes;
    o.batch_bytes = segment_bytes / 4;
    return o;
}

/* ---- files ---- */

static void forget_segment(struct disk *d, uint64_t id)
{
    for (unsigned i = 0; i < DISK_BATCHES; i++)
        if (d->batch[i].segment == id)
            d->batch[i].segment = 0;
}

/* As walfiles_create() in node/shell/wal/walfiles.c. */
static void make(struct disk *d, const struct wal_effect *e, uint32_t size)
{
    struct disk_file *f = disk_find(d, e->recycle_from);

    if (PLANTED(LISTING_ENDS) && disk_find(d, e->segment))
        disk_unlink(d, e->segment); /* as rename() does */
    assert(!disk_find(d, e->segment));
    assert(f || !e->recycle_from);
    if (f && f->size == size) {
        d->recycles++;
        f->id = e->segment; /* renamed: the old bytes stay */
        forget_segment(d, e->recycle_from);
        return;
    }
    if (f)
        disk_unlink(d, e->recycle_from);
    if (d->files == d->cap) {
        d->cap = d->cap ? d->cap * 2 : 16;
        d->file = xrealloc(d->file, d->cap * sizeof *d->file);
    }
    f = &d->file[d->files++];
    *f = (struct disk_file){
        .id = e->segment, .bytes = xcalloc(1, size), .size = size};
}

void disk_unlink(struct disk *d, uint64_t id)
{
    struct disk_file *f = disk_find(d, id);

    assert(f);
    d->removes++;
    forget_segment(d, id);
    free(f->bytes);
    free(f->seen);
    *f = d->file[--d->files];
}

static void pop_job(struct disk *d)
{
    d->n_jobs--;
    memmove(d->jobs, d->jobs + 1, d->n_jobs * sizeof *d->jobs);
}

/* ---- one after the other ---- */

static void land(struct disk *d)
{
    const struct wal_effect *e = &d->flying;
    struct disk_file *f = disk_find(d, e->segment);

    assert(f && e->offset + e->size <= f->size);
    memcpy(f->bytes + e->offset, e->data, e->size);
    if (e->offset < f->worn_to && e->offset + e->size > f->worn_from)
        f->worn_from = f->worn_to = 0; /* a disk puts it elsewhere */
    d->batch[d->n_batches++ % DISK_BATCHES] =
        (struct disk_batch){e->segment, (uint32_t)e->offset, e->size};
}

static void written(struct cluster *c, struct sim_loop *l, void *arg UNUSED,
                    bool dropped)
{
    struct sim_node *n = l->node;
    struct disk *d = &n->disk;

    if (dropped)
        return;
    if (n->slow_disk_until > c->now) {
        uint64_t ms = n->slow_disk_until - c->now; /* healing may cut it */
        cluster_later(c, l, ms > 3100 ? 100 : ms, written, NULL);
        return;
    }
    d->writing = false;
    if (d->sync_fails) {
        /* What is on disk is unknown: as node_die() in
         * node/shell/wal/disk.c. */
        d->sync_fails = false;
        cluster_say(c, "node %u: a sync fails", n->id);
        wal_on_written(n->journal.wal, STATUS_IO_ERROR, cluster_us(c, n));
        start_crash(c, n);
        return;
    }
    land(d);
    d->has_flying = false;
    wal_on_written(n->journal.wal, STATUS_OK, cluster_us(c, n));
    disk_pump(c, n);
    effects_persisted(c, n);
    if (n->up)
        disk_pump(c, n);
}

static void worked(struct cluster *c, struct sim_loop *l, void *arg,
                   bool dropped);

/* Begin the first job. */
static void work(struct cluster *c, struct sim_node *n)
{
    if (n->disk.n_jobs)
        cluster_later(c, &n->loops[0],
                      1 + cluster_draw(c, STREAM_DISK, c->disk_max), worked,
                      NULL);
}

static void worked(struct cluster *c, struct sim_loop *l, void *arg UNUSED,
                   bool dropped)
{
    struct sim_node *n = l->node;
    struct disk *d = &n->disk;
    struct wal_effect e;
    enum status st = STATUS_OK;

    if (dropped)
        return;
    e = d->jobs[0];
    pop_job(d);
    if (e.kind == WAL_REMOVE) {
        disk_unlink(d, e.segment);
        wal_on_removed(n->journal.wal, e.segment, st, cluster_us(c, n));
    } else {
        if (d->full && !e.recycle_from)
            st = STATUS_DISK_FULL;
        else
            make(d, &e, n->wal_options.segment_bytes);
        wal_on_created(n->journal.wal, e.segment, st, cluster_us(c, n));
    }
    work(c, n);
    disk_pump(c, n);
}

static void add_job(struct disk *d, const struct wal_effect *e)
{
    if (d->n_jobs == d->cap_jobs) {
        d->cap_jobs = d->cap_jobs ? d->cap_jobs * 2 : 8;
        d->jobs = xrealloc(d->jobs, d->cap_jobs * sizeof *d->jobs);
    }
    d->jobs[d->n_jobs++] = *e;
}

static void take(struct cluster *c, struct sim_node *n,
                 const struct wal_effect *e)
{
    struct disk *d = &n->disk;

    switch (e->kind) {
    case WAL_WRITE:
        assert(!d->has_flying); /* one in flight at a time */
        assert((uintptr_t)e->data % WAL_BLOCK == 0);
        assert(e->size % WAL_BLOCK == 0 && e->offset % WAL_BLOCK == 0);
        assert(disk_find(d, e->segment));
        d->flying = *e;
        d->has_flying = true;
        break;
    case WAL_CREATE:
    case WAL_REMOVE:
        add_job(d, e);
        if (d->n_jobs == 1)
            work(c, n);
        break;
    }
}

void disk_pump(struct cluster *c, struct sim_node *n)
{
    struct disk *d = &n->disk;
    struct wal_effect e;

    while (wal_next(n->journal.wal, cluster_us(c, n), &e))
        take(c, n, &e);
    if (!d->has_flying && !n->loops[0].turn_pending)
        loop_arm(c, &n->loops[0]); /* the log may be holding a write back */
    if (!d->has_flying || d->writing)
        return;
    d->writing = true;
    cluster_later(c, &n->loops[0],
                  d->lag_ms + cluster_draw(c, STREAM_DISK, c->disk_max),
                  written, NULL);
}

static void settle_one(struct sim_node *n, const struct wal_effect *e,
                       wal_instant now)
{
    struct disk *d = &n->disk;

    switch (e->kind) {
    case WAL_WRITE:
        d->flying = *e;
        land(d);
        wal_on_written(n->journal.wal, STATUS_OK, now);
        break;
    case WAL_CREATE:
        make(d, e, n->wal_options.segment_bytes);
        wal_on_created(n->journal.wal, e->segment, STATUS_OK, now);
        break;
    case WAL_REMOVE:
        disk_unlink(d, e->segment);
        wal_on_removed(n->journal.wal, e->segment, STATUS_OK, now);
        break;
    }
}

void disk_settle(struct cluster *c, struct sim_node *n)
{
    struct disk *d = &n->disk;
    wal_instant now = cluster_us(c, n);
    struct wal_effect e;

    while (d->n_jobs) {
        e = d->jobs[0];
        pop_job(d);
        settle_one(n, &e, now);
    }
    if (d->has_flying) {
        d->has_flying = d->writing = false;
        land(d);
        wal_on_written(n->journal.wal, STATUS_OK, now);
    }
    for (; wal_pending_bytes(n->journal.wal); now.us += 500)
        while (wal_next(n->journal.wal, now, &e))
            settle_one(n, &e, now);
}

/* ---- what a crash leaves ---- */

void disk_crash(struct disk *d, struct rng *rng, unsigned keep,
                uint32_t segment_bytes)
{
    const struct wal_effect *e = &d->flying;

    if (d->has_flying) {
        struct disk_file *f = disk_find(d, e->segment);
        for (uint32_t i = 0; i < e->size; i += SECTOR)
            if (rng_below(rng, 256) < keep)
                memcpy(f->bytes + e->offset + i, e->data + i, SECTOR);
    }
    /* A changed directory that is not synced: changed or not. A file that is
     * not complete has another name and is removed at the start. */
    if (d->n_jobs && rng_below(rng, 256) < keep) {
        if (d->jobs[0].kind == WAL_REMOVE)
            disk_unlink(d, d->jobs[0].segment);
        else if (!d->full || d->jobs[0].recycle_from)
            make(d, &d->jobs[0], segment_bytes);
    }
    d->n_jobs = 0;
    d->has_flying = d->writing = false;
}

/* As the shell gives a file to recovery: zeros where the disk gives nothing. */
static struct slice readable(struct disk_file *f)
{
    free(f->seen);
    f->seen = NULL;
    if (f->worn_from == f->worn_to)
        return slice_of(f->bytes, f->size);
    f->seen = xmalloc(f->size + 1);
    memcpy(f->seen, f->bytes, f->size);
    memset(f->seen + f->worn_from, 0, f->worn_to - f->worn_from);
    return slice_of(f->seen, f->size);
}

struct wal_recovered *disk_recover(struct cluster *c, struct sim_node *n)
{
    struct wal_recovery *r = wal_recovery_new(&n->wal_options);
    struct disk *d = &n->disk;
    struct wal_recovered *found;
    unsigned unseen = d->unlisted ? d->files / 2 : 0; /* only if planted */

    /* The order of files must not matter. */
    for (unsigned i = d->files; i-- > unseen;) {
        enum status st = wal_recovery_segment(
            r, d->file[i].id, readable(&d->file[i]));
        if (st != STATUS_OK)
            cluster_fail(c, "node %u: a segment is refused: %s", n->id,
                         status_name(st));
        wal_recovery_unread(r, d->file[i].id, d->file[i].worn_from,
                            d->file[i].worn_to - d->file[i].worn_from);
    }
    d->unlisted = 0;
    found = wal_recovery_finish(r);
    for (unsigned i = 0; i < found->n_damage && !n->damaged; i++)
        if (found->damage[i].kind != WAL_DAMAGE_TORN)
            cluster_fail(c, "node %u: %s, although nothing was damaged",
                         n->id, wal_damage_text(found->damage[i].kind));
    return found;
}
