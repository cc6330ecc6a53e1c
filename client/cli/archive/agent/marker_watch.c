/* marker_watch.c - see marker_watch.h. */
#include "client/cli/archive/agent/marker_watch.h"

#include <stdlib.h>

#include "client/cli/archive/agent/calls.h"
#include "client/cli/archive/agent/location.h"
#include "client/cli/archive/agent/presence.h"
#include "client/cli/archive/agent/successor.h"
#include "client/cli/archive/agent/trouble.h"
#include "client/session.h"
#include "client/stream/flow.h"
#include "proto/base/log.h"

enum {
    CALL_MS = 4000,
    STATUS_MS = 400,
    POLL_MS = 1000,
    URGENT_POLL_MS = 200,
    DEPOSED_REMOTE_MS = 5000, /* each poll makes a dozen requests */
    LATE_MS = 1000,     /* for a status, or for archiving a cut */
    STALLED_MS = 10000, /* for archiving the final cut */
    DELETE_MS = 3600000,
    TICK_MS = 25,
    RENEWALS_PER_FENCE = 10,
};

struct renewal {
    struct renewal *next;
    uint32_t group;
    uint64_t id;       /* of the request in flight, or 0 */
    uint64_t clock_ms; /* the group's, in its last reply */
    bool answered;     /* since the last listing */
    instant due;
};

struct marker_watch {
    const char *path;
    pthread_t thread;
    _Atomic bool running, may_renew, muted;

    /* The thread's. */
    struct agent_calls calls;
    struct location location;
    struct trouble trouble;
    instant now, polled_at, delete_at;
    struct archive_marker own;
    struct renewal *renewals;
    bool superseded; /* by the last listing */

    struct standby_status status; /* the latest, or zeroed */
    uint64_t status_id;           /* of the request in flight, or 0 */
    instant asked_at, answered_at;
    instant progress_at; /* when the archive last kept up */

    bool wants_heartbeat;
    struct storage_transfer heartbeat;
    struct successor_watch successor;
};

/* ---- the cluster's status ---- */

static void on_status(const struct coat_reply *reply, void *user)
{
    struct marker_watch *w = user;
    struct standby_status s;

    w->status_id = 0;
    if (reply->status ||
        standby_status_decode(slice_of(reply->value.data, reply->value.size),
                              &s) != STATUS_OK)
        return;
    w->answered_at = agent_now();
    if (s.archive.archived != w->status.archive.archived ||
        (s.idle && s.archive.archived == s.archive.last))
        w->progress_at = w->answered_at;
    if (s.role.kind == CLUSTER_DEPOSED && s.role.epoch != w->status.role.epoch)
        log_warn("deposed", "marker=%s note=\"another cluster was promoted, so "
                 "this one accepts no more writes\"",
                 archive_marker_name(&s.state.successor).text);
    w->status = s;
}

/* Does not block, because the meta group may have no leader. */
static void ask_status(struct marker_watch *w)
{
    struct archive_request request;
    struct buf value = {0};

    if (w->status_id || instant_since(agent_now(), w->asked_at).ms < STATUS_MS)
        return;
    w->asked_at = agent_now();
    standby_request_encode(&(struct standby_request){.kind = STANDBY_STATUS},
                           &value);
    if (archive_request_decode(buf_slice(&value), &request) ||
        agent_submit(&w->calls, &request, CALL_MS, on_status, w, &w->status_id))
        w->status_id = 0;
    buf_release(&value);
}

/* Both as of the last tick, because no reply arrives during a listing. */
static bool has_status(const struct marker_watch *w)
{
    return instant_since(w->now, w->answered_at).ms < STATUS_MS + LATE_MS;
}

static bool is_stalled(const struct marker_watch *w, uint64_t ms)
{
    return instant_since(w->now, w->progress_at).ms > ms;
}

/* ---- the fence ---- */

static void on_renewed(const struct coat_reply *reply, void *user)
{
    struct renewal *r = user;

    r->id = 0;
    r->answered = !reply->status;
    if (reply->status)
        r->due = agent_now();
    else
        r->clock_ms = (uint64_t)reply->number;
}

/* Forgets the groups that are not in `map`, or all if it is NULL. */
static void drop_renewals(struct marker_watch *w, const struct cluster_map *map)
{
    for (struct renewal **link = &w->renewals, *r; (r = *link);) {
        if (map && map_group_find(map, r->group)) {
            link = &r->next;
            continue;
        }
        flow_forget(session_client(w->calls.session), r->id);
        *link = r->next;
        free(r);
    }
}

static struct renewal *renewal_of(struct marker_watch *w, uint32_t group)
{
    struct renewal *r = w->renewals;

    while (r && r->group != group)
        r = r->next;
    if (!r) {
        r = xmalloc(sizeof *r);
        *r = (struct renewal){.next = w->renewals, .group = group};
        w->renewals = r;
    }
    return r;
}

/* The session has not run since before the listing, so every clock reading
 * precedes it. Closes the groups instead if the cluster is superseded. */
