/* pool.c - see pool.h. */
#include "node/front/http/kv/pool.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/core/budget.h"
#include "node/core/txn/progress.h"
#include "node/front/authorize.h"
#include "node/front/doors.h"
#include "node/front/http/kv/backlog.h"

enum {
    /* Below this pool size, each source host gets a client of its own. From
     * then on, new clients are shared among hosts. */
    BY_HOST_MAX = 64,
    POOLED_MAX = 256,
    REQUESTS_MAX = 4096, /* the native frontend's limit per connection */
    RUNNING_SCANS_MAX = 64, /* per client */
    RUNNING_DELETES_MAX = 4, /* of ranges; each has up to 513 requests */
    IDLE_TICKS = 300,
    FRESH_MS = 2000, /* a late answer shows this long that its group works */
};

static const char shared_address[] = "http:0";

struct pooled {
    struct kv_client client;
    struct pool *pool;
    struct login_context login; /* a copy; its address has port 0 */
    size_t host_size;  /* length of "host:" in login.from */
    char keyspace[KEYSPACE_NAME_MAX + 1];
    bool patient; /* its requests have the default timeout */
    bool deletes; /* it is only for deleting ranges */
    unsigned users, idle_ticks;
    struct kv_queue waiting;
    TAILQ_ENTRY(pooled) link;
};

struct pool {
    struct loop *l;
    TAILQ_HEAD(pooled_list, pooled) clients; /* most recently used first */
    unsigned count;
    instant progress; /* when a request that had to wait was last served */
    instant served[GROUP_COUNT_MAX]; /* the same, by group ID modulo that */
    struct kv_backlog backlog;
    struct kv_queue waiting; /* requests that need a new client */
    uv_idle_t wakeup;        /* resumes requests outside library callbacks */
};

static bool is_unused(const struct pooled *c)
{
    return !c->users && TAILQ_EMPTY(&c->waiting);
}

static bool has_room(const struct pooled *c)
{
    if (c->deletes)
        return c->users < RUNNING_DELETES_MAX;
    return c->keyspace[0] ? c->users < REQUESTS_MAX
                          : c->client.scans < RUNNING_SCANS_MAX;
}

static struct pooled *oldest_unused(struct pool *pool)
{
    struct pooled *c;

    TAILQ_FOREACH_REVERSE(c, &pool->clients, pooled_list, link)
        if (is_unused(c))
            return c;
    return NULL;
}

static bool can_add(struct pool *pool)
{
    return pool->count < POOLED_MAX || oldest_unused(pool);
}

/* Returns a queue whose first request can run, or NULL. The least recently used
 * client goes first, so the clients take turns. */
static struct kv_queue *ready_queue(struct pool *pool)
{
    struct pooled *c;

    TAILQ_FOREACH_REVERSE(c, &pool->clients, pooled_list, link)
        if (!TAILQ_EMPTY(&c->waiting) && has_room(c))
            return &c->waiting;
    if (!TAILQ_EMPTY(&pool->waiting) && can_add(pool))
        return &pool->waiting;
    return NULL;
}

static void on_wakeup(uv_idle_t *wakeup)
{
    struct kv_queue *queue;

    while ((queue = ready_queue(wakeup->data)))
        kv_backlog_resume(queue);
    uv_idle_stop(wakeup);
}

static void on_closed(void *user)
{
    struct pooled *c = user;

    buf_release(&c->client.fields);
    free(c);
}

static void discard(struct pooled *c)
{
    TAILQ_REMOVE(&c->pool->clients, c, link);
    c->pool->count--;
    c->pool = NULL;
    login_context_end(&c->login);
    coat_client_close(c->client.library, on_closed, c);
}

static void *make(struct loop *l)
{
    struct pool *pool = xcalloc(1, sizeof *pool);

    pool->l = l;
    TAILQ_INIT(&pool->clients);
    TAILQ_INIT(&pool->waiting);
    uv_idle_init(l->uv, &pool->wakeup);
    pool->wakeup.data = pool;
    return pool;
}

