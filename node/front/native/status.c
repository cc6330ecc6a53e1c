/* status.c - what a node says of itself.
 *
 * Each shard is asked for its replicas, by letter; the main loop adds what is
 * the node's. When all have answered the reply leaves from the loop that was
 * asked. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/front/health.h"
#include "node/front/native/native.h"
#include "node/shell/bootstrap/bootstrap.h"
#include "node/shell/loop_tour.h"
#include "node/shell/peer/join.h"
#include "node/shell/resources/activity.h"
#include "node/shell/settings/shared_settings.h"
#include "node/shell/store/stores.h"
#include "node/shell/wal/disk.h"
#include "node/shell/wal/log_trim.h"
#include "node/store/store.h"
#include "proto/codec/codec.h"
#include "rpc/types.h"

enum {
    NOTES_MAX = 16,
    NODE_NOTES_MAX = 8,
    NOTE_SIZE = 640,
    ASKED_BYTES_MAX = 16 << 20, /* for the clients of one loop */
};

struct part {
    struct replica_status *replicas;
    unsigned n;
    char notes[NOTES_MAX][NOTE_SIZE];
    unsigned n_notes;
    uint64_t requests;
    bool active;
    struct buf *claims; /* of each replica, if they were asked for */
};

struct status_post {
    struct loop_tour tour;
    uint64_t conn, id;
    bool probe_only;       /* reveal only what the HTTP probes do */
    bool claims;           /* groups shall say which slots they have */
    uint32_t *inspect;     /* groups whose stores are to be read through */
    unsigned n_inspect;
    struct node_memory memory; /* each loop adds its own */
    struct vitals vitals;      /* ... of these, too */
    struct buf locks;          /* ... and of these: struct lock_status */
    /* the node's, from the main loop */
    enum init_state init;
    uint8_t cluster[ID_BYTES];
    struct buf founding;
    bool stopping, refused, mapless, map_unsaved;
    uint64_t map_epoch, wal_bytes, wal_syncs;
    uint32_t peers[NODE_COUNT_MAX];
    unsigned n_peers;
    char notes[NODE_NOTES_MAX][NOTE_SIZE];
    unsigned n_notes;
    struct part parts[]; /* one per loop */
};

static void add_claims(struct loop *l, struct part *p)
{
    p->claims = xcalloc(p->n + 1, sizeof *p->claims);
    for (unsigned i = 0; i < p->n; i++) {
        shard_claim(l->shard, p->replicas[i].group, &p->claims[i]);
        p->replicas[i].claim = buf_slice(&p->claims[i]);
    }
}

static void add_replicas(struct loop *l, struct part *p, bool refused)
{
    unsigned max = shard_map(l->shard)->n_groups;

    p->active = true;
    p->requests = shard_requests(l->shard);
    p->replicas = xcalloc(max + 1, sizeof *p->replicas);
    p->n = shard_replicas(l->shard, p->replicas, max);
    p->replicas = xrealloc(p->replicas, (p->n + 1) * sizeof *p->replicas);
    for (unsigned i = 0; i < p->n; i++) {
        struct replica_status *r = &p->replicas[i];
        struct store *store = stores_find(l, r->group);
        const char *why = shard_replica_reason(l->shard, r->group);
        struct store_stats stats;
        if (store) {
            store_stats(store, &stats);
            r->store_bytes = stats.table_bytes + stats.memtable_bytes;
            r->keys_estimate = stats.keys_estimate;
        }
        /* A refused node says so once. */
        if (why && !refused && p->n_notes < NOTES_MAX)
            snprintf(p->notes[p->n_notes++], NOTE_SIZE, "group %u is %.*s: %s",
                     r->group, (int)r->role.size,
                     (const char *)r->role.data, why);
    }
}

static void add_stores_memory(struct store_env *env, struct node_memory *sum)
{
    struct store_env_stats stats;

    store_env_stats(env, &stats);
    sum->unflushed += stats.memtable_bytes;
    sum->block_cache += stats.cache_bytes;
    sum->row_caches += stats.row_cache_bytes;
}

