/* activity.c - see activity.h. */
#include "client/view/activity.h"

#include <stdlib.h>

#include "client/view/top.h"

static int newest_first(const void *x, const void *y)
{
    const struct slow_row *a = x, *b = y;

    if (a->request.ended_ms != b->request.ended_ms)
        return a->request.ended_ms > b->request.ended_ms ? -1 : 1;
    if (a->node != b->node)
        return a->node < b->node ? -1 : 1;
    return a->request.id > b->request.id ? -1 : a->request.id < b->request.id;
}

/* Merges a node's slow requests into `all`. Keeps only the newest `max`, so
 * that memory does not grow with the number of nodes. */
static void merge_slow(struct cluster_activity *all,
                       const struct node_activity *n, uint32_t max)
{
    unsigned more = MIN_OF(n->activity.n_slow, max);

    if (!more)
        return;
    all->slow = xrealloc(all->slow, (all->n_slow + more) * sizeof *all->slow);
    for (unsigned i = 0; i < more; i++) {
        struct slow_row *row = &all->slow[all->n_slow];
        row->node = n->node;
        all->n_slow += slow_request_decode(n->activity.slow[i],
                                           &row->request) == STATUS_OK;
    }
    qsort(all->slow, all->n_slow, sizeof *all->slow, newest_first);
    all->n_slow = MIN_OF(all->n_slow, max);
}

void cluster_activity_read(struct cluster_activity *all,
                           struct node_activity *n, uint32_t slow_max)
{
    const char *why = "its reply cannot be read";

    if (n->status != STATUS_OK)
        return;
    n->status = activity_decode(buf_slice(&n->reply), &n->activity);
    if (n->status == STATUS_OK && n->activity.node != n->node) {
        n->status = STATUS_UNAVAILABLE;
        why = "it is not serving, or another node has its address";
    }
    if (n->status == STATUS_OK) {
        all->n_answered++;
        merge_slow(all, n, slow_max);
        return;
    }
    snprintf(n->trouble, sizeof n->trouble, "%s", why);
    activity_release(&n->activity);
}

void cluster_activity_release(struct cluster_activity *a)
{
    for (unsigned i = 0; i < a->n_nodes; i++) {
        activity_release(&a->nodes[i].activity);
        buf_release(&a->nodes[i].reply);
    }
    free(a->nodes);
    free(a->slow);
    *a = (struct cluster_activity){0};
}

/* ---- JSON ---- */

static void set_text(json_t *j, const char *name, struct slice text)
{
    if (text.size)
        json_set_bytes(j, name, text);
}

static void set_number(json_t *j, const char *name, uint64_t n)
{
    json_object_set_new(j, name, json_integer((json_int_t)n));
}

/* Adds the request's arguments to `j`; all as base64 if any is not UTF-8. */
static void set_arguments(json_t *j, const struct slow_request *r)
{
    json_t *texts = json_array(), *encoded = json_array();
    bool utf8 = true;

    for (unsigned i = 0; i < r->n_arguments; i++) {
        struct slice a = r->arguments[i];
        utf8 &= !json_array_append_new(
            texts, json_stringn((const char *)a.data, a.size));
        json_array_append_new(encoded, json_base64(a));
    }
    json_object_set(j, utf8 ? "arguments" : "arguments_base64",
                    utf8 ? texts : encoded);
    json_decref(texts);
    json_decref(encoded);
}

static json_t *row_json(const struct slow_row *row)
{
    const struct slow_request *r = &row->request;
    json_t *j = json_object();

    set_number(j, "node", row->node);
    json_object_set_new(j, "id", json_u64(r->id));
    json_object_set_new(j, "ended_ms", json_u64(r->ended_ms));
    set_number(j, "duration_us", r->duration_us);
    set_number(j, "sync_us", r->sync_us);
    set_text(j, "protocol", r->protocol);
    set_text(j, "command", r->command);
    set_arguments(j, r);
    set_text(j, "keyspace", r->keyspace);
    if (r->has_slot)
        set_number(j, "slot", r->slot);
    set_text(j, "user", r->user);
    set_text(j, "client", r->address);
    set_text(j, "client_name", r->client_name);
    if (r->request_bytes)
        set_number(j, "request_bytes", r->request_bytes);
    set_number(j, "reply_bytes", r->reply_bytes);
    set_text(j, "retried", r->retried);
    set_text(j, "error", r->error);
    return j;
}

json_t *slow_rows_json(const struct cluster_activity *a)
{
    json_t *rows = json_array();

    for (unsigned i = 0; i < a->n_slow; i++)
        json_array_append_new(rows, row_json(&a->slow[i]));
    return rows;
}

json_t *slow_json(const struct cluster_activity *a)
{
    json_t *j = json_object(), *missing = json_array();

    for (unsigned i = 0; i < a->n_nodes; i++) {
        const struct node_activity *n = &a->nodes[i];
        json_t *one;
        if (n->status == STATUS_OK)
            continue;
        one = json_object();
        json_object_set_new(one, "node", json_integer(n->node));
        json_set_bytes(one, "address", slice_str(n->address));
        json_set_bytes(one, "error", slice_str(n->trouble));
        json_array_append_new(missing, one);
    }
    json_object_set_new(j, "requests", slow_rows_json(a));
    json_object_set_new(j, "missing_nodes", missing);
    top_json_add_delays(j, a);
    return j;
}
