/* successor.c - see successor.h. */
#include "client/cli/archive/agent/successor.h"

#include "client/agent/deposed.h"
#include "client/cli/archive/agent/presence.h"
#include "client/cli/archive/agent/trouble.h"
#include "proto/base/log.h"

enum { PROBE_MS = 600000, PROBE_RETRY_MS = 10000 };

void successor_watch_release(struct successor_watch *w)
{
    lineage_release(&w->lineage);
    *w = (struct successor_watch){0};
}

/* ---- the successor ---- */

/* Reads only the header if `catalog` is NULL. */
static enum storage_result read_log(struct location *l, const char *name,
                                    struct archive_log *log,
                                    struct buf *catalog)
{
    struct buf file = {0}, items = {0};
    enum storage_result rv =
        catalog ? storage_get(l->storage, name, ARCHIVE_FILE_BYTES_MAX, &file,
                              &l->error)
                : storage_get_range(l->storage, name, 0, ARCHIVE_HEADER_BYTES,
                                    &file, &l->error);

    if (!rv &&
        (catalog ? archive_log_decode(buf_slice(&file), log, catalog, &items)
                 : archive_log_decode_header(buf_slice(&file), log)))
        rv = STORAGE_MISSING;
    buf_release(&file);
    buf_release(&items);
    return rv;
}

/* The successor may have a longer fence than it has inherited. */
static enum storage_result read_settings(struct successor_watch *w,
                                         struct location *l,
                                         const char *timeline,
                                         uint64_t sequence)
{
    const struct archive_name name = archive_log_name(timeline, sequence);
    struct backup_manifest manifest;
    struct archive_name folder;
    struct archive_base base;
    struct archive_log log;
    struct buf catalog = {0};
    enum storage_result rv;

    if (!strcmp(name.text, w->catalog.text))
        return STORAGE_OK;
    rv = location_newest_base(l, timeline, &folder, &base, &catalog);
    if (rv || sequence >= base.first)
        rv = read_log(l, name.text, &log, &catalog);
    if (!rv && !archive_catalog_decode(buf_slice(&catalog), &manifest)) {
        w->settings = archive_catalog_settings(&manifest);
        w->catalog = name;
        backup_manifest_release(&manifest);
    }
    buf_release(&catalog);
    return rv;
}

/* Fills in an OBSERVE. Returns false if the storage fails. */
static bool observe(struct successor_watch *w, struct location *l,
                    struct standby_request *r)
{
    const struct archive_timeline rival = {.primary = w->lineage.last};
    struct location_tail tail;
    const char *timeline = tail.timeline.text;
    struct archive_log log = {0};
    enum storage_result rv = location_find_tail(l, &rival, &tail);

    if (!tail.file.start.id)
        r->trouble = STANDBY_TROUBLE_WAITING;
    if (!rv)
        rv = read_log(l, archive_log_name(timeline, tail.last.sequence).text,
                      &log, NULL);
    if (!rv)
        rv = read_settings(w, l, timeline, log.catalog_sequence);
    if (rv != STORAGE_FAILED)
        rv = presence_read_heartbeat(l, rival.primary.generation, &r->alive_ms);
    r->generation = rival.primary.generation;
    memcpy(r->cluster, rival.primary.cluster, ID_BYTES);
    r->alive_ms = MAX_OF(r->alive_ms, tail.last.time_ms);
    r->position.version = deposed_rival_version(log.version, r->alive_ms);
    r->interval_ms = w->settings.interval_ms;
    r->fence_ms = w->settings.fence_ms;
    return rv != STORAGE_FAILED;
}

/* ---- the cluster's own steps ---- */

static void probe(struct successor_watch *w, struct location *l)
{
    struct storage_transfer put;

    storage_start_probe(&put, l->storage, ARCHIVE_PROBE_NAME);
    w->can_write = !storage_wait(&put);
    w->probe_at =
        instant_add(agent_now(), MS(w->can_write ? PROBE_MS : PROBE_RETRY_MS));
}

/* The successor's marker tells `archive salvage` where the two have parted. */
static bool put_marker(struct location *l, const struct standby_state *state,
                       const struct archive_marker *marker)
{
    const struct archive_name name = archive_marker_name(marker);
    struct archive_timeline fork = {.start = state->fork.cut,
                                    .primary = *marker,
                                    .parent_cut = state->fork.cut};
    struct buf file = {0};
    enum storage_result rv;

    log_info("marking", "marker=%s", name.text);
    if (state->draining || !state->fork.cut.id)
        return !location_put_marker(l, marker);
    memcpy(fork.parent, state->fork.timeline, sizeof fork.parent);
    archive_timeline_encode(&fork, &file);
    rv = storage_put(l->storage, name.text, buf_slice(&file), &l->error);
    buf_release(&file);
    return !rv;
}

/* Names the timeline that has the cut, if there is one. */
static bool find_parent(const struct successor_watch *w, struct location *l,
                        const uint8_t *cluster, struct standby_position *at)
{
    for (unsigned i = 0; at->cut.id && i < w->lineage.count; i++) {
        const struct lineage_timeline *t = &w->lineage.timelines[i];
        struct archive_point cut = t->file.start;

        if (memcmp(t->file.primary.cluster, cluster, ID_BYTES) != 0)
            continue;
        if (cut.sequence < at->cut.sequence &&
            location_read_cut(l, t->name.text, at->cut.sequence, &cut) ==
                STORAGE_FAILED)
            return false;
        if (standby_same_cut(cut, at->cut))
            snprintf(at->timeline, sizeof at->timeline, "%.*s",
                     STANDBY_TIMELINE_BYTES - 1, t->name.text);
    }
    return true;
}

static bool take_step(struct successor_watch *w, struct location *l,
                      struct agent_calls *calls, const struct standby_status *s,
                      bool stalled)
{
    struct deposed_step step = deposed_next(s, &w->lineage, stalled);

    if (step.marker.generation)
        return put_marker(l, &s->state, &step.marker);
    if (!find_parent(w, l, s->cluster, &step.request.position))
        return false;
    if (step.request.kind && (w->can_write || s->state.draining))
        (void)agent_call_standby(calls, &step.request);
    return true;
}

const char *successor_watch_poll(struct successor_watch *w, struct location *l,
                                 struct agent_calls *calls,
                                 const struct standby_status *s, bool stalled)
{
    struct standby_request r = {.kind = STANDBY_OBSERVE,
                                .epoch = s->role.epoch};
    struct archive_marker own = {.generation = s->role.generation};
    bool ok = l->storage && location_has_label(l, s->role.lineage) &&
              !location_read_lineage(l, &w->lineage);

    memcpy(own.cluster, s->cluster, ID_BYTES);
    if (ok && lineage_deposes(&w->lineage, &own))
        ok = observe(w, l, &r);
    else
        r.trouble = STANDBY_TROUBLE_WAITING;
    if (ok &&
        (standby_is_prepared(s) || instant_reached(agent_now(), w->probe_at)))
        probe(w, l);
    if (!ok) {
        r.trouble = STANDBY_TROUBLE_UNREACHABLE;
        snprintf(r.text, sizeof r.text, "%.*s", STANDBY_TEXT_BYTES - 1,
                 l->error.text);
    }
    r.can_write = w->can_write;
    (void)agent_call_standby(calls, &r);
    return ok && take_step(w, l, calls, s, stalled) ? NULL : l->error.text;
}
