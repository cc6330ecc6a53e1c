/* flush.c - see flush.h. */
#include "node/front/redis/commands/flush.h"

#include <assert.h>

#include "node/front/redis/admin/rights.h"
#include "node/front/redis/retry_private.h"
#include "proto/call/eval.h"
#include "proto/op/flushdb.h"

/* The command's `data`. */
struct flushing {
    unsigned own;     /* the client's database */
    bool follows;     /* `own` was emptied by a script or MULTI */
    enum flushdb_kind kind;
    uint32_t size;    /* of `request` */
    uint8_t request[64];
    struct operation_reply reply; /* with `follows` */
    uint8_t value[];              /* of `reply` */
};

bool redis_flush_is_atomic(const struct loop *l)
{
    return l->shard && shard_map(l->shard)->level >= LEVEL_OF_ATOMIC_FLUSH;
}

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

static void part_of(struct redis_cmd *cmd, uint32_t i, struct operation *o)
{
    const struct flushing *f = cmd->data;

    cmd->database =
        f->kind == FLUSHDB_THIS ? f->own : i + (f->follows && i >= f->own);
    *o = eval_of_multi(slice_str(""), slice_of(f->request, f->size));
    o->argument |= EVAL_MAY_FLUSH_ALL;
}

bool redis_is_flushing(const struct redis_cmd *cmd)
{
    return cmd->part_of == part_of;
}

static bool gather(struct redis_cmd *cmd, uint32_t part UNUSED,
                   const struct operation_reply *r)
{
    if (r->status == STATUS_OK && !r->expire_at) /* the step has failed */
        cmd->failed = r->argument & USE_WRITE ? STATUS_DENIED : STATUS_INTERNAL;
    return r->status == STATUS_OK || r->status == STATUS_NO_KEYSPACE;
}

static void joined(struct redis_cmd *cmd, struct buf *out)
{
    const struct flushing *f = cmd->data;

    cmd->database = f->own;
    if (!f->follows)
        resp_simple(out, "OK");
    else if (!cmd->answer(cmd, &f->reply, out))
        redis_command_error(cmd, out, STATUS_INTERNAL);
}

/* `after` is the result of the script or MULTI that ran FLUSHALL, or NULL. */
static void start(struct redis_cmd *cmd, const struct operation *step,
                  const struct operation_reply *after)
{
    struct flushing *f =
        xcalloc(1, sizeof *f + (after ? after->value.size : 0));
    struct buf steps = {0}, request = {0};

    operation_encode(step, &steps);
    eval_encode_multi(&(struct exec){.n_calls = 1, .calls = buf_slice(&steps)},
                      &request);
    assert(request.size <= sizeof f->request && !cmd->data);
    *f = (struct flushing){cmd->database, after != NULL, flushdb_kind_of(step),
                           (uint32_t)request.size};
    memcpy(f->request, request.data, request.size);
    buf_release(&steps);
    buf_release(&request);
    if (after) {
        f->reply = *after;
        f->reply.value = slice_of(
            memcpy(f->value, after->value.data, after->value.size),
            after->value.size);
    }
    cmd->data = f;
    cmd->crosses = true;
    redis_go_parts(cmd,
                   f->kind == FLUSHDB_THIS ? 1u
                                           : REDIS_DATABASES - (after != NULL),
                   part_of, gather, joined);
}

void redis_flush_start(struct redis_cmd *cmd)
{
    const struct operation step = redis_flush_step(cmd->what);

    start(cmd, &step, NULL);
}

/* ---- scripts and MULTI ---- */

bool redis_may_flush_all(const struct redis_cmd *cmd)
{
    const struct holder *h = cmd->client->pass.who;

    return redis_flush_is_atomic(cmd->client->door->l) && h && !cmd->part_of &&
           cmd->database < REDIS_DATABASES && cmd->batching != CMD_BATCH &&
           !redis_is_keyed(cmd) &&
           rights_cover(h, RIGHT_READ, RIGHTS_NO_KEYSPACE, slice_str("")) &&
           rights_cover(h, RIGHT_WRITE, RIGHTS_NO_KEYSPACE, slice_str(""));
}

bool redis_flush_follows(struct redis_cmd *cmd, const struct operation_reply *r)
{
    static const struct redis_command
        one = {.name = "flushdb", .start = redis_flushdb},
        all = {.name = "flushall", .flags = REDIS_FLUSHES};
    const struct operation step = flushdb_operation(FLUSHDB_ALL);

    if (r->status != STATUS_OK || !r->expire_at || !cmd->crosses)
        return false;
    redis_audit_flush(cmd->client, r->expire_at == FLUSHDB_ALL ? &all : &one,
                      true);
    if (r->expire_at != FLUSHDB_ALL)
        return false;
    redis_cmd_begins(cmd);
    start(cmd, &step, r);
    return true;
}
