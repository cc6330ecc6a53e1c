/* block.c - see block.h.
 *
 * Reply and timer callbacks only record the event and schedule the command.
 * redis_block_turn() does the work. */
#include "node/front/redis/commands/block.h"

#include <stdlib.h>

#include "node/front/redis/blocking/state.h"
#include "node/front/redis/call.h"
#include "rpc/conn_reserve.h"

void block_schedule(struct redis_block *b)
{
    if (!b->is_queued)
        TAILQ_INSERT_TAIL(&block_frontend(b)->blocks, b, in_queue);
    b->is_queued = true;
    redis_hurry(block_frontend(b));
}

/* ---- finishing ---- */

static void on_timer_closed(uv_handle_t *h)
{
    free(h);
}

static void release(struct redis_cmd *cmd)
{
    struct redis_block *b = cmd->data;
    struct redis *d = block_frontend(b);

    cmd->client->block = NULL;
    cmd->client->polls = b->ending == ENDING_TIMEOUT;
    if (b->is_queued)
        TAILQ_REMOVE(&d->blocks, b, in_queue);
    if (b->timer)
        uv_close((uv_handle_t *)b->timer, on_timer_closed);
    if (b->is_blocked) {
        d->blocked--;
        atomic_fetch_sub(&d->l->node->redis_blocked, 1);
    }
    block_waits_release(b);
    block_attempts_release(b);
    free(b->words);
    if (b->waiter) {
        b->waiter->cmd = NULL;
        b->waiter->ended(b->waiter);
    }
}

/* Ends a command that found no data. As in Redis, a client that has closed its
 * side gets no reply. */
static void end_empty(struct redis_block *b)
{
    struct redis_cmd *cmd = b->cmd;
    struct buf *out;

    cmd->muted |= cmd->client->ending && !b->ending;
    out = redis_begin(cmd);
    if (b->ending == ENDING_ERROR)
        redis_error(out, "UNBLOCKED client unblocked via CLIENT UNBLOCK");
    else if (b->ending == ENDING_DROPPED)
        redis_error(out, "NOGROUP the stream's keyspace was dropped");
    else if (b->ending == ENDING_DENIED)
        redis_status_error(out, cmd->client->pass.who ? STATUS_DENIED
                                                      : STATUS_UNAUTHENTICATED);
    else if (b->waiter && b->waiter->time_out)
        b->waiter->time_out(b->waiter, out);
    else
        redis_no_array(out, cmd->protocol);
    redis_end(cmd);
}

bool redis_is_blocked(const struct redis_client *c)
{
    return c->block && c->block->is_blocked;
}

static bool has_gone(const struct redis_client *c)
{
    return conn_peer_has_ended(c->conn) ||
           (c->over_http && !conn_closing(c->conn) &&
            (conn_closing(c->gateway.client) ||
             conn_peer_has_ended(c->gateway.client)));
}

bool redis_block_client_left(struct redis_client *c)
{
    if (!c->block)
        return false;
    if (!c->ending && has_gone(c))
        redis_farewell(c, NULL);
    return c->ending || conn_closing(c->conn);
}

void redis_block_leave(struct redis_client *c)
{
    if (redis_is_blocked(c))
        block_schedule(c->block);
}

bool redis_block_end(struct redis_client *c, bool error)
{
    if (!redis_is_blocked(c) || c->block->ending)
        return false;
    if (!error && c->block->guard.has_id)
        c->block->ends = node_now();
    else
        c->block->ending = error ? ENDING_ERROR : ENDING_TIMEOUT;
    block_schedule(c->block);
    return true;
}

void redis_block_recheck(struct redis_client *c)
{
    const struct redis_cmd *cmd = c->block ? c->block->cmd : NULL;
    struct resp_parser kept = {0};
    char text[240];

    if (!cmd || c->block->ending || c->door->l->rights_unknown)
        return;
    kept.base = cmd->keep.data;
    kept.args = (void *)cmd->keep.data; /* as redis_keep() lays them out */
    kept.n_args = cmd->n_args;
    if (!redis_refusal(c, cmd->what, &(struct redis_args){&kept, kept.n_args},
                       text, sizeof text))
        return;
    c->block->ending = ENDING_DENIED;
    redis_block_leave(c);
}

