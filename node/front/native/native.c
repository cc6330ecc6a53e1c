/* native.c - the native door: clients' frames to requests, replies to frames.
 *
 * Requests of one connection are decoded as they come and answered in any
 * order. A connection that has NATIVE_REQUESTS_MAX under way, or its share of a
 * backlog, is not read from until some are answered.
 * What waits for room: backpressure.c; when all places are taken:
 * reserved_connections.c. */
#include "node/front/native/native.h"

#include <stdlib.h>

#include "node/core/order/wait_slot.h"
#include "node/core/request/read/read_queue.h"
#include "node/front/audit.h"
#include "node/front/limits/limiter.h"
#include "node/front/native/planner.h"
#include "node/front/native/relay.h"
#include "node/front/native/translate.h"
#include "node/shell/bootstrap/bootstrap.h"
#include "node/shell/peer/links.h"
#include "node/shell/post.h"
#include "node/shell/resources/memory/memory_limit.h"
#include "node/shell/resources/threads.h"
#include "proto/backup/backup.h"
#include "proto/base/log.h"
#include "proto/codec/codec.h"
#include "proto/op/flushdb.h"
#include "proto/op/guard.h"
#include "proto/op/operation_limit.h"
#include "rpc/conn_backlog.h"
#include "rpc/listener.h"
#include "rpc/net/memory.h"
#include "rpc/net/pipe.h"
#include "rpc/types.h"

enum {
    CONN_WATCHES_MAX = 4096,
    DEADLINE_DEFAULT_MS = 10000,
    DEADLINE_MAX_MS = 300000,
    LOCAL_MAX = 16,       /* connections by the admin socket */
    LINGER_MS = 5000,     /* see lingers() */
    LAST_POLL_MS = 1500,
};

static const char dismissal[] = "the rights of this connection have changed";

static void *make(struct loop *l)
{
    struct native *d = xcalloc(1, sizeof *d);

    d->l = l;
    l->guard = authorize_new(l); /* for all doors: this one is made first */
    d->watch_door = watch_door_new();
    relay_init(d);
    TAILQ_INIT(&d->holding);
    TAILQ_INIT(&d->guests);
    return d;
}

static struct client *client_add(struct native *d)
{
    struct client *c;

    if (d->free_head) {
        c = d->v[d->free_head - 1];
        d->free_head = c->next_free;
        return c;
    }
    if (d->count == d->cap) {
        d->cap = d->cap ? d->cap * 2 : 64;
        d->v = xrealloc(d->v, d->cap * sizeof(struct client *));
    }
    c = xcalloc(1, sizeof *c);
    c->native = d;
    STAILQ_INIT(&c->held);
    TAILQ_INIT(&c->keys);
    c->place = d->count;
    d->v[d->count++] = c;
    return c;
}

/* ---- requests ---- */

/* Does it wait for an answer? (A watch has none.) */
static bool is_owed(const struct client *c)
{
    return c->under_way || c->asked;
}

void native_end_if_answered(struct client *c)
{
    if (c->ending && !is_owed(c))
        conn_finish(c->conn, STATUS_CLOSED, "the client closed the connection");
}

static void refuse(struct client *c, const struct request *q, enum status why,
                   const char *detail)
{
    struct effect e = {.type = EFFECT_REPLY};

    e.reply.to = q->from;
    e.reply.op = q->operation.op;
    e.reply.reply.status = why;
    e.reply.reply.detail = detail;
    meter_refused(&c->native->l->meter, FRONTEND_NATIVE, q->operation.op, why);
    native_reply(c->native->l, &e);
}

static instant deadline_of(const struct frame_header *h, instant now)
{
    uint64_t ms = h->remaining.ms ? h->remaining.ms : DEADLINE_DEFAULT_MS;

    return instant_add(now, MS(MIN_OF(ms, DEADLINE_MAX_MS)));
}

