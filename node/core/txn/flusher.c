/* flusher.c - see flusher.h. */
#include "node/core/txn/flusher.h"

#include <stdlib.h>

#include "node/core/jobs/jobs.h"
#include "node/core/request/propose.h"
#include "node/core/request/replies.h"
#include "node/core/request/requests.h"
#include "node/core/shard_state.h"
#include "node/core/watch/flush_views.h"
#include "node/machine/ops/machine_flush.h"
#include "node/machine/scan_run.h"
#include "proto/base/invariant.h"
#include "proto/base/path_count.h"
#include "proto/call/calls.h"
#include "proto/op/flushdb.h"
#include "proto/slot.h"

enum {
    /* Fewer keys are deleted one by one, because many range deletions slow a
     * store down. Not below the size of a page that the loop reads itself. */
    RANGE_KEYS_MIN = 256,
    PAGE_KEYS = 2048,
    DEL_KEYS = 64, /* per call */
    DEL_BYTES = 2048,
};

/* A flush in one group, from its first page to its last. */
struct flush {
    struct flush *next;
    uint32_t group, keyspace;
    uint64_t replica, term;
    struct commit commit; /* without its operations */
    struct buf cursor;    /* all keys before it have their DELs in the log */
    uint64_t index;       /* of its last entry */
    /* While a page is read, the scan and the COMMIT that waits for it. */
    struct buf request;
    struct waiter waiter;
    uint16_t slot;
};

static void drop(struct flush **at)
{
    struct flush *f = *at;

    *at = f->next;
    buf_release(&f->cursor);
    buf_release(&f->request);
    free(f);
}

void flusher_release(struct flusher *f)
{
    while (f->first)
        drop(&f->first);
}

/* Returns the locks of `c` if it is the next chunk, and the store has all that
 * came before it. */
static const struct lock *due_lock(const struct replica *r, uint32_t keyspace,
                                   const struct commit *c)
{
    const struct lock *k =
        locks_held(&r->machine.locks, keyspace, round_lane(c->round));

    return k && round_id_equal(k->round, c->round) && k->chunk == c->chunk &&
                   k->changed <= r->applied
               ? k
               : NULL;
}

/* Returns the replica of `f`, or NULL if `f` is obsolete. */
static struct replica *leader_of(const struct shard *s, const struct flush *f)
{
    struct replica *r = shard_find(s, f->group);

    return r && r->raft && r->id == f->replica && r->role == GROUP_LEADER &&
                   r->term == f->term && due_lock(r, f->keyspace, &f->commit)
               ? r
               : NULL;
}

/* Finds or adds the flush of `c`, and drops obsolete ones. */
static struct flush *flush_for(struct shard *s, const struct replica *r,
                               uint32_t keyspace, const struct commit *c)
{
    struct flush **at = &s->flusher.first;

    while (*at) {
        struct flush *f = *at;
        bool current = leader_of(s, f);
        if (current && f->group == r->group && f->keyspace == keyspace)
            return f;
        if (current || f->request.size)
            at = &f->next;
        else
            drop(at);
    }
    *at = xcalloc(1, sizeof **at);
    **at = (struct flush){.group = r->group, .keyspace = keyspace,
                          .replica = r->id, .term = r->term, .commit = *c};
    (*at)->commit.operations = slice_str("");
    return *at;
}

void flusher_check(const struct shard *s)
{
    /* Of a keyspace's flushes in one group, all but one are obsolete. */
    for (const struct flush *f = s->flusher.first; f; f = f->next)
        for (const struct flush *g = f->next; g; g = g->next)
            INVARIANT(g->group != f->group || g->keyspace != f->keyspace ||
                      !leader_of(s, f) || !leader_of(s, g));
}

/* ---- reading a page ---- */

static bool may_use_range(const struct replica *r, const struct flush *f)
{
    return machine_may_flush_range(&r->machine,
                                   due_lock(r, f->keyspace, &f->commit));
}

static void read_page(const struct shard *s, struct flush *f, bool range,
                      struct effects *fx)
{
    struct effect *e = effects_add(fx, EFFECT_SCAN, f->group);

    scan_encode(&(struct scan){.group = f->group, .flags = SCAN_KEYS_ONLY,
                               .keys_max = range ? RANGE_KEYS_MIN : PAGE_KEYS,
                               .bytes_max = (uint32_t)MIN_OF(
                                   s->o.entry_bytes_max / 2,
                                   (size_t)SCAN_PAGE_BYTES_MAX),
                               .begin = buf_slice(&f->cursor)},
                &f->request);
    e->scan.token = (uint64_t)(uintptr_t)f;
    e->scan.keyspace = f->keyspace;
    e->scan.request = buf_slice(&f->request);
    /* The transaction's later writes run at its own time, which may be before
     * the deadline of a key that has expired by now. */
    e->scan.gone_ms = SCAN_RUN_WITH_EXPIRED;
    e->scan.due_ms = 0;
    e->scan.backup = e->scan.archive = false;
}

bool flusher_commit(struct shard *s, struct replica *r, const struct routed *q,
                    struct effects *fx)
{
    struct flush *f;
    struct commit c;

