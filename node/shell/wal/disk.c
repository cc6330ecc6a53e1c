/* disk.c - the log's bytes to disk: one write in flight, one sync for all.
 *
 * Where a write is carried out is one decision (`inline_now`): on the loop's
 * thread while syncs are fast and this is the machine's habit, which saves two
 * wake-ups; on the disk thread otherwise, so that a slow disk does not stop the
 * loop. Several loops always use the disk thread, because their frames pass
 * through this one. Segment files are made and removed on libuv's workers, one
 * by one, and in no hurry while the reserve is whole.
 *
 * Other loops' persists come by letter, with references to their payloads; what
 * is durable goes back by letter. */
#include "node/shell/wal/disk.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "node/shell/datadir/replicas.h"
#include "node/shell/failpoint.h"
#include "node/shell/node.h"
#include "node/shell/post.h"
#include "node/shell/snapshot/installs.h"
#include "node/shell/wal/disk_probe.h"
#include "node/shell/wal/group_commit.h"
#include "node/shell/wal/walfiles.h"
#include "node/store/rocks/patient.h"
#include "proto/base/log.h"
#include "rpc/net/mailbox.h"

enum { PATH_SIZE = 4300, LETTERS_MAX = 16 };

/* Inline syncs are for disks that answer within this. */
enum { INLINE_US_MAX = 1000 };

enum { OPEN_AGAIN_US = 10000 };

enum {
    FILL_PIECE_BYTES = 256 * 1024,
    FILL_REST_US = 40000, /* between pieces: 6 MiB/s */
};

struct write_job {
    struct letter letter;
    int fd;           /* -1: the thread opens it, ... */
    uint64_t segment; /* ... which is this one */
    const uint8_t *data;
    uint32_t size;
    uint64_t offset;
    enum status status;
    int error; /* errno */
    uint64_t took_us;
};

struct disk {
    struct node *n;
    char dir[PATH_SIZE];
    uint64_t segment; /* whose descriptor is open */
    int fd;
    struct write_job job;
    bool writing; /* on the thread */
    instant writing_since;
    struct disk_probe *probe;
    atomic_uint_fast64_t position; /* in bytes of all segments; 0: unknown */
    atomic_uint_fast64_t filled_ms; /* when a new segment last grew */
    double sync_us; /* how long syncs take, smoothed */
    uint64_t syncs;
    struct group_commit gather;
    unsigned told[2];    /* failures of making and of removing files, a bit for
                            each kind: they are tried again and again */
    uv_thread_t thread;
    struct mailbox *to_thread, *to_loop;
    bool file_work; /* a worker makes or removes a segment file */
    struct file_job *files; /* waiting for that */
    struct reset_row *resets; /* that somebody waits for */
    unsigned n_resets;
    struct group_entry *entries; /* scratch of disk_persist() */
    unsigned entries_cap;
};

struct reset_row {
    uint64_t ticket;
    uint32_t group;
    uint64_t token;
};

static bool write_range(const struct write_job *j, uint32_t from, uint32_t to)
{
    while (from < to) {
        ssize_t n =
            walfiles_write(j->fd, j->data + from, to - from, j->offset + from);
        if (n <= 0)
            return false;
        from += (uint32_t)n;
    }
    return true;
}

static void write_and_sync(struct write_job *j)
{
    uint64_t began = node_now_us().us;
    uint32_t half = FAILPOINT_ARMED(WAL_WRITE_HALF) ? j->size / 2 : 0;

    j->status = STATUS_OK;
    if (FAILPOINT(WAL_WRITE_BEFORE) || !write_range(j, 0, half) ||
        FAILPOINT(WAL_WRITE_HALF) || !write_range(j, half, j->size) ||
        FAILPOINT(WAL_WRITE_AFTER) || fdatasync(j->fd) ||
        FAILPOINT(WAL_SYNC_AFTER)) {
        j->status = STATUS_IO_ERROR;
        j->error = errno;
    }
    j->took_us = node_now_us().us - began;
}