static enum status send_plan(struct client *c, const struct request *q,
                             const char **why)
{
    struct effect e = {.type = EFFECT_REPLY};
    struct buf plan = {0};
    enum status st = authorize_allows(&c->pass, 0, "COMMAND", why);

    if (st == STATUS_OK)
        st = planner_answer(&q->operation, &plan, why);
    if (st != STATUS_OK)
        return st;
    e.reply.to = q->from;
    e.reply.op = OP_LOOK;
    e.reply.reply.has_value = true;
    e.reply.reply.value = buf_slice(&plan);
    native_reply(c->native->l, &e);
    buf_release(&plan);
    return STATUS_OK;
}

static enum status submit(struct client *c, const struct frame_header *h,
                          struct request *q, const char **why)
{
    const instant now = node_now();

    if (call_plan_is_request(&q->operation))
        return send_plan(c, q, why);
    /* A record's name stands for a user, and only a frontend vouches for it. */
    if (!c->in_process && operation_guards(&q->operation) & OPERATION_ONCE) {
        *why = "an ID can be sent only over HTTP or the Redis port";
        return STATUS_INVALID;
    }
    q->deadline = deadline_of(h, now);
    q->expires = !c->pass.inherited; /* another frontend would ask again */
    if (q->operation.op == OP_AWAIT)
        q->deadline =
            instant_min(q->deadline, instant_add(now, MS(AWAIT_CLIENT_MS)));
    q->memory = conn_memory(c->conn, q->operation.value);
    native_note_request(c, q);
    return authorize_request(&c->pass, q, now, why);
}

static void on_data(struct client *c, const struct frame_header *h,
                    struct request *q, enum status st, const char *why)
{
    struct loop *l = c->native->l;

    if (st == STATUS_OK && native_is_copy(c, q))
        return;
    c->writes =
        (c->under_way ? c->writes : 0) + operation_is_write(q->operation.op);
    c->under_way++;
    c->waits += q->operation.op == OP_AWAIT;
    if (q->operation.op != OP_AWAIT) {
        c->native->running++;
        c->native->active += c->under_way - c->waits == 1;
    }
    native_outcome_begin(c, q);
    /* Also sample what will be refused, because its retry does not count. */
    if ((st == STATUS_OK || st == STATUS_BUSY) &&
        !call_plan_is_request(&q->operation))
        native_traffic_request(c, q);
    if (!native_admits_data(c)) {
        st = STATUS_BUSY;
        why = c->native->full;
    } else if (l->closing) {
        st = STATUS_UNAVAILABLE;
        why = "this node is stopping";
    } else if (c->dismissed) {
        st = STATUS_CLOSED;
        why = dismissal;
    }
    if (st == STATUS_OK && !l->shard)
        st = STATUS_NOT_INITIALISED;
    if (st == STATUS_OK &&
        (post_behind(l->node) ||
         !memory_limit_admits(q->operation.value.size)))
        st = STATUS_BUSY;
    if (st == STATUS_OK)
        st = submit(c, h, q, &why);
    if (st != STATUS_OK)
        refuse(c, q, st, why);
    else if (c->conn)
        native_pace(c);
}

/* Watches are not counted among the requests: they stay. */
static void on_watch(struct client *c, const struct frame_header *h,
                     struct request *q, struct slice payload)
{
    enum status st = STATUS_TOO_MANY;
    const char *why = NULL;

    q->from.tag = MESSAGE_WATCH;
    q->operation.op = OP_WATCH;
    c->watches++;
    if (!native_admits_data(c)) {
        st = STATUS_BUSY;
        why = c->native->full;
    } else if (c->native->l->closing) {
        st = STATUS_UNAVAILABLE;
        why = "this node is stopping";
    } else if (c->dismissed) {
        st = STATUS_CLOSED;
        why = dismissal;
    } else if (c->watches <= CONN_WATCHES_MAX) {
        st = watch_ask(c, q->from, deadline_of(h, node_now()), payload,
                       h->type == MESSAGE_RELAY, &why);
    }
    if (st != STATUS_OK)
        refuse(c, q, st, why);
}

