/* lock.c - acquires, renews and releases a lock. */
#include <limits.h>
#include <stdlib.h>

#include "client/lease.h"
#include "client/stream/acquire.h"
#include "node/front/authorize.h"
#include "node/front/http/idempotency.h"
#include "node/front/http/kv/format.h"
#include "node/front/http/kv/kv.h"
#include "node/front/http/kv/pool.h"
#include "node/front/once_id.h"

/* Half of a pooled client's requests, so that holders can always release. */
enum { WAITS_MAX = 2048 };

struct lock_request {
    struct exchange *x; /* NULL after the response, or a disconnect */
    struct kv_client *client;
    struct acquisition *acquisition; /* NULL unless one is in progress */
    uint64_t ttl;
    bool takes, waits;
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
    if (r->status == COAT_NOT_MET && !r->lost)
        exchange_error(k->x, 409, "NOT_MET", r->detail, false);
    else if (r->status == COAT_CANCELLED)
        kv_fail(k->x, COAT_UNAVAILABLE, "the node is stopping");
    else if (r->status)
        kv_fail(k->x, r->status, r->detail);
    else if (k->takes)
        grant(k, r);
    else
        exchange_respond(k->x, (struct http_response){.code = 204});
    k->x = NULL;
}

static enum coat_status submit(struct lock_request *k, const struct kv_query *q,
                               const struct once *id)
{
    const struct login_context *login = exchange_login(k->x);
    const struct slice owner = q->text[KV_OWNER];
    struct acquire_request a = {
        .name = kv_bytes(q->text[KV_KEY]),
        .owner = owner.data ? kv_bytes(owner) : COAT_STR(login->from),
        .owner_id = owner.data ? once_of_id(login, owner) : (struct once){0},
        .id = *id,
        .token = (uint64_t)q->number[KV_TOKEN],
        .ttl = k->ttl,
        .patience = (uint64_t)q->number[KV_WAIT_MS],
        .how.timeout = (unsigned)q->number[KV_TIMEOUT_MS],
        .on_result = on_acquired,
        .on_freed = on_freed,
        .user = k};

    a.how.lane = k->client->last_lane = k->client->last_lane % UINT_MAX + 1;
    return acquire_start(k->client->library, &a, &k->acquisition);
}

/* Returns why the request is refused, or NULL. */
static const char *check(const struct http_request *r,
                         enum kv_operation operation, struct kv_query *q)
{
    if (!kv_query_parse(r, operation, q))
        return q->error;
    if (operation != KV_UNLOCK && q->number[KV_TTL_MS] < LOCK_TTL_MIN)
        return "a lock requires ?ttl_ms=N, with at least 10";
    if (operation != KV_LOCK && !q->number[KV_TOKEN])
        return "PUT and DELETE require ?token=N; use POST to acquire a lock";
    return NULL;
}

static void start(struct exchange *x, struct kv_client *client,
                  const struct kv_query *q, const struct once *id)
{
    static const struct exchange_events events = {.cancel = on_cancel,
                                                  .stopping = on_stopping};
    struct lock_request *k = xmalloc(sizeof *k);
    enum coat_status st;

    *k = (struct lock_request){.x = x,
                               .client = client,
                               .ttl = (uint64_t)q->number[KV_TTL_MS],
                               .takes = !q->number[KV_TOKEN],
                               .waits = q->number[KV_WAIT_MS]};
    client->lock_waits += k->waits;
    if (client->lock_waits > WAITS_MAX) {
        kv_fail(x, COAT_BUSY,
                "too many requests of this user and host are "
                "waiting for locks");
    } else if ((st = submit(k, q, id))) {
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
    struct kv_client *client;
    struct once id;

    if (why)
        kv_fail(x, COAT_INVALID, why);
    else if (idempotency_parse(x, r, &id) &&
             (client = kv_pool_acquire(x, r, operation, &q)))
        start(x, client, &q, &id);
    buf_release(&q.storage);
}
