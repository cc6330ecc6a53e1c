/* shipping.c - carries out a shipper's requests and uploads, and reports its
 * progress; see agent.h. */
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <sys/wait.h>
#include <time.h>

#include "client/agent/shipper.h"
#include "client/cli/archive/agent/agent.h"
#include "client/cli/archive/agent/upload_guard.h"
#include "client/cli/storage/space.h"
#include "client/session.h"
#include "client/stream/flow.h"
#include "proto/base/log.h"

enum {
    REQUEST_MS = 15000,
    REPORT_MIN_MS = 200,  /* between reports of progress */
    REPORT_MAX_MS = 2000, /* between renewals of the lease */
    HEAD_MS = 1000,
    HEAD_REMOTE_MS = 10000, /* each upload is billed */
    HEAD_IDLE_MS = 120000,  /* on a remote, if the files have no changes */
    LATE_MS = 15000,
    GUARD_MS = 15000,
    UPLOAD_RETRY_MS = 1000,
    STALL_MS = 5000,
    PATIENCE_MIN_MS = 15000,
    PATIENCE_RESET_MS = 86400000,
    BUSY_TICK_MS = 5,
    IDLE_TICK_MS = 25,
};

struct call {
    struct shipping *shipping;
    uint64_t id;
    uint32_t group;
};

/* A file that is not durable yet. Unused if `bytes` is empty. */
struct upload {
    struct archive_name name;
    struct buf bytes;
    instant since, retry_at;
    struct storage_transfer transfer;
    /* Only for log files and parts; repeated for each attempt. */
    enum { GUARD_WANTED, GUARD_READING, GUARD_PASSED } guard_state;
    struct upload_guard guard;
};

struct shipping {
    struct agent *agent;
    struct shipper *shipper;
    pid_t child;
    bool over;
    struct call calls[SHIPPER_REQUESTS_MAX];
    struct upload files[ARCHIVE_UPLOADS_MAX], timeline, head;
    unsigned pending; /* of `files` */
    unsigned newest;  /* the ticket of the latest file */
    unsigned space_refusals;
    instant guard_until;
    uint64_t changed_sequence; /* the latest cut that has changes */
    instant head_idle_at;
    uint64_t head_sequence, reported_sequence;
    instant head_at, reported_at, file_at;
    instant stored_at; /* when a file was last stored, or none was pending */
    char refusal[512]; /* the latest failed request since `file_at` */
    struct trouble storage_trouble, stall;
};

/* ---- requests ---- */

static void on_reply(const struct coat_reply *reply, void *user)
{
    struct call *call = user;
    struct shipping *s = call->shipping;
    struct coat_client *client = session_client(s->agent->calls.session);
    const struct cluster_map *map = client->routes.map;
    unsigned ticket = (unsigned)(call - s->calls);
    char why[400] = "a transaction keeps the cut from being sealed";

    call->id = 0;
    if (reply->status == COAT_NOT_FOUND && !call->group) {
        s->over = true; /* archiving was stopped, or the cluster has yielded */
        return;
    }
    if (reply->status && call->group && call->group < map->next_group &&
        !map_group_find(map, call->group)) {
        shipper_group_removed(s->shipper, ticket);
        return;
    }
    if (reply->status && reply->status != COAT_NOT_MET) {
        agent_describe(reply, why, sizeof why);
        map_fetch_want(client);
    }
    if (reply->status)
        snprintf(s->refusal, sizeof s->refusal, "group %" PRIu32 ": %s",
                 call->group, why);
    shipper_reply(s->shipper, agent_now(), ticket, (enum status)reply->status,
                  slice_of(reply->value.data, reply->value.size));
}

static void send_requests(struct shipping *s, instant now)
{
    struct archive_request request;
    unsigned ticket;

    while (shipper_next_request(s->shipper, now, &request, &ticket)) {
        struct call *call = &s->calls[ticket];
        enum status rv;

        *call = (struct call){.shipping = s, .group = request.group};
        rv = agent_submit(&s->agent->calls, &request, REQUEST_MS, on_reply,
                          call, &call->id);
        if (rv != STATUS_OK)
            shipper_reply(s->shipper, now, ticket, rv, slice_str(""));
    }
}

/* ---- uploads ---- */

static void note_delay(struct shipping *s, const struct upload *u, instant now)
{
    if (!s->storage_trouble.event && instant_since(now, u->since).ms > STALL_MS)
        trouble_report(&s->storage_trouble, "storage_slow",
                       "the storage does not confirm an upload");
}

