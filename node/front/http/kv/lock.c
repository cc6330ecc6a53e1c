/* lock.c - acquires, renews and releases a lock. */
#include <limits.h>
#include <stdlib.h>

#include "client/lease.h"
#include "client/stream/acquire.h"
#include "node/front/authorize.h"
#include "node/front/http/kv/format.h"
#include "node/front/http/kv/kv.h"
#include "node/front/http/kv/pool.h"

/* Half of a pooled client's requests, so that holders can always release. */
enum { WAITS_MAX = 2048 };

struct lock_request {
    struct exchange *x; /* NULL after the response, or a disconnect */
    struct kv_client *client;
    struct acquisition *acquisition; /* NULL unless one is in progress */
    uint64_t ttl;
    bool waits;
};

static void on_freed(void *user)
{
    struct lock_request *k = user;

    k->client->lock_waits -= k->waits;
    kv_pool_release(k->client);
    free(k);
}

static void on_cancel(void *user)
{
    struct lock_request *k = user;

    k->x = NULL;
    if (k->acquisition)
        acquire_cancel(k->acquisition);
}

static void on_stopping(void *user)
{
    struct lock_request *k = user;

    if (k->acquisition && k->waits)
        acquire_cancel(k->acquisition);
}

static void grant(const struct lock_request *k, const struct acquire_result *r)
{
    const uint64_t end = lease_end(r->asked_at, k->ttl), now = lease_now();
    struct buf json = {0};

    kv_format_number(&json, "{\"token\":\"", r->token);
    kv_format_number(&json, "\",\"valid_ms\":", end - MIN_OF(end, now));
    json_text_raw(&json, "}\n");
    exchange_json(k->x, 200, buf_slice(&json));
    buf_release(&json);
}

static void on_acquired(const struct acquire_result *r, void *user)
{
    struct lock_request *k = user;

    k->acquisition = NULL;
    if (!k->x)
        return;
    if (r->status == COAT_NOT_MET)
        exchange_error(k->x, 409, "NOT_MET", r->detail, false);
    else if (r->status == COAT_CANCELLED)
        kv_fail(k->x, COAT_UNAVAILABLE, "the node is stopping");
    else if (r->status)
        kv_fail(k->x, r->status, r->detail);
    else
        grant(k, r);
    k->x = NULL;
}

/* Handles the reply to a renewal or a release. */
static void on_reply(const struct coat_reply *reply, void *user)
{
    struct lock_request *k = user;

    if (k->x &&
        (reply->status == COAT_NOT_MET || reply->status == COAT_NOT_FOUND))
        kv_fail(k->x, COAT_NOT_MET, "the lock is not held with this token");
    else if (k->x && reply->status)
        kv_fail(k->x, reply->status, reply->detail);
    else if (k->x)
        exchange_respond(k->x, (struct http_response){.code = 204});
    on_freed(k);
}

static enum coat_status submit(struct lock_request *k,
                               enum kv_operation operation,
                               const struct kv_query *q)
{
    struct coat_client *c = k->client->library;
    const struct coat_write with = {.flags = COAT_IF_VERSION,
                                    .ttl = k->ttl,
                                    .if_version =
                                        (uint64_t)q->number[KV_TOKEN]};
    struct acquire_request a = {
        .name = kv_bytes(q->text[KV_KEY]),
        .owner = q->text[KV_OWNER].data ? kv_bytes(q->text[KV_OWNER])
                                        : COAT_STR(exchange_login(k->x)->from),
        .ttl = k->ttl,
        .patience = (uint64_t)q->number[KV_WAIT_MS],
        .how.timeout = (unsigned)q->number[KV_TIMEOUT_MS],
        .on_result = on_acquired,
        .on_freed = on_freed,
        .user = k};

    a.how.lane = k->client->last_lane = k->client->last_lane % UINT_MAX + 1;
    if (operation == KV_RENEW)
        return coat_expire(c, a.name, &with, &a.how, on_reply, k);
    if (operation == KV_UNLOCK)
        return coat_delete_with(c, a.name, &with, &a.how, on_reply, k);
    return acquire_start(c, &a, &k->acquisition);
}

/* Returns why the request is refused, or NULL. */
static const char *check(const struct http_request *r,
                         enum kv_operation operation, struct kv_query *q)
{
    struct slice unused;

    if (!kv_query_parse(r, operation, q))
        return q->error;
    if (operation != KV_UNLOCK && q->number[KV_TTL_MS] < LOCK_TTL_MIN)
        return "a lock requires ?ttl_ms=N, with at least 10";
    if (operation != KV_LOCK && !q->number[KV_TOKEN])
        return "PUT and DELETE require ?token=N; use POST to acquire a lock";
    if (http_field(r, "idempotency-key", &unused))
        return "a request for a lock takes no Idempotency-Key";
    return NULL;
}

static void start(struct exchange *x, struct kv_client *client,
                  enum kv_operation operation, const struct kv_query *q)
{
    static const struct exchange_events events = {.cancel = on_cancel,
                                                  .stopping = on_stopping};
    struct lock_request *k = xmalloc(sizeof *k);
    enum coat_status st;

    *k = (struct lock_request){.x = x,
                               .client = client,
                               .ttl = (uint64_t)q->number[KV_TTL_MS],
                               .waits = q->number[KV_WAIT_MS]};
    client->lock_waits += k->waits;
    if (client->lock_waits > WAITS_MAX) {
        kv_fail(x, COAT_BUSY,
                "too many requests of this user and host are "
                "waiting for locks");
    } else if ((st = submit(k, operation, q))) {
        kv_fail(x, st, coat_client_refusal(client->library));
    } else {
        exchange_defer(x, &events, k);
        return;
    }
    on_freed(k);
}

void kv_lock(struct exchange *x, const struct http_request *r)
{
    const enum kv_operation operation = r->method == HTTP_POST  ? KV_LOCK
                                        : r->method == HTTP_PUT ? KV_RENEW
                                                                : KV_UNLOCK;
    struct kv_query q;
    const char *why = check(r, operation, &q);
    struct kv_client *client =
        why ? NULL : kv_pool_acquire(x, r, operation, &q);

    if (why)
        kv_fail(x, COAT_INVALID, why);
    else if (client)
        start(x, client, operation, &q);
    buf_release(&q.storage);
}
