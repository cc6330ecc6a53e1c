/* vitals.c - see vitals.h. */
#include "node/shell/resources/vitals.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/core/standby/startup_wait.h"
#include "node/shell/loop_tour.h"
#include "node/shell/peer/join.h"
#include "node/shell/peer/lanes.h"
#include "node/shell/peer/links.h"
#include "node/shell/resources/memory/memory_limit.h"
#include "node/shell/store/stores.h"
#include "node/shell/wal/log_trim.h"
#include "node/store/store.h"
#include "node/store/store_env.h"
#include "proto/auth/rights.h"
#include "rpc/listener.h"

struct link_vitals {
    uint32_t node; /* 0 ends the list */
    uint32_t via, tunnels, round_trip_us;
};

/* ---- node-wide data, on the main loop ---- */

static enum node_condition condition_of(const struct node *n)
{
    /* A removed node counts as stopping too. */
    if (n->stopping || n->dir.init > INIT_STATE_ACTIVE)
        return CONDITION_STOPPING;
    if (n->dir.lineage.refused)
        return CONDITION_REFUSED;
    if (n->dir.init == INIT_STATE_BLANK)
        return CONDITION_UNINITIALIZED;
    if (n->dir.init == INIT_STATE_ACTIVE && !n->dir.map)
        return CONDITION_WITHOUT_MAP;
    return n->loops[0].shard ? CONDITION_SERVING : CONDITION_INITIALISING;
}

static void add_disk(const struct node *n, struct vitals *v)
{
    const struct wal *wal = n->journal.wal;

    v->disk_free = n->disk_free;
    v->shards.history.bytes_max = n->history_bytes;
    v->disk_reserve = n->o.disk_reserve_bytes + n->disk_needs;
    if (!wal)
        return;
    v->disk_low = n->disk_low || !wal_accepts_entries(wal);
    v->log_bytes = wal_bytes(wal);
    if (relief_damage(n))
        snprintf(v->log_damage, sizeof v->log_damage, "%s", relief_damage(n));
    meter_recent(&n->recent_syncs, node_now(), &v->syncs, &v->slow_syncs);
    /* On a new node or a full disk, writes wait for a log segment. That must
     * not be reported as a slow sync. */
    if (disk_syncs(n->disk) && !v->disk_low)
        v->unsynced_ms = disk_write_age_ms(n->disk);
}

static void list_links(const struct links *l, struct vitals *v)
{
    v->links = xcalloc(l->count + 1, sizeof *v->links);
    for (unsigned i = 0; i < l->count; i++) {
        const struct lane *lanes = l->v[i]->lanes;
        const struct conn *control = lanes[CHANNEL_CONTROL].conn;
        v->links[i] = (struct link_vitals){
            .node = l->v[i]->node,
            .via = lanes[1].via ? lanes[1].via : lanes[0].via,
            .tunnels = (lanes[0].via ? 1u : 0) + (lanes[1].via ? 1u : 0)};
        if (control && v->depth != VITALS_HEALTH)
            v->links[i].round_trip_us = conn_round_trip_us(control);
    }
}

static void add_node(const struct loop *main, struct vitals *v)
{
    const struct node *n = main->node;

    v->condition = condition_of(n);
    v->uptime_ms = node_now().ms - n->started_ms;
    v->wall_ms = node_wall_ms();
    v->insecure = n->o.security.insecure;
    certificates_state(n, &v->security);
    if (n->dir.map) {
        v->map_epoch = n->dir.map->epoch;
        v->last_backup_ms = n->dir.map->last_backup_ms;
        v->map_level = MAX_OF(n->dir.map->level, 1u);
    }
    add_disk(n, v);
    v->log_drops = log_writer_drops();
    /* Report that a cluster has contacted this uninitialized node, unless a
     * join is going well, when such contact is normal. */
    if (n->dir.init == INIT_STATE_BLANK && (!n->joining || join_error(n)))
        snprintf(v->expected_by, sizeof v->expected_by, "%s", n->expected_by);
    if (!n->loops[0].shard)
        return;
    snprintf(v->address_problem, sizeof v->address_problem, "%s",
             links_address_problem(n));
    v->disputed_by = n->links->disputed_by;
    list_links(n->links, v);
}

static void add_links(const struct node *n, struct vitals *v)
{
    struct conn_stats all = conn_set_stats(n->peer_conns);

    v->peer_traffic = (struct conn_traffic){
        .opened = all.opened,
        .closed = all.opened - conn_set_count(n->peer_conns),
        .malformed = all.malformed,
        .received = all.bytes_in,
        .sent = all.bytes_out,
    };
    if (n->links->listener)
        v->peers_turned_away = listener_refused(n->links->listener);
}

static void add_caches(const struct node *n, struct vitals *v)
{
    struct store_env_stats stats;

    store_env_stats(n->env, &stats);
    v->memory.unflushed = stats.memtable_bytes;
    v->memory.block_cache = stats.cache_bytes;
    v->memory.row_caches = stats.row_cache_bytes;
}

void vitals_of_node(struct loop *main, struct vitals *v)
{
    add_node(main, v);
    if (v->depth == VITALS_HEALTH)
        return;
    if (main->index) /* it has the log's syncs */
        meter_merge(&v->meter, &main->meter);
    add_links(main->node, v);
}

/* ---- per-loop data ---- */

