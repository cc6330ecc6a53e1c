/* history_vitals.c - see history_vitals.h. */
#include "node/core/history/history_vitals.h"

#include <inttypes.h>
#include <stdio.h>

#include "node/core/jobs/jobs.h"
#include "node/core/shard_state.h"
#include "node/core/standby/fence_keeper.h"
#include "node/core/standby/role_driver.h"
#include "proto/map/map_group.h"
#include "proto/standby/diagnosis.h"

enum { LATE_MS = 30000, LATE_INTERVALS = 2 };

static uint64_t age_ms(const struct archive_status *a, uint64_t time_ms)
{
    return a->now_ms - MIN_OF(a->now_ms, MAX_OF(time_ms, a->started_ms));
}

/* Names the first stage that has stalled: cuts, shipping, or the base. */
static void name_blocker(const struct archive_status *a, char *text,
                         size_t size)
{
    const uint64_t stalled_ms = LATE_MS / 2 + a->interval_ms;

    if (!a->agent)
        snprintf(text, size, "no agent (`coatcheck archive run`) is active");
    else if (a->blocker && age_ms(a, a->last_ms) > stalled_ms)
        archive_blocker_text(a, text, size);
    else if (age_ms(a, a->archived_ms) > stalled_ms)
        snprintf(text, size, "the agent does not keep up; see its log");
    else
        snprintf(text, size, "the agent has not finished a base backup");
}

struct archive_vitals archive_vitals_of(const struct archive_status *status)
{
    struct archive_vitals v = {
        .interval_ms = status->interval_ms,
        .lag_ms = age_ms(status, status->newest_ms),
        .oldest_ms = status->oldest_ms,
        .newest_ms = status->newest_ms,
        .valid_cuts = status->valid_cuts,
        .void_cuts = status->void_cuts,
    };

    if (v.interval_ms && v.lag_ms > LATE_MS + LATE_INTERVALS * v.interval_ms)
        name_blocker(status, v.blocker, sizeof v.blocker);
    return v;
}

struct standby_vitals standby_vitals_of(const struct standby_status *status)
{
    static const enum alarm alarms[] = {
        [STANDBY_BEHIND] = ALARM_STANDBY_BEHIND,
        [STANDBY_STOPPED] = ALARM_STANDBY_STOPPED,
        [STANDBY_NO_PRIMARY] = ALARM_NO_PRIMARY,
        [STANDBY_DEPOSED] = ALARM_DEPOSED,
    };
    const struct standby_diagnosis d = standby_diagnose(status);
    struct standby_vitals v = {.has_lag = !status->loading,
                               .time_ms = d.time_ms,
                               .lag_ms = d.lag_ms,
                               .alarm = alarms[d.condition]};

    if (d.condition == STANDBY_BEHIND && d.time_ms)
        snprintf(v.detail, sizeof v.detail,
                 "the data is %" PRIu64 " s old: %.150s", d.lag_ms / 1000,
                 d.text);
    else if (d.condition != STANDBY_HEALTHY)
        snprintf(v.detail, sizeof v.detail, "%.190s", d.text);
    return v;
}

static void add_standby(const struct shard *s, struct standby_vitals *v)
{
    struct standby_status status;

    if (role_driver_status(s, &status))
        *v = standby_vitals_of(&status);
    v->has_role = true;
    v->role = s->map->role.kind;
}

static bool has_gap(const struct shard *s, const struct replica *r)
{
    const struct map_group *g = map_group_find(s->map, r->group);
    const struct images *images = &r->machine.images;

    /* An emptied group gets no cuts, and so never learns that a gap closed. */
    return s->map->archive_interval_ms && g && !map_group_is_emptied(g) &&
           images->on && images->archived && images->trimmed > images->archived;
}

static void add_streams(const struct shard *s, const struct replica *r,
                        struct shortened_stream *worst)
{
    const uint64_t now_ms = MAX_OF(shard_clock(s), r->applied_clock_ms);

    for (unsigned i = 0; i < r->machine.events.n; i++) {
        const struct event_log *log = &r->machine.events.v[i];
        const struct map_keyspace *k = map_keyspace_find(s->map, log->keyspace);
        const uint64_t kept_ms = now_ms - MIN_OF(now_ms, log->lost_ms);

        if (!k || !log->lost_ms || kept_ms >= k->stream_ms ||
            (worst->group && kept_ms >= worst->kept_ms))
            continue;
        *worst = (struct shortened_stream){
            .group = r->group, .kept_ms = kept_ms,
            .retention_ms = k->stream_ms};
        snprintf(worst->keyspace, sizeof worst->keyspace, "%s", k->name);
    }
}

static void add_notices(const struct shard *s, struct archive_vitals *v)
{
    const struct notice_board *board = &s->jobs->agent_notices;

    v->base_ms = board->base_ms;
    for (enum agent_condition c = 0; c < AGENT_CONDITIONS; c++)
        snprintf(v->hosts[c], sizeof v->hosts[c], "%s",
                 notice_board_host(board, c, s->now));
}

void history_vitals_add(const struct shard *s, struct history_vitals *sum)
{
    struct archive_status status;

    if (s->map->archive_interval_ms && cut_driver_status(s, &status)) {
        sum->archive = archive_vitals_of(&status);
        add_notices(s, &sum->archive);
    }
    if (s->map->role.kind != CLUSTER_PRIMARY) /* no cuts are due */
        sum->archive.blocker[0] = 0;
    add_standby(s, &sum->standby);
    sum->has_fence = s->map->archive_fence_ms;
    for (unsigned i = 0; i < s->n_replicas; i++) {
        const struct replica *r = s->replicas[i];

        if (!r->raft)
            continue;
        sum->event_bytes += event_logs_usage(&r->machine).bytes;
        sum->image_bytes += footprint_image_bytes(r);
        sum->trimmed_bytes += r->jobs->footprint.trimmed_bytes;
        sum->data_replicas += fence_keeper_has_slots(r);
        sum->fenced_replicas += fence_keeper_refuses(s, r);
        if (r->role != GROUP_LEADER)
            continue;
        if (has_gap(s, r) && !sum->gaps++)
            sum->gap_group = r->group;
        if ((fence_keeper_refuses(s, r) ||
             (sum->startup_wait &&
              startup_wait_refuses(s, r->group, OP_SET, false))) &&
            !sum->fenced++)
            sum->fenced_group = r->group;
        add_streams(s, r, &sum->shortened);
    }
}

const char *history_vitals_doubt(const struct history_vitals *v)
{
    if (v->startup_wait)
        return "the agent has yet to look for a promotion in the archive";
    /* A single group may only have missed a renewal during an election. */
    if (v->has_fence && v->fenced_replicas &&
        v->fenced_replicas == v->data_replicas)
        return "the write fence has expired";
    if (!v->has_fence && v->fenced_replicas)
        return "another cluster was promoted";
    if (v->has_fence && !v->data_replicas)
        return "it holds no data, and so cannot tell whether the write fence "
               "has expired";
    return NULL;
}