/* ---- waiting ---- */

static void on_timer(uv_timer_t *t)
{
    block_schedule(t->data);
}

static void wake_at(struct redis_block *b, instant at, instant now)
{
    if (!b->timer) {
        b->timer = xmalloc(sizeof *b->timer);
        uv_timer_init(block_frontend(b)->l->uv, b->timer);
        b->timer->data = b;
    }
    if (at.ms == INSTANT_NEVER.ms)
        uv_timer_stop(b->timer);
    else
        uv_timer_start(b->timer, on_timer,
                       MAX_OF(instant_since(at, now).ms, 1u), 0);
}

static void begin_waiting(struct redis_block *b)
{
    struct redis *d = block_frontend(b);

    b->is_blocked = true;
    d->blocked++;
    atomic_fetch_add(&d->l->node->redis_blocked, 1);
}

void block_suspend(struct redis_block *b)
{
    if (!b->is_blocked)
        begin_waiting(b);
    b->phase = PHASE_WAITING;
    redis_stats_pause(b->cmd);
    block_schedule(b);
}

static void resume_waiter(struct redis_block *b)
{
    enum { DATABASE_POLL_MS = 10 };
    struct redis_cmd *cmd = b->cmd;
    struct redis_client *c = cmd->client;
    const instant now = node_now();
    enum status st = c->door->l->shard ? STATUS_OK : STATUS_NOT_INITIALISED;

    if (!b->ending && instant_reached(now, b->ends))
        b->ending = ENDING_TIMEOUT;
    if (b->ending || (c->ending && b->is_blocked)) {
        end_empty(b);
        return;
    }
    if (!st && !b->has_stepped && cmd->what->flags & REDIS_WRITE)
        st = redis_database_ready(c, cmd->database);
    if (!st) {
        b->has_stepped = true;
        if (b->is_blocked)
            wake_at(b, b->ends, now);
        b->waiter->step(b->waiter);
    } else if (st == STATUS_UNAVAILABLE &&
               instant_since(now, cmd->retry.begun).ms < REDIS_GIVE_UP_MS / 2) {
        redis_waiter_wake(b->waiter, MS(DATABASE_POLL_MS));
    } else {
        redis_command_error(cmd, redis_begin(cmd), st);
        redis_end(cmd);
    }
}

static void resume(struct redis_block *b)
{
    struct redis_client *c = b->cmd->client;
    instant now = node_now();
    int woken = block_waits_ready(b, now);
    const bool overdue = instant_reached(now, b->ends);

    if ((woken != BLOCK_NO_BATCH || overdue) && has_gone(c))
        redis_farewell(c, NULL);
    if (!b->ending && b->kept)
        b->ending = ENDING_TIMEOUT;
    if (!b->ending && overdue && b->empty_at.ms && !b->guard.has_id &&
        instant_since(b->ends, b->empty_at).ms <= AWAIT_FRESH_MS)
        b->ending = ENDING_TIMEOUT;
    if (b->ending || c->ending || conn_closing(c->conn))
        end_empty(b);
    else if (overdue)
        block_attempt_last(b);
    else if (woken != BLOCK_NO_BATCH)
        block_attempt_again(b, (uint32_t)woken);
    else
        wake_at(b, instant_min(b->ends, block_waits_send(b, now)), now);
}

void redis_block_turn(struct redis *d)
{
    struct redis_block *b;
    unsigned left = 0;

    /* Count the queue first and process only that many, so that commands that
     * are requeued below wait for the next loop iteration. */
    TAILQ_FOREACH(b, &d->blocks, in_queue)
        left++;
    while (left-- && (b = TAILQ_FIRST(&d->blocks))) {
        TAILQ_REMOVE(&d->blocks, b, in_queue);
        b->is_queued = false;
        if (b->waiter)
            resume_waiter(b);
        else if (b->phase == PHASE_WAITING)
            resume(b);
    }
}

