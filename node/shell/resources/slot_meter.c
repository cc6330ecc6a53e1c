/* slot_meter.c - see slot_meter.h. */
#include "node/shell/resources/slot_meter.h"

#include "node/core/control/reports.h"
#include "node/shell/loop.h"
#include "node/shell/store/stores.h"
#include "node/shell/store/view_job.h"
#include "node/store/slot_sizes.h"

/* The meter rests this many times the CPU time of a measurement, which seeks
 * among tombstones can make long. */
enum { REST_FACTOR = 200, REST_MS_MAX = 60000 };

struct measurement {
    struct view_job job;
    struct slot_meter *meter;
    uint32_t group;
    uint64_t file_bytes;
    duration cpu;
    struct large_slots large;
};

static enum status measure(void *job)
{
    struct measurement *m = job;
    enum status st;

    (void)node_cpu_since_last();
    st = slot_sizes_measure(m->job.view, m->file_bytes, &m->large);
    m->cpu = node_cpu_since_last();
    return st;
}

/* A damaged store keeps its partial result, or it would be read in a loop. */
static void on_measured(void *job)
{
    struct measurement *m = job;

    m->meter->busy = false;
    m->meter->rests_until_ms =
        node_now().ms + MIN_OF(m->cpu.ms * REST_FACTOR, (uint64_t)REST_MS_MAX);
    if (m->job.l->shard && m->job.status != STATUS_STALLED)
        node_report_set_sizes(m->job.l->shard, m->group, m->file_bytes,
                              &m->large);
}

void slot_meter_visit(struct slot_meter *m, struct loop *l, uint32_t group)
{
    struct store *store = stores_find(l, group);
    struct store_stats stats;
    struct measurement *x;

    if (m->busy || !store || !l->shard || l->closing ||
        node_now().ms < m->rests_until_ms)
        return;
    store_stats(store, &stats);
    if (!node_report_wants_sizes(l->shard, group, stats.table_bytes))
        return;
    m->busy = true;
    x = xmalloc(sizeof *x);
    *x = (struct measurement){
        .job = {.l = l, .view = store_view_take(store), .background = true,
                .work = measure, .done = on_measured},
        .meter = m, .group = group, .file_bytes = stats.table_bytes};
    view_job_start(&x->job);
}
