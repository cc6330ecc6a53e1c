/* keyed_write.c - see keyed_write.h. */
#include "node/front/http/kv/keyed_write.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/json/document.h"
#include "node/front/http/claim.h"
#include "node/front/http/kv/format.h"
#include "node/front/traffic.h"
#include "proto/op/keyed_session.h"

struct keyed_write {
    struct claim claim;
    struct submission write;
    bool removes_key; /* then the response has no version */
    char keyspace[KEYSPACE_NAME_MAX + 1];
};

static void release(void *user)
{
    struct keyed_write *w = user;

    claim_release(&w->claim);
    submission_cancel(&w->write);
    blob_unref(w->write.request.memory);
    free(w);
}

static void respond(const struct keyed_write *w, const struct reply *r)
{
    const enum op op = w->write.request.operation.op;
    char fields[sizeof KV_SANDBOX + 32] = KV_SANDBOX;

    if (r->version && !w->removes_key)
        snprintf(fields, sizeof fields, KV_SANDBOX "ETag: \"%" PRIu64 "\"\r\n",
                 r->version);
    exchange_respond(w->write.x, (struct http_response){
        .code = op == OP_INCR ? 200 : 204, .fields = fields,
        .body = op == OP_INCR ? r->value : slice_str("")});
}

static void on_written(struct submission *s, const struct reply *r)
{
    struct keyed_write *w = CONTAINER_OF(s, struct keyed_write, write);
    const bool document = s->request.operation.op == OP_CALL;
    char detail[DOCUMENT_DETAIL_SIZE];
    struct coat_reply result = {.status = (enum coat_status)r->status,
                                .value = kv_bytes(r->value),
                                .detail = r->detail ? r->detail : ""};

    if (document)
        result = document_decode(&result, detail);
    if (result.status == COAT_OK)
        respond(w, r);
    else if (r->status == STATUS_EXPIRED ||
             (w->claim.repeated && keyed_is_inconclusive(&r->operation)))
        kv_fail(s->x, COAT_UNKNOWN, "");
    else if (document)
        kv_fail_document(s->x, result.status, result.detail);
    else
        kv_fail(s->x, result.status, result.detail);
    release(w);
}

static void on_claimed(struct claim *c, bool granted)
{
    struct keyed_write *w = CONTAINER_OF(c, struct keyed_write, claim);

    if (!granted) {
        release(w);
        return;
    }
    w->write.request.session = c->session;
    w->write.request.deadline = c->submission.request.deadline;
    w->write.patience = c->submission.patience;
    submission_start(&w->write);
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

void kv_keyed_write(struct exchange *x, struct slice idempotency_key,
                    const struct kv_query *q, const struct operation *o,
                    bool removes_key)
{
    static const struct exchange_events events = {.cancel = release};
    const char *why = NULL;
    enum status st = operation_check(o, &why);
    struct request copy = {.operation = *o};
    struct keyed_write *w;

    if (st != STATUS_OK) {
        kv_fail(x, (enum coat_status)st, why ? why : "");
        return;
    }
    w = xcalloc(1, sizeof *w);
    w->removes_key = removes_key;
    snprintf(w->keyspace, sizeof w->keyspace, "%s",
             kv_query_string(q, KV_KEYSPACE));
    copy.keyspace = slice_str(w->keyspace);
    sample(x, &copy);
    copy.memory = blob_new(operation_bytes(o));
    operation_write(o, copy.memory->data);
    copy.operation.key.data = copy.memory->data + OPERATION_HEADER_BYTES;
    copy.operation.value.data = copy.operation.key.data + o->key.size;
    w->write = (struct submission){.x = x, .request = copy, .done = on_written};
    claim_add(&w->claim, copy.keyspace);
    claim_add(&w->claim, blob_slice(copy.memory));
    exchange_defer(x, &events, w);
    claim_start(&w->claim, x, idempotency_key,
                MS((uint64_t)q->number[KV_TIMEOUT_MS]),
                !q->text[KV_TIMEOUT_MS].data, on_claimed);
}
