/* order.c - holds back an ordered connection after a write has failed through
 * an outage.
 *
 * Writes that arrived before its error may depend on it, so they are refused.
 *
 * If its outcome is unknown, a copy of it may still be in flight. Later
 * commands on any key and database therefore wait until the group has answered
 * the no-op that cancels the write (void.c). */
#include "node/front/redis/pipeline/pipeline.h"

#include "node/front/redis/commands/multi.h"
#include "node/front/redis/reply/outage.h"
#include "node/front/redis/retry_private.h"
#include "proto/base/planted.h"

enum {
    HOLD_MS = 5000,    /* longest hold; as long as for a leaderless group */
    REFUSE_MS = 1000, /* after a timeout, refuse commands for this long */
    RECORD_BYTES = 16384, /* TLS may hold a part of one record uncounted */
};

/* Returns the input bytes that have arrived, read or not. With TLS, this is an
 * upper bound until all are read. */
static uint64_t arrived(const struct redis_client *c)
{
    struct stream *s = conn_stream(c->conn);
    size_t unread;

    /* An HTTP request has arrived as a whole. */
    if (c->over_http || conn_closing(c->conn))
        return UINT64_MAX;
    unread = s->ops->look ? s->ops->look(s).unread : 0;
    return conn_received(c->conn) + unread +
           (unread && s->ops->identity ? RECORD_BYTES : 0);
}

void redis_order_failed(struct redis_client *c,
                        const struct redis_command *what, enum status why)
{
    /* A command inside the reply of an EXEC does not undo the transaction. */
    if (c->pipeline.ordered && what->flags & REDIS_WRITE &&
        redis_is_outage(why) && !redis_multi_is_replying(c) &&
        !PLANTED(PIPELINE_GAP))
        c->pipeline.refuse_until = arrived(c);
}

void redis_order_drained(struct redis_client *c)
{
    uint64_t end = arrived(c);

    c->pipeline.refuse_until = MIN_OF(c->pipeline.refuse_until, end);
}

/* Saves an operation's first written key and stops the iteration. One key
 * suffices to find the write again. */
static bool note_key(void *arg, struct slice key)
{
    *(struct slice *)arg = key;
    return false;
}

void redis_order_gave_up(struct redis_cmd *cmd, const struct operation *o)
{
    struct buf *all = &cmd->client->pipeline.unsettled;
    struct slice key = o->key;

    (void)operation_written_keys(o, note_key, &key);
    buf_u32(all, cmd->database);
    buf_u32(all, o->flags & OPERATION_ANY_GROUP);
    buf_u32(all, (uint32_t)key.size);
    buf_append(all, key.data, key.size);
}

/* Returns true if none of the client's abandoned writes can still execute.
 * Sends the canceling no-ops that are due. */
static bool is_settled(struct redis_client *c)
{
    struct reader r = reader_of(buf_slice(&c->pipeline.unsettled));
    bool settled = true;

    while (reader_left(&r)) {
        unsigned database = reader_u32(&r);
        struct operation o = {.op = OP_DELETE};
        bool outrun;
        o.flags = reader_u32(&r);
        o.key = reader_bytes(&r, reader_u32(&r));
        settled &= !redis_settle(c, database, &o, &outrun);
    }
    return settled;
}

enum redis_order redis_order_settle(struct redis_client *c)
{
    struct redis_pipeline *p = &c->pipeline;
    instant now = node_now();

    if (is_settled(c)) {
        buf_release(&p->unsettled);
        p->held_since = (instant){0};
        return REDIS_ORDER_GO;
    }
    if (!p->held_since.ms ||
        instant_since(now, p->held_since).ms >= HOLD_MS + REFUSE_MS)
        p->held_since = now;
    if (instant_since(now, p->held_since).ms >= HOLD_MS)
        return REDIS_ORDER_REFUSE;
    redis_stall(c, REDIS_STALL_TICK);
    c->door->awaits_tick = true;
    return REDIS_ORDER_WAIT;
}

void redis_order_tick(struct redis *d)
{
    if (!d->awaits_tick)
        return;
    d->awaits_tick = false;
    for (uint32_t i = 0; i < d->n_clients; i++)
        if (d->clients[i]->stalled == REDIS_STALL_TICK)
            redis_resume(d->clients[i]);
}
