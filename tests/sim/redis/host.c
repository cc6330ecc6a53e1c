/* host.c - the event loop, clocks and peer links of the shell. See host.h. */
#include "tests/sim/redis/host_private.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

#include "node/core/standby/startup_wait.h"
#include "node/front/doors.h"
#include "node/front/redis/redis.h"
#include "node/shell/frontends.h"
#include "node/shell/peer/links.h"
#include "node/shell/post.h"
#include "node/shell/resources/vitals.h"
#include "node/shell/scripts/scripts.h"
#include "node/shell/stop.h"
#include "node/shell/store/stores.h"
#include "node/store/store.h"
#include "rpc/listener.h"
#include "rpc/net/memory.h"
#include "tests/sim/fail.h"
#include "tests/unit/node/front/redis/client_check.h"

enum { TICK_MS = 100, CLIENT_PENDING_MAX = 48 << 20, FINISH_ROUNDS = 100 };

/* The first byte of a message for the native frontend, beside the Redis one. */
enum { FOR_NATIVE = 0xff };

static struct sim_loop *current;
/* If not 0, getrandom() repeats this, and leaves a seed's course as it is. */
static uint64_t fixed_random;

struct loop *host_enter(struct host *h)
{
    current = h->sim;
    if (h->sim) /* for the library's clients in a node */
        uv_update_time(h->uv);
    return h->loop;
}

/* ---- clocks and randomness ---- */

instant node_now(void)
{
    return sim_now(current);
}

wal_instant node_now_us(void)
{
    return (wal_instant){node_now().ms * 1000};
}

uint32_t node_last_us(void)
{
    return (uint32_t)node_now_us().us;
}

uint64_t node_wall_ms(void)
{
    return sim_wall_ms(current);
}

ssize_t getrandom(void *buffer, size_t length, unsigned flags UNUSED)
{
    for (size_t i = 0; i < length; i++)
        ((uint8_t *)buffer)[i] =
            (uint8_t)(fixed_random ? fixed_random >> i % 8 * 8
                                   : sim_random(current));
    return (ssize_t)length;
}

uint64_t host_clock_ms(bool wall)
{
    return !current ? 0 : wall ? node_wall_ms() : node_now().ms;
}

void node_die(const char *what, const char *detail)
{
    char text[200];

    snprintf(text, sizeof text, "a node dies: %s: %s", what, detail);
    sim_fail(text);
}

/* ---- the shard ---- */

void loop_step(struct loop *l, const struct event *e)
{
    struct event copy = *e;
    struct request q;

    if (e->type == EVENT_REQUEST) {
        q = *e->request;
        meter_request(&l->meter, &q, node_last_us());
        copy.request = &q;
    }
    sim_step(host_of(l)->sim, &copy);
}

struct loop *loop_of(struct node *n, uint32_t group)
{
    return &n->loops[group % n->n_loops];
}

void loop_read(struct loop *l, const struct effect *e)
{
    sim_read(host_of(l)->sim, e);
}

/* Only INFO asks, for its estimate of the keys. */
struct store *stores_find(const struct loop *l UNUSED, uint32_t group UNUSED)
{
    return NULL;
}

void store_add_key_counts(struct store *s UNUSED, uint32_t keyspace UNUSED,
                          uint64_t clock_ms UNUSED,
                          struct key_counts *sum UNUSED)
{
    node_die("store", "there is none");
}

/* Gathers only what the shards know. */
void vitals_gather(struct loop *l, enum vitals_depth depth, vitals_done *done)
{
    const struct node *n = l->node;
    struct vitals v = {
        .depth = depth,
        .condition = n->stopping ? CONDITION_STOPPING : CONDITION_SERVING,
        .cut_off = !vitals_reaches_majority(l->shard)};

    v.n_peers = vitals_peers(l->shard, v.peers);
    v.shards.history.startup_wait = startup_wait_blocks(l->shard, node_now());
    for (unsigned i = 0; i < n->n_loops; i++)
        vitals_add(n->loops[i].shard, &v.shards);
    done(l, &v);
}

void host_deliver(struct host *h, const struct effect *e)
{
    if (e->type == EFFECT_REPLY)
        frontends_reply(host_enter(h), e);
    else if (e->type == EFFECT_WATCH)
        frontends_watch_part(host_enter(h), e);
    else
        frontends_publish(host_enter(h), e);
}

bool host_hold_read(struct host *h, const struct effect *e)
{
    return frontends_hold_read(host_enter(h), e);
}

void host_reading(struct host *h, struct origin from, bool begins)
{
    frontends_reading(host_enter(h), from, begins);
}

/* ---- other loops and nodes ---- */

