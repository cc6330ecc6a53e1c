/* pool.c - see pool.h. */
#include "node/front/http/kv/pool.h"

#include <stdlib.h>

#include "node/front/http/kv/backlog.h"

enum {
    RUNNING_SCANS_MAX = 64, /* per client */
    RUNNING_DELETES_MAX = 4, /* of ranges; each has up to 513 requests */
};

static_assert((int)KV_TIMEOUT_DEFAULT_MS == POOL_TIMEOUT_MS);

struct kv_pool {
    struct pool pool;
    struct kv_backlog backlog;
    struct kv_queue waiting; /* requests that need a new client */
    uv_idle_t wakeup;        /* resumes requests outside library callbacks */
};

static bool has_room(const struct kv_client *c)
{
    if (c->deletes)
        return c->users < RUNNING_DELETES_MAX;
    return c->keyspace[0] ? c->users < POOL_REQUESTS_MAX
                          : c->scans < RUNNING_SCANS_MAX;
}

/* Returns a queue whose first request can run, or NULL. The least recently used
 * client goes first, so the clients take turns. */
static struct kv_queue *ready_queue(struct kv_pool *p)
{
    struct kv_client *c;

    TAILQ_FOREACH_REVERSE(c, &p->pool.clients, kv_clients, link)
        if (!TAILQ_EMPTY(&c->waiting) && has_room(c))
            return &c->waiting;
    if (!TAILQ_EMPTY(&p->waiting) && pool_can_add(&p->pool))
        return &p->waiting;
    return NULL;
}

static void on_wakeup(uv_idle_t *wakeup)
{
    struct kv_queue *queue;

    while ((queue = ready_queue(wakeup->data)))
        kv_backlog_resume(queue);
    uv_idle_stop(wakeup);
}

static void *make(struct loop *l)
{
    struct kv_pool *p = xcalloc(1, sizeof *p);

    pool_init(&p->pool, l);
    TAILQ_INIT(&p->waiting);
    uv_idle_init(l->uv, &p->wakeup);
    p->wakeup.data = p;
    return p;
}

/* Ends overdue waits. */
static void tick(void *state)
{
    struct kv_pool *p = state;
    const instant now = node_now();
    struct kv_client *c;

    TAILQ_FOREACH(c, &p->pool.clients, link)
        kv_backlog_expire(&c->waiting, now,
                          pool_patient_until(&p->pool, c->keyspace),
                          "timed out waiting for earlier requests of this user "
                          "and host");
    kv_backlog_expire(&p->waiting, now, pool_patient_until(&p->pool, ""),
                      "too many logins and keyspaces are in use at once");
    pool_tick(&p->pool);
}

static void on_wakeup_closed(uv_handle_t *wakeup)
{
    free(wakeup->data);
}

static void stop(void *state)
{
    struct kv_pool *p = state;

    pool_close(&p->pool);
    uv_close((uv_handle_t *)&p->wakeup, on_wakeup_closed);
}

static const struct exchange_module module = {
    .make = make, .tick = tick, .stop = stop};

/* Returns the queue in which a request for `c` must wait, or NULL if it can
 * run. `c` is NULL if the request needs a new client. */
static struct kv_queue *queue_for(struct kv_pool *p, struct kv_client *c,
                                  enum kv_operation operation)
{
    struct kv_queue *queue = c ? &c->waiting : &p->waiting;

    if (c && operation == KV_WATCH)
        return NULL;
    if (!TAILQ_EMPTY(queue) && !p->backlog.resuming)
        return queue;
    return (c ? has_room(c) : pool_can_add(&p->pool)) ? NULL : queue;
}

struct kv_client *kv_pool_acquire(struct exchange *x,
                                  const struct http_request *r,
                                  enum kv_operation operation,
                                  struct kv_query *q)
{
    const bool stream = operation == KV_SCAN || operation == KV_WATCH;
    struct pool_need need = {
        .login = exchange_login(x),
        .keyspace = stream ? "" : kv_query_string(q, KV_KEYSPACE),
        .patient = !q->text[KV_TIMEOUT_MS].data,
        .deletes = operation == KV_DELETE_RANGE};
    int64_t *timeout_ms = &q->number[KV_TIMEOUT_MS];
    struct kv_pool *p = exchange_loop_state(x, &module);
    struct kv_client *c = pool_find(&p->pool, &need);
    struct kv_queue *queue = queue_for(p, c, operation);

    if (!p->pool.l->shard) {
        exchange_fail(x, STATUS_NOT_INITIALISED, NULL);
        return NULL;
    }
    if (queue) {
        kv_backlog_add(&p->backlog, queue, x, r, MS((uint64_t)*timeout_ms),
                       need.patient);
        return NULL;
    }
    if (p->backlog.resuming && operation != KV_SCAN && !need.deletes) {
        duration left = instant_since(p->backlog.deadline, node_now());
        *timeout_ms = MAX_OF((int64_t)left.ms, INT64_C(1));
    }
    return pool_acquire(&p->pool, c, &need);
}

void kv_pool_release(struct kv_client *c)
{
    struct kv_pool *p =
        c->pool ? CONTAINER_OF(c->pool, struct kv_pool, pool) : NULL;

    pool_release(c);
    if (p && p->backlog.bytes)
        uv_idle_start(&p->wakeup, on_wakeup);
}
