/* vitals.c - see vitals.h. */
#include "node/core/vitals.h"

#include <stdio.h>

#include "node/core/control/plan/balance.h"
#include "node/core/control/succession.h"
#include "node/core/jobs/fitness/fitness.h"
#include "node/core/jobs/fitness/slowness.h"
#include "node/core/jobs/jobs.h"
#include "node/core/jobs/recover.h"
#include "node/core/jobs/verify.h"
#include "node/core/order/wait_slot.h"
#include "node/core/peer/reach.h"
#include "node/core/request/read/read_queue.h"
#include "node/core/request/script/script_queue.h"
#include "node/core/shard_state.h"
#include "node/core/txn/coordinator.h"
#include "proto/base/sorted.h"
#include "proto/map/map_zones.h"
#include "raft/message.h"

/* ---- counting ---- */

void vitals_stamp(struct shard *s, uint32_t us)
{
    s->stamp = us;
}

void vitals_confirmed(struct shard *s, const struct replica *r)
{
    latency_buckets_add(&s->counts.read_round, s->stamp - r->reads.stamp);
}

uint64_t vitals_expired(const struct shard *s)
{
    return s->counts.expired;
}

uint64_t vitals_expired_fields(const struct shard *s)
{
    return s->counts.expired_fields;
}

void vitals_received(struct replica *r, const struct message *m)
{
    if (m->type == MESSAGE_APPEND && m->term == r->term)
        r->seen.commit = m->append.commit;
}

/* ---- locks ---- */

static uint64_t age_of(const struct shard *s, const struct lock *k)
{
    return k->seen.ms ? instant_since(s->now, k->seen).ms : 0;
}

/* Both lanes number their rounds from one counter. */
static uint64_t number_of(const struct lock *k)
{
    return k->round.number & ~ROUND_SLOW_LANE;
}

/* Adds the slot locks of the leader `r` to `sum`. Followers are not counted, as
 * they may just lack the entry that released a lock. */
static void add_locks(const struct shard *s, const struct replica *r,
                      struct shard_vitals *sum)
{
    struct lock_vitals *oldest = &sum->oldest_lock;

    for (unsigned i = 0; i < r->machine.locks.n; i++) {
        const struct lock *k = &r->machine.locks.v[i];
        const struct map_keyspace *space;
        unsigned slots;
        if (!k->round.number)
            continue;
        slots = slot_set_count(&k->slots);
        sum->locked_slots += slots;
        sum->stuck_locks += age_of(s, k) > VITALS_LOCK_MS;
        if (age_of(s, k) <= oldest->age_ms)
            continue;
        *oldest = (struct lock_vitals){
            .group = r->group,
            .coordinator = s->map->owner[round_slot(k->keyspace)],
            .slots = slots, .round = number_of(k), .age_ms = age_of(s, k)};
        space = map_keyspace_find(s->map, k->keyspace);
        snprintf(oldest->keyspace, sizeof oldest->keyspace, "%s",
                 space ? space->name : "?");
    }
}

/* Returns room in `all` for a lock, or NULL if it is full of older ones. */
static struct lock_status *place_for(struct buf *all, uint64_t age_ms)
{
    struct lock_status *v = (void *)all->data, *youngest = v;

    if (all->size < STATUS_LOCKS_MAX * sizeof *v)
        return (void *)buf_grow(all, sizeof *v);
    for (unsigned i = 1; i < STATUS_LOCKS_MAX; i++)
        if (v[i].age_ms < youngest->age_ms)
            youngest = &v[i];
    return youngest->age_ms < age_ms ? youngest : NULL;
}

void vitals_list_locks(const struct shard *s, struct buf *all)
{
    for (unsigned i = 0; i < s->n_replicas; i++) {
        const struct replica *r = s->replicas[i];
        for (unsigned n = 0; r->raft && n < r->machine.locks.n; n++) {
            const struct lock *k = &r->machine.locks.v[n];
            struct lock_status *to =
                k->round.number ? place_for(all, age_of(s, k)) : NULL;
            if (to)
                *to = (struct lock_status){r->group, k->keyspace,
                                           number_of(k), age_of(s, k),
                                           k->slots};
        }
    }
}

/* ---- replicas ---- */

