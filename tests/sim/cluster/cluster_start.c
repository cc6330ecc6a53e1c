/* cluster_start.c - from the disk to a running shard, and back to the disk.
 *
 * Follows node/shell/start.c: the store's group record says what is applied,
 * the log holds what comes behind, a switched store without its RESET is
 * finished. A replica that has to stay out fails the trial, unless its disk was
 * damaged. */
#include <assert.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/core/replica/resume.h"
#include "node/machine/machine.h"
#include "proto/base/planted.h"
#include "raft/wal/recovery.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/net/addresses.h"

/* ---- creation ---- */

static void create_store(struct sim_replica *r, const struct map_group *g,
                         const struct cluster_map *map)
{
    struct machine machine;
    struct write_set set = {0};
    struct members members = {0};
    struct buf encoded = {0};
    struct group_record record = {.applied_index = 1, .applied_term = 1,
                                  .change_index = 1,
                                  .format_level = COMMAND_LEVEL};

    for (unsigned i = 0; i < g->n_replicas; i++)
        assert(members_add(&members, g->replicas[i].id, MEMBER_VOTER));
    members_encode(&members, &encoded);
    record.members = buf_slice(&encoded);
    machine_init(&machine, g->id);
    machine_create(&machine, map, &set);
    group_record_write(write_set_put_reserve(&set,
                                             layout_single_key(LAYOUT_GROUP),
                                             group_record_bytes(&record)),
                       &record);
    r->current = xcalloc(1, sizeof *r->current);
    mem_table_apply(&r->current->live, &set);
    mem_table_copy(&r->current->flushed, &r->current->live);
    machine_release(&machine);
    write_set_release(&set);
    buf_release(&encoded);
}

void start_create(struct cluster *c, struct sim_node *n)
{
    static const uint8_t none[WAL_INSTALL_ID_BYTES];
    struct cluster_map *active = map_copy(c->initial);

    map_activate(active);
    n->map = active;
    n->wal_options = disk_options(c->o.segment_bytes, n->id);
    journal_init(&n->journal, wal_new(&n->wal_options, NULL));
    for (unsigned i = 0; i < active->n_groups; i++) {
        const struct map_group *g = &active->groups[i];
        const struct map_replica *m = map_replica_on(g, n->id);
        struct sim_replica *r = &n->replicas[n->n_replicas];
        if (!m)
            continue;
        n->n_replicas++;
        *r = (struct sim_replica){.group = g->id, .id = m->id,
                                  .epoch = active->epoch};
        create_store(r, g, active);
        wal_reset(n->journal.wal, g->id, 1, 1, none, cluster_us(c, n));
        wal_vote(n->journal.wal, g->id, 1, 0, cluster_us(c, n));
    }
    disk_settle(c, n);
    journal_release(&n->journal);
}

/* ---- start ---- */

static const struct wal_recovered_group *
recovered_group(const struct wal_recovered *found, uint32_t group)
{
    for (unsigned i = 0; i < found->n_groups; i++)
        if (found->groups[i].group == group)
            return &found->groups[i];
    return NULL;
}

/* What was read for one replica. */
struct found {
    struct wal_recovered_group log;
    struct group_entry *entries;
    uint32_t *sizes;
    size_t n;
    bool finish_install;
    bool empty;         /* it joins */
    bool unknown;       /* ... and the log does not know it yet */
    const char *broken; /* why the replica has to stay out */
    bool lost;
    struct write_set kept;
};

static void release_found(struct found *f)
{
    for (size_t i = 0; i < f->n; i++)
        blob_unref(f->entries[i].payload);
    free(f->entries);
    free(f->sizes);
    write_set_release(&f->kept);
}

static void found_room(struct found *f)
{
    f->n = f->log.last - f->log.first + 1;
    f->entries = xcalloc(f->n + 1, sizeof *f->entries);
    f->sizes = xcalloc(f->n + 1, sizeof *f->sizes);
}

