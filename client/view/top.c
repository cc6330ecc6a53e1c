/* top.c - see top.h. */
#include "client/view/top.h"

const char *const top_kind_names[TOP_KINDS] = {"key", "user", "keyspace",
                                               "group"};

const char *top_node_trouble(const struct node_activity *n)
{
    if (n->status != STATUS_OK)
        return n->trouble;
    return n->activity.has_top ? NULL : "it did not report its load";
}

struct top_report top_of_cluster(const struct cluster_activity *a,
                                 const struct holder *viewer)
{
    struct top_report t = {0};

    /* activity_decode() has checked the reports. */
    for (unsigned i = 0; i < a->n_nodes; i++)
        if (!top_node_trouble(&a->nodes[i]))
            (void)!top_decode(a->nodes[i].activity.top, &t);
    top_hide(&t, viewer);
    top_merge(&t);
    top_trim(&t);
    return t;
}

static void set_number(json_t *j, const char *name, uint64_t n)
{
    json_object_set_new(j, name, json_integer((json_int_t)n));
}

/* Rounds up to a multiple of 1/8, which has a short decimal form. */
static json_t *rate_json(uint64_t per_1000_s)
{
    uint64_t eighths = (per_1000_s + 124) / 125;

    return json_real((double)eighths / 8);
}

static json_t *row_json(const struct top_row *r)
{
    json_t *j = json_object();
    bool key = r->kind == TOP_KEY;

    if (key && r->name.size)
        json_set_bytes(j, "key", r->name);
    else if (key)
        json_object_set_new(j, "hidden", json_true());
    if (r->size > r->name.size)
        set_number(j, "key_size", r->size);
    if (key || r->kind == TOP_KEYSPACE)
        json_set_bytes(j, "keyspace", r->keyspace);
    if (key)
        set_number(j, "slot", r->slot);
    if (key || r->kind == TOP_GROUP)
        set_number(j, "group", r->group);
    if (key || r->kind == TOP_USER)
        json_set_bytes(j, "user", key ? r->user : r->name);
    json_object_set_new(j, "requests_per_second", rate_json(r->requests));
    set_number(j, "bytes_in_per_second", (r->bytes_in + 999) / 1000);
    set_number(j, "bytes_out_per_second", (r->bytes_out + 999) / 1000);
    return j;
}

void top_json_add_delays(json_t *j, const struct cluster_activity *a)
{
    struct top_report t = top_of_cluster(a, NULL);
    json_t *users = json_array();

    for (unsigned i = 0; i < t.n; i++) {
        const struct top_row *r = &t.rows[i];
        json_t *one;
        if (!r->delayed)
            continue;
        one = json_object();
        json_set_bytes(one, "user", r->name);
        json_object_set_new(one, "delayed_per_second", rate_json(r->delayed));
        set_number(one, "mean_delay_us", r->delay_ms * 1000 / r->delayed);
        json_array_append_new(users, one);
    }
    json_object_set_new(j, "delayed_users", users);
    top_release(&t);
}

json_t *top_json(const struct cluster_activity *a)
{
    json_t *j = json_object(), *missing = json_array();

    for (unsigned i = 0; i < a->n_nodes; i++) {
        const struct node_activity *n = &a->nodes[i];
        const char *trouble = top_node_trouble(n);
        json_t *one;
        if (!trouble)
            continue;
        one = json_object();
        set_number(one, "node", n->node);
        json_set_bytes(one, "address", slice_str(n->address));
        json_set_bytes(one, "error", slice_str(trouble));
        json_array_append_new(missing, one);
    }
    json_object_set_new(j, "missing_nodes", missing);
    top_json_add_delays(j, a);
    return j;
}

void top_json_add(json_t *j, const struct top_report *t, enum top_kind kind,
                  unsigned limit)
{
    json_t *rows = json_array();
    char name[16];

    for (unsigned i = 0; i < t->n && json_array_size(rows) < limit; i++)
        if (t->rows[i].kind == kind)
            json_array_append_new(rows, row_json(&t->rows[i]));
    snprintf(name, sizeof name, "%ss", top_kind_names[kind]);
    json_object_set_new(j, name, rows);
}
