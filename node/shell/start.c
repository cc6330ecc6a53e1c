/* start.c - from what is on disk to a running shard.
 *
 * For each replica that the map binds to this data directory: its store's group
 * record says what is applied, the log holds what comes behind. Whatever is
 * missing or contradicts itself keeps that one replica out (quarantined, or
 * lost); the others start. A store with a disk error is not judged: its replica
 * retries while the node runs. An ACTIVE replica is never made anew here. What
 * a replica has left that the map does not have any more is not opened; that it
 * goes, and that new ones come, is for replicas.c. */
#include "node/shell/start.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

#include "node/core/replica/resume.h"
#include "node/core/replica/retention.h"
#include "node/shell/datadir/orphan_stores.h"
#include "node/shell/datadir/replica_id.h"
#include "node/shell/datadir/replicas.h"
#include "node/shell/datadir/salvage_files.h"
#include "node/shell/failpoint.h"
#include "node/shell/node.h"
#include "node/shell/peer/links.h"
#include "node/shell/post.h"
#include "node/shell/resources/memory/memory_limit.h"
#include "node/shell/security/users.h"
#include "node/shell/store/stores.h"
#include "node/shell/threads/main_loop.h"
#include "node/shell/wal/disk.h"
#include "node/shell/wal/logread.h"
#include "node/shell/wal/walfiles.h"
#include "node/store/store.h"
#include "node/store/store_files.h"
#include "node/store/store_kept.h"
#include "proto/auth/rights.h"
#include "proto/base/log.h"
#include "raft/wal/recovery.h"

static const char unopened[] = "its store cannot be opened";
static const char unread[] = "its store cannot be read: the disk fails";

/* What was read for one replica. */
struct found {
    uint32_t group;
    uint64_t replica;     /* as the map has it; 0: it has none here */
    struct placed placed; /* as the disk has it */
    enum placement what;
    bool alone;           /* it goes on alone: proto/map/map_recover.h */
    uint64_t was;         /* with `alone`: its ID before that recovery */
    const char *broken;
    bool lost;
    bool later;           /* its store cannot be read just now */
    bool disk_error;      /* ... or its log, because the disk fails */
    bool unopened;        /* `broken` for its store alone */
    uint8_t install_id[WAL_INSTALL_ID_BYTES];
    struct group_record record;
    struct buf record_bytes, flushed_bytes;
    uint64_t flushed;
    struct store_value slots, map;
    struct write_set kept;
    bool readable;        /* its store's records are intact */

    bool in_log;
    bool finish_install;  /* the log still lacks the RESET of the store */
    struct wal_recovered_group log;
    struct group_entry *entries;
    uint32_t *sizes;
    size_t n_entries;
    struct wal_salvage *salvage; /* if `broken`, but `readable` */
};

struct starting {
    struct node *n;
    uint32_t node;
    struct found *v;
    unsigned count;
    char *error;
};

/* ---- the stores ---- */

static enum status read_records(struct loop *l, struct found *f)
{
    struct store *s = stores_find(l, f->group);
    struct group_record flushed;
    struct members members;
    enum status st =
        store_group_record(s, NULL, &f->record_bytes, &f->record);

    if (st == STATUS_OK)
        st = store_flushed_record(s, &f->flushed_bytes, &flushed);
    if (st == STATUS_OK)
        st = store_get(s, NULL, layout_single_key(LAYOUT_SLOTS), STORE_ANY,
                       &f->slots);
    if (st == STATUS_OK && f->group == 0)
        st = store_get(s, NULL, layout_single_key(LAYOUT_MAP), STORE_ANY,
                       &f->map);
    if (st == STATUS_OK)
        st = store_kept(s, &f->kept);
    if (st == STATUS_OK)
        f->flushed = flushed.applied_index;
    else
        f->broken = st == STATUS_IO_ERROR
                        ? unread
                        : "its store's records are missing or damaged";
    f->disk_error = st == STATUS_IO_ERROR;
    f->readable = !st && !members_decode(f->record.members, &members);
    return st;
}

