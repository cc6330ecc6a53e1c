/* meta_request.c - see meta_request.h. */
#include "client/cli/admin/meta_request.h"

#include <time.h>

#include "proto/auth/over_limit.h"
#include "proto/codec/codec.h"
#include "rpc/types.h"

uint64_t meta_request_now(void)
{
    struct timespec t;

    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

void meta_request_pause(unsigned ms)
{
    const struct timespec t = {ms / 1000, ms % 1000 * 1000000L};

    nanosleep(&t, NULL);
}

static const struct survey_node *choose_node(const struct survey *s,
                                             unsigned turn)
{
    for (unsigned i = 0; !turn && i < s->n_nodes; i++)
        if (s->nodes[i].in_map->id == s->leaders[0] && !s->nodes[i].mute)
            return &s->nodes[i];
    for (unsigned i = 0; i < s->n_nodes; i++)
        if (!s->nodes[(turn + i) % s->n_nodes].mute)
            return &s->nodes[(turn + i) % s->n_nodes];
    return &s->nodes[turn % s->n_nodes];
}

static void read_answer(const struct ask *a, struct meta_request_answer *out)
{
    struct operate_reply m = {0};
    struct slice why = slice_str(a->detail);

    buf_clear(&out->value);
    out->status = a->status;
    if (!a->status && operate_reply_decode(buf_slice(&a->reply), &m)) {
        out->status = STATUS_BAD_MESSAGE;
        m = (struct operate_reply){0};
    } else if (!a->status) {
        out->status = m.reply.status;
        why = m.reply.value.size ? m.reply.value : m.detail;
        buf_append(&out->value, m.reply.value.data, m.reply.value.size);
    }
    out->in_doubt = a->sent && (status_retry(out->status) == RETRY_UNSAFE ||
                                out->status == STATUS_TIMEOUT ||
                                out->status == STATUS_CONNECTION);
    out->argument = m.reply.argument;
    out->version = m.reply.version;
    if (!out->status)
        why = slice_of("", 0);
    snprintf(out->why, sizeof out->why, "%.*s", (int)why.size,
             why.size ? (const char *)why.data : "");
}

void meta_request_ask(const struct survey *s, unsigned turn, enum op op,
                      struct slice value, uint64_t ms,
                      struct meta_request_answer *out)
{
    struct buf payload = {0};
    struct operate_request q = {
        .operation = {.op = op, .key = slice_str("-"), .value = value}};
    const struct survey_node *n = choose_node(s, turn);
    struct ask a = survey_ask(s, n, MESSAGE_OPERATE);

    /* Accept any node at this address, since each forwards the request. */
    a.node = 0;
    operate_request_encode(&q, &payload);
    a.payload = buf_slice(&payload);
    ask_all(&a, 1, MS(ms));
    read_answer(&a, out);
    out->node = n->in_map->id;
    ask_release(&a, 1);
    buf_release(&payload);
}

bool meta_request_await_rate(const struct cli *cli, const char *why)
{
    enum { WAIT_MS = 500 }; /* each attempt is a new login */

    if (!cli->bulk || strstr(why, OVER_RATE_PREFIX) != why)
        return false;
    meta_request_pause(WAIT_MS);
    return true;
}

int meta_request_fail(struct cli *cli, const char *what,
                      const struct meta_request_answer *a)
{
    const char *why = a->why[0] ? a->why : status_text(a->status);
    char old[128];

    if (a->status == STATUS_NOT_FOUND)
        return cli_error(cli, EXIT_NOT_FOUND, "%s: %s", what, why);
    if (a->status == STATUS_BAD_MESSAGE ||
        (a->status == STATUS_WRONG_VERSION && !a->why[0])) {
        /* Name the leader too, because the node may have forwarded the request
         * to it. */
        snprintf(old, sizeof old, "node %u or the meta group's leader runs a "
                 "release that is too old for this command: upgrade it",
                 a->node);
        why = old;
    } else if (a->status == STATUS_CONNECTION ||
               a->status == STATUS_UNAVAILABLE ||
               a->status == STATUS_NOT_LEADER) {
        /* An endpoint has just returned the map, so the usual advice to check
         * the endpoints would mislead. */
        return cli_error(cli, EXIT_UNAVAILABLE,
                         "%s: the meta group has no reachable leader%s. It "
                         "needs a majority of its nodes: see `coatcheck "
                         "status`, and start the nodes that are down",
                         what, cli->changed ? "" : "; nothing was done");
    } else if (a->status == STATUS_BUSY) {
        /* Replace the default advice for BUSY, which assumes overload; here the
         * cluster's state is the cause. */
        return cli_fail_advising(cli, what, COAT_BUSY, a->why,
                                 "nothing was done: see `coatcheck status`, "
                                 "then try again");
    } else if (meta_request_may_retry(a) || a->status == STATUS_READONLY) {
        return cli_fail(cli, what, (enum coat_status)a->status, a->why);
    }
    return cli_error(cli, EXIT_REFUSED, "%s: refused: %s", what, why);
}