static void found_entry(struct found *f, uint64_t index,
                        const struct wal_entry *e, uint64_t applied)
{
    struct group_entry *to = &f->entries[index - f->log.first];
    bool needed = index > applied || e->type == ENTRY_CHANGE;

    to->term = e->term;
    to->type = (uint8_t)e->type;
    f->sizes[index - f->log.first] = (uint32_t)e->data.size;
    if (needed && e->data.size)
        to->payload = blob_copy(e->data);
}

static void take_entries(const struct wal_recovered *log,
                         struct sim_replica *r, struct found *f)
{
    uint64_t applied = mem_table_record(&r->open->live).applied_index;

    found_room(f);
    for (uint64_t i = f->log.first; i <= f->log.last; i++) {
        struct wal_entry e = wal_recovered_entry(log, r->group, i);
        found_entry(f, i, &e, applied);
    }
}

/* As salvage() in node/shell/start.c. */
static void salvage(const struct wal_recovered *log, struct sim_replica *r,
                    bool broken)
{
    struct group_record record = mem_table_record(&r->open->live);
    struct buf saved = {0};

    if (r->salvage)
        wal_salvage_encode(r->salvage, &saved);
    wal_salvage_free(r->salvage);
    r->salvage = NULL;
    if (broken && record.applied_index && !r->unreadable) {
        r->salvage = wal_salvage_new(r->group, record.applied_index,
                                     record.applied_term, r->install_id);
        wal_salvage_collect(log, &r->salvage, 1);
        wal_salvage_merge(r->salvage, buf_slice(&saved));
    }
    buf_release(&saved);
}

static bool is_selected(const struct sim_node *n, const struct sim_replica *r)
{
    const struct map_group *g = map_group_find(n->map, r->group);
    const struct map_replica *row = g ? map_replica_on(g, n->id) : NULL;

    return row && row->was == r->id;
}

/* As judge() in node/shell/start.c. */
static void take_log(struct cluster *c, struct sim_node *n,
                     const struct wal_recovered *log, struct sim_replica *r,
                     struct found *f)
{
    const struct wal_recovered_group *g = recovered_group(log, r->group);
    struct group_record record = mem_table_record(&r->open->live);
    struct placed p = replicas_placed(r, log);
    struct resume_verdict v = resume_check(placement_of(n->map, n->id, &p), &p,
                                           &record, r->install_id, log);

    if (!v.broken && r->salvage && is_selected(n, r))
        v.broken = "its recovery was interrupted";
    if (!v.broken && r->unreadable && cluster_odds(c, STREAM_START, 500))
        v = (struct resume_verdict){.broken = "its store cannot be opened"};
    f->broken = v.broken;
    f->lost = v.lost;
    f->finish_install = v.finish_install;
    if (g)
        f->log = *g;
    salvage(log, r, f->broken);
    if (f->broken && !n->damaged)
        cluster_fail(c,
                     "node %u group %u: %s; log %" PRIu64 "..%" PRIu64
                     ", store at %" PRIu64,
                     n->id, r->group, f->broken, f->log.first, f->log.last,
                     record.applied_index);
    if (f->broken) {
        c->count.quarantines++;
        cluster_say(c, "node %u group %u stays out: %s", n->id, r->group,
                    f->broken);
    }
    if (c->judge.recovered)
        c->judge.recovered(c->judge.arg, n, r, f->broken ? NULL : g);
    if (!f->broken && !f->finish_install)
        take_entries(log, r, f);
}

/* It has joined and has no data yet. */
static void take_empty(struct cluster *c, struct sim_node *n,
                       const struct wal_recovered *log, struct sim_replica *r,
                       struct found *f)
{
    const struct wal_recovered_group *g = recovered_group(log, r->group);

