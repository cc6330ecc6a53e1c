/* link.c - connections to nodes: sending, receiving, up and down. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/engine/detail.h"
#include "client/engine/engine.h"
#include "client/engine/once.h"
#include "client/engine/outcome/reporter.h"
#include "client/stream/watch.h"
#include "proto/call/takes.h"
#include "proto/codec/codec.h"
#include "proto/codec/relay.h"
#include "proto/op/await.h"
#include "rpc/types.h"

enum { HURRY_INTERVAL = 200, BYTES_PER_MS = 2048 };
enum { AWAIT_LATE_MS = 100 }; /* a leader checks deadlines this often */
enum { LARGE = 16 * 1024 };  /* bytes; fewer hold nothing up */
enum { WATCHES_MAX = 4096 }; /* that a node serves on one connection */

static const uint16_t types[] = {
    [REQUEST_GET] = MESSAGE_GET,
    [REQUEST_SET] = MESSAGE_SET,
    [REQUEST_DELETE] = MESSAGE_DELETE,
    [REQUEST_OPERATE] = MESSAGE_OPERATE,
    [REQUEST_MAP] = MESSAGE_MAP,
    [REQUEST_SCAN] = MESSAGE_SCAN,
    [REQUEST_WATCH] = MESSAGE_WATCH,
    [REQUEST_VOID] = MESSAGE_OPERATE,
    [REQUEST_AWAIT] = MESSAGE_OPERATE,
};

/* ---- sending ---- */

/* A little less than we wait ourselves, so that the node's own answer, which
 * knows more than we do, still arrives in time. */
static duration time_for_node(const struct request *r, instant now)
{
    enum { AWAITED_MS = 10000 };
    uint64_t left = instant_since(r->deadline, now).ms;

    if (r->takes && !r->has_session) /* it has no second attempt */
        left = MAX_OF(left, (uint64_t)TAKE_WAIT_MS);
    else if (r->takes && r->order.doubtful)
        left = MAX_OF(left, (uint64_t)AWAITED_MS);
    return MS(MAX_OF(left - left / 16, 1));
}

/* A node refuses a connection's writes to a new leader while one that it has
 * forwarded to a silent leader is unanswered. An embedded client has no other
 * connection to turn to, so its attempts expire early. */
static duration time_for_attempt(const struct request *r, duration left)
{
    enum { SHORT_ATTEMPTS = 8, SHORT_MS = 3000, LONG_MS = 10000 };
    uint64_t ms = r->attempts < SHORT_ATTEMPTS ? SHORT_MS : LONG_MS;

    return MS(MIN_OF(left.ms, ms + r->payload.size / BYTES_PER_MS));
}

/* The write's id, in its payload. It gets its number now, so that one which
 * never leaves keeps no group from forgetting results. */
static void stamp(struct coat_client *c, struct request *r, instant now,
                  duration remaining)
{
    if (!r->by) {
        identity_unpin(&r->pin);
        r->by = engine_identity(c, r);
        identity_add(r->by, &r->session);
    }
    identity_stamp(r->by, &r->session, &r->payload, now, remaining);
}

static bool link_send(struct link *l, struct request *r)
{
    struct coat_client *c = l->client;
    struct conn *conn = l->up ? dialer_conn(l->dialer) : NULL;
    instant now = engine_now(c);
    struct frame_header header = {
        .id = r->id,
        .remaining = time_for_node(r, now),
        .type = r->relayed ? MESSAGE_RELAY : types[r->op],
        .kind = FRAME_REQUEST,
    };
    uint8_t relay[RELAY_HEADER_BYTES], after[OPERATE_AFTER_BYTES];
    struct slice parts[3];
    unsigned n = 0;

    if (!conn)
        return false;
    if (r->has_session)
        stamp(c, r, now, r->takes ? MS(TAKE_WAIT_MS) : header.remaining);
    if (c->open && r->op != REQUEST_WATCH)
        header.remaining = time_for_attempt(r, header.remaining);
    if (r->relayed)
        parts[n++] = relay_header(relay, RELAY_TO_LEADER, types[r->op]);
    parts[n++] = r->order.doubtful && order_wants_void(&r->order)
                     ? settle_void_of(c, r)
                 : r->once == ONCE_STAGE_CLAIM ? once_claim_of(c, r)
                                               : buf_slice(&r->payload);
    if (engine_is_chained(r))
        parts[n++] =
            operate_request_after(engine_after(r), !r->order.doubtful, after);
    reporter_sending(l, r, now);
    if (conn_send(conn, &header, parts, n, CONN_NORMAL))
        return false;
    c->counters.retries += r->attempts > 0 && r->op != REQUEST_MAP;
    r->attempts++;
    r->turn = ++c->turns;
    r->since = r->moved_at = now;
    r->ends_at = conn_accepted(conn);
    r->link = l;
    request_move(r, REQUEST_SENT, &l->sent);
    engine_review_deadline(c, r);
    if (request_is_write(r)) {
        order_sent(&c->order, &r->order, l);
        if (r->order.refused)
            c->repeated[r->order.hash % CLIENT_REPEATED] = r->turn;
        engine_wake_key(c, r);
    }
    return true;
}

