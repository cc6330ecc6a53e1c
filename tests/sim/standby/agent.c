/* agent.c - two rival agents per region, which ship or follow by their
 * cluster's role; see world.h.
 *
 * During storms they crash, pause beyond their lease and lose their spool.
 * Transfers fail, and finish in any order. */
#include "client/agent/follower.h"
#include "tests/sim/standby/world.h"

enum {
    AGENTS = 2,
    STATUS_MS = 150,
    IDLE_STATUS_MS = 900, /* lets the meta group's replicas become equal */
    TROUBLE_MS = 4000,
};

/* It takes effect at one moment, and its result arrives later. */
struct transfer {
    enum { TRANSFER_NONE, TRANSFER_SENT, TRANSFER_DONE } phase;
    struct follower_transfer request;
    enum status status;
    struct buf bytes;
};

struct standby_agent {
    struct region *g;
    uint64_t id;
    uint64_t paused_until, status_at;
    struct exchange status;
    struct shipping *shipping;

    struct follower *follower;
    struct cluster_map *map;
    struct mem_table spool;
    struct exchange requests[FOLLOWER_REQUESTS_MAX];
    struct transfer transfers[FOLLOWER_TRANSFERS_MAX];
};

/* ---- following ---- */

static const char *spool_put(void *spool, const char *name, struct slice bytes)
{
    bucket_put(spool, name, bytes);
    return NULL;
}

static bool spool_get(void *spool, const char *name, struct buf *out)
{
    struct slice bytes;

    if (!bucket_get(spool, name, &bytes))
        return false;
    buf_append(out, bytes.data, bytes.size);
    return true;
}

static const char *spool_sync(void *spool UNUSED)
{
    return NULL;
}

static void spool_clear(void *spool)
{
    mem_table_release(spool);
}

static void start_following(struct standby_agent *a)
{
    /* Rivals split differently, and small pages leave slots open. */
    const struct follower_options options = {
        .agent = a->id, .poll = MS(40),
        .page_bytes = (size_t)512 << world_below(a->g->w, 6),
        .spool = {spool_put, spool_get, spool_clear, spool_sync, &a->spool}};

    a->map = map_copy(a->g->map);
    a->follower = follower_new(a->map, &options);
}

static void stop_following(struct standby_agent *a)
{
    if (!a->follower)
        return;
    follower_free(a->follower);
    map_free(a->map);
    a->follower = NULL;
    for (unsigned i = 0; i < FOLLOWER_REQUESTS_MAX; i++)
        exchange_cancel(&a->requests[i]);
    for (unsigned i = 0; i < FOLLOWER_TRANSFERS_MAX; i++)
        buf_release(&a->transfers[i].bytes);
    memset(a->transfers, 0, sizeof a->transfers);
}

static enum status perform(struct region *g, struct transfer *t)
{
    struct world *w = g->w;

    if (g->c->now < g->offline_until)
        return STATUS_IO_ERROR;
    if (t->request.kind == FOLLOWER_CREATE)
        bucket_put_marker(w, t->request.name);
    if (w->storm && !world_below(w, 200))
        return STATUS_IO_ERROR;
    if (t->request.kind == FOLLOWER_LIST)
        bucket_list(&w->bucket, t->request.name.text, &t->bytes);
    if (t->request.kind == FOLLOWER_GET &&
        !spool_get(&w->bucket, t->request.name.text, &t->bytes))
        return STATUS_NOT_FOUND;
    return STATUS_OK;
}

static void advance_transfer(struct standby_agent *a, struct transfer *t)
{
    if (!t->phase || world_below(a->g->w, 2))
        return;
    if (t->phase == TRANSFER_SENT) {
        t->status = perform(a->g, t);
        t->phase = TRANSFER_DONE;
        return;
    }
    t->phase = TRANSFER_NONE;
    follower_transferred(a->follower, t->request.ticket, t->status,
                         t->status ? slice_str("failed")
                                   : buf_slice(&t->bytes));
    buf_release(&t->bytes);
}