/* Starts, retries or completes an upload. Returns true when it completes. */
static bool advance_upload(struct shipping *s, struct upload *u, instant now)
{
    struct buf copy = {0};

    if (!u->bytes.size || !instant_reached(now, u->retry_at))
        return false;
    if (!u->transfer.active) {
        u->since = now;
        buf_append(&copy, u->bytes.data, u->bytes.size);
        storage_start_put(&u->transfer, s->agent->location.storage,
                          u->name.text, &copy);
        return false;
    }
    if (!storage_is_done(&u->transfer)) {
        note_delay(s, u, now);
        return false;
    }
    if (storage_wait(&u->transfer)) {
        trouble_report(&s->storage_trouble, "storage_failed",
                       u->transfer.error.text);
        u->retry_at = instant_add(now, MS(UPLOAD_RETRY_MS));
        u->guard_state = GUARD_WANTED;
        return false;
    }
    buf_release(&u->bytes);
    return true;
}

static void end_upload(struct upload *u)
{
    upload_guard_end(&u->guard);
    storage_wait(&u->transfer);
    buf_release(&u->bytes);
}

/* A timeline is created with its first file, so that failed attempts to start
 * one leave nothing behind. */
static void create_timeline(struct shipping *s, instant now)
{
    struct agent *a = s->agent;

    if (!s->timeline.bytes.size) {
        struct archive_timeline file = {a->start, a->origin.primary};

        memcpy(file.lineage, a->origin.lineage, ID_BYTES);
        archive_timeline_encode(&file, &s->timeline.bytes);
    }
    if (!advance_upload(s, &s->timeline, now))
        return;
    a->shared->timeline_exists = true;
    a->dead_end_id = 0;
    log_info("timeline_created", "timeline=%s why=\"%s\"", a->timeline.text,
             a->fork_reason);
}

/* A clone can only join a timeline that lags behind its cluster. So a remote is
 * read only after a start or a delay. */
static bool needs_guard(struct shipping *s, instant now)
{
    if (!s->guard_until.ms || (uint64_t)time(NULL) * 1000 >
                                  shipper_durable(s->shipper).time_ms + LATE_MS)
        s->guard_until = instant_add(now, MS(GUARD_MS));
    return !instant_reached(now, s->guard_until) ||
           !storage_is_remote(s->agent->location.storage);
}

/* Returns false if neither this file nor a later one may be written yet. */
static bool advance_guard(struct shipping *s, struct upload *u, instant now)
{
    struct agent *a = s->agent;
    enum upload_verdict verdict;

    if (!u->bytes.size || u->guard_state == GUARD_PASSED ||
        !instant_reached(now, u->retry_at))
        return true;
    if (u->guard_state == GUARD_WANTED && needs_guard(s, now)) {
        u->since = now;
        upload_guard_start(&u->guard, a->location.storage, a->timeline.text,
                           u->name.text, buf_slice(&u->bytes));
    }
    u->guard_state = GUARD_READING;
    if (!upload_guard_is_done(&u->guard)) {
        note_delay(s, u, now);
        return false;
    }
    verdict = upload_guard_end(&u->guard);
    if (verdict == UPLOAD_UNCHECKED) {
        trouble_report(&s->storage_trouble, "storage_failed",
                       u->guard.error.text);
        u->retry_at = instant_add(now, MS(UPLOAD_RETRY_MS));
        u->guard_state = GUARD_WANTED;
        return false;
    }
    u->guard_state = GUARD_PASSED;
    if (verdict == UPLOAD_FORBIDDEN)
        s->over = a->overtaken = true;
    return !a->overtaken;
}

static void upload_files(struct shipping *s, instant now)
{
    struct agent_shared *shared = s->agent->shared;
    struct shipper_file file;
    struct archive_log log;
    bool may_start = true;

    if (!s->pending)
        s->stored_at = now;
    while (shipper_next_file(s->shipper, &file)) {
        s->files[file.ticket] =
            (struct upload){.name = file.name, .bytes = file.bytes};
        if (file.bytes.size > ARCHIVE_HEADER_BYTES &&
            !archive_log_decode_header(buf_slice(&file.bytes), &log))
            s->changed_sequence = log.sequence;
        s->newest = file.ticket;
        s->pending++;
        s->file_at = now;
        s->refusal[0] = 0;
        trouble_clear(&s->stall);
    }
    if (s->pending && !shared->timeline_exists)
        create_timeline(s, now);
    if (s->space_refusals != space_refusals())
        shared->full_at_ms = now.ms;
    s->space_refusals = space_refusals();
    if (!shared->timeline_exists)
        return;
    for (unsigned n = 1; n <= ARCHIVE_UPLOADS_MAX; n++) { /* oldest first */
        unsigned i = (s->newest + n) % ARCHIVE_UPLOADS_MAX;
        struct upload *u = &s->files[i];

        may_start &= advance_guard(s, u, now);
        if ((may_start || u->transfer.active) && advance_upload(s, u, now)) {
            shipper_stored(s->shipper, i);
            s->pending--;
            s->stored_at = now;
        }
    }
}