static void add_cluster(const struct loop *first, struct vitals *v)
{
    v->n_peers = vitals_peers(first->shard, v->peers);
    for (const struct link_vitals *k = v->links; k && k->node; k++)
        for (unsigned i = 0; i < v->n_peers; i++) {
            if (v->peers[i].node != k->node || !v->peers[i].up)
                continue;
            v->tunnels[i].via = k->via;
            v->tunnels[i].count = k->tunnels;
            v->round_trip_us[i] = k->round_trip_us;
        }
    v->cut_off = !vitals_reaches_majority(first->shard);
    v->restoring = shard_map(first->shard)->restoring ||
                   shard_map(first->shard)->role.catching_up;
    v->value_bytes = value_limit_bytes(shard_map(first->shard)->value_limit);
    v->value_bytes_max =
        value_limit_bytes((struct value_limit){memory_limit_value_steps(), 0});
    v->users_unknown = first->rights_unknown;
    v->clock_skew_ms = vitals_clock_skew(first->shard);
    v->clock_note = shard_clock_note(first->shard);
}

static void add_setup(const struct loop *first, struct vitals *v)
{
    const struct setting_facts facts = ignored_settings_facts(first);

    ignored_settings_describe(&first->node->o, &facts, v->ignored_settings);
    credential_watch_report(first->node->credentials,
                            rights_access(first->rights), v->wall_ms,
                            &v->credentials);
}

static void name_keyspaces(const struct cluster_map *map, struct vitals *v)
{
    v->keyspaces = xcalloc(map->n_keyspaces, sizeof *v->keyspaces);
    for (unsigned i = 0; i < map->n_keyspaces; i++) {
        const struct map_keyspace *k = &map->keyspaces[i];
        struct keyspace_vitals *to = &v->keyspaces[v->n_keyspaces];
        if (!k->counted || k->state != KEYSPACE_ACTIVE)
            continue;
        to->id = k->id;
        to->bytes_max = k->bytes_max;
        memcpy(to->name, k->name, sizeof to->name);
        v->n_keyspaces++;
    }
}

static void add_frontends(const struct loop *l, struct vitals *v)
{
    for (unsigned i = 0; i < l->node->o.n_doors; i++) {
        const struct frontend *d = l->node->o.doors[i];
        v->frontends[i].name = d->name;
        if (d->usage)
            d->usage(l, &v->frontends[i].usage);
    }
}

static void add_stores(const struct loop *l, struct vitals *v)
{
    unsigned max = shard_map(l->shard)->n_groups;
    struct replica_status *all = xcalloc(max, sizeof *all);
    unsigned n = shard_replicas(l->shard, all, max);

    if (v->depth == VITALS_GROUPS && n)
        v->groups = xrealloc(v->groups, (v->n_groups + n) * sizeof *v->groups);
    for (unsigned i = 0; i < n; i++) {
        struct store *store = stores_find(l, all[i].group);
        struct store_stats stats = {0};
        if (store)
            store_stats(store, &stats);
        v->store_bytes += stats.table_bytes + stats.memtable_bytes;
        v->keys += all[i].group ? stats.keys_estimate : 0;
        if (v->depth == VITALS_GROUPS)
            v->groups[v->n_groups++] = (struct group_vitals){
                .group = all[i].group,
                .leader = all[i].leader,
                .term = all[i].term,
                .applied = all[i].applied_index,
                .lag = vitals_lag(l->shard, all[i].group),
                .store_bytes = stats.table_bytes + stats.memtable_bytes,
                .keys = stats.keys_estimate,
            };
    }
    free(all);
}

void vitals_of_loop(struct loop *l, struct vitals *v)
{
    if (!l->index)
        add_setup(l, v);
    if (!l->index && l->shard)
        add_cluster(l, v);
    free(v->links);
    v->links = NULL;
    add_frontends(l, v);
    overload_add(&l->overload, &v->overload);
    v->shards.history.startup_wait |=
        l->shard && startup_wait_blocks(l->shard, node_now());
    if (l->shard)
        vitals_add(l->shard, &v->shards);
    else if (v->condition == CONDITION_SERVING)
        /* This loop has not started yet. */
        v->condition = CONDITION_INITIALISING;
    if (v->depth == VITALS_HEALTH)
        return;
    meter_merge(&v->meter, &l->meter);
    v->longest_turn_us =
        MAX_OF(v->longest_turn_us, turns_longest_us(&l->turns));
    if (!l->index) {
        v->access_epoch = rights_access(l->rights)->epoch;
        add_caches(l->node, v);
    }
    if (!l->shard)
        return;
    if (!l->index)
        name_keyspaces(shard_map(l->shard), v);
    vitals_add_keyspaces(l->shard, v->keyspaces, v->n_keyspaces);
    shard_add_memory(l->shard, &v->memory);
    add_stores(l, v);
}

void vitals_release(struct vitals *v)
{
    free(v->keyspaces);
    free(v->groups);
}

/* ---- all loops ---- */

struct vitals_tour {
    struct loop_tour tour;
    vitals_done *done;
    struct vitals vitals;
};

static void visit_main(struct loop *main, struct loop_tour *t)
{
    vitals_of_node(main, &CONTAINER_OF(t, struct vitals_tour, tour)->vitals);
}

static void visit(struct loop *l, struct loop_tour *t)
{
    vitals_of_loop(l, &CONTAINER_OF(t, struct vitals_tour, tour)->vitals);
}

static void finish(struct loop *l, struct loop_tour *t)
{
    struct vitals_tour *x = CONTAINER_OF(t, struct vitals_tour, tour);

    x->done(l, &x->vitals);
    vitals_release(&x->vitals);
    free(x);
}

void vitals_gather(struct loop *l, enum vitals_depth depth, vitals_done *done)
{
    struct vitals_tour *x = xcalloc(1, sizeof *x);

    x->tour = (struct loop_tour){
        .post.bytes = sizeof *x, .visit_main = visit_main, .visit = visit,
        .done = finish};
    x->done = done;
    x->vitals.depth = depth;
    loop_tour_start(l, &x->tour);
}
