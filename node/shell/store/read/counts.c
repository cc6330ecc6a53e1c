/* counts.c - see counts.h. */
#include "node/shell/store/read/counts.h"

#include <stdlib.h>

#include "node/machine/scan_run.h"
#include "node/shell/failpoint.h"
#include "node/shell/loop.h"
#include "node/shell/store/read/read_calls.h"
#include "node/shell/store/read/scans.h"
#include "node/shell/store/view_job.h"
#include "node/store/keys/key_tally.h"
#include "node/store/store_iter.h"

enum {
    FEW_KEYS = 256,     /* are walked, and need no tally */
    KEYS_PER_ROW = 4,   /* a walk reads so many for the cost of a due row */
    DUE_ROWS_MS = 1000, /* after this, the callers walk instead */
};

struct count_job {
    struct view_job job;
    uint32_t group, keyspace;
    bool pinned;              /* its view is a snapshot's */
    struct slice request;     /* of the last caller, which the shard keeps */
    struct buf callers;       /* u64 token, u64 due_ms; each */
    uint64_t gone_ms, due_ms; /* the latest of the callers' */
    uint64_t first_end_ms;    /* see struct scan_run */
    struct buf page;
    struct count_job *follower; /* starts when this one is done */
    LIST_ENTRY(count_job) link;
};

/* The running jobs of this thread's loop. The shard bounds their callers. */
static _Thread_local LIST_HEAD(, count_job) running;

static enum status read_state(struct scan_run *run, struct store_view *view)
{
    struct store *store = store_view_store(view);
    struct group_record record;
    struct store_value slots = {0};
    struct buf bytes = {0};
    enum status st = store_group_record(store, view, &bytes, &record);

    if (st == STATUS_OK)
        st = store_get(store, view, layout_single_key(LAYOUT_SLOTS), STORE_ANY,
                       &slots);
    if (st == STATUS_OK)
        st = scan_run_state(run, &record, slots.bytes);
    store_value_release(&slots);
    buf_release(&bytes);
    return st;
}

static struct store_iter *iter_first(struct store_view *view,
                                     struct slice lower, struct slice upper)
{
    struct store_iter_options o = {.lower = lower, .upper = upper,
                                   .tier = STORE_ANY,
                                   .want = LAYOUT_HEADS_BYTES};
    struct store_iter *it = store_iter_new(view, &o);

    store_iter_first(it);
    return it;
}

static void iter_end(struct scan_run *run, struct store_iter *it)
{
    if (run->status == STATUS_OK)
        run->status = store_iter_status(it);
    store_iter_free(it);
}

/* Returns false if the keyspace has more than a few keys. */
static bool count_few(struct scan_run *run, struct store_view *view)
{
    struct store_iter *it =
        iter_first(view, buf_slice(&run->lower), buf_slice(&run->upper));
    unsigned n = 0;

    while (store_iter_valid(it) && ++n <= FEW_KEYS &&
           scan_run_take_some(run, store_iter_key(it), store_iter_value(it),
                              store_iter_size(it)))
        store_iter_next(it);
    iter_end(run, it);
    return n <= FEW_KEYS || run->status != STATUS_OK;
}

static void take_row(struct scan_run *run, struct store_view *view,
                     const struct layout_deadline *row)
{
    struct store_value record = {0};
    struct buf key = {0};
    enum status st;

    layout_data_key_append(&key, row->keyspace, row->user_key);
    st = store_get_some(store_view_store(view), view, buf_slice(&key),
                        LAYOUT_HEADS_BYTES, STORE_ANY, &record);
    if (st == STATUS_OK)
        scan_run_take_due(run, row, record.bytes);
    else if (st != STATUS_NOT_FOUND)
        run->status = st;
    store_value_release(&record);
    buf_release(&key);
}

/* Offers the rows that are due by `until_ms`, unless a walk is cheaper. */
static void subtract_expired(struct scan_run *run, struct store_view *view,
                             uint64_t until_ms)
{
    uint8_t upper[9] = {LAYOUT_DEADLINE};
    uint64_t left = FEW_KEYS + run->counted / KEYS_PER_ROW;
    instant end = instant_add(node_now(), MS(DUE_ROWS_MS));
    struct store_iter *it;

    put_be64(upper + 1, until_ms + 1);
    it = iter_first(view, slice_of(upper, 1), slice_of(upper, sizeof upper));
    for (; run->status == STATUS_OK && store_iter_valid(it);
         store_iter_next(it)) {
        struct layout_deadline row;
        if (!left-- || instant_reached(node_now(), end)) {
            scan_run_put_off(run, true);
            break;
        }
        run->status = layout_deadline_key_parse(store_iter_key(it), &row);
        if (run->status == STATUS_OK && scan_run_wants_due(run, &row))
            take_row(run, view, &row);
    }
    iter_end(run, it);
}

