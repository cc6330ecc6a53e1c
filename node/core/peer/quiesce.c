/* quiesce.c - see quiesce.h. */
#include "node/core/peer/quiesce.h"

#include "node/core/peer/lease.h"
#include "node/core/shard_state.h"

/* ---- sending node heartbeats ---- */

static bool wants_pulse(const struct shard *s, const struct peer *p)
{
    return p->pulses.gossiped && p->pulses.shares.ms &&
           instant_since(s->now, p->pulses.shares).ms < QUIESCE_TRUST_MS;
}

void quiesce_turn(struct shard *s)
{
    uint64_t every = s->o.heartbeat.ms;
    uint8_t body[8 + LEASE_PULSE_BYTES];

    if (!instant_reached(s->now, s->next_pulse))
        return;
    detector_on_own_pulse(s, instant_since(s->now, quiesce_wake_at(s)));
    /* Align with the other timers. */
    s->next_pulse.ms = (s->now.ms / every + 1) * every;
    /* A node with a hung disk sends no heartbeats, so that its groups elect
     * other leaders. */
    if (s->disk_hangs) {
        shard_unquiesce(s);
        return;
    }
    put_u64(body, s->series);
    for (unsigned i = 0; i < s->n_peers; i++) {
        struct peer *p = &s->peers[i];
        if (wants_pulse(s, p))
            peers_tell(p, ITEM_PULSE,
                       slice_of(body, 8 + lease_pulse(s, p, body + 8)));
    }
}

instant quiesce_wake_at(const struct shard *s)
{
    return instant_reached(s->now, s->pulses_until) ? INSTANT_NEVER
                                                    : s->next_pulse;
}

/* ---- followers ---- */

void quiesce_vouch(struct shard *s, struct replica *r)
{
    const struct peer *p;

    if (!r->rest.heartbeat.ms || r->role != GROUP_FOLLOWER ||
        instant_since(s->now, r->rest.heartbeat).ms >= QUIESCE_TRUST_MS)
        return;
    p = peers_with(s, r->rest.node, r->group);
    if (!p || !p->pulses.since.ms || r->rest.heartbeat.ms <= p->pulses.since.ms)
        return;
    /* Count the node heartbeat as a Raft heartbeat, unless newer gossip from
     * the sender no longer lists it as the group's leader. Its last Raft
     * heartbeat alone is no proof that it leads, since that may have been
     * delayed. */
    if (MAX_OF(r->rest.heartbeat.ms, r->rest.named.ms) >= p->heard.ms)
        group_vouch(r->raft, s->now, p->pulses.last);
}

void quiesce_on_leads(struct shard *s, const struct peer *p, uint32_t group)
{
    struct replica *r = shard_find(s, group);

    if (r && r->rest.node == p->node)
        r->rest.named = s->now;
}

/* Stops treating the peer's node heartbeats as Raft heartbeats. Local replicas
 * that follow a leader on that peer first get credit for the last one. */
static void series_ends(struct shard *s, struct peer *p)
{
    for (unsigned i = 0; p->pulses.since.ms && i < s->n_replicas; i++)
        if (s->replicas[i]->raft && s->replicas[i]->rest.node == p->node)
            quiesce_vouch(s, s->replicas[i]);
    p->pulses.since = (instant){0};
    lease_end_support(s, p);
}

bool quiesce_on_pulse(struct shard *s, struct peer *p, struct slice body)
{
    if (body.size != 8 && body.size != 8 + LEASE_PULSE_BYTES)
        return false;
    if (!p->pulses.since.ms || p->pulses.series != get_u64(body.data)) {
        series_ends(s, p);
        p->pulses.series = get_u64(body.data);
        p->pulses.since = s->now;
    }
    p->pulses.last = s->now;
    lease_on_pulse(s, p, slice_of(body.data + 8, body.size - 8));
    return true;
}

void quiesce_on_link(struct shard *s, uint32_t node)
{
    for (unsigned i = 0; i < s->n_peers; i++) {
        struct peer *p = &s->peers[i];
        if (p->node != node)
            continue;
        series_ends(s, p);
        p->pulses.gossiped = false;
    }
}

