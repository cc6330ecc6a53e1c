/* bits.c - SETBIT. The first bit is the highest of the first byte. */
#include "node/front/redis/redis.h"

#include "node/front/redis/call.h"
#include "node/machine/calls/args.h"
#include "proto/op/sparse_string.h"

static bool answer_argument(struct redis_cmd *cmd,
                            const struct operation_reply *r, struct buf *out)
{
    (void)cmd;
    if (r->status != STATUS_OK)
        return false;
    resp_integer(out, (int64_t)r->argument);
    return true;
}

void redis_setbit(struct redis_cmd *cmd, const struct redis_args *a)
{
    const struct call_words w = redis_words(cmd, a);
    int64_t at;
    bool bit;

    if (redis_fails(cmd, args_bit(&w, STRING_SPARSE_MAX, &at, &bit)))
        return;
    if (at / 8 >= STRING_DENSE_MAX) { /* beyond the native operation */
        redis_call(cmd, a);
        return;
    }
    cmd->op = (struct operation){.op = OP_SET_BIT, .key = redis_arg(a, 1),
                                 .argument = (uint64_t)(2 * at + bit)};
    redis_go(cmd, answer_argument);
}
