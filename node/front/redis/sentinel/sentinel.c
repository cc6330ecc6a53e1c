/* sentinel.c - runs the watcher on loop 0: gives it this node's health
 * and the others' reports, and sends its reports. */
#include "node/front/redis/sentinel/sentinel_private.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "node/core/jobs/fitness/fitness.h"
#include "node/core/standby/startup_wait.h"
#include "node/front/health.h"
#include "node/front/redis/role.h"
#include "node/shell/peer/links.h"
#include "node/shell/post.h"
#include "proto/base/log.h"

enum {
    MINUTE_MS = 60000,
    /* How often per tick an event loop may report a new master name to the
     * other nodes immediately, ahead of the periodic report. */
    URGENT_REPORTS_MAX = 4,
};

static struct sentinel_shared *shared_new(const struct node_options *o)
{
    struct sentinel_shared *shared = xcalloc(1, sizeof *shared);
    char error[ADDRESS_ERROR_SIZE];

    if (uv_mutex_init(&shared->lock))
        node_die("sentinel", "cannot create a mutex");
    if (!o->redis_sentinel_listen.host[0])
        return shared;
    if (address_parse(slice_str(o->redis_sentinel_advertise), 0,
                      &shared->address, error) != STATUS_OK)
        assert(!"the configuration was checked");
    for (const char *at = o->redis_sentinel_names; *at; at += *at == ',') {
        size_t size = strcspn(at, ",");
        sentinel_names_use(&shared->configured, slice_of(at, size), 0);
        at += size;
    }
    shared->n_buckets = o->redis_sentinel_spread ? SENTINEL_BUCKETS : 0;
    for (unsigned i = 0; i < SENTINEL_BUCKETS; i++) /* no name has a space */
        snprintf(shared->buckets[i], sizeof shared->buckets[i], "bucket %u", i);
    return shared;
}

struct sentinel *redis_sentinel_new(struct loop *l)
{
    struct sentinel *s;

    if (!l->node->o.redis_listen.host[0])
        return NULL;
    s = xcalloc(1, sizeof *s);
    s->l = l;
    s->shared = l->index ? redis_of(&l->node->loops[0])->sentinel->shared
                         : shared_new(&l->node->o);
    channels_init(&s->channels, node_now_us().us);
    return s;
}

void redis_sentinel_free(struct sentinel *s)
{
    if (!s)
        return;
    if (!s->l->index) {
        uv_mutex_destroy(&s->shared->lock);
        sentinel_view_release(&s->shared->view);
        free(s->shared);
    }
    hash_table_release(&s->channels.names);
    hash_table_release(&s->channels.pairs);
    sentinel_view_release(&s->announced);
    sentinel_watcher_release(&s->watcher);
    buf_release(&s->report);
    free(s);
}

struct channels *redis_sentinel_channels(struct sentinel *s)
{
    return &s->channels;
}

static bool is_recent(instant then, unsigned ms)
{
    return instant_since(node_now(), then).ms < ms;
}

const struct sentinel_view *sentinel_lock(struct sentinel *s)
{
    static const struct sentinel_view empty;

    uv_mutex_lock(&s->shared->lock);
    if (!redis_is_primary(s->l)) /* clients then ask the other cluster */
        return &empty;
    /* The peers' reports may have been queued since before the outage. */
    if (s->l->shard && startup_wait_blocks(s->l->shard, node_now()))
        return &empty;
    return is_recent(s->shared->updated, SENTINEL_SILENT_MS) ? &s->shared->view
                                                             : &empty;
}

void sentinel_unlock(struct sentinel *s)
{
    uv_mutex_unlock(&s->shared->lock);
}

/* Returns `*flag`, a field of the shared state. Returns true instead if nothing
 * updates it, because the node has no cluster or its loop 0 has stalled. */
static bool read_outage(struct sentinel *s, const bool *flag)
{
    bool outage;

    sentinel_lock(s);
    outage = *flag || !s->l->shard ||
             (s->l->index && s->shared->updated.ms &&
              !is_recent(s->shared->updated, SENTINEL_SILENT_MS));
    sentinel_unlock(s);
    return outage;
}

bool redis_sentinel_out_of_service(struct sentinel *s)
{
    return s && (read_outage(s, &s->shared->out_of_service) ||
                 startup_wait_blocks(s->l->shard, node_now()));
}

bool redis_sentinel_turns_away(struct sentinel *s)
{
    return redis_is_primary(s->l) && read_outage(s, &s->shared->cut_off);
}

/* ---- loop 0 ---- */

/* Assigns all listed names. That waits for the first client, so that the names
 * do not all stay at the first node of a growing cluster. The caller must hold
 * the lock. */
