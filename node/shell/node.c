/* node.c - the process: its loops started, its directory opened, its end. */
#include "node/shell/node.h"

#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/statvfs.h>

#include "node/core/budget.h"
#include "node/shell/bootstrap/bootstrap.h"
#include "node/shell/datadir/damaged_data.h"
#include "node/shell/datadir/doubt.h"
#include "node/shell/datadir/orphan_stores.h"
#include "node/shell/datadir/redis_mode.h"
#include "node/shell/datadir/removed.h"
#include "node/shell/datadir/replicas.h"
#include "node/shell/frontends.h"
#include "node/shell/failpoint.h"
#include "node/shell/log/log_writer.h"
#include "node/shell/peer/join.h"
#include "node/shell/peer/links.h"
#include "node/shell/post.h"
#include "node/shell/resources/memory/memory_limit.h"
#include "node/shell/scripts/scripts.h"
#include "node/shell/security/credential_watch.h"
#include "node/shell/security/password_worker.h"
#include "node/shell/security/plaintext_check.h"
#include "node/shell/security/users.h"
#include "node/shell/start.h"
#include "node/shell/stop.h"
#include "node/shell/systemd.h"
#include "node/shell/threads/main_loop.h"
#include "node/shell/wal/disk.h"
#include "node/shell/wal/log_trim.h"
#include "node/store/store_env.h"
#include "proto/base/log.h"
#include "rpc/conn.h"
#include "rpc/listener.h"

enum {
    TICK_MS = 100,
    DISK_NEAR_BYTES = 512 << 20, /* more than is written in a second */
    COPY_MARGIN_BYTES = 32 << 20, /* a group's unflushed log */
};

/* ---- the map ---- */

struct map_post {
    struct post post;
    struct cluster_map *map;
};

static void run_map(struct loop *to, struct post *p)
{
    struct map_post *m = CONTAINER_OF(p, struct map_post, post);
    struct event e = {.type = EVENT_MAP, .now = node_now()};

    e.map.map = m->map;
    loop_step(to, &e);
    map_free(m->map);
    free(m);
}

void node_seal(struct node *n, unsigned level)
{
    const enum status st = datadir_seal(&n->dir, level);

    if (st != STATUS_OK)
        node_die("directory_not_sealed", status_text(st));
}

void node_save_map(struct node *n, const struct cluster_map *map)
{
    if (!n->dir.map || map->epoch <= n->dir.map->epoch)
        return;
    if (removed_by(n, map)) {
        removed_end(n);
        return;
    }
    node_seal(n, map->level);
    /* The file is for cold starts; the truth is in the meta group. */
    n->map_unsaved = disk_is_stalled(n->disk) ||
                     datadir_save_map(&n->dir, map) != STATUS_OK;
    if (n->map_unsaved) {
        log_error("map_not_saved", "epoch=%" PRIu64, map->epoch);
        map_free(n->dir.map);
        n->dir.map = map_copy(map);
    }
    replicas_rename(n);
    users_follow_map(n, map);
    for (unsigned i = 0; i < n->n_loops; i++) {
        struct map_post *p = xcalloc(1, sizeof *p);
        p->post.run = run_map;
        p->map = map_copy(map);
        main_loop_deliver(&n->loops[i], &p->post);
    }
    links_follow_map(n);
    replicas_follow(n);
}

static unsigned clients_wanted(const struct node *n)
{
    uint64_t fitting = memory_limit_plan()->clients;

    return n->o.conns_max ? n->o.conns_max
                          : (unsigned)MIN_OF(fitting, (uint64_t)CLIENTS_MAX);
}

/* On loop 0, whose HTTP frontend reads them for each request. All loops read
 * `native` when they accept a client, so that is accessed atomically. */
static void set_files(struct loop *first, void *files)
{
    const struct openfiles *from = files;
    struct openfiles *to = &first->node->files;

    to->store = from->store;
    to->redis = from->redis;
    to->http = from->http;
    to->peers = from->peers;
    __atomic_store_n(&to->native, from->native, __ATOMIC_RELAXED);
}

void node_divide_files(struct node *n, unsigned stores)
{
    unsigned clients = clients_wanted(n);
    struct openfiles files =
        n->o.http_listen.host[0]
            ? openfiles_divide_http(n->files_limit, n->n_loops, stores, clients,
                                    n->o.http_api)
            : openfiles_divide(n->files_limit, n->n_loops, stores, clients);

    main_loop_call(n, set_files, &files);
    store_env_limit_files(n->env, n->files.store);
}

