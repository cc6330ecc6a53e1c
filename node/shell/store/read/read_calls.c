/* read_calls.c - see read_calls.h. */
#include "node/shell/store/read/read_calls.h"

#include <stdlib.h>
#include <sys/random.h>
#include <time.h>
#include <xxhash.h>

#include "node/core/budget.h"
#include "node/core/request/read/read_queue.h"
#include "node/core/shard.h"
#include "node/core/txn/progress.h"
#include "node/machine/calls/piece.h"
#include "node/shell/cold/read_batches.h"
#include "node/shell/frontends.h"
#include "node/shell/loop.h"
#include "node/shell/resources/memory/memory_limit.h"
#include "node/shell/store/read/counts.h"
#include "node/shell/store/read/scans.h"
#include "node/shell/store/stores.h"
#include "node/shell/store/view_job.h"
#include "node/store/store_iter.h"
#include "node/store/store_view.h"
#include "proto/call/pieces.h"

struct store_reader store_reader_of(struct store_view *view)
{
    return (struct store_reader){.store = store_view_store(view), .view = view};
}

void store_reader_release(struct store_reader *r)
{
    store_value_release(&r->value);
}

enum status store_reader_read(void *arg, struct slice key, uint32_t want,
                              struct slice *record, size_t *size)
{
    struct store_reader *r = arg;
    enum status st;

    store_value_release(&r->value);
    if (r->cancelled && *r->cancelled)
        return STATUS_BUSY;
    if (r->batches)
        st = read_batches_get(r->batches, r->view, key, want, &r->value);
    else if (r->view)
        st = store_get_some(r->store, r->view, key, want,
                            r->near ? STORE_CACHE_ONLY : STORE_ANY, &r->value);
    else
        st = inline_reads_get(r->near, r->store, key, want, &r->value);
    if (st == STATUS_OK && r->fill)
        page_fill_note(r->fill, r->view, key, &r->value);
    *record = r->value.bytes;
    *size = r->value.size;
    if (st != STATUS_OK && st != STATUS_NOT_FOUND &&
        !(r->batches && r->batches->run.missed) && st != STATUS_INCOMPLETE &&
        st != STATUS_STALLED)
        r->failed = st;
    r->stalled |= st == STATUS_STALLED;
    return st;
}

struct blob *store_reader_share(void *arg, struct slice key)
{
    struct store_reader *r = arg;
    struct blob *page;

    if (!r->view)
        return store_page(r->store, key);
    /* After a miss, read_batches_get() decides how far the call continues. */
    if ((r->batches && r->batches->run.missed) ||
        (r->cancelled && *r->cancelled))
        return NULL;
    page = store_view_page(r->view, key);
    if (!page)
        return NULL;
    store_value_release(&r->value);
    r->value = (struct store_value){.size = page->size, .page = page};
    if (r->fill)
        page_fill_note(r->fill, r->view, key, &r->value);
    if (r->batches)
        r->batches->run.before++;
    return page;
}

enum status store_reader_walk(void *arg, struct slice lower, struct slice upper,
                              scratch_host_record *visit, void *visit_arg)
{
    const struct store_reader *r = arg;
    const struct store_iter_options o = {.lower = lower,
                                         .upper = upper,
                                         .tier = STORE_ANY,
                                         .want = LAYOUT_VALUE_HEADER_BYTES};
    struct store_iter *it = store_iter_new(r->view, &o);
    enum status st;

    /* Stop batching cache misses. Batching reruns the command, which would
     * repeat this iteration each time. */
    if (r->batches)
        r->batches->in_order = true;
    store_iter_first(it);
    while (store_iter_valid(it) &&
           visit(visit_arg, store_iter_key(it), store_iter_value(it)))
        store_iter_next(it);
    st = store_iter_status(it);
    store_iter_free(it);
    return st;
}

/* Returns the command's status `st`, unless one of its store reads failed. A
 * command may return CORRUPT itself, so damage to the store is QUARANTINED. */
