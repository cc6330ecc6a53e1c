/* client.c - the asynchronous functions of coatcheck.h. */
#include <assert.h>
#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>
#include <time.h>

#include "client/engine/detail.h"
#include "client/engine/once.h"
#include "client/operate.h"
#include "client/stream/flow.h"
#include "proto/base/headroom.h"
#include "proto/base/log.h"
#include "proto/base/planted.h"
#include "proto/call/takes.h"
#include "proto/codec/codec.h"
#include "proto/slot.h"

/* ---- fork ---- */

static atomic_uint forks;
static pthread_once_t forks_once = PTHREAD_ONCE_INIT;

static void count_fork(void)
{
    forks++;
}

unsigned client_forks(void)
{
    return forks;
}

static void watch_forks(void)
{
    pthread_atfork(NULL, NULL, count_fork);
}

void client_count_forks(void)
{
    pthread_once(&forks_once, watch_forks);
}

/* ---- the last word ---- */

/* The only error that is not told by a status: see proto/base/bytes.h. */
static void say(enum log_level level UNUSED, const char *line)
{
    fprintf(stderr, "coatcheck: %s\n", line);
}

/* Before any call can run out of memory. A program of ours that links these
 * files may set another sink. */
__attribute__((constructor)) static void prepare_to_say(void)
{
    log_set(say, LOG_LEVEL_ERROR);
}

/* ---- life ---- */

static uint64_t random_seed(const void *client)
{
    uint64_t seed;

    if (getrandom(&seed, sizeof seed, GRND_NONBLOCK) != sizeof seed)
        seed = uv_hrtime() ^ (uintptr_t)client;
    return seed;
}

/* Two clients with one id would take each other's results for their own: this
 * waits until the system has gathered enough at its start. */
static bool draw_id(uint8_t *id, size_t size, char *error)
{
    ssize_t n;

    do
        n = getrandom(id, size, 0);
    while (n < 0 && errno == EINTR);
    if (n < 0)
        snprintf(error, COAT_ERROR_MAX, "getrandom() failed: %s",
                 uv_strerror(uv_translate_sys_error(errno)));
    return n >= 0;
}

static void make_identity(struct coat_client *c, const uint8_t *id)
{
    struct timespec now;

    identities_init(&c->identities, id);
    clock_gettime(CLOCK_REALTIME, &now);
    identity_guess(&c->identities.time, engine_now(c),
                   (uint64_t)now.tv_sec * 1000 +
                       (uint64_t)now.tv_nsec / 1000000);
}

static void add_endpoints(struct coat_client *c)
{
    for (unsigned i = c->settings.n_endpoints; i-- > 0;) {
        char text[ADDRESS_MAX + 1];
        address_format(&c->settings.endpoints[i], text);
        peer_at(c, text)->endpoint = true;
    }
}

static bool secure(struct coat_client *c, uv_loop_t *loop, char *error)
{
    struct tls_context *context;

    if (!c->settings.tls)
        return true;
    tls_renewal_init(&c->renewal, &c->settings.tls_files,
                     (instant){uv_now(loop)});
    context = tls_context_client(&c->settings.tls_files, error);
    c->settings.tls_files = (struct tls_files){0}; /* they are the caller's */
    if (!context)
        return false;
    c->tls = tls_hub_new(loop, context);
    tls_context_unref(context);
    return true;
}

struct coat_client *coat_client_new(struct uv_loop_s *loop,
                                    const struct coat_options *options,
                                    char *error, size_t error_size)
{
    struct coat_client *c = xcalloc(1, sizeof *c);
    struct conn_options conn = conn_options_default();
    uint8_t id[sizeof c->identities.client];
    char why[COAT_ERROR_MAX] = "";

    conn.payload_max = LARGE_FRAME_PAYLOAD_MAX;
    if (!draw_id(id, sizeof id, why) ||
        settings_from(options, &c->settings, why) ||
        login_from(options, &c->login, why) || !secure(c, loop, why)) {
        snprintf(error, error_size, "%s", why);
        tls_renewal_release(&c->renewal);
        free(c);
        return NULL;
    }
    client_count_forks();
    c->forks = forks;
    c->loop = loop;
    engine_read_clock(c);
    rng_init(&c->rng, c->settings.seed ? c->settings.seed : random_seed(c));
    make_identity(c, id);
    conn.gate_reads = false; /* the side that asks always reads */
    c->set = conn_set_new(loop, conn);
    conn_set_drive(c->set);
    routes_init(&c->routes);
    order_init(&c->order);
    /* More than the caller's: the question for the map, voids, watches. */
    calls_init(&c->calls,
               c->settings.requests_max * 2 + 1 + CLIENT_WATCHES_MAX);
    if (uv_timer_init(loop, &c->tick) || uv_idle_init(loop, &c->resume))
        abort(); /* libuv knows no failure here */
    c->tick.data = c->resume.data = c;
    add_endpoints(c);
    map_fetch_want(c);
    return c;
}

