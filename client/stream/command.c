/* command.c - see command.h. */
#include "client/stream/command.h"

#include <stdlib.h>

#include "client/engine/detail.h"
#include "client/engine/pieces.h"
#include "client/stream/flow.h"
#include "proto/base/headroom.h"
#include "proto/call/answer.h"
#include "proto/call/call_names.h"
#include "proto/call/call_plan.h"
#include "proto/call/calls.h"
#include "proto/codec/codec.h"
#include "proto/slot.h"

enum {
    PAUSE_MS = 50, /* after a failure that passes */
    POLL_MS = 500, /* between attempts, if the leader refuses a wait */
    ATTEMPT_MAX_MS = 120000, /* well within the life of a session's result */
    ID_SIZE = 42,            /* a stream entry ID: two numbers and a dash */
};

struct wait {
    struct command *command;
    uint64_t id;
    uint64_t request; /* outstanding, or 0 */
    uint64_t after;   /* the key had nothing at this version */
    uint64_t version; /* reported by the last wakeup */
    bool known;       /* a leader may have it */
    bool tried;       /* the current attempt began after its wakeup */
    char last_id[ID_SIZE]; /* replaces the stream ID "$" */
};

struct command {
    struct flow flow;
    struct coat_call how;
    bool firm; /* the caller has set how.timeout */
    uint64_t fence;
    coat_on_reply *on_reply;
    void *user;

    struct call_plan plan;
    struct wait *waits; /* plan.n */
    uint32_t resolved;  /* keys whose ID is not "$" */
    bool busy;          /* a request other than a wait is outstanding */
    bool due;           /* an attempt is needed */
    /* Why the last attempt was not executed; COAT_OK if it was. */
    enum coat_status failure;
    uint64_t since; /* orders the waiters of a key */
    instant began, ends, again;
    instant empty_at; /* when an attempt last found nothing */

    size_t size; /* of this allocation */
    uint32_t n;
    struct slice words[]; /* followed by their bytes */
};

static void advance(struct command *x);
static coat_on_reply on_attempt;

static bool is_stopped(const struct coat_client *c)
{
    return c->closing || c->cancelled;
}

static void pause_for(struct command *x, unsigned ms)
{
    x->again = instant_add(engine_now(x->flow.client), MS(ms));
}

/* ---- waits ---- */

static struct slice key_of(const struct wait *w)
{
    const struct command *x = w->command;

    return x->words[x->plan.first + (w - x->waits)];
}

static void on_wait(const struct coat_reply *reply, void *user)
{
    struct wait *w = user;
    struct command *x = w->command;
    bool quiet = reply->status == COAT_NOT_FOUND; /* the poll has expired */

    w->request = 0;
    w->version = reply->version;
    /* A recreated keyspace may be in another group, with lower versions. */
    if (reply->attempts > 1 || (reply->status && !quiet))
        w->after = 0;
    if (!reply->status) {
        x->due = true;
    } else if (reply->status == COAT_BUSY ||
               (!quiet && !flow_may_retry(x->flow.client, reply->status))) {
        x->due = true; /* the attempt reports an error that lasts */
        pause_for(x, POLL_MS);
    } else if (!quiet) {
        pause_for(x, PAUSE_MS);
    }
    advance(x);
}

static enum status send_wait(struct wait *w, enum await_kind kind)
{
    const struct command *x = w->command;
    struct coat_client *c = x->flow.client;
    const struct await a = {
        .kind = kind, .id = w->id, .key = key_of(w), .type = x->plan.type,
        .takes = x->plan.takes, .consumer_group = x->plan.consumer_group,
        .since = x->since, .after = w->after};

    return flow_await(c, &a, on_wait, w, &w->request);
}

static void send_waits(struct command *x)
{
    for (struct wait *w = x->waits; w < x->waits + x->plan.n; w++) {
        if (w->request || !name_is_key(key_of(w)))
            continue;
        if (send_wait(w, x->plan.wait) != STATUS_OK) {
            x->due = true;
            pause_for(x, POLL_MS);
            return;
        }
        w->known = true;
    }
}