/* Gives -1 while the machine is short of files or memory. */
static int open_segment(const struct disk *d, uint64_t segment)
{
    int fd = walfiles_descriptor(d->dir, segment, true);

    if (fd < 0 && !file_shortage(errno))
        node_die("log_segment_gone", strerror(errno));
    if (fd >= 0)
        walfiles_direct(fd);
    return fd;
}

static void disk_thread(void *arg)
{
    struct disk *d = arg;
    struct letters in = {0};

    while (mailbox_wait(d->to_thread, &in) == STATUS_OK) {
        struct letter *l;
        while ((l = letters_pop(&in))) {
            struct write_job *j = CONTAINER_OF(l, struct write_job, letter);
            while (j->fd < 0) { /* to others it is a disk that hangs */
                usleep(OPEN_AGAIN_US);
                j->fd = open_segment(d, j->segment);
            }
            write_and_sync(j);
            if (mailbox_post(d->to_loop, &j->letter) != STATUS_OK)
                node_die("disk_mailbox", "full");
        }
    }
}

struct done_post {
    struct post post;
    uint32_t group;
    uint64_t token;
};

static void run_reset_done(struct loop *to, struct post *p)
{
    struct done_post *d = CONTAINER_OF(p, struct done_post, post);

    FAILPOINT_PASS(LOG_RESET_DURABLE);
    installs_reset_done(to, d->group, d->token);
    free(d);
}

static void answer_resets(struct node *n)
{
    struct disk *d = n->disk;

    while (d->n_resets &&
           d->resets[0].ticket <= wal_durable(n->journal.wal)) {
        struct done_post *p = xcalloc(1, sizeof *p);
        p->post.run = run_reset_done;
        p->group = d->resets[0].group;
        p->token = d->resets[0].token;
        d->n_resets--;
        memmove(d->resets, d->resets + 1, d->n_resets * sizeof *d->resets);
        post_to(main_loop(n), loop_of(n, p->group), &p->post);
    }
}

/* Tell the log, and hand durable persists to the shard. */
static void written(struct node *n, const struct write_job *j)
{
    struct disk *d = n->disk;
    struct event e = {.type = EVENT_PERSISTED};

    d->syncs++;
    disk_probe_record(d->probe, j->took_us, j->size);
    latency_buckets_add(&main_loop(n)->meter.sync, (uint32_t)j->took_us);
    e.now = node_now();
    meter_synced(&n->recent_syncs, e.now, j->took_us);
    slow_log_synced(&n->slow_log, e.now, j->took_us);
    d->sync_us += ((double)j->took_us - d->sync_us) / 16;
    wal_on_written(n->journal.wal, j->status, node_now_us());
    /* What is on disk now is unknown, and a later sync may lie: the others
     * have to go on without this node. */
    if (j->status != STATUS_OK)
        node_die("log_write_failed", strerror(j->error));
    FAILPOINT_PASS(PERSISTED_BEFORE);
    while (journal_durable(&n->journal, &e.persisted.group,
                           &e.persisted.seq)) {
        e.now = node_now();
        loop_post_event(main_loop(n), loop_of(n, e.persisted.group), &e);
    }
    answer_resets(n);
    replicas_durable(n);
    FAILPOINT_PASS(PERSISTED_AFTER);
}

static void on_letters(struct mailbox *m, struct letters *l, void *user)
{
    struct node *n = user;
    struct letter *one;

    (void)m;
    while ((one = letters_pop(l))) {
        n->disk->writing = false;
        n->disk->fd = n->disk->job.fd;
        written(n, CONTAINER_OF(one, struct write_job, letter));
    }
}

struct disk *disk_new(struct node *n)
{
    struct disk *d = xcalloc(1, sizeof *d);

