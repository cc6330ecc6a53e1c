/* pubsub.c - the SUBSCRIBE and UNSUBSCRIBE commands, and PUBSUB. */
#include "node/front/redis/pubsub/pubsub_private.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/front/redis/admin/cluster.h"
#include "node/front/redis/call.h"
#include "node/front/redis/feed/stranded.h"
#include "node/front/redis/reply/outage.h"
#include "node/front/redis/sentinel/sentinel.h"

enum { NAMES_BYTES_MAX = 8 << 20 }; /* limit for PUBSUB NUMSUB's arguments */

static const char too_long[] = "ERR not executed: a channel name is limited to "
                               "65551 bytes, and a pattern to 1024";

static enum status lacks_messages(const struct loop *l)
{
    return l->shard ? STATUS_OK : STATUS_NOT_INITIALISED;
}

bool redis_fail_without_messages(struct redis_cmd *cmd)
{
    enum status st = lacks_messages(cmd->client->door->l);

    if (st == STATUS_OK)
        return false;
    redis_command_error(cmd, redis_begin(cmd), st);
    redis_end(cmd);
    return true;
}

/* ---- before a command ---- */

const char *redis_listener_refusal(const struct redis_command *what, char *text,
                                   size_t size)
{
    if (what->contexts & REDIS_WHILE_SUBSCRIBED)
        return NULL;
    snprintf(text, size, "ERR Can't execute '%s': only (P|S)SUBSCRIBE / "
             "(P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this "
             "context", what->name);
    return text;
}

static bool publishes(const struct redis_command *what)
{
    return what->flags & REDIS_PUBLISHES;
}

static bool wants_keys(const struct redis_command *what,
                       const struct redis_args *a)
{
    bool patterns = what->now == redis_psubscribe;

    if (!patterns && what->now != redis_subscribe)
        return false;
    for (uint32_t i = 1; i < a->n; i++)
        if (channels_may_notify(patterns ? SPACE_PATTERNS : SPACE_CHANNELS,
                                redis_arg(a, i)))
            return true;
    return false;
}

/* A pub/sub command waits for earlier commands, so that a subscriber can read
 * what was written before the message. Only consecutive publishes run
 * concurrently, as do consecutive changes of subscriptions. */
bool redis_pubsub_first(struct redis_client *c,
                        const struct redis_command *what,
                        const struct redis_args *a)
{
    const struct redis_cmd *last = TAILQ_LAST(&c->cmds, redis_cmds);

    if (last && !redis_reporter_holds(c) &&
        !(publishes(what) && publishes(last->what))) {
        redis_stall(c, REDIS_STALL_EMPTY);
        return false;
    }
    if (redis_is_sentinel(c) || !(what->flags & REDIS_SUBSCRIBES))
        return true;
    if (redis_strands_subscribers(c->door, wants_keys(what, a))) {
        redis_farewell(c, NULL);
        return false;
    }
    return (!wants_keys(what, a) || redis_notify_first(c)) &&
           redis_reporter_hold(c);
}

/* ---- subscriptions ---- */

/* Returns the subscription table for this client. The Sentinel port has its
 * own, which PUBLISH does not reach. */
static struct channels *channels_of(const struct redis_client *c)
{
    return redis_is_sentinel(c) ? redis_sentinel_channels(c->door->sentinel)
                                : &c->door->channels;
}

static void confirm_begin(const struct redis_client *c, const char *what,
                          struct buf *out)
{
    redis_push_begin(out, c->protocol, 3);
    resp_bulk_text(out, what);
}

/* Writes the subscription count. Shard channels are counted separately. */
static void confirm_end(const struct redis_client *c, enum space space,
                        struct buf *out)
{
    uint32_t shards = c->subscriber.count[SPACE_SHARDS];

    resp_integer(out, space == SPACE_SHARDS ? shards
                                            : c->subscriber.all - shards);
}

/* Returns an error if the subscriptions exceed a limit, else NULL. */
static const char *fault_of(const struct channels *t, enum space space,
                            const struct redis_args *a)
{
    size_t bytes = 0;

    for (uint32_t i = 1; i < a->n; i++) {
        size_t size = redis_arg(a, i).size;
        if (size > (space == SPACE_PATTERNS ? PATTERN_BYTES_MAX
                                            : CHANNEL_BYTES_MAX))
            return too_long;
        bytes += size;
    }
    return channels_have_room(t, space, a->n - 1, bytes)
               ? NULL
               : "ERR not executed: this node has reached its limit of "
                 "subscriptions";
}

