/* resends.c - keeps a backlog from making clients' requests run twice.
 *
 * The library resends a request after a second of silence. So a client that
 * waits is told which groups are making progress. The library of 0.5.0 cannot
 * be told, but it accepts the reply to any attempt with the same ID, so its
 * copies are dropped. */
#include "node/front/native/native.h"

#include "node/core/txn/progress.h"
#include "rpc/types.h"

enum { TELL_TICKS = 2, BUSY_MS = 2 * PROGRESS_EVERY_MS };

void native_tell_progress(struct native *d)
{
    const struct frame_header h = {.kind = FRAME_ONEWAY,
                                   .type = MESSAGE_PROGRESS};
    struct buf groups = {0};

    if (d->l->shard && !(d->l->ticks % TELL_TICKS))
        progress_list_groups(d->l->shard, &groups);
    for (uint32_t i = 0; groups.size && i < d->count; i++) {
        const struct client *c = d->v[i];
        const struct slice part = buf_slice(&groups);
        if (c->conn && c->takes_progress && c->under_way > c->waits &&
            !c->ending && conn_pending(c->conn) < NATIVE_HOLD_BYTES)
            (void)conn_send(c->conn, &h, &part, 1, CONN_NORMAL);
    }
    buf_release(&groups);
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
