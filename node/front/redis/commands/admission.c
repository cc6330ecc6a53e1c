/* admission.c - see admission.h. */
#include "node/front/redis/commands/admission.h"

#include "node/front/redis/backpressure.h"
#include "node/front/redis/reply/pieces.h"
#include "node/front/redis/retry_private.h"
#include "proto/call/pieces.h"

enum {
    TINY_BYTES = 1 << 10,   /* replies up to this size are always accepted */
    SMALL_BYTES = 16 << 10, /* a reply that does not queue behind large ones */
    /* A command admitted this long ago no longer counts toward WINDOW_BYTES. */
    SLOW_MS = 250,
    GUESS_MS = 20000,
    SAMPLE_TICKS = 5 * REDIS_TICKS,
};

/* The limit on reply bytes requested concurrently: about what the links from
 * two leaders can buffer. The leaders would refuse more, and small replies
 * would be delayed. */
#define WINDOW_BYTES (2 * budget(BUDGET_PEER_OUTPUT))
/* The limit on unsent output plus reservations. The remaining memory is left to
 * other protocols. */
#define ADMITTED_MAX (ROOM_ALL_MAX / 4 * 3)

void redis_admission_init(struct admission *a)
{
    TAILQ_INIT(&a->queue);
    TAILQ_INIT(&a->admitted);
}

void redis_admission_leave(struct redis_cmd *cmd)
{
    struct redis_client *c = cmd->client;
    struct admission *a = &c->door->admission;

    if (cmd->ticket.state == TICKET_QUEUED && !--c->admission.queued)
        TAILQ_REMOVE(&a->queue, c, admission.link);
    if (cmd->ticket.state == TICKET_ADMITTED) {
        TAILQ_REMOVE(&a->admitted, cmd, ticket.link);
        a->reserved -= cmd->ticket.need;
        if (cmd->retry.refused != STATUS_BUSY)
            a->gave_up.ms = MAX_OF(a->gave_up.ms, c->in_vain.ms);
    }
    cmd->ticket.state = TICKET_NONE;
}

/* ---- queueing ---- */

/* Returns true if the command may be queued to wait for memory. Excluded are a
 * blocking command, which has its own timeout; a partly fetched reply, which
 * would lose its snapshot; and a write with an unknown outcome, which must
 * fetch its result first. */
static bool may_queue(const struct redis_cmd *cmd)
{
    return !cmd->client->block && !pieces_is_continuation(&cmd->op) &&
           (cmd->is_read || (cmd->counted.telling && !cmd->write.lost));
}

/* Restarts the command's timeout, so that time spent waiting for memory does
 * not count toward it. */
static void restart_timeout(struct redis_cmd *cmd)
{
    cmd->retry.begun = node_now();
    cmd->retry.hurried = false;
}

static void enqueue(struct redis_cmd *cmd, size_t need)
{
    struct redis_client *c = cmd->client;
    struct admission_ticket *t = &cmd->ticket;

    restart_timeout(cmd);
    if (t->state == TICKET_ADMITTED)
        return;
    need = MIN_OF(need, MAX_OF(WINDOW_BYTES, (size_t)VALUE_BYTES_MAX));
    t->need = MAX_OF(t->need, (uint32_t)MAX_OF(need, (size_t)SMALL_BYTES));
    if (t->state == TICKET_QUEUED)
        return;
    t->state = TICKET_QUEUED;
    if (!c->admission.queued++)
        TAILQ_INSERT_TAIL(&c->door->admission.queue, c, admission.link);
    /* Release the reservations of the client's later commands. They wait for
     * this one, so they must not hold memory that it needs. */
    while ((cmd = TAILQ_NEXT(cmd, next)))
        if (cmd->ticket.state == TICKET_ADMITTED)
            redis_admission_leave(cmd);
}

/* Queues a new command that is likely to have a large reply, and returns true
 * if it did. Normally that requires that others are already queued, and that
 * the client's last command of this kind had a large reply.
 *
 * A write's reply cannot be dropped later. So while memory is short, a write
 * that returns data is queued if the last large reply to any client was for the
 * same kind of command. */