/* What keeps a store shut and says nothing about it is no damage, for which the
 * replica would be given up. */
static bool is_no_damage(enum status st)
{
    return st == STATUS_DISK_FULL || st == STATUS_BUSY || st == STATUS_DENIED;
}

/* That ends the start. */
static enum status read_store(struct loop *l, struct found *f, char *error)
{
    char why[DATADIR_ERROR_SIZE] = "";
    enum status st = stores_open(l, f->group, f->install_id, why);

    if (st == STATUS_DISK_FULL) {
        orphan_stores_make_room(l->node);
        st = stores_open(l, f->group, f->install_id, why);
    }
    f->disk_error = st == STATUS_IO_ERROR;
    if (st == STATUS_OK && read_records(l, f) == STATUS_STALLED) {
        st = STATUS_BUSY;
        snprintf(why, sizeof why, "%s", file_status_text(st));
    }
    if (is_no_damage(st)) {
        snprintf(error, DATADIR_ERROR_SIZE,
                 "cannot open the store of group %u: %.*s", f->group,
                 DATADIR_ERROR_SIZE - 64, why);
        return st;
    }
    f->placed.store = st != STATUS_NOT_FOUND; /* judge() says what that means */
    if (st != STATUS_OK && f->placed.store) {
        log_error("store_refused", "group=%u error=\"%s\"", f->group, why);
        f->broken = f->disk_error ? unread : unopened;
    }
    return STATUS_OK;
}

/* ---- the log ---- */

static struct found *found_of(struct starting *s, uint32_t group)
{
    for (unsigned i = 0; i < s->count; i++)
        if (s->v[i].group == group)
            return &s->v[i];
    return NULL;
}

/* Take the entries out of the mapped log: what is applied needs no payload,
 * unless it is a CHANGE. */
static void take_entries(const struct wal_recovered *log, struct found *f)
{
    uint64_t first = f->log.first;

    if (f->log.last < first)
        return;
    f->n_entries = f->log.last - first + 1;
    f->entries = xcalloc(f->n_entries, sizeof *f->entries);
    f->sizes = xcalloc(f->n_entries, sizeof *f->sizes);
    for (size_t i = 0; i < f->n_entries; i++) {
        struct wal_entry e = wal_recovered_entry(log, f->group, first + i);
        bool needed = first + i > f->record.applied_index ||
                      e.type == ENTRY_CHANGE;
        f->entries[i].term = e.term;
        f->entries[i].type = (uint8_t)e.type;
        f->sizes[i] = (uint32_t)e.data.size;
        if (needed && e.data.size)
            f->entries[i].payload = blob_copy(e.data);
    }
}

static void each_group(struct starting *s, const struct wal_recovered *log,
                       unsigned i)
{
    struct found *f = found_of(s, log->groups[i].group);

    if (!f) {
        log_warn("log_of_unknown_group", "group=%u", log->groups[i].group);
        return;
    }
    f->in_log = true;
    f->log = log->groups[i];
    f->placed.log = f->log.quarantined ? PLACED_LOG_DAMAGED
                                       : placement_log(f->log.last);
}

/* ---- together ---- */

static void add_replica(struct loop *l, struct found *f, bool again)
{
    struct replica_restore r = {
        .group = f->group,
        .replica = f->replica,
        .later = f->later || f->disk_error,
        .disk_error = f->disk_error,
        .broken = f->broken,
        .unopened = f->unopened,
        .lost = f->lost,
        .store_damaged = !f->readable || f->placed.differs,
        .salvage = f->salvage,
        .damage = f->placed.damage,
        .refused = l->refused,
        .record = f->record,
        .flushed = f->flushed,
        .store_bytes = stores_bytes(l, f->group),
        .slots = f->slots.bytes,
        .map = f->map.bytes,
        .kept = &f->kept,
        .raft = {.entries = f->entries, .sizes = f->sizes, .n = f->n_entries,
                 .alone = f->alone, .doubtful = l->doubtful},
    };

    resume_raft(&r, f->what == PLACEMENT_EMPTY, &f->log);
    if (!again && (r.empty || (f->unopened && !stores_find(l, f->group))))
        stores_replace(l, f->group, NULL);
    log_info("replica_start",
             "group=%u replica=%" PRIu64 " term=%" PRIu64 " applied=%" PRIu64
             " log=%" PRIu64 "..%" PRIu64 " flushed=%" PRIu64 " broken=\"%s\"",
             f->group, f->replica, f->log.term, f->record.applied_index,
             f->log.first, f->log.last, f->flushed,
             r.broken ? r.broken : "");
    if (again)
        shard_replica_restart(l->shard, node_now(), &r, &l->fx);
    else
        shard_replica_add(l->shard ? l->shard : l->prepared, node_now(), &r,
                          &l->fx);
}

