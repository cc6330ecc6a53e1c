/* maintenance.c - the agent's child process: takes bases and prunes.
 *
 * Both can take hours. As a process, it never delays shipping, and the agent
 * can end it at any point. It exits if the timeline has disappeared. */
#include <inttypes.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "client/cli/archive/agent/agent.h"
#include "client/cli/archive/agent/prune.h"
#include "client/cli/backup/backup_dir.h"
#include "client/cli/backup/backup_proof.h"
#include "client/cli/backup/backup_session.h"
#include "client/cli/backup/cmd_backup.h"
#include "client/cli/report.h"
#include "client/session.h"
#include "proto/archive/base_plan.h"
#include "proto/base/log.h"

enum {
    CALL_MS = 30000,
    CHECK_MS = 5000,
    CHECK_REMOTE_MS = 60000,
    TICK_MS = 50,
    BASE_EVERY_MS = 86400000,
    PROOF_ATTEMPTS = 3,
    BASE_RETRY_MIN_MS = 1000,
    BASE_RETRY_MAX_MS = 600000,
    VERIFY_RETRY_MS = 3600000,
};

struct maintenance {
    struct agent *agent; /* with this process's own session and storage */
    struct prune prune;
    struct trouble trouble, prune_trouble, keep_trouble;
    /* The log since the newest base, `base`, before the cut `measured`. */
    struct archive_name base;
    uint64_t measured, log_bytes;
    bool damaged;       /* that base or its log lacks a file */
    uint64_t intact_ms; /* the first restorable time after the last damage */
    instant base_retry_at;
    duration base_backoff;
    /* The latest verification of an anchor. */
    struct archive_name anchor;
    instant verify_at;
    bool anchor_is_intact;
};

static void pause_briefly(struct agent *a)
{
    session_sleep(a->calls.session, TICK_MS);
}

/* Asks the archive, because a primary that has just returned may not have been
 * deposed yet. */
static bool owns_archive(struct agent *a)
{
    struct archive_lineage markers = {0};

    if (a->deposed || location_read_markers(&a->location, &markers))
        return false;
    a->deposed = lineage_deposes(&markers, &a->origin.primary);
    return !a->deposed && agent_has_lease(a);
}

/* ---- retention ---- */

/* Returns UINT64_MAX if it is unknown. The option applies even if it cannot be
 * saved, so that it can make room on a full storage. */
static uint64_t keep_ms(const struct agent *a)
{
    if (a->options.keep_ms)
        return a->options.keep_ms;
    return a->location.keep_ms ? a->location.keep_ms : UINT64_MAX;
}

static uint64_t base_every_ms(const struct agent *a)
{
    if (a->options.base_every_ms)
        return a->options.base_every_ms;
    return MIN_OF(keep_ms(a), (uint64_t)BASE_EVERY_MS);
}

static void save_retention(struct maintenance *m)
{
    struct agent *a = m->agent;
    struct location *l = &a->location;
    char from[32] = "unknown", to[32];

    if (keep_ms(a) == l->keep_ms || !owns_archive(a))
        return;
    if (l->keep_ms)
        duration_format(l->keep_ms, from);
    if (!a->options.keep_ms) {
        trouble_report(&m->keep_trouble, "keep_unknown", "the archive lost its "
                       "label; nothing expires until you run with --keep");
    } else if (location_put_label(l, a->origin.lineage, a->options.keep_ms)) {
        trouble_report(&m->keep_trouble, "storage_failed", l->error.text);
    } else {
        trouble_clear(&m->keep_trouble);
        duration_format(l->keep_ms, to);
        log_warn("keep_changed", "from=%s to=%s", from, to);
    }
}

/* ---- bases ---- */

/* Writes and verifies the backup, and describes it in `base`. */
static bool write_backup(struct agent *a, const char *name,
                         struct archive_base *base)
{
    char *path = storage_path(a->location.storage, name);
    struct backup_dir dir;
    bool ok = !backup_write_base(a->cli, path, a->options.rate) &&
              agent_call_status(&a->calls, &a->status) == STATUS_OK &&
              !backup_verify(a->cli, path);

    if (ok) {
        base->exact = base_plan_exact(&a->status);
        ok = backup_dir_open(&dir, path);
        memcpy(base->backup_id, dir.m.id, ID_BYTES);
        for (unsigned i = 0; ok && i < dir.m.n_groups; i++) {
            base->keys += dir.m.groups[i].keys;
            base->bytes += dir.m.groups[i].bytes;
        }
        backup_dir_close(&dir);
    }
    free(path);
    return ok && base->exact > base->first;
}

/* A rollback to a point after the last shipped cut does not end the timeline,
 * but can undo writes that are in the backup. It then undoes its marks too. */
