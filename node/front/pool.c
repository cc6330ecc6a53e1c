/* pool.c - see pool.h. */
#include "node/front/pool.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/core/budget.h"
#include "node/core/txn/progress.h"
#include "node/front/doors.h"
#include "rpc/net/memory.h"

enum {
    /* Below this pool size, each source host gets a client of its own. From
     * then on, new clients are shared among hosts. */
    BY_HOST_MAX = 64,
    IDLE_TICKS = 300,
    FRESH_MS = 2000, /* a late answer shows this long that its group works */
};

void pool_init(struct pool *pool, struct loop *l)
{
    *pool = (struct pool){.l = l};
    TAILQ_INIT(&pool->clients);
}

static bool is_unused(const struct kv_client *c)
{
    return !c->users && TAILQ_EMPTY(&c->waiting);
}

static struct kv_client *oldest_unused(struct pool *pool)
{
    struct kv_client *c;

    TAILQ_FOREACH_REVERSE(c, &pool->clients, kv_clients, link)
        if (is_unused(c))
            return c;
    return NULL;
}

bool pool_can_add(struct pool *pool)
{
    return pool->count < POOL_CLIENTS_MAX || oldest_unused(pool);
}

static void on_closed(void *user)
{
    struct kv_client *c = user;

    buf_release(&c->fields);
    free(c);
}

static void discard(struct kv_client *c)
{
    TAILQ_REMOVE(&c->pool->clients, c, link);
    c->pool->count--;
    c->pool = NULL;
    login_context_end(&c->login);
    coat_client_close(c->library, on_closed, c);
}

void pool_close(struct pool *pool)
{
    struct kv_client *next;

    for (struct kv_client *c = TAILQ_FIRST(&pool->clients); c; c = next) {
        next = TAILQ_NEXT(c, link);
        discard(c);
    }
}

instant pool_patient_until(const struct pool *pool, const char *keyspace)
{
    const struct shard *shard = pool->l->shard;
    const uint64_t ms =
        MAX_OF(pool->progress.ms,
               shard ? progress_reported(shard, slice_str(keyspace)).ms : 0);

    return (instant){ms ? ms + POOL_TIMEOUT_MS : 0};
}

static void on_served(void *user, uint32_t group, duration took)
{
    struct kv_client *c = user;

    if (c->pool && (took.ms >= PROGRESS_EVERY_MS || !TAILQ_EMPTY(&c->waiting)))
        c->pool->progress = c->pool->served[group % GROUP_COUNT_MAX] =
            node_now();
}

static bool advances(void *user, uint32_t group)
{
    const struct kv_client *c = user;
    const struct shard *s = c->pool->l->shard;
    const instant served = c->pool->served[group % GROUP_COUNT_MAX];
    const struct map_keyspace *k =
        s ? map_keyspace_named(shard_map(s), slice_str(c->keyspace)) : NULL;

    return k && (progress_in_group(s, group) || progress_in_rounds(s, k->id) ||
                 instant_since(node_now(), served).ms < FRESH_MS);
}

duration pool_time_left(const struct kv_client *c,
                        const struct coat_watch *watch)
{
    return c->patient && embedded_watch_advances(watch, advances)
               ? instant_since(pool_patient_until(c->pool, c->keyspace),
                               node_now())
               : MS(0);
}

void pool_tick(struct pool *pool)
{
    const instant now = node_now();
    struct kv_client *next;

    for (struct kv_client *c = TAILQ_FIRST(&pool->clients); c; c = next) {
        const instant until = pool_patient_until(pool, c->keyspace);
        next = TAILQ_NEXT(c, link);
        if (c->patient && c->users && !instant_reached(now, until))
            embedded_client_extend(c->library, instant_since(until, now),
                                   advances);
        if (is_unused(c) &&
            (++c->idle_ticks > IDLE_TICKS || !c->login.who || pool->stopping))
            discard(c);
    }
}

/* Not in doors.c, which would link every frontend into its users. */
struct stream *doors_connect(struct loop *l, enum frontend_number door,
                             const struct login_context *login)
{
    struct stream *ends[2];

    memory_pair(l->in_process, login->from, ends);
    login_context_inherit(l->node->o.doors[door]->accept(l, ends[0]), login);
    return ends[1];
}

static struct stream *open_stream(void *user)
{
    struct kv_client *c = user;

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

static struct kv_client *find(struct pool *pool, const struct pool_need *n)
{
    struct kv_client *c;

    TAILQ_FOREACH(c, &pool->clients, link)
        if (c->patient == n->patient && c->deletes == n->deletes &&
            (!n->users_max || c->users < n->users_max) &&
            !strncmp(c->login.from, n->address, c->host_size) &&
            !strcmp(c->keyspace, n->keyspace) &&
            same_login(&c->login, n->login))
            return c;
    return NULL;
}

struct kv_client *pool_find(struct pool *pool, struct pool_need *need)
{
    struct kv_client *c;

    need->address = need->login->from;
    c = find(pool, need);
    if (c || pool->count < BY_HOST_MAX)
        return c;
    need->address = "several:0";
    return find(pool, need);
}

static struct kv_client *add(struct pool *pool, const struct pool_need *n)
{
    struct coat_options options = COAT_OPTIONS;
    const char *colon = strrchr(n->address, ':');
    struct kv_client *c;

    if (pool->count >= POOL_CLIENTS_MAX && (c = oldest_unused(pool)))
        discard(c);
    c = xmalloc(sizeof *c);
    *c = (struct kv_client){
        .pool = pool, .patient = n->patient, .deletes = n->deletes,
        .host_size = colon ? (size_t)(colon - n->address) + 1
                           : strlen(n->address)};
    TAILQ_INIT(&c->waiting);
    login_context_copy(&c->login, n->login);
    snprintf(c->login.from, sizeof c->login.from, "%.*s0", (int)c->host_size,
             n->address);
    snprintf(c->keyspace, sizeof c->keyspace, "%s", n->keyspace);
    options.keyspace = n->keyspace;
    options.requests_max = POOL_REQUESTS_MAX;
    options.bytes_max = budget(BUDGET_CLIENT_INPUT); /* above the frontend's */
    c->library =
        embedded_client_new(pool->l->uv, options, open_stream, on_served, c);
    pool->count++;
    return c;
}

struct kv_client *pool_acquire(struct pool *pool, struct kv_client *found,
                               const struct pool_need *need)
{
    struct kv_client *c = found ? found : add(pool, need);

    if (found)
        TAILQ_REMOVE(&pool->clients, c, link);
    TAILQ_INSERT_HEAD(&pool->clients, c, link);
    c->users++;
    c->idle_ticks = 0;
    return c;
}
