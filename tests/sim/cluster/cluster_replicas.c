/* cluster_replicas.c - creates and removes replicas in a running node.
 *
 * This mirrors node/shell/datadir/replicas.c. To create a replica, the node
 * writes its id, durably resets its log, and starts it. To remove one, the node
 * detaches it from the shard, durably drops its log, and deletes its store and
 * then its id. Only then may the group get a new replica on this node. The node
 * may crash between any two steps. */
#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#include "node/core/placement.h"
#include "proto/base/planted.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/net/addresses.h"

static void *of_group(uint32_t group)
{
    return (void *)(uintptr_t)group;
}

static uint32_t group_of(const void *arg)
{
    return (uint32_t)(uintptr_t)arg;
}

/* ---- the disk ---- */

/* Returns a stand-in for a missing store: only a group record at index 0. */
static struct mem_store *no_store(void)
{
    struct mem_store *s = xcalloc(1, sizeof *s);
    struct group_record record = {.format_level = COMMAND_LEVEL};
    struct write_set set = {0};

    group_record_write(write_set_put_reserve(&set,
                                             layout_single_key(LAYOUT_GROUP),
                                             group_record_bytes(&record)),
                       &record);
    mem_table_apply(&s->live, &set);
    mem_table_copy(&s->flushed, &s->live);
    write_set_release(&set);
    return s;
}

struct placed replicas_placed(const struct sim_replica *r,
                              const struct wal_recovered *log)
{
    struct placed p = {
        .group = r->group,
        .replica = r->id,
        .epoch = r->epoch,
        .differs = r->aside,
        .store = mem_table_record(&r->current->live).applied_index > 0,
        .log = log->lost_unnamed ? PLACED_LOG_DAMAGED : PLACED_LOG_NONE,
    };

    for (unsigned i = 0; i < log->n_groups; i++) {
        const struct wal_recovered_group *g = &log->groups[i];
        if (g->group == r->group)
            p.log = g->quarantined ? PLACED_LOG_DAMAGED
                                   : placement_log(g->last);
    }
    return p;
}

/* ---- removing a replica ---- */

static void finish_removal(struct cluster *c, struct sim_loop *l, void *arg,
                           bool dropped)
{
    struct sim_node *n = l->node;
    struct sim_replica *r = dropped ? NULL : cluster_replica(n, group_of(arg));

    if (!r)
        return;
    mem_store_free(r->current);
    snapshot_wipe(r);
    wal_salvage_free(r->salvage);
    memmove(r, r + 1,
            (size_t)(n->replicas + n->n_replicas - r - 1) * sizeof *r);
    n->n_replicas--;
    replicas_follow(c, n);
}

static void remove_store(struct cluster *c, struct sim_loop *l, void *arg,
                         bool dropped)
{
    struct sim_replica *r =
        dropped ? NULL : cluster_replica(l->node, group_of(arg));

    if (!r)
        return;
    mem_store_free(r->current);
    r->current = r->open = no_store();
    cluster_later(c, l, cluster_draw(c, STREAM_STORE, c->store_max),
                  finish_removal, arg);
}

static void forget(struct cluster *c, struct sim_loop *l, void *arg,
                   bool dropped)
{
    struct sim_node *n = l->node;
    struct sim_replica *r = dropped ? NULL : cluster_replica(n, group_of(arg));
    struct wal_group_info unused;

    if (!r)
        return;
    snapshot_forget(r);
    r->step = STEP_FORGETTING;
    r->ticket = 0;
    if (wal_group(n->journal.wal, r->group, &unused) &&
        !PLANTED(FORGOTTEN_BEHIND_RESET))
        r->ticket = wal_forget(n->journal.wal, r->group, cluster_us(c, n));
    if (c->judge.dropped)
        c->judge.dropped(c->judge.arg, n, r->group, r->ticket);
    effects_pump(c, n);
    replicas_durable(c, n);
}

void replicas_dropped(struct cluster *c, struct sim_loop *l, uint32_t group)
{
    loop_letter(c, l, &l->node->loops[0], forget, of_group(group));
}

static void drop(struct cluster *c, struct sim_loop *l, void *arg,
                 bool dropped)
{
    struct event e = {.type = EVENT_DISK};

    if (dropped)
        return;
    shard_replica_drop(l->shard, cluster_clock(c, l->node), group_of(arg),
                       &l->fx);
    loop_step(c, l, &e);
}

static void remove_replica(struct cluster *c, struct sim_node *n,
                           struct sim_replica *r)
{
    struct sim_loop *l = &n->loops[0];

    cluster_say(c, "node %u group %u: replica %" PRIu64 " has to go", n->id,
                r->group, r->id);
    c->count.dropped++;
    r->step = STEP_GOING;
    if (r->rests)
        forget(c, l, of_group(r->group), false);
    else
        loop_letter(c, l, loop_of(n, r->group), drop, of_group(r->group));
}

