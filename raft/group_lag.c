/* group_lag.c - see group_lag.h. */
#include "raft/group_lag.h"

#include "raft/group_impl.h"

enum {
    UNIT_MS = 20,
    LAG_SHIFT = 4,
    /* Reported until a replica has first caught up, and for any longer lag. */
    LAG_UNKNOWN = FEATURES_LAG >> LAG_SHIFT,
    SLACK_MS = 300,
};

/* A follower learns of a commit with the next heartbeat, and the owner may
 * gather entries before it applies them. */
static duration allowance(const struct group *g)
{
    return MS(2 * g->o.heartbeat.ms + SLACK_MS);
}

void group_lag_note(struct group *g, uint64_t commit)
{
    struct lag_meter *m = &g->lag;

    commit = MAX_OF(commit, m->goal); /* a message may be late */
    if (g->applied >= commit)
        *m = (struct lag_meter){commit, g->now, g->now, true, true};
    else if (g->applied >= m->goal)
        *m = (struct lag_meter){commit, g->now, m->goal_at, true, m->has_goal};
}

static unsigned own_lag(const struct group *g)
{
    const uint64_t n = instant_since(g->now, g->lag.reached_at).ms / UNIT_MS;

    return g->lag.known && n < LAG_UNKNOWN ? (unsigned)n : LAG_UNKNOWN;
}

uint16_t group_lag_report(const struct group *g)
{
    return (uint16_t)(own_lag(g) << LAG_SHIFT);
}

void group_lag_heard(struct group *g, struct peer *p, uint16_t features)
{
    /* After a pause, it takes the appends that have queued up for recent ones,
     * and so reports too little at first. */
    if (p->heard && instant_since(g->now, p->heard_at).ms > g->o.election.ms)
        p->lag_valid_at = instant_add(g->now, allowance(g));
    p->lag = instant_reached(g->now, p->lag_valid_at)
                 ? (features & FEATURES_LAG) >> LAG_SHIFT
                 : LAG_UNKNOWN;
    group_lag_note(g, g->commit);
}

unsigned group_lag_excess(const struct group *g, uint64_t replica)
{
    const unsigned allowed = own_lag(g) + (unsigned)allowance(g).ms / UNIT_MS;

    for (unsigned i = 0; g->role == GROUP_LEADER && i < g->n_peers; i++) {
        const struct peer *p = &g->peers[i];
        if (p->replica == replica && p->heard && p->lag < LAG_UNKNOWN)
            return p->lag - MIN_OF(p->lag, allowed);
    }
    return LAG_UNKNOWN;
}

bool group_ready(const struct group *g, uint64_t replica)
{
    return !group_lag_excess(g, replica);
}

bool group_lags(const struct group *g)
{
    return own_lag(g) > allowance(g).ms / UNIT_MS;
}