    d->n = n;
    d->fd = -1;
    snprintf(d->dir, sizeof d->dir, "%s/wal", n->dir.path);
    d->to_thread = mailbox_new_waiting(LETTERS_MAX);
    d->to_loop = mailbox_new(main_loop(n)->uv, LETTERS_MAX, on_letters, n);
    if (!d->to_loop)
        node_die("disk_mailbox", uv_strerror(uv_translate_sys_error(errno)));
    d->sync_us = n->dir.fsync_us > 0 ? n->dir.fsync_us : INLINE_US_MAX;
    if (uv_thread_create(&d->thread, disk_thread, d))
        node_die("disk_thread", "cannot start");
    d->probe = disk_probe_new(n->dir.path);
    return d;
}

uint64_t disk_syncs(const struct disk *d)
{
    return d->syncs;
}

uint64_t disk_spare_rate(const struct disk *d, uint64_t most)
{
    return rate_limit_for_syncs(most, (uint64_t)MAX_OF(d->n->dir.fsync_us, 0),
                                (uint64_t)d->sync_us);
}

uint32_t disk_sync_us(const struct disk *d)
{
    return disk_probe_last_us(d->probe);
}

uint64_t disk_sync_age_ms(const struct disk *d)
{
    uint64_t ms = disk_probe_age_us(d->probe) / 1000;

    if (!d->writing || d->job.size > DISK_PROBE_SMALL_BYTES)
        return ms;
    return MAX_OF(ms, instant_since(node_now(), d->writing_since).ms);
}

uint64_t disk_write_age_ms(const struct disk *d)
{
    const struct wal *w = d->n->journal.wal;
    const instant filled = {d->filled_ms};
    uint64_t ms = wal_oldest_age(w, node_now_us()) / 1000;

    if (d->writing || !wal_accepts_entries(w))
        return ms;
    /* The log may wait for its next segment, which takes many writes. */
    return MIN_OF(ms, instant_since(node_now(), filled).ms);
}

static bool inline_now(const struct disk *d, uint32_t size)
{
    return d->n->n_loops == 1 && d->sync_us < INLINE_US_MAX &&
           size <= 256 * 1024 && !disk_probe_age_us(d->probe);
}

bool disk_defers(struct node *n)
{
    struct disk *d = n->disk;
    struct pollfd sockets = {uv_backend_fd(main_loop(n)->uv), POLLIN, 0};
    uint64_t bytes = n->journal.wal ? wal_pending_bytes(n->journal.wal) : 0;
    uint64_t began;

    /* Beside the disk's thread the log paces itself. */
    if (!bytes || bytes >= n->wal_options.pace_bytes || d->writing ||
        !inline_now(d, (uint32_t)bytes)) {
        d->gather.times = 0;
        return false;
    }
    began = node_now_us().us;
    if (!group_commit_try(&d->gather, began))
        return false;
    sched_yield();
    return group_commit_tried(&d->gather, began, node_now_us().us,
                              poll(&sockets, 1, 0) > 0);
}

static uint32_t segment_bytes(const struct node *n)
{
    return n->o.segment_bytes ? n->o.segment_bytes : 64u << 20;
}

/* True when it is done already. */
static bool start_write(struct node *n, const struct wal_effect *e)
{
    struct disk *d = n->disk;

    if (d->segment != e->segment || d->fd < 0) {
        if (d->fd >= 0)
            close(d->fd);
        d->fd = open_segment(d, e->segment);
        if (d->fd < 0)
            log_error("wal_waits", "why=\"%s\"", strerror(errno));
        d->segment = e->segment;
    }
    d->job = (struct write_job){.fd = d->fd, .segment = e->segment,
                                .data = e->data, .size = e->size,
                                .offset = e->offset};
    d->position = e->segment * segment_bytes(n) + e->offset + e->size;
    if (d->fd >= 0 && inline_now(d, e->size)) {
        write_and_sync(&d->job);
        written(n, &d->job);
        return true;
    }
    d->writing = true;
    d->writing_since = node_now();
    if (mailbox_post(d->to_thread, &d->job.letter) != STATUS_OK)
        node_die("disk_mailbox", "full");
    return false;
}

