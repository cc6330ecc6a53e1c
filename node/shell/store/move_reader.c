/* move_reader.c - see move_reader.h.
 *
 * The view is taken when the effect is performed, so it contains everything
 * applied before. copy_run.h and move_cleanup.h decide which records to read;
 * this file only provides access to the store. Large values are read on
 * request, not when the iterator passes them. */
#include "node/shell/store/move_reader.h"

#include <stdlib.h>

#include "node/machine/history/event_row.h"
#include "node/machine/move/move_cleanup.h"
#include "node/machine/state/eviction.h"
#include "node/shell/loop.h"
#include "node/shell/store/stores.h"
#include "node/shell/store/view_job.h"
#include "node/store/store.h"
#include "node/store/store_iter.h"
#include "node/store/store_view.h"

enum { PAGE_MS_MAX = 10 }; /* time limit for filling one page */

/* ---- iterating over a view ---- */

static void seek(void *of, struct slice key)
{
    struct copy_walk *w = of;

    if (key.size)
        store_iter_seek(w->it, key);
    else
        store_iter_first(w->it);
}

static void seek_back(void *of, struct slice key)
{
    struct copy_walk *w = of;

    store_iter_seek_back(w->it, key);
}

static void next(void *of)
{
    struct copy_walk *w = of;

    if (store_iter_valid(w->it))
        store_iter_next(w->it);
}

static bool key_here(void *of, struct slice *key)
{
    const struct copy_walk *w = of;

    if (!store_iter_valid(w->it))
        return false;
    *key = store_iter_key(w->it);
    return true;
}

static struct slice head_here(void *of)
{
    const struct copy_walk *w = of;

    return store_iter_value(w->it);
}

/* Returns the value at the iterator, reading all of it unless only headers are
 * wanted. A read error is saved in w->status and fails the whole page. */
static struct slice value_here(void *of)
{
    struct copy_walk *w = of;
    struct slice value = store_iter_value(w->it);
    enum status st;

    if (w->heads || value.size == store_iter_size(w->it))
        return value;
    store_value_release(w->whole);
    st = store_get(store_view_store(w->view), w->view, store_iter_key(w->it),
                   STORE_ANY, w->whole);
    if (st != STATUS_OK && w->status == STATUS_OK)
        w->status = st == STATUS_NOT_FOUND ? STATUS_CORRUPT : st;
    return st == STATUS_OK ? w->whole->bytes : slice_of("", 0);
}

static size_t size_here(void *of)
{
    const struct copy_walk *w = of;

    return store_iter_size(w->it);
}

static bool get(void *of, struct slice key, struct slice *value, size_t *size)
{
    struct copy_walk *w = of;
    struct store *store = store_view_store(w->view);
    enum status st;

    store_value_release(w->whole);
    st = value ? store_get(store, w->view, key, STORE_ANY, w->whole)
               : store_get_some(store, w->view, key, LAYOUT_VALUE_HEADER_BYTES,
                                STORE_ANY, w->whole);
    if (st != STATUS_OK && st != STATUS_NOT_FOUND && w->status == STATUS_OK)
        w->status = st;
    if (value)
        *value = w->whole->bytes;
    *size = w->whole->size;
    return st == STATUS_OK;
}

static bool enough(void *of)
{
    const struct copy_walk *w = of;

    return instant_reached(node_now(), w->end);
}

struct copy_source copy_walk_begin(struct copy_walk *w)
{
    const struct store_iter_options o = {.upper = w->upper, .tier = STORE_ANY,
                                         .want = LAYOUT_VALUE_HEADER_BYTES,
                                         .keep_cache = true};

    w->status = STATUS_OK;
    w->end = instant_add(node_now(), MS(PAGE_MS_MAX));
    w->whole = xcalloc(1, sizeof *w->whole);
    w->it = store_iter_new(w->view, &o);
    return (struct copy_source){.of = w,
                                .seek = seek,
                                .seek_back = seek_back,
                                .next = next,
                                .key = key_here,
                                .value = value_here,
                                .head = head_here,
                                .size = size_here,
                                .get = get,
                                .enough = enough};
}

enum status copy_walk_end(struct copy_walk *w, enum status ran)
{
    enum status walked = store_iter_status(w->it);

    if (w->status == STATUS_OK)
        w->status = walked != STATUS_OK ? walked : ran;
    store_iter_free(w->it);
    store_value_release(w->whole);
    free(w->whole);
    return w->status;
}

/* ---- a move's pages ---- */

