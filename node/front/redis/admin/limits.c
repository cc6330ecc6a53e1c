/* limits.c - see limits.h. */
#include "node/front/redis/admin/limits.h"

#include <stdio.h>

#include "node/front/limits/limiter.h"
#include "node/front/redis/commands/multi.h"

static enum pacing_kind kind_of(const struct redis_client *c,
                                const struct redis_command *what)
{
    if (c->pipeline.batch || redis_multi_is_replying(c))
        return PACING_EXECUTED;
    if (!what || c->over_http || redis_multi_is_open(c))
        return PACING_PATIENT;
    if (what->flags & REDIS_CHANGES_CONNECTION || what->now == redis_select)
        return PACING_CONTROL;
    if (what->flags & REDIS_PREPARES || redis_is_muted(c) || c->seen > c->ends)
        return PACING_PATIENT;
    return PACING_REFUSABLE_IF_LAST;
}

static enum pacing_verdict admit(struct redis_client *c,
                                 const struct redis_command *what)
{
    /* An HTTP request has paid for its bytes and its first command. */
    if (c->over_http && !c->taken)
        return PACING_START;
    return limiter_admit(c->pass.limiter, (struct pacing_request){
        .kind = kind_of(c, what),
        .bytes = c->over_http ? 0 : c->ends - c->taken,
        .in_flight = c->reads,
        .reply_bytes = c->usual});
}

bool redis_run_limited(struct redis_client *c, const struct redis_args *a)
{
    const struct redis_command *what = redis_command_of(a);
    enum pacing_verdict verdict = admit(c, what);
    char text[sizeof c->farewell];

    switch (verdict) {
    case PACING_WAIT:
        return false;
    case PACING_START:
        if (!redis_run(c, a))
            return false;
        break;
    case PACING_OVER_RATE:
        snprintf(text, sizeof text, "TRYAGAIN not executed: %s",
                 limiter_refusal(verdict));
        if (!redis_refuse(c, what, a, text))
            return false;
        break;
    case PACING_OVER_CONNECTIONS:
        snprintf(text, sizeof text, "ERR max number of clients reached: %s",
                 limiter_refusal(verdict));
        redis_farewell(c, text);
        break;
    }
    if (c->pass.limiter) /* the command may have changed the user */
        limiter_next(c->pass.limiter);
    return true;
}
