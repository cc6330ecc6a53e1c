/* replies.c - sends replies and watch events to native clients. */
#include "node/front/limits/limiter.h"
#include "node/front/native/native.h"
#include "node/front/native/relay.h"
#include "node/front/native/translate.h"
#include "node/front/traffic.h"
#include "node/shell/resources/memory/memory_limit.h"
#include "proto/base/log.h"
#include "proto/codec/top.h"
#include "rpc/types.h"

/* A reply with a value up to this size is queued even if the client's output is
 * above its normal limit. */
enum { VALUE_SMALL = 64 };

struct client *native_client(const struct native *d, uint64_t conn)
{
    uint32_t place = (uint32_t)conn >> FRONTEND_BITS;
    struct client *c = place < d->count ? d->v[place] : NULL;

    return c && c->conn && native_number(c) == conn ? c : NULL;
}

void native_cut_off(struct client *c)
{
    char peer[ADDRESS_MAX + 1];

    if (conn_closing(c->conn))
        return;
    conn_peer(c->conn, peer);
    log_warn("client_cut_off", "client=%s waiting=%zu", peer,
             conn_pending(c->conn));
    conn_close(c->conn, STATUS_BUSY, "replies are not being read");
}

/* Begins a reply frame. Returns NULL if too much output is queued. */
static struct buf *begin_reply(struct client *c, uint64_t id, uint16_t type,
                               enum conn_priority priority)
{
    struct frame_header h = {.id = id, .kind = FRAME_REPLY, .type = type};

    if (conn_pending(c->conn) > NATIVE_HOLD_BYTES && priority == CONN_NORMAL &&
        conn_set_pending(c->native->l->conns) > ROOM_ALL_MAX)
        return NULL;
    return conn_begin(c->conn, &h, priority);
}

static void end_reply(struct client *c)
{
    if (conn_end(c->conn) != STATUS_OK)
        conn_close(c->conn, STATUS_INTERNAL, "a reply is too large");
}

void native_send(struct loop *l, uint64_t conn, uint64_t id, uint16_t type,
                 struct slice payload)
{
    struct client *c = native_client(native_of(l), conn);
    size_t before = c ? conn_pending(c->conn) : 0;
    struct buf *out = c ? begin_reply(c, id, type, CONN_NORMAL) : NULL;

    if (relay_is_remote(conn))
        relay_target_reply(l, conn, id, type, payload);
    if (!c)
        return;
    c->asked--;
    if (!out) {
        native_cut_off(c);
        return;
    }
    if (type == MESSAGE_ACTIVITY_REPLY)
        top_copy_reply(payload, c->pass.who, out);
    else
        buf_append(out, payload.data, payload.size);
    end_reply(c);
    if (c->pass.limiter)
        limiter_exempt(c->pass.limiter, conn_pending(c->conn) - before);
    native_end_if_answered(c);
}

bool native_part(struct loop *l, uint64_t conn, uint64_t id,
                 struct slice part)
{
    struct client *c = native_client(native_of(l), conn);
    struct frame_header h = {.id = id, .kind = FRAME_PART,
                             .type = MESSAGE_WATCH_PART};

    if (!c || conn_closing(c->conn) || c->ending)
        return false;
    native_traffic_watch(c, part.size);
    if (conn_send(c->conn, &h, &part, 1, CONN_CONTROL) == STATUS_OK)
        return true;
    native_cut_off(c); /* skipping events would leave a gap in the watch */
    return false;
}

size_t native_waiting(const struct loop *l, uint64_t conn)
{
    const struct client *c = native_client(native_of(l), conn);

    return c && !conn_closing(c->conn) ? conn_pending(c->conn) : 0;
}

static void encode_reply(struct loop *l, uint32_t asked, const struct effect *e,
                         struct buf *out)
{
    /* Released libraries take an unknown status for an unknown outcome. */
    static const struct reply denied = {
        .status = STATUS_DENIED,
        .detail = "this cluster is read-only: use the primary"};
    const struct reply *r = &e->reply.reply;
    struct hint hint = native_hint(l, r);