struct copy_job {
    struct view_job job;
    uint64_t token;
    uint32_t group;
    bool waste;
    struct copy_request ask; /* the shard owns `ask.at` until the reply */
    struct buf bytes, next;
};

/* Reads a batch of records that a slot move must copy or, with `waste`, delete.
 * Deleting needs only each value's header, which has the expiry time. */
static enum status copy_work(void *job)
{
    struct copy_job *j = job;
    struct copy_walk walk = {.view = j->job.view, .heads = j->waste};
    const struct copy_source from = copy_walk_begin(&walk);
    enum status ran;

    ran = j->waste ? move_cleanup_run(&from, j->ask.move, j->ask.at, &j->bytes,
                                      &j->next)
                   : copy_run(&from, &j->ask, &j->bytes);
    return copy_walk_end(&walk, ran);
}

static enum status eviction_work(void *job)
{
    struct copy_job *j = job;
    struct eviction_query ask = eviction_query_decode(j->ask.at);
    struct copy_walk walk = {.view = j->job.view, .heads = true};
    struct copy_source from;
    struct buf end = {0}, at = j->next;
    enum status st;

    j->next = (struct buf){0};
    if (at.size)
        ask.from = buf_slice(&at);
    eviction_query_end(&ask, &end);
    walk.upper = buf_slice(&end);
    from = copy_walk_begin(&walk);
    st = copy_walk_end(&walk, eviction_scan(&from, &ask, &j->bytes, &j->next));
    buf_release(&end);
    buf_release(&at);
    return st;
}

static enum status events_work(void *job)
{
    struct copy_job *j = job;
    const struct event_query q = event_query_decode(j->ask.at);
    const struct event_position behind = {q.until + 1};
    uint8_t end[EVENT_ROW_KEY_BYTES];
    /* The bound avoids stepping over the next keyspace's trimmed rows. */
    struct copy_walk walk = {.view = j->job.view,
                             .upper = event_row_key(end, q.keyspace, behind)};
    const struct copy_source from = copy_walk_begin(&walk);

    return copy_walk_end(&walk,
                         event_rows_read(&from, &q, &j->bytes, &j->next));
}

static void copy_done(void *job)
{
    struct copy_job *j = job;
    struct event e = {.type = EVENT_COPIED, .now = node_now()};

    e.copied.token = j->token;
    e.copied.status = j->job.status;
    if (j->job.status == STATUS_OK) {
        e.copied.bytes = buf_slice(&j->bytes);
        e.copied.next = buf_slice(&j->next);
    }
    loop_step(j->job.l, &e);
    buf_release(&j->bytes);
    buf_release(&j->next);
}

/* Continues counting a keyspace's usage after one batch. A count can take
 * minutes, so each batch is a separate job, and the count gives up if the node
 * stops or the store closes. */
static void count_done(void *job)
{
    struct copy_job *j = job, *rest;
    const struct loop *l = j->job.l;

    if (j->job.status == STATUS_OK && j->next.size &&
        (l->closing ||
         stores_find(l, j->group) != store_view_store(j->job.view)))
        j->job.status = STATUS_STALLED;
    if (j->job.status != STATUS_OK || !j->next.size) {
        copy_done(j);
        return;
    }
    rest = xmalloc(sizeof *rest);
    *rest = *j;
    store_view_ref(rest->job.view);
    view_job_start(&rest->job);
}

void move_reader_begin(struct loop *l, const struct effect *e)
{
    struct copy_job *j = xcalloc(1, sizeof *j);

    /* A slot move's initial bulk copy has low priority. Later passes, which
     * copy recent changes, do not: clients wait for the last of them. */
    j->job = (struct view_job){.l = l, .view = view_job_view(l, e->group),
                               .work = copy_work, .done = copy_done,
                               .background = e->copy.pass <= 1,
                               .status = STATUS_IO_ERROR};
    if (e->copy.evict) {
        const enum eviction_action a = eviction_query_decode(e->copy.at).action;
        j->job.work = eviction_work;
        j->job.done = a == EVICTION_COUNT ? count_done : copy_done;
        /* Choosing keys to evict gets normal priority, as writes may be waiting
         * for the space. */
        j->job.background = a != EVICTION_REMOVE;
    }
    if (e->copy.events) {
        j->job.work = events_work;
        j->job.lane = READ_LANE_BULK;
        j->job.background = false;
    }
    j->group = e->group;
    j->token = e->copy.token;
    j->waste = e->copy.waste;
    j->ask = (struct copy_request){.move = e->copy.move, .pass = e->copy.pass,
                                   .bytes = e->copy.bytes, .at = e->copy.at};
    view_job_start(&j->job);
}
