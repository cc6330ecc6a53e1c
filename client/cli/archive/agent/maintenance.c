/* maintenance.c - the agent's child process: takes bases and prunes.
 *
 * Both can take hours. As a process, it never delays shipping, and the agent
 * can end it at any point. It exits if the timeline has disappeared. */
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "client/agent/base_plan.h"
#include "client/cli/archive/agent/upkeep.h"
#include "client/cli/backup/backup_dir.h"
#include "client/cli/backup/backup_proof.h"
#include "client/cli/backup/backup_session.h"
#include "client/cli/backup/cmd_backup.h"
#include "client/cli/storage/space.h"
#include "client/session.h"
#include "proto/base/log.h"

enum {
    CALL_MS = 30000,
    CHECK_MS = 5000,
    CHECK_REMOTE_MS = 60000,
    ROUND_REMOTE_MS = 1800000,
    TICK_MS = 50,
    BASE_EVERY_MS = 86400000,
    PROOF_ATTEMPTS = 3,
    BASE_RETRY_MIN_MS = 1000,
    BASE_RETRY_MAX_MS = 600000,
};

struct maintenance {
    struct agent *agent; /* with this process's own session and storage */
    struct upkeep upkeep;
    struct trouble trouble;
    /* The log since the newest base, `base`, before the cut `measured`. */
    struct archive_name base;
    uint64_t measured;
    struct log_size log;
    bool damaged;       /* that base or its log lacks a file */
    uint64_t intact_ms; /* the first restorable time after the last damage */
    instant base_retry_at;
    duration base_backoff;
    instant round_at; /* see await_round() */
};

static void pause_briefly(struct agent *a)
{
    session_sleep(a->calls.session, TICK_MS);
}

/* A pending retention does not count. */
static uint64_t base_every_ms(const struct maintenance *m)
{
    const uint64_t keep_ms = m->upkeep.label.keep_ms;

    if (m->agent->options.base_every_ms)
        return m->agent->options.base_every_ms;
    return keep_ms && keep_ms < BASE_EVERY_MS ? keep_ms : BASE_EVERY_MS;
}

/* ---- bases ---- */

