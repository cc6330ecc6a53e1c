/* log_trim.c - the log kept short and checked, in the background.
 *
 * A group that is seldom written keeps its last entries in an old segment, and
 * with it every younger one. When the log has grown beyond SEGMENTS_MANY, the
 * group that holds the oldest segment is flushed. Entries that are flushed
 * already are released if no member can use them, and otherwise written again
 * into the newest segment.
 *
 * When no new segment can be made, all who hold the oldest one have to let go
 * at once, however few there are: then nothing is kept for who is merely slow;
 * when the last one is reached, nothing at all. Entries that cannot be read go,
 * too: they are in the store, and nobody could be sent them. Those of a replica
 * that is out of service, and whose store may not have them, are tried again
 * for a while: an error of the disk may pass.
 *
 * Entries that are retained for a member that is behind stay where they are,
 * unless they are few or the log takes too much of the disk (retention.h).
 *
 * One finished segment at a time is read back and its checksums are checked;
 * damage is told in the status and made to go by flushing everything, while the
 * entries still are in memory or in the stores. */
#include "node/shell/wal/log_trim.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "node/core/replica/retention.h"
#include "node/shell/node.h"
#include "node/shell/wal/logread.h"
#include "node/shell/wal/walfiles.h"
#include "node/store/rocks/patient.h"
#include "node/store/store_env.h"
#include "proto/base/log.h"

enum {
    SEGMENTS_MANY = 8,
    SCRUB_EVERY_TICKS = 300, /* of 100 ms: one segment in 30 s */
    SCRUB_PIECE_BYTES = 64 << 10,
    SCRUB_REST_US = 20000, /* between pieces: 3 MiB/s */
    REWRITE_BYTES = 1 << 20,
    PINS_AT_ONCE = 16,          /* groups, on a full disk */
    REWRITE_REST_TICKS = 100,
    UNREADABLE_TRIES = 8,
};

struct relief {
    uint64_t scrubbed;       /* segment checked last */
    bool scrubbing, rewriting;
    unsigned rested;         /* tick before which nothing is written again */
    uint32_t bad_group;      /* whose entry could not be read last, */
    uint64_t bad_index;      /* ... this one, */
    unsigned bad_tries;      /* ... so often */
    uint64_t damaged;        /* segment; 0: none */
    char damage[160];
};

struct scrub_job {
    uv_work_t work;
    struct node *n;
    char dir[4300];
    struct wal_options options;
    struct wal_segment_info segment;
    uint32_t bad;
    enum status status;
};

static struct relief *relief_of(struct node *n)
{
    if (!n->relief)
        n->relief = xcalloc(1, sizeof *n->relief);
    return n->relief;
}

const char *relief_damage(const struct node *n)
{
    return n->relief && n->relief->damage[0] ? n->relief->damage : NULL;
}

void relief_stop(struct node *n)
{
    free(n->relief);
    n->relief = NULL;
}

/* ---- the oldest segment ---- */

/* Entry `index` has to go from the log, and of what is flushed all but what
 * `keep` says. */
static void let_go(struct node *n, uint32_t group, uint64_t index,
                   enum log_keep keep, bool unreadable)
{
    struct event e = {.type = EVENT_FLUSH_WANTED, .now = node_now()};

    e.flush_wanted.group = group;
    e.flush_wanted.pinned = true;
    e.flush_wanted.index = index;
    e.flush_wanted.keep = keep;
    e.flush_wanted.unreadable = unreadable;
    loop_post_event(main_loop(n), loop_of(n, group), &e);
}

static bool still_there(const struct node *n, uint64_t segment)
{
    struct wal_segment_info s;

    return wal_segment_next(n->journal.wal, segment - 1, &s) &&
           s.segment == segment;
}

/* `what` completes the sentence. */
static void tell_damage(struct node *n, uint64_t segment, const char *what)
{
    struct relief *r = relief_of(n);

    if (r->damaged == segment)
        return;
    r->damaged = segment;
    wal_mark_damaged(n->journal.wal, segment);
    snprintf(r->damage, sizeof r->damage,
             "log segment %016" PRIx64 " %s: check the disk", segment, what);
    log_error("wal_damage", "segment=%" PRIu64 " what=\"%s\"", segment, what);
}

/* If they are not in the store yet, they are in memory, and will be; or their
 * replica is out of service. Then only wrong bytes are given up unasked. */