static void upload_head(struct shipping *s, instant now)
{
    struct archive_point durable = shipper_durable(s->shipper);
    bool remote = storage_is_remote(s->agent->location.storage);
    bool idle = remote && s->changed_sequence <= s->head_sequence;

    if (s->agent->overtaken)
        return;
    if (!s->head.bytes.size && durable.sequence > s->head_sequence &&
        instant_reached(now, idle ? s->head_idle_at : s->head_at)) {
        s->head_idle_at = instant_add(now, MS(HEAD_IDLE_MS));
        archive_point_encode(&durable, &s->head.bytes);
        s->head_sequence = durable.sequence;
        s->head_at = instant_add(now, MS(remote ? HEAD_REMOTE_MS : HEAD_MS));
    }
    advance_upload(s, &s->head, now);
}

/* ---- progress ---- */

static void note_progress(struct shipping *s)
{
    struct agent *a = s->agent;
    uint64_t durable = shipper_durable(s->shipper).sequence;

    if (durable == a->start.sequence || durable == a->shared->shipped)
        return;
    trouble_clear(&a->trouble);
    if (!s->head.bytes.size)
        trouble_clear(&s->storage_trouble);
    if (!a->shared->shipped)
        log_info("shipping", "timeline=%s from_cut=%" PRIu64, a->timeline.text,
                 a->start.sequence + 1);
    a->shared->shipped = durable;
    a->shared->full_at_ms = 0;
    a->options.new_archive = a->options.even_if_alive = false;
    rivals_release(&a->rivals); /* our own growth is no rival's */
}

static void explain_stall(struct shipping *s, instant now)
{
    const struct archive_status *status = &s->agent->status;
    char blocker[128];

    if (s->pending ||
        instant_since(now, s->file_at).ms < status->interval_ms + STALL_MS)
        return;
    archive_blocker_text(status, blocker, sizeof blocker);
    if (blocker[0] || s->refusal[0])
        trouble_report(&s->stall, "stalled", blocker[0] ? blocker : s->refusal);
}

static enum status refresh_status(struct shipping *s)
{
    struct agent *a = s->agent;
    struct standby_status status;
    enum status rv = agent_call_role(&a->calls, &status);

    if (rv != STATUS_OK)
        return rv;
    a->status = status.archive;
    s->over |= status.role.generation > a->origin.primary.generation;
    if (status.role.kind != CLUSTER_DEPOSED)
        return rv;
    s->over |= !a->deposed; /* ends a base in progress */
    if (a->final_cut != status.state.final_cut.id &&
        a->status.archived >= status.state.final_cut.sequence) {
        a->final_cut = status.state.final_cut.id;
        log_info("salvage_ready", "timeline=%s note=\"all changes are "
                 "archived; see `coatcheck archive salvage`\"",
                 a->timeline.text);
    }
    return rv;
}

static void report(struct shipping *s, instant now)
{
    struct agent *a = s->agent;
    struct archive_point durable = shipper_durable(s->shipper);
    bool advanced = durable.sequence > s->reported_sequence;

    if (instant_since(now, s->reported_at).ms <
        (advanced ? REPORT_MIN_MS : REPORT_MAX_MS))
        return;
    if (agent_report(a, durable) != STATUS_OK ||
        (!advanced && refresh_status(s) != STATUS_OK)) {
        if (agent_has_lease(a))
            trouble_report(&a->trouble, "cluster_failed", a->calls.why);
    } else if (advanced) {
        s->reported_sequence = durable.sequence;
    } else {
        /* After a rollback, the next cut in the timeline may be days away. */
        s->over |= a->status.last < durable.sequence;
        explain_stall(s, now);
    }
    s->reported_at = agent_now();
}

/* Lets a spare try if no upload succeeds. Offers get rarer, because a takeover
 * interrupts the pruning that a full storage needs. */
