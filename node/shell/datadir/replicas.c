/* replicas.c - see replicas.h. */
#include "node/shell/datadir/replicas.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "node/core/placement.h"
#include "node/shell/datadir/damaged_data.h"
#include "node/shell/datadir/replica_create.h"
#include "node/shell/datadir/replica_id.h"
#include "node/shell/datadir/salvage_files.h"
#include "node/shell/failpoint.h"
#include "node/shell/node.h"
#include "node/shell/post.h"
#include "node/shell/snapshot/installs.h"
#include "node/shell/store/stores.h"
#include "node/store/store_view.h"
#include "proto/base/log.h"

enum { RETRY_TICKS = 10 };

/* Progress of adding or removing a replica. */
enum step {
    STEP_NONE,
    STEP_ADDING,     /* waiting for its new log to become durable */
    STEP_CREATING,     /* a worker is creating a new group's store */
    STEP_DROPPING,      /* the shard is dropping the replica */
    STEP_FORGETTING, /* the log is forgetting the group */
    STEP_REMOVING,   /* a worker is removing the files */
    STEP_WAITING,    /* the removal failed and will be retried */
};

struct held {
    uint32_t group;
    uint64_t replica, epoch;
    enum step step;
    bool runs;           /* a shard runs the replica */
    bool born;           /* first replica of a new group */
    bool renamed;        /* its new ID from a recovery is not on disk yet */
    uint64_t ticket;     /* the log write that the current step waits for */
    struct store *store; /* taken from the shard; a worker closes it */
    bool closed;         /* `store` is closed, but still has readers */
    bool sound;          /* it ran without trouble until it was dropped */
    struct wal_salvage *salvage; /* its log after a recovery; may be NULL */
};

struct replicas {
    struct held *v; /* at most one for each group */
    unsigned n, cap;
    bool awaits;    /* a replica may be waiting for a log write */
    bool retry;     /* a step failed and must be retried */
    /* Replicas with a lower ID may have had records in the lost part of the
     * log. */
    uint64_t lost_below;
    /* Epoch of the map that set `lost_below`; 0 once that bound is final. */
    uint64_t lost_epoch;
};

static struct replicas *replicas_of(struct node *n)
{
    if (!n->replicas)
        n->replicas = xcalloc(1, sizeof *n->replicas);
    return n->replicas;
}

static struct held *held_of(struct node *n, uint32_t group)
{
    struct replicas *r = replicas_of(n);

    for (unsigned i = 0; i < r->n; i++)
        if (r->v[i].group == group)
            return &r->v[i];
    return NULL;
}

static struct held *add(struct node *n, uint32_t group, uint64_t replica,
                        uint64_t epoch)
{
    struct replicas *r = replicas_of(n);

    if (r->n == r->cap) {
        r->cap = r->cap ? r->cap * 2 : 8;
        r->v = xrealloc(r->v, r->cap * sizeof *r->v);
    }
    r->v[r->n] = (struct held){
        .group = group, .replica = replica, .epoch = epoch};
    return &r->v[r->n++];
}

void replicas_found(struct node *n, uint32_t group, uint64_t replica,
                    uint64_t epoch, bool runs)
{
    add(n, group, replica, epoch)->runs = runs;
}

void replicas_salvaged(struct node *n, uint32_t group, struct wal_salvage *s)
{
    held_of(n, group)->salvage = s;
}

static void drop_salvage(struct held *h)
{
    wal_salvage_free(h->salvage);
    h->salvage = NULL;
}

void replicas_log_lost(struct node *n)
{
    struct replicas *r = replicas_of(n);

    r->lost_below = n->dir.map->next_replica;
    r->lost_epoch = n->dir.map->epoch;
}

void replicas_free(struct node *n)
{
    if (!n->replicas)
        return;
    for (unsigned i = 0; i < n->replicas->n; i++) {
        struct held *h = &n->replicas->v[i];
        h->closed ? store_unref(h->store) : store_close(h->store);
        drop_salvage(h);
    }
    free(n->replicas->v);
    free(n->replicas);
    n->replicas = NULL;
}

/* ---- messages between loops ---- */

struct replica_post {
    struct post post;
    uint32_t group;
    uint64_t replica;
    uint64_t term, vote; /* from the log */
    const char *broken;  /* why it cannot run (static); NULL to start empty */
    bool lost;           /* it is broken because its data is missing */
    struct store *store; /* the store of a dropped replica */
};

static void post_about(struct loop *from, struct loop *to,
                       void (*run)(struct loop *to, struct post *p),
                       struct replica_post about)
{
    struct replica_post *p = xcalloc(1, sizeof *p);

    *p = about;
    p->post.run = run;
    post_to(from, to, &p->post);
}

/* ---- removing a replica ---- */