static void unreadable(struct node *n, const struct wal_span *span,
                       enum status st)
{
    struct relief *r = n->relief;
    char what[80];

    snprintf(what, sizeof what, "cannot be read at entry %" PRIu64
             " of group %u", span->first, span->group);
    tell_damage(n, span->range[0].segment, what);
    if (r->bad_group != span->group || r->bad_index != span->first)
        r->bad_tries = 0;
    r->bad_group = span->group;
    r->bad_index = span->first;
    r->rested = main_loop(n)->ticks + REWRITE_REST_TICKS;
    let_go(n, span->group, span->first + span->count - 1, KEEP_NOTHING,
           st == STATUS_IO_ERROR ? walfiles_skips_unreadable(n)
                                 : ++r->bad_tries >= UNREADABLE_TRIES);
}

static void rewrite_read(struct node *n, void *arg UNUSED,
                         const struct wal_span *span,
                         const struct wal_entry *entries, enum status st)
{
    const bool stalled = st == STATUS_STALLED;

    if (!n->relief)
        return;
    n->relief->rewriting = false;
    /* What was overwritten or released meanwhile must not come back. */
    if (!logread_still(n, span))
        return;
    if (!entries && !stalled)
        unreadable(n, span, st);
    else if (stalled || !wal_accepts_deletes(n->journal.wal))
        /* Not now; and a copy takes space before it gives any. */
        n->relief->rested = main_loop(n)->ticks + REWRITE_REST_TICKS;
    else if (wal_may_rewrite(n->journal.wal, span->group, span->first))
        wal_append(n->journal.wal, span->group, span->first, entries,
                   span->count, true, node_now_us());
}

void relief_rewrite(struct node *n, uint32_t group)
{
    struct wal_group_info info;
    struct wal_span span;
    uint32_t pinning;
    uint64_t index;

    /* Something may have moved since it was asked for. */
    if (relief_of(n)->rewriting || main_loop(n)->ticks < n->relief->rested ||
        !wal_pinning(n->journal.wal, &pinning, &index) || pinning != group ||
        !wal_group(n->journal.wal, group, &info) || info.quarantined)
        return;
    if (!wal_may_rewrite(n->journal.wal, group, index)) {
        n->relief->rested = main_loop(n)->ticks + 1; /* it may come back */
        let_go(n, group, index, KEEP_NOTHING, false);
        return;
    }
    if (wal_find(n->journal.wal, group, index, REWRITE_BYTES, &span) !=
        STATUS_OK)
        return;
    relief_of(n)->rewriting = true;
    logread_start(n, &span, rewrite_read, NULL);
}

static void shorten(struct node *n)
{
    const struct wal *w = n->journal.wal;
    uint64_t many = (uint64_t)SEGMENTS_MANY *
                    (n->o.segment_bytes ? n->o.segment_bytes : 64u << 20);
    enum log_keep keep = wal_accepts_entries(w)   ? KEEP_TRAILING
                         : wal_accepts_deletes(w) ? KEEP_SNAPSHOTS
                                                  : KEEP_NOTHING;
    const bool is_long = wal_used_bytes(w) >= many;
    unsigned most;
    uint32_t at = 0, group;
    uint64_t index;

    if (keep == KEEP_TRAILING && !is_long && !n->relief->damaged)
        return;
    if (keep == KEEP_TRAILING && is_long && n->disk_free)
        keep = retention_keep(wal_used_bytes(w) - many, n->disk_free);
    most = keep == KEEP_TRAILING ? 1 : PINS_AT_ONCE;
    for (unsigned i = 0; i < most && wal_pinning_next(w, &at, &group, &index);
         i++)
        let_go(n, group, index, keep, false);
}

/* ---- scrubbing ---- */

struct scrub_file {
    const struct scrub_job *job;
    int fd;
    struct buf bytes; /* a batch, and what came with its end */
    uint32_t at;      /* where they begin */
    _Alignas(WAL_BLOCK) uint8_t piece[SCRUB_PIECE_BYTES];
};

/* In pieces, however small batches are: a read costs what a sync does. With
 * rests between them: there is time, and replicas of equal age do it at the
 * same moment. Nothing is read twice. */
