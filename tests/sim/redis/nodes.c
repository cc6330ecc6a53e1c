/* nodes.c - see nodes.h. */
#include "tests/sim/redis/nodes.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/core/budget.h"

enum {
    ANSWERS_MS = 3000, /* as in node/shell/stop.c */
    /* A real node's last frames outlive it in the kernel. Ours would not. */
    LAST_FRAMES_MS = 10,
    CROWDED_BYTES = 1000,
    UPTIME_MS = 1000000, /* of the programs' machines, at the start */
};

struct store_read {
    struct store_read *next;
    uint64_t token;
    struct origin from;
};

static struct nodes_options options;
static struct cluster *cluster;
static struct process {
    struct host *hosts[CLUSTER_LOOPS_MAX];
    struct store_read *reads[CLUSTER_LOOPS_MAX]; /* in progress */
    uint64_t stop_by;                            /* 0: the shards still run */
} processes[CLUSTER_NODES_MAX];

void nodes_configure(const struct nodes_options *o)
{
    options = *o;
}

struct host *nodes_host(const struct sim_loop *l)
{
    return processes[l->node->place].hosts[l->index];
}

struct shard *sim_shard(struct sim_loop *l)
{
    return l->shard;
}

instant sim_now(struct sim_loop *l)
{
    return l ? cluster_clock(cluster, l->node)
             : (instant){UPTIME_MS + cluster->now};
}

uint64_t sim_wall_ms(struct sim_loop *l)
{
    return cluster_wall(l->cluster, l->node);
}

bool sim_is_stopping(struct sim_loop *l)
{
    return l->node->stopping;
}

bool sim_is_overloaded(struct sim_loop *l)
{
    return cluster_odds(l->cluster, STREAM_MAIL, options.overloaded);
}

uint64_t sim_random(struct sim_loop *l)
{
    return rng_next(&cluster->rng[l ? STREAM_START : STREAM_CLIENTS]);
}

/* A crash frees the shard, so it waits until the frontend has returned. */
void sim_step(struct sim_loop *l, struct event *e)
{
    unsigned crash_after = l->node->crash_after;

    l->node->crash_after = 0;
    loop_step(l->cluster, l, e);
    assert(l->node->up);
    l->node->crash_after = crash_after;
}

/* ---- reads ---- */

void sim_read(struct sim_loop *l, const struct effect *e)
{
    struct store_read **all = &processes[l->node->place].reads[l->index];
    const struct sim_replica *r = cluster_replica(l->node, e->group);
    struct store_read *x = xmalloc(sizeof *x);
    unsigned crash_after = l->node->crash_after;

    *x = (struct store_read){*all, e->read.token, e->read.from};
    *all = x;
    host_reading(nodes_host(l), x->from, true);
    l->node->crash_after = 0;
    if (r && r->open) /* a deferred read can outlive its replica */
        effects_carry_out(l->cluster, l, e);
    else
        sim_step(l, &(struct event){.type = EVENT_READ,
                                    .read.token = e->read.token,
                                    .read.status = STATUS_UNAVAILABLE});
    l->node->crash_after = crash_after;
}

static void before_step(struct sim_loop *l, const struct event *e)
{
    struct store_read **at = &processes[l->node->place].reads[l->index];

    for (; e->type == EVENT_READ && *at; at = &(*at)->next) {
        struct store_read *x = *at;
        if (x->token != e->read.token)
            continue;
        *at = x->next;
        host_reading(nodes_host(l), x->from, false);
        free(x);
        return;
    }
}

/* ---- scripts ---- */

static enum status read_record(void *view, struct slice key,
                               uint32_t want UNUSED, struct slice *record,
                               size_t *size)
{
    return mem_table_value(view, key, record, size) ? STATUS_OK
                                                    : STATUS_NOT_FOUND;
}