static void assign_names(struct sentinel *s)
{
    struct sentinel_shared *shared = s->shared;
    const char *name;

    if (!shared->asked.n && !shared->assignments.n)
        return;
    sentinel_assignments_unlist(&shared->assignments);
    for (unsigned at = 0; (name = sentinel_next_key(s, &at));)
        if (s->watcher.attracts)
            sentinel_assignments_rebalance(&shared->assignments, &shared->view,
                                           slice_str(name));
        else
            sentinel_assignments_update(&shared->assignments, &shared->view,
                                        slice_str(name));
}

/* Sends this node's state to the other sentinels, if it has changed or a report
 * is due. The caller must hold the lock. */
static void send_reports(struct sentinel *s)
{
    const struct sentinel_names *names = &s->shared->asked;
    struct sentinel_report report = {.address = s->shared->address,
                                     .names_digest = names->digest};
    struct buf bytes = {0}, assignments = {0};

    sentinel_assignments_encode(&s->shared->assignments, &assignments);
    report.assignments = buf_slice(&assignments);
    sentinel_watcher_report(&s->watcher, &report);
    sentinel_report_encode(&report, &bytes);
    if (is_recent(s->reported, SENTINEL_REPORT_MS) &&
        slice_equal(buf_slice(&bytes), buf_slice(&s->report)))
        goto out;
    s->reported = node_now();
    buf_clear(&s->report);
    buf_append(&s->report, bytes.data, bytes.size);
    sentinel_names_encode(names, &bytes);
    for (unsigned i = 0; i < s->watcher.n_peers; i++) {
        const struct sentinel_peer *p = &s->watcher.peers[i];
        bool differs = p->heard.ms && p->report.names_digest != names->digest;
        links_send_urgent(s->l->node, p->node, FRONTEND_REDIS,
                          buf_slice(differs ? &bytes : &s->report));
    }
    redis_hurry(redis_of(s->l));
out:
    buf_release(&assignments);
    buf_release(&bytes);
}

static void log_state(enum sentinel_state state)
{
    static const char *const names[] = {
        [SENTINEL_DOWN] = "down",
        [SENTINEL_AVOIDED] = "avoided",
        [SENTINEL_RETURNING] = "returning",
        [SENTINEL_NEW] = "new",
        [SENTINEL_ESTABLISHED] = "established",
    };

    log_info("sentinel_state", "state=%s", names[state]);
}

/* Returns the node that leads all data groups, or 0. With several groups, it
 * counts only while a single name is in use, as others are there to spread the
 * clients. */
static uint32_t sole_leader(struct sentinel *s, const struct cluster_map *map)
{
    uint32_t leader = shard_leader_node(s->l->shard, map->groups[1].id);

    for (unsigned i = 2; leader && i < map->n_groups; i++)
        if (shard_leader_node(s->l->shard, map->groups[i].id) != leader)
            return 0;
    sentinel_lock(s);
    if (map->n_groups > 2 && (s->shared->n_buckets || s->shared->asked.n > 1))
        leader = 0;
    sentinel_unlock(s);
    return leader;
}

static void step(struct sentinel *s)
{
    const struct loop *l = s->l;
    enum sentinel_state before = s->watcher.state;
    struct peer_vitals peers[NODE_COUNT_MAX];
    struct sentinel_input in = {.now = node_now(), .self = l->node->id,
                                .peers = peers};
    bool evict;

    if (!l->shard || s->stopped)
        return;
    /* Clients may have been given a master that the new view takes back. */
    sentinel_announce(s);
    in.map = shard_map(l->shard);
    in.n_peers = vitals_peers(l->shard, peers);
    in.leader = sole_leader(s, in.map);
    in.replica_port = l->node->o.redis_replica_port;
    in.slow = fitness_verdict(l->shard) != NULL;
    /* Require a recent health check: it visits every event loop, so it does not
     * finish if one hangs. */
    in.serving = s->serving && !l->node->stopping &&
                 is_recent(s->gathered, SENTINEL_SILENT_MS);
    evict = sentinel_watcher_step(&s->watcher, &in);
    if (s->watcher.state != before && redis_has_sentinel_port(l))
        log_state(s->watcher.state);
    sentinel_lock(s);
    /* The clients of a fenced cluster may find a master in another one. */
    evict |= s->doubted && sentinel_view_has_master(&s->shared->view) &&
             !sentinel_view_has_master(&s->watcher.view);
    sentinel_view_copy(&s->shared->view, &s->watcher.view);
    s->shared->updated = in.now;
    s->shared->cut_off = s->watcher.cut_off;
    s->shared->out_of_service = s->watcher.out_of_service || s->doubted;
    assign_names(s);
    /* Make all event loops disconnect their clients, but only if Sentinel
     * clients exist, which will then find another node. A stopping node
     * disconnects its clients more gently (stopping.c). */
    s->shared->evictions += evict && s->shared->asked.n && !l->node->stopping;
    if (redis_has_sentinel_port(l))
        send_reports(s);
    sentinel_unlock(s);
}