static void add_node(struct loop *main, struct loop_tour *t)
{
    struct status_post *x = CONTAINER_OF(t, struct status_post, tour);
    struct node *n = main->node;

    vitals_of_node(main, &x->vitals);
    x->init = n->dir.init;
    memcpy(x->cluster, n->dir.cluster, ID_BYTES);
    bootstrap_status(n, &x->founding);
    x->stopping = n->stopping;
    x->refused = n->dir.lineage.refused;
    x->mapless = x->init == INIT_STATE_ACTIVE && !n->dir.map;
    x->map_epoch = n->dir.map ? n->dir.map->epoch : 0;
    x->map_unsaved = n->map_unsaved;
    x->wal_syncs = disk_syncs(n->disk);
    if (n->journal.wal)
        x->wal_bytes = wal_bytes(n->journal.wal);
    if (n->env)
        add_stores_memory(n->env, &x->memory);
    if (x->refused)
        snprintf(x->notes[x->n_notes++], NOTE_SIZE,
                 "its data directory is refused: other nodes have seen start "
                 "%" PRIu64
                 " of it, but it has no record of that start "
                 "(docs/how-to/troubleshoot.md, A refused directory)",
                 n->dir.lineage.met.count);
    if (x->mapless)
        snprintf(x->notes[x->n_notes++], NOTE_SIZE,
                 "its cluster map is lost: it is waiting for a copy from "
                 "another node");
    if (x->map_unsaved)
        snprintf(x->notes[x->n_notes++], NOTE_SIZE,
                 "it cannot save the cluster map, and keeps trying: check its "
                 "log and its disk");
    if (bootstrap_waiting(n))
        snprintf(x->notes[x->n_notes++], NOTE_SIZE, "bootstrap: %s",
                 bootstrap_waiting(n));
    if (join_error(n))
        snprintf(x->notes[x->n_notes++], NOTE_SIZE, "it cannot join: %s",
                 join_error(n));
    if (n->journal.wal && !wal_accepts_deletes(n->journal.wal))
        snprintf(x->notes[x->n_notes++], NOTE_SIZE,
                 "the disk is nearly full: all writes are refused until the "
                 "log has space again");
    else if (n->disk_low && n->disk_by_quota)
        snprintf(x->notes[x->n_notes++], NOTE_SIZE,
                 "the disk is nearly full: writes that add data are refused, "
                 "because disk-quota-mib allows "
                 "%" PRIu64 " MiB and %" PRIu64 " are used",
                 n->usage.quota >> 20, n->usage.bytes >> 20);
    else if (n->disk_low ||
             (n->journal.wal && !wal_accepts_entries(n->journal.wal)))
        snprintf(x->notes[x->n_notes++], NOTE_SIZE,
                 "the disk is nearly full: writes that add data are refused");
    if (n->o.conns_max && node_has_fewer_clients(n, x->notes[x->n_notes],
                                                 NOTE_SIZE))
        x->n_notes++;
    if (relief_damage(n))
        snprintf(x->notes[x->n_notes++], NOTE_SIZE, "%s", relief_damage(n));
}

static int by_group(const void *x, const void *y)
{
    const struct replica_status *a = x, *b = y;

    return a->group < b->group ? -1 : a->group > b->group;
}

static struct node_health probes_of(const struct health *h)
{
    return (struct node_health){
        .unready = slice_str(h->unready),
        .has_serving = true,
        .not_serving = slice_str(h->not_serving),
        .not_leading = slice_str(health_not_leading_name(h->not_leading)),
        .not_leading_detail = slice_str(h->not_leading_detail)};
}

static struct archive_health archive_of(const struct archive_vitals *v)
{
    return (struct archive_health){v->interval_ms != 0, v->lag_ms, v->oldest_ms,
                                   v->newest_ms};
}

/* The fields that the message requires are zero or empty. */
static void encode_probes(const struct node *n, const struct status_post *x,
                          struct buf *out)
{
    static const uint8_t no_id[ID_BYTES];
    struct status_reply m = {
        .has_node = true,
        .node = {.directory = slice_of(no_id, ID_BYTES), .has_health = true}};
    struct health health;

