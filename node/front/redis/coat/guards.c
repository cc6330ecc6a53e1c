/* guards.c - COAT.ONCE and COAT.FENCE; see guards.h. */
#include "node/front/redis/coat/guards.h"

#include "node/front/redis/call.h"
#include "node/front/redis/commands/block.h"
#include "node/front/redis/commands/flush.h"
#include "node/front/redis/commands/multi.h"
#include "node/front/redis/pubsub/broadcast_message.h"
#include "proto/levels.h"

/* ---- unwrapping ---- */

/* FLUSHALL is left out, because a guard belongs to one database. */
enum redis_guarding redis_guarding_of(const struct redis_command *what)
{
    if (what->flags & REDIS_READONLY || what->contexts & REDIS_IN_HTTP_GET)
        return GUARDING_READ;
    if (what->call || what->flags & (REDIS_SCRIPT | REDIS_PUBLISHES) ||
        what->start == redis_flushdb)
        return GUARDING_WRITE;
    return what->start == redis_lock || what->start == redis_renew ||
                   what->start == redis_unlock
               ? GUARDING_LOCK
               : GUARDING_NEVER;
}

const char *redis_guard_parse(const struct redis_args *a, struct redis_guard *g,
                              uint32_t *at)
{
    int64_t token;

    *g = (struct redis_guard){0};
    for (*at = 0; *at + 1 < a->n; *at += 2) {
        const struct slice word = redis_arg(a, *at + 1);
        if (redis_arg_is(a, *at, "COAT.ONCE")) {
            if (g->id.size || !word.size || word.size > ONCE_ID_MAX)
                return "ERR a request takes one ID, of 1 to 255 bytes";
            g->id = word;
        } else if (redis_arg_is(a, *at, "COAT.FENCE")) {
            if (g->token || !resp_to_integer(word, &token) || token <= 0)
                return "ERR a request takes one fencing token, which is a "
                       "positive integer";
            g->token = (uint64_t)token;
        } else {
            break;
        }
    }
    return NULL;
}

/* Returns true for a command whose own handler refuses its arguments. */
static bool is_malformed(const struct redis_command *what,
                         const struct redis_args *a)
{
    return !what || !redis_arity_fits(what, a->n) ||
           (what->start == redis_flushdb && !redis_flush_fits(a)) ||
           (what->flags & REDIS_PUBLISHES &&
            redis_arg(a, 1).size > CHANNEL_BYTES_MAX);
}

const char *redis_unwrap(const struct redis_client *c, struct redis_args *a,
                         struct redis_unwrapped *room)
{
    const struct shard *shard = c->door->l->shard;
    struct redis_args inner = {&room->parser};
    const struct redis_command *what;
    enum redis_guarding guarding;
    uint32_t at;
    const char *error = redis_guard_parse(a, &room->guard, &at);

    if (error || !at)
        return error;
    if (shard && shard_map(shard)->level < LEVEL_OF_GUARDS)
        return redis_needs_upgrade;
    if (at == a->n)
        return NULL;
    room->parser = *a->parser;
    room->parser.args += at;
    inner.n = room->parser.n_args = a->n - at;
    what = redis_command_of(&inner);
    guarding =
        is_malformed(what, &inner) ? GUARDING_READ : redis_guarding_of(what);
    if (guarding == GUARDING_NEVER ||
        (guarding == GUARDING_LOCK && room->guard.token))
        return "ERR not executed: this command cannot be guarded; only writes "
               "to one database, scripts and messages can";
    inner.guard = guarding == GUARDING_READ ? NULL : &room->guard;
    *a = inner;
    return NULL;
}

const char *redis_wrapper_refusal(const struct redis_client *c,
                                  const struct redis_args *a)
{
    struct redis_args marker = *a;
    struct redis_unwrapped room;
    const char *error = redis_unwrap(c, &marker, &room);

    return error || (c->multi && c->multi->phase != REDIS_CLOSED)
               ? error
               : "ERR COAT.ONCE and COAT.FENCE need a command, except inside "
                 "MULTI";
}

/* The handlers run only for markers, in the reply of EXEC. */
void redis_once(struct redis_client *c UNUSED,
                const struct redis_args *a UNUSED, struct buf *out)
{
    resp_simple(out, "OK");
}

void redis_fence(struct redis_client *c, const struct redis_args *a,
                 struct buf *out)
{
    redis_once(c, a, out);
}

/* ---- a command outside MULTI ---- */

void redis_guard_start(struct redis_cmd *cmd, const struct redis_args *a)
{
    const struct redis_command *what = cmd->what;
    struct redis *d = cmd->client->door;

    if (redis_guarding_of(what) == GUARDING_WRITE)
        cmd->guard = a->guard;
    if (what->call && !(what->flags & REDIS_BLOCKING)) {
        redis_call(cmd, a);
    } else if (what->flags & (REDIS_FLUSHES | REDIS_PUBLISHES)) {
        cmd->op = what->flags & REDIS_FLUSHES ? redis_flush_step(what)
                                              : redis_message_step(d, what, a);
        if (!redis_fails(cmd, redis_call_too_large(cmd->client, &cmd->op)))
            redis_go(cmd, redis_answer_call);
        redis_call_made(d);
    } else {
        what->start(cmd, a);
    }
}

static bool answer_step(struct redis_cmd *cmd, const struct operation_reply *r,
                        struct buf *out)
{
    struct operation_reply own = *r;

    write_guard_result(&own);
    if (own.status == r->status)
        return redis_answer_call(cmd, &own, out);
    redis_status_error(out, own.status);
    return true;
}

void redis_guard_go(struct redis_cmd *cmd, redis_answer *answer)
{
    struct write_guard w = {0};
    struct buf room = {0};

    write_guard_add(&w, &cmd->client->pass, cmd->guard);
    write_guard_sign(&w, &cmd->op);
    cmd->guard = NULL;
    if (write_guard_covers(&cmd->op) &&
        write_guard_apply(&w, cmd->crosses, &cmd->op, &room))
        answer = answer_step;
    redis_go(cmd, answer);
    buf_release(&room);
}

void redis_guard_escalate(struct redis_cmd *cmd)
{
    struct operation *o = &cmd->op;
    struct write_guard w = {.has_id = once_of(o), .token = o->fence};
    struct buf room = {0};

    if (o->op != OP_CALL || !write_guard_is_set(&w))
        return;
    if (w.has_id)
        w.once = *once_of(o);
    *o = (struct operation){.op = OP_CALL, .argument = o->argument,
                            .key = o->key, .value = o->value};
    write_guard_apply(&w, true, o, &room);
    cmd->answer = answer_step;
    blob_unref(cmd->large);
    cmd->large = NULL;
    redis_keep_operation(cmd);
    buf_release(&room);
}
