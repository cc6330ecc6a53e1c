/* multi.c - MULTI, EXEC and DISCARD; see multi.h. */
#include "node/front/redis/commands/multi.h"

#include <stdlib.h>

#include "node/front/redis/call.h"
#include "node/front/redis/commands/script.h"
#include "proto/call/eval.h"

enum {
    EXEC_HEAD_BYTES = 24,
    CHECK_HEAD_BYTES = 18,
    ROOM_KEPT = 4096, /* of each buffer, from one transaction to the next */
    REPLY_BYTES = 1 << 20, /* are written in one go; then no further guest is */
};

/* ---- what a client holds ---- */

struct redis_multi *redis_multi_of(struct redis_client *c)
{
    if (!c->multi)
        c->multi = xcalloc(1, sizeof *c->multi);
    return c->multi;
}

/* As its OP_EXEC would have it, and the guests. */
static size_t bytes_of(const struct redis_multi *m)
{
    return m->calls.size + m->guests.size + m->watches.keys.size +
           (size_t)m->watches.n * CHECK_HEAD_BYTES;
}

bool redis_multi_count(struct redis_client *c)
{
    struct redis_multi *m = c->multi;

    c->door->queued -= m->counted;
    m->counted = bytes_of(m);
    c->door->queued += m->counted;
    return c->door->queued <= REDIS_QUEUED_ALL;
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
    c->door->queued -= m->counted;
    redis_watches_release(&m->watches);
    buf_release(&m->answers);
    *m = (struct redis_multi){.key = emptied(&m->key),
                              .calls = emptied(&m->calls),
                              .guests = emptied(&m->guests),
                              .value = emptied(&m->value)};
}

void redis_multi_free(struct redis_client *c)
{
    struct redis_multi *m = c->multi;

    if (!m)
        return;
    redis_multi_end(c);
    buf_release(&m->key);
    buf_release(&m->calls);
    buf_release(&m->guests);
    buf_release(&m->value);
    free(m);
    c->multi = NULL;
}

/* ---- MULTI, DISCARD; EXEC without them ---- */

void redis_multi(struct redis_client *c, const struct redis_args *a,
                 struct buf *out)
{
    (void)a;
    if (redis_multi_is_open(c)) {
        redis_error(out, "ERR MULTI calls can not be nested");
        return;
    }
    redis_multi_of(c)->phase = REDIS_OPEN;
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
    bool routes; /* the key that `m` has is one that is written */
};

/* A void in its place needs the right to write its key (proto/given_up.h). */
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

static void add_guest(struct redis_multi *m, const struct redis_args *a)
{
    m->n_guests++;
    buf_u32(&m->guests, m->n_calls);
    resp_array(&m->guests, a->n);
    for (uint32_t i = 0; i < a->n; i++)
        resp_bulk(&m->guests, redis_arg(a, i));
}

/* False: an error has been written. */
static bool add_call(struct redis_client *c, const struct redis_command *what,
                     const struct redis_args *a, struct buf *out)
{
    struct redis_multi *m = c->multi;
    struct noting x = {m, a, m->writes};
    struct call_words w;
    struct operation o;
    enum status st;

    if (!redis_call_operation_of(c, what, a, &o)) {
        add_guest(m, a);
        return true;
    }
    if (redis_call_too_large(&o)) {
        redis_error(out, redis_call_too_large(&o));
        return false;
    }
    st = operation_check(&o, NULL);
    if (st != STATUS_OK) {
        redis_status_error(out, st);
        return false;
    }
    operation_encode(&o, &m->calls);
    m->n_calls++;
    m->writes |= o.op == OP_CALL;
    w = redis_call_words(what->call, a, &c->door->words);
    call_keys(&w, note_key, &x);
    m->alone |= call_reads_any(&w);
    return true;
}

