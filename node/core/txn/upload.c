/* upload.c - gathers a large request for a coordinator, which comes in parts
 * (node/core/request/large_write.c).
 *
 * These parts are never logged. If the leader changes, the request that
 * completes them gets BUSY, and the sender begins again. A shard holds at most
 * one and a quarter times the largest request. */
#include "node/core/txn/coordinator_private.h"

#include <stdlib.h>

#include "node/machine/state/parts.h"
#include "proto/base/path_count.h"

struct upload {
    struct upload *next;
    uint64_t id;
    uint32_t total, have;
    size_t key_size;     /* `memory` holds the key, then the value */
    struct blob *memory;
    instant until;
};

static struct upload **place_of(struct coordinators *all, uint64_t id)
{
    struct upload **at = &all->uploads;

    while (*at && (*at)->id != id)
        at = &(*at)->next;
    return at;
}

static void drop(struct upload **at)
{
    struct upload *u = *at;

    *at = u->next;
    blob_unref(u->memory);
    free(u);
}

void uploads_expire(struct coordinators *all, instant now)
{
    for (struct upload **at = &all->uploads; *at;) {
        if (instant_reached(now, (*at)->until)) {
            drop(at);
            continue;
        }
        shard_wake_by(&all->next, (*at)->until);
        at = &(*at)->next;
    }
}

static enum status begin(struct shard *s, const struct part *x,
                         struct slice key, struct upload **at)
{
    size_t most = s->o.transaction_bytes_max;
    size_t bytes = s->coordinators->bytes + x->total;

    if (x->total > most)
        return STATUS_TOO_LARGE;
    for (const struct upload *u = s->coordinators->uploads; u; u = u->next)
        bytes += u->total;
    if (bytes > most + most / 4)
        return STATUS_BUSY;
    *at = xmalloc(sizeof **at);
    **at = (struct upload){.id = x->id, .total = x->total, .key_size = key.size,
                           .memory = blob_new(key.size + x->total)};
    if (key.size)
        memcpy((*at)->memory->data, key.data, key.size);
    return STATUS_OK;
}

static void take_part(struct shard *s, const struct routed *q,
                      struct effects *fx)
{
    struct upload **at = place_of(s->coordinators, q->operation->argument), *u;
    struct reply reply = {0};
    struct part x;

    if (!part_decode(q->operation, &x))
        reply.status = STATUS_INVALID;
    else if (!*at && !x.at)
        reply.status = begin(s, &x, q->operation->key, at);
    u = reply.status ? NULL : *at;
    if (u && x.total == u->total && x.at == u->have) {
        memcpy(u->memory->data + u->key_size + x.at, x.bytes.data,
               x.bytes.size);
        u->have += (uint32_t)x.bytes.size;
    }
    if (u) {
        u->until = instant_add(s->now, MS(PARTS_IDLE_MS));
        shard_wake_by(&s->coordinators->next, u->until);
        reply.argument = u->have;
    }
    replies_send(s, q->from, OP_PART, &reply, fx);
}

void upload_receive(struct shard *s, struct replica *r, const struct routed *q,
                    struct effects *fx)
{
    struct upload **at = place_of(s->coordinators, q->operation->argument);
    struct reader in = reader_of(q->operation->value);
    struct routed whole = *q;
    struct operation o;

    if (q->operation->op == OP_PART) {
        take_part(s, q, fx);
        return;
    }
    if (!*at || (*at)->have < (*at)->total || operation_decode(&in, &o) ||
        !(o.flags & OPERATION_ANY_GROUP)) {
        replies_refuse(s, q->from, routed_op(q), q->group, STATUS_BUSY, fx);
        return;
    }
    whole.memory = (*at)->memory;
    o.key = slice_of(whole.memory->data, (*at)->key_size);
    o.value = slice_of(whole.memory->data + o.key.size, (*at)->total);
    whole.operation = &o;
    COUNT_PATH(transaction_in_parts, true);
    txn_queue(s, r, &whole, fx);
    drop(at);
}
