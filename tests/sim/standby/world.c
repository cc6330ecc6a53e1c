/* world.c - regions, and requests to them; see world.h. */
#include "tests/sim/standby/world.h"

enum { REQUEST_MS = 1000, LATE_MS = 6000 };

void region_must(const struct region *g, enum status st)
{
    if (st != STATUS_OK)
        cluster_fail(g->c, "cannot decode: %s", status_name(st));
}

/* ---- requests ---- */

struct delivery {
    struct region *to;
    uint64_t id;
    uint32_t group;
    enum op op;
    bool late; /* dropped if the storm has ended */
    struct buf value;
};

/* Returns NULL if nobody waits for this reply any more. */
static struct exchange *exchange_of(const struct world *w, uint64_t id)
{
    struct exchange *x = w->exchanges[id % EXCHANGES_MAX];

    return x && x->id == id && x->deadline ? x : NULL;
}

static void deliver(struct region *g, struct sim_node *n, uint64_t id,
                    const struct operation *o)
{
    struct exchange *x = exchange_of(g->w, id);
    const struct request q = {
        .from = {.conn = id << 32 | AGENT_PLACE, .id = id}, .operation = *o,
        .deadline = instant_add(cluster_clock(g->c, n), MS(REQUEST_MS))};

    if (n->up && n->map && n->paused_until <= g->c->now)
        loop_request(g->c, &n->loops[id % n->n_loops], &q);
    else if (x)
        x->deadline = 0;
}

static void arrive(struct cluster *c, struct sim_loop *none UNUSED, void *arg,
                   bool dropped)
{
    struct delivery *d = arg;

    if (!dropped && (!d->late || d->to->w->storm)) {
        struct sim_node *n = trial_leader(d->to->t, d->group);
        if (!n || world_strikes(d->to->w, 10 * WORLD_TICK_MS))
            n = &c->nodes[world_below(d->to->w, c->o.nodes)];
        deliver(d->to, n, d->id,
                &(struct operation){.op = d->op, .key = slice_str("-"),
                                    .value = buf_slice(&d->value)});
    }
    buf_release(&d->value);
    free(d);
}

static void begin(struct exchange *x, struct region *g)
{
    x->id = ++g->w->requests;
    x->deadline = g->c->now + REQUEST_MS;
    x->status = STATUS_UNKNOWN;
    x->value = slice_str("");
    g->w->exchanges[x->id % EXCHANGES_MAX] = x;
}

void exchange_send_to(struct exchange *x, struct region *g, struct sim_node *n,
                      const struct operation *o)
{
    begin(x, g);
    deliver(g, n, x->id, o);
}

static void post(struct delivery head, struct slice value, uint64_t delay_ms)
{
    struct delivery *d = xmalloc(sizeof *d);

    *d = head;
    d->late = delay_ms > 0;
    buf_append(&d->value, value.data, value.size);
    cluster_later(d->to->c, NULL, delay_ms, arrive, d);
}

void exchange_send(struct exchange *x, struct region *g, uint32_t group,
                   enum op op, struct slice value)
{
    uint64_t fate = g->w->storm ? world_below(g->w, 300) : UINT64_MAX;
    struct delivery head = {.to = g, .group = group, .op = op};

    begin(x, g);
    head.id = x->id;
    if (fate > 0)
        post(head, value, 0);
    if (fate < 30)
        post(head, value, world_below(g->w, LATE_MS));
}

void exchange_archive(struct exchange *x, struct region *g,
                      struct archive_request request)
{
    struct buf value = {0};

    archive_request_encode(&request, &value);
    exchange_send(x, g, request.group, OP_ARCHIVE, buf_slice(&value));
    buf_release(&value);
}

void exchange_standby(struct exchange *x, struct region *g,
                      const struct standby_request *request)
{
    struct buf value = {0};

    standby_request_encode(request, &value);
    exchange_send(x, g, 0, OP_ARCHIVE, buf_slice(&value));
    buf_release(&value);
}

bool exchange_done(struct exchange *x, const struct region *g)
{
    if (!x->id || g->c->now < x->deadline)
        return false;
    x->id = 0;
    return true;
}

void exchange_cancel(struct exchange *x)
{
    x->id = 0;
    buf_release(&x->bytes);
}

