/* notify_set.c - CONFIG SET notify-keyspace-events.
 *
 * The setting is stored in the cluster map, so it is durable and applies to all
 * nodes. The reply waits until all loops of all nodes use the new value, so
 * that any later write is reported. That wait is limited to SETTLE_MS. */
#include "node/front/redis/pubsub/pubsub_private.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/front/redis/pubsub/notify_flags.h"
#include "proto/map/map_change.h"

enum { ATTEMPT_MS = 2000, SETTLE_MS = 5000 };

struct notify_job {
    LIST_ENTRY(notify_job) next;
    struct redis_cmd *cmd;
    uint32_t bits;
    bool retries;      /* retry on the next tick */
    bool is_due;     /* retry during the current tick */
    bool lost;       /* an attempt had an unknown outcome */
    instant decided; /* when the meta group committed the change, or 0 */
};

static void release(struct redis_cmd *cmd)
{
    struct notify_job *j = cmd->data;

    LIST_REMOVE(j, next);
}

static void on_reply(struct redis *d, const struct broadcast_message *asked,
                     const struct broadcast_message *answer, struct slice ids)
{
    struct redis_cmd *cmd = redis_cmd_of(d, get_u64(ids.data));
    struct notify_job *j = cmd ? cmd->data : NULL;

    (void)asked;
    if (!j)
        return;
    j->retries = broadcast_message_count(answer, 0) &&
               instant_since(node_now(), j->decided).ms < SETTLE_MS;
    if (j->retries)
        return;
    resp_simple(redis_begin(cmd), "OK");
    redis_end(cmd);
}

static void ask_loops(struct notify_job *j)
{
    struct buf question = {0}, id = {0};
    uint8_t bits[sizeof j->bits];

    put_u32(bits, j->bits);
    broadcast_message_begin(&question, BROADCAST_MESSAGE_SETTLED);
    broadcast_message_add(&question, &(struct broadcast_message_row){
                                         .text = slice_of(bits, sizeof bits)});
    buf_u64(&id, redis_cmd_id(j->cmd));
    redis_broadcast_ask(j->cmd->client->door, &question, &id, false, on_reply);
}

static void refused(struct notify_job *j, enum status st)
{
    j->lost |= status_retry(st) == RETRY_UNSAFE;
    j->retries =
        status_retry(st) != RETRY_NO &&
        instant_since(node_now(), j->cmd->retry.begun).ms < REDIS_GIVE_UP_MS;
    if (j->retries)
        return;
    redis_status_error(redis_begin(j->cmd), j->lost ? STATUS_UNKNOWN : st);
    redis_end(j->cmd);
}

static void propose(struct notify_job *j)
{
    struct redis_client *c = j->cmd->client;
    instant now = node_now();
    struct request q = {
        .from = {origin_conn(c->generation, c->place, FRONTEND_REDIS),
                 redis_cmd_id(j->cmd), REDIS_TAG_NOTIFY},
        .operation = {.op = OP_MAP, .key = slice_str("-")},
        .deadline = instant_add(now, MS(ATTEMPT_MS))};
    struct buf value = {0};
    const char *why;
    enum status st;

    map_change_encode(
        &(struct map_change){.kind = MAP_NOTIFY, .value = j->bits}, &value);
    q.operation.value = buf_slice(&value);
    redis_hurry(c->door);
    st = authorize_request(&c->pass, &q, now, &why);
    buf_release(&value);
    if (st != STATUS_OK)
        refused(j, st);
}

void redis_notify_set_answered(struct redis *d, const struct effect *e)
{
    struct redis_cmd *cmd = redis_cmd_of(d, e->reply.to.id);
    struct notify_job *j = cmd ? cmd->data : NULL;

    if (!j)
        return;
    authorize_audit_change(&cmd->client->pass, e);
    if (e->reply.reply.status != STATUS_OK) {
        refused(j, e->reply.reply.status);
        return;
    }
    j->decided = node_now();
    ask_loops(j);
}

void redis_notify_set_tick(struct redis *d)
{
    struct notify_job *j;

    /* Mark the due jobs first, because resuming one job may free others. */
    LIST_FOREACH(j, &d->notify_jobs, next)
        j->is_due = j->retries;
    for (j = LIST_FIRST(&d->notify_jobs); j;) {
        if (!j->is_due) {
            j = LIST_NEXT(j, next);
            continue;
        }
        j->is_due = j->retries = false;
        if (j->decided.ms)
            ask_loops(j);
        else
            propose(j);
        j = LIST_FIRST(&d->notify_jobs);
    }
}

void redis_notify_set(struct redis_cmd *cmd, const struct redis_args *a)
{
    struct notify_job *j;
    char text[200];
    uint32_t bits;
    const char *fault = notify_flags_parse(redis_arg(a, 3), &bits);

    if (fault) {
        snprintf(text, sizeof text, "ERR CONFIG SET failed (possibly related "
                 "to argument 'notify-keyspace-events') - %s", fault);
        redis_fail(cmd, text);
        return;
    }
    if (redis_fail_without_messages(cmd))
        return;
    j = xcalloc(1, sizeof *j);
    j->cmd = cmd;
    j->bits = bits;
    LIST_INSERT_HEAD(&cmd->client->door->notify_jobs, j, next);
    cmd->data = j;
    cmd->release = release;
    propose(j);
}
