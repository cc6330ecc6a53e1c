/* startup_wait.c - see startup_wait.h. */
#include "node/core/standby/startup_wait.h"

#include "node/core/jobs/jobs.h"
#include "node/core/shard_state.h"
#include "proto/base/log.h"
#include "proto/standby/standby.h"

enum {
    OUTAGE_MS = STANDBY_QUIET_MARGIN_MS,
    FAILOVER_TIMEOUTS = 4, /* election timeouts, including one split vote */
    /* A shard that has started with an old map must not end the others' wait.
     * It has the current map after this time. */
    CATCH_UP_MS = 5000,
    REVIEW_MS = 250,
    ROW_VALID_MS = 2 * GOSSIP_EVERY_MS,
    ITEM_BYTES = 20,
};

/* ---- queries ---- */

bool startup_wait_blocks(const struct shard *s, instant now)
{
    const struct wait_summary *g = &s->jobs->startup.groups;

    return (g->waiting_blocks || (g->down_blocks && !g->checked) ||
            instant_since(now, s->now).ms >= OUTAGE_MS) &&
           map_startup_wait(s->map);
}

bool startup_wait_refuses(const struct shard *s, uint32_t group, enum op op,
                          bool across)
{
    const struct wait_summary *g = &s->jobs->startup.groups;
    int place;

    if (!(g->waiting_blocks || g->down_blocks) || !map_startup_wait(s->map) ||
        !operation_is_write(op) || operation_is(op, KIND_UNORDERED))
        return false;
    place = shard_place_of(s, group);
    return (across && g->waiting_blocks) ||
           (place != NO_PLACE && s->hints[place].wait.applies &&
            s->hints[place].wait.state != WAIT_CHECKED);
}

bool startup_wait_needs_agent(const struct shard *s)
{
    const struct startup_wait *all = &s->jobs->startup;

    return all->groups.waiting || all->groups.wants_renewal ||
           !all->groups.checked || !instant_reached(s->now, all->waits_until);
}

/* ---- signs of life ---- */

/* Returns for how long the log has made no progress. */
static uint64_t stalled_ms(const struct shard *s)
{
    return MIN_OF(s->jobs->write_age.ms,
                  instant_since(s->now, s->jobs->startup.persisted).ms);
}

static instant backdate(instant t, uint64_t ms)
{
    return (instant){t.ms - MIN_OF(t.ms, ms)};
}

/* Returns the offset of a clock that shows `wall_ms` now; see clock.h. */
static int64_t offset_of(const struct shard *s, uint64_t wall_ms)
{
    return (int64_t)MIN_OF(wall_ms, (uint64_t)INT64_MAX / 2) -
           (int64_t)s->now.ms;
}

/* Gossip may have been queued. If the sender's clock was set back instead, its
 * next CLOCK_TOLD_MAX messages look old, which is too few for an outage. */
static instant sent_at(const struct shard *s, const struct peer *p,
                       uint64_t wall_ms)
{
    const int64_t offset = offset_of(s, wall_ms);
    int64_t usual;

    if (!told_clock_offset(&p->told, &usual) || usual < offset)
        return s->now;
    return backdate(s->now, (uint64_t)(usual - offset));
}

/* Returns when `node` was last known to work, or 0. */
static instant worked_at(const struct shard *s, uint32_t node, uint32_t group)
{
    const struct peer *p;

    if (node == s->o.node)
        return backdate(s->now, stalled_ms(s));
    p = peers_with(s, node, group);
    return p ? p->worked : (instant){0};
}

/* Returns NULL unless a replica of this shard knows them. */
static const struct members *members_of(const struct shard *s, uint32_t group)
{
    const struct replica *r = shard_find(s, group);

    return r && r->raft && group_members(r->raft)->n ? group_members(r->raft)
                                                     : NULL;
}

/* Other shards only see whether it has a leader, and so confirm nothing. */
static bool knows_voters(const struct shard *s, const struct map_group *g)
{
    return g->n_replicas == 1 || members_of(s, g->id);
}

/* Returns when a majority of the voters was last known to work, or 0. */
static instant majority_at(const struct shard *s, const struct map_group *g)
{
    const struct members *m = members_of(s, g->id);
    int64_t times[MEMBERS_MAX];
    unsigned n = 0;

    if (!m)
        return worked_at(s, g->replicas[0].node, g->id);
    for (unsigned i = 0; i < m->n; i++) {
        const uint32_t node = shard_node_of(s, g->id, m->v[i].replica);
        if (m->v[i].role == MEMBER_VOTER)
            times[n++] = (int64_t)worked_at(s, node, g->id).ms;
    }
    return (instant){n ? (uint64_t)clock_median(times, n) : 0};
}

