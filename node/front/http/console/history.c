/* history.c - see history.h. */
#include "node/front/http/console/history.h"

#include <math.h>

static unsigned index_of(const struct history *h, unsigned i)
{
    return (h->first + i) % HISTORY_POINTS;
}

void history_add(struct history *h, const struct history_point *p)
{
    while (h->count &&
           h->points[index_of(h, h->count - 1)].time_ms >= p->time_ms)
        h->count--;
    while (h->count &&
           (h->count == HISTORY_POINTS ||
            h->points[h->first].time_ms + HISTORY_MS < p->time_ms)) {
        h->first = index_of(h, 1);
        h->count--;
    }
    h->points[index_of(h, h->count++)] = *p;
}

static json_t *latency(double us)
{
    return us > 0 ? json_integer(llround(us)) : json_null();
}

static json_t *point_json(const struct history_point *p)
{
    const struct cluster_load *l = &p->load;

    return json_pack("{sI si sf sf sf sf so so so so so so}",
                     "time_ms", (json_int_t)p->time_ms,
                     "nodes_up", (int)l->nodes,
                     "requests", l->requests, "reads", l->reads,
                     "writes", l->writes, "errors", l->errors,
                     "read_p50_us", latency(l->read.p50_us),
                     "read_p99_us", latency(l->read.p99_us),
                     "write_p50_us", latency(l->write.p50_us),
                     "write_p99_us", latency(l->write.p99_us),
                     "sync_p50_us", latency(l->sync.p50_us),
                     "sync_p99_us", latency(l->sync.p99_us));
}

json_t *history_json(const struct history *h, uint64_t after_ms)
{
    json_t *points = json_array();

    for (unsigned i = 0; i < h->count; i++) {
        const struct history_point *p = &h->points[index_of(h, i)];
        if (p->time_ms > after_ms)
            json_array_append_new(points, point_json(p));
    }
    return json_pack("{so}", "points", points);
}