/* What a question to the node itself needs: what is not named here is for
 * admins. AUTH, JOIN and STATUS look for themselves. */
static enum status may_ask_node(struct client *c, uint16_t type,
                                const char **why)
{
    const char *name = message_name(type);
    enum status st;

    *why = dismissal;
    if (c->dismissed)
        return STATUS_CLOSED;
    if (type == MESSAGE_AUTH || type == MESSAGE_JOIN || type == MESSAGE_STATUS)
        return STATUS_OK;
    if (type == MESSAGE_LOCATE) /* it must name the cluster's id instead */
        return STATUS_OK;
    if (type == MESSAGE_MAP)
        return authorize_allows(&c->pass, 0, name, why);
    if (type == MESSAGE_ACTIVITY)
        return authorize_allows(&c->pass, RIGHT_OPERATE, name, why);
    st = authorize_allows(&c->pass, RIGHT_ADMIN, name, why);
    if (st == STATUS_OK && (type == MESSAGE_INIT || type == MESSAGE_INVITE))
        audit_node_request(login_context_name(&c->pass), c->pass.from, name);
    return st;
}

/* `node remove self --wait` can ask no other node if it polls through the admin
 * socket or a forwarded port. So a removed node listens for one more poll. */
static bool lingers(const struct native *d)
{
    return !instant_reached(node_now(), d->polled_until) &&
           d->l->node->dir.init == INIT_STATE_REMOVED;
}

static void note_poll(struct native *d)
{
    uint64_t now = node_now().ms;

    d->polled_until.ms = d->l->closing
                             ? MIN_OF(d->polled_until.ms, now + LAST_POLL_MS)
                             : now + LINGER_MS;
}

static void on_locate(struct client *c, uint64_t id, struct slice payload)
{
    struct buf reply = {0};

    /* Without an answer, the member keeps asking at short intervals. */
    if (bootstrap_located(c->native->l, &c->pass.arrival, c->pass.from,
                          payload)) {
        conn_finish(c->conn, STATUS_CLOSED, NULL);
        return;
    }
    links_locate(c->native->l, payload, &reply);
    native_send(c->native->l, native_number(c), id, MESSAGE_LOCATE_REPLY,
                buf_slice(&reply));
    buf_release(&reply);
}

/* To the node itself: answered by native_send(), once each. */
static void on_asked(struct client *c, const struct frame_header *h,
                     struct slice payload)
{
    struct loop *l = c->native->l;
    uint64_t conn = native_number(c);
    const char *why;
    enum status st;

    c->asked++;
    if (h->kind != FRAME_REQUEST) {
        admin_error(l, conn, h->id, STATUS_BAD_MESSAGE,
                    "a request is expected");
        return;
    }
    st = may_ask_node(c, h->type, &why);
    if (st != STATUS_OK) {
        admin_error(l, conn, h->id, st, why);
        return;
    }
    switch (h->type) {
    case MESSAGE_AUTH:
        auth_on_request(c, h->id, payload);
        break;
    case MESSAGE_MAP:
        if (c->local)
            note_poll(c->native);
        admin_map(l, conn, h->id, payload);
        break;
    case MESSAGE_STATUS:
        status_ask(c, h->id, payload);
        break;
    case MESSAGE_ACTIVITY:
        native_on_activity(l, conn, h->id, payload);
        break;
    case MESSAGE_INIT:
        admin_init(l, conn, h->id, payload);
        break;
    case MESSAGE_JOIN:
        join_on_request(c, h->id, payload);
        break;
    case MESSAGE_LOCATE:
        on_locate(c, h->id, payload);
        break;
    case MESSAGE_INVITE:
        join_on_invite(l, conn, h, payload);
        break;
    default:
        admin_error(l, conn, h->id, STATUS_BAD_MESSAGE,
                    message_fits(h->type, h->kind)
                        ? "this message belongs on the peer port"
                        : "unknown message type");
    }
}

