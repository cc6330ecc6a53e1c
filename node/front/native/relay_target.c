/* relay_target.c - serves requests that other nodes relay; see relay.h. */
#include "node/front/native/relay.h"

#include <stdlib.h>

#include "node/core/budget.h"
#include "node/core/peer/hello.h"
#include "node/shell/peer/links.h"
#include "proto/codec/codec.h"

enum {
    /* The client index that marks relayed requests. It is the highest that fits
     * below WATCH_LOOP_SHIFT, and no real client has it. */
    REMOTE_PLACE = (1 << (WATCH_LOOP_SHIFT - FRONTEND_BITS)) - 1,
    BEGIN_MS = 10000,
    ACK_MS = 30000,
};

/* A batch of watch events that the client's node has not acknowledged yet. */
struct unacked {
    struct taken taken;
    uint64_t ticket;
    uint64_t number;  /* key in native.unacked */
    struct buf bytes; /* the events, while queued in native.unsent */
    TAILQ_ENTRY(unacked) in_unsent;
};

static uint64_t conn_of(const struct relay_message *m)
{
    return origin_conn(m->node * HELLO_SHARDS_MAX + m->loop, REMOTE_PLACE,
                       FRONTEND_NATIVE);
}

bool relay_is_remote(uint64_t conn)
{
    return (uint32_t)conn >> FRONTEND_BITS == REMOTE_PLACE;
}

static uint32_t node_of(uint64_t conn)
{
    return (uint32_t)(conn >> 32) / HELLO_SHARDS_MAX;
}

static bool send_to(struct loop *l, uint64_t conn, struct relay_message m)
{
    m.node = node_of(conn);
    m.loop = (uint32_t)(conn >> 32) % HELLO_SHARDS_MAX;
    return relay_send(l, &m);
}

void relay_target_reply(struct loop *l, uint64_t conn, uint64_t id,
                        uint16_t type, struct slice payload)
{
    /* Ignore a failure to send: the request then times out on the client's
     * node. */
    (void)send_to(l, conn,
                  (struct relay_message){.kind = RELAY_REPLY, .type = type,
                                         .ticket = id, .payload = payload});
}

/* ---- watches ---- */

void relay_target_watch_ended(struct loop *l, const struct effect *e)
{
    const struct reply *r = &e->reply.reply;
    const struct error_reply m = {
        .status = r->status, .hint = native_hint(l, r),
        .detail = slice_str(r->detail ? r->detail : "")};
    struct buf out = {0};

    error_reply_encode(&m, &out);
    relay_target_reply(l, e->reply.to.conn, e->reply.to.id, MESSAGE_ERROR,
                       buf_slice(&out));
    buf_release(&out);
}

static void dequeue(struct loop *l, struct unacked *u)
{
    if (u->bytes.size)
        TAILQ_REMOVE(&native_of(l)->unsent, u, in_unsent);
    buf_release(&u->bytes);
}

static void release_part(struct loop *l, struct unacked *u)
{
    (void)calls_take(&native_of(l)->unacked, u->number);
    dequeue(l, u);
    watch_tell_taken(l, &u->taken);
    free(u);
}

/* Drops a batch of events. Cancels its watch first, so that the watch cannot
 * continue with events missing. */
static void lose_part(struct loop *l, struct unacked *u)
{
    watch_cancel(l, (struct origin){.conn = u->taken.conn, .id = u->ticket},
                 false);
    release_part(l, u);
}

/* Returns true if the peer connection has room for more watch events. They may
 * use half of its output budget; the rest is left for replication and
 * requests. */
static bool has_room(const struct loop *l, const struct unacked *u)
{
    return links_message_backlog(l->node, node_of(u->taken.conn)) <=
           budget(BUDGET_PEER_OUTPUT) / 2;
}

static void send_part(struct loop *l, struct unacked *u, struct slice part)
{
    const struct relay_message m = {.kind = RELAY_PART, .ticket = u->ticket,
                                    .number = u->number, .payload = part};

    if (send_to(l, u->taken.conn, m))
        dequeue(l, u);
    else
        lose_part(l, u);
}

/* Sends the queued event batches that now fit to `node`, or to all nodes if it
 * is 0. */
static void send_unsent(struct loop *l, uint32_t node)
{
    struct unacked *u, *next;

    for (u = TAILQ_FIRST(&native_of(l)->unsent); u; u = next) {
        next = TAILQ_NEXT(u, in_unsent);
        if (node && node != node_of(u->taken.conn))
            continue;
        if (has_room(l, u))
            send_part(l, u, buf_slice(&u->bytes));
        else if (node)
            return;
    }
}

void relay_target_part(struct loop *l, const struct taken *t, uint64_t id,
                       struct slice part)
{
    struct native *d = native_of(l);
    struct unacked *u = xmalloc(sizeof *u);

    *u = (struct unacked){.taken = *t, .ticket = id};
    if (calls_add(&d->unacked, instant_add(node_now(), MS(ACK_MS)), u,
                  &u->number) != STATUS_OK) {
        lose_part(l, u);
    } else if (has_room(l, u)) {
        send_part(l, u, part);
    } else {
        buf_append(&u->bytes, part.data, part.size);
        TAILQ_INSERT_TAIL(&d->unsent, u, in_unsent);
    }
}

static void on_expired(void *loop, uint64_t number UNUSED, void *user)
{
    lose_part(loop, user);
}

void relay_target_tick(struct loop *l)
{
    calls_expire(&native_of(l)->unacked, node_now(), on_expired, l);
    send_unsent(l, 0);
}

/* ---- requests ---- */

static enum status serve(struct loop *l, struct origin from,
                         const struct relay_message *m)
{
    switch (m->type) {
    case MESSAGE_WATCH:
        return watch_ask_relayed(l, from, instant_add(node_now(), MS(BEGIN_MS)),
                                 m->number, m->payload);
    case MESSAGE_STATUS:
        return status_ask_relayed(l, from.conn, from.id, m->payload);
    case MESSAGE_ACTIVITY:
        native_on_activity(l, from.conn, from.id, m->payload);
        return STATUS_OK;
    case MESSAGE_INIT:
        admin_init(l, from.conn, from.id, m->payload);
        return STATUS_OK;
    case MESSAGE_AUTH:
        auth_send(l, from.conn, from.id,
                  (struct auth_reply){.status = STATUS_UNAUTHENTICATED});
        return STATUS_OK;
    default:
        return STATUS_BAD_MESSAGE;
    }
}

void relay_target_receive(struct loop *l, const struct relay_message *m)
{
    const struct origin from = {.conn = conn_of(m), .id = m->ticket};
    struct unacked *u;

    if (m->kind == RELAY_REQUEST) {
        enum status st = l->closing ? STATUS_UNAVAILABLE : serve(l, from, m);
        if (st != STATUS_OK)
            admin_error(l, from.conn, from.id, st,
                        l->closing ? "this node is stopping" : "");
        return;
    }
    if (m->kind == RELAY_CANCEL)
        watch_cancel(l, from, false);
    send_unsent(l, m->node); /* queued event batches go before new ones */
    u = calls_find(&native_of(l)->unacked, m->number);
    if (u && u->ticket == m->ticket && u->taken.conn == from.conn)
        release_part(l, u);
}