void link_submit(struct link *l, struct request *r)
{
    if (!l->queue.count && link_send(l, r))
        return;
    r->link = l;
    r->since = engine_now(l->client);
    request_move(r, REQUEST_QUEUED, &l->queue);
    link_start(l);
}

/* Send what waited; what is behind a write of its key waits for that. */
void link_flush(struct link *l)
{
    struct request *r;

    while ((r = l->queue.first)) {
        if (!engine_may_send(l->client, r, l))
            continue;
        if (!link_send(l, r))
            return;
    }
}

/* A dialer in its pause is hurried when there is work, but not by each. */
void link_start(struct link *l)
{
    enum dialer_state state = dialer_state(l->dialer);
    instant now = engine_now(l->client);

    if (state == DIALER_STOPPED)
        dialer_start(l->dialer);
    if (state == DIALER_WAITING &&
        instant_since(now, l->hurried_at).ms >= HURRY_INTERVAL) {
        l->hurried_at = now;
        dialer_start(l->dialer);
    }
}

/* ---- receiving ---- */

static bool read_reply(const struct frame_header *header, struct slice payload,
                       struct outcome *o)
{
    struct get_reply get;
    struct write_reply write;
    struct scan_reply scan;
    struct operate_reply operate;
    struct error_reply error;

    switch (header->type) {
    case MESSAGE_GET_REPLY:
        if (get_reply_decode(payload, &get))
            return false;
        *o = (struct outcome){get.status, get.value, get.version, get.hint,
                              get.detail, .has_value = !get.status,
                              .expire_at = get.expire_at,
                              .clock = get.clock};
        return true;
    case MESSAGE_WRITE_REPLY:
        if (write_reply_decode(payload, &write))
            return false;
        *o = (struct outcome){.status = write.status,
                              .version = write.version, .hint = write.hint,
                              .detail = write.detail};
        return true;
    case MESSAGE_OPERATE_REPLY:
        if (operate_reply_decode(payload, &operate))
            return false;
        *o = (struct outcome){
            operate.reply.status, operate.reply.value, operate.reply.version,
            operate.hint, operate.detail, operate.reply.has_value,
            operate.reply.argument, operate.reply.expire_at,
            operate.reply.clock, operate.reply.repeated};
        return true;
    case MESSAGE_SCAN_REPLY:
        if (scan_reply_decode(payload, &scan))
            return false;
        *o = (struct outcome){.status = scan.status, .value = scan.page,
                              .hint = scan.hint, .detail = scan.detail};
        return true;
    case MESSAGE_ERROR:
        if (error_reply_decode(payload, &error))
            return false;
        *o = (struct outcome){.status = error.status, .hint = error.hint,
                              .detail = error.detail};
        return true;
    default:
        return false;
    }
}

static bool type_answers(const struct request *r, uint16_t type)
{
    if (type == MESSAGE_ERROR)
        return true;
    if (r->op == REQUEST_GET)
        return type == MESSAGE_GET_REPLY;
    if (r->op == REQUEST_SCAN || r->op == REQUEST_WATCH)
        return r->op == REQUEST_SCAN && type == MESSAGE_SCAN_REPLY;
    if (types[r->op] == MESSAGE_OPERATE)
        return type == MESSAGE_OPERATE_REPLY;
    return r->op != REQUEST_MAP && type == MESSAGE_WRITE_REPLY;
}