static const uint8_t *read_scrubbed(void *arg, uint32_t at, uint32_t size)
{
    struct scrub_file *f = arg;
    size_t passed = MIN_OF((size_t)(at - f->at), f->bytes.size);

    assert(at >= f->at);
    if (passed + size <= f->bytes.size)
        return f->bytes.data + passed;
    f->bytes.size -= passed;
    if (f->bytes.size)
        memmove(f->bytes.data, f->bytes.data + passed, f->bytes.size);
    f->at = at;
    while (f->bytes.size < size) {
        ssize_t got = walfiles_read(f->fd, f->piece, sizeof f->piece,
                                    at + f->bytes.size);
        if (got <= 0)
            return NULL;
        buf_append(&f->bytes, f->piece, (size_t)got);
        if (!f->job->n->hurry)
            usleep(SCRUB_REST_US);
    }
    return f->bytes.data;
}

static void scrub_segment(struct scrub_job *j)
{
    struct scrub_file f = {.job = j};

    f.fd = walfiles_descriptor(j->dir, j->segment.segment, false);
    if (f.fd < 0) { /* freed meanwhile, or scrub_done() finds that it is not */
        j->status = errno == ENOENT ? STATUS_NOT_FOUND
                    : errno == EIO  ? STATUS_IO_ERROR
                                    : STATUS_OK; /* says nothing about it */
        return;
    }
    /* What the disk has, not what memory remembers; and no more of it at once
     * than is asked for: the kernel may read many pieces ahead. */
    walfiles_direct(f.fd);
    posix_fadvise(f.fd, 0, 0, POSIX_FADV_DONTNEED);
    posix_fadvise(f.fd, 0, 0, POSIX_FADV_RANDOM);
    j->status = wal_scrub_segment(&j->options, &j->segment, read_scrubbed, &f,
                                  &j->bad);
    buf_release(&f.bytes);
    close(f.fd);
}

static void scrub_work(uv_work_t *w)
{
    bool patient = patient_begin();

    scrub_segment(w->data);
    if (patient)
        patient_end();
}

static void scrub_done(uv_work_t *w, int canceled)
{
    struct scrub_job *j = w->data;
    struct node *n = j->n;

    (void)canceled;
    n->relief->scrubbing = false;
    if (j->status != STATUS_OK && n->journal.wal &&
        still_there(n, j->segment.segment)) {
        char what[80];
        if (j->status == STATUS_NOT_FOUND)
            snprintf(what, sizeof what, "is missing");
        else if (j->status == STATUS_IO_ERROR)
            snprintf(what, sizeof what, "cannot be opened");
        else
            snprintf(what, sizeof what, "is damaged at offset %u", j->bad);
        tell_damage(n, j->segment.segment, what);
        for (unsigned i = 0; i < n->dir.map->n_groups; i++)
            if (map_replica_on(&n->dir.map->groups[i], n->id))
                let_go(n, n->dir.map->groups[i].id, 0, KEEP_TRAILING,
                       false);
    }
    free(j);
}

static void scrub(struct node *n)
{
    struct relief *r = n->relief;
    struct wal_segment_info s;
    struct scrub_job *j;

    if (r->scrubbing)
        return;
    if (!wal_segment_next(n->journal.wal, r->scrubbed, &s)) {
        r->scrubbed = 0; /* from the oldest again, next time */
        return;
    }
    r->scrubbed = s.segment;
    r->scrubbing = true;
    j = xcalloc(1, sizeof *j);
    j->work.data = j;
    j->n = n;
    j->segment = s;
    j->options = n->wal_options;
    snprintf(j->dir, sizeof j->dir, "%s/wal", n->dir.path);
    if (uv_queue_work(main_loop(n)->uv, &j->work, scrub_work, scrub_done))
        node_die("worker", "cannot queue");
}

/* Memory of all stores together, which no single one sees. */
static void flush_largest(struct node *n)
{
    struct event e = {.type = EVENT_FLUSH_WANTED, .now = node_now()};
    uint64_t tag;

    if (!n->env || !store_env_ask_flush(n->env, &tag))
        return;
    e.flush_wanted.group = (uint32_t)tag;
    loop_post_event(main_loop(n), loop_of(n, e.flush_wanted.group), &e);
}

void relief_tick(struct node *n)
{
    struct relief *r = relief_of(n);

    shorten(n);
    if (r->damaged && !still_there(n, r->damaged)) {
        r->damaged = 0; /* its entries are elsewhere now */
        r->damage[0] = 0;
    }
    wal_keep_free(n->journal.wal, !n->disk_near && !r->damaged, node_now_us());
    flush_largest(n);
    if (main_loop(n)->ticks % SCRUB_EVERY_TICKS == 0)
        scrub(n);
}
