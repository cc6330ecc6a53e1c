/* handler.c - see handler.h.
 *
 * Each request has its own in-process connection to the Redis frontend, so no
 * connection state can reach another request. Replies are read only while the
 * HTTP client has room for them. */
#include "node/front/http/redis/handler.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/queue.h>

#include "node/core/budget.h"
#include "node/front/http/claim.h"
#include "node/front/http/idempotency.h"
#include "node/front/http/kv/pool.h"
#include "node/front/http/redis/request.h"
#include "node/front/redis/admin/gateway.h"
#include "rpc/net/stream.h"
#include "rpc/text/event_source.h"

enum {
    READ_BYTES = 32 << 10,
    BUFFERED_MAX = 64 << 10, /* a longer response is streamed */
    /* Bodies up to this size bypass the memory check. */
    SMALL_BYTES = 4 << 10,
    HEARTBEAT_TICKS = 150,
    CLAIM_MS = 10000,
};

/* One request. It is freed when its stream has closed. */
struct job {
    struct jobs *all;
    struct exchange *x;
    struct stream *stream;
    struct upstash_reply reply;
    struct buf commands, replies, body;
    bool read_only, streaming;
    LIST_ENTRY(job) link;
};

/* The running requests of one loop. */
struct jobs {
    LIST_HEAD(, job) list;
    size_t unsent; /* bytes of commands not yet written */
    unsigned ticks;
    uint8_t space[READ_BYTES];
};

static bool is_events(const struct job *j)
{
    return j->reply.format.kind == UPSTASH_EVENTS && !j->reply.error.size;
}

/* Closes the in-process Redis connection after the HTTP response has ended.
 * From here on, the job must not use j->all. */
static void finish(void *job)
{
    struct job *j = job;

    LIST_REMOVE(j, link);
    j->all->unsent -= j->commands.size;
    j->x = NULL;
    j->stream->ops->close(j->stream);
}

static struct http_response response_of(const struct job *j)
{
    unsigned code = upstash_reply_code(&j->reply, j->read_only);

    return (struct http_response){
        .code = code,
        .type = is_events(j)           ? EVENT_STREAM_TYPE
                : j->reply.format.resp ? "application/octet-stream"
                                       : EXCHANGE_JSON,
        .fields = code == 405   ? "Allow: POST, PUT\r\n"
                  : code == 401 ? "WWW-Authenticate: Bearer\r\n"
                  : code == 503 ? "Retry-After: 1\r\n"
                  : is_events(j) ? EVENT_STREAM_FIELDS
                                 : NULL,
        .body = buf_slice(&j->body)};
}

/* Sends the complete response. For an EventSource, the first word of a Redis
 * error becomes the code of an event. */
static void respond(struct job *j)
{
    struct http_response r = response_of(j);
    const char *text;
    char name[32];

    if (r.code == 200 || !exchange_errors_are_events(j->x)) {
        exchange_respond(j->x, r);
        return;
    }
    buf_u8(&j->reply.error, 0);
    text = (const char *)j->reply.error.data;
    snprintf(name, sizeof name, "%.*s", (int)strcspn(text, " "), text);
    exchange_error(j->x, r.code, name, text, false);
}

static void send_body(struct job *j)
{
    if (!j->streaming) {
        if (j->reply.done) {
            respond(j);
            finish(j);
            return;
        }
        if (j->body.size <= (is_events(j) ? 0 : BUFFERED_MAX))
            return;
        exchange_begin(j->x, response_of(j));
        j->streaming = true;
    }
    if (j->body.size)
        exchange_write(j->x, buf_slice(&j->body));
    buf_clear(&j->body);
    if (j->reply.done) {
        if (is_events(j)) /* a subscription ends only by an error */
            exchange_end_failed(j->x);
        else
            exchange_end(j->x);
        finish(j);
    } else if (!exchange_has_room(j->x)) {
        j->stream->ops->read_stop(j->stream);
    }
}

static void report_lost(struct job *j)
{
    if (upstash_reply_lost(&j->reply, &j->body)) {
        send_body(j);
        return;
    }
    if (j->streaming)
        exchange_abort(j->x);
    else
        exchange_error(j->x, 504, "UNKNOWN", UPSTASH_LOST, true);
    finish(j);
}

static void resume(void *job)
{
    struct job *j = job;

    if (j->stream->ops->read_start(j->stream) != STATUS_OK)
        report_lost(j);
}

/* ---- the stream ---- */

static uint8_t *on_space(struct stream *s, size_t *size)
{
    struct job *j = s->user;

    *size = sizeof j->all->space;
    return j->all->space;
}

