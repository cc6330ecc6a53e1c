/* scans.c - pages of scans.
 *
 * The view is taken when the effect is carried out; slots, clock and records
 * are all of that moment. The loop tries a page that is likely to be short,
 * from caches only and with bounded work. If that fails, a worker reads the
 * page from its start, so a page does not depend on where it was read. How many
 * run at a time is bounded by the shard. */
#include "node/shell/store/read/scans.h"

#include <stdlib.h>

#include "node/core/budget.h"
#include "node/core/shard.h"
#include "node/machine/ops/machine_flush.h"
#include "node/machine/scan_run.h"
#include "node/shell/failpoint.h"
#include "node/shell/loop.h"
#include "node/shell/resources/memory/memory_limit.h"
#include "node/shell/store/read/counts.h"
#include "node/shell/store/read/string_pages.h"
#include "node/shell/store/stores.h"
#include "node/shell/store/view_job.h"
#include "node/store/keys/store_key_estimate.h"
#include "node/store/store.h"
#include "node/store/store_iter.h"
#include "node/store/store_view.h"
#include "proto/slot.h"

enum {
    PAGE_MS_MAX = 50,  /* then the page ends where it is */
    LOOK_AT_CLOCK = 256, /* keys between two looks */
    LOOP_KEYS_MAX = 256, /* that a page may visit on the loop */
    LOOP_BYTES_MAX = 128 << 10, /* that it may copy or compare there */
    SHORT_PAGE_BYTES = 8 << 10,
};

struct scan_job {
    struct view_job job;
    uint32_t group, keyspace;
    uint64_t token, gone_ms, due_ms, first_end_ms;
    size_t value_max;
    struct slice request; /* the shard keeps it until EVENT_SCANNED */
    struct buf page;
    enum store_tier tier; /* STORE_CACHE_ONLY on the loop */
};

/* What the page's moment is: the group record and the slots of the view. */
static enum status state_of(struct scan_run *run, struct scan_job *j)
{
    struct store *store = store_view_store(j->job.view);
    /* On the loop the view is the present, which the row cache serves. */
    const struct store_view *view = j->tier == STORE_ANY ? j->job.view : NULL;
    struct group_record record;
    struct store_value group, slots = {0};
    enum status st = store_get(store, view, layout_single_key(LAYOUT_GROUP),
                               j->tier, &group);

    if (st == STATUS_OK)
        st = group_record_decode(group.bytes, &record);
    if (st == STATUS_OK)
        st = store_get(store, view, layout_single_key(LAYOUT_SLOTS), j->tier,
                       &slots);
    if (st == STATUS_OK)
        st = scan_run_state(run, &record, slots.bytes);
    store_value_release(&slots);
    store_value_release(&group);
    return st;
}

/* Gets the version of the keyspace's last flush by range, or 0. An iterator on
 * the loop may return older records, although they are deleted (store_iter.h).
 * Workers read the mark too, so that it enters the cache. */
static enum status read_flush_mark(struct store_view *view, uint32_t keyspace,
                                   enum store_tier tier, uint64_t *version)
{
    uint8_t key[LAYOUT_DATA_PREFIX_BYTES];
    struct store_value mark = {0};
    enum status st =
        store_get(store_view_store(view), tier == STORE_ANY ? view : NULL,
                  flush_mark_key(key, keyspace), tier, &mark);
    struct reader r = reader_of(mark.bytes);

    *version = st == STATUS_OK ? reader_u64(&r) : 0;
    store_value_release(&mark);
    return st == STATUS_NOT_FOUND ? STATUS_OK : st;
}

static bool is_older(struct slice record, uint64_t version)
{
    struct layout_value v;

    return version &&
           (layout_value_parse(record, &v) != STATUS_OK || v.version < version);
}

/* Offer the iterator's record to the page. A value is read in full only if the
 * page and the node's memory have room for it. False: the page ends. */
static bool take(struct scan_run *run, struct store_view *view,
                 const struct store_iter *it)
{
    struct slice key = store_iter_key(it), value = store_iter_value(it);
    size_t size = store_iter_size(it);
    size_t flat_size = size;
    struct store_value whole = {0};
    bool locked, more;

    if (record_is_paged(value) && record_length(value, size) <= run->value_max)
        flat_size = LAYOUT_VALUE_HEADER_BYTES + record_length(value, size);
    if ((value.size == size && flat_size <= SCAN_PAGE_BYTES_MAX) ||
        !scan_run_needs_value(run, key, flat_size))
        return scan_run_take_some(run, key, value, size);
    locked = memory_limit_lock();
    if (!memory_limit_admits(flat_size)) {
        run->status = STATUS_BUSY;
    } else if (value.size < size) {
        run->status =
            store_get(store_view_store(view), view, key, STORE_ANY, &whole);
        value = whole.bytes;
    }
    more = run->status == STATUS_OK && scan_run_take(run, key, value);
    store_value_release(&whole);
    memory_limit_unlock(locked);
    return more;
}