void post_to(struct loop *from, struct loop *to, struct post *p)
{
    if (from == to)
        p->run(to, p);
    else
        sim_post(host_of(from)->sim, host_of(to)->sim, p);
}

void post_from_afar(struct loop *to UNUSED, struct post *p UNUSED)
{
    node_die("post", "worker threads are not simulated");
}

bool post_behind(const struct node *n)
{
    return sim_is_overloaded(host_of(n->loops)->sim);
}

struct event_post {
    struct post post;
    struct event event;
};

static void run_event(struct loop *to, struct post *p)
{
    loop_step(to, &CONTAINER_OF(p, struct event_post, post)->event);
    free(p);
}

void loop_post_event(struct loop *from, struct loop *to, const struct event *e)
{
    struct event_post *p = xmalloc(sizeof *p);

    *p = (struct event_post){{.run = run_event}, *e};
    post_to(from, to, &p->post);
}

void host_run_post(struct host *h, void *post)
{
    struct post *p = post;

    p->run(host_enter(h), p);
}

bool links_can_send_message(const struct node *n, uint32_t node)
{
    return sim_is_linked(host_of(n->loops)->sim, node, CHANNEL_BULK);
}

size_t links_message_backlog(const struct node *n UNUSED, uint32_t node UNUSED)
{
    return 0;
}

bool links_reach_all(const struct node *n, const struct cluster_map *map)
{
    for (unsigned i = 0; i < map->n_nodes; i++) {
        const struct map_node *m = &map->nodes[i];
        if (m->id != n->id && !m->lost &&
            (!links_can_send_message(n, m->id) ||
             sim_peer_epoch(host_of(n->loops)->sim, m->id) > map->epoch))
            return false;
    }
    return true;
}

bool links_send_message(struct node *n, uint32_t node, unsigned frontend,
                        struct slice bytes, size_t pending_max UNUSED)
{
    struct buf marked = {0};

    if (!links_can_send_message(n, node))
        return false;
    if (frontend != host_of(n->loops)->frontend)
        buf_u8(&marked, FOR_NATIVE);
    buf_append(&marked, bytes.data, bytes.size);
    sim_send(host_of(n->loops)->sim, node, CHANNEL_BULK, buf_slice(&marked));
    buf_release(&marked);
    return true;
}

void links_send_urgent(struct node *n, uint32_t node, unsigned frontend UNUSED,
                       struct slice bytes)
{
    struct sim_loop *l = host_of(n->loops)->sim;

    if (sim_is_linked(l, node, CHANNEL_CONTROL))
        sim_send(l, node, CHANNEL_CONTROL, bytes);
}

bool host_message(struct host *h, uint32_t from, struct slice bytes)
{
    if (bytes.size && bytes.data[0] == FOR_NATIVE)
        return frontends_peer_message(host_enter(h), FRONTEND_NATIVE, from,
                                      slice_of(bytes.data + 1, bytes.size - 1));
    return frontends_peer_message(host_enter(h), h->frontend, from, bytes);
}

/* ---- turns, as in node/shell/loop.c ---- */

static void on_wake(uv_timer_t *t UNUSED)
{
}

void turns_within(struct turns *t, uint64_t ms)
{
    uv_timer_start(&t->timer, on_wake, ms, 0);
}

static void on_tick(uv_timer_t *t)
{
    struct loop *l = t->data;

    l->ticks++;
    top_meter_tick(&l->top, node_now());
    frontends_tick(l);
}

void host_before_turn(struct host *h)
{
    host_enter(h)->node->stopping = sim_is_stopping(h->sim);
    host_uv_run(h);
}

static void check_clients(const struct redis *d)
{
    char text[80];

    for (uint32_t i = 0; i < d->n_clients; i++) {
        const struct redis_client *c = d->clients[i];
        const char *wrong = c->conn ? redis_client_check(c) : NULL;
        if (!wrong)
            continue;
        snprintf(text, sizeof text, "a Redis client's `%s` is wrong", wrong);
        sim_fail(text);
    }
}

void host_after_turn(struct host *h)
{
    struct loop *l = host_enter(h);

    conn_set_flush(l->conns);
    frontends_turn(l);
    if (h->frontend == FRONTEND_REDIS)
        check_clients(redis_of(l));
    conn_set_flush(l->conns);
    host_uv_prepare(h);
    if (frontends_want_turn(l))
        turns_within(&l->turns, 0);
    else
        uv_timer_stop(&l->turns.timer);
}

/* ---- stopping, as in node/shell/stop.c ---- */

void stop_turn(struct loop *l)
{
    l->answered |= !frontends_owe(l);
}