void link_cancel(struct link *l, uint64_t id)
{
    struct conn *conn = l->up ? dialer_conn(l->dialer) : NULL;
    struct frame_header header = {
        .id = id, .type = MESSAGE_WATCH_CANCEL, .kind = FRAME_ONEWAY};

    /* Without room it is told again at the next part. */
    if (conn && conn_send(conn, &header, NULL, 0, CONN_CONTROL))
        return;
}

static void on_part(struct link *l, const struct frame_header *header,
                    struct slice payload)
{
    struct coat_client *c = l->client;
    struct request *r = calls_find(&c->calls, header->id);

    if (r && r->op == REQUEST_WATCH && r->place == REQUEST_SENT &&
        r->link == l && header->type == MESSAGE_WATCH_PART)
        watch_on_part(r->user, payload);
    else
        link_cancel(l, header->id); /* nobody wants it any more */
    engine_run(c);
}

/* A frame for `r` comes. Gives `r` if that waits for it here, else NULL. */
static struct request *note_answer(struct link *l, struct request *r)
{
    if (!r || r->place != REQUEST_SENT || r->link != l)
        return NULL;
    l->progress.answered.ms = MAX_OF(l->progress.answered.ms, r->since.ms);
    return r;
}

/* A sleeping client stays asleep for answers to probes. For the parts of a
 * watch, watch_on_part() decides. */
static void note_alive(struct link *l, const struct frame_header *header)
{
    struct coat_client *c = l->client;

    if (c->sleep.until) {
        sleep_count_ticks(c);
        if (!l->up || (header->id != IDENTIFY_ID && header->kind != FRAME_PART))
            sleep_end(c);
    }
    l->peer->liveness = (struct liveness){.heard_tick = c->ticks};
    if (c->sleep.until)
        sleep_extend(c);
}

static void on_frame(struct dialer *d, const struct frame_header *header,
                     struct slice payload)
{
    struct link *l = dialer_user(d);
    struct coat_client *c = l->client;
    struct outcome o;
    struct request *r;
    bool first = !l->heard;

    l->heard = true;
    /* A node that answers probes may still serve no requests. */
    if ((header->id != IDENTIFY_ID && header->type != MESSAGE_PROGRESS) ||
        first || l->peer->liveness.silent)
        l->peer->suspect_until = (instant){0};
    note_alive(l, header);
    l->peer->failed = 0;
    if (c->closing)
        return;
    if (header->type == MESSAGE_MAP_REPLY) {
        map_fetch_reply(c, l, header->id, payload);
        return;
    }
    if (header->type == MESSAGE_PROGRESS) {
        failover_on_progress(l, payload);
        return;
    }
    if (header->kind == FRAME_PART) {
        fallback_note(l, STATUS_OK);
        on_part(l, header, payload);
        return;
    }
    if (first && header->type == MESSAGE_HELLO_REPLY && dialer_conn(d)) {
        l->heard = false;
        conn_close(dialer_conn(d), STATUS_BAD_FRAME,
                   "this is a peer port, not a client port");
        return;
    }
    if (handshake_take(l, header, payload))
        return;
    r = calls_find(&c->calls, header->id);
    if (header->kind != FRAME_REPLY || !read_reply(header, payload, &o) ||
        (r && !type_answers(r, header->type))) {
        if (dialer_conn(d))
            conn_close(dialer_conn(d), STATUS_BAD_MESSAGE, "unreadable reply");
        return;
    }
    if (!header->id) {
        if (first && o.status == STATUS_DENIED && !c->tls && dialer_conn(d)) {
            l->heard = false;
            conn_close(dialer_conn(d), STATUS_DENIED,
                       "the node requires TLS, but this client is not "
                       "configured for it");
        }
        /* Said before it read anything: too many connections. */
        if (first && o.status == STATUS_BUSY)
            l->refused = STATUS_BUSY;
        return;
    }
    /* A poll that expired or was replaced is no fault of the node. */
    if (r && r->op == REQUEST_AWAIT &&
        (o.status == STATUS_TIMEOUT || o.status == STATUS_CANCELLED))
        o.status = STATUS_NOT_FOUND;
    if (r && (o.hint.role || o.hint.read_only))
        o = primary_outcome(c, r, &o);
    note_answer(l, r);
    reporter_heard(l, o.status);
    fallback_note(l, o.status);
    engine_reply(c, l, header->id, &o);
    engine_run(c);
}