void quiesce_received(struct shard *s, struct replica *r, struct peer *p,
                      const struct message *m)
{
    p->pulses.shares = s->now;
    s->pulses_until = instant_add(s->now, MS(QUIESCE_TRUST_MS));
    if (m->type != MESSAGE_APPEND_RESULT)
        /* Keep the group from going idle, as the message may come from a member
         * that has timed out. */
        r->rest.quiet_since = s->now;
    /* Record a Raft heartbeat. Only empty appends count: one with entries may
     * use another channel, and be reordered with the node heartbeats. */
    if (m->type != MESSAGE_APPEND || m->n_entries || m->term != r->term ||
        m->from != r->leader)
        return;
    r->rest.heartbeat = s->now;
    r->rest.node = p->node;
}

/* ---- leaders ---- */

static bool is_settled(const struct shard *s, instant since)
{
    return instant_since(s->now, since).ms >= QUIESCE_AFTER_MS;
}

/* Returns the oldest of the other members' latest node heartbeats, or 0 if some
 * member's node heartbeats cannot stand in for its Raft replies. */
static instant vouched_until(struct shard *s, const struct replica *r)
{
    const struct members *m = group_members(r->raft);
    instant until = s->now;

    for (unsigned i = 0; i < m->n; i++) {
        uint64_t replica = m->v[i].replica;
        const struct peer *p;
        if (replica == r->id)
            continue;
        p = peers_with(s, shard_node_of(s, r->group, replica), r->group);
        if (!p || !p->pulses.since.ms || !wants_pulse(s, p) ||
            !is_settled(s, p->pulses.since) ||
            group_heard(r->raft, replica).ms <= p->pulses.since.ms)
            return (instant){0};
        until = instant_min(until, p->pulses.last);
    }
    return until;
}

/* Returns true if the node heartbeat after the one at `pulse` is overdue.
 * Allows two intervals, as both the heartbeat and our timer may be late. */
static bool is_overdue(const struct shard *s, instant pulse)
{
    return instant_since(s->now, pulse).ms > 2 * s->o.heartbeat.ms;
}

/* Called when an idle leader resumes its Raft heartbeats. If it no longer hears
 * a majority, backdates its quorum check so that it steps down sooner. Until
 * then, its heartbeats would delay an election. */
static void leader_wakes(struct shard *s, struct replica *r)
{
    const struct members *m = group_members(r->raft);
    unsigned voters = 0, silent = 0;
    instant last = {0};

    for (unsigned i = 0; i < m->n; i++) {
        uint64_t replica = m->v[i].replica;
        const struct peer *p;
        if (!group_is_voter(r->raft, replica))
            continue;
        voters++;
        p = peers_with(s, shard_node_of(s, r->group, replica), r->group);
        if (replica == r->id || !p || !is_overdue(s, p->pulses.last))
            continue;
        silent++;
        last.ms = MAX_OF(last.ms, p->pulses.last.ms);
    }
    if (2 * silent >= voters)
        group_wake(r->raft, s->now, instant_add(last, s->o.heartbeat));
}

static bool leader_quiesces(struct shard *s, struct replica *r)
{
    uint64_t last = group_last(r->raft);
    instant until;

    if (last != r->rest.last || !group_quiet(r->raft))
        r->rest.quiet_since = s->now;
    r->rest.last = last;
    if (!is_settled(s, r->rest.quiet_since) || !is_settled(s, s->stirred) ||
        instant_since(s->now, r->rest.heartbeat).ms >= QUIESCE_HEARTBEAT_MS)
        return false;
    until = vouched_until(s, r);
    if (!until.ms || is_overdue(s, until))
        return false;
    group_rest(r->raft, s->now, until);
    return true;
}

bool quiesce_timer(struct shard *s, struct replica *r)
{
    duration heartbeat = s->o.heartbeat;
    bool rested = r->rest.rests;

    if (r->role != GROUP_LEADER) {
        lease_enforce(s, r);
        quiesce_vouch(s, r);
        r->deadline = group_deadline(r->raft);
        return !instant_reached(s->now, r->deadline);
    }
    r->rest.rests = leader_quiesces(s, r);
    if (!r->rest.rests) {
        if (rested)
            leader_wakes(s, r);
        r->rest.heartbeat = s->now;
        return false;
    }
    r->deadline = group_deadline(r->raft);
    /* An idle leader skips every other tick if the election timeout allows
     * it. */
    if (s->o.election.ms >= 5 * heartbeat.ms)
        r->deadline = instant_add(r->deadline, heartbeat);
    return true;
}
