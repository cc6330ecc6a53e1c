/* multi.c - MULTI, DISCARD, and the queue between them; see multi.h. */
#include "node/front/redis/commands/multi.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/core/budget.h"
#include "node/front/redis/call.h"
#include "node/front/redis/commands/flush.h"
#include "node/front/redis/commands/function.h"
#include "node/front/redis/commands/key_walk.h"
#include "node/front/redis/commands/script.h"
#include "node/front/redis/pubsub/pubsub_private.h"
#include "proto/base/planted.h"
#include "proto/call/eval.h"
#include "proto/levels.h"

enum {
    EXEC_HEAD_BYTES = 24,
    CHECK_HEAD_BYTES = 18,
    ROOM_KEPT = 4096, /* buffer capacity kept between transactions */
    LARGE_QUEUE_BYTES = 12 << 20,
};

/* ---- per-client state ---- */

struct redis_multi *redis_multi_of(struct redis_client *c)
{
    if (!c->multi)
        c->multi = xcalloc(1, sizeof *c->multi);
    return c->multi;
}

/* Returns the encoded size of the queued commands and the watches. */
static size_t bytes_of(const struct redis_multi *m)
{
    return m->calls.size + m->messages.size + m->keyless.size +
           m->watches.keys.size +
           (size_t)m->watches.n * CHECK_HEAD_BYTES;
}

bool redis_multi_count(struct redis_client *c)
{
    struct redis_multi *m = c->multi;

    c->door->queued -= m->counted;
    m->counted = bytes_of(m);
    c->door->queued += m->counted;
    return c->door->queued <= budget(BUDGET_REDIS_MULTI) ||
           m->counted <= REDIS_SMALL_BYTES || redis_batch_covers(c);
}

size_t redis_multi_bytes(const struct redis_multi *m)
{
    return bytes_of(m) - m->keyless.size + EXEC_HEAD_BYTES;
}

size_t redis_multi_group_bytes(const struct redis_client *c)
{
    const bool raised = c->multi->has_large && !c->multi->scripts;

    return VALUE_BYTES_MAX +
           value_limit_room(raised ? redis_value_limit(c->door->l).steps : 0);
}

static struct buf emptied(struct buf *b)
{
    if (b->cap > ROOM_KEPT)
        buf_release(b);
    buf_clear(b);
    return *b;
}

void redis_multi_end(struct redis_client *c)
{
    struct redis_multi *m = c->multi;

    if (!m)
        return;
    if (m->selects && m->phase != REDIS_REPLYING)
        c->database = m->database_before;
    c->door->queued -= m->counted;
    redis_memory_end_multi(c);
    redis_watches_release(&m->watches);
    buf_release(&m->answers);
    buf_release(&m->messages);
    buf_release(&m->skips);
    blob_unref(m->request);
    *m = (struct redis_multi){.key = emptied(&m->key),
                              .calls = emptied(&m->calls),
                              .keyless = emptied(&m->keyless),
                              .exec_tick = m->exec_tick};
}

void redis_multi_free(struct redis_client *c)
{
    struct redis_multi *m = c->multi;

    if (!m)
        return;
    redis_multi_end(c);
    buf_release(&m->key);
    buf_release(&m->calls);
    buf_release(&m->keyless);
    free(m);
    c->multi = NULL;
}

/* ---- MULTI, DISCARD, and EXEC without MULTI ---- */

void redis_multi(struct redis_client *c, const struct redis_args *a,
                 struct buf *out)
{
    const struct shard *shard = c->door->l->shard;

    (void)a;
    if (redis_multi_is_open(c)) {
        redis_error(out, "ERR MULTI calls can not be nested");
        return;
    }
    redis_multi_of(c)->phase = REDIS_OPEN;
    c->multi->offset = c->taken;
    c->multi->lists_in_place =
        shard && shard_map(shard)->level >= LEVEL_OF_LISTING_STEPS;
    c->multi->first_reply = !c->count && !conn_pending(c->conn);
    resp_simple(out, "OK");
}

void redis_discard(struct redis_client *c, const struct redis_args *a,
                   struct buf *out)
{
    (void)a;
    if (!redis_multi_is_open(c)) {
        redis_error(out, "ERR DISCARD without MULTI");
        return;
    }
    redis_multi_end(c);
    resp_simple(out, "OK");
}

void redis_exec(struct redis_client *c, const struct redis_args *a,
                struct buf *out)
{
    (void)c;
    (void)a;
    redis_error(out, "ERR EXEC without MULTI");
}

/* ---- queueing ---- */

struct noting {
    struct redis_multi *m;
    const struct redis_args *a;
    bool routes; /* the routing key is one that is written */
};

