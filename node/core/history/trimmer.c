/* trimmer.c - see trimmer.h. */
#include "node/core/history/trimmer.h"

#include <inttypes.h>
#include <stdlib.h>

#include "node/core/jobs/jobs.h"
#include "node/core/jobs/recover.h"
#include "node/core/request/propose.h"
#include "node/core/shard_state.h"
#include "node/machine/history/trim.h"
#include "proto/base/log.h"
#include "proto/base/planted.h"

enum {
    CHECK_MS = 1000,
    /* Of the space that would be spare without it, history leaves this much
     * free, but may always take AVAILABLE_SHARE. */
    HEADROOM_GIB = 4,
    AVAILABLE_SHARE = 8,
    FLOOR_SHARE = 8,    /* of `history-mib` */
    FLOOR_BYTES_MAX = 64 << 20,
    /* A file also needs its size in reserve, for compactions. */
    BACKLOG_WEIGHT = 2,
    PRESSURE_LEAST = 100,
    PRESSURE_MOST = 900,
    /* The first cut can overtake the map that turns the archive on. */
    OFF_CHECKS = 3,
};

/* ---- the shard's limit ---- */

static int by_size(const void *a, const void *b)
{
    const uint64_t *x = a, *y = b;

    return (*x > *y) - (*x < *y);
}

uint64_t trimmer_limit(uint64_t *parts, size_t n, uint64_t budget)
{
    qsort(parts, n, sizeof *parts, by_size);
    for (size_t i = 0; i < n; i++) {
        const uint64_t share = budget / (n - i);

        if (parts[i] > share)
            return MAX_OF(share, UINT64_C(1));
        budget -= parts[i];
    }
    return 0;
}

/* Divides a node's `bytes` among its shards by their data replicas. */
static uint64_t shard_share(const struct shard *s, uint64_t bytes)
{
    unsigned all = 0, own = 0;

    for (unsigned i = 1; i < s->map->n_groups; i++) {
        const struct map_group *g = &s->map->groups[i];

        if (!map_replica_on(g, s->o.node))
            continue;
        all++;
        own += g->id % s->o.shards == s->o.shard;
    }
    return own ? bytes / all * own : bytes;
}

/* Returns what the disk allows, if history now takes `stored` bytes. */
static uint64_t disk_budget(const struct shard *s, const struct event *e,
                            uint64_t stored)
{
    const uint64_t available = shard_share(s, e->disk.spare_bytes) + stored;
    const uint64_t headroom = shard_share(s, (uint64_t)HEADROOM_GIB << 30);
    const uint64_t floor = MIN_OF(e->disk.history_bytes / FLOOR_SHARE,
                                  (uint64_t)FLOOR_BYTES_MAX);
    const uint64_t least =
        MAX_OF(available / AVAILABLE_SHARE, shard_share(s, floor));

    return available > headroom + least ? available - headroom : least;
}

static void set_limit(struct shard *s, const struct event *e)
{
    struct trimmer *t = &s->jobs->trimmer;
    uint64_t *parts = xcalloc(2 * (size_t)s->n_replicas + 1, sizeof *parts);
    uint64_t used = 0, trimmed = 0, due = 0;
    size_t n = 0;

    for (unsigned i = 0; i < s->n_replicas; i++) {
        const struct replica *r = s->replicas[i];

        if (!r->raft) /* no TRIM would reach it */
            continue;
        used += parts[n++] = event_logs_usage(&r->machine).bytes;
        used += parts[n++] = footprint_image_bytes(r);
        trimmed += r->jobs->footprint.trimmed_bytes;
        due += r->jobs->footprint.due ? r->jobs->footprint.trimmed_bytes : 0;
    }
    s->history_limit = 0;
    /* Fall gradually, or a burst of writes would follow each compaction. */
    t->backlog = t->backlog / 4 * 3;
    t->tight = s->short_of_space;
    if (used + trimmed && e->disk.history_bytes) {
        const uint64_t setting = shard_share(s, e->disk.history_bytes);
        const uint64_t disk = disk_budget(s, e, used + trimmed);

        s->history_limit = trimmer_limit(parts, n, MIN_OF(setting, disk));
        t->tight |= used + trimmed > disk || trimmed > setting;
        if (t->tight)
            t->backlog = MAX_OF(t->backlog, due + used - MIN_OF(used, disk));
    }
    free(parts);
}