static void release_found(struct found *f)
{
    for (size_t i = 0; i < f->n_entries; i++)
        blob_unref(f->entries[i].payload);
    free(f->entries);
    free(f->sizes);
    wal_salvage_free(f->salvage);
    store_value_release(&f->slots);
    store_value_release(&f->map);
    write_set_release(&f->kept);
    buf_release(&f->record_bytes);
    buf_release(&f->flushed_bytes);
}

static void remove_leftovers(struct loop *l, const struct found *f)
{
    struct store *s = stores_find(l, f->group);

    if (s || f->what == PLACEMENT_EMPTY || f->what == PLACEMENT_BORN)
        orphan_stores_remove(l->node, f->group, s ? store_dir(s) : NULL);
}

/* Does it have a store? Those that join an active node get one when there is
 * room for it. */
static bool is_here(const struct node *n, const struct map_replica *r)
{
    return r && (r->state != REPLICA_CREATING ||
                 n->dir.init != INIT_STATE_ACTIVE);
}

enum status start_possible(const struct node *n, const struct cluster_map *map,
                           char *error)
{
    const struct map_node *self =
        map_node_of_directory(map, n->dir.directory);
    unsigned stores = 0;

    for (unsigned i = 0; self && i < map->n_groups; i++)
        stores += is_here(n, map_replica_on(&map->groups[i], self->id));
    if (openfiles_need(n->n_loops, stores) <= n->files_limit)
        return STATUS_OK;
    openfiles_explain(n->files_limit, n->n_loops, stores, error,
                      DATADIR_ERROR_SIZE);
    return STATUS_DENIED;
}

static void make_shard(struct loop *l)
{
    struct node *n = l->node;
    const struct cluster_map *map = n->dir.map;
    const struct map_node *self =
        map_node_of_directory(map, n->dir.directory);
    static const struct group_retention scaled = {.time = {60000},
                                                  .bytes_max = 2 << 20};
    struct shard_options o = {
        .node = self->id,
        .shard = l->index,
        .shards = n->n_loops,
        .seed = node_now_us().us + l->index,
        .election = MS(n->o.election_ms),
        .peek = stores_peek, .peek_expect = stores_peek_expect, .peek_arg = l,
        .terms = n->n_loops > 1 ? &n->terms : NULL,
        .self = *self,
        .transaction_bytes_max = n->transaction_bytes_max,
        .value_steps_max = memory_limit_value_steps(),
        .value_steps = n->o.value_steps,
        .retained_entries_max =
            retention_entries_max(memory_limit_plan()->limit) / n->n_loops,
        .uses_bytes_max = memory_limit_plan()->store.uses / n->n_loops,
        .retention = FAILPOINT_SCALE > 1 ? &scaled : NULL,
        .verify_every = MS(FAILPOINT_SCALE > 1 ? 3000 : 0),
    };

    memcpy(o.skipped, n->o.skipped, sizeof o.skipped);
    if (getrandom(&o.seed, sizeof o.seed, 0) != sizeof o.seed)
        o.seed ^= node_wall_ms();
    snprintf(o.self.client_address, sizeof o.self.client_address, "%s",
             n->o.client_advertise);
    snprintf(o.self.peer_address, sizeof o.self.peer_address, "%s",
             n->o.peer_advertise);
    snprintf(o.self.redis_address, sizeof o.self.redis_address, "%s",
             n->o.redis_advertise);
    memcpy(o.self.redis_cluster_address, n->o.redis_cluster_advertise,
           sizeof o.self.redis_cluster_address);
    o.self.redis_replica_port = n->o.redis_replica_port;
    snprintf(o.self.name, sizeof o.self.name, "%s",
             certificates_name(&n->o.security));
    l->refused = n->dir.lineage.refused;
    l->doubtful = n->dir.lineage.doubtful;
    l->prepared = shard_new(&o, map);
}