/* ---- segment files ---- */

struct file_job {
    struct file_job *next;
    uv_work_t work;
    struct node *n;
    struct wal_effect effect;
    char dir[PATH_SIZE];
    struct segment_size size;
    enum status status;
    char error[DATADIR_ERROR_SIZE];
};

/* Somebody waits for the first ones; then the reserve is whole until the log
 * leaves the segment that it is in. */
enum disk_pace disk_pace(const struct node *n, uint64_t segment,
                         uint32_t left)
{
    uint64_t bytes = segment_bytes(n), position = n->disk->position;
    uint64_t reserve = (segment - n->wal_options.reserve) * bytes;

    if (n->hurry || !position || segment <= n->wal_options.reserve ||
        position > reserve)
        return DISK_HURRY;
    return reserve - position < left ? DISK_STEADY : DISK_REST;
}

static uint32_t file_pace(void *arg, uint32_t left)
{
    const struct file_job *j = arg;

    j->n->disk->filled_ms = node_now().ms;
    switch (disk_pace(j->n, j->effect.segment, left)) {
    case DISK_HURRY:
        break;
    case DISK_REST:
        usleep(FILL_REST_US);
        return FILL_PIECE_BYTES;
    case DISK_STEADY:
        return FILL_PIECE_BYTES;
    }
    return UINT32_MAX;
}

static void file_work(uv_work_t *w)
{
    struct file_job *j = w->data;
    bool patient = patient_begin();

    if (j->effect.kind == WAL_CREATE)
        j->status =
            walfiles_create(j->dir, j->effect.segment, j->effect.recycle_from,
                            j->size, file_pace, j, j->error);
    else
        j->status = walfiles_remove(j->dir, j->effect.segment, j->error);
    if (patient)
        patient_end();
}

/* What fails is said once, and once that it is over. To use an old file again
 * needs no space: on a full disk that works and fails by turns. */
static void tell_operator(struct node *n, const struct file_job *j)
{
    bool makes = j->effect.kind == WAL_CREATE;
    bool recycles = makes && j->effect.recycle_from;
    unsigned *told = &n->disk->told[makes];
    unsigned kind = j->status == STATUS_DISK_FULL ? 2 : 1;

    if (j->status != STATUS_OK) {
        if (!(*told & kind))
            log_error("wal_file_failed", "segment=%016" PRIx64 " why=\"%s\"",
                      j->effect.segment, j->error);
        *told |= kind;
    } else if (*told && !recycles) {
        *told = 0;
        log_info("wal_file_recovered", "what=%s", makes ? "make" : "remove");
    }
}

/* The log hears how its files fare; what failed is its business. */
static void file_ended(struct node *n, const struct file_job *j)
{
    struct wal *w = n->journal.wal;

    if (!w)
        return;
    if (j->effect.kind == WAL_CREATE)
        wal_on_created(w, j->effect.segment, j->status, node_now_us());
    else
        wal_on_removed(w, j->effect.segment, j->status, node_now_us());
    tell_operator(n, j);
}

static void file_done(uv_work_t *w, int canceled)
{
    struct file_job *j = w->data;
    struct node *n = j->n;

    (void)canceled;
    n->disk->file_work = false;
    file_ended(n, j);
    free(j);
    disk_pump(n); /* the turn of this loop iteration comes behind */
}

static struct file_job *file_job_new(struct node *n,
                                     const struct wal_effect *e)
{
    struct file_job *j = xcalloc(1, sizeof *j);

    j->work.data = j;
    j->n = n;
    j->effect = *e;
    j->size = (struct segment_size){segment_bytes(n), n->o.segment_fill_bytes};
    snprintf(j->dir, sizeof j->dir, "%s", n->disk->dir);
    return j;
}

/* Segment files are made and removed in order, one at a time; writes go on
 * beside that. */