static void on_relay(struct client *c, const struct frame_header *h,
                     struct request *q, struct slice payload)
{
    const char *why = "not a relay request";
    enum status st = STATUS_BAD_MESSAGE;
    struct relay_request m;

    if (relay_request_decode(payload, &m)) {
        if (m.type == MESSAGE_WATCH) {
            on_watch(c, h, q, m.payload);
            return;
        }
        st = may_ask_node(c, m.type, &why);
    }
    c->asked++;
    if (st == STATUS_OK && m.type == MESSAGE_STATUS) {
        st = authorize_allows(&c->pass, RIGHT_OPERATE, "STATUS", &why);
        if (st == STATUS_OK)
            note_poll(c->native);
    }
    if (st == STATUS_OK)
        st = relay_submit(c, h->id, deadline_of(h, node_now()), &m, &why);
    if (st != STATUS_OK)
        admin_error(c->native->l, q->from.conn, h->id, st, why);
}

static bool starts_watch(const struct frame_header *h, struct slice payload)
{
    struct relay_request m;

    return h->type == MESSAGE_WATCH ||
           (h->type == MESSAGE_RELAY && relay_request_decode(payload, &m) &&
            m.type == MESSAGE_WATCH);
}

/* Only a backup's pages are limited. Delaying its other requests would prolong
 * its pause of all writes, or let its views expire. */
static bool controls_backup(const struct client *c, const struct operation *o)
{
    struct backup_request m;

    if (!(c->pass.who->rights & (RIGHT_OPERATE | RIGHT_ADMIN)))
        return false;
    if (o->op == OP_ACCESS_READ)
        return true;
    return o->op == OP_BACKUP &&
           backup_request_decode(o->value, &m) == STATUS_OK &&
           m.what != BACKUP_PAGE;
}

/* Applies the user's limits. Returns false if the frame was postponed or
 * refused. Requests about the cluster are exempt, so that clients can route and
 * an admin can always lift a limit. */
static bool within_limits(struct client *c, const struct frame_header *h,
                          struct slice payload)
{
    struct request q = {.from = {.conn = native_number(c), .id = h->id}};
    bool asks = h->kind == FRAME_REQUEST;
    enum pacing_verdict verdict;
    const char *why = NULL;
    enum status st = STATUS_OK;
    bool data = asks && translate_request(h->type, payload, &q, &st, &why);
    bool manages = c->pass.who->rights & RIGHT_ADMIN &&
                   (q.operation.op == OP_ACCESS ||
                    q.operation.op == OP_ACCESS_READ);
    bool limited = data ? !manages && !controls_backup(c, &q.operation)
                        : asks && starts_watch(h, payload);

    verdict = limiter_admit(c->pass.limiter, (struct pacing_request){
        .kind = limited ? PACING_REFUSABLE
                : asks  ? PACING_CONTROL
                        : PACING_NOTICE,
        .bytes = FRAME_HEADER_SIZE + payload.size,
        .timeout = h->remaining.ms * PACING_MS,
        .follows_refusal = c->drains && c->over_rate,
        .in_flight = c->under_way,
        .reply_bytes = c->usual});
    if (verdict == PACING_WAIT)
        return false;
    limiter_next(c->pass.limiter);
    if (verdict == PACING_START)
        return true;
    c->over_rate |= verdict == PACING_OVER_RATE;
    if (data && st != STATUS_OK) {
        on_data(c, h, &q, st, why);
    } else if (data) {
        on_data(c, h, &q, STATUS_BUSY, limiter_refusal(verdict));
    } else {
        c->asked++;
        admin_error(c->native->l, q.from.conn, h->id, STATUS_BUSY,
                    limiter_refusal(verdict));
    }
    return false;
}

