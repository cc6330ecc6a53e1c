/* backpressure.c - see backpressure.h. */
#include "node/front/redis/backpressure.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "node/core/order/wait_slot.h"
#include "node/core/request/read/read_queue.h"
#include "node/shell/resources/memory/memory_limit.h"
#include "proto/call/calls.h"
#include "rpc/conn_backlog.h"

enum {
    USUAL_FIRST = 128 << 10,
    TOLD_FIRST = 512 << 10,
    TOLD_LARGE = 16 << 10, /* REDIS_CMDS_MAX of them fill a session */
    TOLD_SMALL = 1 << 10,
    SMALL_HOLD_BYTES = 24 << 20,
    FETCHING_MAX = 16,    /* on workers, for one client */
    TAKEN_MAX = 32 << 20, /* waits for one client, with what comes */
    STARVING_TICKS = 3 * REDIS_TICKS,
    GARBLED_TICKS = 10 * REDIS_TICKS,
};

void redis_room_init(struct redis_client *c)
{
    STAILQ_INIT(&c->held);
    c->usual = USUAL_FIRST;
    c->told = TOLD_FIRST;
    c->taking = (struct room_taking){.moved = c->door->l->ticks};
}

unsigned redis_cmds_allowed(const struct redis *d)
{
    unsigned share;

    if (d->n_cmds - d->n_free < CONN_ROUND_MESSAGES / 2 + d->blocked)
        return REDIS_CMDS_MAX;
    share = conn_set_share(d->l->conns);
    return MIN_OF(MAX_OF(share, (unsigned)REDIS_CMDS_MIN),
                  (unsigned)REDIS_CMDS_MAX);
}

static size_t waiting(const struct redis_client *c)
{
    return conn_pending(c->conn) + c->early;
}

bool redis_is_full(const struct redis_client *c)
{
    const struct redis *d = c->door;

    if (c->telling && conn_set_pending(d->l->conns) + d->early > ROOM_MANY)
        return true;
    return waiting(c) + c->reads * c->usual + c->telling * c->told >
           REDIS_HOLD_BYTES;
}

/* Writes with large replies go in batches, each when the one before is
 * answered. A group whose session is full refuses the rest of an entry, and may
 * have room in the next: what is in that one would overtake the refused. */
static bool goes_in_batches(const struct redis_client *c)
{
    return c->told >= TOLD_LARGE;
}

bool redis_stays_full(const struct redis_client *c)
{
    return (c->telling && goes_in_batches(c)) || (c->count && redis_is_full(c));
}

static size_t lately(size_t before, size_t size)
{
    return MAX_OF(size, before - before / 8);
}

static bool fits(const struct redis_cmd *cmd, size_t size)
{
    const struct redis_client *c = cmd->client;
    size_t all = conn_set_pending(c->door->l->conns);
    bool first = TAILQ_FIRST(&c->cmds) == cmd;

    if (cmd->ticket.state == TICKET_ADMITTED)
        return true;
    /* Early replies wait for the first, so they must not keep it out. */
    if (room_is_exhausted(all + (first ? 0 : c->door->early), size))
        return false;
    if (!size || (first && !conn_pending(c->conn)))
        return true;
    /* As at the native door: what all have to take counts, too. */
    return waiting(c) + size <= TAKEN_MAX &&
           (waiting(c) <= REDIS_HOLD_BYTES ||
            all + c->door->early <= ROOM_ALL_MAX);
}

bool redis_accept_value(struct redis_cmd *cmd, size_t size)
{
    struct redis_client *c = cmd->client;

    c->usual = lately(c->usual, size);
    if (fits(cmd, size) && memory_limit_admits(size))
        return true;
    cmd->retry.dropped = (uint32_t)size;
    if (!c->block)
        redis_cmd_begins(cmd); /* it waits for its client, not for a group */
    return false;
}

void redis_count_write(struct redis_cmd *cmd)
{
    const struct call_kind *call = cmd->what->call;
    enum op op = cmd->op.op;

    cmd->counted.telling =
        !cmd->is_read &&
        (cmd->op.flags & OPERATION_PREVIOUS || op == OP_EXEC || op == OP_EVAL ||
         (op == OP_CALL && call &&
          (call->traits & CALL_REVEALS || call->number == CALL_SET)));
    cmd->client->telling += cmd->counted.telling;
}

/* Where replies are small the commands may be the larger part, of which a
 * client that sends all before it reads can have only so much waiting. */
static size_t room_to_tell(const struct redis_client *c)
{
    return c->told < TOLD_SMALL ? SMALL_HOLD_BYTES : REDIS_HOLD_BYTES;
}

static bool is_shut(const struct redis_client *c)
{
    size_t pending = conn_pending(c->conn);

    return pending >= room_to_tell(c) ||
           (pending &&
            room_is_short(conn_set_pending(c->door->l->conns), pending));
}

bool redis_write_reply_fits(const struct redis_cmd *cmd)
{
    return cmd->write.by || cmd->ticket.state == TICKET_ADMITTED ||
           !is_shut(cmd->client);
}