struct remove_job {
    uv_work_t work;
    struct node *n;
    uint32_t group;
    struct store *store;
    bool closed;
    bool keep; /* keep the data, because the group lacks a replica */
    bool discarded; /* keep it for good: a recovery gave up damaged data */
    uint64_t bytes;
    enum status status;
};

static void remove_work(uv_work_t *w)
{
    struct remove_job *j = w->data;

    j->status = STATUS_BUSY;
    if (!store_close_last(&j->store, &j->closed))
        return;
    if (j->discarded) {
        if (salvage_files_keep(j->n, j->group, true))
            j->status = STATUS_OK;
        return;
    }
    if (j->keep)
        j->status = replica_id_keep(j->n, j->group);
    j->keep &= j->status == STATUS_OK;
    j->bytes = j->keep ? replica_id_kept_bytes(j->n, j->group) : 0;
    if (!j->keep && j->status != STATUS_IO_ERROR)
        j->status = replica_id_remove(j->n, j->group);
}

static void remove_done(uv_work_t *w, int canceled)
{
    struct remove_job *j = w->data;
    struct node *n = j->n;
    struct replicas *r = n->replicas;
    struct held *h = held_of(n, j->group);

    (void)canceled;
    h->store = j->store;
    h->closed = j->closed;
    if (j->status != STATUS_OK) {
        h->step = STEP_WAITING;
        r->retry = true;
    } else {
        if (j->keep)
            damaged_data_add(n, j->group, j->bytes);
        log_info("replica_removed", "group=%u replica=%" PRIu64, h->group,
                 h->replica);
        *h = r->v[--r->n];
        replicas_follow(n);
    }
    free(j);
}

static bool is_discarded(const struct node *n, const struct held *h)
{
    const struct placed p = {.group = h->group, .replica = h->replica,
                             .epoch = h->epoch};

    return !h->sound && placement_was_discarded(n->dir.map, &p);
}

static void remove_files(struct node *n, struct held *h)
{
    struct remove_job *j = xcalloc(1, sizeof *j);

    j->work.data = j;
    j->n = n;
    j->group = h->group;
    j->store = h->store;
    j->closed = h->closed;
    j->discarded = is_discarded(n, h);
    j->keep = !j->discarded && placement_lacks(n->dir.map, h->group);
    h->store = NULL;
    h->step = STEP_REMOVING;
    if (uv_queue_work(main_loop(n)->uv, &j->work, remove_work, remove_done))
        node_die("worker", "cannot queue");
}

static void forget(struct node *n, struct held *h)
{
    struct wal_group_info unused;

    h->step = STEP_FORGETTING;
    n->replicas->awaits = true;
    h->ticket = 0;
    if (wal_group(n->journal.wal, h->group, &unused)) {
        if (is_discarded(n, h))
            salvage_files_link_log(n, h->group);
        h->ticket = wal_forget(n->journal.wal, h->group, node_now_us());
    }
    FAILPOINT_PASS(REPLICA_FORGET_AFTER);
}

static void run_dropped(struct loop *to, struct post *p)
{
    struct replica_post *x = CONTAINER_OF(p, struct replica_post, post);
    struct held *h = held_of(to->node, x->group);

    h->store = x->store;
    h->runs = false;
    forget(to->node, h);
    replicas_durable(to->node);
    free(x);
}

void replicas_dropped(struct loop *l, uint32_t group)
{
    struct replica_post about = {.group = group};

    installs_forget(l, group);
    about.store = stores_take(l, group);
    post_about(l, main_loop(l->node), run_dropped, about);
}

static void run_sound(struct loop *to, struct post *p)
{
    struct replica_post *x = CONTAINER_OF(p, struct replica_post, post);

    held_of(to->node, x->group)->sound = true;
    free(x);
}

static void run_drop(struct loop *to, struct post *p)
{
    struct replica_post *x = CONTAINER_OF(p, struct replica_post, post);

    if (!shard_replica_reason(to->shard, x->group))
        post_about(to, main_loop(to->node), run_sound,
                   (struct replica_post){.group = x->group});
    shard_replica_drop(to->shard, node_now(), x->group, &to->fx);
    loop_drain(to);
    free(x);
}

static void remove_replica(struct node *n, struct held *h)
{
    log_info("replica_goes", "group=%u replica=%" PRIu64 " epoch=%" PRIu64,
             h->group, h->replica, n->dir.map->epoch);
    h->step = STEP_DROPPING;
    h->renamed = false;
    drop_salvage(h);
    if (h->runs)
        post_about(main_loop(n), loop_of(n, h->group), run_drop,
                   (struct replica_post){.group = h->group});
    else
        forget(n, h);
}

/* ---- adding a replica ---- */