/* Passes the wait's turn to the next client. If the message is lost, the wait
 * expires. */
static void end_wait(struct wait *w)
{
    struct coat_client *c = w->command->flow.client;

    if (is_stopped(c)) { /* all requests are being ended */
        flow_forget(c, w->request);
        return;
    }
    flow_end(c, w->request);
    if (w->known && send_wait(w, AWAIT_OVER) == STATUS_OK)
        flow_end(c, w->request);
}

/* ---- the end ---- */

static void release(struct command *x)
{
    struct coat_client *c = x->flow.client;

    for (uint32_t i = 0; x->waits && i < x->plan.n; i++)
        end_wait(&x->waits[i]);
    flow_close(&x->flow);
    c->commands--;
    c->bytes -= x->size;
    free(x->waits);
    free(x);
}

static void finish(struct command *x, const struct coat_reply *reply)
{
    coat_on_reply *on_reply = x->on_reply;
    void *user = x->user;

    release(x);
    if (on_reply)
        on_reply(reply, user);
}

static void fail(struct command *x, enum coat_status why, const char *detail)
{
    finish(x, &(struct coat_reply){
                  .status = why,
                  .detail = detail_or_usual((enum status)why, detail)});
}

static void time_out(struct command *x)
{
    static const uint8_t null[] = {ANSWER_NULL};

    if (x->failure)
        fail(x, x->failure, "");
    else
        finish(x, &(struct coat_reply){.value = COAT_BYTES(null, sizeof null),
                                       .has_value = true, .detail = ""});
}

/* ---- calls ---- */

/* A blocking command's call may last as long as the command, so that a failover
 * does not leave the outcome of a pop unknown. */
static struct coat_call options_of(const struct command *x)
{
    const struct coat_client *c = x->flow.client;
    uint64_t left = instant_since(x->ends, engine_now(c)).ms;
    struct coat_call how = x->how;

    if (x->plan.wait)
        how.timeout = MAX_OF(how.timeout,
                             (unsigned)MIN_OF(left, (uint64_t)ATTEMPT_MAX_MS));
    return how;
}

static void call(struct command *x, struct operation o,
                 const struct slice *words, uint32_t n, coat_on_reply *on_reply)
{
    struct coat_client *c = x->flow.client;
    const struct coat_call how = options_of(x);
    struct buf value = {0};
    enum coat_status rv;

    if (!headroom_for(3 * x->size)) {
        x->busy = false;
        fail(x, COAT_NO_MEMORY, "");
        return;
    }
    for (uint32_t i = 0; i < n; i++) {
        buf_u32(&value, (uint32_t)words[i].size);
        buf_append(&value, words[i].data, words[i].size);
    }
    o.value = buf_slice(&value);
    o.argument |= rng_next(&c->rng) << 32;
    command_fence(&o, x->fence);
    /* The request takes the place of our copy, which must not keep it out. */
    c->bytes -= x->size;
    rv = o.op == OP_LOOK
             ? pieces_submit(c, &o, &how, COMMAND_ANSWER_MAX, on_reply, x)
             : operate_submit_with(c, &o, &how, x->firm, on_reply, x);
    c->bytes += x->size;
    buf_release(&value);
    x->busy = !rv;
    x->due &= rv || on_reply != on_attempt;
    if (rv == COAT_BUSY && x->plan.wait)
        pause_for(x, PAUSE_MS);
    else if (rv)
        fail(x, rv, coat_client_refusal(c));
}

/* Handles a call's failure. Returns false if there was none. */
static bool has_failed(struct command *x, const struct coat_reply *reply)
{
    x->busy = false;
    if (!reply->status)
        return false;
    if (!x->plan.wait || !flow_may_retry(x->flow.client, reply->status)) {
        finish(x, reply);
        return true;
    }
    x->failure = reply->status;
    x->due = true;
    pause_for(x, PAUSE_MS);
    advance(x);
    return true;
}

