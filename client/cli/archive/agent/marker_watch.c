/* marker_watch.c - see marker_watch.h. */
#include "client/cli/archive/agent/marker_watch.h"

#include <stdlib.h>

#include "client/cli/archive/agent/calls.h"
#include "client/cli/archive/agent/location.h"
#include "client/cli/archive/agent/trouble.h"
#include "client/session.h"
#include "client/stream/flow.h"
#include "proto/base/log.h"

enum {
    CALL_MS = 4000,
    POLL_MS = 1000,
    TICK_MS = 25,
    RENEWALS_PER_FENCE = 10,
};

struct renewal {
    struct renewal *next;
    uint32_t group;
    uint64_t id;       /* of the request in flight, or 0 */
    uint64_t clock_ms; /* the group's, in its last reply */
    instant due;
};

struct marker_watch {
    const char *path;
    pthread_t thread;
    _Atomic bool running, may_renew;

    /* The thread's. */
    struct agent_calls calls;
    struct location location;
    struct trouble trouble;
    instant poll_at;
    struct archive_marker own;
    struct renewal *renewals;
};

/* ---- the fence ---- */

static void on_renewed(const struct coat_reply *reply, void *user)
{
    struct renewal *r = user;

    r->id = 0;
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
 * precedes it. */
static void renew(struct marker_watch *w, const struct cluster_map *map)
{
    const duration period = MS(map->archive_fence_ms / RENEWALS_PER_FENCE);
    const instant now = agent_now();

    drop_renewals(w, map);
    for (unsigned i = 1; i < map->n_groups; i++) {
        struct renewal *r = renewal_of(w, map->groups[i].id);
        const struct archive_request request = {
            .kind = ARCHIVE_RENEW, .group = r->group, .from = r->clock_ms};

        if (r->id || !instant_reached(now, r->due))
            continue;
        /* An old reading extends little, so follow up with the fresh one. */
        r->due = r->clock_ms && instant_since(now, r->due).ms < period.ms
                     ? instant_add(now, period)
                     : now;
        if (agent_submit(&w->calls, &request, CALL_MS, on_renewed, r, &r->id))
            r->id = 0;
    }
}

/* ---- markers ---- */

/* Returns an error message or NULL. */
static const char *depose(struct marker_watch *w, uint64_t epoch,
                          const struct archive_marker *successor)
{
    struct standby_request request = {.kind = STANDBY_DEPOSE, .epoch = epoch,
                                      .generation = successor->generation};
    enum status rv;

    memcpy(request.cluster, successor->cluster, ID_BYTES);
    rv = agent_call_standby(&w->calls, &request);
    if (rv == STATUS_OK)
        log_warn("deposed", "marker=%s note=\"another cluster was promoted, so "
                 "this one accepts no more writes\"",
                 archive_marker_name(successor).text);
    /* NOT_MET: the role has changed since this map. */
    return rv == STATUS_OK || rv == STATUS_NOT_MET ? NULL : w->calls.why;
}

/* Returns an error message or NULL. */
static const char *poll_markers(struct marker_watch *w,
                                const struct cluster_map *map)
{
    const struct archive_marker own = archive_marker_of(map);
    struct archive_lineage markers = {0};
    struct location *l = &w->location;
    bool deposed;

    if (memcmp(own.cluster, w->own.cluster, ID_BYTES) != 0)
        drop_renewals(w, NULL);
    w->own = own;
    if (map->role.kind == CLUSTER_STANDBY || map->role.kind == CLUSTER_DEPOSED)
        return NULL;
    if (!l->storage || !storage_is_remote(l->storage)) {
        storage_close(l->storage); /* the directory may have been replaced */
        l->storage = storage_open(w->path, 0, &l->error);
    }
    if (!l->storage || location_read_markers(l, &markers))
        return l->error.text;
    deposed = lineage_deposes(&markers, &own);
    if (!deposed && !(map->archive_fence_ms && w->may_renew))
        return NULL;
    /* An unmounted directory has no markers, and a foreign one has others. */
    if (!location_has_label(l, map_lineage(map)))
        return l->error.text;
    if (deposed)
        return depose(w, map->role.epoch, &markers.last);
    renew(w, map);
    return NULL;
}

static void *run(void *watch)
{
    struct marker_watch *w = watch;

    for (; w->running; session_sleep(w->calls.session, TICK_MS)) {
        const struct cluster_map *map = agent_calls_map(&w->calls);
        const char *error;

        if (!instant_reached(agent_now(), w->poll_at))
            continue;
        map_fetch_want(session_client(w->calls.session));
        if (!map)
            continue;
        error = poll_markers(w, map);
        if (error)
            trouble_report(&w->trouble, "markers_unchecked", error);
        else
            trouble_clear(&w->trouble);
        w->poll_at = instant_add(agent_now(), MS(POLL_MS));
    }
    return NULL;
}

/* ---- the agent's thread ---- */

struct marker_watch *marker_watch_new(struct cli *cli, const char *location)
{
    struct marker_watch *w = xcalloc(1, sizeof *w);

    w->path = location;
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
    agent_calls_close(&w->calls);
    storage_close(w->location.storage);
    free(w);
}

void marker_watch_allow_renewals(struct marker_watch *w, bool allowed)
{
    w->may_renew = allowed;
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
