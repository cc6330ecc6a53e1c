/* relay.c - relays requests from the node that has the client's connection, and
 * encodes the messages; see relay.h. */
#include "node/front/native/relay.h"

#include <stdlib.h>

#include "node/core/budget.h"
#include "node/core/peer/detector.h"
#include "node/core/peer/hello.h"
#include "node/shell/peer/links.h"
#include "node/shell/post.h"
#include "rpc/tls/secret.h"

enum {
    RELAYED_MAX = 1 << 16,       /* per loop */
    ASKED_MAX = 64,              /* per connection, not counting watches */
    MESSAGES_PENDING_MAX = 40 << 20, /* bytes queued for the peer */
};

struct relayed {
    struct client *client;
    LIST_ENTRY(relayed) in_client;
    uint64_t id;   /* the client's request ID */
    uint64_t call; /* key in native.relayed */
    uint32_t node;
    uint32_t group; /* the watched group, for a watch */
    uint16_t type;
    uint64_t unacked; /* ID of the event batch to acknowledge, or 0 */
};

struct message_post {
    struct post post;
    struct relay_message message;
    uint8_t bytes[];
};

void relay_init(struct native *d)
{
    calls_init(&d->relayed, RELAYED_MAX);
    calls_init(&d->unacked, RELAYED_MAX);
    TAILQ_INIT(&d->unsent);
    secret_random((uint8_t *)&d->ticket_salt, sizeof d->ticket_salt);
}

/* ---- messages ---- */

static void post_message(struct loop *from, unsigned to,
                         void (*run)(struct loop *, struct post *),
                         const struct relay_message *m)
{
    struct message_post *x = xmalloc(sizeof *x + m->payload.size);

    x->post = (struct post){.run = run, .bytes = m->payload.size};
    x->message = *m;
    x->message.payload.data = x->bytes;
    if (m->payload.size)
        memcpy(x->bytes, m->payload.data, m->payload.size);
    post_to(from, &from->node->loops[to], &x->post);
}

bool relay_send(struct loop *l, const struct relay_message *m)
{
    struct buf b = {0};
    bool sent;

    buf_u8(&b, (uint8_t)m->kind);
    buf_u8(&b, (uint8_t)m->loop);
    buf_u16(&b, m->type);
    buf_u64(&b, m->ticket);
    buf_u64(&b, m->number);
    buf_append(&b, m->payload.data, m->payload.size);
    sent =
        links_send_message(l->node, m->node, FRONTEND_NATIVE, buf_slice(&b),
                           m->kind == RELAY_REQUEST ? budget(BUDGET_PEER_OUTPUT)
                                                    : MESSAGES_PENDING_MAX);
    buf_release(&b);
    return sent;
}

static void run_receive(struct loop *l, struct post *p);

/* Sends a message from loop 0. A request that cannot be sent is returned
 * to its client's loop, which fails it. */
static void run_send(struct loop *l, struct post *p)
{
    struct message_post *x = CONTAINER_OF(p, struct message_post, post);

    if (!relay_send(l, &x->message) && x->message.kind == RELAY_REQUEST)
        post_message(l, x->message.loop, run_receive, &x->message);
    free(x);
}

/* Sends a message to the node that serves `x`. A RELAY_REQUEST may fail
 * synchronously, which frees `x`. */
static void send_for(const struct relayed *x, enum relay_kind kind,
                     uint64_t number, struct slice payload)
{
    struct native *d = x->client->native;
    const struct relay_message m = {
        .kind = kind, .node = x->node, .loop = d->l->index, .type = x->type,
        .ticket = x->call ^ d->ticket_salt, .number = number,
        .payload = payload};

    post_message(d->l, 0, run_send, &m);
}

bool relay_on_message(struct loop *l, uint32_t node, struct slice bytes)
{
    struct reader r = reader_of(bytes);
    struct relay_message m = {.node = node};

    m.kind = reader_u8(&r);
    m.loop = reader_u8(&r);
    m.type = reader_u16(&r);
    m.ticket = reader_u64(&r);
    m.number = reader_u64(&r);
    m.payload = reader_bytes(&r, reader_left(&r));
    if (r.failed || m.kind < RELAY_REQUEST || m.kind > RELAY_REPLY ||
        m.loop >= HELLO_SHARDS_MAX)
        return false;
    if (m.kind < RELAY_PART)
        relay_target_receive(l, &m);
    /* Drop a message for an event loop that does not exist: this node may have
     * had more loops before a restart. */
    else if (m.loop < l->node->n_loops)
        post_message(l, m.loop, run_receive, &m);
    return true;
}

/* ---- ending requests ---- */

static void drop(struct relayed *x)
{
    (void)calls_take(&x->client->native->relayed, x->call);
    LIST_REMOVE(x, in_client);
    free(x);
}

/* Returns true if the client is owed a reply to `x`; a watch of a closing
 * connection is not. Any other watch is moved from the client's `watches` count
 * to `asked`, which native_send() decrements. */
static bool expects_reply(const struct relayed *x)
{
    if (x->type != MESSAGE_WATCH)
        return true;
    if (!x->client->watches)
        return false;
    x->client->watches--;
    x->client->asked++;
    return true;
}

static void abandon(struct relayed *x)
{
    if (x->type == MESSAGE_WATCH)
        send_for(x, RELAY_CANCEL, x->unacked, (struct slice){0});
    drop(x);
}

static void fail(struct relayed *x, enum status st, const char *why)
{
    if (expects_reply(x))
        admin_error(x->client->native->l, native_number(x->client), x->id, st,
                    why);
    abandon(x);
}

