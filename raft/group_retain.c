/* group_retain.c - which flushed entries stay in the log for other members.
 *
 * A leader keeps the log from the match index of its slowest member, and tells
 * its followers that index, since any of them may lead next. A member no longer
 * counts when it has made no progress for too long, or when what it lacks
 * exceeds a limit. It then needs a snapshot.
 *
 * A replica that has just started, or a leader that has not heard from a member
 * yet, does not know what is needed. It keeps as much as the limits allow. So
 * a follower, too, takes its leader's index only as a lower bound.
 *
 * None of this affects safety: every entry in question is in the store. */
#include "raft/group_retain.h"

#include "raft/group_impl.h"

enum {
    TRAILING_BYTES = 8 << 20,
    RECORD_BYTES = 256, /* estimated overhead per entry */
    /* A snapshot's urgency peaks when the log retained for it reaches a quarter
     * of its limit. */
    URGENCY_SLOPE = 4,
    /* The minimum urgency of a snapshot while a voter is silent or has no data.
     * Restoring a copy then matters more than the latency of writes. */
    DEGRADED_URGENCY = MESSAGE_URGENCY_MAX / 4,
    SILENT_MS = 5000,
};

/* ---- limits ---- */

static uint64_t count(uint64_t from, uint64_t to)
{
    return from <= to ? to - from + 1 : 0;
}

static uint64_t cost(const struct group *g, uint64_t from, uint64_t to)
{
    return tail_bytes(&g->tail, from, to) + count(from, to) * RECORD_BYTES;
}

uint64_t group_trailing(const struct group *g, uint64_t index)
{
    const struct tail_budget *b = g->o.budget;
    uint64_t bytes_max = TRAILING_BYTES;
    uint64_t oldest = MAX_OF(g->tail.first, g->abandoned + 1);
    uint64_t trailing = MIN_OF((uint64_t)g->o.trailing, count(oldest, index));

    if (b && b->trailing_bytes_max)
        bytes_max = MIN_OF(bytes_max, b->trailing_bytes_max / b->groups);
    while (trailing &&
           (tail_bytes(&g->tail, index - trailing + 1, index) > bytes_max ||
            group_is_costly(g, index - trailing + 1, index, MS(0))))
        trailing /= 2;
    return trailing;
}

void group_hold(struct group *g, uint64_t entries)
{
    struct tail_budget *b = g->o.budget;

    if (b) {
        b->held += entries - g->held;
        b->holders += (entries > 0) - (g->held > 0);
    }
    g->held = entries;
}

/* Returns how many entries the group may retain: what the other groups leave of
 * the shared budget, but at least an equal share. */
static uint64_t entries_max(const struct group *g)
{
    const struct tail_budget *b = g->o.budget;
    uint64_t left, share;

    if (!b || !b->held_max)
        return GROUP_RETAINED_ENTRIES_MAX;
    left = b->held_max - MIN_OF(b->held - g->held, b->held_max);
    share = b->held_max / (b->holders + !g->held);
    share = MAX_OF(left, share);
    return MIN_OF(share, (uint64_t)GROUP_RETAINED_ENTRIES_MAX);
}

static uint64_t snapshot_bytes_max(const struct group *g)
{
    uint64_t bytes = g->o.retention.snapshot_bytes_max;

    return bytes ? bytes : g->o.hold_bytes_max;
}

bool group_snapshot_outrun(const struct group *g, uint64_t from, uint64_t to)
{
    return cost(g, from, to) > snapshot_bytes_max(g) ||
           count(from, to) > entries_max(g);
}

static bool fits(const struct group *g, uint64_t from)
{
    return cost(g, from, g->flushed) <= g->o.retention.bytes_max &&
           count(from, g->flushed) <= entries_max(g) &&
           !group_is_costly(g, from, g->flushed, MS(0));
}

/* ---- what members need ---- */

/* Records that a member needs the log from `index` on. The timeout for
 * retaining it restarts on progress, and while the member is caught up. */
static void advance(const struct group *g, struct log_need *n, uint64_t index)
{
    if (index != n->index || index >= g->tail.last)
        n->since = g->now;
    n->index = index;
}

/* Returns the first entry to keep for `n`, or UINT64_MAX if none. */
static uint64_t first_for(const struct group *g, const struct log_need *n)
{
    uint64_t oldest = MAX_OF(g->tail.first, g->abandoned + 1);
    uint64_t from = n->index;

    if (!from || instant_since(g->now, n->since).ms >= g->o.retention.time.ms)
        return UINT64_MAX;
    if (!n->estimated)
        return from >= oldest && fits(g, from) ? from : UINT64_MAX;
    from = MAX_OF(from, oldest);
    while (!fits(g, from))
        from += count(from, g->flushed) / 8 + 1;
    return from;
}

static void review_peer(const struct group *g, struct peer *p)
{
    uint64_t index = p->snapshot == PEER_SNAPSHOT_SENDING
                         ? p->sending_index
                         : group_match(g, p->replica);

    p->need.estimated = !index;
    if (!index)
        index = p->need.index ? p->need.index : MAX_OF(g->need.index, 1ul);
    advance(g, &p->need, index);
}

