/* recover_read.c - see recover_read.h. */
#include "client/cli/cluster/recover/recover_read.h"

#include <inttypes.h>
#include <stdlib.h>

#include "client/cli/admin/meta_request.h"
#include "client/cli/progress.h"
#include "client/cli/report.h"
#include "proto/codec/codec.h"

enum { POLL_MS = 200 };

struct reading {
    struct cli *cli;
    struct recover_store *stores;
    unsigned n;
    struct progress progress;
};

static bool is_pending_on(const struct recover_store *x, uint32_t node)
{
    return x->node == node && x->found == INSPECTION_PENDING;
}

/* Encodes a request for the node's pending stores; empty if it has none. */
static void encode_request(const struct reading *r, uint32_t node,
                           struct buf *out)
{
    uint32_t *groups = xcalloc(r->n, sizeof *groups);
    struct status_request m = {.inspect = groups};

    for (unsigned i = 0; i < r->n; i++)
        if (is_pending_on(&r->stores[i], node))
            groups[m.n_inspect++] = r->stores[i].group;
    status_request_encode(&m, out);
    free(groups);
}

static enum inspection inspection_of(const struct node_status *s,
                                     uint64_t replica)
{
    for (unsigned i = 0; i < s->n_replicas; i++)
        if (s->replicas[i].replica == replica)
            return s->replicas[i].inspection;
    return INSPECTION_NONE;
}

static int take_answer(struct reading *r, const struct ask *a)
{
    const struct survey_node *n = a->user;
    struct status_reply m;
    struct arena arena;
    bool told;

    arena_init(&arena, NULL, 0, ARENA_STATUS_MAX);
    told = !a->status &&
           !status_reply_decode(buf_slice(&a->reply), &arena, &m) &&
           !m.status && m.has_node;
    for (unsigned i = 0; told && i < r->n; i++)
        if (is_pending_on(&r->stores[i], n->in_map->id))
            r->stores[i].found = inspection_of(&m.node, r->stores[i].replica);
    arena_release(&arena);
    if (told)
        return 0;
    progress_clear(&r->progress);
    return cli_error(r->cli, EXIT_UNAVAILABLE,
                     "recover: node %" PRIu32 " (%s) did not report whether "
                     "its stores are intact (%s): run the command again",
                     n->in_map->id,
                     n->text,
                     a->status ? status_text(a->status) : "unreadable status");
}

/* Polls the nodes that have pending stores, which excludes the lost nodes. */
static int poll_nodes(struct reading *r, const struct survey *s)
{
    struct ask *asks = xcalloc(s->n_nodes, sizeof *asks);
    struct buf *questions = xcalloc(s->n_nodes, sizeof *questions);
    unsigned n = 0;
    int code = 0;

    for (unsigned i = 0; i < s->n_nodes; i++) {
        encode_request(r, s->nodes[i].in_map->id, &questions[i]);
        if (!questions[i].size)
            continue;
        asks[n] = survey_ask(s, &s->nodes[i], MESSAGE_STATUS);
        asks[n].payload = buf_slice(&questions[i]);
        asks[n++].user = &s->nodes[i];
    }
    ask_all(asks, n, MS(r->cli->timeout));
    for (unsigned i = 0; i < n && !code; i++)
        code = take_answer(r, &asks[i]);
    ask_release(asks, n);
    for (unsigned i = 0; i < s->n_nodes; i++)
        buf_release(&questions[i]);
    free(questions);
    free(asks);
    return code;
}

unsigned recover_unread(const struct recover_store *stores, unsigned n)
{
    unsigned left = 0;

    for (unsigned i = 0; i < n; i++)
        left += stores[i].found == INSPECTION_PENDING;
    return left;
}

int recover_reopen(struct cli *cli, const struct survey *s,
                   struct recover_store *stores, unsigned n)
{
    struct reading r = {.cli = cli, .stores = stores, .n = n};

    progress_begin(&r.progress, cli->err, cli->err_is_terminal, "stores");
    return poll_nodes(&r, s);
}

int recover_read(struct cli *cli, const struct survey *s,
                 struct recover_store *stores, unsigned n)
{
    struct reading r = {.cli = cli, .stores = stores, .n = n};
    int code;

    progress_begin(&r.progress, cli->err, cli->err_is_terminal, "stores");
    while (!(code = poll_nodes(&r, s)) && recover_unread(stores, n)) {
        char text[100];
        snprintf(text, sizeof text,
                 "%u of %u stores verified (--no-read skips this)",
                 n - recover_unread(stores, n), n);
        if (cli->output != OUTPUT_JSON)
            progress_text(&r.progress, "recover", text);
        meta_request_pause(POLL_MS);
    }
    progress_clear(&r.progress);
    return code;
}