    f->empty = true;
    f->unknown = !g;
    r->aside = false; /* there was nothing to be damaged */
    r->damage = 0;
    if (g)
        f->log = *g;
    if (c->judge.recovered)
        c->judge.recovered(c->judge.arg, n, r, g);
}

static void take_found(struct cluster *c, struct sim_node *n,
                       const struct wal_recovered *log, struct sim_replica *r,
                       struct found *f)
{
    struct placed p = replicas_placed(r, log);
    enum placement what = placement_of(n->map, n->id, &p);

    if (what == PLACEMENT_LATER)
        cluster_fail(c, "node %u group %u: its map is too old", n->id,
                     r->group);
    if (what == PLACEMENT_OLD || what == PLACEMENT_BORN)
        r->rests = true; /* replicas_follow() removes it, or makes it */
    else if (what == PLACEMENT_EMPTY)
        take_empty(c, n, log, r, f);
    else
        take_log(c, n, log, r, f);
}

static void begin_log(struct cluster *c, struct sim_node *n,
                      struct sim_replica *r)
{
    static const uint8_t none[WAL_INSTALL_ID_BYTES];

    wal_reset(n->journal.wal, r->group, 0, 0, none, cluster_us(c, n));
}

static void finish_install(struct cluster *c, struct sim_node *n,
                           struct sim_replica *r, struct found *f)
{
    struct group_record record = mem_table_record(&r->open->live);

    cluster_say(c, "node %u group %u: install finished at start", n->id,
                r->group);
    wal_reset(n->journal.wal, r->group, record.applied_index,
              record.applied_term, r->install_id, cluster_us(c, n));
    f->log.first = record.applied_index + 1;
    f->log.last = record.applied_index;
}

/* Does it go on with an earlier one's data, alone? Then that is its own. */
static bool take_over(const struct sim_node *n, struct sim_replica *r)
{
    const struct map_group *g = map_group_find(n->map, r->group);
    const struct map_replica *row = g ? map_replica_on(g, n->id) : NULL;

    if (row && row->was == r->id && !r->salvage) {
        r->id = row->id;
        r->aside = false;
    }
    return row && row->was;
}

static struct replica_restore restore_of(const struct sim_node *n,
                                         struct sim_replica *r,
                                         struct found *f)
{
    bool alone = take_over(n, r);
    struct group_record record = mem_table_record(&r->open->live);
    struct replica_restore o = {
        .group = r->group,
        .replica = r->id,
        .broken = f->broken,
        .damage = r->damage,
        .lost = f->lost,
        .store_damaged = r->aside || r->unreadable || !record.applied_index,
        .salvage = r->salvage,
        .record = record,
        .flushed = mem_table_record(&r->open->flushed).applied_index,
        .slots = mem_table_single(&r->open->live, LAYOUT_SLOTS),
        .map = mem_table_single(&r->open->live, LAYOUT_MAP),
        .kept = &f->kept,
        .raft = {.entries = f->entries, .sizes = f->sizes, .n = f->n,
                 .alone = alone},
    };

    mem_table_kept(&r->open->live, &f->kept);
    resume_raft(&o, f->empty, &f->log);
    return o;
}

void start_born(struct cluster *c, struct sim_loop *l, struct sim_replica *r)
{
    const struct map_group *g = map_group_find(l->node->map, r->group);
    struct event e = {.type = EVENT_DISK};
    struct found f = {.log = {.group = r->group, .term = 1, .first = 2,
                              .last = 1}};
    struct replica_restore o;

    r->rests = !g; /* it was forgotten meanwhile */
    if (!g)
        return;
    mem_store_free(r->current);
    create_store(r, g, l->node->map);
    r->open = r->current;
    o = restore_of(l->node, r, &f);
    o.refused = l->node->lineage.refused;
    if (c->judge.started)
        c->judge.started(c->judge.arg, l->node, &o);
    shard_replica_add(l->shard, cluster_clock(c, l->node), &o, &l->fx);
    release_found(&f);
    loop_step(c, l, &e);
}