/* Whether a voter is silent or has no usable copy. */
static bool is_degraded(const struct group *g)
{
    for (const struct peer *p = g->peers; p < g->peers + g->n_peers; p++)
        if (group_is_voter(g, p->replica) &&
            (p->snapshot == PEER_SNAPSHOT_SENDING || !p->heard ||
             instant_since(g->now, p->heard_at).ms >= SILENT_MS))
            return true;
    return false;
}

static uint8_t urgency_of(const struct group *g, const struct peer *p)
{
    uint64_t from = MAX_OF(p->sending_index + 1, g->tail.first);
    uint64_t scale = (uint64_t)URGENCY_SLOPE * MESSAGE_URGENCY_MAX, most;

    if (p->snapshot != PEER_SNAPSHOT_SENDING)
        return 0;
    most = MAX_OF(scale * cost(g, from, g->tail.last) / snapshot_bytes_max(g),
                  scale * count(from, g->tail.last) / (entries_max(g) + 1));
    if (is_degraded(g))
        most = MAX_OF(most, (uint64_t)DEGRADED_URGENCY);
    return (uint8_t)MIN_OF(most, (uint64_t)MESSAGE_URGENCY_MAX);
}

uint64_t group_review_needs(struct group *g)
{
    uint64_t from = UINT64_MAX;

    if (g->role != GROUP_LEADER) {
        g->need.estimated = true;
        advance(g, &g->need, g->need.index);
        return first_for(g, &g->need);
    }
    g->urgency = 0;
    for (unsigned i = 0; i < g->n_peers; i++) {
        struct peer *p = &g->peers[i];
        review_peer(g, p);
        from = MIN_OF(from, first_for(g, &p->need));
        g->urgency = MAX_OF(g->urgency, urgency_of(g, p));
    }
    advance(g, &g->need, MIN_OF(from, g->tail.last));
    return from;
}

void group_told_need(struct group *g, const struct message *m)
{
    if (m->term < g->term)
        return;
    advance(g, &g->need, m->append.retain);
    g->urgency = m->append.urgency;
}

/* ---- the owner's side ---- */

void group_retain(struct group *g, instant now, const struct group_retention *r,
                  struct group_effects *fx)
{
    g->o.retention = *r;
    if (!group_enter(g, now))
        return;
    if (!g->held &&
        count(g->tail.first, g->flushed) == group_trailing(g, g->flushed)) {
        group_review_needs(g);
        return;
    }
    group_try_truncate(g, fx);
    group_settle(g, fx);
}

void group_abandon(struct group *g, uint64_t index)
{
    g->abandoned = MAX_OF(g->abandoned, index);
}

uint64_t group_retained_bytes(const struct group *g)
{
    return g->held > group_trailing(g, g->flushed)
               ? tail_bytes(&g->tail, g->tail.first, g->flushed)
               : 0;
}

uint64_t group_first_needed(const struct group *g)
{
    struct log_need lowest = g->need;
    uint64_t first;

    lowest.estimated = true;
    first = MIN_OF(first_for(g, &lowest), g->tail.last);
    /* A quiet group's trailing entries save a snapshot after any absence. */
    for (unsigned i = 0; g->role == GROUP_LEADER && i < g->n_peers; i++)
        if (g->peers[i].need.index >= g->tail.first)
            first = MIN_OF(first, g->peers[i].need.index);
    return first;
}

static uint64_t lacks(const struct group *g, const struct log_need *n,
                      duration patience)
{
    return n->index >= g->tail.first && n->index > g->abandoned &&
                   instant_since(g->now, n->since).ms < patience.ms
               ? count(n->index + 1, g->tail.last)
               : 0;
}

struct group_backlog group_backlog(const struct group *g, duration patience)
{
    struct group_backlog b = {0};
    uint64_t from = UINT64_MAX, permille;

    patience.ms = MIN_OF(patience.ms, g->o.retention.time.ms);
    if (g->role != GROUP_LEADER) {
        b.entries = lacks(g, &g->need, patience);
        return b;
    }
    for (const struct peer *p = g->peers; p < g->peers + g->n_peers; p++) {
        if (p->snapshot == PEER_SNAPSHOT_SENDING)
            from = MIN_OF(from, p->sending_index + 1);
        else if (p->catching_up)
            from = MIN_OF(from, p->catching_match + 1);
        else
            b.entries = MAX_OF(b.entries, lacks(g, &p->need, patience));
    }
    b.snapshot = from != UINT64_MAX;
    from = MAX_OF(from, g->tail.first);
    b.entries = MAX_OF(b.entries, count(from, g->tail.last));
    permille = 1000 * cost(g, from, g->tail.last) / snapshot_bytes_max(g);
    b.permille = (unsigned)MIN_OF(permille, UINT64_C(1000));
    return b;
}

unsigned group_snapshot_urgency(const struct group *g)
{
    return g->role == GROUP_LEADER || g->install.active ? g->urgency : 0;
}