static void renew(struct marker_watch *w, const struct cluster_map *map,
                  bool urgent)
{
    /* Without the meta group there is no lease. A fence still needs one. */
    const bool extends =
        !w->superseded &&
        (w->may_renew || (!map->archive_fence_ms && !has_status(w)));
    const duration period = MS(map->archive_fence_ms / RENEWALS_PER_FENCE);
    const instant now = agent_now();

    drop_renewals(w, map);
    for (unsigned i = 1; i < map->n_groups; i++) {
        struct renewal *r = renewal_of(w, map->groups[i].id);
        const struct archive_request request = {
            .kind = ARCHIVE_RENEW, .group = r->group,
            .from = extends ? r->clock_ms : 0,
            .to = w->superseded ? map->role.epoch + 1 : 0};

        r->answered = false;
        if (r->id || !(urgent || instant_reached(now, r->due)))
            continue;
        /* An old reading extends little, so follow up with the fresh one. */
        r->due = r->clock_ms && instant_since(now, r->due).ms < period.ms
                     ? instant_add(now, period)
                     : now;
        if (agent_submit(&w->calls, &request, CALL_MS, on_renewed, r, &r->id))
            r->id = 0;
    }
}

/* ---- standbys ---- */

/* A spare leaves it to the holder of the lease, and renews no fence. */
static bool may_beat(const struct marker_watch *w,
                     const struct cluster_map *map)
{
    if (w->muted || w->may_renew)
        return !w->muted;
    return !(has_status(w) && w->status.archive.agent) &&
           !(map->archive_fence_ms && is_stalled(w, map->archive_fence_ms));
}

/* A group that has logged a renewal also takes writes. */
static void write_heartbeat(struct marker_watch *w)
{
    const struct renewal *r = w->renewals;

    if (w->heartbeat.active && storage_is_done(&w->heartbeat))
        storage_wait(&w->heartbeat); /* shipping reports a failing storage */
    while (r && !r->answered)
        r = r->next;
    if (!r || !w->wants_heartbeat || w->heartbeat.active ||
        w->status.state.final_cut.id)
        return;
    w->wants_heartbeat = false;
    presence_start_heartbeat(&w->heartbeat, w->location.storage,
                             w->own.generation, r->clock_ms);
}

/* Returns an error message or NULL. */
static const char *note_standbys(struct marker_watch *w,
                                 const struct cluster_map *map,
                                 const struct announcements *found)
{
    const struct standby_request request = {.kind = STANDBY_SET_PRESENCE,
                                            .epoch = map->role.epoch,
                                            .has_standby = found->has_standby};
    const bool news = found->has_standby != w->status.has_standby &&
                      !standby_refusal(&w->status, &request);
    const bool deletes =
        found->expired.text[0] && instant_reached(agent_now(), w->delete_at);
    struct location *l = &w->location;

    if (!w->may_renew || !has_status(w) || !(news || deletes))
        return NULL;
    if (!location_has_label(l, map_lineage(map)))
        return l->error.text;
    if (deletes) {
        w->delete_at = instant_add(agent_now(), MS(DELETE_MS));
        if (storage_delete(l->storage, found->expired.text, &l->error))
            return l->error.text;
    }
    if (news && agent_call_standby(&w->calls, &request) == STATUS_OK) {
        w->status.has_standby = found->has_standby;
        log_info(found->has_standby ? "standby_announced" : "standby_forgotten",
                 "note=\"see `archive start --startup-wait`\"");
    }
    return NULL;
}

/* ---- markers ---- */

/* Returns an error message or NULL. */
static const char *depose(struct marker_watch *w, const struct cluster_map *map,
                          const struct archive_marker *successor)
{
    struct standby_request request = {.kind = STANDBY_DEPOSE,
                                      .epoch = map->role.epoch,
                                      .generation = successor->generation};
    enum status rv;

    /* The meta group may have no leader, while data groups take writes. */
    renew(w, map, true);
    memcpy(request.cluster, successor->cluster, ID_BYTES);
    rv = agent_call_standby(&w->calls, &request);
    /* NOT_MET: the role has changed since this map. */
    return rv == STATUS_OK || rv == STATUS_NOT_MET ? NULL : w->calls.why;
}

/* Returns an error message or NULL. */
static const char *poll_markers(struct marker_watch *w,
                                const struct cluster_map *map)
{
    const bool stalled = map->archive_interval_ms &&
                         is_stalled(w, map->archive_interval_ms + LATE_MS);
    const bool urgent =
        stalled || (has_status(w) ? w->status.unchecked
                                  : map_startup_wait(map) != 0);
    struct archive_lineage markers = {0};
    struct location *l = &w->location;
    struct announcements found;
    struct storage_list list;

    if (!l->storage ||
        storage_list(l->storage, ARCHIVE_MARKER_FOLDER, &list, &l->error))
        return l->error.text;
    for (size_t i = 0; i < list.count; i++)
        lineage_add_marker(&markers, list.entries[i].name);
    found = presence_find(&list, map->cluster, w->status.archive.now_ms);
    storage_list_release(&list);
    w->superseded = lineage_deposes(&markers, &w->own);
    if (w->superseded || urgent || (map->archive_fence_ms && w->may_renew)) {
        /* An unmounted directory has no markers, and a foreign one others. */
        if (!location_has_label(l, map_lineage(map)))
            return l->error.text;
        if (w->superseded)
            return depose(w, map, &markers.last);
        renew(w, map, urgent);
        w->wants_heartbeat = stalled && may_beat(w, map);
    }
    return note_standbys(w, map, &found);
}