static bool add_script(struct redis_client *c, const struct redis_command *what,
                       const struct redis_args *a, struct buf *out)
{
    struct redis_multi *m = c->multi;
    struct operation o;

    if (!redis_eval_step(c, what, a, &o, out))
        return false;
    operation_encode(&o, &m->calls);
    m->n_calls++;
    if (!m->key.size && !(o.argument & EVAL_ANYWHERE))
        buf_append(&m->key, o.key.data, o.key.size);
    m->writes = m->scripts = true;
    m->buckets = UINT64_MAX;
    return true;
}

static bool leaves_database(const struct redis_client *c,
                            const struct redis_command *what,
                            const struct redis_args *a)
{
    int64_t n;

    return what->now == redis_select && resp_to_integer(redis_arg(a, 1), &n) &&
           n >= 0 && n < REDIS_DATABASES && n != c->database;
}

/* Why it cannot stand in a transaction; NULL: it can. */
static const char *misfit(const struct redis_client *c,
                          const struct redis_command *what,
                          const struct redis_args *a)
{
    if (what->flags & REDIS_NO_MULTI)
        return "ERR Command not allowed inside a transaction";
    if (what->flags & REDIS_ALONE && !(what->flags & REDIS_HIDDEN) &&
        what->flags & (REDIS_READONLY | REDIS_WRITE))
        return "ERR Command not allowed inside a transaction: it operates on "
               "all keys";
    return leaves_database(c, what, a)
               ? "ERR Command not allowed inside a transaction: a transaction "
                 "cannot change its database"
               : NULL;
}

static const char *excess(struct redis_client *c)
{
    const struct redis_multi *m = c->multi;

    if (m->n_calls + m->n_guests > EXEC_ITEMS_MAX ||
        bytes_of(m) + EXEC_HEAD_BYTES > VALUE_BYTES_MAX)
        return "ERR a transaction has at most 16384 commands and 16 MiB";
    return redis_multi_count(c) ? NULL
                                : "TRYAGAIN not executed: the node's limit for "
                                  "the queued commands of all clients is "
                                  "reached";
}

