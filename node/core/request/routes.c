/* routes.c - see routes.h. */
#include "node/core/request/routes.h"

#include "node/core/backup_barrier.h"
#include "node/core/control/controller.h"
#include "node/core/history/archive_requests.h"
#include "node/core/jobs/backup_marks.h"
#include "node/core/jobs/jobs.h"
#include "node/core/jobs/leaving.h"
#include "node/core/move/restore.h"
#include "node/core/order/recount.h"
#include "node/core/request/blocked.h"
#include "node/core/request/read/page_position.h"
#include "node/core/request/read/snapshot_reads.h"
#include "node/core/request/replies.h"
#include "node/core/request/script/script_queue.h"
#include "node/core/shard_state.h"
#include "node/core/standby/replay_requests.h"
#include "node/core/txn/coordinator.h"
#include "node/core/txn/participant.h"
#include "proto/archive/archive.h"
#include "proto/backup/backup.h"
#include "proto/backup/restore.h"
#include "proto/op/await.h"
#include "proto/op/download_id.h"
#include "proto/op/keyspace.h"
#include "proto/op/round.h"
#include "proto/op/scan.h"
#include "proto/op/watch.h"
#include "proto/slot.h"

/* ---- check ---- */

/* For an operation that is decoded, and thereby checked, where it is used. */
static enum status check_later(const struct operation *o UNUSED)
{
    return STATUS_OK;
}

/* For an internal operation, which operation_check() would refuse. */
static enum status check_internal(const struct operation *o)
{
    const char *why;

    return operation_kind(o->op)->rules(o, &why);
}

static enum status check_lock(const struct operation *o)
{
    return recount_is_request(o) ? STATUS_OK : check_internal(o);
}

static enum status check_keyspace(const struct operation *o)
{
    struct keyspace_change change;

    return keyspace_change_decode(o->value, false, &change);
}

static enum status check_part(const struct operation *o)
{
    struct part part;

    return part_decode(o, &part) ? STATUS_OK : STATUS_INVALID;
}

/* ---- locate ---- */

static enum status to_group(const struct shard *s, struct routed *q,
                            uint32_t group)
{
    q->group = group;
    return map_group_find(s->map, group) ? STATUS_OK : STATUS_INVALID;
}

static enum status to_slot(const struct shard *s, struct routed *q,
                           uint16_t slot)
{
    q->slot = slot;
    q->group = slot_hints_group(s, slot);
    return STATUS_OK;
}

static enum status to_key(const struct shard *s, struct routed *q,
                          struct slice key)
{
    return key.size ? to_slot(s, q, slot_in(q->keyspace, key))
                    : STATUS_KEY_EMPTY;
}

static enum status locate_watch(const struct shard *s, struct routed *q)
{
    struct watch_request request;
    enum status st = watch_decode(q->operation->value, &request);

    return st == STATUS_OK ? to_group(s, q, request.group) : st;
}

static enum status locate_backup(const struct shard *s, struct routed *q)
{
    struct backup_request request;
    enum status st = backup_request_decode(q->operation->value, &request);

    return st == STATUS_OK ? to_group(s, q, request.group) : st;
}

static enum status locate_restore(const struct shard *s, struct routed *q)
{
    struct restore_request request;
    enum status st = restore_request_decode(q->operation->value, &request);

    return st == STATUS_OK ? to_group(s, q, request.group) : st;
}

static enum status locate_archive(const struct shard *s, struct routed *q)
{
    struct archive_request request;
    enum status st = archive_request_decode(q->operation->value, &request);

    return st == STATUS_OK ? to_group(s, q, request.group) : st;
}

static enum status locate_await(const struct shard *s, struct routed *q)
{
    struct await await;
    enum status st = await_decode(q->operation, &await);

    if (st != STATUS_OK)
        return st;
    return await.group ? to_group(s, q, await.group)
                       : to_key(s, q, q->operation->key);
}

static enum status locate_scan(const struct shard *s, struct routed *q)
{
    struct scan scan;
    enum status st = scan_decode(q->operation->value, &scan);

