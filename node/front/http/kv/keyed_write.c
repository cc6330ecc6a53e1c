/* keyed_write.c - see keyed_write.h. */
#include "node/front/http/kv/keyed_write.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/front/http/kv/format.h"
#include "node/front/traffic.h"
#include "proto/op/keyed_session.h"

struct keyed_write {
    struct claim claim;
    struct submission write;
    const struct keyed_events *events;
    void *user;
    char keyspace[KEYSPACE_NAME_MAX + 1];
};

static void release(struct keyed_write *w)
{
    claim_release(&w->claim);
    submission_cancel(&w->write);
    blob_unref(w->write.request.memory);
    free(w);
}

static void drop(void *write)
{
    struct keyed_write *w = write;

    w->events->on_reply(NULL, w->user);
    release(w);
}

static void on_written(struct submission *s, const struct reply *r)
{
    struct keyed_write *w = CONTAINER_OF(s, struct keyed_write, write);
    struct coat_reply result = {.status = (enum coat_status)r->status,
                                .value = kv_bytes(r->value),
                                .version = r->version,
                                .detail = r->detail ? r->detail : ""};

    if (r->status == STATUS_EXPIRED ||
        (w->claim.repeated && keyed_is_inconclusive(&r->operation)))
        result = (struct coat_reply){.status = COAT_UNKNOWN, .detail = ""};
    w->events->on_reply(&result, w->user);
    release(w);
}

/* The native frontend samples all other requests of the REST API. */
static void sample(struct exchange *x, const struct request *q)
{
    struct loop *l = exchange_loop(x);
    const struct operation *o = &q->operation;

    if (!top_meter_draw(&l->top, TOP_REQUEST, o->key.size + o->value.size))
        return;
    top_meter_key(&l->top, o->key, 1);
    traffic_record(l, exchange_login(x), &q->keyspace);
}

static void on_claimed(struct claim *c, bool granted)
{
    struct keyed_write *w = CONTAINER_OF(c, struct keyed_write, claim);

    if (!granted) {
        drop(w);
        return;
    }
    if (c->guarded) {
        w->events->on_guarded(&w->write.request.operation, w->user);
        release(w);
        return;
    }
    sample(w->write.x, &w->write.request);
    w->write.request.session = c->session;
    w->write.request.deadline = c->submission.request.deadline;
    w->write.patience = c->submission.patience;
    submission_start(&w->write);
}

void kv_keyed_write(struct exchange *x, struct slice key,
                    const struct kv_query *q, const struct operation *o,
                    const struct keyed_events *events, void *user)
{
    static const struct exchange_events of_exchange = {.cancel = drop};
    const char *why = NULL;
    enum status st = operation_check(o, &why);
    struct request copy = {.operation = *o};
    struct keyed_write *w;

    if (st != STATUS_OK) {
        kv_fail(x, (enum coat_status)st, why ? why : "");
        events->on_reply(NULL, user);
        return;
    }
    w = xcalloc(1, sizeof *w);
    w->events = events;
    w->user = user;
    snprintf(w->keyspace, sizeof w->keyspace, "%s",
             kv_query_string(q, KV_KEYSPACE));
    copy.keyspace = slice_str(w->keyspace);
    copy.memory = blob_new(operation_bytes(o));
    operation_write(o, copy.memory->data);
    copy.operation.key.data = copy.memory->data + OPERATION_HEADER_BYTES;
    copy.operation.value.data = copy.operation.key.data + o->key.size;
    w->write = (struct submission){.x = x, .request = copy, .done = on_written};
    claim_add(&w->claim, copy.keyspace);
    claim_add(&w->claim, blob_slice(copy.memory));
    exchange_defer(x, &of_exchange, w);
    claim_start(&w->claim, x, key, MS((uint64_t)q->number[KV_TIMEOUT_MS]),
                !q->text[KV_TIMEOUT_MS].data, on_claimed);
}