static void on_bytes(struct stream *s, uint8_t *data, size_t size)
{
    struct job *j = s->user;
    size_t used;

    buf_append(&j->replies, data, size);
    used = upstash_reply_feed(&j->reply, buf_slice(&j->replies), &j->body);
    if (used)
        buf_consume(&j->replies, used);
    if (j->reply.malformed)
        report_lost(j);
    else
        send_body(j);
}

static void on_end(struct stream *s, enum status why, const char *detail)
{
    (void)why;
    (void)detail;
    report_lost(s->user);
}

/* Frees the commands once they are written. A write error is ignored here:
 * on_end() reports it after any replies that did arrive. */
static void on_wrote(struct stream *s, enum status result)
{
    struct job *j = s->user;

    (void)result;
    if (j->x)
        j->all->unsent -= j->commands.size;
    buf_release(&j->commands);
}

static void on_closed(struct stream *s)
{
    struct job *j = s->user;

    upstash_reply_release(&j->reply);
    buf_release(&j->commands);
    buf_release(&j->replies);
    buf_release(&j->body);
    free(j);
}

/* ---- requests ---- */

static void *make(struct loop *l)
{
    (void)l;
    return xcalloc(1, sizeof(struct jobs));
}

/* Sends SSE comments, so that proxies and clients keep idle subscriptions
 * open. */
static void tick(void *state)
{
    struct jobs *all = state;
    struct job *j;

    if (++all->ticks % HEARTBEAT_TICKS)
        return;
    LIST_FOREACH(j, &all->list, link)
        if (is_events(j) && j->streaming && !j->reply.in_result &&
            exchange_has_room(j->x))
            exchange_write(j->x, slice_str(":\n\n"));
}

static void start(struct jobs *all, struct exchange *x, struct stream *s,
                  const struct upstash_request *q)
{
    static const struct exchange_events of_exchange = {finish, resume};
    static const struct stream_events of_stream = {
        .on_space = on_space, .on_bytes = on_bytes, .on_end = on_end,
        .on_wrote = on_wrote, .on_closed = on_closed};
    struct job *j = xmalloc(sizeof *j);

    *j = (struct job){.all = all, .x = x, .stream = s, .commands = q->resp,
                      .reply.format = q->format, .read_only = q->read_only};
    LIST_INSERT_HEAD(&all->list, j, link);
    all->unsent += j->commands.size;
    s->events = &of_stream;
    s->user = j;
    exchange_defer(x, &of_exchange, j);
    if (s->ops->write(s, buf_slice(&j->commands)) == STATUS_OK)
        resume(j);
    else
        report_lost(j);
}

/* Sends the commands to the Redis frontend, and takes ownership of q->resp. The
 * caller sets only the idempotency fields of `o`. */
static void run(struct jobs *all, struct exchange *x, struct upstash_request *q,
                struct redis_gateway_options o)
{
    struct stream *s;
    enum status st;

    o.client = exchange_conn(x);
    o.read_only = q->read_only;
    o.events = q->format.kind == UPSTASH_EVENTS;
    if (q->format.kind == UPSTASH_TRANSACTION || q->format.wrapped)
        o.transaction = q->resp.size;
    st = redis_gateway_connect(exchange_loop(x), exchange_login(x),
                               slice_str(q->keyspace), o, &s);
    if (st == STATUS_OK) {
        start(all, x, s, q);
        q->resp = (struct buf){0};
        return;
    }
    buf_release(&q->resp);
    exchange_fail(x, st, NULL);
}

/* A request with an idempotency key, until it runs. If a guard cannot cover all
 * of it, a claim tells whether it is a repetition. */
struct keyed_job {
    struct exchange *x; /* NULL after the HTTP client disconnects */
    struct jobs *all;
    struct upstash_request request;
    size_t unsent;
    struct kv_client *client; /* sends that claim; NULL if none is needed */
    struct once once;
    struct claim claim; /* of the old protocol, as is the plan */
    enum redis_gateway_plan plan;
    char id[ONCE_ID_MAX + 1];
};

static void keyed_job_free(void *job)
{
    struct keyed_job *k = job;

    if (k->x)
        k->all->unsent -= k->unsent;
    if (k->client)
        kv_pool_release(k->client);
    claim_release(&k->claim);
    buf_release(&k->request.resp);
    free(k);
}

static void on_cancel(void *job)
{
    struct keyed_job *k = job;

    k->all->unsent -= k->unsent;
    k->x = NULL;
}

static void on_id_claimed(const struct coat_reply *r, void *job)
{
    struct keyed_job *k = job;
    struct redis_gateway_options o = {
        .repeated = embedded_reply_is_repeated(k->client->library),
        .claimed = true};

    if (k->x && r->status == COAT_CROSS_GROUP) {
        if (k->request.format.kind != UPSTASH_COMMAND) /* under a derived ID */
            upstash_request_guard(&k->request, once_name(&k->once));
        run(k->all, k->x, &k->request, o);
    } else if (k->x) {
        exchange_fail(k->x, (enum status)r->status, NULL);
    }
    keyed_job_free(k);
}