/* Fails only the request whose reply was dropped. A write is repeated for its
 * cached reply, as after a lost connection. */
static void on_no_memory(struct dialer *d, const struct frame_header *header)
{
    struct link *l = dialer_user(d);
    struct coat_client *c = l->client;
    struct request *r = note_answer(l, calls_find(&c->calls, header->id));
    struct outcome o = {.status = STATUS_NO_MEMORY,
                        .detail = slice_str(DETAIL_REPLY_DROPPED)};

    note_alive(l, header);
    if (c->closing)
        return;
    if (header->type == MESSAGE_MAP_REPLY) {
        conn_close(dialer_conn(d), STATUS_NO_MEMORY, DETAIL_REPLY_DROPPED);
    } else if (r && r->op == REQUEST_WATCH) {
        watch_on_no_memory(r->user);
    } else if (r && (request_is_write(r) || r->op == REQUEST_VOID)) {
        o.status = STATUS_UNKNOWN;
        engine_reply(c, l, r->id, &o);
    } else if (r) {
        engine_finish(c, r, &o);
    }
    engine_run(c);
}

/* ---- up and down ---- */

static void on_up(struct dialer *d, struct conn *conn)
{
    struct link *l = dialer_user(d);

    l->heard = l->shut_out = l->reports = false;
    l->refused = STATUS_OK;
    l->progress = (struct link_progress){0};
    l->failing_since = (instant){0};
    l->peer->suspect_until = (instant){0};
    l->client->counters.connects++;
    handshake_begin(l, conn);
}

static void on_drain(struct dialer *d)
{
    struct link *l = dialer_user(d);

    link_flush(l);
    engine_run(l->client);
}

static void note_trouble(struct link *l, const char *detail)
{
    struct coat_client *c = l->client;

    snprintf(c->trouble, sizeof c->trouble, "%s", detail);
}

static void delay_queue(struct link *l)
{
    while (l->queue.first)
        engine_delay(l->client, l->queue.first);
    /* The dialer goes on, so that a node that is back is noticed; but not for
     * one that nobody will ask. */
    if (!l->peer->in_map && !l->peer->endpoint)
        dialer_stop(l->dialer);
}

static void route_around(struct link *l, const char *detail)
{
    struct coat_client *c = l->client;

    /* A hidden address keeps failing, which is no news. */
    if (!peer_is_hidden(l->peer) || l->queue.count) {
        note_trouble(l, detail);
        map_fetch_hurry(c);
    }
    l->peer->unreachable = !peer_up_link(l->peer);
    peer_suspect(c, l->peer, SUSPECT_FAILED);
    failover_forget(l->peer);
    delay_queue(l);
}

static void link_failed(struct link *l, const char *detail, bool stranger)
{
    route_around(l, detail);
    reach_failed(l->client, l->peer, stranger);
    engine_run(l->client);
}

static void on_down(struct dialer *d, enum status why, const char *detail)
{
    struct link *l = dialer_user(d);
    struct coat_client *c = l->client;
    bool stranger = !l->heard && (why == STATUS_BAD_FRAME ||
                                  why == STATUS_WRONG_VERSION);
    char text[2 * ADDRESS_MAX];

    l->up = false;
    if (why == STATUS_DENIED && !l->heard) /* by TLS: it has read nothing */
        l->refused = STATUS_UNAVAILABLE;
    c->counters.disconnects++;
    snprintf(text, sizeof text,
             stranger ? "%s is not a node that this library can talk to: %s"
                      : "the connection to %s broke: %s",
             l->peer->text, detail ? detail : "");
    if (l->identifying && why != STATUS_CANCELLED && !l->refused) {
        link_failed(l, text, stranger);
        return;
    }
    l->peer->unreachable |= why == STATUS_DENIED && !peer_up_link(l->peer);
    note_trouble(l, text);
    peer_suspect(c, l->peer, SUSPECT_LOST);
    failover_forget(l->peer);
    delay_queue(l);
    /* A callback may submit, but nothing is sent on this link any more. */
    while (l->sent.first)
        engine_lost(c, l->sent.first, slice_str(text));
    if (!c->closing && !l->shut_out)
        map_fetch_want(c);
    if (!l->heard && why != STATUS_CANCELLED) /* not stopped by us */
        reach_failed(c, l->peer, stranger || why == STATUS_DENIED);
    engine_run(c);
}