static void next_file_work(struct node *n)
{
    struct disk *d = n->disk;
    struct file_job *j = d->files;

    if (d->file_work || !j)
        return;
    d->files = j->next;
    d->file_work = true;
    if (uv_queue_work(main_loop(n)->uv, &j->work, file_work, file_done))
        node_die("worker", "cannot queue");
}

bool disk_pump(struct node *n)
{
    bool wrote = false;
    struct wal_effect e;

    while (n->journal.wal && wal_next(n->journal.wal, node_now_us(), &e)) {
        struct file_job **at = &n->disk->files;
        if (e.kind == WAL_WRITE) {
            wrote |= start_write(n, &e);
            continue;
        }
        while (*at)
            at = &(*at)->next;
        *at = file_job_new(n, &e);
    }
    next_file_work(n);
    return wrote;
}

static enum status settle_one(struct node *n, const struct wal_effect *e)
{
    struct wal *w = n->journal.wal;

    if (e->kind == WAL_WRITE) {
        struct write_job j = {.data = e->data, .size = e->size,
                              .offset = e->offset};
        j.fd = walfiles_descriptor(n->disk->dir, e->segment, true);
        if (j.fd < 0) {
            j.status = STATUS_IO_ERROR;
        } else {
            write_and_sync(&j);
            close(j.fd);
        }
        wal_on_written(w, j.status, node_now_us());
        n->disk->syncs++;
        return j.status;
    }
    struct file_job *j = file_job_new(n, e);
    file_work(&j->work);
    file_ended(n, j);
    free(j);
    return STATUS_OK;
}

static enum status settle(struct node *n, bool files)
{
    struct wal *w = n->journal.wal;
    bool hurry = atomic_exchange(&n->hurry, true);
    enum status st = STATUS_OK;
    struct wal_effect e;

    while (st == STATUS_OK && (files || wal_pending_bytes(w))) {
        if (wal_next(w, node_now_us(), &e)) {
            st = settle_one(n, &e);
            continue;
        }
        if (!wal_pending_bytes(w))
            break;
        st = wal_stuck(w);
        if (st == STATUS_OK)
            usleep(1000); /* the log paces itself */
    }
    n->hurry = hurry;
    return st;
}

static bool makes_files(const struct disk *d)
{
    return d->file_work || d->files;
}

enum status disk_settle(struct node *n, bool files)
{
    while (n->disk->writing || makes_files(n->disk))
        uv_run(main_loop(n)->uv, UV_RUN_ONCE);
    return settle(n, files);
}

enum status disk_settle_last(struct node *n)
{
    while (n->disk->writing ||
           (makes_files(n->disk) && wal_pending_bytes(n->journal.wal)))
        uv_run(main_loop(n)->uv, UV_RUN_ONCE);
    return settle(n, false);
}

/* ---- persists ---- */

/* The failpoints around one effect's persist. */
static void failpoint_persist(const struct effect *e, bool after)
{
    switch (e->type) {
    case EFFECT_PERSIST_VOTE:
        after ? FAILPOINT_PASS(LOG_VOTE_AFTER)
              : FAILPOINT_PASS(LOG_VOTE_BEFORE);
        break;
    case EFFECT_PERSIST_TRUNCATE:
        after ? FAILPOINT_PASS(LOG_TRUNCATE_AFTER)
              : FAILPOINT_PASS(LOG_TRUNCATE_BEFORE);
        break;
    case EFFECT_RELEASE:
        after ? FAILPOINT_PASS(LOG_RELEASE_AFTER)
              : FAILPOINT_PASS(LOG_RELEASE_BEFORE);
        break;
    default:
        after ? FAILPOINT_PASS(LOG_ENTRIES_AFTER)
              : FAILPOINT_PASS(LOG_ENTRIES_BEFORE);
        break;
    }
}

struct persist_post {
    struct post post;
    struct effect effect;
    unsigned n;
    struct group_entry entries[];
};

