/* loop.c - one loop: events in, effects out, one turn after the other. */
#include "node/shell/loop.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "node/core/budget.h"
#include "node/core/jobs/eviction/evictor.h"
#include "node/core/request/read/read_queue.h"
#include "node/core/vitals.h"
#include "node/shell/cold/fetch_job.h"
#include "node/shell/datadir/replicas.h"
#include "node/shell/frontends.h"
#include "node/shell/history/footprint_meter.h"
#include "node/shell/history/image_reader.h"
#include "node/shell/log/log_writer.h"
#include "node/shell/node.h"
#include "node/shell/peer/links.h"
#include "node/shell/post.h"
#include "node/shell/scripts/scripts.h"
#include "node/shell/security/users.h"
#include "node/shell/settings/ignored_settings.h"
#include "node/shell/snapshot/checkpoints.h"
#include "node/shell/snapshot/installs.h"
#include "node/shell/store/backups.h"
#include "node/shell/store/expiry_scan.h"
#include "node/shell/store/move_reader.h"
#include "node/shell/store/read/scans.h"
#include "node/shell/store/stores.h"
#include "node/shell/store/verify.h"
#include "node/shell/threads/main_loop.h"
#include "node/shell/wal/disk.h"
#include "node/shell/wal/log_trim.h"
#include "node/shell/wal/logread.h"
#include "node/store/store_env.h"
#include "proto/auth/rights.h"
#include "proto/base/log.h"
#include "rpc/conn_backlog.h"
#include "rpc/net/memory.h"

enum {
    LETTERS_MAX = 1 << 20,
    TICK_MS = 100,
    CLIENT_PENDING_MAX = 48 << 20, /* three of the largest replies */
    CLIENT_READING_MS = 5,         /* then the turn: heartbeats are due */
};

static uint64_t clock_ns(clockid_t id)
{
    struct timespec t;

    clock_gettime(id, &t);
    return (uint64_t)t.tv_sec * 1000000000u + (uint64_t)t.tv_nsec;
}

static uint64_t shift_ns, set_back_ms;
static _Thread_local uint32_t last_us;

void node_clock_shift(void)
{
    /* Below a second. Where in a millisecond it is now is as good as chance. */
    shift_ns = clock_ns(CLOCK_MONOTONIC) % 1000000 * 1000;
}

instant node_now(void)
{
    return (instant){node_now_us().us / 1000u};
}

/* Unlike CLOCK_MONOTONIC, which libuv uses, this clock runs on while the
 * machine is suspended. Leases depend on that. */
wal_instant node_now_us(void)
{
    uint64_t us = (clock_ns(CLOCK_BOOTTIME) + shift_ns) / 1000u;

    last_us = (uint32_t)us;
    return (wal_instant){us};
}

uint32_t node_last_us(void)
{
    return last_us;
}

duration node_cpu_since_last(void)
{
    static _Thread_local uint64_t total_ms;
    uint64_t before_ms = total_ms;
    struct timespec t;

    if (!clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t))
        total_ms = (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
    return MS(total_ms - before_ms);
}

void node_clock_set_back(void)
{
    set_back_ms = MIN_OF(UINT64_C(86400000) * 365 * 20, node_wall_ms() / 2);
}

uint64_t node_wall_ms(void)
{
    return clock_ns(CLOCK_REALTIME) / 1000000u - set_back_ms;
}

void node_die(const char *what, const char *detail)
{
    log_error("node_dies", "what=%s detail=\"%s\"", what, detail);
    log_writer_flush(1000);
    _exit(1);
}

struct loop *loop_of(struct node *n, uint32_t group)
{
    return &n->loops[group % n->n_loops];
}

/* ---- events from other loops ---- */

struct event_post {
    struct post post;
    struct event event;
};

static void run_event(struct loop *to, struct post *p)
{
    struct event_post *e = CONTAINER_OF(p, struct event_post, post);

    e->event.now = node_now();
    if (e->event.type == EVENT_DISK && to->index)
        e->event.disk.loop_cpu = node_cpu_since_last();
    else if (e->event.type == EVENT_DISK) /* either may be late */
        e->event.disk.loop_cpu.ms += node_cpu_since_last().ms;
    loop_step(to, &e->event);
    free(e);
}

