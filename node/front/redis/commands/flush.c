/* flush.c - see flush.h. */
#include "node/front/redis/commands/flush.h"

#include <assert.h>

#include "node/front/redis/admin/rights.h"
#include "node/front/redis/commands/key_walk.h"
#include "node/front/redis/retry_private.h"
#include "proto/call/eval.h"
#include "proto/op/flushdb.h"

enum {
    ALL_DATABASES = (1 << REDIS_DATABASES) - 1,
    /* After so many attempts to hold all databases at once, FLUSHALL empties
     * each at its own moment. */
    ATTEMPTS_MAX = 4,
};

/* The command's `data`. It sends its parts in stages, each of one `kind`. A set
 * of databases has a bit for each. */
struct flushing {
    unsigned own;     /* the client's database */
    unsigned emptied; /* has `own` if a script or MULTI has emptied it */
    enum flushdb_kind kind;
    unsigned asked;   /* the databases of this stage */
    unsigned held;
    unsigned attempts;
    instant since;    /* when this attempt got its first database */
    uint32_t size;    /* of `request` */
    uint8_t request[64];
    struct operation_reply reply; /* with `emptied` */
    uint8_t value[];              /* of `reply` */
};

bool redis_flush_fits(const struct redis_args *a)
{
    return a->n == 1 || (a->n == 2 && (redis_arg_is(a, 1, "ASYNC") ||
                                       redis_arg_is(a, 1, "SYNC")));
}

struct operation redis_flush_step(const struct redis_command *what)
{
    return flushdb_operation(what->start == redis_flushall ? FLUSHDB_ALL
                                                           : FLUSHDB_THIS);
}

/* ---- one transaction for each database ---- */

static unsigned database_of(const struct flushing *f, uint32_t part)
{
    unsigned left = f->asked;

    while (part--)
        left &= left - 1;
    return f->kind == FLUSHDB_THIS ? f->own : (unsigned)__builtin_ctz(left);
}

static void part_of(struct redis_cmd *cmd, uint32_t i, struct operation *o)
{
    const struct flushing *f = cmd->data;

    cmd->database = database_of(f, i);
    *o = eval_of_multi(slice_str(""), slice_of(f->request, f->size));
    o->argument |= EVAL_MAY_FLUSH_ALL;
}

bool redis_is_flushing(const struct redis_cmd *cmd)
{
    return cmd->part_of == part_of;
}

bool redis_flush_is_locking(const struct redis_cmd *cmd)
{
    const struct flushing *f = cmd->data;

    return redis_is_flushing(cmd) &&
           (f->kind == FLUSHDB_HOLD || f->kind == FLUSHDB_RELEASE);
}

/* Prepares a stage, with a part for each of `databases`. */
static void ask(struct redis_cmd *cmd, enum flushdb_kind kind,
                unsigned databases)
{
    const struct operation step = flushdb_operation(kind);
    struct flushing *f = cmd->data;
    struct buf steps = {0}, request = {0};

    operation_encode(&step, &steps);
    eval_encode_multi(&(struct exec){.n_calls = 1, .calls = buf_slice(&steps)},
                      &request);
    assert(request.size <= sizeof f->request);
    memcpy(f->request, request.data, request.size);
    f->size = (uint32_t)request.size;
    f->kind = kind;
    f->asked = databases;
    cmd->n_parts = (uint32_t)__builtin_popcount(databases);
    buf_release(&steps);
    buf_release(&request);
}

/* Begins an attempt. Every FLUSHALL holds the lowest database before the
 * others, so two of them cannot wait for each other. */
static void ask_first(struct redis_cmd *cmd)
{
    struct flushing *f = cmd->data;

    f->held = 0;
    f->attempts++;
    ask(cmd, FLUSHDB_HOLD, f->emptied == 1 ? 2 : 1);
}

static bool gather(struct redis_cmd *cmd, uint32_t part,
                   const struct operation_reply *r)
{
    struct flushing *f = cmd->data;

    if (r->status == STATUS_OK && !r->expire_at) /* the step has failed */
        cmd->failed = r->argument & USE_WRITE ? STATUS_DENIED : STATUS_INTERNAL;
    if (r->status == STATUS_OK && f->kind == FLUSHDB_HOLD) {
        f->since = f->held ? f->since : node_now();
        f->held |= 1u << database_of(f, part);
    }
    return r->status == STATUS_OK || r->status == STATUS_NO_KEYSPACE;
}