static void join(struct redis_client *c, const struct redis_args *a,
                 enum space space, const char *what, struct buf *out)
{
    struct channels *t = channels_of(c);
    enum status st = lacks_messages(c->door->l);
    const char *fault = fault_of(t, space, a);

    if (st != STATUS_OK) {
        redis_outage_error(c, c->last, out, st);
        return;
    }
    if (fault) {
        redis_error(out, fault);
        return;
    }
    for (uint32_t i = 1; i < a->n; i++) {
        channels_join(t, &c->subscriber, space, redis_arg(a, i));
        confirm_begin(c, what, out);
        resp_bulk(out, redis_arg(a, i));
        confirm_end(c, space, out);
    }
}

static void leave_one(struct redis_client *c, struct slice name,
                      enum space space, const char *what, struct buf *out)
{
    confirm_begin(c, what, out);
    resp_bulk(out, name);
    channels_leave(channels_of(c), &c->subscriber, space, name);
    confirm_end(c, space, out);
}

static void leave(struct redis_client *c, const struct redis_args *a,
                  enum space space, const char *what, struct buf *out)
{
    const struct subscription *s;

    for (uint32_t i = 1; i < a->n; i++)
        leave_one(c, redis_arg(a, i), space, what, out);
    if (a->n > 1)
        return;
    if (!c->subscriber.count[space]) {
        confirm_begin(c, what, out);
        resp_null(out, c->protocol);
        confirm_end(c, space, out);
    }
    while ((s = LIST_FIRST(&c->subscriber.to[space])))
        leave_one(c, channel_name(s->channel), space, what, out);
}

void redis_subscribe(struct redis_client *c, const struct redis_args *a,
                     struct buf *out)
{
    join(c, a, SPACE_CHANNELS, "subscribe", out);
}

void redis_psubscribe(struct redis_client *c, const struct redis_args *a,
                      struct buf *out)
{
    join(c, a, SPACE_PATTERNS, "psubscribe", out);
}

void redis_ssubscribe(struct redis_client *c, const struct redis_args *a,
                      struct buf *out)
{
    join(c, a, SPACE_SHARDS, "ssubscribe", out);
}

void redis_unsubscribe(struct redis_client *c, const struct redis_args *a,
                       struct buf *out)
{
    leave(c, a, SPACE_CHANNELS, "unsubscribe", out);
}

void redis_punsubscribe(struct redis_client *c, const struct redis_args *a,
                        struct buf *out)
{
    leave(c, a, SPACE_PATTERNS, "punsubscribe", out);
}

void redis_sunsubscribe(struct redis_client *c, const struct redis_args *a,
                        struct buf *out)
{
    leave(c, a, SPACE_SHARDS, "sunsubscribe", out);
}

void redis_pubsub_forget(struct redis_client *c)
{
    channels_leave_all(channels_of(c), &c->subscriber);
}

/* ---- PUBSUB ---- */

static int by_name(const void *a, const void *b)
{
    return slice_compare(*(const struct slice *)a, *(const struct slice *)b);
}

/* Sorts the reply's names into `names`, drops duplicates from different loops,
 * and returns the count. */
static uint32_t distinct(const struct broadcast_message *answer,
                         struct slice *names)
{
    struct reader r = reader_of(answer->body);
    struct broadcast_message_row row;
    uint32_t n = 0, kept = 0;

    while (broadcast_message_next(&r, &row))
        names[n++] = row.name;
    qsort(names, n, sizeof *names, by_name);
    for (uint32_t i = 0; i < n; i++)
        if (!kept || !slice_equal(names[kept - 1], names[i]))
            names[kept++] = names[i];
    return kept;
}

static void write_names(const struct broadcast_message *answer, bool only_count,
                        struct buf *out)
{
    struct slice *names = xcalloc(answer->n + 1, sizeof *names);
    uint32_t n = distinct(answer, names);

    if (answer->cut) {
        redis_error(out, "ERR the names exceed 8 MiB in total");
    } else if (only_count) {
        resp_integer(out, n);
    } else {
        resp_array(out, n);
        for (uint32_t i = 0; i < n; i++)
            resp_bulk(out, names[i]);
    }
    free(names);
}