    health_evaluate(&x->vitals, &health);
    m.node.health = probes_of(&health);
    if (x->init == INIT_STATE_BLANK) /* for join_probe.h */
        m.node.directory = slice_of(n->dir.directory, ID_BYTES);
    status_reply_encode(&m, out);
}

static void encode(struct loop *l, struct status_post *x, struct buf *out)
{
    const struct node *n = l->node;
    struct status_reply m = {.status = STATUS_OK, .has_node = true};
    struct node_status *s = &m.node;
    struct slice notes[NOTES_MAX * LOOPS_MAX + NODE_NOTES_MAX];
    struct alarm_status alarms[ALARMS];
    struct health health;
    struct shared_settings settings;
    struct replica_status *all;
    unsigned total = 0;

    for (unsigned i = 0; i < n->n_loops; i++)
        total += x->parts[i].n;
    all = xcalloc(total + 1, sizeof *all);
    for (unsigned i = 0; i < x->n_notes; i++)
        notes[s->n_notes++] = slice_str(x->notes[i]);
    for (unsigned i = 0; i < n->n_loops; i++) {
        const struct part *p = &x->parts[i];
        if (p->n)
            memcpy(all + s->n_replicas, p->replicas, p->n * sizeof *all);
        s->n_replicas += p->n;
        s->requests += p->requests;
        for (unsigned k = 0; k < p->n_notes; k++)
            notes[s->n_notes++] = slice_str(p->notes[k]);
    }
    qsort(all, total, sizeof *all, by_group);
    s->node = n->id;
    s->directory = slice_of(n->dir.directory, ID_BYTES);
    if (x->init != INIT_STATE_BLANK)
        s->cluster = slice_of(x->cluster, ID_BYTES);
    s->founding = buf_slice(&x->founding);
    s->version = slice_str(COAT_VERSION);
    s->level = FEATURE_LEVEL;
    s->uptime_ms = node_now().ms - n->started_ms;
    s->boot_count = n->dir.lineage.starts;
    s->client_address = slice_str(n->o.client_advertise);
    s->peer_address = slice_str(n->o.peer_advertise);
    s->redis_address = slice_str(n->o.redis_advertise);
    s->redis_cluster_address = slice_str(n->o.redis_cluster_advertise);
    s->name = slice_str(certificates_name(&n->o.security));
    s->map_epoch = x->map_epoch;
    s->map_unsaved = x->map_unsaved;
    s->replicas = all;
    s->wal_bytes = x->wal_bytes;
    s->wal_syncs = x->wal_syncs;
    s->resident_bytes = activity_resident_bytes();
    s->has_memory = true;
    s->memory = x->memory;
    s->peers_up = x->peers;
    s->n_peers_up = x->n_peers;
    s->state = slice_str(x->init == INIT_STATE_REMOVED ? "removed"
                         : x->stopping ? "stopping"
                         : x->refused  ? "refused"
                         : x->mapless  ? "without a map"
                                       : init_state_name(x->init));
    s->notes = notes;
    shared_settings_list(&n->o, &settings);
    s->settings = settings.rows;
    s->n_settings = settings.n;
    s->locks = (void *)x->locks.data;
    s->n_locks = (unsigned)(x->locks.size / sizeof *s->locks);
    health_evaluate(&x->vitals, &health);
    s->has_health = true;
    s->health = probes_of(&health);
    s->health.archive = archive_of(&x->vitals.shards.history.archive);
    s->health.standby.lag_ms = x->vitals.shards.history.standby.lag_ms;
    s->health.standby.time_ms = x->vitals.shards.history.standby.time_ms;
    s->health.alarms = alarms;
    s->health.n_alarms = health_alarms(&health, alarms);
    status_reply_encode(&m, out);
    free(all);
}

static void finish(struct loop *l, struct loop_tour *t)
{
    struct status_post *x = CONTAINER_OF(t, struct status_post, tour);
    struct buf out = {0};

    l->statuses--;
    if (x->probe_only)
        encode_probes(l->node, x, &out);
    else
        encode(l, x, &out);
    native_send(l, x->conn, x->id, MESSAGE_STATUS_REPLY, buf_slice(&out));
    buf_release(&out);
    for (unsigned i = 0; i < l->node->n_loops; i++) {
        struct part *p = &x->parts[i];
        for (unsigned k = 0; p->claims && k < p->n; k++)
            buf_release(&p->claims[k]);
        free(p->claims);
        free(p->replicas);
    }
    buf_release(&x->locks);
    buf_release(&x->founding);
    free(x->inspect);
    free(x);
}

