/* exec.c - sends an EXEC's operation, and writes its reply; see multi.h. */
#include "node/front/redis/admin/rights.h"
#include "node/front/redis/commands/multi.h"

#include "node/front/redis/call.h"
#include "node/front/redis/retry_private.h"
#include "proto/auth/denials.h"
#include "proto/call/eval.h"
#include "proto/call/listing.h"
#include "rpc/conn_hold.h"

enum {
    REPLY_BYTES = 1 << 20, /* output after which EXEC yields the loop */
    COPY_BYTES = 4 << 20,  /* of queued calls, per loop iteration */
};

/* ---- the request ---- */

static uint32_t calls_sent(const struct redis_multi *m)
{
    return m->n_calls + (uint32_t)(m->skips.size / sizeof(uint32_t));
}

/* Allocates `m->request`, and writes everything that precedes the calls. */
static void begin_request(struct redis_client *c)
{
    struct redis_multi *m = c->multi;
    struct buf checks = {0}, head = {0};
    bool whole = !m->writes ||
                 redis_watches_encode(&m->watches, c->database, &checks);
    struct exec e = {.n_checks = m->writes ? m->watches.n : 0,
                     .checks = buf_slice(&checks)};

    if (m->writes)
        redis_multi_add_messages(m);
    e.n_calls = calls_sent(m);
    buf_append(&head, m->key.data, m->key.size);
    if (m->scripts)
        eval_encode_multi(&e, &head);
    else
        exec_encode(&e, &head);
    m->request = blob_new(head.size + m->calls.size);
    memcpy(m->request->data, head.data, head.size);
    m->uncopied = m->calls.size;
    m->foreign_watch = !whole;
    buf_release(&checks);
    buf_release(&head);
}

/* Copies up to `bytes_max` more bytes of the calls into `m->request`. Returns
 * true if the request is complete. */
static bool encode(struct redis_client *c, size_t bytes_max)
{
    struct redis_multi *m = c->multi;
    size_t size;

    if (!m->request)
        begin_request(c);
    size = MIN_OF(m->uncopied, bytes_max);
    if (size)
        memcpy(m->request->data + m->request->size - m->uncopied,
               m->calls.data + m->calls.size - m->uncopied, size);
    m->uncopied -= size;
    return !m->uncopied;
}

static struct operation operation_of(const struct redis_multi *m)
{
    struct reader r = reader_of(blob_slice(m->request));
    struct slice key = reader_bytes(&r, m->key.size);
    struct slice value = reader_bytes(&r, reader_left(&r));

    return m->scripts
               ? eval_of_multi(key, value)
               : (struct operation){.op = OP_EXEC, .key = key, .value = value};
}

/* Returns true if the EXEC needs the cross-group transaction coordinator: it
 * spans groups, or is too large for one. It does too if a watched key was
 * absent and the EXEC takes several log entries or has scripts: the group could
 * then not verify that the key stayed absent (proto/op/absence.h). */
static bool crosses(const struct redis_client *c)
{
    const struct redis_multi *m = c->multi;
    struct redis_spread s = m->spread;
    size_t bytes = redis_multi_bytes(m);
    bool tokens = m->writes && redis_watches_spread(c, &s);

    if (c->over_http && c->gateway.session.sequence)
        /* Retries of an idempotent HTTP request must all take the same route,
         * so always use the coordinator. */
        return true;
    return s.several || bytes > redis_multi_group_bytes(c) ||
           MAX_OF(m->n_calls + m->n_messages + m->n_guards, m->watches.n) >
               EXEC_ITEMS_MAX ||
           (tokens && (m->scripts || bytes > REDIS_LARGE_BYTES));
}

/* Writes the whole reply of a transaction that has no keyless commands. */
static bool answer_all(struct redis_cmd *cmd, const struct operation_reply *r,
                       struct buf *out)
{
    if (r->status != STATUS_NOT_MET)
        return redis_answer_call(cmd, r, out);
    redis_no_array(out, cmd->protocol);
    return true;
}

/* Saves the results of the transaction's commands until the reply is written.
 * Returns false if their number is wrong. */
static bool keep_answers(struct redis_multi *m, struct slice value)
{
    struct reader r = reader_of(value);
    struct answer_item all;

    if (answer_read(&r, &all) != STATUS_OK || all.n != calls_sent(m))
        return false;
    buf_clear(&m->answers);
    buf_append(&m->answers, value.data, value.size);
    m->answers_at = value.size - reader_left(&r);
    return true;
}

static bool answer_later(struct redis_cmd *cmd, const struct operation_reply *r,
                         struct buf *out)
{
    struct redis_multi *m = cmd->client->multi;
    struct operation_reply guard = *r;