void loop_post_event(struct loop *from, struct loop *to,
                     const struct event *e)
{
    struct event_post *p;

    if (from == to) {
        loop_step(to, e);
        return;
    }
    p = xcalloc(1, sizeof *p);
    p->post.run = run_event;
    p->event = *e;
    if (e->type == EVENT_PERSISTED)
        post_later(from, to, &p->post);
    else
        post_to(from, to, &p->post);
}

/* ---- effects ---- */

struct map_post {
    struct post post;
    struct cluster_map *map;
};

static void run_save_map(struct loop *to, struct post *p)
{
    struct map_post *m = CONTAINER_OF(p, struct map_post, post);

    node_save_map(to->node, m->map);
    map_free(m->map);
    free(m);
}

static void save_map(struct loop *l, const struct effect *e)
{
    struct map_post *p = xcalloc(1, sizeof *p);

    p->post.run = run_save_map;
    p->map = e->map_save.give ? e->map_save.map : map_copy(e->map_save.map);
    post_to(l, main_loop(l->node), &p->post);
    main_loop_wait(l); /* the reply to a change must not overtake its map */
}

static void save(struct loop *l, const struct effect *e)
{
    if (e->type == EFFECT_MAP_SAVE)
        save_map(l, e);
    else
        users_save(l->node);
}

static void run_stopped(struct loop *to, struct post *p)
{
    node_loop_stopped(to->node);
    free(p);
}

static void shard_stopped(struct loop *l)
{
    struct post *p;

    if (l->stopped)
        return;
    l->stopped = true;
    p = xcalloc(1, sizeof *p);
    p->run = run_stopped;
    post_to(l, main_loop(l->node), p);
}

struct group_post {
    struct post post;
    uint32_t group;
};

static void run_rewrite(struct loop *to, struct post *p)
{
    struct group_post *g = CONTAINER_OF(p, struct group_post, post);

    relief_rewrite(to->node, g->group);
    free(g);
}

static void rewrite(struct loop *l, const struct effect *e)
{
    struct group_post *p = xcalloc(1, sizeof *p);

    p->post.run = run_rewrite;
    p->group = e->group;
    post_to(l, main_loop(l->node), &p->post);
}

/* A worker walks over a view of a store. */
static void walk(struct loop *l, const struct effect *e)
{
    if (e->type == EFFECT_SCAN && e->scan.backup)
        backups_serve(l, e);
    else if (e->type == EFFECT_SCAN && e->scan.archive)
        image_reader_begin(l, e);
    else if (e->type == EFFECT_SCAN || e->type == EFFECT_VIEW_SCAN)
        scans_begin(l, e);
    else if (e->type == EFFECT_VIEW_PIN || e->type == EFFECT_VIEW_UNPIN)
        scans_pin(l, e);
    else if (e->type == EFFECT_COPY)
        move_reader_begin(l, e);
    else if (e->type == EFFECT_EVALUATE)
        scripts_evaluate(l, e);
    else if (e->type == EFFECT_DUE)
        expiry_scan_begin(l, e);
    else
        verify_begin(l, e);
}

static void tell_doors(struct loop *l, const struct effect *e)
{
    if (e->type == EFFECT_REPLY)
        frontends_reply(l, e);
    else if (e->type == EFFECT_WATCH)
        frontends_watch_part(l, e);
    else
        frontends_publish(l, e);
}

static void persist(struct loop *l, const struct effect *e)
{
    if (e->type == EFFECT_PERSIST_ENTRIES)
        stores_ahead(l, e);
    disk_persist(l, e);
}

static void checkpoint(struct loop *l, const struct effect *e)
{
    if (e->type == EFFECT_CHECKPOINT)
        checkpoints_make(l, e);
    else if (e->type == EFFECT_CHECKPOINT_DROP)
        checkpoints_drop(l, e);
    else
        checkpoints_serve(l, e);
}