static void add_found(void *arg, uint32_t group)
{
    struct starting *s = arg;
    const struct map_group *g = map_group_find(s->n->dir.map, group);
    const struct map_replica *r = g ? map_replica_on(g, s->node) : NULL;
    struct found *f;

    if (found_of(s, group))
        return;
    s->v = xrealloc(s->v, (s->count + 1) * sizeof *s->v);
    f = &s->v[s->count++];
    *f = (struct found){.group = group, .replica = r ? r->id : 0,
                        .alone = r && r->was, .was = r ? r->was : 0};
}

/* All that the map has for this node, and all that is there. */
static enum status collect(struct starting *s)
{
    const struct cluster_map *map = s->n->dir.map;

    for (unsigned i = 0; i < map->n_groups; i++)
        if (map_replica_on(&map->groups[i], s->node))
            add_found(s, map->groups[i].id);
    return replica_id_list(s->n, add_found, s);
}

static enum status read_owner(const struct node *n, struct found *f,
                              char *error)
{
    enum status st = replica_id_read(n, f->group, &f->placed);

    if (st != STATUS_OK)
        snprintf(error, DATADIR_ERROR_SIZE,
                 "cannot read %s/groups/%u/replica: %s", n->dir.path, f->group,
                 file_status_text(st));
    return st;
}

/* Any group of the map may get a replica here while the node runs, as long as
 * there are files for it (replicas.c); the share of a store's files is fixed
 * when it is opened, that of clients now. */
static unsigned stores_to_come(const struct starting *s)
{
    unsigned all = MAX_OF(s->count, s->n->dir.map->n_groups);

    while (all > s->count &&
           openfiles_need(s->n->n_loops, all) > s->n->files_limit)
        all--;
    return all;
}

/* Could this be the data of the replica that the map has here? */
static bool is_ours(const struct starting *s, const struct found *f)
{
    struct placed p = f->placed;
    enum placement what;

    p.store = true;
    what = placement_of(s->n->dir.map, s->node, &p);
    return what == PLACEMENT_READY || what == PLACEMENT_LOST;
}

/* Returns true if start_again() can judge the replica once its store opens. It
 * finishes no install or recovery, and salvages no log. */
static bool can_start_later(const struct starting *s, const struct found *f)
{
    uint8_t id[WAL_INSTALL_ID_BYTES];
    char path[STORES_PATH_SIZE];

    return f->what == PLACEMENT_READY && f->in_log && !f->log.quarantined &&
           !f->placed.differs && !salvage_files_exist(s->n, f->group) &&
           stores_current(s->n, f->group, path, id) == STATUS_OK &&
           !memcmp(id, f->log.install_id, sizeof id);
}

/* The log is known, too: what becomes of it? An error ends the start. */
static enum status judge(struct starting *s, struct found *f,
                         const struct wal_recovered *log)
{
    struct resume_verdict v;

    if (!f->in_log && log->lost_unnamed)
        f->placed.log = PLACED_LOG_DAMAGED;
    f->what = placement_of(s->n->dir.map, s->node, &f->placed);
    f->unopened = f->broken && can_start_later(s, f);
    if (f->disk_error && !f->unopened) {
        snprintf(s->error, DATADIR_ERROR_SIZE,
                 "cannot read the store in %.200s/groups/%u: the disk fails. "
                 "Repair it, or move that folder away to give the replica up",
                 s->n->dir.path, f->group);
        return STATUS_IO_ERROR;
    }
    if (f->broken)
        return STATUS_OK;
    v = resume_check(f->what, &f->placed, &f->record, f->install_id, log);
    f->broken = v.broken;
    f->lost = v.lost;
    f->finish_install = v.finish_install;
    if (f->what == PLACEMENT_READY && !v.broken && !v.finish_install)
        take_entries(log, f);
    return STATUS_OK;
}

