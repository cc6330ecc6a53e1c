/* sampler.c - see sampler.h. */
#include "node/front/http/console/sampler.h"

#include <stdlib.h>

#include "client/view/plan.h"
#include "client/view/status.h"
#include "node/front/authorize.h"
#include "node/front/doors.h"
#include "proto/codec/codec.h"
#include "proto/codec/relay.h"
#include "rpc/conn.h"
#include "rpc/types.h"

enum { SLOW_MAX = 100 };

/* The requests that a sample sends. A request ID has the bit fields sample
 * number:32 | node index:24 | question:8. For ASK_PLAN, the node is the meta
 * group's leader. */
enum question { ASK_STATUS = 1, ASK_ACTIVITY = 2, ASK_PLAN = 4 };

static void sample_release(struct sample *m)
{
    free(m->nodes);
    survey_release(&m->survey);
    cluster_activity_release(&m->activity);
    plan_reply_release(&m->plan);
}

void sampler_release(struct sampler *s)
{
    sample_release(&s->before);
    sample_release(&s->now);
}

/* ---- replies ---- */

static bool is_complete(const struct sample *m)
{
    uint64_t ms = node_now().ms - m->began_ms;

    for (unsigned i = 0; i < m->survey.n_nodes; i++) {
        const struct sample_node *n = &m->nodes[i];
        bool silent = n->was_silent && !n->heard;
        if (n->pending &&
            ms < (silent ? SAMPLER_SILENT_MS : SAMPLER_TIMEOUT_MS))
            return false;
    }
    return true;
}

void sampler_tick(struct sampler *s)
{
    struct sample *m = &s->now;

    if (!s->busy || (!s->l->closing && !is_complete(m)))
        return;
    s->busy = false;
    status_ignore_foreign(&m->survey);
    for (unsigned i = 0; i < m->plan.n; i++)
        plan_measure_line(&m->survey, &m->plan.lines[i]);
    s->done(s);
}

static void set_trouble(struct sample *m, unsigned i, struct slice why)
{
    struct survey_node *n = &m->survey.nodes[i];

    snprintf(n->trouble, sizeof n->trouble, "%.*s", (int)why.size,
             (const char *)why.data);
    memcpy(m->activity.nodes[i].trouble, n->trouble, sizeof n->trouble);
}

static void read_error(struct sample *m, unsigned i, struct slice payload)
{
    struct error_reply e;

    m->nodes[i].pending &= ~(unsigned)ASK_PLAN;
    if (error_reply_decode(payload, &e) == STATUS_OK)
        set_trouble(m, i, e.detail.size ? e.detail
                                        : slice_str(status_text(e.status)));
}

static void read_status(struct survey *s, unsigned i, struct slice payload)
{
    uint8_t *copy = arena_alloc(&s->arena, payload.size);

    if (!copy)
        abort();
    memcpy(copy, payload.data, payload.size);
    survey_read(s, &s->nodes[i], slice_of(copy, payload.size));
}

static void read_activity(struct cluster_activity *a, unsigned i,
                          struct slice payload)
{
    a->nodes[i].status = STATUS_OK;
    buf_append(&a->nodes[i].reply, payload.data, payload.size);
    cluster_activity_read(a, &a->nodes[i], SLOW_MAX);
}

static bool read_plan(struct plan_reply *plan, struct slice payload)
{
    struct operate_reply r;

    return operate_reply_decode(payload, &r) == STATUS_OK &&
           r.reply.status == STATUS_OK &&
           plan_reply_decode(r.reply.value, plan) == STATUS_OK;
}

static void on_frame(struct conn *c, const struct frame_header *h,
                     struct slice payload)
{
    struct sampler *s = conn_user(c);
    struct sample *m = &s->now;
    unsigned i = (uint32_t)h->id >> 8, question = (uint8_t)h->id;
    bool failed = h->type == MESSAGE_ERROR;

    if (h->id >> 32 != s->generation || i >= m->survey.n_nodes ||
        !(m->nodes[i].pending & question))
        return;
    m->nodes[i].pending &= ~question;
    if (!failed && question != ASK_PLAN) {
        m->nodes[i].heard = true;
        m->nodes[i].heard_ms = m->began_ms;
    }
    if (!s->busy)
        return;
    if (question == ASK_PLAN)
        m->has_plan = !failed && read_plan(&m->plan, payload);
    else if (failed)
        read_error(m, i, payload);
    else if (question == ASK_STATUS)
        read_status(&m->survey, i, payload);
    else
        read_activity(&m->activity, i, payload);
    sampler_tick(s);
}

/* Forgets a closed connection, so that the next sample reconnects. Its pending
 * requests are left to time out. */
