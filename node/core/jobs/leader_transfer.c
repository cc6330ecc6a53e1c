/* leader_transfer.c - see leader_transfer.h. */
#include "node/core/jobs/leader_transfer.h"

#include "node/core/jobs/fitness/fitness.h"
#include "node/core/jobs/jobs.h"
#include "node/core/request/requests.h"
#include "node/core/shard_state.h"
#include "proto/base/log.h"
#include "proto/base/planted.h"
#include "proto/map/map_change.h"
#include "raft/group_lag.h"

/* How long a leader waits before a balancing transfer, after its election or a
 * failed transfer. */
enum { BALANCE_AFTER_MS = 2000 };

/* How many log entries a replica may lag and still take over leadership. A slow
 * leader allows more, because it has more in flight. */
enum { LAG_MAX = 64, SLOW_LAG_MAX = 4096 };

/* How long a leader that has to leave waits for a ready replica. Then it tries
 * one that is not. Each try pauses the writes, which lets that catch up. */
enum { PATIENCE_MS = 10000 };

/* Returns true if the map allows replica `m` to lead. */
static bool is_meant_to_lead(const struct shard *s, const struct map_replica *m)
{
    const struct map_node *n = map_node_find(s->map, m->node);

    return m->state != REPLICA_LEAVING && n && n->state == NODE_SERVING;
}

static bool is_fit(const struct shard *s, uint32_t node)
{
    return fitness_of(s, node) == FITNESS_GOOD || PLANTED(SLOW_NODE_LEADS);
}

/* Returns true if the remote replica `m` could take over leadership now. */
static bool could_lead(struct shard *s, const struct replica *r,
                       const struct map_replica *m)
{
    const struct peer *p = peers_with(s, m->node, r->group);
    uint64_t lag = is_fit(s, s->o.node) ? LAG_MAX : SLOW_LAG_MAX;

    return p && p->up[CHANNEL_CONTROL] && p->up[CHANNEL_BULK] &&
           !p->nearly_full && group_caught_up(r->raft, s->now, m->id, lag);
}

static bool must_leave(const struct shard *s, const struct replica *r,
                       const struct map_group *g)
{
    const struct map_replica *self = map_replica_find(g, r->id);

    return s->nearly_full || (self && !is_meant_to_lead(s, self));
}

/* Returns the replica that should lead instead of `r`, or NULL. */
static const struct map_replica *better_leader(struct shard *s,
                                               const struct replica *r,
                                               const struct map_group *g,
                                               bool only_ready)
{
    bool away = must_leave(s, r, g);
    const struct map_replica *last_resort = NULL;

    for (unsigned i = 0; i < g->n_replicas; i++) {
        const struct map_replica *m = &g->replicas[i];
        if (!is_meant_to_lead(s, m))
            continue;
        if (m->id != r->id && could_lead(s, r, m) &&
            (!only_ready || group_ready(r->raft, m->id))) {
            if (is_fit(s, m->node))
                return m;
            if (away && !last_resort && fitness_of(s, m->node) != FITNESS_HUNG)
                last_resort = m;
        }
        if (!away && is_fit(s, s->o.node))
            return NULL; /* yield only to the preferred leader */
    }
    return last_resort;
}

static void balance(struct shard *s, struct replica *r, struct effects *fx)
{
    const struct map_group *g = map_group_find(s->map, r->group);
    const struct map_node *node = map_node_find(s->map, s->o.node);
    bool waits = !node || node->state == NODE_SERVING;
    bool hurries = s->nearly_full || !is_fit(s, s->o.node) ||
                   (node && node->state == NODE_DRAINING);
    const struct map_replica *to;

    if (!g || r->role != GROUP_LEADER || !must_leave(s, r, g))
        r->jobs->patient_until = instant_add(s->now, MS(PATIENCE_MS));
    if (!g || r->role != GROUP_LEADER ||
        (!hurries && snapshots_under_way(s, r)) ||
        (waits && instant_since(s->now, r->led_since).ms < BALANCE_AFTER_MS))
        return;
    to = better_leader(s, r, g, true);
    if (!to && instant_reached(s->now, r->jobs->patient_until)) {
        to = better_leader(s, r, g, false);
        r->jobs->patient_until = instant_add(s->now, MS(4 * s->o.election.ms));
    }
    if (!to)
        return;
    r->led_since = s->now; /* delays the retry if this fails */
    if (group_transfer(r->raft, s->now, to->id, &s->raft_fx) == STATUS_OK)
        log_info("group_balance", "group=%u to_node=%u", r->group, to->node);
    replica_carry(s, r, fx);
}

void leader_transfer_turn(struct shard *s, struct effects *fx)
{
    for (unsigned i = 0; i < s->n_replicas && !s->stopping; i++)
        if (s->replicas[i]->raft)
            balance(s, s->replicas[i], fx);
}

static void give_up_all(struct shard *s, struct effects *fx)
{
    for (unsigned i = 0; i < s->n_replicas; i++) {
        struct replica *r = s->replicas[i];
        if (!r->raft || r->role != GROUP_LEADER)
            continue;
        if (group_transfer(r->raft, s->now, 0, &s->raft_fx))
            log_warn("transfer_refused", "group=%u", r->group);
        replica_carry(s, r, fx);
    }
}

void leader_transfer_on_disk(struct shard *s, duration write_age,
                             struct effects *fx)
{
    bool late = write_age.ms > s->o.election.ms;
    bool was_late = s->jobs->write_age.ms > s->o.election.ms;
    /* Do not blame the disk if the age has jumped since the last check. The
     * process was then paused, and the write may be complete with its
     * completion event still unread. */
    bool was_paused = s->jobs->write_age.ms < s->o.election.ms / 2;

    if (late && !was_late)
        log_error("disk_hangs", "oldest_write_ms=%lu",
                  (unsigned long)write_age.ms);
    if (!late && was_late)
        log_info("disk_recovered", "group=%s", "all");
    s->jobs->write_age = write_age;
    if (!late && s->disk_hangs) {
        s->disk_hangs = false;
        fitness_report(s);
    } else if (late && !s->disk_hangs && !was_paused &&
               fitness_others_write_faster(s, write_age)) {
        give_up_all(s, fx);
        s->disk_hangs = true;
        fitness_report(s);
    }
}

void leader_transfer_map(struct shard *s)
{
    const struct map_node *known = map_node_find(s->map, s->o.node);

    if (!known || known->state != NODE_DRAINING)
        s->o.self.state = NODE_SERVING;
}

void leader_transfer_return(struct shard *s, struct effects *fx)
{
    struct map_change c = {.kind = MAP_NODE_STATE, .epoch = s->map->epoch,
                           .node = s->o.node, .value = NODE_SERVING};
    struct operation o = {.op = OP_MAP, .key = slice_str("-")};
    struct buf value = {0};

    if (s->o.self.state != NODE_DRAINING || s->stopping || s->o.shard)
        return;
    map_change_encode(&c, &value);
    o.value = buf_slice(&value);
    requests_meta(s, &o, RECEIVER_CONTROLLER, fx);
    buf_release(&value);
}