static void offer_lease(struct shipping *s, instant now)
{
    struct agent *a = s->agent;

    if (!a->patience.ms ||
        instant_since(now, a->offered_at).ms > PATIENCE_RESET_MS)
        a->patience = MS(PATIENCE_MIN_MS);
    if (instant_since(now, s->stored_at).ms < a->patience.ms)
        return;
    log_info("lease_offered", "why=\"no upload has succeeded\"");
    agent_offer_lease(a);
    a->patience.ms *= 2;
    a->offered_at = s->stored_at = agent_now();
}

/* ---- the loop ---- */

static bool may_continue(struct shipping *s)
{
    struct agent *a = s->agent;
    const char *broken = shipper_broken(s->shipper);
    int status;

    if (s->over || agent_is_stopping())
        return false;
    if (broken && !s->pending) {
        trouble_report(&a->trouble, "timeline_ended", broken);
        if (a->shared->timeline_exists) {
            a->dead_end_id = shipper_durable(s->shipper).id;
            snprintf(a->fork_reason, sizeof a->fork_reason, "%s", broken);
        }
        return false;
    }
    if (waitpid(s->child, &status, WNOHANG) == s->child) {
        s->child = -1;
        if (WIFSIGNALED(status)) {
            log_warn("maintenance_killed", "signal=%d", WTERMSIG(status));
            agent_set_condition(a, AGENT_BASE_FAILING, true);
        }
        return false;
    }
    if (memcmp(agent_calls_map(&a->calls)->cluster, a->cluster, ID_BYTES) != 0)
        a->shared->lease_end_ms = 0;
    if (!agent_has_lease(a)) {
        log_warn("lease_lost", "timeline=%s", a->timeline.text);
        return false;
    }
    return true;
}

static void finish(struct shipping *s)
{
    struct agent *a = s->agent;

    if (s->child > 0) {
        kill(s->child, SIGKILL);
        waitpid(s->child, NULL, 0);
    }
    for (unsigned i = 0; i < SHIPPER_REQUESTS_MAX; i++)
        flow_forget(session_client(a->calls.session), s->calls[i].id);
    for (unsigned i = 0; i < ARCHIVE_UPLOADS_MAX; i++) {
        struct upload *u = &s->files[i];
        if (u->transfer.active && !storage_wait(&u->transfer))
            shipper_stored(s->shipper, i);
        end_upload(u);
    }
    end_upload(&s->timeline);
    end_upload(&s->head);
    /* Otherwise the timeline is another agent's, or has been deleted. */
    if (agent_has_lease(a) && s->child > 0) {
        s->head_at = s->head_idle_at = agent_now();
        upload_head(s, s->head_at);
        end_upload(&s->head);
        (void)agent_report(a, shipper_durable(s->shipper));
    }
    if (a->shared->timeline_exists)
        a->own_end_id = a->overtaken ? 0 : shipper_durable(s->shipper).id;
    if (a->overtaken) {
        a->dead_end_id = shipper_durable(s->shipper).id;
        snprintf(a->fork_reason, sizeof a->fork_reason,
                 "timeline %s has files of another history", a->timeline.text);
        trouble_report(&a->trouble, "timeline_ended", a->fork_reason);
    }
    shipper_free(s->shipper);
}

void agent_ship(struct agent *a)
{
    uint64_t poll_ms = MIN_OF(a->status.interval_ms / 10, UINT64_C(200));
    struct shipping s = {
        .agent = a, .child = agent_start_maintenance(a),
        .timeline.name = archive_name_in(a->timeline.text, "timeline"),
        .head.name = archive_name_in(a->timeline.text, "head"),
        .space_refusals = space_refusals(),
        .head_sequence = a->start.sequence,
        .reported_sequence = a->start.sequence,
        .reported_at = agent_now(), .file_at = agent_now()};

    if (s.child < 0) {
        trouble_report(&a->trouble, "fork_failed", strerror(errno));
        return;
    }
    a->overtaken = false;
    s.shipper = shipper_new(a->timeline.text, a->start, MS(poll_ms));
    while (may_continue(&s)) {
        upload_files(&s, agent_now());
        offer_lease(&s, agent_now());
        if (!agent_has_lease(a))
            continue;
        note_progress(&s);
        upload_head(&s, agent_now());
        send_requests(&s, agent_now());
        report(&s, agent_now()); /* blocks, while the others proceed */
        agent_send_notice(a);
        session_sleep(a->calls.session,
                      s.pending ? BUSY_TICK_MS : IDLE_TICK_MS);
    }
    finish(&s);
}