static void persist(struct node *n, const struct effect *e,
                    const struct group_entry *entries, unsigned count)
{
    failpoint_persist(e, false);
    journal_persist(&n->journal, e, entries, count, node_now_us());
    failpoint_persist(e, true);
}

static void run_persist(struct loop *to, struct post *p)
{
    struct persist_post *x = CONTAINER_OF(p, struct persist_post, post);

    persist(to->node, &x->effect, x->entries, x->n);
    for (unsigned i = 0; i < x->n; i++)
        blob_unref(x->entries[i].payload);
    free(x);
}

static void persist_by_letter(struct loop *l, const struct effect *e)
{
    unsigned room =
        e->type == EFFECT_PERSIST_ENTRIES ? e->persist_entries.n : 0;
    struct persist_post *x =
        xcalloc(1, sizeof *x + room * sizeof x->entries[0]);

    x->post.run = run_persist;
    x->effect = *e;
    if (room)
        x->n = journal_entries(e, x->entries);
    for (unsigned i = 0; i < x->n; i++)
        blob_ref(x->entries[i].payload);
    for (unsigned i = 0; i < x->n; i++)
        x->post.bytes += x->entries[i].payload ? x->entries[i].payload->size
                                               : 0;
    post_to(l, main_loop(l->node), &x->post);
}

void disk_persist(struct loop *l, const struct effect *e)
{
    struct disk *d = l->node->disk;
    unsigned n = 0;

    if (l != main_loop(l->node)) {
        persist_by_letter(l, e);
        return;
    }
    if (e->type == EFFECT_PERSIST_ENTRIES) {
        if (d->entries_cap < e->persist_entries.n) {
            d->entries_cap = e->persist_entries.n;
            d->entries =
                xrealloc(d->entries, d->entries_cap * sizeof *d->entries);
        }
        n = journal_entries(e, d->entries);
    }
    persist(l->node, e, d->entries, n);
}

/* ---- resets ---- */

struct reset_post {
    struct post post;
    uint32_t group;
    uint64_t token, index, term;
    uint8_t install_id[WAL_INSTALL_ID_BYTES];
};

static void run_reset(struct loop *to, struct post *p)
{
    struct reset_post *r = CONTAINER_OF(p, struct reset_post, post);
    struct disk *d = to->node->disk;

    FAILPOINT_PASS(LOG_RESET_BEFORE);
    d->resets = xrealloc(d->resets, (d->n_resets + 1) * sizeof *d->resets);
    d->resets[d->n_resets++] = (struct reset_row){
        wal_reset(to->node->journal.wal, r->group, r->index, r->term,
                  r->install_id, node_now_us()),
        r->group, r->token};
    FAILPOINT_PASS(LOG_RESET_AFTER);
    free(r);
}

void disk_reset(struct loop *l, uint32_t group, uint64_t token,
                uint64_t index, uint64_t term, const uint8_t *install_id)
{
    struct reset_post *r = xcalloc(1, sizeof *r);

    r->post.run = run_reset;
    r->group = group;
    r->token = token;
    r->index = index;
    r->term = term;
    memcpy(r->install_id, install_id, sizeof r->install_id);
    post_to(l, main_loop(l->node), &r->post);
}

void disk_stop(struct node *n)
{
    struct disk *d = n->disk;
    struct letters finished;

    while (d->file_work || d->files) /* workers look at it */
        uv_run(main_loop(n)->uv, UV_RUN_ONCE);
    mailbox_close(d->to_thread);
    uv_thread_join(&d->thread);
    disk_probe_free(d->probe);
    mailbox_free(d->to_thread); /* the thread has taken all of it */
    d->to_thread = NULL;
    /* Drop the result of a write that was in flight: the log is freed below. */
    mailbox_take(d->to_loop, &finished);
    if (finished.count)
        d->fd = d->job.fd;
    mailbox_free(d->to_loop);
    d->to_loop = NULL;
    if (d->fd >= 0)
        close(d->fd);
    d->fd = -1;
    free(d->resets);
    free(d->entries);
    journal_release(&n->journal);
}