bool node_has_fewer_clients(const struct node *n, char *text, size_t size)
{
    struct openfiles f = n->files;

    if (!n->o.redis_listen.host[0])
        f.redis = UINT_MAX; /* nobody misses them */
    return openfiles_cut(&f, n->files_limit, clients_wanted(n), text, size);
}

void node_tell_limits(const struct node *n)
{
    char text[200];

    if (!node_has_fewer_clients(n, text, sizeof text))
        return;
    if (n->o.conns_max)
        log_warn("fewer_clients", "why=\"%s\"", text);
    else /* nobody has asked for so many */
        log_info("fewer_clients", "why=\"%s\"", text);
}

/* ---- ticks of the main loop ---- */

static uint64_t history_bytes(const struct node_options *o, uint64_t disk_bytes)
{
    enum { DISK_SHARE = 10 };

    if (o->disk_quota_bytes)
        disk_bytes = MIN_OF(disk_bytes, o->disk_quota_bytes);
    return o->history_bytes ? o->history_bytes : disk_bytes / DISK_SHARE;
}

/* Is there too little free space where the data is? Who cannot be asked leaves
 * it at what was known; and a little more has to be there for it to be over, as
 * leaderships move with it. */
static bool disk_low(struct node *n)
{
    uint64_t least = n->o.disk_reserve_bytes;
    uint64_t free;
    struct statvfs v;

    if (statvfs(n->dir.path, &v))
        return n->disk_low;
    free = (uint64_t)v.f_bavail * v.f_frsize;
    n->history_bytes = history_bytes(&n->o, (uint64_t)v.f_blocks * v.f_frsize);
    /* At least one byte: 0 is unknown. */
    n->disk_free = MAX_OF(usage_room(&n->usage, free), UINT64_C(1));
    n->disk_by_quota = n->disk_free < free;
    least += n->disk_low ? least / 8 : 0;
    /* Who is far from it need not ask what the stores would take. */
    n->disk_near = n->disk_free < least + DISK_NEAR_BYTES +
                                      store_env_needs_max(n->env) / 2 * 3;
    n->disk_needs = n->disk_near ? store_env_needs(n->env) : 0;
    /* What was copied last is still to be flushed, and may begin a segment. */
    n->disk_short =
        n->disk_free < least + n->disk_needs + n->disk_needs / 2 +
                           COPY_MARGIN_BYTES + n->wal_options.segment_bytes;
    return n->disk_free < least + n->disk_needs;
}

static void on_tick(uv_timer_t *t)
{
    struct node *n = t->data;
    struct loop *main = main_loop(n);
    struct event e = {.type = EVENT_DISK, .now = node_now()};

    log_writer_flush(0);
    links_tick(n);
    doubt_tick(n);
    certificates_tick(n);
    join_tick(n);
    bootstrap_tick(n);
    memory_limit_tick();
    if (!n->journal.wal)
        return;
    /* A fast disk takes more than the reserve within a second. */
    if (n->disk_near || main->ticks % 10 == 1) {
        usage_tick(&n->usage, main->uv, n->disk_near);
        n->disk_low = disk_low(n);
        store_env_space(n->env, n->disk_low);
    }
    /* A new node's first write waits for its first segment to be made. */
    if (disk_syncs(n->disk))
        e.disk.write_age = MS(disk_write_age_ms(n->disk));
    e.disk.sync_us = disk_sync_us(n->disk);
    e.disk.sync_age = MS(disk_sync_age_ms(n->disk));
    e.disk.loop_cpu = node_cpu_since_last();
    e.disk.nearly_full = n->disk_low || !wal_accepts_entries(n->journal.wal);
    e.disk.short_of_space = n->disk_short;
    e.disk.free_bytes = n->disk_free + damaged_data_bytes(n);
    e.disk.history_bytes = n->history_bytes;
    e.disk.spare_bytes =
        n->disk_free -
        MIN_OF(n->disk_free, n->o.disk_reserve_bytes + n->disk_needs);
    e.disk.pressure = (uint16_t)store_env_tick(n->env);
    e.disk.no_replicas = replicas_full(n);
    e.disk.log_full = !wal_accepts_deletes(n->journal.wal);
    for (unsigned i = 0; i < n->n_loops; i++)
        loop_post_event(main, &n->loops[i], &e);
    relief_tick(n);
    replicas_tick(n);
    damaged_data_tick(n);
}