static bool add(struct redis_client *c, const struct redis_command *what,
                const struct redis_args *a, struct buf *out)
{
    const char *error = misfit(c, what, a);
    bool added = true;

    if (!error && !c->multi->spoiled) { /* else it is never executed */
        if (what->call)
            added = add_call(c, what, a, out);
        else if (what->flags & REDIS_SCRIPT)
            added = add_script(c, what, a, out);
        else
            add_guest(c->multi, a);
        redis_call_made(c->door);
        error = added ? excess(c) : NULL;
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

/* ---- EXEC: what its group is asked ---- */

/* False: a watched key is of another database. */
static bool encode(struct redis_client *c, struct exec *e)
{
    struct redis_multi *m = c->multi;
    struct buf checks = {0};
    bool whole = !m->writes ||
                 redis_watches_encode(&m->watches, c->database, &checks);

    *e = (struct exec){.n_checks = m->writes ? m->watches.n : 0,
                       .n_calls = m->n_calls, .checks = buf_slice(&checks),
                       .calls = buf_slice(&m->calls)};
    buf_clear(&m->value);
    if (m->scripts)
        eval_encode_multi(e, &m->value);
    else
        exec_encode(e, &m->value);
    buf_release(&checks);
    return whole;
}

static struct operation operation_of(const struct redis_multi *m)
{
    if (m->scripts)
        return eval_of_multi(buf_slice(&m->key), buf_slice(&m->value));
    return (struct operation){.op = OP_EXEC, .key = buf_slice(&m->key),
                              .value = buf_slice(&m->value)};
}

/* One without guests: all is in the answer. */
static bool answer_all(struct redis_cmd *cmd, const struct operation_reply *r,
                       struct buf *out)
{
    if (r->status != STATUS_NOT_MET)
        return redis_answer_call(cmd, r, out);
    redis_no_array(out, cmd->protocol);
    return true;
}

/* Keep the calls' answers for replying. */
static bool keep_answers(struct redis_multi *m, struct slice value)
{
    struct reader r = reader_of(value);
    struct answer_item all;

    if (answer_read(&r, &all) != STATUS_OK || all.n != m->n_calls)
        return false;
    buf_append(&m->answers, value.data, value.size);
    m->answers_at = value.size - reader_left(&r);
    return true;
}

static bool answer_later(struct redis_cmd *cmd, const struct operation_reply *r,
                         struct buf *out)
{
    struct redis_multi *m = cmd->client->multi;

    if (r->status != STATUS_OK ||
        (r->value.size && r->value.data[0] != ANSWER_ARRAY)) /* of scripts */
        return answer_all(cmd, r, out);
    if (keep_answers(m, r->value))
        m->phase = REDIS_REPLYING;
    else
        redis_status_error(out, STATUS_INTERNAL);
    return true;
}

static void start_one(struct redis_cmd *cmd, const struct redis_args *a)
{
    struct redis_client *c = cmd->client;
    struct redis_multi *m = c->multi;
    struct exec e;

    (void)a;
    if (!encode(c, &e)) {
        redis_fail(cmd, "CROSSSLOT a transaction that writes can watch only "
                        "keys of its own database");
        return;
    }
    cmd->op = operation_of(m);
    if (m->n_guests)
        m->phase = REDIS_DECIDING;
    redis_go(cmd, m->n_guests ? answer_later : answer_all);
}

/* One that watches and does not write: first its reads, if it has any, then the
 * watched keys. Its `number` says which; `sum` counts those that changed. */
enum { STEP_READS, STEP_WATCHED };

static void looking_part(struct redis_cmd *cmd, uint32_t i, struct operation *o)
{
    if (cmd->number == STEP_READS)
        *o = operation_of(cmd->client->multi);
    else
        redis_watched_read(cmd, i, o);
}

static bool looking_gather(struct redis_cmd *cmd, uint32_t part,
                           const struct operation_reply *r)
{
    struct redis_multi *m = cmd->client->multi;

    if (cmd->number == STEP_READS)
        return r->status == STATUS_OK && keep_answers(m, r->value);
    if (r->status != STATUS_OK && r->status != STATUS_NOT_FOUND)
        return false;
    cmd->sum += !redis_watched_is(&m->watches.v[part], r);
    return true;
}

static void looking_whole(struct redis_cmd *cmd, enum redis_more *more)
{
    if (cmd->number == STEP_WATCHED)
        return;
    cmd->number = STEP_WATCHED;
    cmd->n_parts = cmd->client->multi->watches.n;
    *more = REDIS_MORE;
}

static void looking_joined(struct redis_cmd *cmd, struct buf *out)
{
    if (cmd->sum)
        redis_no_array(out, cmd->protocol);
    else
        cmd->client->multi->phase = REDIS_REPLYING;
}

static void start_looking(struct redis_cmd *cmd, const struct redis_args *a)
{
    struct redis_multi *m = cmd->client->multi;
    struct exec e;

    (void)a;
    (void)encode(cmd->client, &e);
    m->phase = REDIS_DECIDING;
    cmd->whole = looking_whole;
    redis_go_parts(cmd, m->n_calls != 0, looking_part, looking_gather,
                   looking_joined);
}

static void say_no_array(struct redis_client *c, const struct redis_args *a,
                         struct buf *out)
{
    (void)a;
    redis_no_array(out, c->protocol);
}

/* Why a guest would be refused now, maybe in `text`; NULL: none would. When
 * they run it is too late: the rest has been executed. */
static const char *guest_refusal(struct redis_client *c, char *text,
                                 size_t size)
{
    struct reader r = reader_of(buf_slice(&c->multi->guests));
    struct resp_parser parser = {0};
    const char *refusal = NULL;

    if (c->pass.who && c->pass.who->rights & RIGHT_ADMIN)
        return NULL; /* as is everybody where there are no users */
    while (!refusal && reader_left(&r)) {
        struct redis_args a = {.parser = &parser};
        struct reader rest;
        size_t used = 0;
        (void)reader_u32(&r);
        rest = r;
        if (resp_parse(&parser, reader_bytes(&rest, reader_left(&rest)),
                       &used) != RESP_COMMAND)
            break; /* run_guest() sees to that */
        a.n = parser.n_args;
        refusal = redis_refusal(c, redis_command_of(&a), &a, text, size);
        reader_bytes(&r, used);
    }
    resp_parser_release(&parser);
    return refusal;
}

/* False: it has to wait. If its phase is still OPEN all is said, or will be. */
static bool decide(struct redis_client *c, const struct redis_args *a)
{
    static const struct redis_command
        writing = {.name = "exec", .flags = REDIS_WRITE, .start = start_one},
        reading = {.name = "exec", .flags = REDIS_READONLY, .start = start_one},
        looking = {.name = "exec", .flags = REDIS_READONLY | REDIS_ALONE,
                   .start = start_looking};
    struct redis_multi *m = c->multi;
    const char *refusal;
    char text[240];

    if (m->spoiled)
        return redis_say_error(c, "EXECABORT Transaction discarded because of "
                                  "previous errors.");
    refusal = m->n_guests ? guest_refusal(c, text, sizeof text) : NULL;
    if (refusal)
        return redis_say_error(c, refusal);
    if (m->watches.broken)
        return redis_say(c, say_no_array);
    if (m->watches.n && !m->writes)
        return redis_launch(c, &looking, a, UINT64_MAX, true);
    if (m->n_calls) /* a watched key may be in any bucket */
        return redis_launch(c, m->writes ? &writing : &reading, a,
                            m->watches.n ? UINT64_MAX : m->buckets,
                            m->alone || !m->key.size);
    m->phase = REDIS_REPLYING;
    return true;
}

/* ---- EXEC: replying ---- */

static uint32_t calls_before_guest(const struct redis_multi *m)
{
    return m->guests_at < m->guests.size
               ? get_u32(m->guests.data + m->guests_at)
               : m->n_calls;
}

/* All that stands before the next guest. */
static void say_answers(struct redis_client *c, const struct redis_args *a,
                        struct buf *out)
{
    struct redis_multi *m = c->multi;
    struct reader r = reader_of(buf_slice(&m->answers));

    (void)a;
    if (!m->begun)
        resp_array(out, m->n_calls + m->n_guests);
    m->begun = true;
    reader_bytes(&r, m->answers_at);
    for (; m->told < calls_before_guest(m); m->told++)
        redis_write_next_answer(out, c->protocol, &r);
    m->answers_at = m->answers.size - reader_left(&r);
}

static bool run_guest(struct redis_client *c)
{
    struct redis_multi *m = c->multi;
    size_t at = m->guests_at + sizeof(uint32_t), size = 0;
    struct resp_parser parser = {0};
    struct slice rest = slice_of(m->guests.data + at, m->guests.size - at);
    bool ran;

    if (resp_parse(&parser, rest, &size) == RESP_COMMAND) {
        ran = redis_run(c, &(struct redis_args){&parser, parser.n_args});
    } else {
        ran = true;
        size = rest.size;
        conn_close(c->conn, STATUS_INTERNAL, "a queued command is malformed");
    }
    if (ran)
        m->guests_at = at + size;
    resp_parser_release(&parser);
    return ran;
}

static bool reply(struct redis_client *c)
{
    struct redis_multi *m = c->multi;
    size_t enough = conn_pending(c->conn) + c->early + REPLY_BYTES;

    while (!conn_closing(c->conn)) {
        if ((!m->begun || m->told < calls_before_guest(m)) &&
            !redis_say(c, say_answers))
            return false;
        if (m->guests_at == m->guests.size)
            break;
        if (conn_pending(c->conn) + c->early > enough) {
            redis_yield(c);
            return false;
        }
        if (!run_guest(c))
            return false;
    }
    return true;
}

bool redis_multi_exec(struct redis_client *c, const struct redis_args *a)
{
    struct redis_multi *m = c->multi;

    if (m->phase == REDIS_OPEN && !decide(c, a))
        return false;
    if (m->phase == REDIS_DECIDING && c->count) {
        redis_stall(c, REDIS_STALL_EMPTY);
        return false;
    }
    if (m->phase == REDIS_REPLYING && !reply(c))
        return false;
    redis_multi_end(c);
    return true;
}
