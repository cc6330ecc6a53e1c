/* push.c - delivers a message to this event loop's subscribers.
 *
 * A message follows the replies to the client's commands in flight, except a
 * blocking command, and is never inserted into an EXEC's reply.
 *
 * The delivery queue, and thus each publisher, waits for a subscriber that is
 * reading. It waits between two messages if it can, so that notifications pass.
 *
 * A client that does not read is disconnected. Each subscriber gets its own
 * copy, however, so one large message can exhaust the memory before any client
 * could read it. The delivery queue then waits, for up to ROOM_MS at a time. */
#include "node/front/redis/pubsub/pubsub_private.h"

#include "node/front/redis/commands/multi.h"
#include "node/front/redis/stats/traffic.h"
#include "proto/auth/channel_rules.h"

enum {
    /* The limit on a subscriber's unsent bytes while memory is short. */
    PUSHED_FEW = 256 << 10,
    WAIT_BYTES = REDIS_PUSHED_MAX / 4, /* backlog at which publishers wait */
    LAG_BYTES = 1 << 20,               /* and at which writes slow down */
    ROOM_MS = 5000,
    SILENT_TICKS = 7, /* after these, a subscriber counts as not reading */
    /* Work charged to the loop's delivery budget for each message, and again
     * for each subscriber. */
    PUSH_STEPS = 32,
    /* Message bytes per additional unit of that work. */
    STEP_BYTES = 4,
};

struct pushing {
    struct redis *door;
    const struct broadcast_message_row *message;
    struct slice acl_key;
    bool known;        /* `keyspace` has been looked up */
    uint64_t keyspace; /* keyspace ID for rights checks */
};

void redis_push_begin(struct buf *out, unsigned protocol, unsigned n)
{
    size_t at = out->size;

    resp_array(out, n);
    if (protocol > 2)
        out->data[at] = '>';
}

/* ---- choosing the output buffer ---- */

static void count_early(struct redis_client *c, size_t bytes)
{
    c->early += bytes;
    c->door->early += bytes;
}

/* Returns the buffer to append a message to before push_end(), or NULL if the
 * client has been disconnected. */
static struct buf *push_begin(struct redis_client *c)
{
    static const struct redis_command none = {.name = ""};
    struct redis_cmd *last = TAILQ_LAST(&c->cmds, redis_cmds);

    if (redis_multi_is_replying(c))
        return &c->pushes;
    if (!last || c->block)
        return conn_begin_bytes(c->conn);
    /* Queue the message as an entry of its own, unless the last command's reply
     * is final. A read's reply may still be replaced (reread.h). */
    if (last->state != CMD_DONE || last->is_read) {
        last = redis_cmd_new(c, &none);
        if (!last) {
            redis_cut_off(c);
            return NULL;
        }
        redis_cmd_move(last, CMD_REPLYING);
        redis_cmd_move(last, CMD_DONE);
    }
    return &last->reply;
}

static void push_end(struct redis_client *c, const struct buf *out,
                     size_t bytes)
{
    if (out != &c->pushes)
        redis_traffic_output(c, bytes);
    if (out != &c->pushes && (!c->count || c->block))
        conn_end_bytes(c->conn);
    else
        count_early(c, bytes);
}

void redis_push_kept(struct redis_client *c)
{
    struct buf kept = c->pushes, *out;

    c->pushes = (struct buf){0};
    count_early(c, -kept.size);
    out = push_begin(c);
    if (out) {
        buf_append(out, kept.data, kept.size);
        push_end(c, out, kept.size);
    }
    buf_release(&kept);
}

/* ---- delivering to subscribers ---- */

static bool may_read(struct pushing *p, const struct holder *h)
{
    char name[REDIS_KEYSPACE_SIZE];

    if (!h || h->rights & RIGHT_READ)
        return h;
    if (channel_rules_grant(h, RIGHT_READ, p->message->name, false))
        return true;
    if (p->message->database >= REDIS_DATABASES)
        p->keyspace = p->message->database - REDIS_DATABASES;
    else if (!p->known)
        p->keyspace = authorize_keyspace(
            p->door->l, redis_keyspace(p->message->database, name));
    p->known = true;
    return rights_cover_key(h, RIGHT_READ, p->keyspace, p->acl_key);
}

