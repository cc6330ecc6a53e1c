/* members.c - see members.h. */
#include "node/core/jobs/members.h"

#include "node/core/control/controller.h"
#include "node/core/jobs/jobs.h"
#include "node/core/request/propose.h"
#include "node/core/shard_state.h"
#include "proto/base/log.h"
#include "proto/base/planted.h"
#include "raft/group_lag.h"

enum {
    POLL_MS = 100,    /* polling interval while a change is unfinished */
    PROPOSE_AGAIN_MS = 1000,   /* retry interval for logging the map epoch */
    READY_LAG = 64,   /* entries that a new voter may lack */
};

static struct members_next_row row_of(const struct shard *s,
                                      const struct replica *r,
                                      const struct map_replica *m)
{
    const struct map_node *n = map_node_find(s->map, m->node);
    bool self = m->id == r->id;

    return (struct members_next_row){
        .replica = m->id,
        .leaving = m->state == REPLICA_LEAVING,
        .heard = self || group_caught_up(r->raft, s->now, m->id, UINT64_MAX),
        .dead = n && n->silent_since,
        .broken = !self && controller_is_broken(s, m->id),
        /* A standby is to vote, which needs only its log. */
        .ready = self || (group_caught_up(r->raft, s->now, m->id, READY_LAG) &&
                          (!group_is_voter(r->raft, m->id) ||
                           group_ready(r->raft, m->id))),
    };
}

static bool change_under_way(const struct replica *r)
{
    uint64_t index;

    return !members_equal(group_members_committed(r->raft, &index),
                          group_members(r->raft));
}

static struct members_next_step next_of(const struct shard *s,
                                        const struct replica *r,
                                        const struct map_group *g)
{
    struct members_next_row rows[REPLICA_ROWS_MAX + 1];
    unsigned n = g->n_replicas;

    for (unsigned i = 0; i < n; i++)
        rows[i] = row_of(s, r, &g->replicas[i]);
    if (PLANTED(ROW_AFTER_LIST) && g->changed)
        rows[n++] = (struct members_next_row){.replica = s->map->next_replica};
    return members_next(group_members(r->raft), rows, n, r->id);
}

/* Returns true if the group's log has recorded the map epoch in which the
 * replicas of `g` last changed. Otherwise proposes that record. */
static bool log_epoch(struct shard *s, struct replica *r,
                      const struct map_group *g, struct effects *fx)
{
    const struct operation o = {.op = OP_MEMBERS, .argument = g->changed};

    if (r->machine.members_epoch >= g->changed)
        return true;
    if (instant_reached(s->now, r->jobs->members.propose_at) &&
        propose_own(s, r, &o, RECEIVER_NONE, fx))
        r->jobs->members.propose_at = instant_add(s->now, MS(PROPOSE_AGAIN_MS));
    return false;
}

static void carry_out(struct shard *s, struct replica *r,
                      const struct members_next_step *next, struct effects *fx)
{
    enum status st = STATUS_OK;

    if (next->verdict == MEMBERS_NEXT_CHANGE) {
        st = group_change(r->raft, s->now, &next->list, &s->raft_fx);
        if (st == STATUS_OK)
            log_info("members_change", "group=%u replica=%lu voters=%u",
                     r->group, (unsigned long)next->replica,
                     members_voters(&next->list));
    } else if (next->verdict == MEMBERS_NEXT_HAND_OVER) {
        st = group_transfer(r->raft, s->now, next->replica, &s->raft_fx);
        if (st == STATUS_OK)
            log_info("members_hand_over", "group=%u replica=%lu", r->group,
                     (unsigned long)next->replica);
    }
    if (st == STATUS_INVALID)
        log_error("members_step_refused", "group=%u replica=%lu", r->group,
                  (unsigned long)next->replica);
    replica_carry(s, r, fx);
}

/* Takes the next membership step. Returns true if there is more to do. */
static bool advance(struct shard *s, struct replica *r, struct effects *fx)
{
    const struct map_group *g = map_group_find(s->map, r->group);
    struct members_next_step next;

    if (!r->raft || r->role != GROUP_LEADER || !g)
        return false;
    /* Wait until earlier leaders' entries are applied, because they may record
     * a newer map epoch than ours. */
    if (r->applied < r->lead_floor || change_under_way(r))
        return true;
    if (r->machine.members_epoch > s->map->epoch &&
        !PLANTED(OLD_MAP_CHANGES_MEMBERS))
        return true;
    if (!log_epoch(s, r, g, fx))
        return true;
    next = next_of(s, r, g);
    r->jobs->members.last = next;
    if (group_wants_flush(r->raft))
        replica_flush(s, r, FLUSH_FOR_SNAPSHOT, fx);
    if (next.verdict == MEMBERS_NEXT_CHANGE ||
        next.verdict == MEMBERS_NEXT_HAND_OVER)
        carry_out(s, r, &next, fx);
    return next.verdict != MEMBERS_NEXT_DONE;
}

void members_turn(struct shard *s, struct effects *fx)
{
    bool more = false;

    if (!instant_reached(s->now, s->jobs->members.next))
        return;
    s->jobs->members.next = INSTANT_NEVER;
    if (s->o.no_controller || s->stopping)
        return;
    for (unsigned i = 0; i < s->n_replicas; i++)
        more |= advance(s, s->replicas[i], fx);
    if (more)
        shard_wake_by(&s->jobs->members.next,
                      instant_add(s->now, MS(POLL_MS)));
}

void members_map(struct shard *s)
{
    shard_wake_by(&s->jobs->members.next, s->now);
}

void members_role(struct shard *s, struct replica *r)
{
    r->jobs->members = (struct group_members_job){0};
    if (r->role == GROUP_LEADER)
        members_map(s);
}

static void add_facts(const struct shard *s, const struct replica *r,
                      uint64_t replica, const struct member *m,
                      struct group_facts *out)
{
    if (out->n == REPLICA_ROWS_MAX) {
        out->changing = true; /* the planner must not trust a partial list */
        return;
    }
    out->replicas[out->n++] = (struct replica_facts){
        .replica = replica,
        .listed = m,
        .voter = m && m->role == MEMBER_VOTER,
        .in_step = replica == r->id ||
                   group_caught_up(r->raft, s->now, replica, READY_LAG),
        .broken = controller_is_broken(s, replica),
    };
}

/* Reports every member, even those missing from our map. The controller may
 * have a newer map, and treats an unreported replica as removed. */
void members_facts(const struct shard *s, const struct replica *r,
                   struct group_facts *out)
{
    const struct map_group *g = map_group_find(s->map, r->group);
    uint64_t index;
    const struct members *list = group_members_committed(r->raft, &index);
    const struct members_next_step *last = &r->jobs->members.last;

    *out = (struct group_facts){
        .group = r->group,
        .term = r->term,
        .leader = s->o.node,
        .epoch = r->machine.members_epoch,
        .changing = change_under_way(r),
        .bytes = r->store_bytes,
    };
    for (unsigned i = 0; i < list->n; i++)
        add_facts(s, r, list->v[i].replica, &list->v[i], out);
    for (unsigned i = 0; g && i < g->n_replicas; i++)
        if (!members_find(list, g->replicas[i].id) &&
            controller_is_broken(s, g->replicas[i].id))
            add_facts(s, r, g->replicas[i].id, NULL, out);
    if (last->verdict == MEMBERS_NEXT_WAIT && !out->changing) {
        out->why = last->why;
        out->awaited = last->replica;
    }
}