/* Records a key of a queued command, and chooses the key that routes the
 * transaction. A written key is preferred: an abandoned EXEC is canceled by a
 * no-op write to that key, which needs write rights (proto/given_up.h). */
static bool note_key(void *arg, uint32_t place, unsigned use)
{
    struct noting *x = arg;
    struct slice key = redis_arg(x->a, place);

    x->m->buckets |= redis_bucket(key);
    if (!x->m->key.size || (use & USE_WRITE && !x->routes)) {
        buf_clear(&x->m->key);
        buf_append(&x->m->key, key.data, key.size);
        x->routes = use & USE_WRITE;
    }
    return true;
}

static void add_keyless(struct redis_multi *m, const struct redis_args *a)
{
    m->n_keyless++;
    buf_u32(&m->keyless, m->n_calls);
    resp_array(&m->keyless, a->n);
    for (uint32_t i = 0; i < a->n; i++)
        resp_bulk(&m->keyless, redis_arg(a, i));
}

/* Queues the step of a command, after its guard if it has one. */
static void add_step(struct redis_client *c, const struct redis_args *a,
                     const struct operation *o)
{
    struct redis_multi *m = c->multi;
    struct write_guard w = {0};

    if (a->guard && write_guard_covers(o)) {
        write_guard_add(&w, &c->pass, a->guard);
        write_guard_sign(&w, o);
        redis_spread_add(c, &m->spread, a->guard->id);
        if (!m->key.size && w.has_id)
            buf_append(&m->key, w.once.name, sizeof w.once.name);
        m->unguardable = "ERR not executed: a transaction and its commands "
                         "cannot both be guarded";
        m->writes = m->scripts = true;
        m->n_guards++;
        redis_multi_add_messages(m);
        write_guard_encode(&w, 1, &m->calls);
    }
    operation_encode(o, &m->calls);
    m->n_calls++;
}

/* Queues a data command in the transaction. Returns false after writing an
 * error. */
static bool add_call(struct redis_client *c, const struct redis_command *what,
                     const struct redis_args *a, struct buf *out)
{
    struct redis_multi *m = c->multi;
    struct noting x = {m, a, m->writes};
    struct call_words w;
    struct operation o;
    enum status st;

    if (!redis_call_operation_of(c, what, a, &o)) {
        add_keyless(m, a);
        return true;
    }
    if (redis_call_too_large(c, &o)) {
        redis_error(out, redis_call_too_large(c, &o));
        return false;
    }
    st = operation_check(&o, NULL);
    if (st != STATUS_OK) {
        redis_status_error(out, st);
        return false;
    }
    m->writes |= o.op == OP_CALL;
    m->has_large |= o.value.size > VALUE_BYTES_MAX;
    w = redis_call_words(what->call, a, &c->door->words);
    call_keys(&w, note_key, &x);
    m->alone |= call_reads_any(&w);
    redis_spread_add_all(c, &m->spread, what, a);
    add_step(c, a, &o);
    return true;
}

struct operation redis_message_step(struct redis *d,
                                    const struct redis_command *what,
                                    const struct redis_args *a)
{
    bool sharded = what->start == redis_spublish_command;
    const struct slice words[] = {{0}, slice_str(sharded ? "1" : "0"),
                                  redis_arg(a, 1), redis_arg(a, 2)};
    struct operation o;

    buf_clear(&d->value);
    call_encode(&(struct call_words){call_kind(CALL_MESSAGE), words,
                                     ARRAY_LEN(words)},
                0, &d->value, &o);
    return o;
}

/* Queues an internal command (MESSAGE) that makes the leader publish the
 * message of a PUBLISH at commit. Returns an error or NULL. */
static const char *add_message(struct redis_client *c,
                               const struct redis_command *what,
                               const struct redis_args *a)
{
    const struct operation o = redis_message_step(c->door, what, a);
    const struct slice channel = redis_arg(a, 1);

    if (channel.size > CHANNEL_BYTES_MAX)
        return NULL; /* the PUBLISH itself reports the error */
    if (redis_call_too_large(c, &o))
        return redis_call_too_large(c, &o);
    if (a->guard) { /* the step's answer is then the reply */
        add_step(c, a, &o);
        return NULL;
    }
    operation_encode(&o, &c->multi->messages);
    c->multi->n_messages++;
    c->multi->claim = message_claim_of(
        channel, c->multi->claim.bytes + redis_publish_claim(a).bytes);
    return NULL;
}

void redis_multi_add_messages(struct redis_multi *m)
{
    buf_append(&m->calls, m->messages.data, m->messages.size);
    buf_release(&m->messages);
    while (m->skips.size < (m->n_messages + m->n_guards) * sizeof(uint32_t))
        buf_u32(&m->skips, m->n_calls);
}

