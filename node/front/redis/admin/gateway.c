/* gateway.c - see gateway.h. */
#include "node/front/redis/admin/gateway.h"

#include "node/front/redis/call.h"
#include "node/front/redis/coat/guards.h"
#include "node/front/redis/commands/block.h"
#include "node/front/redis/commands/multi.h"
#include "rpc/net/memory.h"

enum status redis_gateway_connect(struct loop *l,
                                  const struct login_context *login,
                                  struct slice keyspace,
                                  struct redis_gateway_options o,
                                  struct stream **out)
{
    struct stream *ends[2];
    struct redis_client *c;
    unsigned database;

    if (!redis_database_named(l, keyspace, &database))
        return l->shard ? STATUS_NO_KEYSPACE : STATUS_NOT_INITIALISED;
    memory_pair(l->in_process, login->from, ends);
    c = redis_accept(redis_of(l), ends[0], REDIS_PORT_ORDINARY);
    c->database = database;
    c->over_http = true;
    c->pipeline.ordered = true;
    c->gateway = o;
    login_context_inherit(&c->pass, login);
    *out = ends[1];
    return STATUS_OK;
}

/* Returns true if the command has no side effects. Read-only scripts do not
 * qualify, because they can publish. */
static bool only_reads(const struct redis_command *what)
{
    return what->flags & REDIS_READONLY || what->contexts & REDIS_IN_HTTP_GET;
}

static bool changes_connection(const struct redis_command *what,
                               const struct redis_args *a)
{
    if (what->now == redis_client_command)
        return a->n > 1 &&
               (redis_arg_is(a, 1, "REPLY") || redis_arg_is(a, 1, "TRACKING"));
    return what->flags & REDIS_CHANGES_CONNECTION;
}

/* Returns true if the command can publish, or change data, stored code or
 * users. Other commands claim no idempotency key, so operators can use them
 * while groups are unavailable. */
static bool has_effects(const struct redis_command *what)
{
    if (only_reads(what) || what->flags & REDIS_EVENTS)
        return false;
    /* Read-only subcommands of SCRIPT and FUNCTION also have REDIS_WRITE. Only
     * those with REDIS_ALONE count as having effects. */
    if (what->flags & REDIS_WRITE && strchr(what->name, '|'))
        return what->flags & REDIS_ALONE;
    return what->call ||
           what->flags & (REDIS_WRITE | REDIS_PUBSUB | REDIS_CHANGES_USERS);
}

static enum redis_gateway_plan
plan_of(struct loop *l, const struct redis_args *a, bool *unguardable)
{
    const struct redis_command *what = redis_command_of(a);

    if (!what || !redis_arity_fits(what, a->n) || !has_effects(what))
        return REDIS_GATEWAY_READS;
    *unguardable |=
        redis_guarding_of(what) == GUARDING_NEVER && !redis_is_wrapper(what);
    if (what->flags & REDIS_SCRIPT)
        return REDIS_GATEWAY_TRANSACTION;
    if (!what->call || (what->flags & REDIS_BLOCKING &&
                        redis_would_block(redis_of(l), what, a)))
        return REDIS_GATEWAY_FIRST_ONLY;
    if (redis_keys_move(what) || call_is_restore(what->call))
        return REDIS_GATEWAY_TRANSACTION;
    return what->first == what->last || a->n == 2 ? REDIS_GATEWAY_ONE_KEY
                                                  : REDIS_GATEWAY_TRANSACTION;
}

enum redis_gateway_plan
redis_gateway_plan(struct loop *l, struct slice commands, bool *unguardable)
{
    enum redis_gateway_plan plan = REDIS_GATEWAY_READS, own;
    struct resp_parser parser = {0};
    size_t size = 0;

    *unguardable = false;
    for (size_t at = 0; at < commands.size; at += size) {
        struct slice rest = slice_of(commands.data + at, commands.size - at);
        if (resp_parse(&parser, rest, &size) != RESP_COMMAND) {
            plan = REDIS_GATEWAY_TRANSACTION;
            break;
        }
        own = plan_of(l, &(struct redis_args){&parser, parser.n_args},
                      unguardable);
        plan = plan ? plan : own;
    }
    resp_parser_release(&parser);
    return plan && size < commands.size ? REDIS_GATEWAY_TRANSACTION : plan;
}

/* Returns true if the command would take effect again in a repeated request. A
 * command queued by MULTI is checked again if it runs outside the transaction's
 * write. */
static bool is_unrepeatable(const struct redis_client *c,
                            const struct redis_command *what)
{
    if (!has_effects(what) || redis_multi_is_open(c))
        return false;
    if (what->call)
        return !c->gateway.session.sequence;
    return !(what->flags & REDIS_PUBSUB && c->multi && c->multi->published);
}

bool redis_gateway_needs_no_guard(const struct redis_client *c,
                                  const struct redis_command *what)
{
    return c->over_http && (c->gateway.claimed || !has_effects(what));
}

const char *redis_gateway_refusal(const struct redis_client *c,
                                  const struct redis_command *what,
                                  const struct redis_args *a)
{
    const struct redis_gateway_options *o = &c->gateway;

    if (o->repeated && is_unrepeatable(c, what))
        return "UNKNOWN not repeated: an earlier request with this "
               "Idempotency-Key may have executed the command, and its reply "
               "is not kept";
    if (o->transaction && (!c->taken || c->ends == o->transaction))
        return NULL; /* allow the MULTI and EXEC that wrap the HTTP request */
    if (o->transaction && !redis_multi_is_open(c))
        return "ERR not executed: the transaction could not begin";
    if (what->flags & REDIS_ATTACK)
        return "ERR unknown command";
    if (o->read_only && !only_reads(what))
        return "READONLY GET and HEAD run only commands that read: use POST";
    if (what->flags & REDIS_EVENTS && !o->events)
        return "ERR not available over HTTP in this form: POST to "
               "/redis/subscribe/CHANNEL, /redis/psubscribe/PATTERN or "
               "/redis/monitor";
    if (what->flags & REDIS_TRANSACTION)
        return "ERR not available over HTTP: use /redis/multi-exec or a script";
    if (what->now == redis_select)
        return "ERR not available over HTTP: use ?db=N or ?keyspace=NAME";
    if (what->start == redis_flushall && c->database >= REDIS_DATABASES)
        return "ERR FLUSHALL empties databases 0 to 15, not this keyspace: use "
               "FLUSHDB";
    return changes_connection(what, a)
               ? "ERR not available over HTTP: requests share no connection"
               : NULL;
}
