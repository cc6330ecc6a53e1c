/* activity.c - see activity.h. */
#include "node/shell/resources/activity.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "node/core/vitals.h"
#include "node/shell/loop_tour.h"
#include "node/shell/node.h"
#include "node/shell/security/certificates.h"
#include "proto/codec/top.h"
#include "rpc/tls/secret.h"

uint64_t activity_resident_bytes(void)
{
    unsigned long total, resident = 0;
    FILE *f = fopen("/proc/self/statm", "re");

    if (!f)
        return 0;
    if (fscanf(f, "%lu %lu", &total, &resident) != 2)
        resident = 0;
    fclose(f);
    return resident * (uint64_t)sysconf(_SC_PAGESIZE);
}

void activity_note_slow(struct loop *l, unsigned frontend,
                        struct slow_request *r)
{
    l->meter.frontends[frontend].slow++;
    r->protocol = slice_str(l->node->o.doors[frontend]->name);
    r->ended_ms = node_wall_ms();
    slow_log_add(&l->node->slow_log, r, node_now());
}

/* ---- on each loop ---- */

struct gathering {
    struct loop_tour tour;
    struct origin to;
    activity_done *done;
    struct activity_request request;
    uint64_t disk_free, certificate_expires_ms;
    struct meter meter;
    struct shard_vitals shards;
    struct buf keyspaces; /* struct keyspace_meter_row, from all loops */
    struct buf top;       /* their encoded TopReports */
};

static void add_node(struct loop *main, struct loop_tour *t)
{
    struct gathering *g = CONTAINER_OF(t, struct gathering, tour);
    const struct node *n = main->node;
    struct certificates_state s;
    int64_t first;

    certificates_state(n, &s);
    first = MIN_OF(s.expiry.own, s.expiry.authority);
    if (s.http_expiry)
        first = MIN_OF(first, s.http_expiry);
    g->certificate_expires_ms = (uint64_t)first * 1000;
    g->disk_free = n->disk_free;
    if (n->main_index) /* it has the log's syncs */
        meter_merge(&g->meter, &main->meter);
}

static void visit(struct loop *l, struct loop_tour *t)
{
    struct gathering *g = CONTAINER_OF(t, struct gathering, tour);

    meter_merge(&g->meter, &l->meter);
    if (l->shard)
        vitals_add(l->shard, &g->shards);
    if (l->shard && g->request.top)
        top_meter_report(&l->top, shard_map(l->shard), node_now(), &g->top);
    for (unsigned i = 0; i < KEYSPACE_METER_ROWS; i++)
        if (l->keyspace_meter.rows[i].requests)
            buf_append(&g->keyspaces, &l->keyspace_meter.rows[i],
                       sizeof l->keyspace_meter.rows[i]);
}

/* ---- the result ---- */

/* Adds the requests to `a`, as their clients experienced them. */
static void add_meter(const struct meter *m, struct activity *a)
{
    for (const struct meter_frontend *d = m->frontends;
         d < m->frontends + FRONTENDS_MAX; d++) {
        for (unsigned kind = 0; kind <= METER_OTHER; kind++) {
            const uint64_t *n = d->outcomes[kind];
            a->requests += n[METER_OK] + n[METER_REJECTED] + n[METER_FAILED];
            a->errors += n[METER_REJECTED] + n[METER_FAILED];
        }
        a->connections += d->traffic.opened - d->traffic.closed;
        a->slow_requests += d->slow;
    }
    for (unsigned i = 0; i < METER_KINDS; i++)
        latency_buckets_merge(&a->durations, &m->clients[i]);
    a->reads = m->clients[METER_READ];
    a->writes = m->clients[METER_WRITE];
    a->syncs = m->sync;
}

static struct activity_queue queue_of(struct queue_waits w)
{
    return (struct activity_queue){w.waiting, w.longest_ms};
}

static void add_keyspaces(const struct cluster_map *map,
                          const struct gathering *g, struct activity *a)
{
    const struct keyspace_meter_row *rows = (const void *)g->keyspaces.data;
    uint64_t *sums = xcalloc(map->n_keyspaces + 1, sizeof *sums);

    for (size_t i = 0; i < g->keyspaces.size / sizeof *rows; i++) {
        const struct map_keyspace *k = map_keyspace_find(map, rows[i].id);
        if (k && k->state == KEYSPACE_ACTIVE)
            sums[k - map->keyspaces] += rows[i].requests;
    }
    for (unsigned i = 0; i < map->n_keyspaces; i++)
        if (sums[i])
            activity_add_keyspace(
                a, (struct keyspace_requests){slice_str(map->keyspaces[i].name),
                                              sums[i]});
    free(sums);
}

