/* timekeeper.c - whose clocks a group's clock is made of. See clock.h. */
#include "node/core/shard_state.h"

#include "proto/base/log.h"
#include "proto/base/planted.h"

void timekeeper_turn(struct shard *s, uint64_t wall_ms)
{
    bool before = s->timekeeper.own.following;

    s->timekeeper.wall_ms = wall_ms;
    own_clock_is(&s->timekeeper.own, s->now, wall_ms);
    if (s->timekeeper.own.following && !before)
        log_warn("clock_jumped", "ahead_ms=%ld",
                 (long)(s->timekeeper.own.offset - s->timekeeper.own.steady));
}

/* Returns true if `p` is down, and has been replaced or removed. Its machine
 * may be back as a new node, and one wrong clock must not count twice. */
static bool is_retired(const struct shard *s, const struct peer *p)
{
    const struct map_node *n;

    if (p->up[CHANNEL_CONTROL])
        return false;
    n = map_node_find(s->map, p->node);
    return !n || n->heir;
}

/* Returns true if a direct or indirect replacement of `node` votes in `g`. */
static bool replacement_votes(const struct cluster_map *map, uint32_t node,
                              const struct map_group *g,
                              const struct members *m)
{
    const struct map_node *n = map_node_find(map, node);

    /* Forced replacements can form a cycle. */
    for (unsigned i = 0; n && i < map->n_nodes; i++) {
        const struct map_replica *r = map_replica_on(g, n->heir);
        if (r && members_is_voter(m, r->id))
            return true;
        n = map_node_find(map, n->heir);
    }
    return false;
}

/* Returns the clock of the voter on `node`, or NULL if it does not count. */
static const struct told_clock *told_by(struct shard *s, uint32_t node,
                                        const struct map_group *g,
                                        const struct members *m)
{
    const struct peer *p = peers_with(s, node, g->id);

    if (!p || (is_retired(s, p) && replacement_votes(s->map, node, g, m)))
        return NULL;
    return &p->told;
}

void timekeeper_review(struct shard *s)
{
    struct timekeeper *t = &s->timekeeper;
    int64_t offsets[NODE_COUNT_MAX + 1];
    unsigned n = 0;

    offsets[n++] = INT64_MIN; /* in place of our own */
    for (unsigned i = 0; i < s->n_peers && n < NODE_COUNT_MAX; i++)
        if (s->peers[i].shard == 0 && s->peers[i].node != s->o.node &&
            !is_retired(s, &s->peers[i]) &&
            told_clock_offset(&s->peers[i].told, &offsets[n]))
            n++;
    t->others = n - 1;
    t->low = clock_median(offsets, n); /* sorts them */
    t->high = t->others ? offsets[(n + 1) / 2] : INT64_MAX;
}

/* Of all nodes that have told theirs, and this one: how many they are. */
static unsigned median_of_nodes(const struct shard *s, int64_t *offset)
{
    const struct timekeeper *t = &s->timekeeper;

    *offset = t->own.offset;
    if (t->others)
        *offset = MIN_OF(MAX_OF(*offset, t->low), t->high);
    return t->others + 1;
}

/* It is being born, or was to go before that was over: it may yet stay. */
static bool is_unused(const struct cluster_map *map, const struct map_group *g)
{
    return !g || g->state == GROUP_BORN ||
           (g->state == GROUP_LEAVING && !map_slots_of(map, g->id));
}

bool timekeeper_offset(struct shard *s, const struct replica *r,
                       int64_t *offset)
{
    const struct members *m = group_members(r->raft);
    const struct map_group *g = map_group_find(s->map, r->group);
    int64_t offsets[MEMBERS_MAX];
    unsigned n = 0, voters = 0;

    for (unsigned i = 0; i < m->n; i++) {
        const struct map_replica *where =
            g ? map_replica_find(g, m->v[i].replica) : NULL;
        const struct told_clock *told;
        if (m->v[i].role != MEMBER_VOTER)
            continue;
        voters++;
        if (m->v[i].replica == r->id) {
            offsets[n++] = s->timekeeper.own.offset;
            continue;
        }
        told = where ? told_by(s, where->node, g, m) : NULL;
        if (told && told_clock_offset(told, &offsets[n]))
            n++;
    }
    /* A clock never goes back, and goes along with slots: one that is ahead at
     * a group's birth would let all keys expire that come there later. */
    if (voters <= 1 && is_unused(s->map, g) && !PLANTED(BORN_WITH_OWN_CLOCK))
        return median_of_nodes(s, offset) > s->map->groups[0].n_replicas / 2;
    if (voters <= 1) {
        *offset = s->timekeeper.own.steady;
        return true;
    }
    if (n < members_quorum(m))
        return false;
    *offset = clock_median(offsets, n);
    return true;
}

uint64_t timekeeper_reached(struct shard *s, const struct replica *r)
{
    /* Clocks that were heard of go on by our monotonic one, but the others may
     * have set theirs: rather a key too long than one too short. */
    enum { SLACK_MS = 1000 };
    const struct group_clock applied = {.last_ms = r->applied_clock_ms,
                                        .at = r->applied_clock_at};
    int64_t offset;

    if (!timekeeper_offset(s, r, &offset))
        offset = INT64_MIN / 2; /* at least it never stops */
    return clock_peek(&applied, s->now, offset - SLACK_MS);
}

bool timekeeper_stamp(struct shard *s, const struct replica *r,
                      uint64_t *clock_ms)
{
    int64_t offset;

    if (r->role != GROUP_LEADER || r->applied < r->lead_floor ||
        !timekeeper_offset(s, r, &offset))
        return false;
    *clock_ms = clock_peek(&r->clock, s->now, offset);
    return true;
}

void timekeeper_on_clock(struct shard *s, struct peer *p, uint64_t wall_ms,
                         duration delay)
{
    int64_t before, after;
    bool known = told_clock_offset(&p->told, &before);

    told_clock_add(&p->told, s->now, wall_ms, delay);
    if (!p->shard && told_clock_offset(&p->told, &after) &&
        (!known || after != before))
        timekeeper_review(s);
    /* Batches and reads may have waited for a quorum of clocks. */
    for (unsigned i = 0; i < s->n_replicas; i++)
        if (s->replicas[i]->role == GROUP_LEADER &&
            (!proposals_open_empty(&s->replicas[i]->proposals) ||
             s->replicas[i]->reads.next.n))
            shard_mark(s, s->replicas[i]);
}

uint64_t shard_clock(const struct shard *s)
{
    struct group_clock none = {.at = s->now};
    int64_t offset;

    median_of_nodes(s, &offset);
    return clock_peek(&none, s->now, offset);
}

const char *shard_clock_note(const struct shard *s)
{
    return s->timekeeper.own.following
               ? "the wall clock jumped forward by more than 10 s: groups with "
                 "one voter follow it at double speed"
               : NULL;
}
