/* traffic.c - samples native requests and their replies for `top --by`.
 *
 * This includes the REST API, which uses the client library.
 *
 * A reply does not carry its key, and only the reply shows that a value is
 * large. So each request that may return a value appends its key to a bounded
 * log of the loop, which is searched only for a sampled reply. */
#include "node/front/traffic.h"

#include "node/front/native/native.h"
#include "proto/call/eval.h"

/* Follows the key in the log, which is read backwards. */
struct trailer {
    uint64_t id;
    uint32_t place, key_size;
};

_Static_assert(NATIVE_KEY_LOG_BYTES >= KEY_BYTES_MAX + sizeof(struct trailer),
               "every key fits");

static bool has_keys(enum op op)
{
    return op != OP_SCAN && op != OP_LEAVE && op != OP_BACKUP &&
           op != OP_RESTORE && op != OP_ARCHIVE && !operation_is(op, KIND_META);
}

static void log_key(const struct client *c, uint64_t id, struct slice key)
{
    struct native *d = c->native;
    struct native_key_log *log = &d->key_logs[d->key_log];
    const struct trailer t = {id, c->place, (uint32_t)key.size};
    uint8_t *at;

    if (log->size + key.size + sizeof t > sizeof log->bytes) {
        if (key.size > KEY_BYTES_MAX)
            return;
        d->key_log ^= 1;
        log = &d->key_logs[d->key_log];
        log->size = 0;
    }
    at = log->bytes + log->size;
    log->size += key.size + sizeof t;
    memcpy(at + key.size, &t, sizeof t);
    if (key.size)
        memcpy(at, key.data, key.size);
}

/* Returns an empty key if the log no longer has the request. */
static struct slice find_key(const struct client *c, uint64_t id)
{
    const struct native *d = c->native;
    struct trailer t;

    for (unsigned i = 0; i < ARRAY_LEN(d->key_logs); i++) {
        const struct native_key_log *log = &d->key_logs[d->key_log ^ i];
        for (size_t at = log->size; at;) {
            memcpy(&t, log->bytes + at - sizeof t, sizeof t);
            at -= sizeof t + t.key_size;
            if (t.id == id && t.place == c->place)
                return slice_of(log->bytes + at, t.key_size);
        }
    }
    return slice_str("");
}

static __attribute__((noinline)) void record_request(const struct client *c,
                                                     const struct request *q)
{
    struct loop *l = c->native->l;
    const struct operation *o = &q->operation;

    /* Skip retries, and the management of sessions and of the cluster. */
    if (c->is_retry || o->op == OP_LEAVE || operation_is(o->op, KIND_META))
        return;
    if (has_keys(o->op))
        operation_user_keys(o, top_meter_visit, &l->top);
    traffic_record(l, &c->pass, &q->keyspace);
}

void native_traffic_request(struct client *c, const struct request *q)
{
    const struct operation *o = &q->operation;

    if (top_meter_draw(&c->native->l->top, TOP_REQUEST,
                       o->key.size + o->value.size))
        record_request(c, q);
    if (o->op != OP_SET || o->flags)
        log_key(c, q->from.id, o->key);
}

void native_traffic_record_reply(struct client *c, const struct effect *e,
                                 const struct map_keyspace *k)
{
    struct loop *l = c->native->l;
    struct slice keyspace = slice_str(k ? k->name : "");

    if (operation_is(e->reply.op, KIND_META))
        return;
    if (has_keys(e->reply.op))
        top_meter_key(&l->top, find_key(c, e->reply.to.id), 1);
    traffic_record(l, &c->pass, k ? &keyspace : NULL);
}

void native_traffic_watch(struct client *c, size_t bytes)
{
    if (top_meter_draw(&c->native->l->top, TOP_REPLY, bytes))
        traffic_record(c->native->l, &c->pass, NULL);
}