bool redis_admission_defers(struct redis_cmd *cmd)
{
    const struct redis_client *c = cmd->client;
    const struct redis *d = c->door;
    const struct admission_sample *last = &c->admission.last;

    if (cmd->counted.telling && conn_set_pending(d->l->conns) > ADMITTED_MAX)
        last = &d->admission.last;
    else if (TAILQ_EMPTY(&d->admission.queue))
        return false;
    if (last->what != cmd->what || c->count > 1 || cmd->ticket.need ||
        cmd->effect != CMD_NO_EFFECT || cmd->issued > 1 || !may_queue(cmd))
        return false;
    enqueue(cmd, last->bytes);
    return true;
}

/* Estimates the reply bytes still to come, assuming that each unanswered
 * operation of the command returns `size` bytes. */
static size_t estimate(const struct redis_cmd *cmd, size_t size)
{
    return cmd->part_of ? size * (cmd->n_parts - cmd->answered) : size;
}

/* Queues a command that was refused with BUSY. A leader that dropped a value
 * reports its size. Otherwise the size is guessed from a recent reply to the
 * same kind of command, but only for GUESS_MS, because BUSY may have another
 * cause. */
static void on_busy(struct redis_cmd *cmd, size_t dropped)
{
    const struct redis *d = cmd->client->door;
    const struct admission_sample *last = &d->admission.last;
    instant admitted = cmd->ticket.since;

    if (dropped) {
        if (estimate(cmd, dropped) > SMALL_BYTES)
            enqueue(cmd, estimate(cmd, dropped));
        return;
    }
    if (admitted.ms && instant_since(node_now(), admitted).ms > GUESS_MS)
        return;
    if (cmd->op.op != OP_GET && last->what == cmd->what &&
        d->l->ticks - last->tick < SAMPLE_TICKS)
        enqueue(cmd, last->bytes);
}

static bool has_room(const struct redis_cmd *cmd, size_t size)
{
    const struct redis *d = cmd->client->door;
    size_t total = cmd->gathered.size + size, used;

    /* Always accept tiny replies, and one-byte values such as a key's type. */
    if (size <= 1 || total <= TINY_BYTES)
        return true;
    if (cmd->ticket.state == TICKET_ADMITTED &&
        (total <= cmd->ticket.limit ||
         cmd == TAILQ_FIRST(&d->admission.admitted)))
        return true;
    used = conn_set_pending(d->l->conns) + d->early + d->gathered +
           d->admission.reserved;
    /* Accept any size if other commands hold almost no memory. */
    if (used <= cmd->counted.gathered + SMALL_BYTES)
        return true;
    return used + size <= (total <= SMALL_BYTES ? 2 * ROOM_ALL_MAX : ROOM_MANY);
}

static void sample(struct redis_cmd *cmd, size_t bytes)
{
    struct redis_client *c = cmd->client;

    if (bytes > SMALL_BYTES)
        c->admission.last = c->door->admission.last =
            (struct admission_sample){cmd->what, bytes, c->door->l->ticks};
    else if (c->admission.last.what == cmd->what)
        c->admission.last.what = NULL;
}

bool redis_admission_accepts(struct redis_cmd *cmd, bool write,
                             const struct operation_reply *r)
{
    size_t size = r->value.size;

    if (r->status == STATUS_BUSY) {
        size = write ? 0 : (uint32_t)r->argument;
        if (may_queue(cmd))
            on_busy(cmd, size);
        else if (size && pieces_is_continuation(&cmd->op))
            restart_timeout(cmd);
        redis_pieces_dropped(cmd, size);
        return true;
    }
    sample(cmd, cmd->gathered.size + size);
    if (write || has_room(cmd, size) || !may_queue(cmd))
        return true;
    enqueue(cmd, estimate(cmd, size));
    redis_pieces_dropped(cmd, size);
    return false;
}

/* ---- admitting ---- */