    /* Reset the phase, as a repeated read gets here twice (reread.h). */
    m->phase = REDIS_DECIDING;
    if (r->status != STATUS_OK ||
        (r->value.size && r->value.data[0] != ANSWER_ARRAY)) /* script error */
        return answer_all(cmd, r, out);
    if (m->guarded)
        write_guard_result(&guard);
    m->published = r->argument & EXEC_PUBLISHED || guard.repeated ||
                   (m->writes && redis_is_keyed(cmd));
    if (guard.status != STATUS_OK)
        redis_status_error(out, guard.status);
    else if (keep_answers(m, r->value))
        m->phase = REDIS_REPLYING;
    else
        redis_status_error(out, STATUS_INTERNAL);
    return true;
}

static void start_one(struct redis_cmd *cmd, const struct redis_args *a)
{
    struct redis_client *c = cmd->client;
    struct redis_multi *m = c->multi;

    (void)a;
    (void)encode(c, SIZE_MAX);
    if (m->foreign_watch) {
        redis_fail(cmd, "ERR not executed: a transaction that writes can watch "
                        "only keys of its own database");
        return;
    }
    cmd->op = operation_of(m);
    if (cmd->op.value.size > REDIS_LARGE_BYTES)
        cmd->large = blob_ref(m->request);
    if (m->n_keyless || m->n_guards)
        m->phase = REDIS_DECIDING;
    redis_go(cmd, m->phase == REDIS_DECIDING ? answer_later : answer_all);
}

/* A read-only transaction with watches runs its reads, and then rereads the
 * watched keys. `cmd->number` holds the step, and `cmd->sum` counts the changed
 * keys. */
enum { STEP_READS, STEP_WATCHED };

static void readonly_part(struct redis_cmd *cmd, uint32_t i,
                          struct operation *o)
{
    if (cmd->number == STEP_READS)
        *o = operation_of(cmd->client->multi);
    else
        redis_watched_read(cmd, i, o);
}

static bool readonly_gather(struct redis_cmd *cmd, uint32_t part,
                            const struct operation_reply *r)
{
    struct redis_multi *m = cmd->client->multi;

    if (cmd->number == STEP_READS && r->status == STATUS_OK && r->value.size &&
        r->value.data[0] == ANSWER_ERROR) /* a listing has exceeded a limit */
        cmd->failed = STATUS_TOO_LARGE;
    if (cmd->number == STEP_READS)
        return r->status == STATUS_OK && keep_answers(m, r->value);
    if (r->status != STATUS_OK && r->status != STATUS_NOT_FOUND)
        return false;
    cmd->sum += !redis_watched_is(&m->watches.v[part], r);
    return true;
}

static void readonly_whole(struct redis_cmd *cmd, enum redis_more *more)
{
    if (cmd->number == STEP_WATCHED)
        return;
    cmd->number = STEP_WATCHED;
    cmd->crosses = false;
    cmd->n_parts = cmd->client->multi->watches.n;
    *more = REDIS_MORE;
}

static void readonly_joined(struct redis_cmd *cmd, struct buf *out)
{
    struct redis_multi *m = cmd->client->multi;
    const struct operation o = operation_of(m);

    if (cmd->sum) {
        redis_no_array(out, cmd->protocol);
        return;
    }
    m->phase = REDIS_REPLYING;
    redis_stats_result(
        cmd, &o, &(struct operation_reply){.value = buf_slice(&m->answers)});
}

static void start_readonly(struct redis_cmd *cmd, const struct redis_args *a)
{
    struct redis_multi *m = cmd->client->multi;

    (void)a;
    (void)encode(cmd->client, SIZE_MAX);
    m->phase = REDIS_DECIDING;
    cmd->whole = readonly_whole;
    redis_go_parts(cmd, m->n_calls != 0, readonly_part, readonly_gather,
                   readonly_joined);
}

static void write_null_array(struct redis_client *c, const struct redis_args *a,
                             struct buf *out)
{
    (void)a;
    redis_no_array(out, c->protocol);
}

/* Returns an error, possibly in `text`, if the client lacks the rights for a
 * queued keyless command, else NULL. A check when that command runs would be
 * too late to abort the transaction. */
