/* collector.c - see collector.h. */
#include "node/front/http/console/collector.h"

#include <stdlib.h>

#include "client/view/doctor/checks.h"
#include "client/view/status.h"
#include "client/view/top.h"
#include "node/front/authorize.h"
#include "node/front/http/console/cluster_json.h"
#include "node/front/http/console/history.h"
#include "node/front/http/console/sampler.h"
#include "node/shell/node.h"

enum {
    INTERVAL_MS = 1000,
    /* A sample younger than this is reused. The limit is below a second, so
     * that a page that polls once a second does not get the same sample
     * twice. */
    FRESH_MS = 800,
    /* The sampling interval without requests, when samples feed only the
     * history. Every node samples all others, so it grows with the cluster. */
    IDLE_MS = 5000,
    IDLE_MS_PER_NODE = 500,
};

struct node_history {
    LIST_ENTRY(node_history) link;
    uint32_t node;
    struct history history;
};

struct collector {
    struct sampler sampler;
    struct history history;
    LIST_HEAD(, node_history) nodes; /* one for each node in the map */
    /* Cached documents of the latest sample, or NULL. */
    struct blob *texts[DOCUMENTS];
    LIST_HEAD(, collector_request) waiting; /* at most one per connection */
};

struct blob *document_text(json_t *j)
{
    char *text = json_dumps(j, JSON_COMPACT | JSON_REAL_PRECISION(6));
    struct blob *b;

    if (!text)
        abort();
    b = blob_new(strlen(text) + 1);
    memcpy(b->data, text, b->size);
    b->data[b->size - 1] = '\n';
    free(text);
    json_decref(j);
    return b;
}

/* Returns the history of a node, or of the cluster for 0; NULL if unknown. */
static struct history *history_of(struct collector *c, uint64_t node)
{
    struct node_history *n;

    if (!node)
        return &c->history;
    LIST_FOREACH(n, &c->nodes, link)
        if (n->node == node)
            return &n->history;
    return NULL;
}

/* Frees the histories of the nodes that are not in `map`, which may be NULL. */
static void forget_nodes(struct collector *c, const struct cluster_map *map)
{
    for (struct node_history *n = LIST_FIRST(&c->nodes), *next; n; n = next) {
        next = LIST_NEXT(n, link);
        if (map && map_node_find(map, n->node))
            continue;
        LIST_REMOVE(n, link);
        free(n);
    }
}

static void record_node(struct collector *c, struct node_activity *a)
{
    const struct sampler *s = &c->sampler;
    const struct cluster_activity alone = {.nodes = a, .n_nodes = 1};
    const struct history_point p = {
        s->now.wall_ms, cluster_load_of(&s->before.activity, &alone)};
    struct history *h = history_of(c, a->node);

    if (!h) {
        struct node_history *n = xcalloc(1, sizeof *n);
        n->node = a->node;
        LIST_INSERT_HEAD(&c->nodes, n, link);
        h = &n->history;
    }
    history_add(h, &p, s->now.began_ms - s->before.began_ms);
}

static json_t *series_json(struct collector *c,
                           const struct collector_request *q)
{
    const struct history *h = history_of(c, q->node);

    if (!h)
        return json_pack("{s[]}", "points");
    return history_json(
        q->document == DOCUMENT_SERIES ? &h->samples : &h->minutes,
        q->after_ms);
}

static json_t *top_for(const struct sample *m, const struct holder *viewer)
{
    struct top_report t = top_of_cluster(&m->activity, viewer);
    json_t *j = top_json(&m->activity);

    for (unsigned kind = 0; kind < TOP_KINDS; kind++)
        top_json_add(j, &t, kind, t.n);
    top_release(&t);
    return j;
}

static json_t *doctor_json(const struct sampler *s, bool with_users)
{
    const struct sample *m = &s->now;
    const struct doctor_policy policy = {DOCTOR_BACKUP_AGE_MS, ""};
    struct doctor_facts f = {
        .survey = m->survey, .activity = m->activity, .plan = m->plan,
        .asked_ms = m->wall_ms, .now_ms = node_wall_ms(),
        .users = with_users ? s->l->rights : NULL};

    if (!m->survey.map)
        return json_pack("{sb s[] s[]}", "ok", false, "findings", "skipped");
    if (!with_users)
        snprintf(f.users_error, sizeof f.users_error, "%s",
                 lack_text(LACK_BACKUP));
    if (!m->has_plan)
        snprintf(f.plan_error, sizeof f.plan_error, "the plan is unavailable");
    return doctor_examine(&f, &policy);
}