    if (st != STATUS_OK)
        return st;
    return scan.group ? to_group(s, q, scan.group) : to_key(s, q, scan.key);
}

static enum status locate_participant(const struct shard *s, struct routed *q)
{
    const uint32_t group = (uint32_t)q->operation->argument;

    return group ? to_group(s, q, group) : STATUS_INVALID;
}

static enum status locate_coordinator(const struct shard *s, struct routed *q)
{
    return to_slot(s, q, round_slot(q->keyspace));
}

static enum status locate_download(const struct shard *s, struct routed *q)
{
    return to_slot(s, q, download_slot(q->operation->argument));
}

/* A key is read in the group that had it at the snapshot's moment. */
static enum status locate_snapshot(const struct shard *s, struct routed *q)
{
    const struct snapshot_ref ref = snapshot_of(q->operation);
    struct scan scan;

    if (!ref.group)
        return scan_decode(q->operation->value, &scan) == STATUS_OK
                   ? to_key(s, q, scan.key)
                   : STATUS_INVALID;
    if (q->operation->op != OP_SCAN)
        q->slot = slot_in(q->keyspace, q->operation->key);
    if (to_group(s, q, ref.group) == STATUS_OK)
        return STATUS_OK;
    return ref.node ? STATUS_COMPACTED : STATUS_NOT_MET;
}

enum status route_locate(const struct shard *s, struct routed *q)
{
    const struct operation *o = q->operation;

    if (operation_is(o->op, KIND_META)) {
        q->group = 0;
        return STATUS_OK;
    }
    if (o->flags & OPERATION_ANY_GROUP)
        return locate_coordinator(s, q);
    if (o->flags & OPERATION_SNAPSHOT)
        return locate_snapshot(s, q);
    if (route_of(o->op)->locate)
        return route_of(o->op)->locate(s, q);
    return to_key(s, q, o->key);
}

/* ---- is_crowded ---- */

/* A long poll holds its place for up to a minute, so each kind may fill only a
 * part of the table. Waits on several keys leave room for waits on one key.
 * Both leave room for key events, and for the requests that cancel waits. */
static bool awaits_crowded(const struct shard *s, const struct operation *o)
{
    unsigned eighths = o->key.size && o->value.size > AWAIT_BYTES      ? 3
                       : o->key.size && o->value.data[0] != AWAIT_OVER ? 4
                                                                       : 7;

    return s->forwards.by_op[OP_AWAIT] >= s->forwards.max / 8 * eighths ||
           s->forwards.bytes >= s->forwards.bytes_max / 8 * eighths;
}

/* ---- serve ---- */

static bool serve_await(struct shard *s, struct replica *r,
                        const struct routed *q, struct effects *fx)
{
    blocked_submit(s, r, q, fx);
    return true;
}

static bool serve_scan(struct shard *s, struct replica *r,
                       const struct routed *q, struct effects *fx)
{
    return page_position_defers(s, r, q, fx) ||
           snapshot_reads_serve(s, r, q, fx);
}

static bool serve_lock(struct shard *s, struct replica *r,
                       const struct routed *q, struct effects *fx)
{
    return recount_is_request(q->operation) ? recount_serve(s, r, q, fx)
                                            : participant_lock(s, r, q, fx);
}

/* The reply does not wait for the entry that ends the sessions. */
static bool serve_leave(struct shard *s, struct replica *r,
                        const struct routed *q, struct effects *fx)
{
    leaving_add(s, r, q->operation->value);
    replies_refuse(s, q->from, OP_LEAVE, q->group, STATUS_OK, fx);
    return true;
}

static bool serve_plan(struct shard *s, struct replica *r,
                       const struct routed *q, struct effects *fx)
{
    controller_answer(s, r, q, fx);
    return true;
}

/* A view of a standby could end within a log file. */
static bool standby_refuses_backup(struct shard *s, const struct replica *r,
                                   const struct routed *q, struct effects *fx)
{
    const struct reply reply = {
        .status = STATUS_READONLY,
        .detail = "a standby takes no backups: back up the primary"};
    struct backup_request request;

    if (r->machine.gate.mode != GATE_STANDBY ||
        backup_request_decode(q->operation->value, &request) != STATUS_OK ||
        (request.what != BACKUP_PIN && request.what != BACKUP_HOLD))
        return false;
    replies_send(s, q->from, OP_BACKUP, &reply, fx);
    return true;
}