static void carry_out(struct loop *l, const struct effect *e)
{
    switch (e->type) {
    case EFFECT_PERSIST_ENTRIES:
    case EFFECT_PERSIST_VOTE:
    case EFFECT_PERSIST_TRUNCATE:
    case EFFECT_RELEASE:
        persist(l, e);
        break;
    case EFFECT_SEND:
        links_send(l, e->send.node, e->send.shard, e->send.channel,
                   e->send.number, e->send.items);
        break;
    case EFFECT_BREAK:
        links_break(l, e);
        break;
    case EFFECT_FETCH:
        fetch_job_start(l, e);
        break;
    case EFFECT_APPLY:
        stores_apply(l, e);
        break;
    case EFFECT_READ:
        if (!frontends_hold_read(l, e))
            stores_read(l, e);
        break;
    case EFFECT_SCAN:
    case EFFECT_VIEW_PIN:
    case EFFECT_VIEW_SCAN:
    case EFFECT_VIEW_UNPIN:
    case EFFECT_COPY:
    case EFFECT_DUE:
    case EFFECT_DIGEST:
    case EFFECT_EVALUATE:
        walk(l, e);
        break;
    case EFFECT_NOTE_DAMAGE:
    case EFFECT_SET_ASIDE:
        verify_carry_out(l, e);
        break;
    case EFFECT_REPLY:
    case EFFECT_WATCH:
    case EFFECT_PUBLISH:
        tell_doors(l, e);
        break;
    case EFFECT_FLUSH:
        stores_flush(l, e);
        break;
    case EFFECT_LOG_READ:
        logread_entries(l, e);
        break;
    case EFFECT_CHECKPOINT:
    case EFFECT_CHECKPOINT_DROP:
    case EFFECT_SERVE_CHUNK:
        checkpoint(l, e);
        break;
    case EFFECT_INSTALL_BEGIN:
    case EFFECT_INSTALL_CHUNK:
    case EFFECT_INSTALL_COMMIT:
        installs_carry_out(l, e);
        break;
    case EFFECT_MAP_SAVE:
    case EFFECT_ACCESS_SAVE:
        save(l, e);
        break;
    case EFFECT_RESTART:
        stores_restart_wanted(l, e);
        break;
    case EFFECT_REWRITE:
        rewrite(l, e);
        break;
    case EFFECT_DROPPED:
        replicas_dropped(l, e->group);
        break;
    case EFFECT_STOPPED:
        shard_stopped(l);
        break;
    }
}

/* Those of several groups wait for their memory together. */
static void expect_writes(struct loop *l)
{
    for (unsigned i = 0; i < l->fx.n; i++) {
        const struct effect *e = &l->fx.v[i];
        if (e->type == EFFECT_PERSIST_ENTRIES && l == main_loop(l->node))
            wal_expect(l->node->journal.wal, e->group);
        else if (e->type == EFFECT_APPLY)
            stores_expect_apply(l, e->group);
    }
}

/* Charges the time since `began_us` to the reads' budget. Returns the time. */
static uint64_t charge_read(struct loop *l, uint64_t began_us)
{
    uint64_t now_us = node_now_us().us;

    read_queue_charge(l->shard, now_us - began_us);
    return now_us;
}

void loop_drain(struct loop *l)
{
    unsigned expected = 0; /* effects in front of it */
    uint64_t began_us = 0; /* consecutive reads share a look at the clock */

    if (l->draining)
        return; /* whoever carries out, further up, goes on with them */
    l->draining = true;
    expect_writes(l);
    for (unsigned i = 0; i < l->fx.n; i++) {
        struct effect one = l->fx.v[i]; /* the vector may move */
        bool reads = one.type == EFFECT_READ || one.type == EFFECT_SCAN;
        if (one.type == EFFECT_READ && read_queue_defers(l->shard, &one))
            continue;
        if (reads && !began_us)
            began_us = node_now_us().us;
        if (one.type == EFFECT_READ && i >= expected)
            expected = i + stores_expect(l, &l->fx.v[i], l->fx.n - i);
        carry_out(l, &one);
        began_us = reads ? charge_read(l, began_us) : 0;
    }
    l->fx.n = 0;
    l->draining = false;
    if (!l->batching)
        post_flush(l);
}