static struct blob *text_for(struct collector *c,
                             const struct collector_request *q)
{
    const struct sampler *s = &c->sampler;
    enum document d = q->document;

    if (d == DOCUMENT_SERIES || d == DOCUMENT_MINUTES)
        return document_text(series_json(c, q));
    if (d == DOCUMENT_TOP && !rights_allow_all(q->viewer->who)) /* hides keys */
        return document_text(top_for(&s->now, q->viewer->who));
    if (d == DOCUMENT_DOCTOR &&
        (!q->viewer->who ||
         rights_lack_for(q->viewer->who, RIGHTS_NO_KEYSPACE,
                         &(struct operation){.op = OP_ACCESS_READ})))
        d = DOCUMENT_DOCTOR_NO_USERS;
    if (!c->texts[d])
        c->texts[d] = document_text(
            d == DOCUMENT_STATUS ? status_json(&s->now.survey, true)
            : d == DOCUMENT_TOP  ? top_for(&s->now, &rights_unrestricted)
            : d == DOCUMENT_SLOW ? slow_json(&s->now.activity)
            : d == DOCUMENT_CLUSTER ? cluster_json(&s->before, &s->now)
                                    : doctor_json(s, d == DOCUMENT_DOCTOR));
    return blob_ref(c->texts[d]);
}

static void forget_texts(struct collector *c)
{
    for (unsigned i = 0; i < DOCUMENTS; i++) {
        blob_unref(c->texts[i]);
        c->texts[i] = NULL;
    }
}

static void answer(struct collector *c, struct collector_request *q)
{
    struct blob *text = c->sampler.l->closing ? NULL : text_for(c, q);

    q->done(q, text);
    blob_unref(text);
}

void collector_cancel(struct collector_request *q)
{
    LIST_REMOVE(q, in_waiting);
}

static void answer_all(struct collector *c)
{
    for (struct collector_request *q; (q = LIST_FIRST(&c->waiting));) {
        LIST_REMOVE(q, in_waiting);
        answer(c, q);
    }
}

static void on_sampled(struct sampler *s)
{
    struct collector *c = CONTAINER_OF(s, struct collector, sampler);
    const struct history_point p = {
        s->now.wall_ms, cluster_load_of(&s->before.activity, &s->now.activity)};

    if (p.load.nodes)
        history_add(&c->history, &p, s->now.began_ms - s->before.began_ms);
    for (unsigned i = 0; p.load.nodes && i < s->now.activity.n_nodes; i++)
        record_node(c, &s->now.activity.nodes[i]);
    forget_nodes(c, s->now.survey.map);
    forget_texts(c);
    if (s->now.full)
        answer_all(c);
}

static uint64_t age_ms(const struct sampler *s)
{
    return s->generation ? node_now().ms - s->now.began_ms : UINT64_MAX;
}

static void sample_if_due(struct collector *c)
{
    struct sampler *s = &c->sampler;
    unsigned idle_ms =
        MAX_OF((unsigned)IDLE_MS, s->now.survey.n_nodes * IDLE_MS_PER_NODE);

    if (s->busy || age_ms(s) < INTERVAL_MS)
        return;
    if (!LIST_EMPTY(&c->waiting))
        sampler_begin(s, true);
    else if (s->l->node->o.http_console && s->l->shard && age_ms(s) >= idle_ms)
        sampler_begin(s, false);
}

void collector_submit(struct collector *c, struct collector_request *q)
{
    const struct sampler *s = &c->sampler;

    if (s->l->closing || q->document == DOCUMENT_SERIES ||
        q->document == DOCUMENT_MINUTES ||
        (!s->busy && s->now.full && age_ms(s) < FRESH_MS)) {
        answer(c, q);
    } else {
        LIST_INSERT_HEAD(&c->waiting, q, in_waiting);
        sample_if_due(c);
    }
}

void collector_tick(struct collector *c)
{
    sampler_tick(&c->sampler);
    if (c->sampler.l->closing)
        answer_all(c);
    else
        sample_if_due(c);
}

struct collector *collector_new(struct loop *main)
{
    struct collector *c = xcalloc(1, sizeof *c);

    c->sampler.l = main;
    c->sampler.done = on_sampled;
    return c;
}

void collector_free(struct collector *c)
{
    sampler_release(&c->sampler);
    forget_nodes(c, NULL);
    forget_texts(c);
    free(c);
}