static size_t waiting(const struct redis_client *c)
{
    return conn_pending(c->conn) + c->early;
}

bool redis_push_has_room(const struct redis *d, size_t size)
{
    return conn_set_pending(d->l->conns) + d->early + size <= 2 * ROOM_ALL_MAX;
}

static bool is_too_slow(const struct redis_client *c, size_t size)
{
    /* Writes that were accepted before the slowdown still send their events. */
    const size_t max = (size_t)REDIS_PUSHED_MAX * (c->slows_writes ? 2 : 1);

    if (!redis_push_has_room(c->door, size))
        return waiting(c) + size > PUSHED_FEW;
    /* waiting() includes the sent part of a write in flight. The exact figure
     * costs system calls. */
    return waiting(c) + size > max &&
           conn_accepted(c->conn) - conn_sent(c->conn) + c->early + size > max;
}

void redis_push_bytes(struct redis_client *c, struct slice message)
{
    struct buf *out;

    if (c->ending || conn_closing(c->conn))
        return;
    if (is_too_slow(c, message.size)) {
        redis_cut_off(c);
        return;
    }
    out = push_begin(c);
    if (out) {
        buf_append(out, message.data, message.size);
        push_end(c, out, message.size);
    }
}

/* Disconnects subscribers with a backlog. Returns false if there were none. */
static bool cut_off_slow_listeners(struct redis *d)
{
    bool any = false;

    for (uint32_t i = 0; i < d->n_clients; i++) {
        struct redis_client *c = d->clients[i];
        if (c->conn && c->subscriber.all && !conn_closing(c->conn) &&
            waiting(c) > PUSHED_FEW) {
            redis_cut_off(c);
            any = true;
        }
    }
    return any;
}

/* Returns true if the next copy must wait for memory. After ROOM_MS, slow
 * subscribers are disconnected to free some; if there are none, the delivery
 * stops waiting. */
static bool waits_for_room(struct redis *d, struct delivery *x, size_t size)
{
    instant now;

    if (size <= PUSHED_FEW || x->timed_out || redis_push_has_room(d, size)) {
        x->lacks = 0;
        return false;
    }
    now = node_now();
    if (x->lacks && !instant_reached(now, x->until))
        return true;
    x->timed_out = x->lacks && !cut_off_slow_listeners(d);
    x->lacks = x->timed_out ? 0 : size;
    x->until = instant_add(now, MS(ROOM_MS));
    return !x->timed_out;
}

static bool is_reading(struct redis_client *c)
{
    const unsigned ticks = c->door->l->ticks;

    (void)room_is_stuck(&c->taking, ticks, conn_sent(c->conn),
                        conn_pending(c->conn), 0);
    return ticks - c->taking.moved < SILENT_TICKS;
}

void redis_push_note_event(struct redis_client *c, size_t size)
{
    c->slows_writes = conn_pending(c->conn) > LAG_BYTES && is_reading(c);
    if (c->slows_writes)
        redis_publish_note_lag(c->door, conn_pending(c->conn), size);
}

/* Returns true if `x` waits until `c`, which is behind, has read more. */
static bool waits_for_reader(struct redis_client *c, struct delivery *x)
{
    const instant now = node_now();

    for (const struct delivery *y = x; y; y = STAILQ_NEXT(y, next))
        if (instant_reached(now, y->patience) && !(x->rests && y->has_events))
            return false;
    x->reader = conn_pending(c->conn) && is_reading(c) ? c : NULL;
    return x->reader;
}

static bool is_behind(const struct redis_client *c, size_t bytes)
{
    return c && c->conn && !conn_closing(c->conn) &&
           conn_pending(c->conn) > bytes;
}

