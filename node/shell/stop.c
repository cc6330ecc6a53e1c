/* stop.c - the end of the process, once leaderships are handed over.
 *
 * First what clients have asked for is answered, while the other nodes are
 * still connected: it may have been executed, or be with a new leader. Nothing
 * new is begun meanwhile.
 *
 * Then replies that were made leave, the log and the stores are brought to
 * disk, and the process ends as it is. Nothing is freed: workers may still be
 * reading, for minutes on a slow disk, and what they hold has to last as long
 * as they do.
 *
 * What was acknowledged is in the log already, so a stop may be cut short like
 * by a kill: the next start has more to replay. STOP_MS is less than what init
 * systems and deploy/down wait.
 *
 * Builds that look for leaks do free everything, if no worker is left. */
#include "node/shell/stop.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "node/shell/cold/read_pool.h"
#include "node/shell/datadir/damaged_data.h"
#include "node/shell/datadir/replicas.h"
#include "node/shell/frontends.h"
#include "node/shell/failpoint.h"
#include "node/shell/log/log_writer.h"
#include "node/shell/node.h"
#include "node/shell/peer/links.h"
#include "node/shell/post.h"
#include "node/shell/scripts/scripts.h"
#include "node/shell/security/credential_watch.h"
#include "node/shell/security/password_worker.h"
#include "node/shell/store/stores.h"
#include "node/shell/threads/main_loop.h"
#include "node/shell/wal/disk.h"
#include "node/shell/wal/log_trim.h"
#include "proto/base/log.h"
#include "rpc/conn.h"

enum {
    STOP_MS = 15000,
    ANSWERS_MS = 3000,
    REMOVED_ANSWERS_MS = 6000, /* it keeps listening for up to 5 s */
    REPLIES_MS = 2000,
    WORKERS_MS = 2000,
};

#if defined(__SANITIZE_ADDRESS__)
enum { LOOKS_FOR_LEAKS = 1 };
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
enum { LOOKS_FOR_LEAKS = 1 };
#else
enum { LOOKS_FOR_LEAKS = 0 };
#endif
#else
enum { LOOKS_FOR_LEAKS = 0 };
#endif

[[noreturn]] static void end_process(void)
{
    log_writer_flush(1000);
    fflush(NULL);
    _exit(0);
}

/* ---- in time ---- */

static void cut_short(void *node)
{
    const struct node *n = node;
    instant end = instant_add(node_now(), MS(STOP_MS));

    while (!instant_reached(node_now(), end)) /* a signal ends a sleep */
        usleep(10000);
    log_warn("node_stop_cut_short",
             "node=%u after_ms=%d why=\"flushing has not finished; no "
             "acknowledged write is lost, but the next start replays more of "
             "the log\"", n->id, STOP_MS);
    _exit(0); /* without a flush: somebody may hold the lock of a stream */
}

void stop_in_time(struct node *n)
{
    uv_thread_t thread;

    if (uv_thread_create(&thread, cut_short, n))
        log_warn("node_stop_unbounded", "why=\"no thread\"");
}

/* ---- one loop ---- */

/* Run the loop until `left` gives nothing, or for so long. */
static void run_until_none(struct loop *l, unsigned (*left)(struct loop *l),
                           unsigned ms)
{
    instant end = instant_add(node_now(), MS(ms));

    /* Its tick ends the waiting in time. */
    while (left(l) && !instant_reached(node_now(), end))
        uv_run(l->uv, UV_RUN_ONCE);
}

static unsigned clients(struct loop *l)
{
    return conn_set_count(l->conns);
}

static void run_close(struct loop *to, struct post *p)
{
    free(p);
    frontends_stop(to);
    stop_turn(to);
}

static void run_answered(struct loop *main, struct post *p)
{
    free(p);
    atomic_fetch_sub(&main->node->owing, 1);
}

void stop_turn(struct loop *l)
{
    struct post *p;

    if (l->answered || frontends_owe(l))
        return;
    l->answered = true;
    p = xcalloc(1, sizeof *p);
    p->run = run_answered;
    post_to(l, main_loop(l->node), p); /* behind its last messages to peers */
}

static unsigned owing(struct loop *l)
{
    return atomic_load(&l->node->owing);
}