/* Returns true if a recovery has selected it, and its ID is still the old one.
 * Any salvage may then be only partly in the log. */
static bool is_selected(const struct found *f)
{
    return f->was && f->was == f->placed.replica;
}

/* Preserves what a recovery needs to continue from the broken replicas. */
static enum status salvage(struct starting *s, const struct wal_recovered *log)
{
    struct wal_salvage **v = xcalloc(s->count + 1, sizeof(void *));
    enum status st = STATUS_OK;
    unsigned n = 0;

    for (unsigned i = 0; i < s->count; i++) {
        struct found *f = &s->v[i];
        if (f->what != PLACEMENT_READY || !f->readable)
            continue;
        if (!f->broken && salvage_files_exist(s->n, f->group)) {
            if (is_selected(f))
                f->broken = "its recovery was interrupted";
            else
                salvage_files_keep(s->n, f->group, false);
        }
        if (!f->broken)
            continue;
        if (is_selected(f))
            f->replica = f->was; /* replicas_rename() continues from here */
        v[n++] = f->salvage =
            wal_salvage_new(f->group, f->record.applied_index,
                            f->record.applied_term, f->install_id);
    }
    wal_salvage_collect(log, v, n);
    for (unsigned i = 0; i < n && !st; i++) {
        uint32_t group = v[i]->group;
        st = salvage_files_save(s->n, log, found_of(s, group)->replica, v[i]);
        if (st)
            snprintf(s->error, DATADIR_ERROR_SIZE,
                     "cannot read %s/groups/%u/salvage/entries: %s",
                     s->n->dir.path, group, file_status_text(st));
    }
    free(v);
    return st;
}

static enum status take_log(void *arg, const struct wal_recovered *log)
{
    struct starting *s = arg;

    for (unsigned i = 0; i < log->n_groups; i++) {
        const struct wal_recovered_group *g = &log->groups[i];
        struct found *f = found_of(s, g->group);
        enum status st = STATUS_OK;
        if (f && f->broken == unopened && !g->quarantined &&
            stores_rebuild_current(s->n, g->group, g->install_id)) {
            f->broken = NULL;
            st = read_store(loop_of(s->n, f->group), f, s->error);
        }
        if (st != STATUS_OK)
            return st;
        each_group(s, log, i);
    }
    if (log->lost_unnamed)
        replicas_log_lost(s->n);
    for (unsigned i = 0; i < s->count; i++)
        if (judge(s, &s->v[i], log) != STATUS_OK)
            return STATUS_IO_ERROR;
    return salvage(s, log);
}

/* Who runs from now on? One that has not got as far as the log comes when all
 * have begun. */
static bool runs(const struct found *f)
{
    return f->what == PLACEMENT_READY || f->what == PLACEMENT_LOST ||
           (f->what == PLACEMENT_EMPTY && f->in_log);
}

/* From now on it is known whose data that is. An earlier id must not stay: the
 * next map that names the new one would take the data for an old replica's. */
static enum status keep_owner(struct node *n, const struct found *f,
                              char *error)
{
    uint64_t replica = f->placed.replica, epoch = f->placed.epoch;
    enum status st = STATUS_OK;

    if (runs(f) && replica != f->replica) {
        replica = f->replica;
        epoch = n->dir.map->epoch;
        st = f->placed.replica ? replica_id_rename(n, f->group, replica, epoch)
                               : replica_id_write(n, f->group, replica, epoch);
    }
    if (st != STATUS_OK && f->placed.replica) {
        snprintf(error, DATADIR_ERROR_SIZE,
                 "cannot write %s/groups/%u/replica: %s", n->dir.path, f->group,
                 status_text(st));
        return st;
    }
    if (st != STATUS_OK) /* the next start tries again */
        log_warn("replica_id_not_kept", "group=%u why=\"%s\"", f->group,
                 status_text(st));
    if (runs(f) || (replica && f->what != PLACEMENT_EMPTY &&
                    f->what != PLACEMENT_BORN))
        replicas_found(n, f->group, replica, epoch, runs(f));
    return STATUS_OK;
}