static void on_reply(struct redis *d, const struct broadcast_message *asked,
                     const struct broadcast_message *answer, struct slice ids)
{
    struct redis_cmd *cmd = redis_cmd_of(d, get_u64(ids.data));
    struct reader r = reader_of(asked->body);
    struct broadcast_message_row row;
    struct buf *out;

    if (!cmd)
        return;
    /* Clients add up all addresses; the cluster port reports for both. */
    static const struct broadcast_message empty;
    const bool none = cmd->client->replica && redis_is_clustered(cmd->client);
    if (none)
        answer = &empty;
    out = redis_begin(cmd);
    if (asked->kind == BROADCAST_MESSAGE_LISTENERS)
        resp_array(out, 2 * (size_t)asked->n);
    for (uint32_t i = 0; broadcast_message_next(&r, &row); i++) {
        if (asked->kind == BROADCAST_MESSAGE_CHANNELS) {
            write_names(answer, row.space == SPACE_PATTERNS, out);
            continue;
        }
        resp_bulk(out, row.name);
        resp_integer(out, none ? 0 : broadcast_message_count(answer, i));
    }
    redis_end(cmd);
}

/* Broadcasts a PUBSUB query. For a Redis Cluster client it covers only this
 * node, because such a client queries every node itself. */
static void ask(struct redis_cmd *cmd, struct buf *question)
{
    struct buf id = {0};

    buf_u64(&id, redis_cmd_id(cmd));
    redis_count_kept(cmd, question->size);
    redis_broadcast_ask(cmd->client->door, question, &id,
                        redis_is_clustered(cmd->client), on_reply);
}

static void ask_names(struct redis_cmd *cmd, const struct redis_args *a,
                      enum space space)
{
    const struct broadcast_message_row row = {
        .space = space, .name = a->n > 2 ? redis_arg(a, 2) : slice_str("*")};
    struct buf question = {0};

    if (row.name.size > PATTERN_BYTES_MAX) {
        redis_fail(cmd, too_long);
        return;
    }
    broadcast_message_begin(&question, BROADCAST_MESSAGE_CHANNELS);
    broadcast_message_add(&question, &row);
    ask(cmd, &question);
}

static void ask_listeners(struct redis_cmd *cmd, const struct redis_args *a,
                          enum space space)
{
    struct buf question = {0};

    broadcast_message_begin(&question, BROADCAST_MESSAGE_LISTENERS);
    for (uint32_t i = 2; i < a->n; i++) {
        const struct broadcast_message_row row = {.space = space,
                                                  .name = redis_arg(a, i)};
        bool many = question.size > NAMES_BYTES_MAX;
        if (many || row.name.size > CHANNEL_BYTES_MAX) {
            buf_release(&question);
            redis_fail(cmd, many ? "ERR the names exceed 8 MiB in total"
                                 : too_long);
            return;
        }
        broadcast_message_add(&question, &row);
    }
    ask(cmd, &question);
}

/* Writes the error for a subcommand that was given more than one pattern. */
static void too_many_words(struct redis_client *c, const struct redis_args *a,
                           struct buf *out)
{
    struct slice name = redis_arg(a, 1);
    char text[160];

    (void)c;
    snprintf(text, sizeof text, "ERR unknown subcommand or wrong number of "
             "arguments for '%.*s'. Try PUBSUB HELP.", (int)name.size,
             (const char *)name.data);
    redis_error(out, text);
}

void redis_pubsub(struct redis_cmd *cmd, const struct redis_args *a)
{
    /* This table serves only HELP and error messages. */
    static const struct redis_sub subs[] = {
        {"channels", too_many_words},
        {"numpat", NULL},
        {"numsub", NULL},
        {"shardchannels", too_many_words},
        {"shardnumsub", NULL},
    };

    if (redis_fail_without_messages(cmd))
        return;
    if (redis_broadcast_is_full(cmd->client->door)) {
        redis_fail(cmd, "TRYAGAIN not executed: too many PUBSUB queries are "
                        "waiting");
    } else if (redis_arg_is(a, 1, "CHANNELS") && a->n <= 3) {
        ask_names(cmd, a, SPACE_CHANNELS);
    } else if (redis_arg_is(a, 1, "SHARDCHANNELS") && a->n <= 3) {
        ask_names(cmd, a, SPACE_SHARDS);
    } else if (redis_arg_is(a, 1, "NUMPAT") && a->n == 2) {
        ask_names(cmd, a, SPACE_PATTERNS);
    } else if (redis_arg_is(a, 1, "NUMSUB")) {
        ask_listeners(cmd, a, SPACE_CHANNELS);
    } else if (redis_arg_is(a, 1, "SHARDNUMSUB")) {
        ask_listeners(cmd, a, SPACE_SHARDS);
    } else {
        redis_sub(subs, ARRAY_LEN(subs), "pubsub", cmd->client, a,
                  redis_begin(cmd));
        redis_end(cmd);
    }
}