static enum vital_role role_of(const struct replica *r)
{
    if (r->mode == REPLICA_LOST)
        return VITAL_LOST;
    if (r->mode == REPLICA_INSTALLING)
        return VITAL_INSTALLING;
    if (r->mode != REPLICA_SERVING)
        return VITAL_QUARANTINED;
    if (r->sealed)
        return VITAL_CANDIDATE;
    if (r->role == GROUP_LEADER)
        return VITAL_LEADER;
    if (group_installing(r->raft))
        return VITAL_INSTALLING;
    if (!group_whole(r->raft) || !group_is_voter(r->raft, r->id))
        return VITAL_LEARNER;
    return r->role == GROUP_FOLLOWER ? VITAL_FOLLOWER : VITAL_CANDIDATE;
}

static uint64_t own_lag(const struct replica *r)
{
    uint64_t commit = r->role == GROUP_LEADER
                          ? r->committed
                          : MAX_OF(r->committed, r->seen.commit);

    return commit - MIN_OF(commit, r->applied);
}

static uint64_t lag_of(const struct replica *r)
{
    const struct members *m = group_members(r->raft);
    uint64_t lag = own_lag(r);

    for (unsigned i = 0; r->role == GROUP_LEADER && i < m->n; i++) {
        uint64_t match = group_match(r->raft, m->v[i].replica);
        /* Skip a voter whose match index is 0 (unknown), as it may be up to
         * date. */
        if (match && m->v[i].role == MEMBER_VOTER && m->v[i].replica != r->id)
            lag = MAX_OF(lag, group_last(r->raft) - match);
    }
    return lag;
}

uint64_t vitals_lag(const struct shard *s, uint32_t group)
{
    const struct replica *r = shard_find(s, group);

    return r && r->raft ? lag_of(r) : 0;
}

/* Counts `group` in `t`. Returns true if it is now t->group, the lowest ID
 * counted. */
static bool note(struct troubled *t, uint32_t group)
{
    bool first = !t->n || group < t->group;

    t->n++;
    if (first)
        t->group = group;
    return first;
}

/* Returns why the replica is not ready, or NULL if it is. */
static const char *why_unready(const struct shard *s, const struct replica *r)
{
    static const char *const by_role[VITAL_ROLES] = {
        [VITAL_CANDIDATE] = "has no leader",
        [VITAL_LEARNER] = "does not vote yet",
        [VITAL_INSTALLING] = "is receiving its data",
        [VITAL_QUARANTINED] = "is quarantined",
        [VITAL_LOST] = "is lost",
    };

    if (!r || r->mode == REPLICA_DROPPED)
        return "is being created";
    if (by_role[role_of(r)])
        return by_role[role_of(r)];
    if (!r->leader)
        return by_role[VITAL_CANDIDATE];
    if (recover_waits(s, r))
        return "is being recovered";
    if (fitness_store_stalls(s, r, MS(FITNESS_HUNG_MS)))
        return "cannot write to its store";
    return own_lag(r) > VITALS_LAG_ENTRIES ? "is behind its leader" : NULL;
}

static void add_replica(const struct shard *s, const struct replica *r,
                        bool is_new, struct shard_vitals *sum)
{
    enum vital_role role = role_of(r);
    uint64_t lag = r->raft ? lag_of(r) : 0;

    sum->roles[role]++;
    sum->lag_max = MAX_OF(sum->lag_max, lag);
    if (!r->raft) {
        note(role == VITAL_LOST ? &sum->lost : &sum->quarantined, r->group);
        return;
    }
    sum->retained_bytes += group_retained_bytes(r->raft);
    if (replica_has_bad_block(r) || verify_has_read_errors(s, r))
        note(&sum->bad_block, r->group);
    if (r->flush_fails)
        note(&sum->unflushed, r->group);
    if (verify_is_disputed(r))
        note(&sum->disputed, r->group);
    if (is_new)
        return;
    if (!r->leader || r->sealed)
        note(&sum->leaderless, r->group);
    if (lag > VITALS_LAG_ENTRIES || role == VITAL_INSTALLING ||
        !group_whole(r->raft))
        note(&sum->lagging, r->group);
}

/* Returns true if `g` has too few replicas. A cluster of one or two nodes has
 * one replica by design, unless it shrank in a recovery. */
static bool is_thin(const struct cluster_map *map, const struct map_group *g)
{
    unsigned wanted = g->id ? g->wanted : 3, has = 0;

    for (unsigned i = 0; i < g->n_replicas; i++)
        has += g->replicas[i].state != REPLICA_CREATING;
    return g->state == GROUP_SERVING && has < wanted &&
           (map->n_nodes >= 3 || (map->recovered && map->next_node > 3));
}