static const char *keyless_refusal(struct redis_client *c, char *text,
                                   size_t size)
{
    struct reader r = reader_of(buf_slice(&c->multi->keyless));
    struct resp_parser parser = {.raised = LARGE_VALUE_ROOM};
    const char *refusal = NULL;

    if (rights_allow_all(c->pass.who))
        return NULL;
    while (!refusal && reader_left(&r)) {
        struct redis_args a = {.parser = &parser};
        struct reader rest;
        size_t used = 0;
        (void)reader_u32(&r);
        rest = r;
        if (resp_parse(&parser, reader_bytes(&rest, reader_left(&rest)),
                       &used) != RESP_COMMAND)
            break; /* run_keyless() handles this error */
        a.n = parser.n_args;
        refusal = redis_refusal(c, redis_command_of(&a), &a, text, size);
        reader_bytes(&r, used);
    }
    resp_parser_release(&parser);
    return refusal;
}

/* Returns an error in `text` if the user's command rules deny EXEC, or have
 * changed to deny a queued script or command on keys. Else returns NULL. */
static const char *rules_refusal(struct redis_client *c, char *text,
                                 size_t size)
{
    const struct holder *h = c->pass.who;
    const struct slice none = slice_of("", 0);
    const char *name = denials_command(h, slice_str("exec"), none);
    struct reader r = reader_of(buf_slice(&c->multi->calls));
    struct operation o;

    while (!name && operation_decode(&r, &o) == STATUS_OK) {
        const char *sha =
            o.argument & EVAL_READ_ONLY ? "evalsha_ro" : "evalsha";
        if (listing_is_step(&o) || guard_is_step(&o))
            continue; /* keyless_refusal() checks a listing */
        /* A queued EVALSHA looks like an EVAL, so either permission counts. */
        if (o.op != OP_EVAL || o.argument & EVAL_FUNCTION ||
            denials_command(h, slice_str(sha), none))
            name = denials_operation(h, &o);
    }
    return name ? redis_deny(c, name, text, size) : NULL;
}

/* Aborts the EXEC locally with `error` or, if that is NULL, as if a watched key
 * had changed. Returns false if the client must wait. */
static bool abort_exec(struct redis_client *c, const struct redis_args *a,
                       const char *error)
{
    if (!(error ? redis_say_error(c, error) : redis_say(c, write_null_array)))
        return false;
    redis_stats_exec(c, a, error != NULL);
    return true;
}

/* Starts or aborts the transaction. Returns false if the client must wait. If
 * the phase stays OPEN, the caller has nothing more to write. */
static bool decide(struct redis_client *c, const struct redis_args *a)
{
    static const struct redis_command
        writing = {.name = "exec", .flags = REDIS_WRITE, .start = start_one},
        reading = {.name = "exec", .flags = REDIS_READONLY, .start = start_one},
        looking = {.name = "exec", .flags = REDIS_READONLY | REDIS_ALONE,
                   .start = start_readonly};
    struct redis_multi *m = c->multi;
    const char *refusal;
    char text[240];

    if (m->spoiled)
        return abort_exec(c, a, "EXECABORT Transaction discarded because of "
                                "previous errors.");
    refusal = redis_multi_guard(c);
    if (refusal)
        return abort_exec(c, a, refusal);
    /* Copying a large request at once would delay heartbeats. */
    if (m->calls.size > COPY_BYTES && !encode(c, COPY_BYTES)) {
        redis_yield(c);
        return false;
    }
    if (m->n_listings == 1 && m->n_calls == 1 && !m->watches.n && !m->writes) {
        m->n_calls = m->n_listings = 0;
        m->n_keyless++;
    }
    refusal = m->keyless.size && !redis_batch_covers(c)
                  ? keyless_refusal(c, text, sizeof text)
                  : NULL;
    if (!refusal && c->pass.who && c->pass.who->denied &&
        !redis_batch_covers(c))
        refusal = rules_refusal(c, text, sizeof text);
    if (refusal || m->watches.broken)
        return abort_exec(c, a, refusal);
    if (m->watches.n && !m->writes)
        return redis_launch(c, &looking, a,
                            (struct redis_plan){UINT64_MAX, true, crosses(c)});
    /* With watches, EXEC waits for all of the client's pending reads. */
    if (m->n_calls || m->writes)
        return redis_launch(
            c, m->writes ? &writing : &reading, a,
            (struct redis_plan){m->watches.n ? UINT64_MAX : m->buckets,
                                m->alone || !m->key.size, crosses(c), true});
    redis_stats_exec(c, a, false);
    m->phase = REDIS_REPLYING;
    return true;
}

/* ---- replying ---- */

static uint32_t calls_before_keyless(const struct redis_multi *m)
{
    return m->keyless_at < m->keyless.size
               ? MIN_OF(get_u32(m->keyless.data + m->keyless_at), m->n_calls)
               : m->n_calls;
}

/* Skips the results of guard steps, and of the MESSAGE calls that make the
 * leader publish. The client gets the reply of each PUBLISH instead. */