static void on_reply(struct region *g, const struct effect *e)
{
    const struct reply *r = &e->reply.reply;
    struct world *w = g->w;
    struct exchange *x = exchange_of(w, e->reply.to.id);

    if (!x)
        return;
    x->deadline = 0;
    if (w->storm && !world_below(w, 100)) /* the connection breaks */
        return;
    if (r->status != STATUS_OK)
        cluster_say(g->c, "op %d: %s", (int)e->reply.op,
                    status_name(r->status));
    x->status = r->status;
    x->version = r->version;
    x->clock = r->clock;
    x->argument = r->argument;
    buf_clear(&x->bytes);
    buf_append(&x->bytes, r->value.data, r->value.size);
    x->value = buf_slice(&x->bytes);
}

/* ---- hooks ---- */

static void on_replied(void *arg, struct sim_node *n, const struct effect *e)
{
    struct region *g = ((struct trial *)arg)->region;
    uint32_t place = (uint32_t)e->reply.to.conn;

    if (place == AGENT_PLACE)
        on_reply(g, e);
    else if (place < ASKER_PLACE)
        g->judge.replied(arg, n, e);
    else if (g == g->w->serving)
        rows_replied(g->w->rows, n, e);
}

static void on_died(void *arg, struct sim_node *n)
{
    struct region *g = ((struct trial *)arg)->region;

    g->judge.died(arg, n);
    if (g == g->w->serving)
        rows_died(g->w->rows, n);
}

static void on_applied(void *arg, struct sim_node *n, struct sim_replica *r)
{
    struct region *g = ((struct trial *)arg)->region;
    uint64_t index = mem_table_record(&r->open->live).applied_index;

    g->judge.applied(arg, n, r);
    if (g == g->w->serving)
        rows_applied(g->w->rows, n, r);
    if (index <= g->groups[r->group].index)
        return;
    g->groups[r->group].index = index;
    roles_applied(g, r->group, &r->open->live);
    cuts_applied(g, r->group, &r->open->live);
    readers_applied(g, &r->open->live);
}

/* ---- life ---- */

static void tick(struct cluster *c, struct sim_loop *none UNUSED, void *arg,
                 bool dropped)
{
    struct region *g = arg;

    if (dropped)
        return;
    cluster_later(c, NULL, WORLD_TICK_MS, tick, g);
    cuts_compare(g);
    readers_tick(g);
    roles_probe(g);
    agents_tick(g);
    if (g == g->w->regions)
        operators_tick(g->w);
}

struct region *world_add(struct world *w, struct trial *t,
                         struct cluster_options o)
{
    struct region *g = &w->regions[w->n];

    o.region = w->n++;
    o.peer = w->regions[0].c;
    trial_init(t, &o);
    *g = (struct region){.w = w, .t = t, .c = &t->c, .judge = t->c.judge,
                         .map = map_copy(t->c.initial)};
    t->region = g;
    t->c.judge.replied = on_replied;
    t->c.judge.died = on_died;
    t->c.judge.applied = on_applied;
    agents_start(g);
    cluster_later(g->c, NULL, WORLD_TICK_MS, tick, g);
    return g;
}

struct region *world_find(struct world *w, const uint8_t cluster[ID_BYTES])
{
    for (struct region *g = w->regions; g < w->regions + w->n; g++)
        if (!memcmp(g->map->cluster, cluster, ID_BYTES))
            return g;
    cluster_fail(w->regions[0].c, "no region has this cluster ID");
}

void world_release(struct world *w)
{
    for (unsigned i = 0; i < w->n_workloads; i++)
        rows_release(&w->workloads[i]);
    for (struct region *g = w->regions; g < w->regions + w->n; g++) {
        agents_free(g);
        loading_free(g);
        readers_free(g);
        exchange_cancel(&g->probe.x);
        map_free(g->map);
        g->c->peer = g->c;
        if (g == w->regions)
            continue;
        trial_release(g->t);
        free(g->t);
    }
    for (struct standby_base *b; (b = w->bases); free(b)) {
        w->bases = b->older;
        buf_release(&b->items);
    }
    operators_stop(w);
    free(w->operators);
    cuts_free(w);
    lineage_release(&w->lineage);
    mem_table_release(&w->bucket);
}