/* Returns when the default timeout ends, counted from the last progress. */
static instant patient_until(const struct pool *pool, const char *keyspace)
{
    const struct shard *shard = pool->l->shard;
    const uint64_t ms =
        MAX_OF(pool->progress.ms,
               shard ? progress_reported(shard, slice_str(keyspace)).ms : 0);

    return (instant){ms ? ms + KV_TIMEOUT_DEFAULT_MS : 0};
}

static void on_served(void *user, uint32_t group, duration took)
{
    struct pooled *c = user;

    if (c->pool && (took.ms >= PROGRESS_EVERY_MS || !TAILQ_EMPTY(&c->waiting)))
        c->pool->progress = c->pool->served[group % GROUP_COUNT_MAX] =
            node_now();
}

static bool advances(void *user, uint32_t group)
{
    const struct pooled *c = user;
    const struct shard *s = c->pool->l->shard;
    const instant served = c->pool->served[group % GROUP_COUNT_MAX];
    const struct map_keyspace *k =
        s ? map_keyspace_named(shard_map(s), slice_str(c->keyspace)) : NULL;

    return k && (progress_in_group(s, group) || progress_in_rounds(s, k->id) ||
                 instant_since(node_now(), served).ms < FRESH_MS);
}

/* Extends default timeouts while the node makes progress, ends overdue waits,
 * and closes idle clients, at once if their login has ended. */
static void tick(void *state)
{
    struct pool *pool = state;
    const instant now = node_now();
    struct pooled *next;

    for (struct pooled *c = TAILQ_FIRST(&pool->clients); c; c = next) {
        const instant until = patient_until(pool, c->keyspace);
        next = TAILQ_NEXT(c, link);
        if (c->patient && c->users && !instant_reached(now, until))
            embedded_client_extend(c->client.library, instant_since(until, now),
                                   advances);
        kv_backlog_expire(&c->waiting, now, until,
                          "timed out waiting for earlier requests of this user "
                          "and host");
        if (is_unused(c) && (++c->idle_ticks > IDLE_TICKS || !c->login.who))
            discard(c);
    }
    kv_backlog_expire(&pool->waiting, now, patient_until(pool, ""),
                      "too many logins and keyspaces are in use at once");
}

static void on_wakeup_closed(uv_handle_t *wakeup)
{
    free(wakeup->data);
}

static void stop(void *state)
{
    struct pool *pool = state;
    struct pooled *next;

    for (struct pooled *c = TAILQ_FIRST(&pool->clients); c; c = next) {
        next = TAILQ_NEXT(c, link);
        discard(c);
    }
    uv_close((uv_handle_t *)&pool->wakeup, on_wakeup_closed);
}

static const struct exchange_module module = {
    .make = make, .tick = tick, .stop = stop};

static struct stream *open_stream(void *user)
{
    struct pooled *c = user;

    return c->pool ? doors_connect(c->pool->l, FRONTEND_NATIVE, &c->login)
                   : NULL;
}

/* Compares all that login_context_inherit() copies, except for the address. */
static bool same_login(const struct login_context *a,
                       const struct login_context *b)
{
    return !strcmp(a->user, b->user) &&
           (!a->user[0] || a->created == b->created) &&
           a->by_token == b->by_token &&
           (!a->by_token || !memcmp(a->token, b->token, sizeof a->token)) &&
           a->unchecked == b->unchecked &&
           !strcmp(a->certified, b->certified) &&
           !memcmp(&a->arrival, &b->arrival, sizeof a->arrival);
}

static struct pooled *find(struct pool *pool, const struct login_context *login,
                           const char *address, const char *keyspace,
                           bool patient, bool deletes)
{
    struct pooled *c;

    TAILQ_FOREACH(c, &pool->clients, link)
        if (c->patient == patient && c->deletes == deletes &&
            !strncmp(c->login.from, address, c->host_size) &&
            !strcmp(c->keyspace, keyspace) && same_login(&c->login, login))
            return c;
    return NULL;
}