void relay_cancel(struct client *c, uint64_t id)
{
    struct relayed *x = LIST_FIRST(&c->relayed);

    while (x && (x->id != id || x->type != MESSAGE_WATCH))
        x = LIST_NEXT(x, in_client);
    if (x)
        fail(x, STATUS_CANCELLED, "");
}

void relay_forget(struct client *c)
{
    for (struct relayed *x = LIST_FIRST(&c->relayed), *next; x; x = next) {
        next = LIST_NEXT(x, in_client);
        abandon(x);
    }
}

/* ---- replies ---- */

static void ack_if_room(struct relayed *x)
{
    if (!x->unacked || conn_pending(x->client->conn) >= WATCH_PENDING)
        return;
    send_for(x, RELAY_ACK, x->unacked, (struct slice){0});
    x->unacked = 0;
}

static void receive(struct loop *l, struct relay_message m)
{
    struct native *d = native_of(l);
    struct relayed *x = calls_find(&d->relayed, m.ticket ^ d->ticket_salt);

    if (!x || x->node != m.node) {
        if (m.kind != RELAY_PART)
            return;
        m.kind = RELAY_CANCEL;
        m.payload.size = 0;
        post_message(l, 0, run_send, &m);
    } else if (m.kind == RELAY_REQUEST) {
        fail(x, STATUS_UNAVAILABLE, "the endpoint's node cannot reach it");
    } else if (m.kind == RELAY_REPLY) {
        if (expects_reply(x))
            native_send(l, native_number(x->client), x->id, m.type, m.payload);
        drop(x);
    } else {
        x->unacked = m.number;
        if (native_part(l, native_number(x->client), x->id, m.payload))
            ack_if_room(x);
        else
            abandon(x);
    }
}

static void run_receive(struct loop *l, struct post *p)
{
    struct message_post *x = CONTAINER_OF(p, struct message_post, post);

    receive(l, x->message);
    free(x);
}

/* ---- requests ---- */

static enum status begin(struct relayed request, instant deadline,
                         uint64_t scope, struct slice payload, const char **why)
{
    struct native *d = request.client->native;
    struct relayed *x = xmalloc(sizeof *x);

    *x = request;
    if (post_behind(d->l->node) ||
        calls_add(&d->relayed, deadline, x, &x->call) != STATUS_OK) {
        free(x);
        *why = "this node is relaying too many requests";
        return STATUS_BUSY;
    }
    LIST_INSERT_HEAD(&x->client->relayed, x, in_client);
    send_for(x, RELAY_REQUEST, scope, payload);
    return STATUS_OK;
}

enum status relay_submit(struct client *c, uint64_t id, instant deadline,
                         const struct relay_request *q, const char **why)
{
    const struct relayed x = {.client = c, .id = id, .node = q->node,
                              .type = q->type};
    const struct loop *l = c->native->l;
    /* Relay AUTH without its credentials: it only asks for the other node's
     * identity. */
    bool is_auth = q->type == MESSAGE_AUTH;

    if (!is_auth && q->type != MESSAGE_STATUS && q->type != MESSAGE_ACTIVITY &&
        q->type != MESSAGE_INIT) {
        *why = "this type of message cannot be relayed";
        return STATUS_INVALID;
    }
    if (!l->shard || l->closing) {
        *why = "the endpoint's node is not serving";
        return STATUS_UNAVAILABLE;
    }
    if (c->asked > (c->pass.stranger ? 1u : ASKED_MAX)) {
        *why = "too many requests of this connection are being relayed";
        return STATUS_BUSY;
    }
    return begin(x, deadline,
                 q->type == MESSAGE_ACTIVITY ? RELAY_HIDES_KEYS : 0,
                 is_auth ? (struct slice){0} : q->payload, why);
}

enum status relay_watch(struct client *c, uint64_t id, uint32_t group,
                        uint64_t scope, struct slice payload, const char **why)
{
    const struct relayed x = {
        .client = c, .id = id, .group = group, .type = MESSAGE_WATCH,
        .node = shard_leader_node(c->native->l->shard, group)};

    return begin(x, INSTANT_NEVER, scope, payload, why);
}

/* ---- timeouts ---- */

static void on_expired(void *context UNUSED, uint64_t call UNUSED, void *user)
{
    fail(user, STATUS_TIMEOUT, "it did not answer the endpoint's node");
}

/* Ends the watch if the leader has changed or is out of reach, since that node
 * cannot end it. */
static void check_watch(const struct loop *l, struct relayed *x)
{
    uint32_t leader = l->shard ? shard_leader_node(l->shard, x->group) : 0;

    if (leader && leader != x->node)
        fail(x, STATUS_NOT_LEADER, "");
    else if (l->shard && detector_suspects_node(l->shard, x->node))
        fail(x, STATUS_UNAVAILABLE, "this node cannot reach the leader");
    else
        ack_if_room(x);
}

void relay_tick(struct loop *l)
{
    struct native *d = native_of(l);
    struct relayed *x, *next;

    relay_target_tick(l);
    calls_expire(&d->relayed, node_now(), on_expired, NULL);
    for (uint32_t i = 0; d->relayed.count && i < d->count; i++)
        for (x = LIST_FIRST(&d->v[i]->relayed); x; x = next) {
            next = LIST_NEXT(x, in_client);
            if (l->closing)
                fail(x, STATUS_UNAVAILABLE, "the endpoint's node is stopping");
            else if (x->type == MESSAGE_WATCH)
                check_watch(l, x);
        }
}