/* A majority may take longer for an election, if its timeout is long. */
static instant up_until(const struct shard *s, const struct map_group *g,
                        instant led)
{
    const instant majority = knows_voters(s, g) ? majority_at(s, g) : s->now;
    const uint64_t failover_ms =
        MAX_OF(OUTAGE_MS / 2 + FAILOVER_TIMEOUTS * s->o.election.ms,
               (uint64_t)OUTAGE_MS);

    if (!led.ms || !majority.ms)
        return (instant){0};
    return instant_min(instant_add(majority, MS(OUTAGE_MS)),
                       instant_add(led, MS(failover_ms)));
}

/* ---- the states of a group ---- */

/* Returns NULL for the meta group, or one that is not in the map. */
static struct group_wait *wait_of(struct shard *s, uint32_t group)
{
    const int place = group ? shard_place_of(s, group) : NO_PLACE;

    return place == NO_PLACE ? NULL : &s->hints[place].wait;
}

static void end_wait(struct shard *s, uint32_t group, const char *reason)
{
    struct group_wait *w = wait_of(s, group);

    if (w->applies && shard_leads(s, group))
        log_info("startup_wait_ended", "group=%u reason=%s", group, reason);
    w->state = WAIT_CHECKED;
    w->jumped = false;
    /* The summary follows in the next turn, and not once for each group. */
    startup_wait_wake(s);
}

static void ask_peers(struct shard *s, uint32_t group,
                      const struct group_wait *w)
{
    const uint32_t only =
        members_of(s, group) ? 0 : shard_leader_node(s, group);
    uint8_t body[ITEM_BYTES];

    put_u32(body, group);
    put_u64(body + 4, w->since.ms);
    put_u64(body + 12, w->jumped ? s->timekeeper.wall_ms : 0);
    for (unsigned i = 0; i < s->map->n_nodes; i++) {
        const uint32_t node = s->map->nodes[i].id;
        struct peer *p = only && only != node ? NULL
                                              : peers_with(s, node, group);
        if (p)
            peers_tell(p, ITEM_SERVED_ASK, slice_of(body, sizeof body));
    }
}

static void review_waiting(struct shard *s, uint32_t group,
                           struct group_wait *w)
{
    const uint64_t wait_ms = map_startup_wait(s->map);

    if (instant_since(s->now, w->since).ms >= (wait_ms ? wait_ms : CATCH_UP_MS))
        end_wait(s, group, "timeout");
    else if (wait_ms && instant_reached(s->now, w->ask_at)) {
        w->ask_at = instant_add(s->now, MS(REVIEW_MS));
        ask_peers(s, group, w);
    }
}

static void review_group(struct shard *s, const struct map_group *g,
                         struct group_wait *w)
{
    /* First, because signs of life that come too late must not hide a break. */
    if (instant_reached(s->now, w->until) && !PLANTED(WAIT_ONLY_AT_START))
        w->state = WAIT_DOWN;
    if (shard_leads(s, g->id))
        w->led = s->now;
    w->until.ms = MAX_OF(w->until.ms, up_until(s, g, w->led).ms);
    if (w->state == WAIT_DOWN) {
        w->applies = map_startup_wait(s->map);
        w->since = s->now;
        w->first_renewal_ms = 0;
        w->asked_until = w->answers_until = (instant){0};
        if (!instant_reached(s->now, w->until))
            w->state = WAIT_WAITING;
    }
    if (w->state == WAIT_WAITING)
        review_waiting(s, g->id, w);
}

/* A new group waits only if the groups do that will give it slots. */
static void review_new_group(const struct shard *s, struct group_wait *w)
{
    *w = (struct group_wait){.led = w->led};
    if (startup_wait_blocks(s, s->now))
        return;
    w->state = WAIT_CHECKED;
    w->until = instant_add(s->now, MS(OUTAGE_MS));
}

static void review(struct shard *s)
{
    struct startup_wait *all = &s->jobs->startup;
    struct wait_summary sum = {0};
    instant due = instant_add(s->now, MS(REVIEW_MS));

    for (unsigned i = 1; i < s->map->n_groups; i++) {
        const struct map_group *g = &s->map->groups[i];
        struct group_wait *w = &s->hints[i].wait;

        if (g->state == GROUP_BORN)
            continue;
        review_group(s, g, w);
        if (w->state != WAIT_DOWN)
            shard_wake_by(&due, w->until);
        sum.wants_renewal |= !instant_reached(s->now, w->asked_until);
        sum.checked |= w->state == WAIT_CHECKED;
        if (w->state == WAIT_DOWN) {
            sum.down_blocks |= w->applies;
        } else if (w->state == WAIT_WAITING) {
            sum.waiting = true;
            sum.waiting_blocks |= w->applies;
            sum.wants_renewal |= shard_leads(s, g->id);
        }
    }
    all->groups = sum;
    all->due = due;
    all->stale = false;
    for (unsigned i = 1; i < s->map->n_groups; i++)
        if (s->map->groups[i].state == GROUP_BORN)
            review_new_group(s, &s->hints[i].wait);
}

/* ---- events ---- */

void startup_wait_wake(struct shard *s)
{
    s->jobs->startup.stale = true;
}