void redis_accept_write_reply(struct redis_cmd *cmd,
                              const struct operation_reply *r)
{
    struct redis_client *c = cmd->client;
    size_t size = r->value.size;

    c->usual = lately(c->usual, size);
    /* Refusals and voids say nothing of how large replies are. */
    if (cmd->counted.telling &&
        (size || (status_retry(r->status) == RETRY_NO && !cmd->write.voided)))
        c->told = lately(c->told, size);
}

/* Only what is before a command counts: replies behind it wait for it. */
struct redis_cmd *redis_first_without_room(const struct redis_client *c)
{
    size_t before = conn_pending(c->conn);
    bool shut = is_shut(c);
    struct redis_cmd *cmd;

    TAILQ_FOREACH(cmd, &c->cmds, next) {
        if (cmd->ticket.state == TICKET_QUEUED)
            return cmd;
        if (cmd->state == CMD_RETRYING && cmd->ticket.state == TICKET_NONE &&
            (shut || before >= room_to_tell(c) ||
             !fits(cmd, cmd->retry.dropped)))
            return cmd;
        if (cmd->state == CMD_DONE) {
            before += cmd->reply.size;
        } else if (cmd->counted.telling) {
            before += c->told;
            shut |= cmd->state != CMD_RETRYING && goes_in_batches(c);
        }
    }
    return NULL;
}

static bool has_room(const struct redis_client *c, const struct redis_cmd *cmd)
{
    const struct redis *d = c->door;
    size_t pending = conn_pending(c->conn);
    size_t all = conn_set_pending(d->l->conns);

    /* A write may wait for it, and keep its group from forgetting results. */
    if (c->retrying && c->in_doubt)
        return c->fetching < FETCHING_MAX;
    /* Other clients' output holds up no small value: admission.h. */
    if (cmd && (cmd->ticket.state == TICKET_ADMITTED ||
                (TAILQ_FIRST(&c->cmds) == cmd && !pending && !c->block)))
        return true;
    if (room_is_short(all, pending))
        return false;
    if (cmd && TAILQ_FIRST(&c->cmds) == cmd)
        return pending < REDIS_HOLD_BYTES;
    return d->early < ROOM_MANY && c->fetching < FETCHING_MAX &&
           waiting(c) + c->fetching * c->usual < REDIS_HOLD_BYTES;
}

bool redis_hold_read(struct loop *l, const struct effect *e)
{
    struct redis_cmd *cmd = redis_cmd_of(redis_of(l), e->read.from.id);
    struct redis_client *c = cmd ? cmd->client : NULL;
    struct redis_held *x;

    if (!c || conn_closing(c->conn))
        return false;
    /* It must not overtake an earlier read of its key that is held. */
    if (has_room(c, cmd) &&
        (STAILQ_EMPTY(&c->held) || TAILQ_FIRST(&c->cmds) == cmd))
        return false;
    if (STAILQ_EMPTY(&c->held))
        TAILQ_INSERT_TAIL(&redis_of(l)->holding, c, in_holding);
    x = xmalloc(sizeof *x);
    x->effect = *e;
    STAILQ_INSERT_TAIL(&c->held, x, next);
    return true;
}

void redis_reading(struct loop *l, struct origin from, bool begins)
{
    struct redis_cmd *cmd = redis_cmd_of(redis_of(l), from.id);
    struct redis_client *c = cmd ? cmd->client : NULL;

    if (c && (begins || c->fetching))
        c->fetching += begins ? 1 : -1u;
}

static void remove_held(struct redis_client *c, struct redis_held *x)
{
    STAILQ_REMOVE(&c->held, x, redis_held, next);
    if (STAILQ_EMPTY(&c->held))
        TAILQ_REMOVE(&c->door->holding, c, in_holding);
    free(x);
}

/* One that there is room for; NULL: none. */
static struct redis_held *ready(struct redis_client *c)
{
    struct redis_held *x;

    if (conn_closing(c->conn))
        return NULL;
    STAILQ_FOREACH(x, &c->held, next)
        if (has_room(c, redis_cmd_of(c->door, x->effect.read.from.id)))
            return x;
    return NULL;
}

void redis_turn(struct loop *l)
{
    struct redis_client *c = TAILQ_FIRST(&redis_of(l)->holding), *next;
    struct redis_held *x;

    for (; c; c = next) {
        next = TAILQ_NEXT(c, in_holding);
        while ((x = ready(c))) {
            struct effect e = x->effect;
            struct redis_cmd *cmd = redis_cmd_of(c->door, e.read.from.id);
            remove_held(c, x);
            if (cmd && !c->block) /* a refusal now starts its time */
                redis_cmd_begins(cmd);
            loop_read(l, &e);
            if (read_queue_may_release(l->shard))
                continue;
            if (!STAILQ_EMPTY(&c->held)) { /* the others go first next time */
                TAILQ_REMOVE(&c->door->holding, c, in_holding);
                TAILQ_INSERT_TAIL(&c->door->holding, c, in_holding);
            }
            return;
        }
    }
}