static void add_leader(const struct shard *s, const struct map_group *g,
                       const struct replica *r, struct shard_vitals *sum)
{
    uint64_t now_ms = shard_clock(s);
    uint64_t clock_ms = clock_peek(&r->clock, s->now, INT64_MIN / 2);
    uint64_t ahead_ms = clock_ms - MIN_OF(clock_ms, now_ms);
    const char *zone = map_critical_zone(s->map, g);

    if (zone && note(&sum->zone_risk, g->id))
        snprintf(sum->risky_zone, sizeof sum->risky_zone, "%s", zone);
    if (r->store_bytes / 2 > MAX_OF(s->map->group_bytes, GROUP_BYTES_USUAL))
        note(&sum->large, g->id);
    if (is_thin(s->map, g))
        note(&sum->thin, g->id);
    if (ahead_ms > VITALS_CLOCK_MS)
        note(&sum->ahead, g->id);
    sum->ahead_ms = MAX_OF(sum->ahead_ms, ahead_ms);
    sum->throttled_groups += r->jobs->slowdown.rate != 0;
    add_locks(s, r, sum);
}

static bool is_preferred_anywhere(const struct shard *s)
{
    for (unsigned i = 0; i < s->map->n_groups; i++) {
        const struct map_replica *r = balance_preferred(&s->map->groups[i]);
        if (r && r->node == s->o.node)
            return true;
    }
    return false;
}

static struct leading_vitals why_slow(const struct slowness *w, instant now)
{
    return (struct leading_vitals){
        .reason = w->cause == SLOW_PAUSES    ? NOT_LEADING_PAUSES
                  : w->cause == SLOW_NETWORK ? NOT_LEADING_SLOW_NETWORK
                                             : NOT_LEADING_SLOW_DISK,
        .own_us = w->own_us,
        .peers_us = w->peers_us,
        .returns_in_ms = w->recovered ? instant_since(w->until, now).ms : 0};
}

static struct leading_vitals why_not_leading(const struct shard *s)
{
    const struct map_node *self = map_node_find(s->map, s->o.node);
    struct leading_vitals v = {0};

    if (fitness_of(s, s->o.node) == FITNESS_HUNG)
        v.reason = NOT_LEADING_DISK_HUNG;
    else if (self && self->state == NODE_DRAINING)
        v.reason = NOT_LEADING_DRAINED;
    else if (self && self->state == NODE_LEAVING)
        v.reason = NOT_LEADING_LEAVING;
    else if (s->nearly_full)
        v.reason = NOT_LEADING_DISK_LOW;
    else if (fitness_verdict(s))
        v = why_slow(fitness_verdict(s), s->now);
    else if (!is_preferred_anywhere(s))
        v.reason = NOT_LEADING_NOT_PREFERRED;
    return v;
}

void queue_waits_add(struct queue_waits *sum, struct queue_waits w)
{
    sum->waiting += w.waiting;
    sum->requests += w.requests;
    sum->waited_ms += w.waited_ms;
    if (w.longest_ms > sum->longest_ms) {
        sum->longest_ms = w.longest_ms;
        sum->longest_node = w.longest_node;
    }
}

void vitals_note_wait(const struct shard *s, struct queue_waits *w,
                      uint64_t conn, instant since)
{
    const uint32_t node = conn & ORIGIN_PEER ? (uint32_t)conn : 0;

    queue_waits_add(w, (struct queue_waits){
                           .longest_ms = instant_since(s->now, since).ms,
                           .longest_node = node == s->o.node ? 0 : node});
}

void vitals_add_waits(const struct shard *s,
                      struct queue_waits sum[WAIT_CAUSES])
{
    queue_waits_add(&sum[WAIT_FOR_TURN], read_queue_waits(s));
    queue_waits_add(&sum[WAIT_FOR_LOG], wait_slot_counts(s));
    queue_waits_add(&sum[WAIT_FOR_SCRIPTS], script_queue_waits(s));
}