static void run_guarded(struct keyed_job *k)
{
    static const struct exchange_events events = {.cancel = on_cancel};
    struct coat_reply refusal = {0};

    if (!k->client) {
        upstash_request_guard(&k->request, slice_str(k->id));
        run(k->all, k->x, &k->request,
            (struct redis_gateway_options){.has_id = true});
        keyed_job_free(k);
        return;
    }
    k->once = once_of_id(exchange_login(k->x), slice_str(k->id));
    once_describe(&k->once, buf_slice(&k->request.resp));
    exchange_defer(k->x, &events, k);
    refusal.status = embedded_claim(k->client->library, &k->once, 0, 0,
                                    CLAIM_MS, on_id_claimed, k);
    if (refusal.status)
        on_id_claimed(&refusal, k);
}

static void on_claimed(struct claim *c, bool granted)
{
    struct keyed_job *k = CONTAINER_OF(c, struct keyed_job, claim);
    struct redis_gateway_options o = {.repeated = c->repeated};

    if (granted && c->guarded) {
        run_guarded(k);
        return;
    }
    if (k->plan != REDIS_GATEWAY_FIRST_ONLY)
        o.session = c->session;
    if (granted && k->plan == REDIS_GATEWAY_TRANSACTION)
        upstash_request_wrap(&k->request);
    if (granted)
        run(k->all, k->x, &k->request, o);
    keyed_job_free(k);
}

/* Runs k->request, which has the idempotency key k->id. Takes `k`. */
static void run_keyed(struct keyed_job *k, const struct http_request *r,
                      bool unguardable)
{
    static const struct exchange_events events = {.cancel = keyed_job_free};
    const struct upstash_request *q = &k->request;
    const struct slice keyspace =
        slice_str(q->keyspace[0] ? q->keyspace : "default");
    struct kv_query query = {.text[KV_KEYSPACE] = keyspace,
                             .number[KV_TIMEOUT_MS] = CLAIM_MS};
    const uint8_t form = (uint8_t)q->format.kind;

    k->all->unsent += k->unsent;
    if (unguardable)
        k->client = kv_pool_acquire(k->x, r, KV_POST, &query);
    if (unguardable && !k->client) {
        keyed_job_free(k);
    } else if (q->fence || !claim_is_needed(k->x)) {
        run_guarded(k);
    } else {
        claim_add(&k->claim, slice_of(&form, 1));
        claim_add(&k->claim, keyspace);
        claim_add(&k->claim, buf_slice(&q->resp));
        exchange_defer(k->x, &events, k);
        claim_start(&k->claim, k->x, slice_str(k->id), MS(CLAIM_MS), true,
                    on_claimed);
    }
}

void upstash_handle(struct exchange *x, const struct http_request *r)
{
    static const struct exchange_module module = {.make = make, .tick = tick,
                                                  .stop = free};
    struct jobs *all = exchange_loop_state(x, &module);
    enum redis_gateway_plan plan = REDIS_GATEWAY_READS;
    bool unguardable = false;
    struct upstash_request q;
    struct slice key;
    const char *why = idempotency_key_parse(r, &key);

    if (why) {
        snprintf(q.error, sizeof q.error, "ERR %s", why);
        exchange_error(x, 400, "INVALID", q.error, false);
        return;
    }
    if (r->body.size > SMALL_BYTES &&
        all->unsent > budget(BUDGET_REDIS_ARGUMENTS)) {
        exchange_error(x, 503, "BUSY", "TRYAGAIN not executed: too many "
                       "commands are waiting on this node", false);
        return;
    }
    if (!upstash_request_parse(r, &q)) {
        exchange_error(x, q.code, "INVALID", q.error, false);
        return;
    }
    if ((key.size || q.fence) && !q.read_only)
        plan = redis_gateway_plan(exchange_loop(x), buf_slice(&q.resp),
                                  &unguardable);
    if (q.fence && unguardable) {
        buf_release(&q.resp);
        exchange_error(x, 400, "INVALID", "ERR not executed: only writes to "
                       "one database, scripts and messages take fence", false);
    } else if (plan != REDIS_GATEWAY_READS && key.size) {
        struct keyed_job *k = xmalloc(sizeof *k);
        *k = (struct keyed_job){x, all, q, q.resp.size, .plan = plan};
        memcpy(k->id, key.data, key.size);
        run_keyed(k, r, unguardable);
    } else {
        if (plan != REDIS_GATEWAY_READS)
            upstash_request_guard(&q, key);
        run(all, x, &q, (struct redis_gateway_options){0});
    }
}