static void advance(struct store_iter *it, struct slice target, bool reverse)
{
    if (target.size && reverse)
        store_iter_seek_back(it, target);
    else if (target.size)
        store_iter_seek(it, target);
    else if (reverse)
        store_iter_prev(it);
    else
        store_iter_next(it);
}

/* Adds the cost of the iterator's record to `bytes`. Returns false if that is
 * too much for the loop, or if the value needs further reads. */
static bool fits_loop(const struct scan_run *run, const struct store_iter *it,
                      size_t *bytes)
{
    struct slice value = store_iter_value(it), pattern = run->scan.pattern;
    size_t once = 0; /* only the part from the first star on can backtrack */

    while (once < pattern.size && pattern.data[once] != '*')
        once++;
    *bytes += once + store_iter_key(it).size * (1 + pattern.size - once);
    if (run->writer.values) {
        if (value.size < store_iter_size(it) || record_is_paged(value) ||
            run->scan.documents)
            return false;
        *bytes += value.size;
    }
    return *bytes <= LOOP_BYTES_MAX;
}

static enum status walk(struct scan_run *run, struct store_view *view,
                        enum store_tier tier)
{
    bool on_loop = tier == STORE_CACHE_ONLY;
    bool headers = on_loop || scan_run_header(run) || budgets_are_reduced();
    struct store_iter_options o = {.lower = buf_slice(&run->lower),
                                   .upper = buf_slice(&run->upper),
                                   .tier = tier, .cache_range = on_loop,
                                   .want = headers ? LAYOUT_HEADS_BYTES : 0};
    struct string_pages pages = {.store = store_view_store(view), .view = view,
                                 .keyspace = run->keyspace};
    struct store_iter *it = store_iter_new(view, &o);
    bool reverse = run->scan.flags & SCAN_REVERSE;
    instant end = instant_add(node_now(), MS(PAGE_MS_MAX));
    uint64_t flushed;
    enum status st = read_flush_mark(view, run->keyspace, tier, &flushed);
    unsigned n = 0;
    size_t bytes = 0;

    run->read_page = string_pages_read;
    run->read_arg = &pages;
    if (reverse)
        store_iter_last(it);
    else
        store_iter_first(it);
    while (st == STATUS_OK && store_iter_valid(it)) {
        struct slice key = store_iter_key(it);
        if (on_loop && (n == LOOP_KEYS_MAX || !fits_loop(run, it, &bytes) ||
                        is_older(store_iter_value(it), flushed))) {
            run->status = STATUS_INCOMPLETE;
            break;
        }
        if (!take(run, view, it))
            break;
        if (++n % LOOK_AT_CLOCK == 0 && instant_reached(node_now(), end)) {
            scan_run_stop(run, key);
            break;
        }
        advance(it, scan_run_seek(run), reverse);
    }
    st = st != STATUS_OK ? st : store_iter_status(it);
    store_iter_free(it);
    store_value_release(&pages.page);
    run->read_arg = NULL;
    return st;
}

/* A SCAN_SAMPLE tries to count the keys, unless they are clearly too many. */
static enum status sample(struct scan_run *run, struct store_view *view)
{
    enum { SAMPLED_FEW = 16 };
    struct buf name = {0};
    struct key_draw draw = store_draw_key(view, run->keyspace, run->gone_ms,
                                          run->scan.keys_max, &name);
    enum status st = STATUS_OK;

    run->more = name.size && draw.keys > SCAN_SAMPLE_WORK_MAX &&
                draw.keys / SAMPLED_FEW > draw.gap;
    if (!run->more)
        st = walk(run, view, STORE_ANY);
    if (run->more) {
        run->counted = MAX_OF(run->counted + 1, draw.keys);
        run->gap = draw.gap;
        buf_clear(&run->next);
        buf_append(&run->next, name.data, name.size);
    }
    buf_release(&name);
    return st;
}

static enum status read_page(struct scan_job *j)
{
    struct scan_run run;
    enum status st, walked = STATUS_OK;