static void on_attempt(const struct coat_reply *reply, void *user)
{
    struct reader r = reader_of(slice_of(reply->value.data, reply->value.size));
    struct command *x = user;
    struct answer_item item;

    if (has_failed(x, reply))
        return;
    if (!x->plan.wait || answer_read(&r, &item) != STATUS_OK ||
        (item.kind != ANSWER_NULL && item.kind != ANSWER_NO_ARRAY)) {
        finish(x, reply);
        return;
    }
    if (!x->since)
        x->since = reply->clock;
    x->empty_at = engine_now(x->flow.client);
    x->failure = COAT_OK;
    for (struct wait *w = x->waits; w < x->waits + x->plan.n; w++)
        w->after = w->tried ? w->version : w->after;
    /* XREADGROUP writes even if it finds nothing, and would wake itself. */
    if (x->plan.wait == AWAIT_GROUP && x->plan.n == 1 && x->waits->tried)
        x->waits->after = MAX_OF(x->waits->after, reply->version);
    advance(x);
}

static void attempt(struct command *x)
{
    const struct operation o = {.op = x->plan.op, .argument = x->plan.call,
                                .key = x->words[x->plan.key]};

    for (uint32_t i = 0; i < x->plan.n; i++)
        x->waits[i].tried = !x->waits[i].request;
    call(x, o, x->words + 1, x->n - 1, on_attempt);
}

/* ---- the stream ID "$" ---- */

static struct slice *unresolved_id(struct command *x)
{
    struct slice *ids = x->words + x->plan.first + x->plan.n;

    for (; x->plan.wait == AWAIT_CHANGE && x->resolved < x->plan.n;
         x->resolved++)
        if (slice_equal(ids[x->resolved], slice_str("$")))
            return &ids[x->resolved];
    return NULL;
}

static void on_last_entry(const struct coat_reply *reply, void *user)
{
    struct reader r = reader_of(slice_of(reply->value.data, reply->value.size));
    struct command *x = user;
    struct slice *id = unresolved_id(x);
    struct answer_item item;

    if (has_failed(x, reply))
        return;
    if (answer_read(&r, &item) != STATUS_OK || item.kind != ANSWER_ARRAY) {
        finish(x, reply); /* WRONGTYPE */
        return;
    }
    *id = slice_str("0-0");
    if (item.n && answer_read(&r, &item) == STATUS_OK &&
        answer_read(&r, &item) == STATUS_OK && item.kind == ANSWER_BYTES &&
        item.bytes.size <= ID_SIZE)
        *id = slice_of(memcpy(x->waits[x->resolved].last_id, item.bytes.data,
                              item.bytes.size),
                       item.bytes.size);
    x->resolved++;
    advance(x);
}

/* "$" means the last entry when the command began, not at each attempt. */
static void read_last_entry(struct command *x)
{
    const struct slice words[] = {key_of(&x->waits[x->resolved]),
                                  slice_str("+"), slice_str("-"),
                                  slice_str("COUNT"), slice_str("1")};
    const struct operation o = {.op = OP_LOOK, .argument = CALL_XREVRANGE,
                                .key = words[0]};

    call(x, o, words, ARRAY_LEN(words), on_last_entry);
}

/* ---- progress ---- */

/* Returns true if the last attempt decides the outcome of a timeout. */
static bool may_time_out(const struct command *x)
{
    if (x->failure)
        return x->again.ms; /* 0 before the first attempt */
    return instant_since(x->ends, x->empty_at).ms <= AWAIT_FRESH_MS;
}

/* Takes the next step that is due. May end the command. */
static void advance(struct command *x)
{
    const struct coat_client *c = x->flow.client;
    instant now = engine_now(c);

    if (x->busy)
        return;
    if (is_stopped(c)) {
        fail(x, COAT_CANCELLED, "");
    } else if (instant_reached(now, x->ends) && may_time_out(x)) {
        time_out(x);
    } else if (!instant_reached(now, x->again)) {
        return;
    } else if (unresolved_id(x)) {
        read_last_entry(x);
    } else if (x->due || instant_reached(now, x->ends)) {
        attempt(x);
    } else {
        send_waits(x);
    }
}

