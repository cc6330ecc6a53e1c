/* gateway.c - see gateway.h. */
#include "node/front/redis/admin/gateway.h"

#include "node/front/redis/commands/multi.h"
#include "rpc/net/memory.h"

enum status redis_gateway_connect(struct loop *l, const struct pass *login,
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
    c->gateway = o;
    pass_inherit(&c->pass, login);
    *out = ends[1];
    return STATUS_OK;
}

/* Read-only scripts are not among them: they can publish. */
static bool only_reads(const struct redis_command *what)
{
    return what->flags & REDIS_READONLY ||
           what->now == redis_ping || what->now == redis_echo ||
           what->now == redis_time || what->start == redis_info;
}

static bool is_of_events(const struct redis_command *what)
{
    return (what->flags & REDIS_PUBSUB && what->now) ||
           what->start == redis_monitor;
}

static bool is_of_transactions(const struct redis_command *what)
{
    return what->now == redis_multi || what->now == redis_exec ||
           what->now == redis_discard || what->start == redis_watch ||
           what->now == redis_unwatch;
}

static bool changes_connection(const struct redis_command *what,
                               const struct redis_args *a)
{
    if (what->now == redis_client_command)
        return a->n > 1 &&
               (redis_arg_is(a, 1, "REPLY") || redis_arg_is(a, 1, "TRACKING"));
    return what->now == redis_auth || what->now == redis_hello ||
           what->now == redis_reset || what->now == redis_quit;
}

const char *redis_gateway_refusal(const struct redis_client *c,
                                  const struct redis_command *what,
                                  const struct redis_args *a)
{
    const struct redis_gateway_options *o = &c->gateway;

    if (o->transaction && (!c->taken || c->ends == o->transaction))
        return NULL; /* the gateway's own MULTI and EXEC */
    if (o->transaction && !redis_multi_is_open(c))
        return "ERR not executed: the transaction could not begin";
    if (what->flags & REDIS_ATTACK)
        return "ERR unknown command";
    if (o->read_only && !only_reads(what))
        return "READONLY GET and HEAD run only commands that read: use POST";
    if (is_of_events(what) && !o->events)
        return "ERR not available over HTTP in this form: POST to "
               "/redis/subscribe/CHANNEL, /redis/psubscribe/PATTERN or "
               "/redis/monitor";
    if (is_of_transactions(what))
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