/* ---- stopping ---- */

void node_loop_stopped(struct node *n)
{
    if (++n->stopped_loops == n->n_loops && n->stopping)
        uv_stop(main_loop(n)->uv);
}

void node_stop(struct node *n)
{
    struct event e = {.type = EVENT_STOP, .now = node_now()};

    n->stopping = true;
    stop_in_time(n);
    systemd_stopping();
    if (!n->loops[0].shard) {
        uv_stop(main_loop(n)->uv);
        return;
    }
    for (unsigned i = 0; i < n->n_loops; i++)
        loop_post_event(main_loop(n), &n->loops[i], &e);
}

static void on_signal(uv_signal_t *s, int number)
{
    struct node *n = s->data;

    if (n->stopping) {
        log_warn("node_stop_again", "signal=%d", number);
        uv_stop(main_loop(n)->uv);
        return;
    }
    log_info("node_stopping", "signal=%d", number);
    node_stop(n);
}

static void on_hangup(uv_signal_t *s, int number UNUSED)
{
    certificates_reload(s->data);
}

/* ---- the other loops' threads ---- */

static void loop_thread(void *arg)
{
    struct loop *l = arg;
    char name[16];

    snprintf(name, sizeof name, "loop-%u", l->index);
    prctl(PR_SET_NAME, name);
    if (l->prepared)
        loop_begin(l);
    uv_run(l->uv, UV_RUN_DEFAULT);
    stop_loop(l);
}

/* ---- the process ---- */

static bool listen_all(struct node *n)
{
    char error[LISTENER_ERROR_SIZE];
    bool ok = !n->o.peer_listen.host[0] || links_listen(n, error);

    for (unsigned i = 0; ok && i < n->n_loops; i++)
        ok = frontends_listen(&n->loops[i], error);
    if (!ok)
        log_writer_fatal(error);
    return ok;
}

static void start_main_handles(struct node *n, uv_timer_t *tick)
{
    uv_loop_t *uv = main_loop(n)->uv;

    uv_timer_init(uv, tick);
    tick->data = n;
    uv_timer_start(tick, on_tick, TICK_MS, TICK_MS);
    uv_signal_init(uv, &n->sigterm);
    n->sigterm.data = n;
    uv_signal_start(&n->sigterm, on_signal, SIGTERM);
    systemd_answer_hangups(uv);
    uv_signal_init(uv, &n->sigint);
    n->sigint.data = n;
    uv_signal_start(&n->sigint, on_signal, SIGINT);
    uv_signal_init(uv, &n->sighup);
    n->sighup.data = n;
    uv_signal_start(&n->sighup, on_hangup, SIGHUP);
}

static void announce(struct node *n)
{
    log_info("node_ready",
             "client=%s peer=%s node=%u state=%s boot=%" PRIu64
             " threads=%u fsync_us=%.0f",
             n->o.client_advertise, n->o.peer_advertise, n->id,
             init_state_name(n->dir.init), n->dir.lineage.starts, n->n_loops,
             n->dir.fsync_us);
    node_tell_limits(n);
    systemd_ready();
}

static void make_loops(struct node *n)
{
    const struct memory_plan *memory = memory_limit_plan();
    struct store_env_options o = {.cache_bytes = memory->store.blocks,
                                  .row_cache_bytes = memory->store.rows,
                                  .cache_grows = !n->o.cache_bytes,
                                  .write_rate_bytes = n->o.compaction_rate,
                                  .node_flush_bytes = memory->store.tables};
    struct conn_options peers = conn_options_default();

    if (FAILPOINT_SCALE > 1)
        o.group_flush_bytes = (16u << 20) / FAILPOINT_SCALE;
    n->n_loops = n->o.threads ? n->o.threads : 1;
    o.compaction_threads =
        n->o.compaction_threads ? n->o.compaction_threads : n->n_loops;
    o.flush_threads = (n->n_loops + 1) / 2;
    n->env = store_env_new(&o);
    n->transaction_bytes_max = memory->transaction;
    n->main_index = n->n_loops > 1 ? n->n_loops : 0;
    n->loops = xcalloc(n->main_index + 1, sizeof *n->loops);
    for (unsigned i = 0; i <= n->main_index; i++)
        loop_init(&n->loops[i], n, i);
    peers.pending_max = 64u << 20;
    peers.payload_max = LARGE_FRAME_PAYLOAD_MAX;
    peers.partial_max = budget(BUDGET_PEER_INPUT);
    peers.gate_reads = false; /* both ends ask */
    n->peer_conns = conn_set_new(main_loop(n)->uv, peers);
    n->links = links_new(n);
    n->disk = disk_new(n);
    n->secrets = password_worker_new();
    n->scripts = scripts_new();
    usage_init(&n->usage, n->dir.path, n->o.disk_quota_bytes);
    n->files_limit = openfiles_raise();
    node_divide_files(n, 0);
}