static uint64_t stored_bytes(const struct sim_node *n)
{
    uint64_t bytes = 0;

    for (unsigned i = 0; i < n->n_replicas; i++) {
        const struct mem_store *store = n->replicas[i].open;
        for (unsigned k = 0; store && k < store->live.n; k++)
            bytes += store->live.v[k].bytes->size;
    }
    return bytes;
}

static void tick(struct cluster *c, struct sim_loop *l, void *arg UNUSED,
                 bool dropped)
{
    enum { FREE_BYTES = 1 << 30 };
    struct sim_node *n = l->node;
    struct event e = {.type = EVENT_DISK};

    if (dropped)
        return;
    cluster_later(c, l, 100, tick, NULL);
    e.disk.write_age =
        MS(wal_oldest_age(n->journal.wal, cluster_us(c, n)) / 1000);
    e.disk.loop_cpu = MS(n->tick_cpu_ms);
    /* As disk_probe.c measures them. */
    if (n->slow_disk_until <= c->now || !n->disk.responded)
        n->disk.responded = c->now;
    e.disk.sync_age = MS(c->now - n->disk.responded);
    e.disk.sync_us = 1 + 1000 * n->disk.lag_ms + 500 * c->disk_max;
    e.disk.nearly_full =
        n->nearly_full || !wal_accepts_entries(n->journal.wal);
    e.disk.log_full = !wal_accepts_deletes(n->journal.wal);
    e.disk.free_bytes = e.disk.spare_bytes = FREE_BYTES;
    /* A spell of stalling stores comes with pressure. */
    e.disk.pressure = n->pressure ? n->pressure : MIN_OF(5 * c->stall, 999u);
    e.disk.history_bytes = n->history_bytes;
    for (unsigned i = 0; n->up && n->history_bytes && i < n->n_loops; i++)
        copy_measure(&n->loops[i]);
    if (n->capacity) {
        uint64_t used = stored_bytes(n);
        e.disk.nearly_full |= used >= n->capacity;
        e.disk.spare_bytes = n->capacity - MIN_OF(n->capacity, used);
        e.disk.short_of_space = used >= n->capacity / 8 * 7;
    }
    for (unsigned i = 0; n->up && i < n->n_loops; i++)
        loop_post_event(c, l, &n->loops[i], &e);
    for (unsigned i = 0; n->up && i < n->n_replicas; i++)
        if (n->replicas[i].restart_wanted)
            start_again(c, n, &n->replicas[i]);
    network_try_gone(c, n);
    if (n->up) {
        wal_keep_free(n->journal.wal, n->id % 2, cluster_us(c, n));
        effects_relief(c, n);
    }
    if (n->up)
        effects_pump(c, n);
}