static void note_backlog(struct delivery *x, struct redis_client *c,
                         size_t size)
{
    if (x->has_events)
        redis_push_note_event(c, size);
    else if (is_behind(c, WAIT_BYTES) && is_reading(c) &&
             !is_behind(x->laggard, conn_pending(c->conn)))
        x->laggard = c;
}

/* Ends a message that all have received. Returns false while `x` rests. */
static bool end_message(struct delivery *x)
{
    x->rests = true;
    if (is_behind(x->laggard, WAIT_BYTES) && waits_for_reader(x->laggard, x))
        return false;
    x->rests = false;
    x->laggard = NULL;
    return true;
}

void redis_push_write(struct buf *out, unsigned protocol,
                      const struct topic *by,
                      const struct broadcast_message_row *m)
{
    static const char *const kinds[SPACES] = {"message", "pmessage",
                                              "smessage"};

    redis_push_begin(out, protocol, by->space == SPACE_PATTERNS ? 4 : 3);
    resp_bulk_text(out, kinds[by->space]);
    if (by->space == SPACE_PATTERNS)
        resp_bulk(out, channel_name(by));
    resp_bulk(out, m->name);
    resp_bulk(out, m->text);
}

/* A named keyspace's messages stay inside it. Otherwise its tenant could forge
 * messages for every subscriber that may read everything. */
static bool is_for(struct pushing *p, const struct redis_client *c)
{
    unsigned from = p->message->database;

    if (from >= REDIS_DATABASES && from != c->database)
        return false;
    /* A subscription outlives AUTH, so it may be that of another user. */
    return !c->ending && !conn_closing(c->conn) && may_read(p, c->pass.who) &&
           channel_rules_allow(c->pass.who, p->message->name, false);
}

/* Writes the message to one client. Returns false if it was disconnected. */
static bool push_to(struct pushing *p, struct redis_client *c,
                    const struct topic *by)
{
    struct buf *out;
    size_t size;

    if (is_too_slow(c, p->message->name.size + p->message->text.size)) {
        redis_cut_off(c);
        return false;
    }
    out = push_begin(c);
    if (!out)
        return false;
    size = out->size;
    redis_push_write(out, c->protocol, by, p->message);
    size = out->size - size;
    push_end(c, out, size);
    p->door->deliveries.steps -= (int64_t)(size / STEP_BYTES);
    return true;
}

bool redis_push(struct redis *d, struct delivery *x,
                const struct broadcast_message_row *message,
                struct slice acl_key, uint32_t *count)
{
    struct pushing p = {.door = d, .message = message, .acl_key = acl_key};
    int64_t *steps = &d->deliveries.steps;
    const struct subscription *s;

    x->reader = NULL;
    if (x->rests)
        return end_message(x);
    if (*steps <= 0)
        return false;
    if (!x->walks) {
        channels_walk_listeners(&d->channels, message->space, message->name);
        x->walks = true;
        x->timed_out = false;
        x->lacks = 0;
    }
    *steps -= PUSH_STEPS + (int64_t)(message->name.size / STEP_BYTES);
    while ((s = channels_listener(&d->channels, message->name, steps))) {
        struct redis_client *c =
            CONTAINER_OF(s->subscriber, struct redis_client, subscriber);
        if (is_for(&p, c) &&
            (!x->has_events || redis_notify_is_for(c, acl_key))) {
            size_t size = message->name.size + message->text.size;
            if ((is_too_slow(c, size) && waits_for_reader(c, x)) ||
                waits_for_room(d, x, size))
                return false;
            *count += message->silent || push_to(&p, c, s->channel);
            note_backlog(x, c, size);
        }
        *steps -= PUSH_STEPS;
        channels_pass_listener(&d->channels);
    }
    x->lacks = 0; /* stop waiting for memory; that subscriber may have left */
    x->walks = !channels_walk_is_over(&d->channels);
    return !x->walks && end_message(x);
}