static enum status outcome(const struct store_reader *r, enum status st)
{
    if (r->failed)
        return r->failed == STATUS_IO_ERROR ? r->failed : STATUS_QUARANTINED;
    return r->stalled ? STATUS_STALLED : st;
}

static struct event answer_of(uint64_t token, enum status st,
                              const struct read_call_context *k)
{
    /* `now` is left unset, so the shard's time does not advance. */
    struct event e = {.type = EVENT_READ};

    e.read.token = token;
    e.read.status = st;
    e.read.record = st == STATUS_OK ? buf_slice(&k->answer) : slice_str("");
    e.read.size = k->lookups;
    return e;
}

/* ---- on a worker ---- */

struct call_job {
    struct view_job job;
    struct read_calls *calls;
    uint32_t group;
    uint64_t token;
    struct read_job turn;
    bool is_late;         /* it takes its view when it starts */
    struct shard *shard;  /* a stopping loop forgets it before its jobs end */
    uint64_t cpu_us;
    struct read_call look; /* borrows the shard's operation until EVENT_READ */
    uint8_t slots[SLOT_COUNT / 8], frozen[SLOT_COUNT / 8];
    struct slot_set locked;
    struct call_piece piece;
    struct read_call_context context;
    struct read_batches batches;
    struct page_fill fill;
    size_t delivered; /* read_calls.delivered when this attempt was queued */
    size_t produced;
};

/* Returns true if, since this attempt was queued, workers have produced more
 * reply bytes than the event loop can buffer. This command's reply would be
 * dropped, so running it would only delay the workers. */
static bool is_in_burst(const struct call_job *j)
{
    return j->look.operation.op == OP_LOOK &&
           !pieces_is_continuation(&j->look.operation) &&
           j->calls->produced - j->delivered > budget(BUDGET_CLIENT_OUTPUT) / 2;
}

/* Reads a key for a transaction's lock request. A cache miss is reported as
 * NOT_FOUND, so that the request continues and all its misses are prefetched
 * together. It then runs again. */
static enum status read_for_lock(void *arg, struct slice key, uint32_t want,
                                 struct slice *record, size_t *size)
{
    enum status st = store_reader_read(arg, key, want, record, size);

    return st == STATUS_INCOMPLETE ? STATUS_NOT_FOUND : st;
}

static enum status call_once(struct call_job *j)
{
    struct store_reader r = store_reader_of(j->job.view);
    enum status st;
    bool locked;

    if (is_in_burst(j))
        return STATUS_BUSY;
    r.cancelled = &j->turn.cancelled;
    r.batches = &j->batches;
    r.fill = &j->fill;
    page_fill_release(r.fill); /* of the previous attempt */
    /* near the memory limit, run one command at a time */
    locked = memory_limit_lock();
    st = read_call_run(&j->context, &j->look, READ_CALL_ON_WORKER,
                       j->look.operation.op == OP_LOCK ? read_for_lock
                                                       : store_reader_read,
        &r);
    if (j->batches.run.missed)
        read_call_context_release(&j->context);
    j->produced = j->context.answer.size;
    j->calls->produced += j->produced;
    store_reader_release(&r);
    /* Free the call's working memory here rather than on the event loop, as it
     * may be large. */
    scratch_host_free(j->context.scratch);
    j->context.scratch = NULL;
    if (j->look.operation.op == OP_LOOK &&
        !pieces_is_continuation(&j->look.operation) &&
        !memory_limit_admits(j->context.answer.size)) {
        buf_release(&j->context.answer);
        st = STATUS_BUSY;
    }
    memory_limit_unlock(locked);
    return outcome(&r, st);
}

static uint64_t thread_cpu_us(void)
{
    struct timespec t = {0};

    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_nsec / 1000;
}

/* Runs the command, prefetches its cache misses, and repeats until there are
 * none. Between attempts, it holds no records and no lock. */
static enum status call_work(void *job)
{
    struct call_job *j = job;
    const struct call_piece piece = j->piece;
    const uint64_t began_us = thread_cpu_us();
    enum status st;