static void evaluate(struct sim_loop *l, const struct effect *e)
{
    struct mem_table *view = xcalloc(1, sizeof *view);
    const struct script_context_tools tools = {
        .read = read_record, .walk = look_walk, .arg = view};

    mem_table_copy(view, &cluster_replica(l->node, e->group)->open->live);
    host_evaluate(nodes_host(l), e->evaluate.script_run, &tools);
}

static void report_run(struct cluster *c, struct sim_loop *l, void *run,
                       bool dropped)
{
    struct event e = {.type = EVENT_EVALUATED, .evaluated = {run}};

    if (!dropped)
        loop_step(c, l, &e);
}

void sim_evaluated(struct sim_loop *l, struct script_run *run, void *view,
                   uint64_t spent_ms)
{
    struct cluster *c = l->cluster;

    mem_table_release(view);
    free(view);
    cluster_later(c, l, spent_ms + cluster_draw(c, STREAM_STORE, c->store_max),
                  report_run, run);
}

unsigned sim_step_ns(const struct sim_loop *l)
{
    return l->cluster->o.step_ns;
}

/* ---- other loops and nodes ---- */

static void run_post(struct cluster *c, struct sim_loop *l, void *post,
                     bool dropped)
{
    if (dropped)
        return;
    host_run_post(nodes_host(l), post);
    loop_wake(c, l);
}

void sim_post(struct sim_loop *from, struct sim_loop *to, void *post)
{
    loop_letter(from->cluster, from, to, run_post, post);
}

bool sim_is_linked(struct sim_loop *l, uint32_t node, enum channel channel)
{
    return network_is_up(l->cluster, l->node, node, channel);
}

uint64_t sim_peer_epoch(struct sim_loop *l, uint32_t node)
{
    const struct cluster_map *map = cluster_node(l->cluster, node)->map;

    return map ? map->epoch : 0;
}

void sim_send(struct sim_loop *l, uint32_t node, enum channel channel,
              struct slice bytes)
{
    network_send_message(l->cluster, l->node, node, channel, bytes);
}

static void on_message(struct sim_node *n, uint32_t from, struct slice bytes)
{
    struct sim_loop *l = &n->loops[0];

    if (!host_message(nodes_host(l), from, bytes))
        cluster_fail(l->cluster, "node %u rejects a message from node %u",
                     n->id, from);
    loop_wake(l->cluster, l);
}

/* ---- turns ---- */

/* The Redis frontend and the function libraries have odd numbers, and the
 * native frontend has multiples of four. */
static bool is_for_host(struct origin o)
{
    return !(o.conn >> 62) && o.conn % 4 != 2;
}

/* The core reports a lost reply to a write as UNKNOWN. A leader whose link is
 * full answers a read with BUSY. */
static void deliver_reply(struct sim_loop *l, const struct effect *e)
{
    struct effect copy = *e;

    if ((options.native || e->reply.to.conn % 4 == 0 || !e->reply.to.tag) &&
        cluster_odds(l->cluster, STREAM_NET, options.lost_replies)) {
        if (e->reply.op == OP_GET || e->reply.op == OP_LOOK)
            copy.reply.reply = (struct reply){.status = STATUS_BUSY};
        else if (operation_is_write(e->reply.op))
            copy.reply.reply = (struct reply){.status = STATUS_UNKNOWN};
    }
    host_deliver(nodes_host(l), &copy);
}

static bool carry_out(struct sim_loop *l, const struct effect *e)
{
    if (e->type == EFFECT_PUBLISH ||
        (e->type == EFFECT_WATCH && is_for_host(e->watch.to)))
        host_deliver(nodes_host(l), e);
    else if (e->type == EFFECT_REPLY && is_for_host(e->reply.to))
        deliver_reply(l, e);
    else if (e->type == EFFECT_EVALUATE)
        evaluate(l, e);
    else if (e->type != EFFECT_READ || !is_for_host(e->read.from))
        return false;
    else if (!host_hold_read(nodes_host(l), e))
        sim_read(l, e);
    return true;
}