static void on_vitals(struct loop *main, const struct vitals *v)
{
    struct sentinel *s = redis_of(main)->sentinel;
    struct health health;

    health_evaluate(v, &health);
    s->doubted = history_vitals_doubt(&v->shards.history);
    s->serving = !health.not_serving[0] && !s->doubted;
    s->gathered = node_now();
    s->gathering = false;
    step(s);
}

static void gather_vitals(struct sentinel *s)
{
    if (s->gathering || !s->l->shard ||
        (s->serving && is_recent(s->gathered, SENTINEL_REPORT_MS)))
        return;
    s->gathering = true;
    vitals_gather(s->l, VITALS_HEALTH, on_vitals);
}

bool redis_sentinel_on_message(struct sentinel *s, uint32_t node,
                               struct slice bytes)
{
    struct sentinel_report report = {0};
    struct slice names;

    if (sentinel_report_decode(bytes, &report, &names) != STATUS_OK)
        return false;
    if (!s || !redis_has_sentinel_port(s->l))
        return true;
    sentinel_lock(s);
    sentinel_names_merge(&s->shared->asked, names);
    sentinel_assignments_merge(&s->shared->assignments, report.assignments);
    sentinel_unlock(s);
    if (sentinel_watcher_receive(&s->watcher, node, &report, node_now()))
        step(s);
    if (!s->stopped)
        sentinel_announce(s);
    return true;
}

/* ---- every loop ---- */

void redis_sentinel_tick(struct sentinel *s)
{
    if (!s || s->stopped)
        return;
    s->urgent_reports = 0;
    if (!s->l->index) {
        gather_vitals(s);
        step(s);
    }
    sentinel_announce(s);
}

/* For a loop that stops before loop 0 has updated the view. */
static void mark_self_down(struct sentinel *s)
{
    struct sentinel_view *view = &s->shared->view;

    sentinel_lock(s);
    for (unsigned i = 0; i < view->n; i++)
        if (view->nodes[i].id == s->l->node->id)
            view->nodes[i].state = SENTINEL_DOWN;
    sentinel_unlock(s);
}

void redis_sentinel_stop(struct sentinel *s)
{
    if (!s || s->stopped)
        return;
    s->serving = false;
    if (s->l->index)
        mark_self_down(s);
    else
        step(s);
    sentinel_announce(s);
    s->stopped = true;
}

const char *sentinel_next_name(const struct sentinel *s, unsigned *at)
{
    const struct sentinel_names *configured = &s->shared->configured;
    const struct sentinel_names *asked = &s->shared->asked;

    if (*at < configured->n)
        return configured->v[(*at)++].text;
    while (*at - configured->n < asked->n) {
        const char *name = asked->v[(*at)++ - configured->n].text;
        if (!sentinel_names_has(configured, slice_str(name)))
            return name;
    }
    return NULL;
}

const char *sentinel_next_key(const struct sentinel *s, unsigned *at)
{
    if (!s->shared->n_buckets)
        return sentinel_next_name(s, at);
    return *at < s->shared->n_buckets ? s->shared->buckets[(*at)++] : NULL;
}

unsigned sentinel_offset(const struct redis_client *c)
{
    char peer[ADDRESS_MAX + 1];

    if (!c->door->sentinel->shared->n_buckets)
        return 0;
    conn_peer(c->conn, peer);
    return sentinel_view_hash_host(peer) % SENTINEL_BUCKETS;
}

static void run_step(struct loop *main, struct post *p)
{
    free(p);
    step(redis_of(main)->sentinel);
}

void sentinel_remember(struct sentinel *s, struct slice name)
{
    const struct sentinel_view *view = sentinel_lock(s);
    struct post *p;
    bool changed;

    changed = sentinel_names_use(&s->shared->asked, name,
                                 (uint32_t)(node_wall_ms() / MINUTE_MS));
    if (changed && !s->shared->n_buckets)
        sentinel_assignments_update(&s->shared->assignments, view, name);
    sentinel_unlock(s);
    if (!changed || s->stopped || s->urgent_reports == URGENT_REPORTS_MAX)
        return;
    /* Report the name now, because the client may subscribe at another node and
     * this one may fail soon. */
    s->urgent_reports++;
    p = xcalloc(1, sizeof *p);
    p->run = run_step;
    post_to(s->l, &s->l->node->loops[0], p);
}