    if (j->turn.cancelled || !j->job.view)
        return j->job.status;
    do {
        j->piece = piece;
        /* After a wait for the disk, is_in_burst() must not count the replies
         * that were delivered meanwhile. */
        if (j->batches.attempt)
            j->delivered = j->calls->delivered;
        read_pool_enter();
        st = call_once(j);
        read_pool_leave();
    } while (read_batches_next(&j->batches, j->job.view));
    read_batches_release(&j->batches);
    /* A refusal says nothing about the cost of this kind of read. */
    j->cpu_us = st == STATUS_BUSY ? 0 : thread_cpu_us() - began_us;
    return st;
}

/* Identifies a reader by a hash of its request, including its random bits. */
static uint64_t reader_hash(const struct read_calls *k, uint32_t group,
                            const struct read_call *look)
{
    const struct operation *o = &look->operation;
    const uint64_t parts[] = {
        group, look->keyspace, o->argument,
        XXH3_64bits_withSeed(o->value.data, o->value.size, k->context.seed)};

    return XXH3_64bits_withSeed(parts, sizeof parts, k->context.seed);
}

/* Returns the key of the view that the request's cursor names. A cursor is the
 * view's number << 32 | the first element of a piece. */
static struct pin_key key_of(const struct read_calls *k, uint32_t group,
                             const struct read_call *look)
{
    return (struct pin_key){PIN_REPLY, reader_hash(k, group, look),
                            (uint32_t)(look->operation.if_version >> 32)};
}

/* While views are scarce, only a few long replies may pin flushed memtables. */
static bool must_wait_for_replies(struct loop *l)
{
    enum { OUTDATED_MAX = 2 };
    unsigned outdated = 0;

    if (!l->shard || !read_queue_views_are_scarce(l->shard))
        return false;
    for (struct pinned_view *m = l->pinned.first[PIN_REPLY]; m; m = m->next)
        outdated += store_view_is_outdated(m->view);
    if (outdated >= OUTDATED_MAX) /* frontends keep retrying */
        progress_report_entry(l->shard, (instant){0});
    return outdated >= OUTDATED_MAX;
}

/* Pins the view of a long reply, and sets its `number`. Returns false if there
 * is no room. The reader's other views are kept: if its first request was
 * duplicated, we cannot know which reply it received. */
static bool pin(struct call_job *j, uint32_t *number, instant now)
{
    struct pinned_views *views = &j->job.l->pinned;
    struct pin_key key = key_of(j->calls, j->group, &j->look);
    struct pinned_view *m;

    if (must_wait_for_replies(j->job.l))
        return false;
    do
        *number = key.number = (uint32_t)rng_next(&j->calls->rng);
    while (pinned_views_find(views, key));
    m = pinned_views_add(views, key, j->group, now);
    if (m) {
        m->view = store_view_ref(j->job.view);
        m->clock_ms = j->look.clock_ms;
    }
    return m != NULL;
}

/* After producing one piece of a long reply, pins or renews the view for the
 * next piece, and sets the cursors in `e`. */
static void piece_done(struct call_job *j, struct event *e)
{
    uint32_t number = (uint32_t)(j->look.operation.if_version >> 32);
    uint64_t next = j->job.status == STATUS_OK ? j->piece.next : 0;

    e->read.asked = j->look.operation.if_version;
    if (pieces_is_continuation(&j->look.operation)) {
        struct pinned_view *m = pinned_views_find(
            &j->job.l->pinned, key_of(j->calls, j->group, &j->look));
        if (m && m->making)
            pinned_view_answered(m, !next, e->now);
    } else if (next && !pin(j, &number, e->now)) {
        e->read.status = STATUS_BUSY;
    }
    /* The position must fit in the cursor's low 32 bits. A read of several
     * streams can exceed that. */
    if (next > UINT32_MAX)
        e->read.status = STATUS_TOO_LARGE;
    e->read.next = next ? (uint64_t)number << 32 | next : 0;
}