    buf_clear(&j->page);
    (void)buf_reserve(&j->page, SHORT_PAGE_BYTES);
    st = scan_run_begin(&run, j->group, j->keyspace, j->request, &j->page);
    if (st != STATUS_OK)
        return st;
    run.gone_ms = j->gone_ms;
    run.due_ms = j->due_ms;
    run.value_max = j->value_max;
    st = state_of(&run, j);
    if (st != STATUS_OK)
        run.status = st;
    else if (run.scan.flags & SCAN_SAMPLE)
        walked = sample(&run, j->job.view);
    else
        walked = walk(&run, j->job.view, j->tier);
    j->first_end_ms = run.first_end_ms;
    st = scan_run_end(&run);
    return walked != STATUS_OK ? walked : st;
}

static enum status scan_work(void *job)
{
    FAILPOINT_PASS(SCAN_READ);
    return read_page(job);
}

/* A page is likely to be short if it has a low limit or a hash tag. */
static bool looks_short(struct slice request)
{
    struct scan s;

    return scan_decode(request, &s) == STATUS_OK && !(s.flags & SCAN_SAMPLE) &&
           ((s.keys_max && s.keys_max < LOOP_KEYS_MAX) ||
            slot_is_decided(0, s.key));
}

/* Returns false if a worker must read the page. The shard refuses scans of a
 * purged keyspace, so only a flush can have left range tombstones. */
static bool read_on_loop(struct scan_job *j)
{
    struct inline_reads *reads = stores_inline_reads(j->job.l);
    uint64_t began_us = node_now_us().us;

    if (!j->job.view || reads->spent_us >= INLINE_READS_TURN_US ||
        !looks_short(j->request))
        return false;
    j->tier = STORE_CACHE_ONLY;
    j->job.status = read_page(j);
    reads->spent_us += node_now_us().us - began_us;
    return j->job.status == STATUS_OK;
}

static void scan_done(void *job)
{
    struct scan_job *j = job;
    struct event e = {.type = EVENT_SCANNED, .now = node_now()};

    e.scanned.token = j->token;
    e.scanned.status = j->job.status;
    e.scanned.page = buf_slice(&j->page);
    e.scanned.first_end_ms = j->first_end_ms;
    if (j->tier == STORE_ANY)
        loop_step(j->job.l, &e);
    else
        loop_step_replies(j->job.l, &e);
    buf_release(&j->page);
}

void scans_pin(struct loop *l, const struct effect *e)
{
    const struct pin_key key = {.kind = PIN_SHARD, .id = e->scan.view};

    if (e->type == EFFECT_VIEW_PIN)
        pinned_views_add(&l->pinned, key, e->group, node_now())->view =
            view_job_view(l, e->group);
    else
        pinned_views_remove(&l->pinned, key.kind, key.id);
}

struct store_view *scans_pinned(struct loop *l, uint64_t id)
{
    const struct pinned_view *m = pinned_views_find(
        &l->pinned, (struct pin_key){.kind = PIN_SHARD, .id = id});

    return m ? m->view : NULL;
}

struct store_view *scans_view(struct loop *l, const struct effect *e)
{
    struct store_view *pinned;

    if (e->type == EFFECT_SCAN)
        return view_job_view(l, e->group);
    pinned = scans_pinned(l, e->scan.view);
    return pinned ? store_view_ref(pinned) : NULL;
}

void scans_begin(struct loop *l, const struct effect *e)
{
    struct scan_job *j;

    if (counts_begin(l, e))
        return;
    j = xcalloc(1, sizeof *j);
    j->job = (struct view_job){.l = l, .view = scans_view(l, e),
                               .work = scan_work, .done = scan_done,
                               .lane = READ_LANE_BULK,
                               .status = STATUS_IO_ERROR};
    j->group = e->group;
    j->keyspace = e->scan.keyspace;
    j->token = e->scan.token;
    j->gone_ms = e->scan.gone_ms;
    j->due_ms = e->scan.due_ms;
    j->value_max = value_limit_peak(shard_map(l->shard)->value_limit);
    j->request = e->scan.request;
    if (e->type == EFFECT_VIEW_SCAN || !read_on_loop(j)) {
        j->tier = STORE_ANY;
        if (e->type == EFFECT_SCAN && looks_short(j->request))
            j->job.lane = READ_LANE_CALLS; /* not behind long pages */
        view_job_start(&j->job);
        return;
    }
    scan_done(j);
    store_view_unref(j->job.view);
    free(j);
}