static bool cluster_has_marks(struct agent *a, struct archive_name name)
{
    char *path = storage_path(a->location.storage, name.text);
    struct backup_dir dir;
    bool ok = backup_dir_open(&dir, path);
    unsigned found = 0;
    int code;

    /* Each attempt needs the current map, because marks move with slots. */
    for (int i = 0; ok && found < dir.m.n_groups && i < PROOF_ATTEMPTS; i++) {
        struct coat_session *session = backup_session(a->cli, "backup", &code);
        while (session && found < dir.m.n_groups &&
               backup_proof_find(session, &dir.m, &dir.m.groups[found]))
            found++;
        coat_disconnect(session);
        if (found < dir.m.n_groups)
            session_sleep(a->calls.session, BASE_RETRY_MIN_MS);
    }
    ok = ok && found == dir.m.n_groups;
    backup_dir_close(&dir);
    free(path);
    return ok;
}

/* Writes the record once the log has passed the backup. Returns an error
 * message or NULL. */
static const char *publish(struct agent *a, struct archive_base *base,
                           uint32_t tag, struct slice catalog)
{
    struct location *l = &a->location;
    struct archive_name name =
        archive_base_record_name(a->timeline.text, base->first, tag);
    uint64_t patience_ms = BASE_RETRY_MAX_MS + 2 * a->status.interval_ms;
    struct archive_point exact;
    struct buf record = {0};
    enum storage_result rv;

    /* If shipping has stopped, the storage may be full and need pruning. */
    for (uint64_t seen = 0, seen_ms = 0; seen < base->exact; pause_briefly(a)) {
        if (seen != a->shared->shipped)
            seen_ms = agent_now().ms;
        else if (agent_now().ms - seen_ms > patience_ms)
            return "the log does not reach the end of the backup";
        seen = a->shared->shipped;
    }
    if (location_read_cut(l, a->timeline.text, base->exact, &exact))
        return l->error.text;
    if (!cluster_has_marks(
            a, archive_base_name(a->timeline.text, base->first, tag)))
        return "a group was rolled back or refused writes during the backup";
    if (!owns_archive(a))
        return "the lease has ended, or another cluster may own the archive";
    base->exact_id = exact.id;
    base->exact_ms = exact.time_ms;
    archive_base_encode(base, catalog, &record);
    rv = storage_put(l->storage, name.text, buf_slice(&record), &l->error);
    buf_release(&record);
    return rv ? l->error.text : NULL;
}

/* Returns an error message or NULL. */
static const char *take_base(struct maintenance *m, const char *reason)
{
    const char *error = "the backup could not be written and verified";
    uint32_t tag = (uint32_t)agent_random();
    struct agent *a = m->agent;
    struct archive_name name;
    struct archive_base base;
    struct archive_cut cut;
    struct buf catalog = {0};

    if (agent_call_cut(&a->calls, a->shared->shipped, &cut) != STATUS_OK)
        return a->calls.why;
    buf_append(&catalog, cut.catalog.data, cut.catalog.size);
    base = base_plan_begin(
        (struct archive_point){cut.sequence, cut.id, cut.time_ms});
    name = archive_base_name(a->timeline.text, base.first, tag);
    log_info("base_started", "base=%s why=\"%s\"", name.text, reason);
    if (write_backup(a, name.text, &base))
        error = publish(a, &base, tag, buf_slice(&catalog));
    buf_release(&catalog);
    if (error)
        return error;
    if (m->damaged)
        m->intact_ms = base.exact_ms;
    log_info("base_finished", "base=%s keys=%" PRIu64 " bytes=%" PRIu64,
             name.text, base.keys, base.bytes);
    return NULL;
}

/* Checks that the newest base is in place, and measures the log since. Reading
 * all of it is left to `archive verify`. */
static enum storage_result check_base(struct maintenance *m,
                                      struct archive_base *base)
{
    struct agent *a = m->agent;
    struct location *l = &a->location;
    uint64_t shipped = a->shared->shipped;
    struct archive_point first;
    struct archive_name name;
    struct buf byte = {0};
    enum storage_result rv =
        location_newest_base(l, a->timeline.text, &name, base, NULL);

    if (rv)
        return rv;
    if (strcmp(name.text, m->base.text) != 0) {
        m->base = name;
        m->measured = base->first;
        m->log_bytes = 0;
    }
    name = archive_name_in(m->base.text, "manifest");
    rv = storage_get_range(l->storage, name.text, 0, 1, &byte, &l->error);
    buf_release(&byte);
    if (!rv)
        rv = location_read_cut(l, a->timeline.text, base->first, &first);
    if (!rv)
        rv = location_measure_log(l, a->timeline.text, m->measured, shipped,
                                  &m->log_bytes);
    if (!rv)
        m->measured = MAX_OF(m->measured, shipped + 1);
    if (rv != STORAGE_FAILED)
        m->damaged = rv == STORAGE_MISSING;
    return rv;
}