/* Runs a read that has waited for the job, or refuses it with that job. */
static void resume_read(void *job, const struct effect *e)
{
    struct call_job *j = job;
    struct event refusal = {.type = EVENT_READ};

    frontends_reading(j->job.l, e->read.from, false);
    if (j->job.l->shard && !j->turn.cancelled) {
        j->calls->resumes = true;
        loop_read(j->job.l, e);
        return;
    }
    refusal.read.token = e->read.token;
    refusal.read.status = STATUS_BUSY;
    loop_step(j->job.l, &refusal);
}

static void call_done(void *job)
{
    struct call_job *j = job;
    struct event e;

    if (j->turn.cancelled)
        j->job.status = STATUS_CLOSED;
    e = answer_of(j->token, j->job.status, &j->context);
    e.now = node_now();
    j->calls->delivered += j->produced;
    if (j->look.piece)
        piece_done(j, &e);
    read_queue_finish(j->shard, &j->turn, j->cpu_us);
    frontends_reading(j->job.l, j->turn.from, false);
    loop_step(j->job.l, &e);
    read_call_context_release(&j->context);
    page_fill_enqueue(stores_page_fill(j->job.l), &j->fill);
    if (j->is_late)
        read_lines_resume(&j->calls->lines, j->turn.from, resume_read, j);
}

static void copy_look(struct call_job *j, const struct read_call *look)
{
    j->look = *look;
    j->look.count = counts_read;
    j->look.slots = memcpy(j->slots, look->slots, sizeof j->slots);
    if (look->frozen)
        j->look.frozen = memcpy(j->frozen, look->frozen, sizeof j->frozen);
    if (look->locked)
        j->look.locked = memcpy(&j->locked, look->locked, sizeof j->locked);
    if (look->operation.flags & OPERATION_PIECES)
        j->look.piece = &j->piece;
}

/* The read is checked again, for the state that it sees now. */
static enum status take_late_view(struct call_job *j)
{
    struct loop *l = j->job.l;
    struct store *store = l->shard ? stores_find(l, j->group) : NULL;
    struct read_call look;
    const enum status st =
        store ? shard_look(l->shard, j->token, &look) : STATUS_UNAVAILABLE;

    if (st == STATUS_OK) {
        copy_look(j, &look);
        j->job.view = store_view_take(store);
    }
    return st;
}

static void call_start(struct shard *s UNUSED, struct read_job *turn)
{
    struct call_job *j = CONTAINER_OF(turn, struct call_job, turn);

    if (j->is_late && !turn->cancelled)
        j->job.status = take_late_view(j);
    view_job_start(&j->job);
}

/* Queues the read-only command for a worker. It reads `pinned`, which is
 * borrowed, or else the group's store. */
static void call_on_worker(struct loop *l, struct read_calls *k,
                           struct store_view *pinned,
                           const struct read_call *look, const struct effect *e)
{
    const struct operation *o = &look->operation;
    struct call_job *j = xcalloc(1, sizeof *j);

    j->job = (struct view_job){.l = l,
                               .view = pinned ? store_view_ref(pinned)
                                              : view_job_view(l, e->group),
                               .view_is_optional = true,
                               .work = call_work,
                               .done = call_done,
                               .lane = READ_LANE_CALLS};
    j->batches.cold = stores_are_cold(l);
    j->calls = k;
    j->shard = l->shard;
    j->delivered = k->delivered;
    j->group = e->group;
    j->token = e->read.token;
    j->turn.from = e->read.from;
    j->turn.start = call_start;
    j->context.seed = k->context.seed;
    j->context.bytes_max = budget(BUDGET_READ_CALL);
    j->context.share = store_reader_share;
    j->context.walk = store_reader_walk;
    copy_look(j, look);
    j->piece.from = (uint32_t)o->if_version;
    j->piece.bytes =
        pieces_is_continuation(o) ? PIECE_BYTES : PIECE_FIRST_BYTES;
    frontends_reading(l, e->read.from, true);
    read_queue_submit(l->shard, &j->turn, (struct read *)(uintptr_t)j->token);
    if (pinned || j->turn.state != JOB_WAITING ||
        !read_queue_views_are_scarce(l->shard))
        return;
    j->is_late = true;
    store_view_unref(j->job.view);
    j->job.view = NULL;
    read_lines_stop(&k->lines, e->read.from);
}