static void on_frame(struct conn *conn, const struct frame_header *h,
                     struct slice payload)
{
    struct client *c = conn_user(conn);
    struct loop *l = c->native->l;
    struct request q = {0};
    enum status st = STATUS_OK;
    const char *why = NULL;

    if (c->resumed && conn_close_if_reset(conn))
        return;
    c->resumed = false;
    /* The HTTP frontend has already limited what it passes on. */
    if (c->pass.limiter && !c->pass.inherited && !within_limits(c, h, payload))
        return;
    q.from.conn = native_number(c);
    q.from.id = h->id;
    if (h->type == MESSAGE_REPORT && h->kind == FRAME_ONEWAY) {
        native_on_report(c, h->id, payload);
        return;
    }
    if (h->type == MESSAGE_WATCH_CANCEL && h->kind == FRAME_ONEWAY) {
        relay_cancel(c, h->id);
        watch_cancel(l, q.from, false);
        return;
    }
    if (h->kind == FRAME_REQUEST && h->type == MESSAGE_WATCH)
        on_watch(c, h, &q, payload);
    else if (h->kind == FRAME_REQUEST &&
             translate_request(h->type, payload, &q, &st, &why))
        on_data(c, h, &q, st, why);
    else if (h->kind == FRAME_REQUEST && h->type == MESSAGE_RELAY)
        on_relay(c, h, &q, payload);
    else
        on_asked(c, h, payload);
    if (c->pass.stranger && conn_pending(conn) > STRANGER_BYTES_MAX)
        conn_finish(conn, STATUS_UNAUTHENTICATED, NULL);
}

/* A frame that only a raised value limit allows. */
static void on_large(struct conn *conn, const struct frame_header *h)
{
    struct client *c = conn_user(conn);
    struct loop *l = c->native->l;
    const unsigned steps =
        l->shard ? shard_map(l->shard)->value_limit.peak_steps : 0;
    const size_t most = FRAME_PAYLOAD_MAX + value_limit_room(steps);

    conn_limit(conn, (uint32_t)most);
    if (h->payload_size <= most)
        return;
    c->asked++;
    admin_error(l, native_number(c), h->id, STATUS_VALUE_TOO_LARGE,
                VALUE_LIMIT_EXCEEDED);
}

/* Of several writes, a later one may run in another group, so none is dropped.
 * They end at their deadlines. */
static void forget_write(const struct client *c)
{
    if (c->native->l->shard && c->under_way && c->writes == 1)
        wait_slot_forget(c->native->l->shard, native_number(c), 0);
}

/* It has shut down its writing side, or is gone: writing will tell. Watches
 * have no last answer that could be waited for. */
static void on_end(struct conn *conn)
{
    struct client *c = conn_user(conn);

    if (c->watches)
        watch_cancel(c->native->l, (struct origin){.conn = native_number(c)},
                     true);
    c->watches = 0;
    c->ending = true;
    if (!c->dismissed)
        forget_write(c);
    native_end_if_answered(c);
}

void native_dismiss(struct client *c)
{
    c->dismissed = true;
    on_end(c->conn);
}

static bool is_of_listener(const struct conn *conn)
{
    const struct client *c = conn_user(conn);

    return !c->local && !memory_is_stream(conn_stream(conn));
}