static enum status open_directory(struct node *n, char *error)
{
    const struct node_options *o = &n->o;
    enum status st = datadir_open_at(&n->dir, o->data, o->unsafe_disk,
                                     o->peer_advertise, error);

    if (st != STATUS_DISK_FULL)
        return st;
    if (datadir_lock(&n->dir, error) == STATUS_OK)
        orphan_stores_make_room(n);
    datadir_close(&n->dir);
    return datadir_open_at(&n->dir, o->data, o->unsafe_disk, o->peer_advertise,
                           error);
}

static bool settle_redis_mode(struct node *n, char *error)
{
    struct node_options *o = &n->o;

    if (o->redis_keeps_mode &&
        redis_mode_recall(&n->dir, &o->redis_standalone, error) != STATUS_OK)
        return false;
    redis_mode_record(&n->dir, o->redis_standalone);
    return true;
}

static void never_accepts(struct listener *, struct stream *, void *)
{
}

/* Does without the default replica ports if another program has one of them. */
static void settle_replica_port(struct node *n)
{
    struct node_options *o = &n->o;
    struct address at[] = {o->redis_listen, o->redis_cluster_listen};
    char error[LISTENER_ERROR_SIZE];

    for (unsigned i = 0; i < ARRAY_LEN(at) && at[i].host[0]; i++) {
        at[i].port = (uint16_t)(o->redis_replica_port + i);
        struct listener *l = listener_new(
            main_loop(n)->uv, &(struct listener_options){.address = at[i]},
            never_accepts, nullptr, error);
        listener_free(l);
        if (!l) {
            log_warn("no_replica_port", "why=\"%s\"", error);
            o->redis_replica_port = 0;
            return;
        }
    }
}

int node_run(const struct node_options *o)
{
    struct node *n = xcalloc(1, sizeof *n);
    uv_timer_t tick;
    char error[DATADIR_ERROR_SIZE];

    n->o = *o;
    if (open_directory(n, error) != STATUS_OK)
        goto refuse;
    n->exposed = plaintext_check_start(o);
    if (removed_earlier(n)) {
        datadir_close(&n->dir);
        free(n);
        return 0;
    }
    if (!memory_limit_start(o, n->dir.init == INIT_STATE_BLANK, error,
                            sizeof error) ||
        !doubt_decide(n, error) || !settle_redis_mode(n, error))
        goto refuse;
    slow_log_init(&n->slow_log, o->slow_us);
    n->credentials = credential_watch_new();
    make_loops(n);
    if (o->redis_replica_optional)
        settle_replica_port(n);
    if (links_load(n, error) != STATUS_OK || !certificates_start(n, error) ||
        users_open(n, error) != STATUS_OK)
        goto refuse;
    start_main_handles(n, &tick);
    if (n->dir.init == INIT_STATE_ACTIVE && n->dir.map &&
        start_replicas(n, error) != STATUS_OK)
        goto refuse;
    if (!listen_all(n))
        return 1;
    n->started_ms = node_now().ms; /* uptime: since peers could call it */
    main_loop_start(n);
    for (unsigned i = 0; i < n->main_index; i++)
        if (uv_thread_create(&n->loops[i].thread, loop_thread, &n->loops[i]))
            node_die("thread", "cannot start");
    main_loop_call(n, NULL, NULL); /* loop 0 has begun, if on its own thread */
    if (main_loop(n)->prepared)
        loop_begin(main_loop(n));
    links_follow_map(n);
    if (n->loops[0].shard)
        replicas_follow(n);
    announce(n);
    join_start(n);
    uv_run(main_loop(n)->uv, UV_RUN_DEFAULT);
    stop_node(n);
    return 0;
refuse:
    log_writer_fatal(error);
    return 1;
}
