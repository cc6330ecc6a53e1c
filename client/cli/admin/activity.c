/* activity.c - see activity.h. */
#include "client/cli/admin/activity.h"

#include <stdlib.h>

#include "rpc/types.h"

/* Stores a node's reply, or the reason for its failure, in `n`. Takes ownership
 * of a->reply. */
static void read_node(struct node_activity *n, struct ask *a)
{
    const char *why = a->detail[0] ? a->detail : status_text(a->status);

    n->status = a->status;
    n->reply = a->reply;
    a->reply = (struct buf){0};
    if (n->status != STATUS_OK)
        snprintf(n->trouble, sizeof n->trouble, "%s", why);
}

void cluster_activity_ask(const struct survey *s, struct activity_request q,
                          duration timeout, struct cluster_activity *out)
{
    struct ask *asks = xcalloc(s->n_nodes + 1, sizeof *asks);
    struct buf question = {0};

    activity_request_encode(q, &question);
    for (unsigned i = 0; i < s->n_nodes; i++) {
        asks[i] = survey_ask(s, &s->nodes[i], MESSAGE_ACTIVITY);
        asks[i].payload = buf_slice(&question);
    }
    ask_all(asks, s->n_nodes, timeout);
    *out = (struct cluster_activity){
        .nodes = xcalloc(s->n_nodes + 1, sizeof *out->nodes),
        .n_nodes = s->n_nodes};
    for (unsigned i = 0; i < s->n_nodes; i++) {
        struct node_activity *n = &out->nodes[i];
        n->node = s->nodes[i].in_map->id;
        memcpy(n->address, s->nodes[i].text, sizeof n->address);
        read_node(n, &asks[i]);
        cluster_activity_read(out, n, q.slow_max);
    }
    ask_release(asks, s->n_nodes);
    buf_release(&question);
    free(asks);
}

int cluster_activity_check(struct cli *cli, const char *what,
                           const struct cluster_activity *a)
{
    if (a->n_answered)
        return 0;
    for (const struct node_activity *n = a->nodes; n < a->nodes + a->n_nodes;
         n++) {
        if (n->status == STATUS_DENIED || n->status == STATUS_UNAUTHENTICATED)
            return cli_fail(cli, what, (enum coat_status)n->status, n->trouble);
    }
    return cli_error(cli, EXIT_UNAVAILABLE, "%s: no node has answered (%s); "
                     "see `coatcheck status`", what, a->nodes[0].trouble);
}