void host_stop(struct host *h)
{
    frontends_stop(host_enter(h));
    stop_turn(h->loop);
}

bool host_has_answered(const struct host *h)
{
    return h->loop->answered;
}

void host_finish(struct host *h)
{
    struct loop *l = host_enter(h);

    conn_set_finish(l->conns);
    for (unsigned i = 0; i < FINISH_ROUNDS; i++) {
        conn_set_flush(l->conns);
        if (!memory_hub_run(l->in_process))
            break;
    }
}

/* ---- starting ---- */

static void configure_native(struct node *n, const struct host_options *o)
{
    static const struct frontend *const frontends[] = {
        [FRONTEND_NATIVE] = &native_frontend};

    n->o.doors = frontends;
    n->o.n_doors = ARRAY_LEN(frontends);
    n->o.client_listen.port = PORT_NATIVE;
    snprintf(n->o.client_listen.host, sizeof n->o.client_listen.host, "host%u",
             o->id);
}

static void configure_redis(struct node *n, const struct host_options *o)
{
    static const struct frontend *const frontends[] = {
        [FRONTEND_NATIVE] = &native_frontend, /* only for in-process clients */
        [FRONTEND_REDIS] = &redis_frontend};
    struct address address = {.port = PORT_ORDINARY};

    n->o.doors = frontends;
    n->o.n_doors = ARRAY_LEN(frontends);
    n->o.redis_ordered = o->ordered;
    snprintf(address.host, sizeof address.host, "host%u", o->id);
    n->o.redis_listen = address;
    address.port = PORT_CLUSTER;
    n->o.redis_cluster_listen = address;
    snprintf(n->o.redis_cluster_advertise, ADDRESS_MAX, "host%u:%d", o->id,
             PORT_CLUSTER);
    n->o.redis_replica_port = PORT_REPLICA;
    if (!o->sentinel)
        return;
    address.port = PORT_SENTINEL;
    n->o.redis_sentinel_listen = address;
    snprintf(n->o.redis_sentinel_advertise, ADDRESS_MAX, "host%u:%d", o->id,
             PORT_SENTINEL);
    snprintf(n->o.redis_sentinel_names, ADDRESS_MAX, "mymaster");
}

static struct host *start_loop(struct node *n, unsigned index,
                               struct sim_loop *sim)
{
    struct conn_options clients = conn_options_default();
    struct host *h = xcalloc(1, sizeof *h);
    struct loop *l = &n->loops[index];
    char error[LISTENER_ERROR_SIZE];

    h->loop = l;
    h->sim = sim;
    h->uv = &l->own;
    h->frontend = n->o.n_doors - 1;
    l->node = n;
    l->index = index;
    l->uv = &l->own;
    l->uv->data = h;
    l->in_process = memory_hub_new(l->uv);
    uv_timer_init(l->uv, &l->turns.timer);
    uv_timer_init(l->uv, &l->tick);
    l->tick.data = l;
    uv_timer_start(&l->tick, on_tick, TICK_MS, TICK_MS);
    clients.pending_max = CLIENT_PENDING_MAX;
    l->conns = conn_set_new(l->uv, clients);
    if (rights_new(slice_of("", 0), &l->rights) != STATUS_OK)
        node_die("users", "cannot begin without any");
    top_meter_init(&l->top, node_last_us(), node_now());
    for (unsigned i = 0; i <= h->frontend; i++) {
        fixed_random =
            i < h->frontend ? (uint64_t)n->dir.lineage.starts << 32 | n->id : 0;
        l->frontends[i] = n->o.doors[i]->make(l);
    }
    if (!n->o.doors[h->frontend]->listen(l, error))
        node_die("listen", error);
    l->shard = sim_shard(sim);
    return h;
}

void host_start(const struct host_options *o, struct sim_loop *const *loops,
                struct host **out)
{
    struct node *n = xcalloc(1, sizeof *n);

    current = loops[0];
    if (o->native)
        configure_native(n, o);
    else
        configure_redis(n, o);
    n->credentials = credential_watch_new();
    n->id = o->id;
    n->dir.lineage.starts = o->boot;
    n->started_ms = node_now().ms;
    n->n_loops = o->loops;
    n->loops = xcalloc(o->loops, sizeof *n->loops);
    n->files.redis = n->files.native = CLIENTS_MAX;
    n->transaction_bytes_max = TRANSACTION_BYTES_MAX;
    n->scripts = scripts_new();
    slow_log_init(&n->slow_log, SLOW_MS_DEFAULT * INT64_C(1000));
    for (unsigned i = 0; i < o->loops; i++)
        out[i] = start_loop(n, i, loops[i]);
}