static void on_plan(const struct coat_reply *reply, void *user)
{
    struct slice value = slice_of(reply->value.data, reply->value.size);
    struct command *x = user;
    struct call_plan *p = &x->plan;

    x->busy = false;
    if (reply->status) {
        finish(x, reply);
    } else if (call_plan_decode(value, x->n, p) != STATUS_OK) {
        fail(x, COAT_BAD_MESSAGE, "the node sent a malformed plan");
    } else if (p->n > AWAIT_KEYS_MAX) {
        fail(x, COAT_TOO_MANY, "a command can wait for at most 256 keys");
    } else {
        if (p->timeout_ms && p->timeout_ms < INSTANT_NEVER.ms - x->began.ms)
            x->ends = instant_add(x->began, MS(p->timeout_ms));
        x->waits = xcalloc(p->n + 1, sizeof *x->waits);
        for (uint32_t i = 0; i < p->n; i++)
            x->waits[i] = (struct wait){x, rng_next(&x->flow.client->rng)};
        advance(x);
    }
}

static void on_tick(struct flow *flow)
{
    advance(CONTAINER_OF(flow, struct command, flow));
}

static void on_other_cluster(struct flow *flow)
{
    struct command *x = CONTAINER_OF(flow, struct command, flow);

    for (uint32_t i = 0; x->waits && i < x->plan.n; i++)
        x->waits[i].after = x->waits[i].version = 0;
}

/* ---- the beginning ---- */

static struct command *command_new(const struct command_request *q)
{
    size_t size = sizeof(struct command) + q->n * sizeof(struct slice);
    struct command *x;
    uint8_t *at;

    for (uint32_t i = 0; i < q->n; i++)
        size += q->words[i].size;
    x = xmalloc(size);
    *x = (struct command){
        .flow = {.on_tick = on_tick, .on_other_cluster = on_other_cluster,
                 .on_close = on_tick},
        .busy = true, .due = true, .failure = COAT_BUSY, .ends = INSTANT_NEVER,
        .fence = q->fence, .size = size, .n = q->n};
    at = (uint8_t *)(x->words + q->n);
    for (uint32_t i = 0; i < q->n; at += q->words[i++].size) {
        x->words[i] = slice_of(at, q->words[i].size);
        if (q->words[i].size)
            memcpy(at, q->words[i].data, q->words[i].size);
    }
    return x;
}

static enum status ask_for_plan(struct command *x)
{
    struct coat_client *c = x->flow.client;
    struct buf value = {0}, payload = {0};
    const struct operate_request m = {
        slice_str(c->settings.keyspace),
        call_plan_request(x->words, x->n, &value)};
    enum status st = STATUS_VALUE_TOO_LARGE;
    uint64_t id;

    if (value.size <= VALUE_BYTES_MAX) {
        operate_request_encode(&m, &payload);
        /* Any node can answer, but the key's leader is needed next. */
        st = flow_submit(c, REQUEST_OPERATE, 0, slot_of(x->words[x->n > 1]),
                         CONSISTENCY_LINEARIZABLE, buf_slice(&payload),
                         x->how.timeout, 0, on_plan, x, &id);
    }
    buf_release(&value);
    buf_release(&payload);
    return st;
}

enum coat_status command_submit(struct coat_client *c,
                                const struct command_request *q,
                                const struct coat_call *how,
                                coat_on_reply *on_reply, void *user)
{
    struct command *x = command_new(q);
    enum status st;

    x->how = how ? *how : (struct coat_call){0};
    st = operate_admit(c, x->size, &x->how);
    if (st == STATUS_OK && c->commands >= c->settings.requests_max)
        st = STATUS_BUSY;
    if (st == STATUS_OK)
        st = flow_open(&x->flow, c);
    if (st != STATUS_OK) {
        free(x);
    } else {
        x->firm = x->how.timeout;
        if (!x->firm)
            x->how.timeout = (unsigned)c->settings.timeout.ms;
        x->on_reply = on_reply;
        x->user = user;
        x->began = engine_now(c);
        c->commands++;
        c->bytes += x->size;
        st = ask_for_plan(x);
        if (st != STATUS_OK)
            release(x);
    }
    c->why = st == STATUS_OK ? NULL : detail_or_usual(st, c->why);
    return (enum coat_status)st;
}