/* Notes what a command without keys means for a guard of the transaction. */
static const char *add_marker(struct redis_client *c,
                              const struct redis_command *what,
                              const struct redis_args *a)
{
    struct redis_multi *m = c->multi;
    struct redis_guard g;
    uint32_t at;

    /* Commands that concern only the connection may run again. */
    if (redis_guarding_of(what) == GUARDING_NEVER &&
        !redis_gateway_needs_no_guard(c, what) &&
        !(what->now && what->need == NEED_LOGIN &&
          !(what->flags & REDIS_PUBSUB)))
        m->unguardable = "ERR not executed: a command of this transaction "
                         "cannot be guarded";
    if (!redis_is_wrapper(what) || redis_guard_parse(a, &g, &at))
        return NULL;
    if ((g.id.size && m->guard.has_id) || (g.token && m->guard.token))
        return "ERR a transaction takes one ID and one fencing token";
    write_guard_add(&m->guard, &c->pass, &g);
    return NULL;
}

static void prepend(struct buf *b, struct slice head)
{
    buf_grow(b, head.size);
    memmove(b->data + head.size, b->data, b->size - head.size);
    memcpy(b->data, head.data, head.size);
}

const char *redis_multi_guard(struct redis_client *c)
{
    struct redis_multi *m = c->multi;
    const struct slice name = once_name(&m->guard.once);
    struct buf step = {0};

    if (!write_guard_is_set(&m->guard) || m->guarded)
        return NULL;
    if (m->unguardable)
        return m->unguardable;
    if (!m->writes && !m->n_messages)
        return NULL;
    m->writes = m->scripts = m->guarded = true;
    redis_multi_add_messages(m);
    write_guard_sign_steps(&m->guard, buf_slice(&m->calls));
    write_guard_encode(&m->guard, m->n_calls + m->n_messages, &step);
    prepend(&m->calls, buf_slice(&step));
    prepend(&m->skips, slice_of(&(uint32_t){0}, sizeof(uint32_t)));
    m->n_guards++;
    if (m->guard.has_id)
        redis_spread_add(c, &m->spread, name);
    if (m->guard.has_id && !m->key.size)
        buf_append(&m->key, name.data, name.size);
    buf_release(&step);
    return NULL;
}

static bool add_script(struct redis_client *c, const struct redis_command *what,
                       const struct redis_args *a, struct buf *out)
{
    struct redis_multi *m = c->multi;
    struct operation o;

    if (!redis_eval_step(c, what, a, &o, out))
        return false;
    /* Queue earlier PUBLISH messages first, as the script may publish too. */
    redis_multi_add_messages(m);
    if (!m->key.size && !(o.argument & EVAL_ANYWHERE))
        buf_append(&m->key, o.key.data, o.key.size);
    add_step(c, a, &o);
    m->writes = m->scripts = true;
    m->buckets = UINT64_MAX;
    redis_spread_add_all(c, &m->spread, what, a);
    return true;
}

/* Only the coordinator can flush, and only in an EVAL. */
static void add_flush(struct redis_client *c, const struct redis_command *what,
                      const struct redis_args *a)
{
    const struct operation o = redis_flush_step(what);
    struct redis_multi *m = c->multi;

    m->writes = m->scripts = m->spread.several = true;
    add_step(c, a, &o);
    m->buckets = UINT64_MAX;
}

bool redis_multi_is_listing(const struct redis_multi *m,
                            const struct redis_command *what)
{
    return m->lists_in_place && !PLANTED(LISTING_AFTER_COMMIT) &&
           (what->flags & REDIS_SCANS || what->start == redis_dbsize ||
            what->start == redis_randomkey);
}

static bool add_listing(struct redis_client *c,
                        const struct redis_command *what,
                        const struct redis_args *a, struct buf *out)
{
    const struct operation o = redis_walk_step(c, what, a, &c->door->value);
    struct redis_multi *m = c->multi;

    if (o.value.size > VALUE_BYTES_MAX) {
        redis_status_error(out, STATUS_TOO_LARGE);
        return false;
    }
    add_keyless(m, a);
    m->n_keyless--;
    operation_encode(&o, &m->calls);
    m->n_calls++;
    m->n_listings++;
    m->scripts = m->alone = true;
    m->buckets = UINT64_MAX;
    return true;
}

/* Returns the client's database after the command. */
static unsigned database_after(const struct redis_client *c,
                               const struct redis_command *what,
                               const struct redis_args *a)
{
    int64_t n;

    return what->now == redis_select && resp_to_integer(redis_arg(a, 1), &n) &&
                   n >= 0 && n < REDIS_DATABASES
               ? (unsigned)n
               : c->database;
}