void vitals_add(const struct shard *s, struct shard_vitals *sum)
{
    if (!s->o.shard)
        sum->leading = why_not_leading(s);
    controller_describe_stall(s, sum->stall, sizeof sum->stall);
    sum->store_pressure = s->store_pressure;
    history_vitals_add(s, &sum->history);
    latency_buckets_merge(&sum->counts.commit, &s->counts.commit);
    latency_buckets_merge(&sum->counts.read_round, &s->counts.read_round);
    for (unsigned i = 0; i < CONFIRMED_BY_KINDS; i++)
        sum->counts.reads[i] += s->counts.reads[i];
    for (unsigned i = 0; i < FLUSH_CAUSES; i++)
        sum->counts.flushes[i] += s->counts.flushes[i];
    sum->counts.expired += s->counts.expired;
    sum->counts.expired_fields += s->counts.expired_fields;
    sum->counts.leader_changes += s->counts.leader_changes;
    sum->counts.evicted += s->counts.evicted;
    sum->counts.rounds += s->counts.rounds;
    sum->counts.transactions += s->counts.transactions;
    if (!s->o.shard && !shard_level_serves(s))
        sum->raise_waits =
            s->jobs->raise.waits_for ? s->jobs->raise.waits_for : "its peers";
    vitals_add_waits(s, sum->waits);
    coordinator_add_vitals(s, &sum->coordinator);
    for (unsigned i = 0; i < s->map->n_groups; i++) {
        const struct map_group *g = &s->map->groups[i];
        const struct map_replica *row = map_replica_on(g, s->o.node);
        const struct replica *r;
        const char *why;
        if (g->id % s->o.shards != s->o.shard)
            continue;
        r = row ? shard_find(s, g->id) : NULL;
        if (r && r->mode != REPLICA_DROPPED)
            add_replica(s, r, row->state == REPLICA_CREATING, sum);
        if (r && r->raft && r->role == GROUP_LEADER)
            add_leader(s, g, r, sum);
        why = row ? why_unready(s, r) : NULL;
        if (!why)
            why = succession_pending(s->map, g, s->o.node);
        if (why && note(&sum->unready, g->id))
            sum->unready_why = why;
    }
}

/* ---- other nodes ---- */

unsigned vitals_peers(const struct shard *s, struct peer_vitals *out)
{
    unsigned n = 0;

    for (unsigned i = 0; i < s->map->n_nodes && n < NODE_COUNT_MAX; i++)
        if (s->map->nodes[i].id != s->o.node)
            out[n++] = (struct peer_vitals){.node = s->map->nodes[i].id};
    for (unsigned i = 0; i < s->n_peers; i++) {
        const struct peer *p = &s->peers[i];
        if (p->shard || !p->up[CHANNEL_CONTROL] || !p->heard.ms ||
            instant_since(s->now, p->heard).ms > VITALS_SILENT_MS)
            continue;
        for (unsigned k = 0; k < n; k++)
            if (out[k].node == p->node)
                out[k] = (struct peer_vitals){p->node, true, p->level};
    }
    return n;
}

bool vitals_reaches_majority(const struct shard *s)
{
    struct peer_vitals peers[NODE_COUNT_MAX];
    unsigned n = vitals_peers(s, peers);

    for (unsigned i = 1; i < s->map->n_groups; i++) {
        const struct map_group *g = &s->map->groups[i];
        if (g->state != GROUP_BORN &&
            reach_has_majority(g, s->o.node, peers, n))
            return true;
    }
    return false;
}

int64_t vitals_clock_skew(const struct shard *s)
{
    int64_t own = s->timekeeper.own.offset, others[NODE_COUNT_MAX], low, high;
    unsigned n = 0;

    for (unsigned i = 0; i < s->n_peers && n < NODE_COUNT_MAX; i++) {
        const struct peer *p = &s->peers[i];
        n += !p->shard && p->node != s->o.node && p->up[CHANNEL_CONTROL] &&
             told_clock_offset(&p->told, &others[n]);
    }
    if (!n)
        return 0;
    low = clock_median(others, n);
    high = others[n / 2];
    return own > high ? own - high : own < low ? own - low : 0;
}

/* ---- keyspaces ---- */

uint64_t vitals_evicted(const struct shard *s)
{
    return s->counts.evicted;
}

void vitals_add_keyspaces(const struct shard *s, struct keyspace_vitals *v,
                          unsigned n)
{
    for (unsigned i = 0; i < s->n_replicas; i++) {
        const struct replica *r = s->replicas[i];
        const struct keyspaces *held = &r->machine.keyspaces;
        unsigned at = 0;
        if (!r->raft || r->role != GROUP_LEADER)
            continue;
        for (unsigned k = 0; k < held->n; k++) {
            while (at < n && v[at].id < held->v[k].id)
                at++;
            if (at < n && v[at].id == held->v[k].id && !held->v[k].counting) {
                v[at].keys += held->v[k].keys;
                v[at].bytes += held->v[k].bytes;
            }
        }
    }
}
