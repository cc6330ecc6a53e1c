/* worker_reads.c - see worker_reads.h. */
#include "node/shell/store/read/worker_reads.h"

#include <stdlib.h>

#include "node/core/budget.h"
#include "node/core/request/read/read_queue.h"
#include "node/core/txn/progress.h"
#include "node/shell/cold/read_pool.h"
#include "node/shell/frontends.h"
#include "node/shell/node.h"
#include "node/shell/post.h"
#include "node/shell/resources/memory/memory_limit.h"
#include "node/shell/store/read/scans.h"
#include "node/shell/store/read/string_pages.h"
#include "node/store/store.h"
#include "node/store/store_view.h"

enum { LARGE_BYTES = 2 << 20, LARGE_BYTES_UNDER_LIMIT = 64 << 10 };

struct worker_read {
    struct post post;
    struct read_task task;
    STAILQ_ENTRY(worker_read) next;
    struct worker_reads *reads;
    struct store_view *view;
    uint64_t token;
    struct origin from;
    size_t want;
    size_t large;  /* size of the value, once it is known to be large */
    bool deferred; /* only the size is known; the read must be queued */
    bool paged;    /* `value` is assembled from pages */
    uint32_t keyspace;
    size_t value_max; /* of a paged string that is read whole */
    enum status status;
    struct store_value value;
    struct buf key;
};

static void get(struct worker_read *j, size_t want)
{
    j->status = store_get_some(store_view_store(j->view), j->view,
                               buf_slice(&j->key), want, STORE_ANY, &j->value);
    j->paged =
        j->want == SIZE_MAX && record_flattens(j->value.bytes, j->value_max);
    if (!j->paged)
        return;
    if (want != SIZE_MAX) {
        j->value.size = record_length(j->value.bytes, j->value.size);
        return;
    }
    j->status = string_pages_flatten(
        &(struct string_pages){.store = store_view_store(j->view),
                               .view = j->view, .keyspace = j->keyspace},
        &j->value);
}

static void read_work(struct read_task *t, unsigned item UNUSED)
{
    struct worker_read *j = CONTAINER_OF(t, struct worker_read, task);
    size_t large =
        budgets_are_reduced() ? LARGE_BYTES_UNDER_LIMIT : LARGE_BYTES;
    bool locked;

    if (!j->large) {
        get(j, LAYOUT_HEADS_BYTES);
        if (j->status != STATUS_OK ||
            j->value.bytes.size >= MIN_OF(j->want, j->value.size))
            return;
        j->deferred = j->value.size > large;
        j->large = j->deferred ? j->value.size : 0;
        store_value_release(&j->value);
    }
    if (j->deferred)
        return;
    locked = j->large && memory_limit_lock();
    if (memory_limit_admits(j->large))
        get(j, j->want);
    else
        j->status = STATUS_BUSY;
    memory_limit_unlock(locked);
}

static void finish(struct worker_read *j)
{
    struct event e = {.type = EVENT_READ, .now = node_now()};

    frontends_reading(j->reads->l, j->from, false);
    e.read.token = j->token;
    e.read.status = memory_limit_admits(MIN_OF(j->value.bytes.size, j->want))
                        ? j->status
                        : STATUS_BUSY;
    e.read.record = j->value.bytes;
    e.read.size = j->value.size;
    loop_step(j->reads->l, &e);
    if (j->status == STATUS_OK && !j->paged &&
        j->value.bytes.size == j->value.size)
        store_keep(store_view_store(j->view), j->view, buf_slice(&j->key),
                   j->value.bytes);
    j->reads->reserved -= j->large;
    store_value_release(&j->value);
    store_view_unref(j->view);
    buf_release(&j->key);
    free(j);
}

static void post_done(struct read_task *t)
{
    struct worker_read *j = CONTAINER_OF(t, struct worker_read, task);

    post_from_afar(j->reads->l, &j->post);
}

static void submit(struct worker_read *j)
{
    j->task = (struct read_task){1, read_work, post_done};
    read_pool_submit(j->large ? READ_LANE_BULK : READ_LANE_KEYS, &j->task);
}

static bool pins_too_much(const struct worker_reads *r)
{
    return r->l->shard && read_queue_views_are_scarce(r->l->shard) &&
           !STAILQ_EMPTY(&r->waiting) &&
           store_view_is_outdated(STAILQ_FIRST(&r->waiting)->view);
}

static void read_done(struct loop *l UNUSED, struct post *p)
{
    struct worker_read *j = CONTAINER_OF(p, struct worker_read, post);
    struct worker_reads *r = j->reads;

    if (j->deferred && pins_too_much(r)) {
        progress_report_entry(r->l->shard, (instant){0}); /* it is retried */
        j->status = STATUS_BUSY;
        j->deferred = false;
        j->large = 0;
    }
    if (j->deferred)
        STAILQ_INSERT_TAIL(&r->waiting, j, next);
    else
        finish(j);
    while ((j = STAILQ_FIRST(&r->waiting)) &&
           (!r->reserved ||
            r->reserved + j->large <= budget(BUDGET_LARGE_READS))) {
        STAILQ_REMOVE_HEAD(&r->waiting, next);
        r->reserved += j->large;
        j->deferred = false;
        submit(j);
    }
}

void worker_reads_init(struct worker_reads *r, struct loop *l)
{
    *r = (struct worker_reads){.l = l};
    STAILQ_INIT(&r->waiting);
}

void worker_reads_start(struct worker_reads *r, struct store *store,
                        const struct effect *e, size_t want)
{
    struct worker_read *j = xcalloc(1, sizeof *j);

    j->post.run = read_done;
    j->reads = r;
    j->token = e->read.token;
    j->from = e->read.from;
    j->want = want;
    j->keyspace = e->read.keyspace;
    j->value_max = r->l->shard
                       ? value_limit_peak(shard_map(r->l->shard)->value_limit)
                       : VALUE_BYTES_MAX;
    frontends_reading(r->l, j->from, true);
    j->view = e->read.view ? store_view_ref(scans_pinned(r->l, e->read.view))
                           : store_view_take(store);
    buf_append(&j->key, e->read.key.data, e->read.key.size);
    submit(j);
}