void startup_wait_before(struct shard *s, const struct event *e)
{
    struct startup_wait *all = &s->jobs->startup;

    if (e->type == EVENT_PERSISTED)
        all->persisted = s->now;
    if (instant_reached(s->now, all->due))
        review(s);
}

/* A hypervisor may stop the monotonic clock. Then only the wall clock shows the
 * pause, once it has been corrected. */
void startup_wait_turn(struct shard *s)
{
    struct startup_wait *all = &s->jobs->startup;
    const int64_t offset = s->timekeeper.own.offset;
    const bool jumped = all->offset && offset - all->offset >= OUTAGE_MS;

    all->offset = offset;
    for (unsigned i = 1; jumped && i < s->map->n_groups; i++) {
        s->hints[i].wait.until = (instant){0};
        s->hints[i].wait.jumped = true;
    }
    if (jumped || all->stale)
        review(s);
}

static unsigned add_row(struct buf *body, uint32_t row, uint64_t value)
{
    if (!value)
        return 0;
    buf_u32(body, row);
    buf_u64(body, value);
    return 1;
}

unsigned startup_wait_gossip(const struct shard *s, struct buf *body)
{
    const struct wait_summary *g = &s->jobs->startup.groups;
    unsigned n;

    if (!map_startup_wait(s->map))
        return 0;
    n = add_row(body, GOSSIP_STALLED, stalled_ms(s));
    return n + add_row(body, GOSSIP_WAITS, g->wants_renewal);
}

void startup_wait_on_gossip(struct shard *s, struct peer *p, uint64_t wall_ms,
                            struct reader rows)
{
    struct startup_wait *all = &s->jobs->startup;
    const instant valid_until = instant_add(s->now, MS(ROW_VALID_MS));
    instant worked = sent_at(s, p, wall_ms);

    while (reader_left(&rows)) {
        const uint32_t row = reader_u32(&rows);
        const uint64_t value = reader_u64(&rows);
        struct group_wait *w = wait_of(s, row);

        if (w)
            w->led = s->now;
        if (row == GOSSIP_STALLED)
            worked = backdate(worked, value);
        if (row == GOSSIP_WAITS)
            all->waits_until = valid_until;
    }
    p->worked.ms = MAX_OF(p->worked.ms, worked.ms);
    all->stale |= all->groups.down_blocks;
}

/* Returns true if the agent has just looked on behalf of a peer whose clock has
 * this offset. Otherwise requests that, for as long as the peer asks. */
static bool await_renewal(const struct shard *s, struct group_wait *w,
                          int64_t offset)
{
    const bool covered = offset < w->asked_offset + OUTAGE_MS;

    if (covered && !instant_reached(s->now, w->answers_until))
        return true;
    if (!covered || instant_reached(s->now, w->asked_until)) {
        w->asked_offset = offset;
        w->first_renewal_ms = 0;
        w->answers_until = (instant){0};
    }
    w->asked_until = instant_add(s->now, MS(ROW_VALID_MS));
    return false;
}

bool startup_wait_on_item(struct shard *s, struct peer *p, enum item_type type,
                          struct slice body)
{
    struct reader in = reader_of(body);
    const uint32_t group = reader_u32(&in);
    const uint64_t since_ms = reader_u64(&in);
    const uint64_t wall_ms = reader_u64(&in);
    struct group_wait *w = wait_of(s, group);

    if (body.size != ITEM_BYTES)
        return false;
    if (!w)
        return true;
    if (type == ITEM_SERVED) {
        if (w->state == WAIT_WAITING && w->since.ms == since_ms)
            end_wait(s, group, "peer");
        return true;
    }
    if ((w->state != WAIT_CHECKED && !PLANTED(ANY_PEER_ENDS_WAIT)) ||
        !knows_voters(s, map_group_find(s->map, group)))
        return true;
    /* If our wall clock is behind, we may have been paused with the sender. */
    if (wall_ms < s->timekeeper.wall_ms + OUTAGE_MS ||
        (shard_leads(s, group) && await_renewal(s, w, offset_of(s, wall_ms))))
        peers_tell(p, ITEM_SERVED, body);
    return true;
}

/* The reply to the first renewal has a reading that cannot have been given out
 * before the wait. */
void startup_wait_on_renewal(struct shard *s, struct replica *r,
                             uint64_t from_ms)
{
    struct group_wait *w = wait_of(s, r->group);
    uint64_t now_ms;

    if (!w ||
        (w->state != WAIT_WAITING && instant_reached(s->now, w->asked_until)))
        return;
    if (!w->first_renewal_ms) {
        if (timekeeper_stamp(s, r, &now_ms))
            w->first_renewal_ms = MAX_OF(now_ms, r->applied_clock_ms + 1);
        return;
    }
    if (from_ms < w->first_renewal_ms)
        return;
    if (w->state == WAIT_WAITING)
        end_wait(s, r->group, "agent");
    else
        w->answers_until = instant_add(s->now, MS(ROW_VALID_MS));
    w->asked_until = (instant){0};
}