static void add_top(struct gathering *g, struct activity *a)
{
    struct top_report t = {0};
    struct buf merged = {0};

    a->has_top = top_decode(buf_slice(&g->top), &t) == STATUS_OK;
    top_merge(&t);
    top_trim(&t);
    top_encode(&t, &merged);
    top_release(&t);
    buf_release(&g->top);
    g->top = merged;
    a->top = buf_slice(&merged);
}

static uint64_t cpu_us(void)
{
    struct rusage u = {0};

    getrusage(RUSAGE_SELF, &u);
    return (uint64_t)(u.ru_utime.tv_sec + u.ru_stime.tv_sec) * 1000000 +
           (uint64_t)(u.ru_utime.tv_usec + u.ru_stime.tv_usec);
}

/* Names the settings in effect that waive safety, for `coatcheck doctor`. The
 * reply and the alarms already show those of TLS. A setting that names a file
 * with a secret is listed if every user can read that. */
static struct slice list_waivers(const struct node_options *o, char *to,
                                 size_t size)
{
    const bool unordered = o->redis_listen.host[0] && !o->redis_ordered;

    snprintf(to, size, "%s%s%s%s%s%s%s%s%s%s%s%s%s%s",
             secret_file_is_public(o->secret_config) ? ",config" : "",
             secret_file_is_public(o->requirepass_file)
                 ? ",requirepass-file" : "",
             secret_file_is_public(o->initial_admin_password_file)
                 ? ",initial-admin-password-file" : "",
             secret_file_is_public(o->security.key) ? ",tls-key" : "",
             secret_file_is_public(o->security.http_key) ? ",http-key" : "",
             o->unsafe_disk ? ",unsafe-disk" : "",
             o->refused_data != REFUSED_DATA_STAYS ? ",refused-data" : "",
             o->skipped[0].index ? ",skip-entry" : "",
             o->disk_reserve_bytes >> 20 < DISK_RESERVE_MIB_DEFAULT
                 ? ",disk-reserve-mib" : "",
             o->auto_replace ? ",auto-replace" : "",
             unordered ? ",redis-ordered" : "",
             o->redis_sentinel_open ? ",redis-sentinel-open" : "",
             o->metrics_open ? ",metrics-open" : "",
             o->slow_keys ? ",slow-keys" : "");
    return slice_str(to[0] ? to + 1 : to);
}

static void finish(struct loop *l, struct loop_tour *t)
{
    struct gathering *g = CONTAINER_OF(t, struct gathering, tour);
    char waivers[256];
    struct activity a = {
        .uptime_us = node_now_us().us - l->node->started_ms * 1000,
        .cpu_us = cpu_us(),
        .resident_bytes = activity_resident_bytes(),
        .disk_free_bytes = g->disk_free,
        .certificate_expires_ms = g->certificate_expires_ms,
        .wall_ms = node_wall_ms(),
        .transactions = g->shards.counts.transactions,
        .accepts_plain = l->node->o.security.plain_too,
        .waivers = list_waivers(&l->node->o, waivers, sizeof waivers),
        .unsafe_filesystem = slice_str(l->node->dir.unsafe_filesystem ?: ""),
        .leaders = g->shards.roles[VITAL_LEADER]};
    struct buf slow = {0};
    unsigned n = slow_log_read(&l->node->slow_log, g->request.slow_max, &slow);

    for (struct reader r = reader_of(buf_slice(&slow)); n; n--)
        activity_add_slow(&a, reader_bytes(&r, reader_u32(&r)));
    add_meter(&g->meter, &a);
    a.read_queue = queue_of(g->shards.waits[WAIT_FOR_TURN]);
    a.write_queue = queue_of(g->shards.waits[WAIT_FOR_LOG]);
    a.script_queue = queue_of(g->shards.waits[WAIT_FOR_SCRIPTS]);
    if (l->shard) {
        a.node = l->node->id;
        a.map_epoch = shard_map(l->shard)->epoch;
        add_keyspaces(shard_map(l->shard), g, &a);
    }
    if (g->request.top)
        add_top(g, &a);
    g->done(l, g->to, &a);
    activity_release(&a);
    buf_release(&slow);
    buf_release(&g->keyspaces);
    buf_release(&g->top);
    free(g);
}

void activity_gather(struct loop *l, struct activity_request q,
                     struct origin to, activity_done *done)
{
    struct gathering *g = xmalloc(sizeof *g);

    *g = (struct gathering){
        .tour = {.post.bytes = sizeof *g, .visit_main = add_node,
                 .visit = visit, .done = finish},
        .to = to, .done = done, .request = q};
    loop_tour_start(l, &g->tour);
}
