/* deferred.c - see deferred.h. */
#include "node/core/order/deferred.h"

#include <stdlib.h>

#include "node/core/shard_state.h"
#include "proto/call/calls.h"

void *deferred_new_in(size_t size, const struct routed *q)
{
    struct deferred_request *x = xcalloc(1, size);
    struct reader in;

    x->q = *q;
    x->session = *q->session;
    x->operation = *q->operation;
    x->bytes = operation_bytes(q->operation);
    if (operation_lies_in(q->operation, q->memory)) {
        x->memory = blob_ref(q->memory);
    } else {
        x->memory = blob_new(x->bytes);
        operation_write(q->operation, x->memory->data);
        in = reader_of(blob_slice(x->memory));
        if (operation_decode(&in, &x->operation) != STATUS_OK)
            abort(); /* it was encoded just now */
    }
    x->q.operation = &x->operation;
    x->q.session = &x->session;
    x->q.memory = NULL; /* x->memory holds the reference */
    return x;
}

void deferred_free(struct deferred_request *x)
{
    blob_unref(x->memory);
    free(x);
}

bool deferred_is_disconnected(struct shard *s, const struct deferred_request *x)
{
    const struct peer *p;

    if (!(x->q.from.conn & ORIGIN_PEER))
        return false;
    p = peers_of_origin(s, x->q.from.conn);
    return !p || !p->up[CHANNEL_BULK] || x->q.from.conn != peers_origin(p);
}

bool deferred_is_orphan(struct shard *s, const struct deferred_request *x)
{
    const struct call_kind *kind;

    if (deferred_is_disconnected(s, x))
        return true;
    if (!(x->q.from.conn & ORIGIN_PEER) || x->operation.op != OP_CALL)
        return false;
    kind = call_kind_of(&x->operation);
    return kind && kind->traits & CALL_BLOCKS &&
           peers_of_origin(s, x->q.from.conn)->liveness.silent;
}

void deferred_insert(struct deferred_queue *queue,
                     struct deferred_request *after, struct deferred_request *x)
{
    struct deferred_request **at = after ? &after->next : &queue->head;

    x->next = *at;
    *at = x;
    if (!x->next)
        queue->last = x;
    queue->n++;
    queue->bytes += x->bytes;
}

void deferred_push(struct deferred_queue *queue, struct deferred_request *x)
{
    deferred_insert(queue, queue->head ? queue->last : NULL, x);
}

struct deferred_request *deferred_pop(struct deferred_queue *queue)
{
    struct deferred_request *x = queue->head;

    if (x) {
        queue->head = x->next;
        queue->n--;
        queue->bytes -= x->bytes;
    }
    return x;
}

void deferred_clear(struct deferred_queue *queue)
{
    while (queue->head)
        deferred_free(deferred_pop(queue));
}