/* Chooses what follows a stage of HOLDs. A missing database may be created
 * while others are being locked, so the last such stage must gain none. */
static void after_holds(struct redis_cmd *cmd)
{
    const struct flushing *f = cmd->data;
    const unsigned rest = ALL_DATABASES & ~f->held & ~f->emptied;

    /* The other half of the time is for the PARTs to arrive. */
    if (f->held && f->attempts < ATTEMPTS_MAX &&
        instant_since(node_now(), f->since).ms > FLUSHDB_HOLD_MS / 2)
        ask(cmd, FLUSHDB_RELEASE, f->held);
    else if (rest && (f->asked & f->held || rest != f->asked))
        ask(cmd, FLUSHDB_HOLD, rest);
    else if (f->emptied)
        ask(cmd, FLUSHDB_RELEASE, f->emptied);
    else
        ask(cmd, FLUSHDB_PART, f->held);
}

static void whole(struct redis_cmd *cmd, enum redis_more *more)
{
    const struct flushing *f = cmd->data;

    if (!redis_flush_is_locking(cmd))
        return;
    if (f->kind == FLUSHDB_HOLD)
        after_holds(cmd);
    else if (f->asked == f->emptied)
        ask(cmd, FLUSHDB_PART, f->held);
    else
        ask_first(cmd);
    *more = REDIS_MORE;
}

static void joined(struct redis_cmd *cmd, struct buf *out)
{
    const struct flushing *f = cmd->data;

    cmd->database = f->own;
    if (!f->emptied)
        resp_simple(out, "OK");
    else if (!cmd->answer(cmd, &f->reply, out))
        redis_command_error(cmd, out, STATUS_INTERNAL);
}

/* `after` is the result of the script or MULTI that ran FLUSHALL, or NULL. */
static void start(struct redis_cmd *cmd, bool all,
                  const struct operation_reply *after)
{
    struct flushing *f =
        xcalloc(1, sizeof *f + (after ? after->value.size : 0));

    assert(!cmd->data);
    f->own = cmd->database;
    if (after) {
        f->emptied = 1u << f->own;
        f->reply = *after;
        f->reply.value = slice_of(
            memcpy(f->value, after->value.data, after->value.size),
            after->value.size);
    }
    cmd->data = f;
    cmd->crosses = true;
    cmd->whole = whole;
    if (all)
        ask_first(cmd);
    else
        ask(cmd, FLUSHDB_THIS, 1);
    redis_go_parts(cmd, cmd->n_parts, part_of, gather, joined);
}

static void flush(struct redis_cmd *cmd, const struct redis_args *a, bool all)
{
    if (!redis_flush_fits(a)) {
        redis_fail(cmd, "ERR syntax error");
    } else if (redis_walk_map(cmd)) {
        redis_audit_flush(cmd->client, cmd->what, true);
        start(cmd, all, NULL);
    }
}

void redis_flushdb(struct redis_cmd *cmd, const struct redis_args *a)
{
    flush(cmd, a, false);
}

void redis_flushall(struct redis_cmd *cmd, const struct redis_args *a)
{
    flush(cmd, a, true);
}

/* ---- scripts and MULTI ---- */

bool redis_may_flush_all(const struct redis_cmd *cmd)
{
    const struct holder *h = cmd->client->pass.who;

    return h && !cmd->part_of && cmd->database < REDIS_DATABASES &&
           cmd->batching != CMD_BATCH && !redis_is_keyed(cmd) &&
           rights_cover(h, RIGHT_READ, RIGHTS_NO_KEYSPACE, slice_str("")) &&
           rights_cover(h, RIGHT_WRITE, RIGHTS_NO_KEYSPACE, slice_str(""));
}

bool redis_flush_follows(struct redis_cmd *cmd, const struct operation_reply *r)
{
    static const struct redis_command
        one = {.name = "flushdb", .start = redis_flushdb},
        all = {.name = "flushall", .flags = REDIS_FLUSHES};

    if (r->status != STATUS_OK || !r->expire_at || !cmd->crosses)
        return false;
    redis_audit_flush(cmd->client, r->expire_at == FLUSHDB_ALL ? &all : &one,
                      true);
    if (r->expire_at != FLUSHDB_ALL)
        return false;
    redis_cmd_begins(cmd);
    start(cmd, true, r);
    return true;
}