    if (commit_decode(q->operation->value, &c) != STATUS_OK ||
        !flushdb_kind_in(c.operations))
        return false;
    if (!due_lock(r, q->keyspace, &c) || r->machine.gate.mode == GATE_STANDBY) {
        propose_write(s, r, q, fx); /* its reply names the chunk that is due */
        return true;
    }
    f = flush_for(s, r, q->keyspace, &c);
    if (f->request.size || f->index > r->applied) {
        replies_refuse(s, q->from, OP_COMMIT, r->group, STATUS_BUSY, fx);
        return true;
    }
    f->waiter = (struct waiter){.from = q->from, .op = OP_COMMIT,
                                .deadline = q->deadline,
                                .keyspace = q->keyspace};
    f->slot = q->slot;
    /* Watches prefer one full page: unlike a view, it is in every history. */
    read_page(s, f, may_use_range(r, f) && !flush_views_wanted(r, f->keyspace),
              fx);
    return true;
}

/* ---- logging it ---- */

/* Appends DELs for the page's keys. The group may have gained slots since it
 * took the locks `k`; those were flushed by their former group. */
static void add_deletes(struct scan_page *page, const struct lock *k,
                        struct buf *out)
{
    struct slice words[1 + DEL_KEYS] = {{0}};
    struct buf value = {0};
    struct scan_record record;
    bool more = true;

    while (more) {
        struct call_words w = {call_kind(CALL_DEL), words, 1};
        struct operation o;
        size_t bytes = 0;
        while (w.n <= DEL_KEYS && bytes < DEL_BYTES &&
               (more = scan_page_record(page, &record))) {
            if (!slot_set_has(&k->slots, slot_in(k->keyspace, record.key)) &&
                !PLANTED(FLUSH_BEYOND_LOCKS))
                continue;
            words[w.n++] = record.key;
            bytes += record.key.size;
        }
        if (w.n == 1)
            continue;
        buf_clear(&value);
        call_encode(&w, 0, &value, &o);
        operation_encode(&o, out);
    }
    buf_release(&value);
}

/* Submits the flush's next entry. Returns false if the log has no room. */
static bool submit(struct shard *s, struct replica *r, const struct flush *f,
                   enum flushdb_kind kind, struct scan_page *page,
                   struct effects *fx)
{
    const struct operation first = flushdb_operation(kind);
    struct buf operations = {0}, value = {0};
    struct entry_writer entry = {0};
    struct commit c = f->commit;
    uint64_t stamp;
    bool submitted;

    operation_encode(&first, &operations);
    if (kind != FLUSHDB_RANGE)
        add_deletes(page, due_lock(r, f->keyspace, &c), &operations);
    c.operations = buf_slice(&operations);
    commit_encode(&c, &value);
    if (kind == FLUSHDB_RANGE)
        r->watched->flush_index = group_last(r->raft) + 1;
    submitted =
        entry_writer_add(&entry,
                         &(struct command){
                             .slot = f->slot, .keyspace = f->keyspace,
                             .operation = {.op = OP_COMMIT,
                                           .argument = f->group,
                                           .value = buf_slice(&value)}}) &&
        propose_ahead(s, r, &entry, &f->waiter, &stamp, fx);
    entry_writer_release(&entry);
    buf_release(&operations);
    buf_release(&value);
    return submitted;
}

/* Logs what follows from the scan `e`. Unless it returns OK, the caller must
 * refuse the COMMIT. A range deletion needs no page, so it also removes keys
 * that cannot be read. */
static enum status log_page(struct shard *s, struct replica *r, struct flush *f,
                            const struct event *e, struct effects *fx)
{
    const uint64_t flush_index = r->watched->flush_index;
    struct scan_page page = {0};
    bool failed = e->scanned.status != STATUS_OK ||
                  scan_page_decode(e->scanned.page, &page) != STATUS_OK;
    bool more = failed || page.flags & SCAN_PAGE_MORE;
    bool range = more && may_use_range(r, f);
    bool pins = range && flush_views_wanted(r, f->keyspace);

    if (failed && !range) {
        (void)replica_tolerates(s, r, e->scanned.status);
        return STATUS_UNAVAILABLE;
    }
    if (s->stopping || s->log_full ||
        !submit(s, r, f,
                range  ? FLUSHDB_RANGE
                : more ? FLUSHDB_PAGE
                       : FLUSHDB_LAST_PAGE,
                &page, fx)) {
        r->watched->flush_index = flush_index;
        return STATUS_BUSY;
    }
    COUNT_PATH(flush_by_range, range && !pins);
    COUNT_PATH(flush_by_pages, !more);
    COUNT_PATH(flush_with_view, pins);
    shard_wake_by(&s->earliest, f->waiter.deadline);
    f->index = group_last(r->raft);
    if (pins)
        flush_views_pin(s, r, fx);
    if (more && !range) {
        buf_clear(&f->cursor);
        buf_append(&f->cursor, page.next.data, page.next.size);
    }
    if ((range || !more) &&
        keyspaces_counted(&r->machine.keyspaces, f->keyspace))
        r->jobs->report_index = group_last(r->raft);
    return STATUS_OK;
}

bool flusher_on_scanned(struct shard *s, const struct event *e,
                        struct effects *fx)
{
    struct flush *f = s->flusher.first;
    struct replica *r;
    enum status st;

    while (f && (uint64_t)(uintptr_t)f != e->scanned.token)
        f = f->next;
    if (!f)
        return false;
    r = leader_of(s, f);
    st = r ? log_page(s, r, f, e, fx) : STATUS_BUSY;
    buf_clear(&f->request);
    if (st != STATUS_OK)
        replies_refuse(s, f->waiter.from, OP_COMMIT, f->group, st, fx);
    return true;
}