/* Returns an error message or NULL. */
static const char *poll_archive(struct marker_watch *w,
                                const struct cluster_map *map)
{
    const struct standby_status status = w->status; /* calls update it */
    struct location *l = &w->location;

    if (memcmp(map->cluster, w->own.cluster, ID_BYTES) != 0)
        drop_renewals(w, NULL);
    w->own = archive_marker_of(map);
    w->wants_heartbeat = false;
    if (map->role.kind == CLUSTER_STANDBY)
        return NULL;
    if (!l->storage ||
        (!storage_is_remote(l->storage) && !w->heartbeat.active)) {
        storage_close(l->storage); /* the directory may have been replaced */
        l->storage = storage_open(w->path, STORAGE_NO_RETRIES, &l->error);
    }
    if (status.role.kind != CLUSTER_DEPOSED ||
        status.role.epoch < map->role.epoch)
        return map->role.kind == CLUSTER_DEPOSED ? NULL : poll_markers(w, map);
    if (!w->may_renew && status.archive.interval_ms)
        return NULL; /* a spare */
    return successor_watch_poll(&w->successor, l, &w->calls, &status,
                                is_stalled(w, STALLED_MS));
}

/* An idle cluster acknowledges no writes that a later look would prevent. */
static uint64_t poll_period(const struct marker_watch *w)
{
    const struct standby_status *s = &w->status;
    uint64_t ms = archive_idle_interval(s->archive.interval_ms);

    if (!has_status(w) || w->trouble.event)
        return POLL_MS;
    if (w->may_renew &&
        (s->unchecked || s->state.draining || standby_is_prepared(s)))
        return URGENT_POLL_MS;
    if (s->role.kind == CLUSTER_DEPOSED && w->successor.lineage.count &&
        w->location.storage && storage_is_remote(w->location.storage))
        return DEPOSED_REMOTE_MS;
    if (!s->idle || is_stalled(w, s->archive.interval_ms + LATE_MS))
        return POLL_MS;
    if (s->archive.fence_ms)
        ms = MIN_OF(ms, s->archive.fence_ms / RENEWALS_PER_FENCE);
    return MAX_OF(ms, (uint64_t)POLL_MS);
}

static void *run(void *watch)
{
    struct marker_watch *w = watch;

    for (; w->running; session_sleep(w->calls.session, TICK_MS)) {
        const struct cluster_map *map;
        const char *error;

        w->now = agent_now();
        ask_status(w);
        write_heartbeat(w);
        if (instant_since(w->now, w->polled_at).ms < poll_period(w))
            continue;
        map_fetch_want(session_client(w->calls.session));
        map = agent_calls_map(&w->calls);
        if (!map)
            continue;
        error = poll_archive(w, map);
        if (error)
            trouble_report(&w->trouble, "markers_unchecked", error);
        else
            trouble_clear(&w->trouble);
        w->polled_at = agent_now();
    }
    storage_wait(&w->heartbeat);
    return NULL;
}

/* ---- the agent's thread ---- */

struct marker_watch *marker_watch_new(struct cli *cli, const char *location)
{
    struct marker_watch *w = xcalloc(1, sizeof *w);

    w->path = location;
    w->progress_at = w->answered_at = agent_now();
    if (agent_calls_open(&w->calls, cli, CALL_MS)) {
        free(w);
        return NULL;
    }
    marker_watch_resume(w);
    return w;
}

void marker_watch_free(struct marker_watch *w)
{
    if (!w)
        return;
    marker_watch_pause(w);
    drop_renewals(w, NULL);
    flow_forget(session_client(w->calls.session), w->status_id);
    successor_watch_release(&w->successor);
    agent_calls_close(&w->calls);
    storage_close(w->location.storage);
    free(w);
}

void marker_watch_allow_renewals(struct marker_watch *w, bool allowed)
{
    w->may_renew = allowed;
}

void marker_watch_mute(struct marker_watch *w, bool muted)
{
    w->muted = muted;
}

void marker_watch_pause(struct marker_watch *w)
{
    w->running = false;
    pthread_join(w->thread, NULL);
}

void marker_watch_resume(struct marker_watch *w)
{
    w->running = true;
    if (pthread_create(&w->thread, NULL, run, w))
        out_of_memory(sizeof *w);
}