static void on_close(struct conn *conn, enum status why, const char *detail)
{
    struct client *c = conn_user(conn);
    struct native *d = c->native;

    if (why == STATUS_BAD_FRAME || why == STATUS_WRONG_VERSION)
        log_info("client_refused", "why=%s detail=\"%s\"", status_name(why),
                 detail);
    if (c->watches)
        watch_cancel(d->l, (struct origin){.conn = native_number(c)}, true);
    if (d->l->shard && c->under_way)
        read_queue_forget(d->l->shard, native_number(c), 0);
    forget_write(c);
    c->silence = (struct room_ending){0};
    relay_forget(c);
    native_clear_reserved(c);
    login_context_end(&c->pass);
    c->conn = NULL;
    c->generation++;
    c->reading = 0;
    c->usual = 0;
    native_forget_held(c);
    native_forget_keys(c);
    d->running -= c->under_way - c->waits;
    d->active -= c->under_way > c->waits;
    c->limited = c->resumed = false;
    c->under_way = c->waits = c->watches = c->asked = c->exempt = 0;
    c->wakes_until = (instant){0};
    c->paused = c->ending = c->refused = c->dismissed = false;
    c->next_free = d->free_head;
    d->free_head = c->place + 1;
    d->n_local -= c->local;
    d->open -= is_of_listener(conn);
    if (d->listener && is_of_listener(conn))
        listener_left(d->listener);
}

static const struct conn_events callbacks = {
    .on_frame = on_frame,
    .on_large = on_large,
    .on_end = on_end,
    .on_close = on_close,
};

static struct client *welcome(struct native *d, struct stream *stream,
                              enum login_transport way)
{
    struct client *c = client_add(d);

    c->conn = conn_new(d->l->conns, stream, &callbacks, c);
    c->in_process = memory_is_stream(stream);
    c->reports = c->takes_progress = c->drains = false;
    c->takes_large = c->in_process;
    c->announced = 0;
    if (!c->in_process) /* it is no client of the node */
        conn_count_in(c->conn, &d->l->meter.frontends[FRONTEND_NATIVE].traffic);
    c->taking = (struct room_taking){.moved = d->l->ticks};
    c->local = way != LOGIN_BY_NETWORK;
    d->n_local += c->local;
    d->open += is_of_listener(c->conn);
    auth_begin(c, way);
    return c;
}

static void on_accept(struct listener *l, struct stream *stream, void *user)
{
    struct native *d = user;
    bool full = native_is_full(d);
    struct client *c = welcome(d, stream, LOGIN_BY_NETWORK);

    (void)l;
    if (full)
        native_mark_reserved(c);
}

static void on_local(struct stream *stream, bool owner, void *user)
{
    struct native *d = user;

    if (d->n_local == LOCAL_MAX)
        stream->ops->close(stream);
    else
        welcome(d, stream, owner ? LOGIN_BY_SOCKET_AS_OWNER : LOGIN_BY_SOCKET);
}

static struct login_context *accept_in_process(struct loop *l,
                                               struct stream *stream)
{
    return &welcome(native_of(l), stream, LOGIN_BY_NETWORK)->pass;
}

static void files_changed(struct loop *l)
{
    if (!native_of(l)->listener)
        return;
    native_format_limit(native_of(l));
    listener_limit(native_of(l)->listener, native_conns_max(l));
}

static bool start_listening(struct loop *l, char *error)
{
    const struct node *n = l->node;
    struct listener_options o = {
        .address = n->o.client_listen,
        .conns_max = native_conns_max(l),
        .share = threads_listener_share(n->n_loops, l->index),
        .tls = certificates_accepting(l, TLS_PORT_NATIVE),
    };

    native_format_limit(native_of(l));
    o.refusal = buf_slice(&native_of(l)->refusal);
    if (o.address.host[0] && threads_accepts_clients(n->n_loops, l->index)) {
        native_of(l)->listener =
            listener_new(l->uv, &o, on_accept, native_of(l), error);
        if (!native_of(l)->listener)
            return false;
    }
    if (l->index || !n->o.admin_socket[0])
        return true;
    native_of(l)->socket =
        pipe_listen(l->uv, n->o.admin_socket, on_local, native_of(l), error);
    return native_of(l)->socket != NULL;
}