static void answer_clients(struct node *n)
{
    unsigned ms =
        n->dir.init == INIT_STATE_REMOVED ? REMOVED_ANSWERS_MS : ANSWERS_MS;

    atomic_store(&n->owing, n->n_loops);
    for (unsigned i = 0; i < n->n_loops; i++) {
        struct post *p = xcalloc(1, sizeof *p);
        p->run = run_close;
        post_to(main_loop(n), &n->loops[i], p);
    }
    run_until_none(main_loop(n), owing, ms);
    if (owing(main_loop(n)))
        log_warn("clients_not_answered", "after_ms=%u why=\"the outcome of "
                 "their requests is still unknown\"", ms);
}

void stop_loop(struct loop *l)
{
    frontends_stop(l);
    conn_set_finish(l->conns);
    conn_set_flush(l->conns);
    run_until_none(l, clients, REPLIES_MS);
    stores_flush_all(l);
}

/* ---- for those who look for leaks ---- */

static void unref(uv_handle_t *h, void *arg)
{
    (void)arg;
    uv_unref(h);
}

static unsigned workers(struct loop *l)
{
    return (unsigned)uv_loop_alive(l->uv);
}

/* A task posts its result before it stops being pending. */
static unsigned reads(struct loop *l)
{
    return read_pool_pending() || post_waiting(l);
}

static bool finish_work(struct loop *l)
{
    run_until_none(l, reads, WORKERS_MS);
    uv_walk(l->uv, unref, NULL);
    run_until_none(l, workers, WORKERS_MS);
    return !workers(l) && !read_pool_pending();
}

static bool free_loop(struct loop *l)
{
    struct shard *shard = l->shard;

    l->shard = NULL; /* nothing is begun any more */
    if (!finish_work(l))
        return false;
    if (!l->index && !finish_work(main_loop(l->node))) /* it may call loop 0 */
        return false;
    if (shard)
        stores_close(l);
    shard_free(shard);
    frontends_release(l);
    top_meter_release(&l->top);
    effects_release(&l->fx);
    return true;
}

/* The other loops' threads have ended; what they have is ours. */
static bool free_all(struct node *n)
{
    scripts_stop(n->scripts); /* they read what shards and stores have */
    for (unsigned i = n->n_loops; i-- > 0;)
        if (!free_loop(&n->loops[i]))
            return false;
    slow_log_release(&n->slow_log);
    credential_watch_free(n->credentials);
    password_worker_stop(n->secrets);
    disk_stop(n);
    relief_stop(n);
    replicas_free(n);
    damaged_data_free(n);
    datadir_close(&n->dir);
    return true;
}

/* ---- all ---- */

static void run_quit(struct loop *to, struct post *p)
{
    free(p);
    uv_stop(to->uv);
}

static void join_loops(struct node *n)
{
    main_loop_stop(n);
    for (unsigned i = 0; i < n->main_index; i++) {
        struct post *p = xcalloc(1, sizeof *p);
        p->run = run_quit;
        post_to(main_loop(n), &n->loops[i], p);
    }
    for (unsigned i = 0; i < n->main_index; i++)
        uv_thread_join(&n->loops[i].thread);
}

/* What no segment can be made for was never acknowledged; what was applied is
 * in the log already. So a full disk does not keep a node from ending. */
static void settle_log(struct node *n)
{
    enum status st = n->journal.wal ? disk_settle_last(n) : STATUS_OK;

    if (st == STATUS_OK)
        return;
    if (wal_dead(n->journal.wal))
        node_die("log_not_synced", "at stop");
    log_warn("log_not_settled", "bytes=%" PRIu64 " status=%s",
             wal_pending_bytes(n->journal.wal), status_name(st));
}

void stop_node(struct node *n)
{
    if (n->loops[0].shard)
        answer_clients(n);
    n->hurry = true;
    links_stop(n);
    settle_log(n);
    FAILPOINT_PASS(STOP_LOG_SETTLED);
    join_loops(n);
    if (!n->main_index)
        stop_loop(main_loop(n));
    log_info("node_stopped", "node=%u", n->id);
    if (!LOOKS_FOR_LEAKS || !free_all(n))
        end_process();
}