/* ---- the end, in turns of the loop ---- */

static void on_tick_closed(uv_handle_t *handle)
{
    struct coat_client *c = handle->data;
    coat_on_close *on_close = c->on_close;
    void *user = c->on_close_user;

    calls_release(&c->calls);
    given_ups_release(&c->given_ups);
    buf_release(&c->void_payload);
    buf_release(&c->unsent_reports);
    identities_release(&c->identities);
    order_release(&c->order);
    routes_release(&c->routes);
    map_free(c->map_fetch.first.map);
    request_pool_release(&c->pool);
    free(c->node_peers);
    tls_renewal_release(&c->renewal);
    explicit_bzero(&c->login, sizeof c->login);
    free(c);
    if (on_close)
        on_close(user);
}

static void on_resume_closed(uv_handle_t *handle)
{
    struct coat_client *c = handle->data;

    uv_close((uv_handle_t *)&c->tick, on_tick_closed);
}

static void on_set_gone(uv_timer_t *timer)
{
    struct coat_client *c = timer->data;

    uv_close((uv_handle_t *)&c->resume, on_resume_closed);
}

/* Comes once per turn until the last connection is gone. */
static void on_links_closing(uv_timer_t *timer)
{
    struct coat_client *c = timer->data;

    if (conn_set_count(c->set))
        return;
    if (c->in_loop.le_prev)
        LIST_REMOVE(c, in_loop);
    conn_set_free(c->set);
    tls_hub_free(c->tls);
    uv_timer_start(timer, on_set_gone, 0, 0);
}

static void end_call(void *context, uint64_t id UNUSED, void *user)
{
    const struct coat_client *c = context;
    struct request *r = user;
    bool may_be_executed = request_is_write(r) &&
                           (r->place == REQUEST_SENT || r->order.doubtful);
    struct outcome o = {
        .status = may_be_executed ? STATUS_UNKNOWN : STATUS_CANCELLED,
        .detail = slice_str(c->closing ? "the client was closed"
                                       : "the session was cancelled"),
    };

    engine_finish(context, r, &o);
}

static bool is_callers(const void *user)
{
    const struct request *r = user;

    return r->op != REQUEST_MAP && r->op != REQUEST_VOID &&
           r->op != REQUEST_WATCH;
}

void client_cancel(struct coat_client *c)
{
    calls_fail_some(&c->calls, is_callers, end_call, c);
}

static void postpone(void *context, uint64_t id UNUSED, void *user)
{
    const duration *time = context;
    struct request *r = user;

    r->deadline = instant_add(r->deadline, *time);
    r->began = instant_add(r->began, *time);
    r->since = instant_add(r->since, *time);
    r->moved_at = instant_add(r->moved_at, *time);
}

void client_was_away(struct coat_client *c, duration time)
{
    c->away_ms += time.ms;
    if (c->outstanding || c->map_fetch.pending)
        calls_postpone(&c->calls, time, postpone, &time);
}

static void on_closing(uv_timer_t *timer)
{
    struct coat_client *c = timer->data;

    calls_fail_all(&c->calls, end_call, c);
    flows_end(c);
    assert(!c->outstanding && !c->watches && !c->map_fetch.pending);
    leave_groups(c);
    primary_release(c);
    while (c->peers) {
        struct peer *p = c->peers;
        c->peers = p->next;
        peer_free(p);
    }
    uv_timer_start(timer, on_links_closing, 0, 1);
}

void coat_client_close(struct coat_client *c, coat_on_close *on_close,
                       void *user)
{
    if (c->closing || c->forks != forks)
        return;
    c->closing = true;
    c->on_close = on_close;
    c->on_close_user = user;
    uv_timer_start(&c->tick, on_closing, 0, 0);
}

/* ---- submitting ---- */

static const struct coat_call no_wishes;