/* ---- on the loop ---- */

/* Handles a request for the next piece of a long reply. Cursor 0 releases the
 * reader's pinned views instead. */
static void continue_reply(struct loop *l, struct read_calls *k,
                           struct read_call *look, const struct effect *e)
{
    const struct pin_key key = key_of(k, e->group, look);
    struct event done = {.type = EVENT_READ};
    struct pinned_view *m;

    if (!look->operation.if_version) {
        pinned_views_remove(&l->pinned, key.kind, key.id);
    } else if ((m = pinned_views_find(&l->pinned, key))) {
        pinned_view_asked(m, node_now());
        look->clock_ms = m->clock_ms;
        call_on_worker(l, k, m->view, look, e);
        return;
    } else {
        done.read.status = STATUS_NOT_FOUND;
    }
    done.read.token = e->read.token;
    done.read.record = slice_str("");
    loop_step_replies(l, &done);
}

unsigned read_calls_expect(struct loop *l, struct read_calls *k,
                           const struct effect *e, unsigned n)
{
    unsigned same = 1;
    struct operation o;

    while (same < MIN_OF(n, (unsigned)PAGE_PREFETCH_CALLS) &&
           e[same].type == EFFECT_READ && e[same].read.look &&
           e[same].group == e->group)
        same++;
    page_prefetch_clear(&k->prefetch);
    for (unsigned i = 0; same > 1 && i < same; i++) {
        struct reader r = reader_of(e[i].read.key);
        if (operation_decode(&r, &o) == STATUS_OK)
            page_prefetch_note(&k->prefetch, e[i].read.keyspace, &o);
    }
    page_prefetch_next(&k->prefetch,
                       &(struct peek){.expect = stores_peek_expect,
                                      .arg = l,
                                      .group = e->group});
    return same;
}

bool read_calls_hold(struct loop *l, struct read_calls *k,
                     const struct effect *e)
{
    const bool held = !k->resumes && read_lines_hold(&k->lines, e);

    k->resumes = false;
    if (held) /* so that its frontend holds back the next ones */
        frontends_reading(l, e->read.from, true);
    return held;
}

void read_calls_run(struct loop *l, struct read_calls *k,
                    struct inline_reads *near, struct store *store,
                    const struct effect *e)
{
    struct store_reader r = {.store = store, .near = near};
    struct event done;
    struct read_call look;
    enum status st =
        store ? shard_look(l->shard, e->read.token, &look) : STATUS_UNAVAILABLE;

    if (st == STATUS_OK && e->read.view &&
        !(r.view = scans_pinned(l, e->read.view)))
        st = STATUS_COMPACTED;
    if (st == STATUS_OK && pieces_is_continuation(&look.operation)) {
        continue_reply(l, k, &look, e);
        return;
    }
    if (st == STATUS_OK)
        st = read_call_run(&k->context, &look, READ_CALL_ON_LOOP,
                           store_reader_read, &r);
    store_reader_release(&r);
    st = outcome(&r, st);
    if (st == STATUS_INCOMPLETE) {
        call_on_worker(l, k, r.view, &look, e);
    } else {
        done = answer_of(e->read.token, st, &k->context);
        loop_step_replies(l, &done);
    }
    read_call_context_trim(&k->context);
}

void read_calls_init(struct read_calls *k)
{
    uint64_t seeds[2] = {uv_hrtime() ^ (uintptr_t)k, node_wall_ms()};

    *k = (struct read_calls){.context.share = store_reader_share};
    if (getrandom(seeds, sizeof seeds, 0) != sizeof seeds)
        seeds[1] ^= seeds[0];
    k->context.seed = seeds[0];
    rng_init(&k->rng, seeds[1]);
}

void read_calls_release(struct read_calls *k)
{
    read_call_context_release(&k->context);
    page_prefetch_release(&k->prefetch);
}
