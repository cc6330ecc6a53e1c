/* bits.c - GETBIT, SETBIT, BITCOUNT. The first bit is the highest of the first
 * byte. The two reads fetch the whole value only if the feature level is too
 * low for the group to execute them. */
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
    const struct shard *s = cmd->client->door->l->shard;
    const bool sparse = s && shard_map(s)->level >= LEVEL_OF_SPARSE_STRINGS;
    int64_t at;
    bool bit;

    if (redis_fails(cmd,
                    args_bit(&w, sparse ? STRING_SPARSE_MAX : STRING_DENSE_MAX,
                             &at, &bit)))
        return;
    if (at / 8 >= STRING_DENSE_MAX) { /* beyond the native operation */
        redis_call(cmd, a);
        return;
    }
    cmd->op = (struct operation){.op = OP_SET_BIT, .key = redis_arg(a, 1),
                                 .argument = (uint64_t)(2 * at + bit)};
    redis_go(cmd, answer_argument);
}

static void ask_value(struct redis_cmd *cmd, const struct redis_args *a,
                      redis_answer *answer)
{
    cmd->op = (struct operation){.op = OP_GET, .key = redis_arg(a, 1)};
    redis_go(cmd, answer);
}

static bool answer_bit(struct redis_cmd *cmd, const struct operation_reply *r,
                       struct buf *out)
{
    if (r->status != STATUS_OK && r->status != STATUS_NOT_FOUND)
        return false;
    resp_integer(out, args_bit_of(r->value, cmd->sum));
    return true;
}

void redis_getbit(struct redis_cmd *cmd, const struct redis_args *a)
{
    const struct call_words w = redis_words(cmd, a);
    bool unused;

    if (!redis_fails(cmd, args_bit(&w, STRING_DENSE_MAX, &cmd->sum, &unused)))
        ask_value(cmd, a, answer_bit);
}

/* ---- BITCOUNT ---- */

struct counting {
    const char *error; /* reported only if the key exists, as in Redis */
    struct args_range range;
};

static bool answer_bits(struct redis_cmd *cmd,
                        const struct operation_reply *r, struct buf *out)
{
    const struct counting *x = cmd->data;

    if (r->status == STATUS_NOT_FOUND)
        resp_integer(out, 0);
    else if (r->status != STATUS_OK)
        return false;
    else if (x->error)
        redis_error(out, x->error);
    else
        resp_integer(out, args_bits_in(&x->range, r->value));
    return true;
}

void redis_bitcount(struct redis_cmd *cmd, const struct redis_args *a)
{
    const struct loop *l = cmd->client->door->l;
    const struct call_words w = redis_words(cmd, a);
    struct counting *x;

    /* Let the group count the bits if it can. It accepts a start without an end
     * only from feature level 6 on. */
    if (redis_has_calls(l) &&
        (a->n != 3 || shard_map(l->shard)->level >= SINCE_6)) {
        redis_call(cmd, a);
        return;
    }
    x = xmalloc(sizeof *x);
    x->error = args_range(&w, &x->range);
    cmd->data = x;
    ask_value(cmd, a, answer_bits);
}
