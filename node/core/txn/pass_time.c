/* pass_time.c - chooses the time at which cross-group transactions run, and
 * excludes groups whose clocks are too far off to share it. See
 * docs/internals/transactions.md, "The time of a pass".
 *
 * Clocks are compared as offsets against this node's monotonic clock, so the
 * age of a reply does not count as skew. */
#include "node/core/txn/coordinator_private.h"

#include <inttypes.h>
#include <stdio.h>

/* After a script has named different keys in this many reruns, its reruns keep
 * the same time. */
enum { STALLS_BEFORE_PINNING = 4 };

/* Bounds the offset of the participant's clock. A round's first lock request
 * always logs an entry, so even an idle group reports a time between the
 * request and the reply. Later replies may repeat that time. */
void pass_time_granted(const struct shard *s, struct txn_participant *p,
                       uint64_t clock_ms)
{
    struct offset_range *o = &p->offset;

    if (!p->has_granted)
        *o = (struct offset_range){INT64_MIN, INT64_MIN};
    o->least = MAX_OF(o->least, (int64_t)(clock_ms - s->now.ms));
    o->most = MAX_OF(o->most, (int64_t)(clock_ms - p->sent.ms));
}

static struct offset_range offset_of(const struct shard *s, uint64_t clock_ms)
{
    int64_t offset = (int64_t)(clock_ms - s->now.ms);

    return (struct offset_range){offset, offset};
}

/* Returns the minimum difference between two clocks; <= 0 if they may agree. */
static int64_t distance(struct offset_range a, struct offset_range b)
{
    return MAX_OF(a.least - b.most, b.least - a.most);
}

static bool takes_part(const struct txn_participant *p)
{
    return p->state == PARTICIPANT_LOCKING && p->has_granted;
}

/* Returns the participant closest to the nodes' median clock, or NULL. */
static const struct txn_participant *reference_of(const struct shard *s,
                                                  const struct coordinator *c)
{
    const struct offset_range nodes = offset_of(s, shard_clock(s));
    const struct txn_participant *best = NULL;

    for (unsigned i = 0; i < c->n_participants; i++) {
        const struct txn_participant *p = &c->participants[i];
        if (takes_part(p) && (!best || distance(p->offset, nodes) <
                                           distance(best->offset, nodes)))
            best = p;
    }
    return best;
}

/* Drops `p` from the round. The abort has no timestamp, so it moves no
 * clock. */
static void exclude(struct shard *s, struct txn_round *round,
                    struct txn_participant *p,
                    const struct txn_participant *reference)
{
    snprintf(round->skew, sizeof round->skew,
             ROUND_REFUSAL "the clock of group %" PRIu32 " is %" PRId64
             " s %s that of group %" PRIu32 ": check the nodes' clocks",
             p->group, distance(p->offset, reference->offset) / 1000,
             p->offset.least > reference->offset.least ? "ahead of" : "behind",
             reference->group);
    remote_group(round->remote, p->number)->lost = true;
    round->time_ms = 0;
    txn_participant_abort(s, p, round->id);
    p->is_awaited = true;
}

/* Returns the latest of the clocks that agree, and excludes the others. */
static uint64_t latest_clock(struct shard *s, struct coordinator *c,
                             uint64_t own_ms)
{
    const struct txn_participant *reference = reference_of(s, c);
    uint64_t latest = own_ms;

    for (unsigned i = 0;
         c->round->peek.optimistic && i < remote_groups(c->round->remote); i++)
        latest =
            MAX_OF(latest, remote_group(c->round->remote, i)->grant.clock_ms);
    if (!reference)
        return latest;
    if (distance(offset_of(s, own_ms), reference->offset) > GROUP_SKEW_MAX_MS)
        latest = 0;
    for (unsigned i = 0; i < c->n_participants; i++) {
        struct txn_participant *p = &c->participants[i];
        if (!takes_part(p))
            continue;
        if (distance(p->offset, reference->offset) > GROUP_SKEW_MAX_MS)
            exclude(s, c->round, p, reference);
        else
            latest = MAX_OF(
                latest,
                remote_group(c->round->remote, p->number)->grant.clock_ms);
    }
    return latest;
}

/* Returns the first TIME after those that the participants' scripts read. */
static uint64_t earliest_time_us(const struct coordinator *c)
{
    uint64_t us = 0;

    for (unsigned i = 0; i < c->n_participants; i++) {
        const struct txn_participant *p = &c->participants[i];
        if (takes_part(p))
            us = MAX_OF(
                us, remote_group(c->round->remote, p->number)->grant.time_us);
    }
    return us;
}

/* Returns true if the transactions should be rerun with the same time as
 * before. A script that derives key names from the time would otherwise never
 * finish. */
static bool keeps_time(const struct txn_round *round)
{
    unsigned stalls = remote_counts(round->remote)->stalls;

    if (!stalls || !round->time_ms)
        return false;
    if (PLANTED(PASS_KEEPS_TIME))
        return true;
    return stalls >= STALLS_BEFORE_PINNING && round->n == 1
               ? !remote_may_revive(round->remote, round->time_ms)
               : remote_is_same_at(round->remote, round->time_ms) &&
                     !remote_has_later_time(round->remote, round->time_us);
}

uint64_t pass_time_choose(struct shard *s, struct coordinator *c,
                          uint64_t own_ms)
{
    struct txn_round *round = c->round;
    uint64_t latest = latest_clock(s, c, own_ms);

    if (latest >= round->time_ms && keeps_time(round))
        return round->time_ms;
    round->time_ms = latest;
    round->time_us = script_order_time(latest, earliest_time_us(c));
    return round->time_ms;
}