/* Serves a backup's write pauses and marker keys. Returns false for its other
 * requests, which take the read path. */
static bool serve_backup(struct shard *s, struct replica *r,
                         const struct routed *q, struct effects *fx)
{
    /* A leader transfer would restart the backup. */
    r->jobs->load.pinned_until_ms = s->now.ms + BACKUP_IDLE_MS;
    return standby_refuses_backup(s, r, q, fx) ||
           backup_barrier_serve(s, r, q, fx) || backup_marks_serve(s, r, q, fx);
}

static bool serve_restore(struct shard *s, struct replica *r,
                          const struct routed *q, struct effects *fx)
{
    struct restore_request request;

    if (restore_request_decode(q->operation->value, &request) == STATUS_OK &&
        (request.what == RESTORE_POSITION || request.what == RESTORE_CHANGES))
        replay_requests_serve(s, r, q, &request, fx);
    else
        restore_serve(s, r, q, fx);
    return true;
}

static bool serve_script(struct shard *s, struct replica *r,
                         const struct routed *q, struct effects *fx)
{
    if (s->stopping)
        return false;
    script_queue_submit(s, r, q, fx);
    return true;
}

/* ---- the table ---- */

/* GET, SET and the Redis commands (LOOK, CALL, EXEC) need no row. */
const struct route operation_routes[UINT8_MAX + 1] = {
    /* Data. For BLPOP, a frontend sends a pop, an AWAIT and another pop. */
    [OP_AWAIT] = {.check = check_later, .locate = locate_await,
                  .is_crowded = awaits_crowded, .serve = serve_await,
                  .traits = ROUTE_UNQUEUED | ROUTE_LONG_POLL},
    [OP_EVAL] = {.serve = serve_script, .traits = ROUTE_WAITS_FOR_LOCKS},
    [OP_LEAVE] = {.serve = serve_leave,
                  .traits = ROUTE_UNQUEUED | ROUTE_BEST_EFFORT},
    [OP_SCAN] = {.check = check_later, .locate = locate_scan,
                 .serve = serve_scan},
    [OP_WATCH] = {.locate = locate_watch,
                  .traits = ROUTE_UNQUEUED | ROUTE_STREAM},
    /* Large writes. */
    [OP_JOIN] = {.check = check_later},
    [OP_PART] = {.check = check_part},
    /* Transactions across groups. */
    [OP_COMMIT] = {.check = check_internal, .locate = locate_participant,
                   .serve = participant_commit, .traits = ROUTE_NO_SLOT},
    [OP_DOWNLOAD] = {.check = check_later, .locate = locate_download,
                     .serve = coordinator_download, .traits = ROUTE_UNQUEUED},
    [OP_LOCK] = {.check = check_lock, .locate = locate_participant,
                 .serve = serve_lock, .traits = ROUTE_NO_SLOT},
    [OP_RESOLVE] = {.check = check_internal, .locate = locate_coordinator,
                    .serve = coordinator_resolve},
    /* Backups and archives. */
    [OP_ARCHIVE] = {.locate = locate_archive, .serve = archive_requests_write,
                    .traits = ROUTE_PASSES_SCRIPTS},
    [OP_BACKUP] = {.locate = locate_backup, .serve = serve_backup,
                   .traits = ROUTE_PASSES_SCRIPTS},
    [OP_RESTORE] = {.locate = locate_restore, .serve = serve_restore,
                    .traits = ROUTE_PASSES_SCRIPTS | ROUTE_WHOLE},
    /* The meta group. */
    [OP_KEYSPACE] = {.check = check_keyspace, .traits = ROUTE_NO_KEYSPACE},
    [OP_NODE_UPDATE] = {.check = check_later},
    [OP_PLAN] = {.serve = serve_plan},
};
