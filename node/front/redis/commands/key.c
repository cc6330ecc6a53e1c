/* key.c - DEL, EXISTS, EXPIRE, TTL and the other commands about keys,
 * whatever they hold. */
#include "node/front/redis/redis.h"

#include "node/front/redis/call.h"
#include "node/machine/calls/args.h"

/* ---- how many of these ---- */

static void del_part(struct redis_cmd *cmd, uint32_t i, struct operation *o)
{
    o->op = OP_DELETE;
    o->key = redis_kept_arg(cmd, i + 1);
}

static void exists_part(struct redis_cmd *cmd, uint32_t i, struct operation *o)
{
    o->op = OP_GET;
    o->flags = OPERATION_META;
    o->key = redis_kept_arg(cmd, i + 1);
}

static bool count_gather(struct redis_cmd *cmd, uint32_t part,
                         const struct operation_reply *r)
{
    (void)part;
    if (r->status != STATUS_OK && r->status != STATUS_NOT_FOUND)
        return false;
    cmd->sum += r->status == STATUS_OK;
    return true;
}

static void count_joined(struct redis_cmd *cmd, struct buf *out)
{
    resp_integer(out, cmd->sum);
}

static bool answer_one(struct redis_cmd *cmd, const struct operation_reply *r,
                       struct buf *out)
{
    if (!count_gather(cmd, 0, r))
        return false;
    count_joined(cmd, out);
    return true;
}

void redis_del(struct redis_cmd *cmd, const struct redis_args *a)
{
    if (a->n == 2) {
        cmd->op = (struct operation){.op = OP_DELETE,
                                     .key = redis_arg(a, 1)};
        redis_go(cmd, answer_one);
        return;
    }
    redis_keep(cmd, a);
    redis_go_parts(cmd, a->n - 1, del_part, count_gather, count_joined);
}

static void ask_meta(struct redis_cmd *cmd, const struct redis_args *a,
                     redis_answer *answer)
{
    cmd->op = (struct operation){.op = OP_GET, .flags = OPERATION_META,
                                 .key = redis_arg(a, 1)};
    redis_go(cmd, answer);
}

void redis_exists(struct redis_cmd *cmd, const struct redis_args *a)
{
    if (a->n == 2) {
        ask_meta(cmd, a, answer_one);
        return;
    }
    redis_keep(cmd, a);
    redis_go_parts(cmd, a->n - 1, exists_part, count_gather, count_joined);
}

static bool answer_type(struct redis_cmd *cmd, const struct operation_reply *r,
                        struct buf *out)
{
    (void)cmd;
    if (r->status != STATUS_OK && r->status != STATUS_NOT_FOUND)
        return false;
    resp_simple(out, r->status == STATUS_OK
                         ? args_type(operation_reply_type(r))
                         : "none");
    return true;
}

void redis_type(struct redis_cmd *cmd, const struct redis_args *a)
{
    ask_meta(cmd, a, answer_type);
}

/* ---- deadlines ---- */

static bool answer_changed(struct redis_cmd *cmd,
                           const struct operation_reply *r, struct buf *out)
{
    (void)cmd;
    if (r->status != STATUS_OK && r->status != STATUS_NOT_FOUND &&
        r->status != STATUS_NOT_MET)
        return false;
    resp_integer(out, r->status == STATUS_OK);
    return true;
}

/* PEXPIRE, EXPIREAT, PEXPIREAT and PERSIST, too. */
void redis_expire(struct redis_cmd *cmd, const struct redis_args *a)
{
    const struct call_words w = redis_words(cmd, a);
    struct args_error room;

    if (!redis_fails(cmd, args_expire(&w, &cmd->op, &room)))
        redis_go(cmd, answer_changed);
}

static bool answer_ttl(struct redis_cmd *cmd, const struct operation_reply *r,
                       struct buf *out)
{
    if (r->status == STATUS_NOT_FOUND)
        resp_integer(out, -2);
    else if (r->status == STATUS_OK)
        resp_integer(out,
                     args_time_left(cmd->what->call, r->expire_at, r->clock));
    else
        return false;
    return true;
}

/* PTTL, EXPIRETIME and PEXPIRETIME, too. */
void redis_ttl(struct redis_cmd *cmd, const struct redis_args *a)
{
    ask_meta(cmd, a, answer_ttl);
}