static void audit_script_flush(const struct loop *l, const struct client *c,
                               const struct operation_reply *r)
{
    const uint32_t id = (uint32_t)(r->expire_at >> 32);
    const struct map_keyspace *k;

    if (r->status == STATUS_OK && r->expire_at == FLUSHDB_ALL)
        audit_flush(login_context_name(&c->pass), c->pass.from, "flushall",
                    slice_str(""), true);
    if (r->status != STATUS_OK || (uint32_t)r->expire_at != FLUSHDB_THIS)
        return;
    k = map_keyspace_find(shard_map(l->shard), id);
    audit_flush(login_context_name(&c->pass), c->pass.from, "flushdb",
                slice_str(k ? k->name : "?"), true);
}

/* From the shard: other than what the door has refused by itself. */
static void reply(struct loop *l, const struct effect *e)
{
    struct client *c;

    if (e->reply.op == OP_EVAL) {
        c = native_client(native_of(l), e->reply.to.conn);
        if (c) {
            authorize_audit_script(&c->pass, &e->reply.reply.operation);
            audit_script_flush(l, c, &e->reply.reply.operation);
        }
    } else if (operation_is(e->reply.op, KIND_META) &&
               operation_is_write(e->reply.op)) {
        c = native_client(native_of(l), e->reply.to.conn);
        if (c)
            authorize_audit_change(&c->pass, e);
    }
    native_reply(l, e);
}

static void tick(struct loop *l)
{
    struct native *d = native_of(l);
    unsigned silent = 0;

    authorize_tick(l);
    relay_tick(l);
    native_tell_progress(d);
    if (l->ticks % ROOM_LOOK_TICKS)
        return;
    native_log_rejected(d);
    for (uint32_t i = 0; i < d->count; i++) {
        struct client *c = d->v[i];
        if (!c->conn || conn_closing(c->conn))
            continue;
        if (c->ending && c->under_way && l->shard &&
            room_is_abandoned(&c->silence, conn_sent(c->conn), &silent))
            read_queue_forget(l->shard, native_number(c), 0);
        if (c->refused)
            conn_finish(c->conn, STATUS_BUSY, d->full);
        else if (room_is_stuck(&c->taking, l->ticks, conn_sent(c->conn),
                          conn_pending(c->conn), conn_set_pending(l->conns)))
            native_cut_off(c);
    }
}

static bool owes(const struct loop *l)
{
    const struct native *d = native_of(l);

    for (uint32_t i = 0; i < d->count; i++)
        if (d->v[i]->conn && is_owed(d->v[i]) && !conn_closing(d->v[i]->conn))
            return true;
    return lingers(d);
}

static void stop(struct loop *l)
{
    if (lingers(native_of(l)))
        return; /* stop_loop() calls this again */
    listener_free(native_of(l)->listener);
    native_of(l)->listener = NULL;
    pipe_listener_free(native_of(l)->socket);
    native_of(l)->socket = NULL;
}

static void turn(struct loop *l)
{
    native_turn(l);
    watch_turn(l);
}

static void release(struct loop *l)
{
    watch_door_free(native_of(l)->watch_door);
    native_of(l)->watch_door = NULL;
}

static void look(const struct loop *l, struct frontend_usage *sum)
{
    const struct native *d = native_of(l);

    if (!d->listener)
        return;
    sum->full |= native_is_full(d);
    sum->turned_away += d->turned_away + listener_refused(d->listener);
}

const struct frontend native_frontend = {
    .name = "native",
    .usage = look,
    .make = make,
    .listen = start_listening,
    .accept = accept_in_process,
    .files_changed = files_changed,
    .rights_changed = authorize_rights_changed,
    .reply = reply,
    .hold_read = native_hold_read,
    .reading = native_reading,
    .watch_part = watch_part,
    .watch_reply = watch_reply,
    .peer_message = relay_on_message,
    .turn = turn,
    .wants_turn = native_wants_turn,
    .leaders_changed = relay_tick,
    .tick = tick,
    .stop = stop,
    .owes = owes,
    .release = release,
};