    hint.read_only =
        r->status == STATUS_READONLY &&
        (e->reply.op == OP_KEYSPACE || !operation_is(e->reply.op, KIND_META));
    translate_reply(asked, hint.read_only ? &denied : r, &hint, out);
}

/* The HTTP frontend takes its replies at once, but only to queue them again. */
static bool has_room_for(const struct client *c, size_t size)
{
    enum { HTTP_SMALL = 64 << 10 };
    const size_t all = conn_set_pending(c->native->l->conns);

    return !room_is_exhausted(all, size) && memory_limit_admits(size) &&
           !(c->pass.inherited && size > HTTP_SMALL && all > ROOM_ALL_MAX);
}

void native_reply(struct loop *l, const struct effect *e)
{
    /* More would not fit into a frame that libraries up to 0.3 accept. */
    enum { OLD_LIBRARY_BYTES = FRAME_PAYLOAD_MAX - 1024 };
    struct client *c = native_client(native_of(l), e->reply.to.conn);
    uint32_t asked = e->reply.to.tag % NATIVE_TAG_REPORTED;
    uint16_t type = translate_reply_type(asked);
    size_t size = e->reply.reply.value.size;
    bool write = operation_is_write(e->reply.op);
    struct effect instead = *e;
    struct buf *out = NULL;

    if (!c)
        return;
    if (asked == MESSAGE_JOIN) {
        join_decided(l, e);
        return;
    }
    if (e->reply.op != OP_WATCH)
        c->under_way--;
    else if (c->watches)
        c->watches--;
    else
        return; /* a closing connection's watches end without a reply */
    if (e->reply.op == OP_AWAIT && c->waits) {
        c->waits--;
    } else if (e->reply.op != OP_WATCH) {
        c->native->running--;
        c->native->active -= c->under_way == c->waits;
    }
    native_answered(c, e->reply.to.id);
    native_note_reply(c, e);
    if (e->reply.op == OP_AWAIT && e->reply.reply.status == STATUS_TIMEOUT &&
        !instant_reached(node_now(), c->wakes_until)) {
        instead.reply.reply.status = STATUS_OK;
        e = &instead;
    }
    /* Clear expire_at in the reply to a read-only Redis command. There it
     * carries internal hit and miss counts (call/lookups.h), which clients must
     * not see. */
    if (e->reply.op == OP_LOOK) {
        instead.reply.reply.expire_at = 0;
        e = &instead;
    }
    if (size > OLD_LIBRARY_BYTES && !c->takes_large) {
        instead.reply.reply = (struct reply){
            .status = write ? STATUS_UNKNOWN : STATUS_VALUE_TOO_LARGE,
            .detail = "the reply has a value above 16 MiB: upgrade the client"};
        e = &instead;
        size = 0;
    }
    c->usual = MAX_OF(size, c->usual - c->usual / 8);
    if (write || has_room_for(c, size))
        out = begin_reply(c, e->reply.to.id, type,
                          size > VALUE_SMALL ? CONN_NORMAL : CONN_CONTROL);
    if (!out && size) {
        /* The value does not fit in the output buffer, so send an error
         * instead: BUSY for a read, which can be retried, and UNKNOWN for a
         * write, which was already executed. */
        instead.reply.reply = (struct reply){
            .status = write ? STATUS_UNKNOWN : STATUS_BUSY};
        e = &instead;
        out = begin_reply(c, e->reply.to.id, type, CONN_CONTROL);
    }
    if (!out) {
        native_cut_off(c);
        return;
    }
    native_outcome_end(c, e);
    traffic_reply(l, &c->pass, e);
    encode_reply(l, asked, e, out);
    end_reply(c);
    native_end_if_answered(c);
    if (c->paused)
        native_pace(c);
}