static void before_turn(struct sim_loop *l)
{
    /* As if other clients had nearly filled the queues, until the next turn. */
    l->shard->o.pending_bytes_max =
        cluster_odds(l->cluster, STREAM_MAIL, options.crowded)
            ? cluster_draw(l->cluster, STREAM_MAIL, CROWDED_BYTES)
            : budget(BUDGET_PENDING_WRITES);
    host_before_turn(nodes_host(l));
}

static void after_turn(struct sim_loop *l)
{
    host_after_turn(nodes_host(l));
}

static instant wake_at(struct sim_loop *l)
{
    return host_wake_at(nodes_host(l));
}

/* ---- starting and stopping ---- */

static void advertise(struct map_node *m)
{
    if (options.native) {
        snprintf(m->client_address, ADDRESS_MAX, NODES_NATIVE_ADDRESS, m->id);
        return;
    }
    snprintf(m->redis_address, ADDRESS_MAX, "host%u:%d", m->id, PORT_ORDINARY);
    snprintf(m->redis_cluster_address, ADDRESS_MAX, "host%u:%d", m->id,
             PORT_CLUSTER);
    m->redis_replica_port = PORT_REPLICA;
}

static void configure(struct sim_loop *l UNUSED, struct shard_options *o)
{
    advertise(&o->self);
    o->reads_max = options.reads_max;
    o->read_leases = options.read_leases;
    o->forwards_max = options.forwards_max;
}

static void on_started(struct sim_node *n)
{
    const struct host_options o = {n->id, n->boot, n->n_loops, options.ordered,
                                   options.sentinel, options.native};
    struct sim_loop *loops[CLUSTER_LOOPS_MAX];

    cluster = n->loops[0].cluster;
    for (unsigned i = 0; i < CLUSTER_LOOPS_MAX; i++)
        loops[i] = &n->loops[i];
    host_start(&o, loops, processes[n->place].hosts);
}

static void stop_loop(struct cluster *c, struct sim_loop *l, void *arg UNUSED,
                      bool dropped)
{
    if (dropped)
        return;
    host_stop(nodes_host(l));
    loop_wake(c, l);
}

static void leave(struct cluster *c, struct sim_loop *l, void *arg UNUSED,
                  bool dropped)
{
    if (dropped)
        return;
    for (unsigned i = 0; i < l->node->n_loops; i++)
        host_finish(nodes_host(&l->node->loops[i]));
    start_leave(c, l->node);
}

static void await_answers(struct cluster *c, struct sim_loop *l, void *arg,
                          bool dropped)
{
    const struct process *p = arg;
    bool answered = true;

    if (dropped)
        return;
    for (unsigned i = 0; i < l->node->n_loops; i++)
        answered &= host_has_answered(p->hosts[i]);
    if (answered || c->now >= p->stop_by)
        cluster_later(c, l, LAST_FRAMES_MS, leave, NULL);
    else
        cluster_later(c, l, 1, await_answers, arg);
}

static void on_stopped(struct sim_node *n)
{
    struct process *p = &processes[n->place];
    struct cluster *c = n->loops[0].cluster;

    if (p->stop_by)
        return;
    p->stop_by = c->now + ANSWERS_MS;
    for (unsigned i = 0; i < n->n_loops; i++)
        cluster_later(c, &n->loops[i], cluster_draw(c, STREAM_MAIL, 1),
                      stop_loop, NULL);
    cluster_later(c, &n->loops[0], 1, await_answers, p);
}

static void on_died(struct sim_node *n)
{
    processes[n->place] = (struct process){0};
    options.on_died(n);
}

const struct cluster_front nodes_front = {
    .advertise = advertise,
    .configure = configure,
    .started = on_started,
    .stopped = on_stopped,
    .died = on_died,
    .before_turn = before_turn,
    .after_turn = after_turn,
    .wake_at = wake_at,
    .before_step = before_step,
    .carry_out = carry_out,
    .message = on_message,
};
