/* kill.c - CLIENT KILL and CLIENT UNBLOCK; see clients.h. */
#include "node/front/redis/admin/clients.h"

enum { OLD_FORM = 1 }; /* in cmd->flags: CLIENT KILL ADDRESS */

static void on_ended(struct redis *d,
                     const struct broadcast_message *asked UNUSED,
                     const struct broadcast_message *answer, struct slice ids)
{
    struct redis_cmd *cmd = redis_cmd_of(d, get_u64(ids.data));
    uint32_t count = broadcast_message_count(answer, 0);
    struct buf *out;

    if (!cmd)
        return;
    out = redis_begin(cmd);
    if (cmd->flags != OLD_FORM)
        resp_integer(out, count);
    else if (count)
        resp_simple(out, "OK");
    else
        redis_error(out, "ERR No such client");
    redis_end(cmd);
}

struct selection {
    struct client_filter filter;
    uint8_t id[sizeof(uint64_t)];
    bool impossible; /* a name was given that no client can have */
};

static void take_id(struct selection *s, int64_t id)
{
    put_u64(s->id, (uint64_t)id);
    s->filter.ids = slice_of(s->id, sizeof s->id);
}

static void take_name(struct selection *s, struct slice word, struct slice *to)
{
    if (!word.size || word.size > ADDRESS_MAX)
        s->impossible = true;
    else
        *to = word;
}

/* NULL, or an error, maybe in `text`. */
static const char *take_filter(struct selection *s, struct slice name,
                               struct slice word, char *text, size_t size)
{
    int64_t id;

    if (redis_is(name, "TYPE"))
        return redis_client_type(word, &s->filter.type, text, size);
    if (redis_is(name, "ID")) {
        if (!resp_to_integer(word, &id) || id < 1)
            return "ERR client-id should be greater than 0";
        take_id(s, id);
    } else if (redis_is(name, "ADDR")) {
        take_name(s, word, &s->filter.address);
    } else if (redis_is(name, "USER")) {
        take_name(s, word, &s->filter.user);
    } else if (redis_is(name, "SKIPME") &&
               (redis_is(word, "YES") || redis_is(word, "NO"))) {
        s->filter.skips_asker = redis_is(word, "YES");
    } else {
        return "ERR syntax error";
    }
    return NULL;
}

void redis_client_kill(struct redis_cmd *cmd, const struct redis_args *a)
{
    bool old_form = a->n == 3;
    struct selection s = {
        .filter = {.action = CLIENT_ACTION_KILL, .skips_asker = !old_form}};
    const char *error = a->n % 2 && !old_form ? "ERR syntax error" : NULL;
    char text[120];

    if (old_form) {
        cmd->flags = OLD_FORM;
        take_name(&s, redis_arg(a, 2), &s.filter.address);
    }
    for (uint32_t i = 2; i + 1 < a->n && !error; i += 2)
        error = take_filter(&s, redis_arg(a, i), redis_arg(a, i + 1), text,
                            sizeof text);
    if (s.impossible)
        s.filter.type = CLIENT_TYPE_NONE;
    if (error)
        redis_fail(cmd, error);
    else
        redis_clients_ask(cmd, &s.filter, on_ended);
}

void redis_client_unblock(struct redis_cmd *cmd, const struct redis_args *a)
{
    bool error = a->n == 4 && redis_arg_is(a, 3, "ERROR");
    struct selection s = {
        .filter.action = error ? CLIENT_ACTION_ERROR : CLIENT_ACTION_TIMEOUT};
    int64_t id;

    if (a->n > 4) {
        redis_fail(cmd, "ERR unknown subcommand or wrong number of arguments "
                        "for 'unblock'. Try CLIENT HELP.");
    } else if (a->n == 4 && !error && !redis_arg_is(a, 3, "TIMEOUT")) {
        redis_fail(cmd, "ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
    } else if (!resp_to_integer(redis_arg(a, 2), &id)) {
        redis_fail(cmd, "ERR value is not an integer or out of range");
    } else {
        take_id(&s, id);
        redis_clients_ask(cmd, &s.filter, on_ended);
    }
}
