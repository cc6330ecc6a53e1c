/* relay_target.c - the target's side of relay.h. */
#include "node/front/native/relay.h"

#include <stdlib.h>

#include "node/core/peer/hello.h"
#include "proto/codec/codec.h"

enum {
    /* No client has this place: it is the last one below a watch's loop. */
    REMOTE_PLACE = (1 << (WATCH_LOOP_SHIFT - DOOR_BITS)) - 1,
    BEGIN_MS = 10000,
    ACK_MS = 30000,
};

/* A part that was sent. */
struct unacked {
    struct taken taken;
    uint64_t ticket;
};

static uint64_t conn_of(const struct relay_mail *m)
{
    return origin_conn(m->node * HELLO_SHARDS_MAX + m->loop, REMOTE_PLACE,
                       DOOR_NATIVE);
}

bool relay_is_remote(uint64_t conn)
{
    return (uint32_t)conn >> DOOR_BITS == REMOTE_PLACE;
}

static bool send_to(struct loop *l, uint64_t conn, struct relay_mail m)
{
    m.node = (uint32_t)(conn >> 32) / HELLO_SHARDS_MAX;
    m.loop = (uint32_t)(conn >> 32) % HELLO_SHARDS_MAX;
    return relay_send(l, &m);
}

void relay_target_reply(struct loop *l, uint64_t conn, uint64_t id,
                        uint16_t type, struct slice payload)
{
    /* If it is lost, the request times out. */
    (void)send_to(l, conn,
                  (struct relay_mail){.kind = RELAY_REPLY, .type = type,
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

static void release_part(struct loop *l, uint64_t number, struct unacked *u)
{
    (void)calls_take(&native_of(l)->unacked, number);
    watch_tell_taken(l, &u->taken);
    free(u);
}

/* The watch ends first, so that no part follows the lost one. */
static void on_part_lost(void *loop, uint64_t number, void *user)
{
    struct unacked *u = user;

    watch_cancel(loop, (struct origin){.conn = u->taken.conn, .id = u->ticket},
                 false);
    release_part(loop, number, u);
}

void relay_target_part(struct loop *l, const struct taken *t, uint64_t id,
                       struct slice part)
{
    struct relay_mail m = {.kind = RELAY_PART, .ticket = id, .payload = part};
    struct unacked *u = xmalloc(sizeof *u);

    *u = (struct unacked){*t, id};
    if (calls_add(&native_of(l)->unacked, instant_add(node_now(), MS(ACK_MS)),
                  u, &m.number) != STATUS_OK ||
        !send_to(l, t->conn, m))
        on_part_lost(l, m.number, u);
}

void relay_target_tick(struct loop *l)
{
    calls_expire(&native_of(l)->unacked, node_now(), on_part_lost, l);
}

/* ---- requests ---- */

static enum status serve(struct loop *l, struct origin from,
                         const struct relay_mail *m)
{
    switch (m->type) {
    case MESSAGE_WATCH:
        return watch_ask_relayed(l, from, instant_add(node_now(), MS(BEGIN_MS)),
                                 m->number, m->payload);
    case MESSAGE_STATUS:
        return status_ask_relayed(l, from.conn, from.id, m->payload);
    case MESSAGE_ACTIVITY:
        native_activity_ask(l, from.conn, from.id, m->payload);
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

void relay_target_receive(struct loop *l, const struct relay_mail *m)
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
    u = calls_find(&native_of(l)->unacked, m->number);
    if (u && u->ticket == m->ticket && u->taken.conn == from.conn)
        release_part(l, m->number, u);
}