static struct pooled *add(struct pool *pool, const struct login_context *login,
                          const char *address, const char *keyspace)
{
    struct coat_options options = COAT_OPTIONS;
    const char *colon = strrchr(address, ':');
    struct pooled *c;

    if (pool->count == POOLED_MAX)
        discard(oldest_unused(pool));
    c = xcalloc(1, sizeof *c);
    TAILQ_INIT(&c->waiting);
    c->pool = pool;
    login_context_copy(&c->login, login);
    c->host_size = colon ? (size_t)(colon - address) + 1 : strlen(address);
    snprintf(c->login.from, sizeof c->login.from, "%.*s0", (int)c->host_size,
             address);
    snprintf(c->keyspace, sizeof c->keyspace, "%s", keyspace);
    options.keyspace = keyspace;
    options.requests_max = REQUESTS_MAX;
    options.bytes_max = budget(BUDGET_CLIENT_INPUT); /* above intake.c's */
    c->client.library =
        embedded_client_new(pool->l->uv, options, open_stream, on_served, c);
    TAILQ_INSERT_HEAD(&pool->clients, c, link);
    pool->count++;
    return c;
}

/* Returns the queue in which a request for `c` must wait, or NULL if it can
 * run. `c` is NULL if the request needs a new client. */
static struct kv_queue *queue_for(struct pool *pool, struct pooled *c,
                                  enum kv_operation operation)
{
    struct kv_queue *queue = c ? &c->waiting : &pool->waiting;

    if (c && operation == KV_WATCH)
        return NULL;
    if (!TAILQ_EMPTY(queue) && !pool->backlog.resuming)
        return queue;
    return (c ? has_room(c) : can_add(pool)) ? NULL : queue;
}

struct kv_client *kv_pool_acquire(struct exchange *x,
                                  const struct http_request *r,
                                  enum kv_operation operation,
                                  struct kv_query *q)
{
    const bool stream = operation == KV_SCAN || operation == KV_WATCH;
    const bool patient = !q->text[KV_TIMEOUT_MS].data;
    const bool deletes = operation == KV_DELETE_RANGE;
    const char *keyspace = stream ? "" : kv_query_string(q, KV_KEYSPACE);
    int64_t *timeout_ms = &q->number[KV_TIMEOUT_MS];
    struct pool *pool = exchange_loop_state(x, &module);
    const struct login_context *login = exchange_login(x);
    const char *address = login->from;
    struct pooled *c = find(pool, login, address, keyspace, patient, deletes);
    struct kv_queue *queue;

    if (!pool->l->shard) {
        exchange_fail(x, STATUS_NOT_INITIALISED, NULL);
        return NULL;
    }
    if (!c && pool->count >= BY_HOST_MAX) {
        address = shared_address;
        c = find(pool, login, address, keyspace, patient, deletes);
    }
    queue = queue_for(pool, c, operation);
    if (queue) {
        kv_backlog_add(&pool->backlog, queue, x, r, MS((uint64_t)*timeout_ms),
                       patient);
        return NULL;
    }
    if (pool->backlog.resuming && operation != KV_SCAN && !deletes) {
        duration left = instant_since(pool->backlog.deadline, node_now());
        *timeout_ms = MAX_OF((int64_t)left.ms, INT64_C(1));
    }
    if (!c)
        c = add(pool, login, address, keyspace);
    TAILQ_REMOVE(&pool->clients, c, link);
    TAILQ_INSERT_HEAD(&pool->clients, c, link);
    c->patient = patient;
    c->deletes = deletes;
    c->users++;
    c->idle_ticks = 0;
    return &c->client;
}

duration kv_pool_time_left(const struct kv_client *client,
                           const struct coat_watch *watch)
{
    const struct pooled *c = CONTAINER_OF(client, struct pooled, client);

    return c->patient && embedded_watch_advances(watch, advances)
               ? instant_since(patient_until(c->pool, c->keyspace), node_now())
               : MS(0);
}

void kv_pool_release(struct kv_client *client)
{
    struct pooled *c = CONTAINER_OF(client, struct pooled, client);

    c->users--;
    if (c->pool && c->pool->backlog.bytes)
        uv_idle_start(&c->pool->wakeup, on_wakeup);
}