static void on_failed(struct dialer *d, enum status why, const char *detail)
{
    if (why == STATUS_TIMEOUT) /* a slow lookup says nothing about the node */
        route_around(dialer_user(d), detail);
    else
        link_failed(dialer_user(d), detail, why == STATUS_DENIED);
}

static const struct dialer_events events = {
    .on_up = on_up,
    .on_frame = on_frame,
    .on_drain = on_drain,
    .on_no_memory = on_no_memory,
    .on_down = on_down,
    .on_failed = on_failed,
};

/* ---- peers ---- */

struct peer *peer_at(struct coat_client *c, const char *text)
{
    struct peer *p;
    struct address address;
    char error[ADDRESS_ERROR_SIZE];
    unsigned n;

    for (p = c->peers; p; p = p->next)
        if (!strcmp(p->text, text))
            return p;
    if (address_parse_endpoints(slice_str(text), &address, 1, &n, error))
        return NULL;
    p = xcalloc(1, sizeof *p);
    snprintf(p->text, sizeof p->text, "%s", text);
    p->address = address;
    p->n_links = c->settings.connections_per_node;
    p->links = xcalloc(p->n_links, sizeof(struct link *));
    dial_queue_init(&p->line);
    p->next = c->peers;
    c->peers = p;
    return p;
}

void peer_suspect(struct coat_client *c, struct peer *p, uint64_t ms)
{
    p->suspect_until = instant_add(engine_now(c), MS(ms));
}

bool peer_is_suspect(const struct coat_client *c, const struct peer *p)
{
    /* A probe finds out when a silent node is back, so no request has to. */
    return p->suspect_until.ms > (p->liveness.silent ? 0 : engine_now(c).ms);
}

struct link *peer_up_link(const struct peer *p)
{
    for (unsigned i = 0; i < p->n_links; i++)
        if (p->links[i] && p->links[i]->up)
            return p->links[i];
    return NULL;
}

struct link *peer_link(struct coat_client *c, struct peer *p, unsigned index)
{
    struct link *l;
    struct dialer_options o;

    if (index == p->n_links) {
        p->links = xrealloc(p->links, ++p->n_links * sizeof(struct link *));
        p->links[index] = NULL;
    }
    assert(index < p->n_links);
    l = p->links[index];
    if (l)
        return l;
    o = dialer_options_default(&p->address, rng_next(&c->rng));
    o.connect_timeout = c->settings.connect_timeout;
    o.open = c->open;
    o.open_user = c->open_user;
    o.tls.hub = c->tls;
    o.line = c->tls ? &p->line : NULL;
    l = xcalloc(1, sizeof *l);
    l->client = c;
    l->peer = p;
    l->dialer = dialer_new(c->set, &o, &events, l);
    p->links[index] = l;
    return l;
}

static bool is_full(const struct link *l)
{
    return l->queue.count + l->sent.count >= WATCHES_MAX;
}

struct link *peer_watch_link(struct coat_client *c, struct peer *p,
                             unsigned index)
{
    unsigned next = c->settings.connections_per_node;

    while (index < p->n_links && p->links[index] && is_full(p->links[index]))
        index = next++;
    return peer_link(c, p, index);
}

void peer_rest(struct peer *p)
{
    failover_forget(p);
    for (unsigned i = 0; i < p->n_links; i++) {
        struct link *l = p->links[i];
        if (l && !l->queue.count && !l->sent.count)
            dialer_stop(l->dialer);
    }
}

void peer_free(struct peer *p)
{
    for (unsigned i = 0; i < p->n_links; i++) {
        struct link *l = p->links[i];
        if (!l)
            continue;
        assert(!l->queue.count && !l->sent.count);
        dialer_free(l->dialer);
        free(l);
    }
    free(p->links);
    free(p);
}

/* ---- silence ---- */

/* On a narrow line a request waits for bytes, not for its node, and sending it
 * again makes that worse. So its silence counts from when bytes last moved that
 * may stand before it or its reply. Others do not count: a node may well serve
 * all groups but one. */

/* A backlog that drains counts for the requests that are still in it. The
 * kernel of a stopped node takes bytes, too, but only until it is full. */