static void count_many(struct scan_run *run, struct store_view *view,
                       uint64_t due_ms)
{
    enum status st =
        key_tally_count(view, run->keyspace, run->slots, &run->counted);

    if (st == STATUS_OK)
        subtract_expired(run, view, MAX_OF(run->gone_ms, due_ms));
    else if (st == STATUS_INCOMPLETE || st == STATUS_TOO_LARGE)
        scan_run_put_off(run, st == STATUS_TOO_LARGE);
    else
        run->status = st;
}

enum status counts_read(void *arg, uint32_t keyspace,
                        const struct slot_set *slots, uint64_t clock_ms,
                        uint64_t *keys)
{
    const struct store_reader *reader = arg;
    struct scan_run run = {.keyspace = keyspace, .gone_ms = clock_ms};

    memcpy(run.slots, slots->bits, sizeof slots->bits);
    count_many(&run, reader->view, 0);
    *keys = run.counted;
    if (run.status == STATUS_OK && run.more)
        run.status = run.next.size ? STATUS_TOO_LARGE : STATUS_INCOMPLETE;
    buf_release(&run.next);
    return run.status;
}

static enum status count_work(void *job)
{
    struct count_job *j = job;
    struct scan_run run;
    enum status st;

    FAILPOINT_PASS(SCAN_READ);
    st = scan_run_begin(&run, j->group, j->keyspace, j->request, &j->page);
    if (st != STATUS_OK)
        return st;
    run.gone_ms = j->gone_ms;
    run.status = read_state(&run, j->job.view);
    if (run.status == STATUS_OK && !count_few(&run, j->job.view))
        count_many(&run, j->job.view, j->due_ms);
    if (j->pinned && run.more && !run.next.size) /* no newer view will come */
        scan_run_put_off(&run, true);
    j->first_end_ms = run.first_end_ms;
    return scan_run_end(&run);
}

static void start(struct count_job *j)
{
    LIST_INSERT_HEAD(&running, j, link);
    view_job_start(&j->job);
}

static void count_done(void *job)
{
    struct count_job *j = job;
    struct reader callers = reader_of(buf_slice(&j->callers));

    LIST_REMOVE(j, link);
    if (j->follower)
        start(j->follower);
    while (reader_left(&callers)) {
        struct event e = {.type = EVENT_SCANNED, .now = node_now()};
        e.scanned.token = reader_u64(&callers);
        e.scanned.status = j->job.status;
        e.scanned.page = buf_slice(&j->page);
        if (reader_u64(&callers) >= j->first_end_ms &&
            j->job.status == STATUS_OK)
            e.scanned.status = STATUS_EXPIRED;
        loop_step(j->job.l, &e);
    }
    buf_release(&j->callers);
    buf_release(&j->page);
}

static struct count_job *find_equal(struct loop *l, const struct effect *e)
{
    struct count_job *j;

    LIST_FOREACH(j, &running, link)
        if (j->job.l == l && j->group == e->group && !j->pinned &&
            j->keyspace == e->scan.keyspace &&
            slice_equal(j->request, e->scan.request))
            break;
    return j;
}

bool counts_begin(struct loop *l, const struct effect *e)
{
    struct store_view *view =
        scan_run_counts_all(e->scan.request) ? scans_view(l, e) : NULL;
    const bool pinned = e->type == EFFECT_VIEW_SCAN;
    struct count_job *ahead, *j;

    if (!view)
        return false;
    ahead = pinned ? NULL : find_equal(l, e);
    j = ahead && ahead->follower ? ahead->follower : xcalloc(1, sizeof *j);
    store_view_unref(j->job.view);
    j->job = (struct view_job){.l = l, .view = view, .work = count_work,
                               .done = count_done, .lane = READ_LANE_BULK};
    j->pinned = pinned;
    j->group = e->group;
    j->keyspace = e->scan.keyspace;
    j->request = e->scan.request;
    j->gone_ms = MAX_OF(j->gone_ms, e->scan.gone_ms);
    j->due_ms = MAX_OF(j->due_ms, e->scan.due_ms);
    buf_u64(&j->callers, e->scan.token);
    buf_u64(&j->callers, e->scan.due_ms);
    if (ahead)
        ahead->follower = j;
    else
        start(j);
    return true;
}