bool redis_wants_turn(const struct loop *l)
{
    struct redis_client *c;

    TAILQ_FOREACH(c, &redis_of(l)->holding, in_holding)
        if (ready(c))
            return true;
    return false;
}

/* Returns true if the client has unanswered writes, and all wait in one chain.
 * If one of those is dropped, the group executes none after it. */
static bool writes_are_droppable(const struct redis_client *c)
{
    const struct write_chain *chain = NULL;
    const struct redis_cmd *cmd;

    TAILQ_FOREACH(cmd, &c->cmds, next) {
        if (cmd->is_read ||
            (cmd->state == CMD_DONE && (!chain || !cmd->effect)))
            continue;
        if (cmd->part_of || !cmd->write.chain || cmd->write.lost ||
            (chain && chain != cmd->write.chain))
            return false;
        chain = cmd->write.chain;
    }
    return chain;
}

static uint64_t origin_of(const struct redis_client *c)
{
    return origin_conn(c->generation, c->place, FRONTEND_REDIS);
}

void redis_forget_writes(const struct redis_client *c)
{
    if (c->door->l->shard && writes_are_droppable(c))
        wait_slot_forget(c->door->l->shard, origin_of(c), 0);
}

static void cancel_reads(const struct redis_client *c)
{
    if (c->door->l->shard && c->count)
        read_queue_forget(c->door->l->shard, origin_of(c), 0);
}

void redis_forget_held(struct redis_client *c)
{
    struct event e = {.type = EVENT_READ, .now = node_now()};
    struct redis_held *x;

    cancel_reads(c);
    redis_forget_writes(c);
    e.read.status = STATUS_CANCELLED;
    while ((x = STAILQ_FIRST(&c->held))) {
        e.read.token = x->effect.read.token;
        remove_held(c, x);
        loop_step(c->door->l, &e);
    }
}

/* A connection that ends waits while its peer goes on sending, lest the last
 * reply be lost. What is sent out of step is not waited for long. */
static void end_if_garbled(struct redis_client *c)
{
    unsigned now = c->door->l->ticks;

    if (c->count || conn_pending(c->conn))
        c->heard = now;
    else if (now - c->heard >= GARBLED_TICKS)
        conn_close(c->conn, STATUS_BAD_FRAME, c->farewell);
}

static _Atomic uint64_t idle_timeout;

uint64_t redis_idle_timeout(void)
{
    return atomic_load(&idle_timeout);
}

void redis_set_idle_timeout(uint64_t seconds)
{
    atomic_store(&idle_timeout, seconds);
}

/* As in Redis, a client that waits for a reply or for messages is not idle. */
static void end_if_idle(struct redis_client *c)
{
    const uint64_t bytes = conn_received(c->conn) + conn_sent(c->conn);

    static_assert(+ROOM_LOOK_TICKS == REDIS_TICKS, "a look each second");
    if (bytes != c->idle.bytes || c->count || c->stalled ||
        conn_pending(c->conn) || c->subscriber.all || redis_is_monitor(c) ||
        c->over_http || c->port == REDIS_PORT_SENTINEL)
        c->idle.seconds = 0;
    else if (c->idle.seconds++ >= redis_idle_timeout())
        redis_pipeline_close(c);
    c->idle.bytes = bytes;
}

/* Call after room_is_stuck(), which updates `taking`. */
static bool has_stopped_reading(const struct redis_client *c)
{
    return c->door->l->ticks - c->taking.moved >= STARVING_TICKS;
}

/* An ordered connection reads nothing while a request is in flight, not even
 * the end of its input. */
static bool may_have_left(const struct redis_client *c)
{
    return (c->ending || (c->stalled && c->pipeline.ordered)) &&
           conn_peer_has_ended(c->conn);
}

void redis_tick(struct loop *l)
{
    struct redis *d = redis_of(l);
    size_t own = 0, all = conn_set_pending(l->conns);
    unsigned silent = 0;
    bool starved;

    if (l->ticks % ROOM_LOOK_TICKS)
        return;
    starved = redis_admission_is_starved(d);
    for (uint32_t i = 0; i < d->n_clients; i++) {
        struct redis_client *c = d->clients[i];
        if (c->conn && c->garbled)
            end_if_garbled(c);
        if (c->conn && redis_idle_timeout())
            end_if_idle(c);
        if (!c->conn)
            continue;
        if (c->ending && c->count &&
            room_is_abandoned(&c->silence, conn_sent(c->conn), &silent))
            cancel_reads(c);
        if (c->count && may_have_left(c))
            redis_forget_writes(c);
        own += conn_pending(c->conn);
        if (!room_is_stuck(&c->taking, l->ticks, conn_sent(c->conn),
                           conn_pending(c->conn), all) &&
            !(starved && has_stopped_reading(c)))
            continue;
        if (conn_closing(c->conn)) /* after QUIT it would linger for minutes */
            conn_close(c->conn, STATUS_BUSY, NULL);
        else
            redis_cut_off(c);
    }
    d->admission.foreign = all - MIN_OF(all, own);
}