/* Estimates what one more request allocates. The request and the connection
 * each keep a copy of its bytes. Buffers and the tables of requests grow by
 * doubling. */
static size_t memory_needed(const struct coat_client *c, size_t bytes)
{
    enum { TABLE_ROW_BYTES = 64 };
    size_t rows = c->calls.count == c->calls.cap ? 2 * (size_t)c->calls.cap : 0;

    return sizeof(struct request) + 4 * bytes + rows * TABLE_ROW_BYTES;
}

enum status operate_admit(struct coat_client *c, size_t bytes,
                          const struct coat_call *how)
{
    c->why = NULL;
    if (c->closing || c->forks != forks)
        return STATUS_CLOSED;
    if (c->cancelled)
        return STATUS_CANCELLED;
    if (how->timeout > COAT_TIMEOUT_MAX ||
        (unsigned)how->consistency > COAT_PER_KEY) {
        c->why = "the timeout or consistency is out of range";
        return STATUS_INVALID;
    }
    /* A single large request is always let in. */
    if (!c->is_admitted &&
        (c->outstanding >= c->settings.requests_max ||
         (c->outstanding && c->bytes + bytes > c->settings.bytes_max)))
        return STATUS_BUSY;
    return headroom_for(memory_needed(c, bytes)) ? STATUS_OK : STATUS_NO_MEMORY;
}

/* Only the node can judge a Redis command whose number or arity differs from
 * our table: it may be newer (stream/command.h). */
static enum status check(const struct operation *o, const char **why)
{
    enum status rv = operation_check(o, why);

    if ((o->op != OP_CALL && o->op != OP_LOOK) ||
        (rv != STATUS_WRONG_VERSION && rv != STATUS_BAD_MESSAGE))
        return rv;
    *why = NULL;
    return STATUS_OK;
}

static enum status admit(struct coat_client *c, const struct operation *o,
                         const struct coat_call *how)
{
    enum status rv = operate_admit(c, operation_bytes(o), how), invalid;

    if (rv && rv != STATUS_BUSY && rv != STATUS_NO_MEMORY)
        return rv;
    invalid = check(o, &c->why);
    if (invalid)
        return invalid;
    return operation_is_write(o->op) && settle_is_full(c) ? STATUS_BUSY : rv;
}

/* The request's bytes; `o` as the caller wants it. */
static void encode(struct coat_client *c, struct request *r,
                   const struct operation *o)
{
    struct slice keyspace = slice_str(c->settings.keyspace);

    if (r->op == REQUEST_GET) {
        struct get_request m = {keyspace, o->key, r->consistency};
        get_request_encode(&m, &r->payload);
    } else if (r->op == REQUEST_SET) {
        struct set_request m = {keyspace, o->key, o->value};
        set_request_encode(&m, &r->payload);
    } else if (r->op == REQUEST_DELETE) {
        struct delete_request m = {keyspace, o->key};
        delete_request_encode(&m, &r->payload);
    } else {
        /* The session's bytes stand at the end: filled in when it is sent. */
        struct operate_request m = {
            keyspace, *o, {.sequence = r->has_session}};
        operate_request_encode(&m, &r->payload);
    }
}

static enum consistency consistency_of(const struct coat_client *c,
                                       const struct coat_call *how)
{
    if (how->consistency == COAT_DEFAULT)
        return c->settings.consistency;
    return how->consistency == COAT_STALE ? CONSISTENCY_STALE
                                          : CONSISTENCY_LINEARIZABLE;
}

/* The shortest message that says it. */
static enum request_op message_for(const struct coat_client *c,
                                   const struct operation *o)
{
    if (o->op == OP_GET && !o->flags)
        return REQUEST_GET;
    if (c->settings.at_most_once && !o->flags) {
        if (o->op == OP_SET)
            return REQUEST_SET;
        if (o->op == OP_DELETE)
            return REQUEST_DELETE;
    }
    return REQUEST_OPERATE;
}

enum coat_status operate_submit(struct coat_client *c,
                                const struct operation *op,
                                const struct coat_call *how,
                                coat_on_reply *on_reply, void *user)
{
    return operate_submit_with(c, op, how, how && how->timeout, on_reply, user);
}