/* Writes and verifies the backup, and describes it in `base`. */
static bool write_backup(struct agent *a, const char *name,
                         struct archive_base *base)
{
    char *path = storage_path(a->location.storage, name);
    struct backup_dir dir;
    bool ok = !backup_write_base(a->cli, path, a->options.rate, &base->level) &&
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
static const char *publish(struct maintenance *m, struct archive_base *base,
                           uint32_t tag, struct slice catalog)
{
    struct agent *a = m->agent;
    struct location *l = &a->location;
    struct archive_name name =
        archive_base_record_name(a->timeline.text, base->first, tag);
    uint64_t patience_ms = BASE_RETRY_MAX_MS + 2 * a->status.interval_ms;
    struct archive_point exact;
    struct buf record = {0};
    enum storage_result rv;

    /* If shipping has stopped, the storage may be full and need pruning. */
    for (uint64_t seen = 0, seen_ms = 0; seen < base->exact; pause_briefly(a)) {
        if (m->upkeep.label.pending_ms && upkeep_log_lacks_room(&m->upkeep)) {
            m->upkeep.base_lacked_room = true;
            return "the storage is full";
        }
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
    if (!agent_owns_archive(a))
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
        error = publish(m, &base, tag, buf_slice(&catalog));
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
        return location_tolerate(l, rv);
    if (strcmp(name.text, m->base.text) != 0) {
        m->base = name;
        m->measured = base->first;
        m->log = (struct log_size){0};
    }
    name = archive_name_in(m->base.text, "manifest");
    rv = storage_get_range(l->storage, name.text, 0, 1, &byte, &l->error);
    buf_release(&byte);
    if (!rv)
        rv = location_read_cut(l, a->timeline.text, base->first, &first);
    if (!rv)
        rv = location_measure_log(l, a->timeline.text, m->measured, shipped,
                                  &m->log);
    if (!rv)
        m->measured = MAX_OF(m->measured, shipped + 1);
    rv = location_tolerate(l, rv);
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
    const unsigned refusals = space_refusals();
    const char *error;

    if (rv == STORAGE_FAILED) {
        if (m->trouble.event)
            agent_set_condition(a, AGENT_BASE_FAILING, true);
        trouble_report(&m->trouble, "check_failed", a->location.error.text);
        return false;
    }
    trouble_clear(&m->trouble);
    if (!rv)
        a->shared->base_ms = base.exact_ms;
    if (rv && (m->damaged || !m->upkeep.prune.inherits))
        a->shared->oldest_ms = 0;
    else
        a->shared->oldest_ms = MAX_OF(m->upkeep.prune.oldest_ms, m->intact_ms);
    if (!instant_reached(agent_now(), m->base_retry_at))
        return false;
    if (!rv && !base_plan_is_due(&base, a->status.now_ms, base_every_ms(m),
                                 m->log.files, m->log.bytes)) {
        duration left = MS(base.exact_ms + base_every_ms(m) - a->status.now_ms);

        m->round_at = instant_min(m->round_at, instant_add(agent_now(), left));
        agent_set_condition(a, AGENT_BASE_FAILING, false);
        return false;
    }
    error = take_base(m, rv ? a->location.error.text : "the last base is old");
    if (!error || m->base_backoff.ms) /* one failure may be an election */
        agent_set_condition(a, AGENT_BASE_FAILING, error);
    if (!error) {
        m->base_backoff = MS(0);
        return true;
    }
    m->upkeep.base_lacked_room |= space_refusals() != refusals;
    m->base_backoff.ms = MIN_OF(2 * m->base_backoff.ms + BASE_RETRY_MIN_MS,
                                (uint64_t)BASE_RETRY_MAX_MS);
    m->base_retry_at = instant_add(agent_now(), m->base_backoff);
    log_warn("base_failed", "why=\"%s\" retry_in_s=%" PRIu64, error,
             m->base_backoff.ms / 1000);
    return true;
}

/* ---- the loop ---- */

/* Reads the label. LOCATION_FOREIGN: the timeline is lost. */
static enum location_claim check_location(struct agent *a)
{
    struct location *l = &a->location;
    struct archive_timeline file;
    enum storage_result rv = STORAGE_OK;

    if (a->shared->timeline_exists)
        rv = location_read_timeline(l, a->timeline.text, &file);
    if (rv == STORAGE_MISSING)
        return LOCATION_FOREIGN;
    return rv ? LOCATION_FAILED : location_claim(l, a->origin.lineage);
}

/* Returns true if one listing shows the timeline and its newest base. */
static bool seems_intact(struct maintenance *m)
{
    struct location *l = &m->agent->location;
    char record[sizeof m->base.text + 4];
    struct storage_list list;
    bool intact;

    snprintf(record, sizeof record, "%s.ok", basename(m->base.text));
    intact =
        !storage_list(l->storage, m->agent->timeline.text, &list, &l->error) &&
        storage_list_has(&list, "timeline") && storage_list_has(&list, record);
    storage_list_release(&list);
    return intact;
}

/* A round takes dozens of requests, which a remote bills. If it has `settled`
 * everything, only seems_intact() runs until m->round_at. */
static void await_round(struct maintenance *m, bool had_log, bool settled)
{
    struct agent *a = m->agent;
    const bool remote = storage_is_remote(a->location.storage);
    const uint64_t check_ms = remote ? CHECK_REMOTE_MS : CHECK_MS;
    const duration period = MS(MIN_OF(check_ms, base_every_ms(m) / 2));
    const bool lacked_room = upkeep_log_lacks_room(&m->upkeep);

    if (!instant_reached(agent_now(), m->base_retry_at))
        m->round_at = instant_min(m->round_at, m->base_retry_at);
    do {
        instant next = instant_add(agent_now(), period);

        for (; !instant_reached(agent_now(), next); pause_briefly(a))
            if (instant_reached(agent_now(), m->round_at) ||
                (!had_log && a->shared->shipped) ||
                (!lacked_room && upkeep_log_lacks_room(&m->upkeep)))
                return;
    } while (remote && settled && !lacked_room && seems_intact(m));
}

static void maintain(struct agent *a)
{
    struct maintenance m = {.agent = a};
    enum location_claim claim;

    upkeep_init(&m.upkeep, a);
    while ((claim = check_location(a)) != LOCATION_FOREIGN) {
        bool had_log = a->shared->shipped, settled = false;

        m.round_at = instant_add(agent_now(), MS(ROUND_REMOTE_MS));
        if (a->deposed)
            a->shared->conditions = 0;
        if (!a->deposed &&
            agent_call_status(&a->calls, &a->status) == STATUS_OK) {
            upkeep_run(&m.upkeep);
            if (had_log && !a->deposed && maintain_base(&m))
                continue;
            settled = claim == LOCATION_OURS && !m.upkeep.unsettled &&
                      !m.trouble.event && !m.base_backoff.ms;
        }
        await_round(&m, had_log, settled);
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
