/* memory_wait.c - see memory_wait.h. */
#include "node/front/redis/pipeline/memory_wait.h"

#include "node/front/redis/pubsub/pubsub_private.h"
#include "rpc/conn_reserve.h"

/* Large commands stop at half of the budget, to leave room for small ones. */
#define ARGUMENTS_MAX (budget(BUDGET_REDIS_ARGUMENTS) / 2)

void redis_memory_init(struct redis_memory *m)
{
    for (unsigned kind = 0; kind < REDIS_MEMORY_KINDS; kind++)
        TAILQ_INIT(&m->queues[kind]);
}

bool redis_memory_is_pinned(const struct redis *d)
{
    return d->memory.pinned_since.ms && d->kept > ARGUMENTS_MAX &&
           instant_since(node_now(), d->memory.pinned_since).ms >=
               REDIS_GIVE_UP_MS;
}

static bool multi_fits(const struct redis_client *c)
{
    return c->door->queued + (c->ends - c->taken) <=
           budget(BUDGET_REDIS_MULTI) / 2;
}

static bool may_go(const struct redis_client *c, enum redis_memory_kind kind)
{
    const struct redis *d = c->door;

    if (kind == REDIS_MEMORY_MESSAGES)
        return !message_window_is_full(redis_publish_window(d), node_now());
    if (kind == REDIS_MEMORY_MULTI && (multi_fits(c) || d->memory.overdrawn))
        return multi_fits(c);
    /* A transaction exceeds the budget only once the last one has left. */
    return d->kept <= ARGUMENTS_MAX || redis_memory_is_pinned(d);
}

/* The queue has moved, and its next command may overtake large ones that a
 * group has refused as busy. That is load, so their time starts again. */
static void note_progress(struct redis *d)
{
    struct redis_cmd *cmd;

    TAILQ_FOREACH(cmd, &d->retrying, retry.link)
        if (cmd->large && cmd->retry.refused == STATUS_BUSY)
            cmd->client->progress = node_now();
}

bool redis_memory_admits(struct redis_client *c, enum redis_memory_kind kind)
{
    struct redis_memory *m = &c->door->memory;
    struct redis_memory_queue *queue = &m->queues[kind];
    const bool called = c->memory.called == queue;

    if (kind == REDIS_MEMORY_MULTI && m->overdrawn == c)
        return true;
    if (called)
        c->memory.called = NULL;
    if ((called || m->last == c || TAILQ_EMPTY(queue)) && may_go(c, kind)) {
        if (kind == REDIS_MEMORY_MULTI && !multi_fits(c)) {
            m->overdrawn = c;
            conn_prefer(c->conn, true); /* the waiters hold input memory */
        }
        if (called && kind != REDIS_MEMORY_MESSAGES)
            note_progress(c->door);
        return true;
    }
    redis_memory_forget(c);
    if (m->last == c)
        m->last = NULL;
    if (called)
        TAILQ_INSERT_HEAD(queue, c, memory.link);
    else
        TAILQ_INSERT_TAIL(queue, c, memory.link);
    c->memory.queue = queue;
    m->waiting++;
    redis_stall(c, REDIS_STALL_MEMORY);
    return false;
}

void redis_memory_end_multi(struct redis_client *c)
{
    if (c->door->memory.overdrawn != c)
        return;
    c->door->memory.overdrawn = NULL;
    conn_prefer(c->conn, false);
}

void redis_memory_forget(struct redis_client *c)
{
    if (!c->memory.queue)
        return;
    TAILQ_REMOVE(c->memory.queue, c, memory.link);
    c->memory.queue = NULL;
    c->door->memory.waiting--;
}

static struct redis_client *next_to_call(const struct redis *d)
{
    /* Transactions go before commands, which could otherwise starve them. */
    for (unsigned kind = REDIS_MEMORY_KINDS; d->memory.waiting && kind--;) {
        struct redis_client *c = TAILQ_FIRST(&d->memory.queues[kind]);
        if (c && may_go(c, kind))
            return c;
    }
    return NULL;
}

/* Calls one client per turn, because its command takes the memory only when it
 * is parsed again. */
void redis_memory_turn(struct redis *d)
{
    struct redis_client *c = next_to_call(d);

    if (!c)
        return;
    c->memory.called = c->memory.queue;
    d->memory.last = c;
    redis_memory_forget(c);
    redis_resume(c);
}

bool redis_memory_wants_turn(const struct redis *d)
{
    return next_to_call(d);
}

void redis_memory_tick(struct redis *d)
{
    struct redis_memory *m = &d->memory;
    size_t pinned = 0;

    if (m->overdrawn && !TAILQ_EMPTY(&m->queues[REDIS_MEMORY_MULTI]) &&
        conn_has_stalled(m->overdrawn->conn))
        conn_close(m->overdrawn->conn, STATUS_BUSY,
                   "its transaction has stalled while others wait for memory");
    for (uint32_t i = 0; d->kept > ARGUMENTS_MAX && i < d->n_clients; i++) {
        const struct redis_client *c = d->clients[i];
        if (c->conn && (c->block || conn_pending(c->conn)))
            pinned += c->kept;
    }
    if (pinned <= ARGUMENTS_MAX)
        m->pinned_since = (instant){0};
    else if (!m->pinned_since.ms)
        m->pinned_since = node_now();
}