static void make_shard(struct cluster *c, struct sim_loop *l)
{
    struct sim_node *n = l->node;
    struct shard_options o = {
        .node = n->id,
        .shard = l->index,
        .shards = n->n_loops,
        .seed = rng_next(&c->rng[STREAM_START]),
        .entry_bytes_max =
            c->o.entry_bytes ? c->o.entry_bytes : SEGMENT_BYTES / 2,
        .group_flush_bytes = c->o.flush_bytes,
        .node_flush_bytes = c->o.flush_bytes * 2,
        .election = MS(c->o.election_ms),
        .log_trailing = c->o.trailing,
        .retention = &c->o.retention,
        .retained_entries_max = c->o.retained_entries,
        .recent_bytes_max = c->o.recent_bytes,
        .view_bytes_max = c->o.view_bytes,
        .pause_interval = c->o.pause_interval,
        .part_bytes = c->o.part_bytes,
        .value_steps_max = 1,
        .self = *map_node_find(n->map, n->id),
        .skipped = {c->o.skipped},
        .peek = look_peek,
        .peek_expect = look_expect,
        .peek_arg = l,
        .terms = n->terms,
    };

    l->cluster = c;
    o.verify_every = MS(c->o.verify_ms);
    o.verify_bytes = 1000;
    o.no_verify = !c->o.verify_ms;
    o.no_controller = c->o.no_controller;
    if (c->o.uneven) {
        o.tail_bytes_max = 1000u << cluster_draw(c, STREAM_START, 12);
        o.recent_bytes_max = 20000u << cluster_draw(c, STREAM_START, 8);
    }
    /* Started with another address: the meta group has to hear of it. */
    if (n->boot % 8 == 2)
        snprintf(o.self.peer_address, sizeof o.self.peer_address,
                 "node%u-%u:7411", n->id, n->boot);
    addresses_advertised(c, n, &o.self);
    if (c->o.front)
        c->o.front->configure(l, &o);
    l->shard = shard_new(&o, n->map);
    l->shard->address_confirmed = !c->addresses;
    if (!o.shard)
        shard_access_restore(l->shard, buf_slice(&n->access));
    l->turn_pending = false;
    l->wake_at = UINT64_MAX;
    memset(l->letter_due, 0, sizeof l->letter_due);
}

void start_node(struct cluster *c, struct sim_node *n)
{
    struct found f[CLUSTER_GROUPS_MAX] = {0};
    struct event e = {.type = EVENT_DISK};
    struct wal_recovered *log;

    assert(!n->up);
    if (n->disk.unlisted && !PLANTED(LISTING_ENDS)) {
        n->disk.unlisted--;
        cluster_say(c, "node %u cannot list its log", n->id);
        return;
    }
    log = disk_recover(c, n);
    n->boot++;
    lineage_boot(&n->lineage, n->lineage.count + 1,
                 (c->now + 1) * UINT64_C(0x9e3779b97f4a7c15) + n->id);
    n->up = true;
    /* A monotonic clock begins anywhere. */
    n->clock_own_ms = c->now + cluster_draw(c, STREAM_START, c->o.clocks);
    n->clock_world_ms = c->now;
    n->stopping = false;
    n->n_loops = 1 + (unsigned)cluster_draw(c, STREAM_START, c->o.loops - 1);
    for (unsigned i = 0; i < n->n_replicas; i++) {
        struct sim_replica *r = &n->replicas[i];
        r->open = r->current;
        r->flushing = r->restart_wanted = r->applying = r->fetching = false;
        r->unwritable = false;
        r->failures = 0;
        r->rests = false;
        r->step = STEP_NONE;
        r->ticket = 0;
        take_found(c, n, log, r, &f[i]);
    }
    for (unsigned i = 0; i < log->n_remove; i++)
        disk_unlink(&n->disk, log->remove[i]);
    journal_init(&n->journal, wal_new(&n->wal_options, log));
    wal_recovered_free(log);
    for (unsigned i = 0; i < n->n_replicas; i++)
        if (f[i].finish_install)
            finish_install(c, n, &n->replicas[i], &f[i]);
        else if (f[i].unknown)
            begin_log(c, n, &n->replicas[i]);
    disk_settle(c, n);
    cluster_say(c, "start node %u boot %u loops %u", n->id, n->boot,
                n->n_loops);
    n->terms = n->n_loops > 1 ? xcalloc(1, sizeof *n->terms) : NULL;
    for (unsigned i = 0; i < n->n_loops; i++)
        make_shard(c, &n->loops[i]);
    for (unsigned i = 0; i < n->n_replicas; i++) {
        struct replica_restore o;
        struct sim_loop *l = loop_of(n, n->replicas[i].group);
        if (n->replicas[i].rests)
            continue;
        o = restore_of(n, &n->replicas[i], &f[i]);
        o.refused = n->lineage.refused;
        if (c->judge.started)
            c->judge.started(c->judge.arg, n, &o);
        shard_replica_add(l->shard, cluster_clock(c, l->node), &o, &l->fx);
        release_found(&f[i]);
    }
    cluster_later(c, &n->loops[0], 100, tick, NULL);
    addresses_start(c, n);
    if (c->o.front)
        c->o.front->started(n);
    for (unsigned i = 0; n->up && i < n->n_loops; i++)
        loop_step(c, &n->loops[i], &e); /* what starting wanted */
    if (n->up)
        replicas_follow(c, n);
}