static void run_begin(struct loop *to, struct post *p)
{
    struct replica_post *x = CONTAINER_OF(p, struct replica_post, post);
    struct replica_restore r;

    FAILPOINT_PASS(REPLICA_BEGINS);
    placement_restore(&r, x->group, x->replica, x->term, x->vote);
    r.broken = x->broken;
    r.lost = r.store_damaged = x->lost;
    r.refused = to->refused;
    r.raft.doubtful = to->doubtful;
    stores_replace(to, x->group, NULL);
    shard_replica_add(to->shard, node_now(), &r, &to->fx);
    loop_drain(to);
    free(x);
}

static void begin(struct node *n, struct held *h, const char *broken,
                  bool lost)
{
    struct replica_post about = {.group = h->group, .replica = h->replica,
                                 .broken = broken, .lost = lost};
    struct wal_group_info log;

    if (wal_group(n->journal.wal, h->group, &log)) {
        about.term = log.term;
        about.vote = log.vote;
    }
    h->step = STEP_NONE;
    h->runs = true;
    post_about(main_loop(n), loop_of(n, h->group), run_begin, about);
}

bool replicas_full(struct node *n)
{
    return openfiles_need(n->n_loops, replicas_of(n)->n + 1) > n->files_limit;
}

/* Returns true if the open file limit covers all stores, including the new one
 * of `group`. */
static bool has_room(struct node *n, uint32_t group)
{
    char error[DATADIR_ERROR_SIZE];
    unsigned stores = replicas_of(n)->n;

    if (openfiles_need(n->n_loops, stores) <= n->files_limit)
        return true;
    openfiles_explain(n->files_limit, n->n_loops, stores, error,
                      sizeof error);
    log_error("replica_refused", "group=%u why=\"%s\"", group, error);
    return false;
}

static void add_replica(struct node *n, const struct map_group *g,
                        enum placement what)
{
    static const uint8_t none[WAL_INSTALL_ID_BYTES];
    uint64_t replica = map_replica_on(g, n->id)->id;
    uint64_t epoch = n->dir.map->epoch;
    enum status st = replica_id_write(n, g->id, replica, epoch);
    struct held *h;

    if (st != STATUS_OK) {
        if (!replicas_of(n)->retry)
            log_error("replica_not_made", "group=%u why=\"%s\"", g->id,
                      status_text(st));
        n->replicas->retry = true;
        return;
    }
    log_info("replica_comes", "group=%u replica=%" PRIu64 " epoch=%" PRIu64,
             g->id, replica, epoch);
    h = add(n, g->id, replica, epoch);
    if (what == PLACEMENT_LOST) {
        begin(n, h, "its store is missing", true);
    } else if (!has_room(n, g->id)) {
        begin(n, h, "the limit of open files is too low for another replica",
              false);
    } else {
        h->step = STEP_ADDING;
        n->replicas->awaits = true;
        h->born = what == PLACEMENT_BORN;
        h->ticket = wal_reset(n->journal.wal, g->id, h->born, h->born, none,
                              node_now_us());
        if (h->born)
            h->ticket =
                wal_vote(n->journal.wal, g->id, 1, 0, node_now_us());
        FAILPOINT_PASS(REPLICA_LOG_BEGUN);
    }
}

/* ---- new IDs after a recovery ---- */

void replicas_rename(struct node *n)
{
    const struct cluster_map *map = n->dir.map;

    for (unsigned i = 0; n->replicas && i < n->replicas->n; i++) {
        struct held *h = &n->replicas->v[i];
        const struct map_group *g = map_group_find(map, h->group);
        const struct map_replica *row = g ? map_replica_on(g, n->id) : NULL;
        if (!row || row->was != h->replica || h->step != STEP_NONE)
            continue;
        h->replica = row->id;
        h->epoch = map->epoch;
        h->renamed = true;
    }
}

static void write_new_id(struct node *n, struct held *h)
{
    enum status st;

    if (h->salvage) {
        salvage_files_link_log(n, h->group);
        h->ticket =
            wal_salvage_restore(n->journal.wal, h->salvage, node_now_us());
    }
    drop_salvage(h);
    if (h->ticket > wal_durable(n->journal.wal)) {
        n->replicas->retry = true;
        return;
    }
    st = replica_id_rename(n, h->group, h->replica, h->epoch);
    h->renamed = st != STATUS_OK;
    if (!h->renamed) {
        salvage_files_keep(n, h->group, false);
        return;
    }
    log_error("replica_id_not_kept", "group=%u why=\"%s\"", h->group,
              status_text(st));
    n->replicas->retry = true;
}

uint64_t replicas_id(struct node *n, uint32_t group)
{
    const struct held *h = n->replicas ? held_of(n, group) : NULL;

    return h ? h->replica : 0;
}

bool replicas_renaming(struct node *n, uint32_t group)
{
    const struct held *h = n->replicas ? held_of(n, group) : NULL;

    return h && h->renamed;
}

