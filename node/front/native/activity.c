/* activity.c - the slow log of native requests, and the ACTIVITY message.
 *
 * The frontend keeps no state per request. The slow log's data is packed into
 * the tag of the request's origin, which the reply returns:
 *
 *   call number | row of the keyspace meter:11 | message type:8
 *
 * A client has a list of its requests' keys only if `slow-keys` is set. */
#include "node/front/native/native.h"

#include <ctype.h>
#include <stdlib.h>

#include "node/shell/resources/activity.h"
#include "proto/call/calls.h"
#include "proto/codec/top.h"
#include "rpc/types.h"

enum {
    CALL_SHIFT = NATIVE_TAG_TYPE_BITS + KEYSPACE_METER_BITS,
    GATHERINGS_MAX = 256, /* pending ACTIVITY and STATUS requests per loop */
};

struct request_key {
    TAILQ_ENTRY(request_key) next;
    uint64_t id;
    size_t size;
    uint8_t bytes[];
};

/* ---- requests ---- */

static void remember_key(struct client *c, const struct request *q)
{
    size_t size = MIN_OF(q->operation.key.size, (size_t)SLOW_ARGUMENT_BYTES);
    struct request_key *k = xmalloc(sizeof *k + size);

    k->id = q->from.id;
    k->size = size;
    memcpy(k->bytes, q->operation.key.data, size);
    TAILQ_INSERT_TAIL(&c->keys, k, next);
}

void native_note_request(struct client *c, struct request *q)
{
    struct loop *l = c->native->l;
    const struct operation *o = &q->operation;
    uint32_t row = KEYSPACE_METER_NONE;

    if (!operation_is(o->op, KIND_META))
        row = keyspace_meter_count(&l->keyspace_meter, shard_map(l->shard),
                                   q->keyspace);
    /* A retry is not another request, but a row in use must stay above 0. */
    if (c->is_retry && l->keyspace_meter.rows[row].requests > 1)
        l->keyspace_meter.rows[row].requests--;
    q->from.tag |= row << NATIVE_TAG_TYPE_BITS;
    if ((o->op == OP_CALL || o->op == OP_LOOK) && call_kind_of(o))
        q->from.tag |= (uint32_t)call_kind_of(o)->number << CALL_SHIFT;
    if (l->node->o.slow_keys && row != KEYSPACE_METER_NONE && o->key.size)
        remember_key(c, q);
}

void native_forget_keys(struct client *c)
{
    for (struct request_key *k; (k = TAILQ_FIRST(&c->keys)); free(k))
        TAILQ_REMOVE(&c->keys, k, next);
}

/* ---- replies ---- */

/* Unlinks and returns the saved key of request `id`, or NULL. The caller frees
 * it. */
static struct request_key *take_key(struct client *c, uint64_t id)
{
    struct request_key *k;

    TAILQ_FOREACH(k, &c->keys, next)
        if (k->id == id) {
            TAILQ_REMOVE(&c->keys, k, next);
            break;
        }
    return k;
}

static struct slice command_of(const struct effect *e, char *text, size_t size)
{
    const struct call_kind *call = call_kind(e->reply.to.tag >> CALL_SHIFT);
    const char *name = call ? call->name : operation_kind(e->reply.op)->name;
    size_t n = 0;

    for (; name[n] && n < size; n++)
        text[n] = (char)tolower((unsigned char)name[n]);
    return slice_of(text, n);
}

static const struct map_keyspace *keyspace_of(const struct loop *l,
                                              const struct effect *e)
{
    unsigned row =
        (e->reply.to.tag >> NATIVE_TAG_TYPE_BITS) % KEYSPACE_METER_ROWS;

    return l->shard ? keyspace_meter_find(&l->keyspace_meter,
                                          shard_map(l->shard), row)
                    : NULL;
}

static void note_slow(struct client *c, const struct effect *e, uint32_t us,
                      const struct request_key *key)
{
    struct loop *l = c->native->l;
    const struct map_keyspace *k = keyspace_of(l, e);
    enum status status = e->reply.reply.status;
    char command[32];
    struct slow_request r = {
        .duration_us = us,
        .command = command_of(e, command, sizeof command),
        .keyspace = slice_str(k ? k->name : ""),
        .user = login_context_name(&c->pass),
        .address = slice_str(c->pass.from),
        .error = slice_str(meter_is_error(status) ? status_name(status) : ""),
        .reply_bytes = e->reply.reply.value.size};

    r.arguments[r.n_arguments++] = r.command;
    if (key)
        r.arguments[r.n_arguments++] = slice_of(key->bytes, key->size);
    activity_note_slow(l, FRONTEND_NATIVE, &r);
}

void native_note_reply(struct client *c, const struct effect *e)
{
    struct request_key *key = take_key(c, e->reply.to.id);
    uint32_t us = node_last_us() - e->reply.to.at;

    /* Add a slow request to the slow log. Watches, waits and rejected requests
     * have no start time. The query for the rebalancing plan is excluded
     * because an open web console polls it. */
    if (e->reply.to.at && e->reply.op != OP_PLAN &&
        slow_log_is_slow(&c->native->l->node->slow_log, us))
        note_slow(c, e, us, key);
    if (key)
        free(key);
    if (top_meter_draw(&c->native->l->top, TOP_REPLY,
                       e->reply.reply.value.size))
        native_traffic_record_reply(c, e, keyspace_of(c->native->l, e));
}

/* ---- ACTIVITY ---- */

static void on_gathered(struct loop *l, struct origin to,
                        const struct activity *a)
{
    struct buf out = {0};

    l->statuses--;
    activity_encode(a, &out);
    native_send(l, to.conn, to.id, MESSAGE_ACTIVITY_REPLY, buf_slice(&out));
    buf_release(&out);
}

void native_on_activity(struct loop *l, uint64_t conn, uint64_t id,
                        struct slice payload)
{
    const struct origin to = {.conn = conn, .id = id};
    struct activity_request q;

    if (activity_request_decode(payload, &q) != STATUS_OK) {
        admin_error(l, conn, id, STATUS_BAD_MESSAGE,
                    "not a valid ActivityRequest");
    } else if (l->statuses >= GATHERINGS_MAX) {
        admin_error(l, conn, id, STATUS_BUSY,
                    "too many status requests are in progress");
    } else {
        l->statuses++;
        activity_gather(l, q, to, on_gathered);
    }
}