/* ---- again, while the node runs ---- */

static bool take_span(struct sim_node *n, struct sim_replica *r,
                      struct found *f, uint64_t *index)
{
    struct wal_entry out[WAL_SPAN_ENTRIES];
    struct wal_span span;
    struct buf bytes = {0};
    bool ok = wal_find(n->journal.wal, r->group, *index, 1 << 20, &span) ==
                  STATUS_OK &&
              effects_read_span(n, &span, &bytes) &&
              wal_span_decode(&span, buf_slice(&bytes), out) == STATUS_OK;

    for (unsigned i = 0; ok && i < span.count; i++)
        found_entry(f, *index + i, &out[i], 0);
    if (ok)
        *index += span.count;
    buf_release(&bytes);
    return ok;
}

struct restarting {
    uint32_t group;
    struct found f;
};

enum status write_status(struct cluster *c, struct sim_replica *r)
{
    enum { FAILURES_MAX = 4 }; /* after more a replica may stay out */
    bool stalls = cluster_odds(c, STREAM_STORE, c->stall);

    if (r->store_hangs)
        return STATUS_STALLED;
    if (stalls && c->o.writes_fail && r->failures < FAILURES_MAX &&
        cluster_odds(c, STREAM_STORE, 50)) {
        r->unwritable = true;
        r->failures++;
    }
    return r->unwritable ? STATUS_IO_ERROR
           : stalls      ? STATUS_STALLED
                         : STATUS_OK;
}

/* False: it is closed, and cannot be opened just now. */
static bool reopen(struct cluster *c, struct sim_replica *r)
{
    mem_store_crash(r->open, cluster_odds(c, STREAM_STORE, 200)
                                 ? r->open->n_pending
                                 : 0);
    r->unwritable = false;
    return !cluster_odds(c, STREAM_STORE, c->stall);
}

/* On the replica's loop, with a copy of its log. */
static void restart_run(struct cluster *c, struct sim_loop *l, void *arg,
                        bool dropped)
{
    struct restarting *a = arg;
    struct event e = {.type = EVENT_DISK};
    struct sim_replica *r =
        dropped ? NULL : cluster_replica(l->node, a->group);

    if (r && r->restart_wanted && !(r->reopen_wanted && r->flushing)) {
        struct replica_restore o = {.group = r->group, .later = true,
                                    .disk_error = r->disk_fails,
                                    .broken = "the disk fails"};
        if (!r->reopen_wanted || (reopen(c, r) && !r->disk_fails))
            o = restore_of(l->node, r, &a->f);
        cluster_say(c, "restart group %u on node %u", r->group, l->node->id);
        c->count.restarts++;
        r->restart_wanted = false;
        shard_replica_restart(l->shard, cluster_clock(c, l->node), &o, &l->fx);
        loop_step(c, l, &e);
    }
    release_found(&a->f);
    free(a);
}