static void inspect(struct loop *l, const struct status_post *x)
{
    struct event e = {.type = EVENT_INSPECT, .now = node_now()};

    e.inspect.groups = x->inspect;
    e.inspect.n = x->n_inspect;
    loop_step(l, &e);
}

static void visit(struct loop *to, struct loop_tour *t)
{
    struct status_post *x = CONTAINER_OF(t, struct status_post, tour);

    if (!to->index && to->shard) {
        const char *note = shard_clock_note(to->shard);
        x->n_peers = shard_peers_up(to->shard, x->peers, NODE_COUNT_MAX);
        if (note)
            snprintf(x->notes[x->n_notes++], NOTE_SIZE, "%s", note);
    }
    if (x->n_inspect)
        inspect(to, x);
    vitals_of_loop(to, &x->vitals);
    if (to->shard && !x->probe_only) {
        add_replicas(to, &x->parts[to->index], x->refused);
        shard_add_memory(to->shard, &x->memory);
        vitals_list_locks(to->shard, &x->locks);
    }
    if (to->shard && x->claims)
        add_claims(to, &x->parts[to->index]);
}

static void begin(struct loop *l, uint64_t conn, uint64_t id,
                  const struct status_request *q, bool probe_only)
{
    struct status_post *x;
    size_t list = q->n_inspect * sizeof *q->inspect;
    size_t size = sizeof *x + l->node->n_loops * sizeof x->parts[0];
    unsigned groups = l->shard ? shard_map(l->shard)->n_groups : 0;

    /* Of many groups the answers are much more than the question. */
    if (l->statuses >=
        ASKED_BYTES_MAX /
            (size + list + groups * sizeof(struct replica_status))) {
        admin_error(l, conn, id, STATUS_BUSY,
                    "too many status requests are in progress");
        return;
    }
    l->statuses++;
    x = xcalloc(1, size);
    x->tour = (struct loop_tour){
        .post.bytes = size + list, .visit_main = add_node, .visit = visit,
        .done = finish};
    x->claims = q->claims;
    x->n_inspect = q->n_inspect;
    if (list)
        x->inspect = memcpy(xmalloc(list), q->inspect, list);
    x->probe_only = probe_only;
    x->conn = conn;
    x->id = id;
    loop_tour_start(l, &x->tour);
}

void status_ask(struct client *c, uint64_t id, struct slice payload)
{
    const char *why = "not a valid StatusRequest, or it names too many groups";
    bool may_operate = c->pass.who && !rights_lack(c->pass.who, RIGHT_OPERATE);
    struct status_request q;
    struct arena arena;
    enum status st;

    arena_init(&arena, NULL, 0, ARENA_STATUS_REQUEST_MAX);
    st = status_request_decode(payload, &arena, &q);
    if (!may_operate && (st || !q.probe || q.claims || q.n_inspect)) {
        st = authorize_allows(&c->pass, RIGHT_OPERATE, "STATUS", &why);
    } else if (!may_operate && c->asked > 1) { /* leave room for operators */
        st = STATUS_BUSY;
        why = "send one probe at a time";
    }
    if (st == STATUS_OK)
        begin(c->native->l, native_number(c), id, &q, !may_operate);
    else
        admin_error(c->native->l, native_number(c), id, st, why);
    arena_release(&arena);
}

enum status status_ask_relayed(struct loop *l, uint64_t conn, uint64_t id,
                               struct slice payload)
{
    struct status_request q;
    struct arena arena;
    enum status st;

    arena_init(&arena, NULL, 0, ARENA_STATUS_REQUEST_MAX);
    st = status_request_decode(payload, &arena, &q);
    if (st == STATUS_OK)
        begin(l, conn, id, &q, false);
    arena_release(&arena);
    return st;
}