/* Every event goes to the shard by this: it is counted, and has its time. */
static void step(struct loop *l, const struct event *e)
{
    struct request q;
    struct event stamped;

    vitals_stamp(l->shard, last_us);
    if (e->type == EVENT_REQUEST) {
        q = *e->request;
        meter_request(&l->meter, &q, last_us);
        stamped = *e;
        stamped.request = &q;
        e = &stamped;
    } else if (e->type == EVENT_READ && e->read.status == STATUS_CANCELLED) {
        meter_cancelled(&l->meter);
    }
    shard_step(l->shard, e, &l->fx);
}

void loop_step_replies(struct loop *l, const struct event *e)
{
    unsigned begin = l->fx.n, kept = l->fx.n;

    assert(l->draining);
    if (!l->shard)
        return;
    step(l, e);
    for (unsigned i = begin; i < l->fx.n; i++) {
        struct effect one = l->fx.v[i];
        if (one.type == EFFECT_REPLY && one.reply.op != OP_WATCH)
            frontends_reply(l, &one);
        else
            l->fx.v[kept++] = one;
    }
    l->fx.n = kept;
}

void loop_read(struct loop *l, const struct effect *e)
{
    bool inside = l->draining;
    uint64_t began_us = node_now_us().us;

    l->draining = true;
    stores_read(l, e);
    charge_read(l, began_us);
    l->draining = inside;
    if (!inside)
        loop_drain(l);
}

void loop_step(struct loop *l, const struct event *e)
{
    if (!l->shard)
        return;
    step(l, e);
    if (!l->draining) /* else it is further up the stack and goes on */
        loop_drain(l);
}

void loop_begin(struct loop *l)
{
    l->shard = l->prepared;
    l->prepared = NULL;
    frontends_files_changed(l);
    loop_drain(l);
}

/* ---- the turn ---- */

static void arm(struct loop *l)
{
    struct wal *wal = l == main_loop(l->node) ? l->node->journal.wal : NULL;
    instant wake = l->shard ? shard_wake_at(l->shard) : INSTANT_NEVER;
    wal_instant log = wal ? wal_wake_at(wal) : WAL_NEVER;

    if (l->index < l->node->n_loops &&
        (frontends_want_turn(l) || stores_want_turn(l)))
        wake = (instant){0};
    if (log.us != WAL_NEVER.us)
        wake = instant_min(wake, (instant){(log.us + 999) / 1000});
    if (wake.ms == UINT64_MAX) {
        turns_unset(&l->turns);
        return;
    }
    turns_within(&l->turns, instant_since(wake, node_now()).ms);
}

/* The results of scripts that ran on the loop take a second step, so that those
 * of all groups share this turn's frames and its log sync. */
static void step_turn(struct loop *l, struct event *e)
{
    loop_step(l, e);
    if (l->shard && scripts_ran_inline(l)) {
        e->now = node_now();
        loop_step(l, e);
    }
}

/* Loop 0 stalls when the main loop does. The failure detector, Sentinel and
 * /livez take a running loop 0 as proof that frames are being read. */
static void follow_main_loop(struct loop *l)
{
    struct letters in;

    if (!main_loop_is_quiet(l))
        return;
    main_loop_wait(l);
    mailbox_take(l->mailbox, &in); /* frames come before timers (L22) */
    post_receive(l->mailbox, &in, l);
}

static void turn(void *loop)
{
    struct loop *l = loop;
    struct node *n = l->node;
    struct event e = {.type = EVENT_TURN};

    follow_main_loop(l);
    memory_hub_run(l->in_process); /* requests that came over HTTP */
    e.now = node_now();
    e.wall_ms = node_wall_ms();
    post_tell_full(l);
    step_turn(l, &e);
    if (l == main_loop(n)) {
        links_turn(n);
        conn_set_flush(n->peer_conns); /* followers write while we do */
        conn_set_flush(l->conns);
        if (!disk_defers(n) && disk_pump(n)) { /* what waited can go now */
            e.now = node_now();
            step_turn(l, &e);
        }
        conn_set_flush(n->peer_conns);
    }
    while (l->shard && read_queue_resume(l->shard, &l->fx))
        loop_drain(l);
    conn_set_flush(l->conns);
    memory_hub_run(l->in_process); /* their replies */
    frontends_turn(l);
    conn_set_flush(l->conns);
    if (l->stores)
        stores_turn(l);
    if (l->shard)
        scripts_turn(l);
    arm(l);
}