enum coat_status operate_submit_with(struct coat_client *c,
                                     const struct operation *op,
                                     const struct coat_call *how, bool firm,
                                     coat_on_reply *on_reply, void *user)
{
    const bool takes = !firm && !c->settings.timeout_is_firm &&
                       operation_takes(op, c->settings.awaits_scripts) &&
                       !PLANTED(POP_NOT_AWAITED);
    struct request *unused;

    return operate_start(c, op, how, takes, on_reply, user, &unused);
}

enum coat_status operate_start(struct coat_client *c,
                               const struct operation *op,
                               const struct coat_call *how, bool takes,
                               coat_on_reply *on_reply, void *user,
                               struct request **out)
{
    struct operation o = *op;
    bool write = operation_is_write(o.op);
    struct once once;
    struct request *r;
    enum status rv;

    how = how ? how : &no_wishes;
    if (write && c->once.name[0]) {
        once = c->once;
        c->once = (struct once){0};
        once_begin(&o, &once);
    }
    rv = admit(c, &o, how);
    if (rv) {
        c->why = detail_or_usual(rv, c->why);
        return (enum coat_status)rv;
    }
    if (!PLANTED(TIMEOUT_BY_CACHED_TIME))
        engine_read_clock(c);
    r = *out = request_take(&c->pool);
    r->consistency = write || (o.op == OP_LOOK && !(o.flags & OPERATION_META))
                         ? CONSISTENCY_LINEARIZABLE
                         : consistency_of(c, how);
    r->op = message_for(c, &o);
    r->operation = o.op;
    if (r->op == REQUEST_OPERATE && r->consistency == CONSISTENCY_STALE)
        o.flags |= OPERATION_STALE;
    r->slot = slot_of(o.key);
    r->lane = how->lane;
    r->deadline = instant_add(engine_now(c), how->timeout
                                                 ? MS(how->timeout)
                                                 : c->settings.timeout);
    if (o.op == OP_RESTORE) /* a page may hold a value of a raised limit */
        r->deadline.ms +=
            o.value.size / VALUE_BYTES_MAX * c->settings.timeout.ms;
    r->takes = takes;
    r->born = c->failures;
    r->on_reply = on_reply;
    r->user = user;
    r->has_session = write && !c->settings.at_most_once;
    encode(c, r, &o);
    rv = calls_add(&c->calls, r->deadline, r, &r->id);
    assert(!rv); /* admitted */
    r->number = c->counters.requests;
    r->order.hash =
        engine_key_hash(r->lane, o.key) | (uint32_t)c->has_turn << 31;
    if (write)
        order_add(&c->order, &r->order, r->order.hash);
    r->order.alone = operation_is(o.op, KIND_META); /* no key is there */
    if (once_of(&o)) {
        r->once = once_of(&o)->flags & ONCE_CLAIM ? ONCE_STAGE_BESIDE
                                                  : ONCE_STAGE_DIRECT;
        r->order.alone = true; /* a claim has no void */
    }
    c->outstanding++;
    c->bytes += r->payload.size;
    c->counters.requests++;
    engine_wake(c);
    request_move(r, REQUEST_READY, &c->ready);
    engine_dispatch(c, r);
    return COAT_OK;
}

static struct operation plain(enum op op, struct coat_bytes key)
{
    return (struct operation){.op = op, .key = slice_of(key.data, key.size)};
}

enum coat_status coat_get(struct coat_client *client, struct coat_bytes key,
                          const struct coat_call *how, coat_on_reply *on_reply,
                          void *user)
{
    struct operation o = plain(OP_GET, key);

    return operate_submit(client, &o, how, on_reply, user);
}

enum coat_status coat_set(struct coat_client *client, struct coat_bytes key,
                          struct coat_bytes value, const struct coat_call *how,
                          coat_on_reply *on_reply, void *user)
{
    struct operation o = plain(OP_SET, key);

    o.value = slice_of(value.data, value.size);
    return operate_submit(client, &o, how, on_reply, user);
}

enum coat_status coat_delete(struct coat_client *client, struct coat_bytes key,
                             const struct coat_call *how,
                             coat_on_reply *on_reply, void *user)
{
    struct operation o = plain(OP_DELETE, key);

    return operate_submit(client, &o, how, on_reply, user);
}

const char *coat_client_refusal(const struct coat_client *client)
{
    return client->why ? client->why : "";
}

unsigned coat_outstanding(const struct coat_client *client)
{
    return client->outstanding + client->watches + client->commands;
}

void coat_client_counters(const struct coat_client *client,
                          struct coat_counters *out)
{
    *out = client->counters;
}