/* Returns true if it took a base or tried to. */
static bool maintain_base(struct maintenance *m)
{
    struct agent *a = m->agent;
    struct archive_base base;
    enum storage_result rv = check_base(m, &base);
    const char *error;

    if (rv == STORAGE_FAILED) {
        trouble_report(&m->trouble, "check_failed", a->location.error.text);
        return false;
    }
    trouble_clear(&m->trouble);
    if (rv && (m->damaged || !m->prune.inherits))
        a->shared->oldest_ms = 0;
    else
        a->shared->oldest_ms = MAX_OF(m->prune.oldest_ms, m->intact_ms);
    if (!instant_reached(agent_now(), m->base_retry_at))
        return false;
    if (!rv &&
        !base_plan_is_due(&base, a->status.now_ms, base_every_ms(a),
                          m->measured - base.first, m->log_bytes))
        return false;
    error = take_base(m, rv ? a->location.error.text : "the last base is old");
    if (!error) {
        m->base_backoff = MS(0);
        return true;
    }
    m->base_backoff.ms = MIN_OF(2 * m->base_backoff.ms + BASE_RETRY_MIN_MS,
                                (uint64_t)BASE_RETRY_MAX_MS);
    m->base_retry_at = instant_add(agent_now(), m->base_backoff);
    log_warn("base_failed", "why=\"%s\" retry_in_s=%" PRIu64, error,
             m->base_backoff.ms / 1000);
    return true;
}

/* ---- pruning ---- */

static bool has_lease(struct prune *p)
{
    return owns_archive(CONTAINER_OF(p, struct maintenance, prune)->agent);
}

/* Remembers the result, because a failed pruning asks again and again. */
static bool verify(struct prune *p, const char *base)
{
    struct maintenance *m = CONTAINER_OF(p, struct maintenance, prune);
    char *path;

    if (!strcmp(base, m->anchor.text) &&
        !instant_reached(agent_now(), m->verify_at))
        return m->anchor_is_intact;
    path = storage_path(m->agent->location.storage, base);
    m->anchor_is_intact = !backup_verify(m->agent->cli, path);
    free(path);
    snprintf(m->anchor.text, sizeof m->anchor.text, "%s", base);
    m->verify_at = instant_add(agent_now(), MS(VERIFY_RETRY_MS));
    if (!m->anchor_is_intact)
        log_warn("base_unreadable", "base=%s note=\"older ones stay\"", base);
    return m->anchor_is_intact;
}

static void prune(struct maintenance *m)
{
    struct agent *a = m->agent;
    /* One clock that is ahead must not empty the archive. */
    uint64_t now_ms = MIN_OF(a->status.now_ms, (uint64_t)time(NULL) * 1000);

    m->prune.cutoff_ms = now_ms - MIN_OF(now_ms, keep_ms(a));
    if (prune_run(&m->prune))
        trouble_clear(&m->prune_trouble);
    else
        trouble_report(&m->prune_trouble, "prune_failed",
                       a->location.error.text);
}

/* ---- the loop ---- */

static bool timeline_is_lost(struct agent *a)
{
    struct location *l = &a->location;
    struct archive_timeline file;

    if (a->shared->timeline_exists &&
        location_read_timeline(l, a->timeline.text, &file) == STORAGE_MISSING)
        return true;
    return location_claim(l, a->origin.lineage) == LOCATION_FOREIGN;
}

static void maintain(struct agent *a)
{
    struct maintenance m = {
        .agent = a,
        .prune = {.location = &a->location, .timeline = a->timeline.text,
                  .has_lease = has_lease, .verify = verify}};
    uint64_t period_ms =
        storage_is_remote(a->location.storage) ? CHECK_REMOTE_MS : CHECK_MS;

    period_ms = MIN_OF(period_ms, base_every_ms(a) / 2);
    while (!timeline_is_lost(a)) {
        bool had_log = a->shared->shipped;
        instant next;

        if (!a->deposed &&
            agent_call_status(&a->calls, &a->status) == STATUS_OK) {
            save_retention(&m);
            prune(&m);
            if (had_log && !a->deposed && maintain_base(&m))
                continue;
        }
        next = instant_add(agent_now(), MS(period_ms));
        if (!instant_reached(agent_now(), m.base_retry_at))
            next = instant_min(next, m.base_retry_at);
        while (!instant_reached(agent_now(), next) &&
               (had_log || !a->shared->shipped))
            pause_briefly(a);
    }
    log_warn("timeline_lost", "why=\"%s\"", a->location.error.text);
}

pid_t agent_start_maintenance(struct agent *a)
{
    struct location *l = &a->location;
    pid_t child = agent_fork(a);

    if (child)
        return child;
    l->storage = storage_open(a->options.location, 0, &l->error);
    if (!l->storage)
        log_warn("storage_failed", "why=\"%s\"", l->error.text);
    else if (!agent_calls_open(&a->calls, a->cli, CALL_MS))
        maintain(a);
    _exit(1);
}
