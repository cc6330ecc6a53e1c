/* results.c - dispatches each reply of the shard to the module that sent the
 * request, and synthesizes replies for databases without a keyspace. */
#include "node/front/redis/redis.h"

#include "node/front/redis/backpressure.h"
#include "node/front/redis/call.h"
#include "node/front/redis/commands/block.h"
#include "node/front/redis/commands/flush.h"
#include "node/front/redis/pubsub/pubsub_private.h"
#include "node/front/redis/reply/pieces.h"
#include "node/front/redis/retry_private.h"
#include "node/front/redis/tracking/tracking.h"
#include "node/front/traffic.h"
#include "proto/op/scan.h"

/* Synthesizes the reply from a database without a keyspace. Reads find nothing.
 * Writes are retried, which creates the keyspace. */
static void reply_as_empty(enum op op, struct operation_reply *r)
{
    static const uint8_t empty_page[SCAN_PAGE_HEADER_BYTES];

    r->status = op == OP_GET ? STATUS_NOT_FOUND : STATUS_UNAVAILABLE;
    if (op != OP_SCAN)
        return;
    r->status = STATUS_OK;
    r->has_value = true;
    r->value = slice_of(empty_page, sizeof empty_page);
}

/* Runs read-only calls on an empty database. `r` borrows from `room`. */
static void call_on_empty(struct redis_cmd *cmd, uint32_t part,
                          struct buf *room, struct operation_reply *r)
{
    struct operation o;

    redis_part_operation(cmd, part, &o);
    r->status = redis_call_on_empty(&o, room);
    r->has_value = true;
    r->value = buf_slice(room);
}

/* Dispatches the reply to an internal request, whose tag names the module that
 * sent it. */
static void reply_by_tag(struct redis *d, const struct effect *e)
{
    const struct operation_reply *r = &e->reply.reply.operation;
    uint32_t tag = e->reply.to.tag;

    if (tag == REDIS_TAG_VOID)
        redis_void_answered(d, e->reply.to.id, r);
    else if (tag == REDIS_TAG_DATABASE)
        redis_database_created(d, e->reply.to.id, r);
    else if (tag == REDIS_TAG_ACL)
        redis_acl_answered(d, e);
    else if (tag == REDIS_TAG_NOTIFY)
        redis_notify_set_answered(d, e);
    else if (tag == REDIS_TAG_DEEDS)
        redis_notify_answered(d, e);
    else if (tag == REDIS_TAG_TRACKING)
        redis_tracking_answered(d, e);
    else if (tag == REDIS_TAG_DOWNLOAD)
        redis_pieces_downloaded(d, e->reply.to.id, r);
    else if (tag >= REDIS_TAG_AWAIT)
        redis_block_answered(d, e);
}

void redis_reply(struct loop *l, const struct effect *e)
{
    const struct operation_reply *r = &e->reply.reply.operation;
    uint64_t id = e->reply.to.id;
    struct redis_cmd *cmd = redis_cmd_of(redis_of(l), id);
    uint32_t part = redis_part_in(id);
    enum op op = e->reply.op;
    bool write = cmd && redis_is_write(cmd, op);
    bool multi = cmd && cmd->is_read && (op == OP_EXEC || op == OP_EVAL);
    struct operation_reply instead;
    struct operation unused;
    struct buf room = {0};

    if (e->reply.to.tag) {
        reply_by_tag(redis_of(l), e);
        return;
    }
    if (!cmd) {
        redis_pieces_unclaimed(redis_of(l), e);
        return;
    }
    traffic_reply(l, &cmd->client->pass, e);
    if (write)
        redis_accept_write_reply(cmd, r);
    if (!redis_admission_accepts(cmd, write, r) ||
        (!write && !redis_accept_value(cmd, r->value.size))) {
        instead = (struct operation_reply){.status = STATUS_BUSY};
        r = &instead;
    } else if (redis_is_flushing(cmd)) {
        redis_part_operation(cmd, part, &unused); /* selects its database */
        instead = (struct operation_reply){.status = STATUS_TIMEOUT};
        r = !write && status_retry(r->status) == RETRY_UNSAFE ? &instead : r;
    } else if (r->status == STATUS_NO_KEYSPACE) {
        instead = *r;
        if (op == OP_LOOK || multi)
            call_on_empty(cmd, part, &room, &instead);
        else
            reply_as_empty(op, &instead);
        r = &instead;
    } else if (multi && status_retry(r->status) == RETRY_UNSAFE) {
        instead = (struct operation_reply){.status = STATUS_TIMEOUT};
        r = &instead;
    }
    redis_result(cmd, part, r);
    buf_release(&room);
}