static void turn_without_shard(void *loop)
{
    struct loop *l = loop;
    struct node *n = l->node;

    memory_hub_run(l->in_process); /* input of tunnels */
    post_flush(l);
    links_turn(n);
    conn_set_flush(n->peer_conns);
    if (memory_hub_run(l->in_process)) /* their output */
        conn_set_flush(n->peer_conns);
    disk_pump(n);
    links_flushed(n);
    main_loop_turned(n);
    arm(l);
}

static void before_poll(uv_prepare_t *p)
{
    post_flush(p->data);
}

static void sample_overload(struct loop *l, instant now)
{
    struct queue_waits waits[WAIT_CAUSES] = {0};

    if (!overload_is_due(&l->overload, now))
        return;
    vitals_add_waits(l->shard, waits);
    overload_sample(&l->overload, waits, now);
}

static void on_tick(uv_timer_t *t)
{
    struct loop *l = t->data;

    l->ticks++;
    if (l == main_loop(l->node))
        installs_set_rates(l->node);
    if (l->index == l->node->n_loops)
        return;
    if (!l->index) {
        users_tick(l->node);
        ignored_settings_tick(l);
    }
    top_meter_tick(&l->top, node_now());
    frontends_tick(l);
    if (l->shard) {
        sample_overload(l, node_now());
        stores_tick(l);
        store_env_lend(l->node->env, &l->borrowed_bytes,
                       evictor_bytes(l->shard));
    }
    checkpoints_tick(l);
    installs_tick(l);
    footprint_meter_tick(l);
}

/* ---- life ---- */

void loop_init(struct loop *l, struct node *n, unsigned index)
{
    struct conn_options clients = conn_options_default();

    l->node = n;
    l->index = index;
    if (l != main_loop(n)) {
        if (uv_loop_init(&l->own))
            node_die("loop", "cannot make one");
        l->uv = &l->own;
    } else {
        l->uv = uv_default_loop();
    }
    l->mailbox = mailbox_new(l->uv, LETTERS_MAX, post_receive, l);
    if (!l->mailbox)
        node_die("mailbox", uv_strerror(uv_translate_sys_error(errno)));
    l->in_process = memory_hub_new(l->uv);
    uv_timer_init(l->uv, &l->tick);
    l->tick.data = l;
    uv_timer_start(&l->tick, on_tick, TICK_MS, TICK_MS);
    if (index == n->n_loops) {
        turns_init(&l->turns, l->uv, turn_without_shard, l);
        uv_prepare_init(l->uv, &l->before_poll);
        l->before_poll.data = l;
        uv_prepare_start(&l->before_poll, before_poll);
        return;
    }
    clients.pending_max = CLIENT_PENDING_MAX;
    clients.reading_ms = CLIENT_READING_MS;
    clients.payload_max = LARGE_FRAME_PAYLOAD_MAX; /* see native/auth.c */
    clients.partial_max = budget(BUDGET_CLIENT_INPUT);
    l->conns = conn_set_new(l->uv, clients);
    conn_set_follow_clock(l->conns, node_last_us);
    if (rights_new(slice_of("", 0), &l->rights) != STATUS_OK)
        node_die("users", "cannot begin without any");
    top_meter_init(&l->top, (uint32_t)node_now_us().us, node_now());
    frontends_make(l);
    l->stores = stores_new(l);
    l->checkpoints = checkpoints_new(l);
    l->installs = installs_new(l);
    l->backups = backups_new(l);
    turns_init(&l->turns, l->uv, turn, l);
}