static void follow(struct standby_agent *a)
{
    struct follower_transfer transfer;
    struct follower_request q;

    for (unsigned i = 0; i < FOLLOWER_REQUESTS_MAX; i++)
        if (a->requests[i].id && exchange_done(&a->requests[i], a->g))
            follower_reply(a->follower, i, a->requests[i].status,
                           a->requests[i].value);
    for (unsigned i = 0; i < FOLLOWER_TRANSFERS_MAX; i++)
        advance_transfer(a, &a->transfers[i]);
    follower_advance(a->follower, (instant){a->g->c->now});
    while (follower_next_request(a->follower, &q))
        exchange_send(&a->requests[q.ticket], a->g, q.group, q.op, q.value);
    while (follower_next_transfer(a->follower, &transfer))
        a->transfers[transfer.ticket] =
            (struct transfer){.phase = TRANSFER_SENT, .request = transfer};
    if (follower_is_over(a->follower))
        stop_following(a);
}

/* ---- the main loop ---- */

static void on_status(struct standby_agent *a)
{
    struct standby_status s;

    region_must(a->g, standby_status_decode(a->status.value, &s));
    if (s.archive.agent && s.archive.agent != a->id) {
        shipping_reset(a->shipping);
        a->status_at += IDLE_STATUS_MS;
    } else if (s.role.kind != CLUSTER_STANDBY) {
        shipping_control(a->shipping, &s);
    } else if (!s.loading) {
        shipping_reset(a->shipping);
        start_following(a);
    }
}

static void crash(struct standby_agent *a)
{
    stop_following(a);
    shipping_reset(a->shipping);
    exchange_cancel(&a->status);
}

static void disturb(struct standby_agent *a)
{
    struct world *w = a->g->w;
    uint64_t pause_ms = world_below(w, 40) ? 700 : 2 * ARCHIVE_LEASE_MS;

    if (world_below(w, 2))
        crash(a);
    if (!world_below(w, 4))
        spool_clear(&a->spool);
    /* Ending its lease early lets the rival overlap with it. */
    if (world_below(w, 2)) {
        exchange_archive(&a->status, a->g,
                         (struct archive_request){.kind = ARCHIVE_RESIGN,
                                                  .agent = a->id});
        exchange_cancel(&a->status);
        pause_ms += 2000;
    }
    a->paused_until = a->g->c->now + world_below(w, pause_ms);
}

static void tick(struct standby_agent *a)
{
    static const struct standby_request status = {.kind = STANDBY_STATUS};
    struct region *g = a->g;

    if (g->map->restoring) {
        loading_tick(g, a->id);
    } else if (a->follower) {
        follow(a);
    } else if (exchange_done(&a->status, g) && !a->status.status) {
        on_status(a);
    } else if (!a->status.id && g->c->now >= a->status_at) {
        a->status_at = g->c->now + (g->w->idle ? IDLE_STATUS_MS : STATUS_MS);
        exchange_standby(&a->status, g, &status);
    }
    shipping_tick(a->shipping);
    if (world_strikes(g->w, TROUBLE_MS))
        disturb(a);
}

void agents_tick(struct region *g)
{
    if (g->c->now >= g->offline_until && world_strikes(g->w, 5 * TROUBLE_MS))
        g->offline_until = g->c->now + world_below(g->w, TROUBLE_MS);
    for (unsigned i = 0; i < AGENTS; i++)
        if (!g->w->storm || g->c->now >= g->agents[i].paused_until)
            tick(&g->agents[i]);
}

void agents_start(struct region *g)
{
    g->agents = xcalloc(AGENTS, sizeof *g->agents);
    for (unsigned i = 0; i < AGENTS; i++)
        g->agents[i] = (struct standby_agent){
            .g = g, .id = i + 1, .shipping = shipping_new(g, i + 1)};
}

void agents_free(struct region *g)
{
    for (unsigned i = 0; i < AGENTS; i++) {
        crash(&g->agents[i]);
        spool_clear(&g->agents[i].spool);
        free(g->agents[i].shipping);
    }
    free(g->agents);
}