static void skip_messages(struct redis_multi *m, struct reader *answers)
{
    struct answer_item unused;

    while (m->skips_at < m->skips.size &&
           get_u32(m->skips.data + m->skips_at) == m->n_replied &&
           answer_read(answers, &unused) == STATUS_OK)
        m->skips_at += sizeof(uint32_t);
}

/* Writes the results of all calls before the next keyless command. */
static void write_answers(struct redis_client *c, const struct redis_args *a,
                          struct buf *out)
{
    struct redis_multi *m = c->multi;
    struct reader r = reader_of(buf_slice(&m->answers));

    (void)a;
    if (!m->begun)
        resp_array(out, m->n_calls + m->n_keyless);
    m->begun = true;
    reader_bytes(&r, m->answers_at);
    for (; m->n_replied < calls_before_keyless(m); m->n_replied++) {
        skip_messages(m, &r);
        redis_write_next_answer(out, c->protocol, &r);
    }
    m->answers_at = m->answers.size - reader_left(&r);
}

/* A listing has run as a step, with the rights that the client had before any
 * queued login. Replaces its result by an error if the new user may not see it.
 * Returns false if the client must wait. */
static bool check_listing(struct redis_client *c, const struct redis_args *a)
{
    const struct redis_command *what = redis_command_of(a);
    struct redis_multi *m = c->multi;
    struct reader r = reader_of(buf_slice(&m->answers));
    char text[240];
    const char *refusal = m->logs_in && !rights_allow_all(c->pass.who)
                              ? redis_refusal(c, what, a, text, sizeof text)
                              : NULL;

    if (!refusal)
        return true;
    if (!redis_refuse(c, what, a, refusal))
        return false;
    reader_bytes(&r, m->answers_at);
    skip_messages(m, &r);
    (void)answer_skip(&r);
    m->answers_at = m->answers.size - reader_left(&r);
    m->n_replied++;
    return true;
}

static bool run_keyless(struct redis_client *c)
{
    struct redis_multi *m = c->multi;
    size_t at = m->keyless_at + sizeof(uint32_t), size = 0;
    struct resp_parser parser = {.raised = LARGE_VALUE_ROOM};
    struct slice rest = slice_of(m->keyless.data + at, m->keyless.size - at);
    bool ran;

    if (resp_parse(&parser, rest, &size) == RESP_COMMAND) {
        const struct redis_args a = {&parser, parser.n_args};
        ran = m->n_listings && redis_multi_is_listing(m, redis_command_of(&a))
                  ? check_listing(c, &a)
                  : redis_run(c, &a);
    } else {
        ran = true;
        size = rest.size;
        conn_close(c->conn, STATUS_INTERNAL, "a queued command is malformed");
    }
    if (ran)
        m->keyless_at = at + size;
    resp_parser_release(&parser);
    return ran;
}

static bool reply(struct redis_client *c)
{
    struct redis_multi *m = c->multi;
    size_t enough = conn_pending(c->conn) + c->early + REPLY_BYTES;

    while (!conn_closing(c->conn)) {
        if ((!m->begun || m->n_replied < calls_before_keyless(m)) &&
            !redis_say(c, write_answers))
            return false;
        if (m->keyless_at == m->keyless.size)
            break;
        if (conn_pending(c->conn) + c->early > enough) {
            redis_yield(c);
            return false;
        }
        if (!run_keyless(c))
            return false;
    }
    return true;
}

/* Returns true while EXEC's reply can be expected soon, and no message or
 * invalidation can be among the held output. */
static bool reply_is_near(const void *client)
{
    const struct redis_client *c = client;

    return (c->count || redis_multi_is_replying(c)) &&
           c->multi->exec_tick == c->door->l->ticks && !c->block &&
           !c->retrying && !c->subscriber.all && !c->tracker;
}

/* Lets the unsent OK and QUEUED replies leave with that of the running EXEC.
 * Replies to earlier commands are never delayed. */
static void hold_replies(struct redis_client *c)
{
    if (!c->multi->first_reply || !c->count || c->over_http)
        return;
    c->multi->exec_tick = c->door->l->ticks;
    conn_hold(c->conn, reply_is_near);
}

bool redis_multi_exec(struct redis_client *c, const struct redis_args *a)
{
    struct redis_multi *m = c->multi;

    if (m->phase == REDIS_OPEN) {
        if (!decide(c, a))
            return false;
        hold_replies(c);
    }
    if (m->phase == REDIS_DECIDING && c->count) {
        redis_stall(c, REDIS_STALL_EMPTY);
        return false;
    }
    if (m->phase == REDIS_REPLYING && !reply(c))
        return false;
    redis_multi_end(c);
    return true;
}