/* Polls for disconnects, because a stalled client's socket is not read. */
void redis_block_tick(struct redis *d)
{
    if (!d->blocked || d->l->ticks % REDIS_TICKS)
        return;
    for (uint32_t i = 0; i < d->n_clients; i++) {
        struct redis_client *c = d->clients[i];
        if (!c->stalled || !redis_is_blocked(c))
            continue;
        if (has_gone(c))
            redis_farewell(c, NULL);
        else
            conn_seek_end(c->conn);
    }
}

/* ---- starting ---- */

static bool plan_of(struct redis *d, const struct redis_command *what,
                    const struct redis_args *a, struct block_args *plan)
{
    const struct call_words w = redis_call_words(what->call, a, &d->words);

    return d->l->shard && block_args_parse(&w, plan);
}

bool redis_would_block(struct redis *d, const struct redis_command *what,
                       const struct redis_args *a)
{
    struct block_args plan;

    return plan_of(d, what, a, &plan);
}

static instant end_of(const struct redis_cmd *cmd, duration timeout)
{
    const struct redis_client *c = cmd->client;
    const instant ends =
        timeout.ms ? instant_add(cmd->retry.begun, timeout) : INSTANT_NEVER;

    return c->over_http
               ? instant_min(ends,
                             (instant){c->since_ms + REDIS_GATEWAY_BLOCK_MS})
               : ends;
}

static struct redis_block *block_new(struct redis_cmd *cmd,
                                     const struct block_args *plan)
{
    struct redis_block *b = xcalloc(1, sizeof *b);

    b->cmd = cmd;
    b->plan = *plan;
    b->ends = end_of(cmd, MS(plan->timeout_ms));
    if (cmd->guard)
        write_guard_add(&b->guard, &cmd->client->pass, cmd->guard);
    cmd->guard = NULL;
    b->words = xcalloc(cmd->n_args + 1, sizeof *b->words);
    for (uint32_t i = 0; i < cmd->n_args; i++)
        b->words[i] = redis_kept_arg(cmd, i);
    b->call = (struct call_words){cmd->what->call, b->words, cmd->n_args};
    b->first_tag = REDIS_TAG_AWAIT;
    block_waits_init(b, shard_clock(block_frontend(b)->l->shard));
    return b;
}

void redis_block(struct redis_cmd *cmd, const struct redis_args *a)
{
    struct block_args plan;
    struct redis_block *b;

    if (!plan_of(cmd->client->door, cmd->what, a, &plan)) {
        redis_call(cmd, a);
        return;
    }
    if (plan.n > REDIS_BLOCK_KEYS_MAX) {
        redis_fail(cmd, "ERR not executed: a command can wait for at most "
                        "16384 keys");
        return;
    }
    if (!atomic_load(&cmd->client->door->l->node->redis_has_workers))
        atomic_store(&cmd->client->door->l->node->redis_has_workers, true);
    redis_keep(cmd, a);
    cmd->data = cmd->client->block = b = block_new(cmd, &plan);
    cmd->release = release;
    block_attempt_first(b);
}

void redis_waiter_start(struct redis_waiter *w, struct redis_cmd *cmd,
                        const struct redis_args *a)
{
    struct redis_block *b = xmalloc(sizeof *b);

    assert(cmd->client->count == 1);
    *b = (struct redis_block){.cmd = cmd, .waiter = w, .ends = INSTANT_NEVER};
    w->cmd = cmd;
    redis_keep(cmd, a);
    cmd->data = cmd->client->block = b;
    cmd->release = release;
    resume_waiter(b);
}

void redis_waiter_block(struct redis_waiter *w, duration timeout)
{
    struct redis_block *b = w->cmd->data;

    if (b->is_blocked)
        return;
    begin_waiting(b);
    redis_stats_pause(w->cmd);
    b->ends = end_of(w->cmd, timeout);
    wake_at(b, b->ends, node_now());
    if (b->ending || w->cmd->client->ending)
        block_schedule(b);
}

void redis_waiter_wake(struct redis_waiter *w, duration delay)
{
    struct redis_block *b = w->cmd->data;
    const instant now = node_now();

    if (delay.ms)
        wake_at(b, instant_min(b->ends, instant_add(now, delay)), now);
    else
        block_schedule(b);
}