void start_again(struct cluster *c, struct sim_node *n, struct sim_replica *r)
{
    struct restarting *a;
    struct wal_group_info info;
    bool ok = true;

    if (r->salvage && !r->ticket)
        r->ticket =
            wal_salvage_restore(n->journal.wal, r->salvage, cluster_us(c, n));
    if (wal_pending_bytes(n->journal.wal))
        return;
    wal_salvage_free(r->salvage);
    r->salvage = NULL;
    assert(wal_group(n->journal.wal, r->group, &info));
    a = xcalloc(1, sizeof *a);
    a->group = r->group;
    a->f.empty = !mem_table_record(&r->open->live).applied_index;
    a->f.log = (struct wal_recovered_group){.term = info.term,
                                            .vote = info.vote,
                                            .first = info.first,
                                            .last = info.last};
    found_room(&a->f);
    for (uint64_t i = info.first; ok && i <= info.last;)
        ok = take_span(n, r, &a->f, &i);
    if (!ok && n->damaged)
        a->f.broken = "its log cannot be read";
    if (ok || n->damaged) {
        loop_letter(c, &n->loops[0], loop_of(n, r->group), restart_run, a);
        return;
    }
    release_found(&a->f);
    free(a);
}

/* ---- end ---- */

static void end_loop(struct sim_loop *l)
{
    /* Effects that nobody carries out any more. */
    for (unsigned i = l->carried; i < l->fx.n; i++)
        if (l->fx.v[i].type == EFFECT_MAP_SAVE && l->fx.v[i].map_save.give)
            map_free(l->fx.v[i].map_save.map);
    l->fx.n = l->carried = 0;
    l->draining = false;
    stream_unpin_all(l);
    shard_free(l->shard);
    l->shard = NULL;
}

static void end_process(struct cluster *c, struct sim_node *n)
{
    if (c->judge.died)
        c->judge.died(c->judge.arg, n);
    if (c->o.front)
        c->o.front->died(n);
    n->up = false;
    n->stopping = false;
    n->paused_until = 0;
    n->crash_after = 0;
    for (unsigned i = 0; i < n->n_loops; i++)
        end_loop(&n->loops[i]);
    free(n->terms);
    n->terms = NULL;
    journal_release(&n->journal);
    for (unsigned i = 0; i < n->n_replicas; i++) {
        struct sim_replica *r = &n->replicas[i];
        snapshot_forget(r);
        if (r->open != r->current)
            mem_store_free(r->open);
        r->open = NULL;
    }
    network_node_down(c, n);
}

void start_crash(struct cluster *c, struct sim_node *n)
{
    static const unsigned keeps[] = {0, 128, 256};

    cluster_say(c, "crash node %u", n->id);
    c->count.crashes++;
    disk_crash(&n->disk, &c->rng[STREAM_DISK],
               keeps[cluster_draw(c, STREAM_DISK, 2)],
               n->wal_options.segment_bytes);
    end_process(c, n);
    for (unsigned i = 0; i < n->n_replicas; i++) {
        struct mem_store *s = n->replicas[i].current;
        unsigned more = 0;
        /* A store may have flushed more than it was asked for. */
        if (cluster_odds(c, STREAM_STORE, 500))
            more = (unsigned)cluster_draw(c, STREAM_STORE, s->n_pending);
        mem_store_crash(s, more);
    }
}

void start_stop(struct cluster *c, struct sim_node *n)
{
    struct event e = {.type = EVENT_STOP};

    n->stopping = true;
    for (unsigned i = 0; n->up && i < n->n_loops; i++)
        loop_post_event(c, &n->loops[0], &n->loops[i], &e);
}

void start_leave(struct cluster *c, struct sim_node *n)
{
    cluster_say(c, "node %u leaves", n->id);
    disk_settle(c, n);
    end_process(c, n);
    for (unsigned i = 0; i < n->n_replicas; i++) {
        struct mem_store *s = n->replicas[i].current;
        mem_store_crash(s, s->n_pending);
    }
}

void start_wipe(struct cluster *c, struct sim_node *n, bool again)
{
    assert(!n->up && n->victim);
    cluster_say(c, "wipe node %u%s", n->id, again ? ", make it anew" : "");
    node_wipe(n);
    n->damaged = true;
    n->stranger = true;
    n->directory[0] ^= 0x55; /* the id of a directory is made with it */
    n->lineage = (struct lineage){0};
    if (again)
        start_create(c, n);
}