static enum status finish_installs(struct starting *s)
{
    struct node *n = s->n;
    bool any = false;

    for (unsigned i = 0; i < s->count; i++) {
        struct found *f = &s->v[i];
        const char *dir;
        enum status st;
        if (!f->finish_install)
            continue;
        /* The sync of CURRENT may have failed, so write it again. */
        dir = store_dir(stores_find(loop_of(n, f->group), f->group));
        st = stores_write_current(n, f->group, strrchr(dir, '/') + 1,
                                  f->install_id);
        if (st != STATUS_OK)
            return st;
        wal_reset(n->journal.wal, f->group, f->record.applied_index,
                  f->record.applied_term, f->install_id, node_now_us());
        f->log.first = f->record.applied_index + 1;
        f->log.last = f->record.applied_index;
        any = true;
    }
    return any ? disk_settle(n, false) : STATUS_OK;
}

/* The saved map can be older than the meta group's store, for example after a
 * full disk, and there may be no other node to send the newer one. */
static void adopt_stored_map(struct loop *l, const struct found *f)
{
    struct cluster_map *map;
    struct effect *e;

    if (f->group || !f->readable || f->broken || l->refused ||
        map_decode(f->map.bytes, &map))
        return;
    if (map->epoch <= l->node->dir.map->epoch) {
        map_free(map);
        return;
    }
    e = effects_add(&l->fx, EFFECT_MAP_SAVE, 0);
    e->map_save.map = map;
    e->map_save.give = true;
}

static enum status make_shards(struct starting *s, char *error)
{
    struct node *n = s->n;

    for (unsigned i = 0; i < s->count; i++) {
        enum status st = keep_owner(n, &s->v[i], error);
        if (st != STATUS_OK)
            return st;
    }
    n->id = s->node;
    for (unsigned i = 0; i < n->n_loops; i++)
        make_shard(&n->loops[i]);
    shard_access_restore(n->loops[0].prepared,
                         rights_bytes(n->loops[0].rights));
    for (unsigned i = 0; i < s->count; i++) {
        struct found *f = &s->v[i];
        if (!runs(f))
            continue;
        add_replica(loop_of(n, f->group), f, false);
        adopt_stored_map(loop_of(n, f->group), f);
        replicas_salvaged(n, f->group, f->salvage);
        f->salvage = NULL;
    }
    replicas_rename(n);
    return STATUS_OK;
}

enum status start_replicas(struct node *n, char *error)
{
    const struct cluster_map *map = n->dir.map;
    const struct map_node *self =
        map_node_of_directory(map, n->dir.directory);
    struct starting s = {.n = n, .node = self ? self->id : 0, .error = error};
    enum status st;

    if (!self) {
        snprintf(error, DATADIR_ERROR_SIZE,
                 "data directory %s is not in its own cluster map",
                 n->dir.path);
        return STATUS_CORRUPT;
    }
    st = start_possible(n, map, error);
    if (st != STATUS_OK)
        return st;
    st = collect(&s);
    if (st != STATUS_OK) {
        snprintf(error, DATADIR_ERROR_SIZE, "cannot list %s/groups: %s",
                 n->dir.path, status_text(st));
        goto out;
    }
    node_divide_files(n, stores_to_come(&s));
    for (unsigned i = 0; i < s.count && st == STATUS_OK; i++)
        st = read_owner(n, &s.v[i], error);
    for (unsigned i = 0; i < s.count && st == STATUS_OK; i++)
        if (is_ours(&s, &s.v[i]))
            st = read_store(loop_of(n, s.v[i].group), &s.v[i], error);
    if (st == STATUS_OK)
        st = walfiles_open(n, take_log, &s, error);
    if (st != STATUS_OK)
        goto out;
    FAILPOINT_PASS(START_LOG_OPENED);
    st = finish_installs(&s);
    FAILPOINT_PASS(START_LEFTOVERS);
    for (unsigned i = 0; i < s.count && st == STATUS_OK; i++)
        remove_leftovers(loop_of(n, s.v[i].group), &s.v[i]);
    if (st != STATUS_OK) {
        snprintf(error, DATADIR_ERROR_SIZE, "cannot write the log in %s: %s",
                 n->dir.path, status_text(st));
        goto out;
    }
    st = make_shards(&s, error);
out:
    for (unsigned i = 0; i < s.count; i++)
        release_found(&s.v[i]);
    free(s.v);
    return st;
}