static bool logs_in(const struct redis_command *what,
                    const struct redis_args *a)
{
    for (uint32_t i = 2; what->now == redis_hello && i < a->n; i += 2)
        if (redis_arg_is(a, i, "AUTH"))
            return true;
    return what->now == redis_auth;
}

static bool uses_data(const struct redis_command *what)
{
    return what->call ||
           what->flags & (REDIS_SCRIPT | REDIS_PUBSUB | REDIS_FLUSHES);
}

/* Returns an error if the command is not allowed after MULTI, else NULL. */
static const char *queue_refusal(const struct redis_client *c,
                                 const struct redis_command *what,
                                 const struct redis_args *a)
{
    if (what->flags & REDIS_NO_MULTI)
        return "ERR Command not allowed inside a transaction";
    /* Refuse data commands after a queued login. EXEC runs them before the
     * login, so they would have the old user's rights. */
    if (c->multi->logs_in && uses_data(what))
        return "ERR Command not allowed inside a transaction: a command on "
               "keys or channels cannot follow a login";
    return database_after(c, what, a) != c->database &&
                   c->multi->n_calls + c->multi->n_keyless
               ? "ERR Command not allowed inside a transaction: only its first "
                 "command can change the database"
               : NULL;
}

/* Returns an error, possibly in `text`, if the transaction exceeds a limit,
 * else NULL. */
static const char *limit_error(struct redis_client *c, char *text, size_t size)
{
    const struct redis_multi *m = c->multi;
    const size_t bytes = MAX_OF(m->has_large ? redis_multi_group_bytes(c) : 0,
                                c->door->l->node->transaction_bytes_max);

    if (m->n_calls + m->n_keyless > TRANSACTION_ITEMS_MAX ||
        bytes_of(m) + EXEC_HEAD_BYTES > bytes) {
        snprintf(text, size,
                 "ERR a transaction has at most %d commands and %zu MiB",
                 TRANSACTION_ITEMS_MAX, bytes >> 20);
        return text;
    }
    (void)redis_multi_count(c); /* the next command waits: memory_wait.h */
    return NULL;
}

/* Gives a large queue its final capacity, because doubling it would copy up to
 * 128 MiB at once. Pages that are never written use no memory. */
static void reserve_calls(struct redis_client *c)
{
    struct buf *calls = &c->multi->calls;
    size_t most = c->door->l->node->transaction_bytes_max + VALUE_BYTES_MAX;

    if (calls->size > LARGE_QUEUE_BYTES && calls->cap < most)
        (void)buf_reserve(calls, most - calls->size);
}

static bool add(struct redis_client *c, const struct redis_command *what,
                const struct redis_args *a, struct buf *out)
{
    const char *error = queue_refusal(c, what, a);
    bool added = true;
    char text[120];

    if (!error)
        error = redis_function_queue(c, what);
    /* Queue nothing after an error, because EXEC will abort anyway. */
    if (!error && !c->multi->spoiled) {
        if (database_after(c, what, a) != c->database) {
            c->multi->selects = true;
            c->multi->database_before = c->database;
            c->database = database_after(c, what, a);
        }
        reserve_calls(c);
        if (what->call)
            added = add_call(c, what, a, out);
        else if (what->flags & REDIS_SCRIPT)
            added = add_script(c, what, a, out);
        else if (what->flags & REDIS_FLUSHES && redis_flush_fits(a))
            add_flush(c, what, a);
        else if (redis_multi_is_listing(c->multi, what))
            added = add_listing(c, what, a, out);
        else if (!a->guard)
            add_keyless(c->multi, a);
        c->multi->logs_in |= logs_in(what, a);
        redis_script_queued(c->door, what, a);
        if (what->flags & REDIS_PUBLISHES)
            error = add_message(c, what, a);
        else if (!what->call)
            error = add_marker(c, what, a);
        redis_call_made(c->door);
        if (added && !error)
            error = limit_error(c, text, sizeof text);
    }
    if (error)
        redis_error(out, error);
    return added && !error;
}

void redis_multi_queue(struct redis_client *c, const struct redis_command *what,
                       const struct redis_args *a, struct buf *out)
{
    if (what->start == redis_watch) {
        redis_error(out, "ERR WATCH inside MULTI is not allowed");
    } else if (add(c, what, a, out)) {
        resp_simple(out, "QUEUED");
    } else {
        redis_multi_end(c);
        c->multi->phase = REDIS_OPEN;
        c->multi->spoiled = true;
    }
}
