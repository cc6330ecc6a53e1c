/* kill.c - CLIENT KILL and CLIENT UNBLOCK; see clients.h. */
#include "node/front/redis/admin/clients.h"

#include <stdio.h>

enum { OLD_FORM = 1 }; /* in cmd->flags: CLIENT KILL ADDRESS */

/* Returns a node that has not replied and may have matching clients, or 0. */
static uint32_t missed_node(const struct broadcast_message *asked,
                            const struct broadcast_message *answer)
{
    struct reader r = reader_of(asked->body);
    struct broadcast_message_row row;
    struct client_filter f;

    if (!broadcast_message_next(&r, &row) ||
        !client_filter_decode(row.text, &f) ||
        (f.terms[CLIENT_ADDR][0].given && broadcast_message_count(answer, 0)))
        return 0;
    for (unsigned i = 0; i < answer->n_silent; i++)
        if (redis_clients_may_be_at(&f, answer->silent[i]))
            return answer->silent[i];
    return 0;
}

static void on_ended(struct redis *d, const struct broadcast_message *asked,
                     const struct broadcast_message *answer, struct slice ids)
{
    struct redis_cmd *cmd = redis_cmd_of(d, get_u64(ids.data));
    uint32_t count = broadcast_message_count(answer, 0);
    uint32_t missed = missed_node(asked, answer);
    struct buf *out;
    char text[160];

    if (!cmd)
        return;
    snprintf(text, sizeof text, "UNKNOWN node %u did not answer, so its "
             "clients may remain (ended elsewhere: %u): if it still runs, "
             "repeat the command there", missed, count);
    out = redis_begin(cmd);
    if (missed)
        redis_error(out, text);
    else if (cmd->flags != OLD_FORM)
        resp_integer(out, count);
    else if (count)
        resp_simple(out, "OK");
    else
        redis_error(out, "ERR No such client");
    redis_end(cmd);
}

void redis_client_kill(struct redis_cmd *cmd, const struct redis_args *a)
{
    struct client_filter f = {.action = CLIENT_ACTION_KILL,
                              .skips_asker = a->n > 3};

    if (a->n > 3) {
        redis_clients_ask_by(cmd, a, &f, on_ended);
        return;
    }
    cmd->flags = OLD_FORM;
    client_filter_set(&f, CLIENT_ADDR, false, redis_arg(a, 2));
    redis_clients_ask(cmd, &f, on_ended);
}

void redis_client_unblock(struct redis_cmd *cmd, const struct redis_args *a)
{
    bool error = a->n == 4 && redis_arg_is(a, 3, "ERROR");
    struct client_filter f = {
        .action = error ? CLIENT_ACTION_ERROR : CLIENT_ACTION_TIMEOUT};
    int64_t id;

    if (a->n > 4) {
        redis_fail(cmd, "ERR unknown subcommand or wrong number of arguments "
                        "for 'unblock'. Try CLIENT HELP.");
    } else if (a->n == 4 && !error && !redis_arg_is(a, 3, "TIMEOUT")) {
        redis_fail(cmd, "ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
    } else if (!resp_to_integer(redis_arg(a, 2), &id)) {
        redis_fail(cmd, "ERR value is not an integer or out of range");
    } else {
        client_filter_set(&f, CLIENT_ID, false, slice_of(&id, sizeof id));
        redis_clients_ask(cmd, &f, on_ended);
    }
}
