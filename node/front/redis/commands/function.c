/* function.c - see function.h. */
#include "node/front/redis/commands/function.h"

#include "node/front/redis/admin/cluster.h"
#include "node/front/redis/call.h"
#include "node/front/redis/commands/multi.h"
#include "node/front/redis/commands/script.h"
#include "proto/call/function.h"

bool redis_is_fcall(const struct redis_command *what)
{
    return what->flags & REDIS_SCRIPT &&
           !strncmp(what->name, "fcall", strlen("fcall"));
}

void redis_function_store(struct redis_cmd *cmd, const struct redis_args *a)
{
    struct redis *d = cmd->client->door;
    const struct call_words w = redis_call_words(NULL, a, &d->words);
    const char *error;

    buf_clear(&d->value);
    error = function_encode(w.words + 1, w.n - 1, &d->value, &cmd->op);
    if (redis_is_clustered(cmd->client))
        cmd->op.argument |= EVAL_REPEATED;
    cmd->database = 0;
    if (!redis_fails(cmd, error ? error
                                : redis_call_too_large(cmd->client, &cmd->op)))
        redis_go(cmd, redis_answer_call);
    redis_call_made(d);
}

void redis_function(struct redis_cmd *cmd, const struct redis_args *a)
{
    static const struct redis_sub subs[] = {
        {"delete"}, {"dump"}, {"flush"},   {"kill"},
        {"list"},   {"load"}, {"restore"}, {"stats"},
    };

    redis_sub(subs, ARRAY_LEN(subs), "function", cmd->client, a,
              redis_begin(cmd));
    redis_end(cmd);
}

const char *redis_function_queue(struct redis_client *c,
                                 const struct redis_command *what)
{
    struct redis_multi *m = c->multi;

    m->changes_libraries |=
        what->start == redis_function_store && what->flags & REDIS_ALONE;
    return m->changes_libraries && redis_is_fcall(what)
               ? "ERR Command not allowed inside a transaction: FCALL cannot "
                 "follow a change of the function libraries"
               : NULL;
}
