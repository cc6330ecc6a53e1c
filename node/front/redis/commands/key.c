/* key.c - TYPE, EXPIRE, TTL and the other commands about one key, whatever it
 * holds. */
#include "node/front/redis/redis.h"

#include "node/front/redis/call.h"
#include "node/machine/calls/args.h"

static void ask_meta(struct redis_cmd *cmd, const struct redis_args *a,
                     redis_answer *answer)
{
    cmd->op = (struct operation){.op = OP_GET, .flags = OPERATION_META,
                                 .key = redis_arg(a, 1)};
    redis_go(cmd, answer);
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
