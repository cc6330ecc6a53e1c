/* history.c - see history.h. */
#include "node/front/http/console/history.h"

#include <math.h>

static unsigned index_of(const struct history_ring *h, unsigned i)
{
    return (h->first + i) % HISTORY_POINTS;
}

static void drop_oldest(struct history_ring *h)
{
    h->first = index_of(h, 1);
    h->count--;
}

static void trim(struct history_ring *h, uint64_t now_ms, uint64_t keep_ms)
{
    while (h->count && h->points[index_of(h, h->count - 1)].time_ms >= now_ms)
        h->count--;
    while (h->count && h->points[h->first].time_ms + keep_ms < now_ms)
        drop_oldest(h);
}

static void append(struct history_ring *h, const struct history_point *p)
{
    if (h->count == HISTORY_POINTS)
        drop_oldest(h);
    h->points[index_of(h, h->count++)] = *p;
}

static struct percentiles highest(struct percentiles a, struct percentiles b)
{
    return (struct percentiles){fmax(a.p50_us, b.p50_us),
                                fmax(a.p99_us, b.p99_us)};
}

/* Merges `l` into `to`. `share` is the weight of `l` in the means, from 0 to
 * 1. */
static void merge(struct cluster_load *to, const struct cluster_load *l,
                  double share)
{
    to->nodes = MIN_OF(to->nodes, l->nodes);
    to->requests += (l->requests - to->requests) * share;
    to->reads += (l->reads - to->reads) * share;
    to->writes += (l->writes - to->writes) * share;
    to->errors += (l->errors - to->errors) * share;
    to->read = highest(to->read, l->read);
    to->write = highest(to->write, l->write);
    to->sync = highest(to->sync, l->sync);
}

void history_add(struct history *h, const struct history_point *p,
                 uint64_t span_ms)
{
    uint64_t end_ms = (p->time_ms + HISTORY_MINUTE_MS - 1) /
                      HISTORY_MINUTE_MS * HISTORY_MINUTE_MS;

    trim(&h->samples, p->time_ms, HISTORY_MS);
    append(&h->samples, p);
    if (h->measured_ms && h->minute.time_ms == end_ms) {
        h->measured_ms += span_ms;
        merge(&h->minute.load, &p->load,
              (double)span_ms / (double)h->measured_ms);
        return;
    }
    if (h->measured_ms && h->minute.time_ms < end_ms)
        append(&h->minutes, &h->minute);
    trim(&h->minutes, p->time_ms, HISTORY_DAY_MS);
    h->minute = (struct history_point){end_ms, p->load};
    h->measured_ms = span_ms;
}

static json_t *latency(double us)
{
    return us > 0 ? json_integer(llround(us)) : json_null();
}

/* A node that has not answered is not known to be idle. */
static json_t *rate(const struct cluster_load *l, double per_second)
{
    return l->nodes || l->requests > 0 ? json_real(per_second) : json_null();
}

static json_t *point_json(const struct history_point *p)
{
    const struct cluster_load *l = &p->load;

    return json_pack("{sI si so so so so so so so so so so}",
                     "time_ms", (json_int_t)p->time_ms,
                     "nodes_up", (int)l->nodes,
                     "requests", rate(l, l->requests),
                     "reads", rate(l, l->reads),
                     "writes", rate(l, l->writes),
                     "errors", rate(l, l->errors),
                     "read_p50_us", latency(l->read.p50_us),
                     "read_p99_us", latency(l->read.p99_us),
                     "write_p50_us", latency(l->write.p50_us),
                     "write_p99_us", latency(l->write.p99_us),
                     "sync_p50_us", latency(l->sync.p50_us),
                     "sync_p99_us", latency(l->sync.p99_us));
}

json_t *history_json(const struct history_ring *h, uint64_t after_ms)
{
    json_t *points = json_array();

    for (unsigned i = 0; i < h->count; i++) {
        const struct history_point *p = &h->points[index_of(h, i)];
        if (p->time_ms > after_ms)
            json_array_append_new(points, point_json(p));
    }
    return json_pack("{so}", "points", points);
}