static void look_at_output(struct link *l, const struct conn *conn, instant now)
{
    struct link_progress *p = &l->progress;
    uint64_t accepted = conn_accepted(conn), delivered;

    if (accepted - p->delivered < LARGE)
        return;
    delivered = conn_delivered(conn);
    if (delivered <= p->delivered)
        return;
    p->delivered = delivered;
    if (accepted - delivered < LARGE)
        return;
    p->drained_at = now;
    for (struct request *r = l->sent.last; r && r->ends_at > delivered;
         r = r->prev)
        r->moved_at = now;
}

/* Would `r` have half of its time left if it went elsewhere after `limit`? */
static bool is_early(const struct request *r, instant now, uint64_t limit)
{
    return instant_since(now, r->since).ms + limit <=
           instant_since(r->deadline, r->since).ms / 2;
}

/* A frame that is partly here, and grows, counts for its own request, and as a
 * reply for those that were sent behind that. Replies come in any order, so a
 * large frame counts for older ones as well; unless the node has answered what
 * was sent when their time was over. Parts have no end, so those of others
 * count for half of a request's time. */
static void look_at_input(struct link *l, const struct conn *conn, instant now)
{
    struct link_progress *p = &l->progress;
    uint64_t limit = l->client->settings.attempt_timeout.ms;
    bool grew = conn_received(conn) != p->received, large;
    struct frame_header header;
    struct request *own;

    p->received = conn_received(conn);
    if (!grew || !conn_arriving(conn, &header))
        return;
    large = header.payload_size >= LARGE;
    if (large)
        p->large_at = now;
    own = note_answer(l, calls_find(&l->client->calls, header.id));
    if (own)
        own->moved_at = now;
    for (struct request *r = l->sent.last; r; r = r->prev) {
        bool behind = own && header.kind == FRAME_REPLY && r->turn > own->turn;
        if (!behind && !(large && r->since.ms + limit >= p->answered.ms))
            break;
        if (header.kind != FRAME_PART || is_early(r, now, limit))
            r->moved_at = now;
    }
}

instant link_moved_at(const struct request *r, instant due)
{
    const struct link_progress *p = &r->link->progress;

    assert(r->place == REQUEST_SENT);
    return p->answered.ms <= due.ms && p->large_at.ms > r->moved_at.ms
               ? p->large_at
               : r->moved_at;
}

/* What is large takes its group longer, too. */
duration link_waited(const struct request *r, instant now)
{
    uint64_t usual = r->op == REQUEST_AWAIT ? AWAIT_CLIENT_MS + AWAIT_LATE_MS
                                            : r->payload.size / BYTES_PER_MS;

    return instant_since(now, instant_add(r->moved_at, MS(usual)));
}

/* Is its queue waited in with reason? A node reads nothing while much of its
 * own waits to be sent. */
bool link_is_moving(const struct link *l, instant too_old)
{
    return l->up && (l->progress.drained_at.ms >= too_old.ms ||
                     l->progress.large_at.ms >= too_old.ms);
}

static void link_check(struct link *l, instant too_old)
{
    struct coat_client *c = l->client;
    struct conn *conn = l->up ? dialer_conn(l->dialer) : NULL;
    struct request *r = l->sent.first, *next;

    if (conn) {
        look_at_output(l, conn, engine_now(c));
        look_at_input(l, conn, engine_now(c));
    }
    for (; r && r->since.ms < too_old.ms; r = next) {
        next = r->next;
        if (!link_waited(r, too_old).ms || !engine_may_resend(c, r) ||
            failover_is_in_line(c, r))
            continue; /* its deadline ends it */
        peer_suspect(c, l->peer, SUSPECT_SILENT);
        fallback_note(l, STATUS_TIMEOUT);
        map_fetch_want(c);
        engine_resend(c, r);
    }
    while (l->queue.first && l->queue.first->since.ms < too_old.ms &&
           !link_is_moving(l, too_old)) {
        peer_suspect(c, l->peer, SUSPECT_SILENT);
        engine_delay(c, l->queue.first);
        fallback_note(l, STATUS_TIMEOUT);
    }
}

void links_check(struct coat_client *c)
{
    uint64_t now = engine_now(c).ms, limit = c->settings.attempt_timeout.ms;

    if (now <= limit)
        return;
    for (struct peer *p = c->peers; p; p = p->next)
        for (unsigned i = 0; i < p->n_links; i++)
            if (p->links[i])
                link_check(p->links[i], (instant){now - limit});
}
