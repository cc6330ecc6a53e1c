/* footprint_meter.c - see footprint_meter.h. */
#include "node/shell/history/footprint_meter.h"

#include <stdlib.h>

#include "node/core/history/footprint.h"
#include "node/shell/loop.h"
#include "node/shell/node.h"
#include "node/shell/store/stores.h"
#include "node/store/store.h"

enum { SECOND_TICKS = 10 };

struct measurement {
    uv_work_t request;
    struct loop *l;
    struct buf queries;
    size_t n;
    struct store *stores[]; /* a reference or NULL for each query */
};

static struct footprint_query *query_at(const struct measurement *m, size_t i)
{
    return (struct footprint_query *)(void *)m->queries.data + i;
}

static struct slice bound(const uint8_t *key)
{
    return slice_of(key, FOOTPRINT_KEY_BYTES);
}

static void measure(uv_work_t *request)
{
    const struct measurement *m = request->data;

    for (size_t i = 0; i < m->n; i++) {
        struct footprint_query *q = query_at(m, i);
        struct store *store = m->stores[i];
        struct store_stats stats;

        if (!store)
            continue;
        for (struct footprint_range *r = q->ranges; r < q->ranges + q->n; r++)
            r->bytes = store_file_bytes(store, bound(r->begin), bound(r->end));
        store_stats(store, &stats);
        q->store_bytes = stats.table_bytes;
        store_unref(store);
    }
}

static void compact(const struct loop *l, const struct footprint_query *q)
{
    struct store *store = stores_find(l, q->group);

    for (const struct footprint_range *r = q->ranges; r < q->ranges + q->n; r++)
        if (store && r->trimmed && r->bytes)
            store_reclaim_trimmed(store, bound(r->begin), bound(r->end),
                                  r->bytes, footprint_is_urgent(l->shard));
}

static void on_measured(uv_work_t *request, int canceled UNUSED)
{
    struct measurement *m = request->data;
    struct loop *l = m->l;

    for (size_t i = 0; i < m->n; i++) {
        const struct footprint_query *q = query_at(m, i);

        if (l->shard && !l->closing &&
            footprint_answer(l->shard, q, node_now()))
            compact(l, q);
        free(q->ranges);
    }
    buf_release(&m->queries);
    free(m);
}

void footprint_meter_tick(struct loop *l)
{
    struct buf queries = {0};
    struct measurement *m;
    size_t n;

    if (!l->shard || l->closing || l->ticks % SECOND_TICKS)
        return;
    footprint_queries(l->shard, &queries);
    n = queries.size / sizeof(struct footprint_query);
    if (!n)
        return;
    m = xmalloc(sizeof *m + n * sizeof(struct store *));
    *m = (struct measurement){.request.data = m, .l = l, .queries = queries,
                              .n = n};
    for (size_t i = 0; i < n; i++) {
        struct store *store = stores_find(l, query_at(m, i)->group);

        m->stores[i] = store ? store_ref(store) : NULL;
    }
    if (uv_queue_work(l->uv, &m->request, measure, on_measured))
        node_die("worker", "cannot queue");
}