/* Returns the first client whose next reply could be sent now, or NULL. */
static struct redis_client *next_client(const struct redis *d)
{
    size_t unread_max =
        conn_set_pending(d->l->conns) > ROOM_MANY / 2 ? 0 : REDIS_HOLD_BYTES;
    struct redis_client *c;

    TAILQ_FOREACH(c, &d->admission.queue, admission.link)
        if (TAILQ_FIRST(&c->cmds)->ticket.state == TICKET_QUEUED &&
            conn_pending(c->conn) <= unread_max && !conn_closing(c->conn))
            return c;
    return NULL;
}

static bool may_admit(const struct redis *d, const struct redis_cmd *cmd)
{
    const struct admission *a = &d->admission;
    size_t unsent = conn_set_pending(d->l->conns), recent = a->reserved;
    const struct redis_cmd *slow = TAILQ_FIRST(&a->admitted);
    instant now = node_now();

    if (!a->reserved)
        return unsent <= ADMITTED_MAX + a->foreign;
    for (; slow && instant_since(now, slow->ticket.since).ms >= SLOW_MS;
         slow = TAILQ_NEXT(slow, ticket.link))
        recent -= slow->ticket.need;
    return recent + cmd->ticket.need <= WINDOW_BYTES &&
           unsent + a->reserved + cmd->ticket.need <= ADMITTED_MAX;
}

static void admit(struct admission *a, struct redis_cmd *cmd)
{
    struct admission_ticket *t = &cmd->ticket;

    redis_admission_leave(cmd);
    redis_cmd_begins(cmd);
    t->state = TICKET_ADMITTED;
    t->since = cmd->retry.begun;
    t->limit = cmd->gathered.size + t->need + t->need / 4;
    a->reserved += t->need;
    TAILQ_INSERT_TAIL(&a->admitted, cmd, ticket.link);
}

/* Admits the client's first command, and the pipelined commands that fit with
 * it. Their replies may have to wait, or be read again (reread.h). */
static void admit_client(struct redis *d, struct redis_client *c)
{
    struct admission *a = &d->admission;
    size_t before = a->reserved;
    struct redis_cmd *cmd;

    /* Let the client inherit the time at which an admitted command last timed
     * out. Otherwise each queued command in turn would wait its full timeout
     * for a group that is down. */
    c->in_vain.ms = MAX_OF(c->in_vain.ms, a->gave_up.ms);
    TAILQ_REMOVE(&a->queue, c, admission.link);
    TAILQ_INSERT_TAIL(&a->queue, c, admission.link);
    TAILQ_FOREACH(cmd, &c->cmds, next) {
        if (cmd->state == CMD_DONE)
            continue;
        if (cmd->ticket.state != TICKET_QUEUED ||
            a->reserved - before >= REDIS_HOLD_BYTES || !may_admit(d, cmd))
            break;
        admit(a, cmd);
        if (cmd->part_of || d->early > ROOM_MANY)
            break;
    }
    redis_retry_client(c);
    redis_hurry(d);
}

bool redis_admission_wants_turn(const struct redis *d)
{
    const struct redis_client *c = next_client(d);

    return c && may_admit(d, TAILQ_FIRST(&c->cmds));
}

void redis_admission_turn(struct redis *d)
{
    while (redis_admission_wants_turn(d))
        admit_client(d, next_client(d));
}

/* Releases the reserved memory of commands whose client must first read more of
 * a large reply that is sent in pieces. */
void redis_admission_tick(struct redis *d)
{
    struct redis_cmd *cmd = TAILQ_FIRST(&d->admission.admitted), *next;

    for (; cmd; cmd = next) {
        next = TAILQ_NEXT(cmd, ticket.link);
        if (TAILQ_FIRST(&cmd->client->cmds)->state == CMD_STREAMING)
            redis_admission_leave(cmd);
    }
}

bool redis_admission_is_starved(const struct redis *d)
{
    return !d->admission.reserved && next_client(d) &&
           !redis_admission_wants_turn(d);
}