/* ---- creating a replica ---- */

static void begin(struct cluster *c, struct sim_loop *l, void *arg,
                  bool dropped)
{
    struct sim_replica *r =
        dropped ? NULL : cluster_replica(l->node, group_of(arg));
    struct event e = {.type = EVENT_DISK};
    struct replica_restore o;

    if (!r)
        return;
    if (r->born) {
        start_born(c, l, r);
        return;
    }
    placement_restore(&o, r->group, r->id, 0, 0);
    o.broken = r->lost ? "its store is missing" : NULL;
    o.lost = o.store_damaged = r->lost;
    o.refused = l->node->lineage.refused;
    if (c->judge.started)
        c->judge.started(c->judge.arg, l->node, &o);
    shard_replica_add(l->shard, cluster_clock(c, l->node), &o, &l->fx);
    loop_step(c, l, &e);
}

/* Resets the replica's log. The replica starts once the reset is durable. */
static void begin_log(struct cluster *c, struct sim_node *n,
                      struct sim_replica *r)
{
    static const uint8_t none[WAL_INSTALL_ID_BYTES];
    struct wal_group_info info;
    bool late = wal_group(n->journal.wal, r->group, &info);

    r->step = STEP_COMING;
    r->ticket = wal_reset(n->journal.wal, r->group, r->born, r->born, none,
                          cluster_us(c, n));
    if (r->born)
        r->ticket =
            wal_vote(n->journal.wal, r->group, 1, 0, cluster_us(c, n));
    if (late && PLANTED(FORGOTTEN_BEHIND_RESET))
        r->ticket = wal_forget(n->journal.wal, r->group, cluster_us(c, n));
    if (c->judge.reset)
        c->judge.reset(c->judge.arg, n, r->group, r->born, r->born, r->ticket);
    effects_pump(c, n);
}

static void create_replica(struct cluster *c, struct sim_node *n,
                           const struct map_group *g, enum placement what)
{
    struct sim_replica *r = &n->replicas[n->n_replicas++];

    assert(n->n_replicas <= CLUSTER_GROUPS_MAX);
    *r = (struct sim_replica){.group = g->id,
                              .id = map_replica_on(g, n->id)->id,
                              .epoch = n->map->epoch,
                              .born = what == PLACEMENT_BORN,
                              .lost = what == PLACEMENT_LOST};
    r->current = r->open = no_store();
    cluster_say(c, "node %u group %u: replica %" PRIu64 " comes", n->id, g->id,
                r->id);
    c->count.made++;
    if (r->lost)
        loop_letter(c, &n->loops[0], loop_of(n, g->id), begin, of_group(g->id));
    else
        begin_log(c, n, r);
}

/* ---- following the cluster map ---- */

void replicas_follow(struct cluster *c, struct sim_node *n)
{
    addresses_map(c, n);
    for (unsigned i = 0; n->up && i < n->n_replicas; i++) {
        struct sim_replica *r = &n->replicas[i];
        struct placed p = {.group = r->group, .replica = r->id,
                           .epoch = r->epoch};
        if (r->step == STEP_NONE &&
            placement_of(n->map, n->id, &p) == PLACEMENT_OLD) {
            remove_replica(c, n, r);
        } else if (r->step == STEP_NONE && r->rests && r->born) {
            r->rests = false; /* the node stopped before it created the store */
            begin_log(c, n, r);
        }
    }
    for (unsigned i = 0; n->up && i < n->map->n_groups; i++) {
        const struct map_group *g = &n->map->groups[i];
        struct placed p = {.group = g->id};
        struct wal_group_info info;
        enum placement what;
        if (cluster_replica(n, g->id))
            continue;
        /* Damage can undo the removal of an earlier replica's log. */
        if (wal_group(n->journal.wal, g->id, &info) && info.quarantined)
            p.log = PLACED_LOG_DAMAGED;
        what = placement_of(n->map, n->id, &p);
        if (what == PLACEMENT_EMPTY || what == PLACEMENT_BORN ||
            (what == PLACEMENT_LOST && n->victim && n->damaged))
            create_replica(c, n, g, what);
    }
}

void replicas_durable(struct cluster *c, struct sim_node *n)
{
    struct sim_loop *l = &n->loops[0];

    for (unsigned i = 0; n->up && i < n->n_replicas; i++) {
        struct sim_replica *r = &n->replicas[i];
        enum replica_step step = r->step;
        if ((step != STEP_FORGETTING && step != STEP_COMING) ||
            r->ticket > wal_durable(n->journal.wal))
            continue;
        r->step = step == STEP_COMING ? STEP_NONE : STEP_REMOVING;
        if (step == STEP_COMING)
            loop_letter(c, l, loop_of(n, r->group), begin,
                        of_group(r->group));
        else
            cluster_later(c, l, cluster_draw(c, STREAM_STORE, c->store_max),
                          remove_store, of_group(r->group));
    }
}