unsigned trimmer_pressure(const struct shard *s, uint64_t spare_bytes)
{
    const uint64_t gain = BACKLOG_WEIGHT * s->jobs->trimmer.backlog;
    uint64_t pressure;

    if (!gain || !spare_bytes) /* on a full disk, it would only slow deletes */
        return 0;
    pressure = PRESSURE_MOST * gain / (gain + shard_share(s, spare_bytes));
    return pressure < PRESSURE_LEAST ? 0 : (unsigned)pressure;
}

/* ---- leaders ---- */

struct group_limit {
    uint64_t bytes;
    uint32_t node; /* whose limit it is */
};

static struct group_limit lowest_limit(const struct shard *s, uint32_t group)
{
    const struct map_group *g = map_group_find(s->map, group);
    const uint64_t own = s->history_limit;
    struct group_limit limit = {own ? own : UINT64_MAX, s->o.node};

    for (unsigned i = 0; g && i < g->n_replicas; i++) {
        const struct peer *p = peers_with(s, g->replicas[i].node, group);

        if (p && p->up[CHANNEL_CONTROL] && p->history_limit &&
            p->history_limit < limit.bytes)
            limit = (struct group_limit){p->history_limit, p->node};
    }
    return limit;
}

/* Counts this check. Returns true if the group records for no archive. A
 * standby's groups record nothing, so its map would be older than this log. */
static bool records_in_vain(const struct shard *s, struct replica *r)
{
    const struct images *images = &r->machine.images;
    struct group_trimmer *g = &r->jobs->trimmer;

    if (!images->on || s->map->archive_interval_ms || g->cut != images->cut ||
        s->map->role.kind == CLUSTER_STANDBY)
        *g = (struct group_trimmer){.cut = images->cut};
    return ++g->off_checks >= OFF_CHECKS;
}

static void check_group(struct shard *s, struct replica *r, struct effects *fx)
{
    const struct group_limit limit = lowest_limit(s, r->group);
    const struct event_usage events = event_logs_usage(&r->machine);
    const uint64_t image_bytes = footprint_image_bytes(r);
    struct trim trim = {.event_bytes_max = limit.bytes,
                        .stop = records_in_vain(s, r)};
    uint8_t value[TRIM_BYTES];
    struct operation o;
    uint64_t clock_ms;

    if (PLANTED(TRIM_LOCALLY)) {
        struct write_set unused = {0};
        event_logs_trim(&r->machine, &unused, 0, limit.bytes);
        write_set_release(&unused);
    }
    if (recover_waits(s, r) || !timekeeper_stamp(s, r, &clock_ms))
        return;
    if (trim.stop || image_bytes > limit.bytes)
        trim.images_below = r->machine.images.cut + 1;
    else if (events.bytes <= limit.bytes && clock_ms < events.due_ms)
        return;
    /* A TRIM is idempotent, so the next check is its retry. An entry of its
     * own does not disturb scripts, but a busy log may lack room for one. */
    o = trim_operation(value, trim);
    if (!propose_own_now(s, r, &o, RECEIVER_NONE, 0, fx) &&
        !propose_own(s, r, &o, RECEIVER_NONE, fx))
        return;
    if (image_bytes > limit.bytes)
        log_warn("archive_gap",
                 "group=%u bytes=%" PRIu64 " limit=%" PRIu64 " of_node=%u",
                 r->group, image_bytes, limit.bytes, limit.node);
}

void trimmer_on_disk(struct shard *s, const struct event *e,
                     struct effects *fx)
{
    struct trimmer *t = &s->jobs->trimmer;

    if (!instant_reached(s->now, t->next))
        return;
    t->next = instant_add(s->now, MS(CHECK_MS));
    set_limit(s, e);
    for (unsigned i = 0; i < s->n_replicas; i++) {
        struct replica *r = s->replicas[i];

        if (r->raft && (r->machine.events.n || r->machine.images.on))
            check_group(s, r, fx);
    }
}