/* ---- following the map ---- */

/* Finalizes `lost_below`, the replica ID below which log records may have been
 * lost. The map read at startup may be an old copy that predates the log, so
 * the bound comes from the first newer map that the cluster sends. */
static void bound_loss(struct replicas *r, const struct cluster_map *map)
{
    if (!r->lost_epoch || map->epoch <= r->lost_epoch)
        return;
    r->lost_below = map->next_replica;
    r->lost_epoch = 0;
}

static enum placed_log log_of(struct node *n, uint32_t group, uint64_t replica)
{
    struct wal_group_info info;

    if (!wal_group(n->journal.wal, group, &info))
        return replica < n->replicas->lost_below ? PLACED_LOG_DAMAGED
                                                 : PLACED_LOG_NONE;
    return info.quarantined ? PLACED_LOG_DAMAGED : placement_log(info.last);
}

void replicas_follow(struct node *n)
{
    struct replicas *r = replicas_of(n);
    const struct cluster_map *map = n->dir.map;

    bound_loss(r, map);
    if (!n->journal.wal || n->stopping || n->map_unsaved ||
        n->dir.lineage.refused)
        return;
    for (unsigned i = 0; i < r->n; i++) {
        struct held *h = &r->v[i];
        struct placed p = {.group = h->group, .replica = h->replica,
                           .epoch = h->epoch, .store = true,
                           .log = PLACED_LOG_FILLED};
        enum placement what = placement_of(map, n->id, &p);
        if (h->step != STEP_NONE)
            continue;
        if (what == PLACEMENT_OLD)
            remove_replica(n, h);
        else if (!h->runs && what != PLACEMENT_LATER)
            begin(n, h,
                  "this node's cluster map was out of date: restart the node",
                  false);
        if (h->renamed)
            write_new_id(n, h);
    }
    for (unsigned i = 0; i < map->n_groups; i++) {
        const struct map_group *g = &map->groups[i];
        struct placed p = {.group = g->id};
        enum placement what;
        if (held_of(n, g->id) || !map_replica_on(g, n->id))
            continue;
        p.log = log_of(n, g->id, map_replica_on(g, n->id)->id);
        what = placement_of(map, n->id, &p);
        if (what == PLACEMENT_EMPTY || what == PLACEMENT_LOST ||
            what == PLACEMENT_BORN)
            add_replica(n, g, what);
    }
    replicas_durable(n); /* advance the steps that need no log write */
    damaged_data_follow(n);
}

/* Callback of replica_create_begin(). A failed creation is retried for as long
 * as the group is in the map. */
static void born(struct node *n, uint32_t group, bool made)
{
    struct replicas *r = n->replicas;
    struct held *h = held_of(n, group);

    h->step = STEP_NONE;
    h->runs = made;
    if (made || !map_group_find(n->dir.map, group)) {
        replicas_follow(n);
    } else {
        *h = r->v[--r->n];
        r->retry = true;
    }
}

/* Creates a new group's store, unless the map has withdrawn the replica while
 * its log was being synced. */
static void make_first(struct node *n, struct held *h)
{
    const struct placed p = {.group = h->group, .replica = h->replica,
                             .epoch = h->epoch, .log = PLACED_LOG_BEGUN};

    if (placement_of(n->dir.map, n->id, &p) == PLACEMENT_BORN) {
        h->step = STEP_CREATING;
        replica_create_begin(n, h->group, born);
    } else {
        h->step = STEP_NONE; /* replicas_follow() will remove it */
        n->replicas->retry = true;
    }
}

void replicas_durable(struct node *n)
{
    struct replicas *r = n->replicas;

    if (!r || !r->awaits) /* fast path: this runs after every sync */
        return;
    r->awaits = false;
    for (unsigned i = 0; i < r->n; i++) {
        struct held *h = &r->v[i];
        r->awaits |= h->step == STEP_ADDING || h->step == STEP_FORGETTING;
        if (h->ticket > wal_durable(n->journal.wal))
            continue;
        if (h->step == STEP_ADDING && h->born)
            make_first(n, h);
        else if (h->step == STEP_ADDING)
            begin(n, h, NULL, false);
        else if (h->step == STEP_FORGETTING)
            remove_files(n, h);
    }
}

void replicas_tick(struct node *n)
{
    struct replicas *r = n->replicas;

    if (!r || main_loop(n)->ticks % RETRY_TICKS ||
        !(r->retry || n->map_unsaved) || disk_is_stalled(n->disk))
        return;
    if (n->map_unsaved)
        n->map_unsaved = datadir_save_map(&n->dir, n->dir.map) != STATUS_OK;
    r->retry = false;
    for (unsigned i = 0; i < r->n; i++)
        if (r->v[i].step == STEP_WAITING)
            remove_files(n, &r->v[i]);
    replicas_follow(n);
}
