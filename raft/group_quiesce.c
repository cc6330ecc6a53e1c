/* group_quiesce.c - omits the heartbeats of an idle group while node heartbeats
 * stand in for them; see group.h.
 *
 * This only advances libraft's timers, as a heartbeat and its reply would.
 * Safety does not depend on those timers. */
#include "raft/group_impl.h"

instant group_heard(const struct group *g, uint64_t replica)
{
    for (unsigned i = 0; g->role == GROUP_LEADER && i < g->n_peers; i++)
        if (g->peers[i].replica == replica && g->peers[i].heard)
            return g->peers[i].heard_at;
    return (instant){0};
}

bool group_quiet(const struct group *g)
{
    uint64_t last = g->tail.last;

    if (g->role != GROUP_LEADER || g->commit != last || g->transfer.to ||
        g->members_index != g->committed_index || !g->n_peers)
        return false;
    for (unsigned i = 0; i < g->n_peers; i++) {
        const struct peer *p = &g->peers[i];
        if (p->snapshot != PEER_SNAPSHOT_NONE || p->catching_up ||
            p->read_token || p->contradictions || p->forgot ||
            group_lag_excess(g, p->replica))
            return false;
    }
    return guard_in_step(&g->r, last);
}

void group_rest(struct group *g, instant now, instant heard)
{
    group_enter(g, now);
    g->fired = g->now;
    for (unsigned i = 0; i < g->n_peers; i++)
        g->peers[i].heard_at.ms = MAX_OF(g->peers[i].heard_at.ms, heard.ms);
    guard_skip_heartbeat(&g->r, g->now, instant_min(heard, g->now));
}

void group_wake(struct group *g, instant now, instant asked)
{
    duration half = MS(g->o.election.ms / 2);

    if (!group_enter(g, now) || g->role != GROUP_LEADER)
        return;
    if (instant_since(g->now, asked).ms > half.ms)
        asked.ms = g->now.ms - half.ms;
    guard_await_answers(&g->r, instant_min(asked, g->now));
}

void group_vouch(struct group *g, instant now, instant heard)
{
    if (group_enter(g, now) && g->role == GROUP_FOLLOWER)
        guard_heard_leader(&g->r, instant_min(heard, g->now));
}