static void on_close(struct conn *c, enum status why UNUSED,
                     const char *detail UNUSED)
{
    struct sampler *s = conn_user(c);

    for (unsigned i = 0; i < ARRAY_LEN(s->conns); i++)
        if (s->conns[i] == c)
            s->conns[i] = NULL;
}

/* ---- requests ---- */

static struct conn *conn_for(struct sampler *s, unsigned i)
{
    static const struct conn_events events = {
        .on_frame = on_frame, .on_close = on_close, .dialled = true};
    static const struct login_context own = {.arrival.owner = true,
                                             .from = "console"};
    struct conn **c = &s->conns[i / SAMPLER_CONN_NODES];

    if (!*c)
        *c = conn_new(s->l->conns, doors_connect(s->l, FRONTEND_NATIVE, &own),
                      &events, s);
    return *c;
}

/* Encodes the request `q` into `out`, and returns its message type. */
static uint16_t encode(enum question q, bool full, struct buf *out)
{
    const struct operate_request plan = {
        .operation = {.op = OP_PLAN, .key = slice_str("-")}};

    if (q == ASK_STATUS) {
        status_request_encode(&(struct status_request){0}, out);
        return MESSAGE_STATUS;
    }
    if (q == ASK_ACTIVITY) {
        activity_request_encode(
            (struct activity_request){full ? SLOW_MAX : 0, full}, out);
        return MESSAGE_ACTIVITY;
    }
    operate_request_encode(&plan, out);
    return MESSAGE_OPERATE;
}

static void send_request(struct sampler *s, unsigned i, enum question q)
{
    struct sample_node *n = &s->now.nodes[i];
    struct frame_header h = {.id = (uint64_t)s->generation << 32 | i << 8 | q,
                             .remaining = MS(SAMPLER_TIMEOUT_MS),
                             .kind = FRAME_REQUEST};
    uint8_t relay[RELAY_HEADER_BYTES];
    struct buf payload = {0};
    struct slice parts[2];
    unsigned count = 0;

    h.type = encode(q, s->now.full, &payload);
    if (q != ASK_PLAN && n->id != s->now.self) {
        parts[count++] = relay_header(relay, n->id, h.type);
        h.type = MESSAGE_RELAY;
    }
    parts[count++] = buf_slice(&payload);
    if (conn_send(conn_for(s, i), &h, parts, count, CONN_NORMAL) == STATUS_OK)
        n->pending |= q;
    buf_release(&payload);
}

static void add_node(struct sampler *s, unsigned i)
{
    struct sample *m = &s->now;
    struct sample_node *n = &m->nodes[i];
    struct survey_node *v = &m->survey.nodes[i];
    struct node_activity *a = &m->activity.nodes[i];

    v->in_map = m->survey.map ? &m->survey.map->nodes[i] : NULL;
    n->id = a->node = v->in_map ? v->in_map->id : m->self;
    snprintf(v->text, sizeof v->text, "%s",
             v->in_map ? v->in_map->client_address
                       : s->l->node->o.client_advertise);
    memcpy(a->address, v->text, sizeof a->address);
    a->status = STATUS_TIMEOUT;
    set_trouble(m, i, slice_str("no reply within the timeout"));
    for (unsigned k = 0; k < s->before.survey.n_nodes; k++)
        if (s->before.nodes[k].id == n->id) {
            n->was_silent = !s->before.nodes[k].heard;
            n->heard_ms = s->before.nodes[k].heard_ms;
        }
}

void sampler_begin(struct sampler *s, bool full)
{
    const struct loop *l = s->l;
    struct cluster_map *map = l->shard ? map_copy(shard_map(l->shard)) : NULL;
    unsigned n = map ? map->n_nodes : 1;
    struct sample *m = &s->now;

    sample_release(&s->before);
    s->before = *m;
    s->busy = true;
    s->generation++;
    *m = (struct sample){
        .full = full, .self = l->node->id, .began_ms = node_now().ms,
        .wall_ms = node_wall_ms(), .nodes = xcalloc(n, sizeof *m->nodes),
        .survey = {.map = map, .n_nodes = n,
                   .nodes = xcalloc(n, sizeof *m->survey.nodes)},
        .activity = {.n_nodes = map ? n : 0,
                     .nodes = xcalloc(n, sizeof *m->activity.nodes)}};
    arena_init(&m->survey.arena, NULL, 0, SIZE_MAX);
    for (unsigned i = 0; i < n; i++) {
        add_node(s, i);
        if (full)
            send_request(s, i, ASK_STATUS);
        if (!map || !l->node->o.http_console)
            continue;
        send_request(s, i, ASK_ACTIVITY);
        if (full && m->nodes[i].id == shard_leader_node(l->shard, 0))
            send_request(s, i, ASK_PLAN);
    }
}
