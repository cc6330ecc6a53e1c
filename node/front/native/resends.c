/* resends.c - keeps a backlog from making clients' requests run twice.
 *
 * The library resends a request after a second of silence. So a client that
 * waits is told which groups are making progress. The library of 0.5.0 cannot
 * be told, but it accepts the reply to any attempt with the same ID, so its
 * copies are dropped. */
#include "node/front/native/native.h"

#include "node/core/txn/progress.h"
#include "proto/codec/report.h"
#include "rpc/types.h"

enum { TELL_TICKS = 2, BUSY_MS = 2 * PROGRESS_EVERY_MS };
enum { STUCK_TICKS = 5, EXEMPT_TICKS = 30 };

/* A client that is held to its share cannot probe, so it hears from the node at
 * each tick, and its unread requests advance in any group. If it gets no reply,
 * it is exempted: requests for a stuck group must not keep out its others. */
void native_tell_progress(struct native *d)
{
    const struct frame_header h = {.kind = FRAME_ONEWAY,
                                   .type = MESSAGE_PROGRESS};
    const struct shard *s = d->l->shard;
    const bool is_due = s && !(d->l->ticks % TELL_TICKS);
    struct buf groups = {0}, all = {0};

    if (is_due)
        progress_list_groups(s, &groups);
    for (unsigned i = 0; is_due && i < shard_map(s)->n_groups; i++) {
        buf_u32(&all, shard_map(s)->groups[i].id);
        buf_u32(&all, shard_map(s)->groups[i].id | PROGRESS_STALE);
    }
    for (uint32_t i = 0; i < d->count; i++) {
        struct client *c = d->v[i];
        const struct slice part = buf_slice(c->limited ? &all : &groups);
        if (!c->conn || !c->takes_progress)
            continue;
        if ((c->limited || (part.size && c->under_way > c->waits)) &&
            !c->ending && conn_pending(c->conn) < NATIVE_HOLD_BYTES)
            (void)conn_send(c->conn, &h, &part, 1, CONN_NORMAL);
        c->exempt -= c->exempt > 0;
        if (c->limited && d->l->ticks - c->paced_at >= STUCK_TICKS) {
            c->exempt = EXEMPT_TICKS;
            native_pace(c);
        }
        c->limited &= !c->exempt && (c->paused || !is_due);
    }
    buf_release(&groups);
    buf_release(&all);
}

/* Returns NULL unless the client is an old library. A request that loses its
 * place to another one only gets a copy. */
static struct unanswered *place_of(const struct client *c, uint64_t id)
{
    const uint64_t odd = UINT64_C(0x9e3779b97f4a7c15);

    if (!c->reports || c->takes_progress)
        return NULL;
    return &c->native->unanswered[((c->place * odd + id) * odd >> 32) %
                                  NATIVE_UNANSWERED_MAX];
}

bool native_is_copy(struct client *c, const struct request *q)
{
    struct unanswered *u = place_of(c, q->from.id);
    const struct shard *s = c->native->l->shard;
    const enum op op = q->operation.op;

    if (!u || !s ||
        (op != OP_GET && op != OP_LOOK && op != OP_SCAN && op != OP_EVAL))
        return false;
    if (u->conn == q->from.conn && u->id == q->from.id)
        return instant_since(node_now(), progress_reported(s, q->keyspace)).ms <
               BUSY_MS;
    *u = (struct unanswered){q->from.conn, q->from.id};
    return false;
}

void native_answered(struct client *c, uint64_t id)
{
    struct unanswered *u = place_of(c, id);

    if (u && u->id == id)
        *u = (struct unanswered){0};
}