static void run_begin(struct loop *to, struct post *p)
{
    free(p);
    loop_begin(to);
}

void start_begin(struct node *n)
{
    users_follow_map(n, n->dir.map);
    node_tell_limits(n);
    for (unsigned i = 0; i < n->n_loops; i++) {
        struct post *p = xcalloc(1, sizeof *p);
        p->run = run_begin;
        main_loop_deliver(&n->loops[i], p);
    }
    links_follow_map(n);
    replicas_follow(n);
}

/* ---- again, while the node runs ---- */

bool start_again(struct loop *l, const struct log_copy *log)
{
    const struct cluster_map *map = shard_map(l->shard);
    const struct map_group *g = map_group_find(map, log->group);
    const struct map_replica *m = g ? map_replica_on(g, l->node->id) : NULL;
    struct found f = {.group = log->group, .replica = log->replica,
                      .alone = m && m->was};

    f.placed.store = stores_find(l, log->group) != NULL;
    f.what = f.placed.store ? PLACEMENT_READY : PLACEMENT_EMPTY;
    if (!m || m->id != f.replica) { /* it is on its way out */
        f.broken = "it is no longer in the cluster map";
    } else if (f.placed.store && read_records(l, &f) == STATUS_STALLED) {
        release_found(&f);
        return false;
    }
    f.log = (struct wal_recovered_group){.group = log->group,
                                         .term = log->info.term,
                                         .vote = log->info.vote,
                                         .first = log->info.first,
                                         .last = log->info.last};
    f.unopened = f.broken && m && m->id == f.replica;
    if (!f.broken) {
        f.broken = log->broken;
        f.disk_error = log->disk_error;
    }
    if (!f.broken && f.placed.store)
        f.broken = resume_gap(&f.log, f.record.applied_index);
    if (!f.broken && f.placed.store && f.record.applied_index >= f.log.first &&
        log->entries[f.record.applied_index - f.log.first].term !=
            f.record.applied_term)
        f.broken = "log and store contradict each other";
    f.entries = log->entries;
    f.sizes = log->sizes;
    f.n_entries = f.broken ? 0 : log->n;
    add_replica(l, &f, true);
    f.entries = NULL; /* the copy's */
    f.sizes = NULL;
    f.n_entries = 0;
    release_found(&f);
    loop_drain(l); /* no turn here: timers come after the sockets */
    return true;
}

void start_unopened(struct loop *l, uint32_t group, enum status why)
{
    const bool disk_error = why == STATUS_IO_ERROR;
    const struct replica_restore r = {
        .group = group, .later = disk_error || is_no_damage(why),
        .disk_error = disk_error, .broken = disk_error ? unread : unopened,
        .unopened = true, .store_damaged = true};

    shard_replica_restart(l->shard, node_now(), &r, &l->fx);
    loop_drain(l);
}

void start_born(struct loop *l, uint32_t group, uint64_t replica,
                struct store *store)
{
    struct found f = {.group = group, .replica = replica,
                      .what = PLACEMENT_READY};

    f.placed.store = true;
    f.log = (struct wal_recovered_group){.group = group, .term = 1,
                                         .first = 2, .last = 1};
    stores_replace(l, group, store);
    f.later = read_records(l, &f) == STATUS_STALLED;
    add_replica(l, &f, false);
    release_found(&f);
    loop_drain(l);
}
