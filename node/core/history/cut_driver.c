/* cut_driver.c - see cut_driver.h. */
#include "node/core/history/cut_driver.h"

#include <stdlib.h>

#include "node/core/jobs/jobs.h"
#include "node/core/jobs/recover.h"
#include "node/core/request/propose.h"
#include "node/core/shard_state.h"
#include "node/machine/standby/role_log.h"
#include "proto/base/invariant.h"

enum {
    POLL_MS = 100,
    ANSWER_MS = 1000,    /* time limit of the HOLDING phase */
    ATTEMPT_MS = 10000,  /* and of all phases */
    RETRY_MS = 100,      /* doubles with each void cut, up to the interval */
    RETRY_DOUBLINGS_MAX = 8,
    /* Multiples of the duration of the HOLDING phase. */
    HOLD_MARGIN = 3,
    SPACING_FACTOR = 10,
};

void cut_driver_release(struct cut_driver *d)
{
    buf_release(&d->loopback);
    free(d->members);
}

void cut_driver_wake(struct shard *s)
{
    if (s->map->archive_interval_ms)
        s->jobs->cuts.next = s->now;
}

static struct replica *meta_leader(const struct shard *s)
{
    struct replica *r = shard_find(s, 0);

    return r && r->raft && r->role == GROUP_LEADER && r->machine.map ? r : NULL;
}

static struct cut_member meta_member(const struct shard *s)
{
    return (struct cut_member){.node = s->o.node};
}

/* ---- pacing ---- */

static void set_hold(struct cut_driver *d, uint64_t ms)
{
    d->hold_ms = MIN_OF(MAX_OF(ms, (uint64_t)CUT_HOLD_MIN_MS),
                        (uint64_t)CUT_HOLD_MAX_MS);
}

static void note_answer_time(struct cut_driver *d, instant now)
{
    d->answer_ms[1] = d->answer_ms[0];
    d->answer_ms[0] =
        MIN_OF(instant_since(now, d->began).ms, (uint64_t)CUT_HOLD_MAX_MS);
}

static instant next_attempt(const struct cut_driver *d, const struct machine *m)
{
    unsigned fullness = cut_log_fullness(&m->cuts);
    uint64_t ms = m->map->archive_interval_ms << fullness;
    uint64_t spacing =
        SPACING_FACTOR * MIN_OF(d->answer_ms[0], d->answer_ms[1]);

    if (role_log_awaits_cut(m))
        return instant_add(d->began, MS(d->failures ? RETRY_MS : 0));
    if (d->failures)
        ms = MIN_OF(ms, (uint64_t)RETRY_MS << MIN_OF(
                            d->failures - 1, (unsigned)RETRY_DOUBLINGS_MAX));
    else if (!d->id || m->cuts.state.dropped == m->cuts.state.last)
        ms = RETRY_MS; /* a first cut does not wait for the interval */
    return instant_add(d->began, MS(MAX_OF(ms, spacing)));
}

/* ---- ending an attempt ---- */

/* Sends `m` to all members, and expects an answer from each. */
static void broadcast(struct shard *s, struct cut_message m)
{
    struct cut_driver *d = &s->jobs->cuts;

    m.id = d->id;
    d->n_waiting = d->n_members;
    for (unsigned i = 0; i < d->n_members; i++) {
        d->members[i].answered = false;
        m.group = d->members[i].group;
        cut_message_send(s, d->members[i].node, &m);
    }
}

static void set_blocker(struct cut_driver *d, enum archive_blocker blocker,
                        struct cut_member member)
{
    d->idle &= blocker == BLOCKER_NONE;
    d->blocker = blocker;
    d->blocking = member;
}

static void cancel(struct shard *s)
{
    if (s->jobs->cuts.phase == CUT_HOLDING)
        broadcast(s, (struct cut_message){.type = CUT_CANCEL});
    s->jobs->cuts.phase = CUT_IDLE;
}

static void fail(struct shard *s, enum archive_blocker blocker,
                 struct cut_member member)
{
    struct cut_driver *d = &s->jobs->cuts;

    cancel(s);
    d->next = s->now;
    d->void_cuts++;
    d->failures++;
    set_blocker(d, blocker, member);
}

void cut_driver_on_commit(struct shard *s, uint64_t id, enum status status)
{
    struct cut_driver *d = &s->jobs->cuts;

    if (d->phase != CUT_COMMITTING || id != d->id)
        return;
    if (status != STATUS_OK) {
        fail(s, BLOCKER_UNCONFIRMED, meta_member(s));
        return;
    }
    d->phase = CUT_IDLE;
    d->next = s->now;
    d->valid_cuts++;
    d->listed_at = d->began;
    d->failures = 0;
    set_blocker(d, BLOCKER_NONE, (struct cut_member){0});
}

/* ---- starting an attempt ---- */

static enum archive_blocker check_member(const struct shard *s,
                                         struct cut_member member)
{
    const struct map_group *g = map_group_find(s->map, member.group);

    if (g && g->sealed)
        return BLOCKER_RECOVERING;
    if (!member.node || member.node != shard_leader_node(s, member.group))
        return BLOCKER_NO_LEADER;
    return cut_message_can_reach(s, member.node, member.group) ? BLOCKER_NONE
                                                               : BLOCKER_SILENT;
}

/* Returns false, and sets the blocker, if an awaited member cannot answer. */
static bool check_members(struct shard *s)
{
    struct cut_driver *d = &s->jobs->cuts;

    for (unsigned i = 0; i < d->n_members; i++) {
        enum archive_blocker blocker = d->members[i].answered
                                           ? BLOCKER_NONE
                                           : check_member(s, d->members[i]);
        if (blocker != BLOCKER_NONE) {
            set_blocker(d, blocker, d->members[i]);
            return false;
        }
    }
    return true;
}

static void list_members(struct shard *s, const struct machine *m)
{
    struct cut_driver *d = &s->jobs->cuts;
    struct buf groups = {0};

    cut_log_groups(m, &groups);
    d->n_members = (unsigned)(groups.size / 4);
    d->members = xrealloc(d->members, d->n_members * sizeof *d->members);
    for (size_t i = 0; i < d->n_members; i++) {
        uint32_t group = get_u32(groups.data + 4 * i);
        d->members[i] = (struct cut_member){
            .group = group, .node = shard_leader_node(s, group)};
    }
    buf_release(&groups);
}

static uint64_t number_of(const struct cut_log *log, uint64_t sequence)
{
    const struct archive_cut *cut = cut_log_find(log, sequence);

    return cut ? cut->number : 0;
}

static void start(struct shard *s, struct replica *r)
{
    struct cut_driver *d = &s->jobs->cuts;
    const struct cut_log *log = &r->machine.cuts;
    uint64_t clock_ms;

    if (r->sealed || recover_waits(s, r)) {
        set_blocker(d, BLOCKER_RECOVERING, meta_member(s));
        return;
    }
    list_members(s, &r->machine);
    if (!check_members(s) || !timekeeper_stamp(s, r, &clock_ms))
        return;
    if (r->machine.map->role.kind == CLUSTER_PROMOTING &&
        clock_ms < role_log_state(&r->machine)->deadline_ms &&
        !PLANTED(FENCE_NOT_AWAITED))
        return; /* the old primary's write fence may still be open */
    d->phase = CUT_HOLDING;
    d->began = s->now;
    d->changed = d->term != r->term || d->failures;
    d->closed_epoch = 0;
    d->term = r->term;
    d->role_epoch = r->machine.map->role.epoch;
    d->sequence = log->state.last + 1;
    d->number = MAX_OF(d->number, number_of(log, log->state.last));
    d->number = MAX_OF(d->number + 1, clock_ms);
    d->id = rng_next(&s->rng) | 1;
    set_hold(d, d->hold_ms);
    broadcast(s, (struct cut_message){
                     .type = CUT_HOLD, .hold_ms = (uint16_t)d->hold_ms,
                     .number = d->number,
                     .archived = number_of(log, log->state.archived)});
}

/* A cut for a role change must follow that change in every group's log. */
static bool role_allows_cut(const struct shard *s, const struct machine *m)
{
    return m->map->role.kind == CLUSTER_PRIMARY ||
           (role_log_awaits_cut(m) && (!role_driver_lagging_group(s, m->map) ||
                                       PLANTED(FINAL_CUT_EARLY)));
}

static void start_if_due(struct shard *s, struct replica *r)
{
    struct cut_driver *d = &s->jobs->cuts;
    instant due = next_attempt(d, &r->machine);

    if (cut_log_fullness(&r->machine.cuts) == CUT_LOG_FULL)
        set_blocker(d, BLOCKER_BACKLOG, meta_member(s));
    else if (instant_reached(s->now, due))
        start(s, r);
    else
        shard_wake_by(&d->next, due);
}

/* ---- the phases ---- */

static bool propose(struct shard *s, struct replica *r,
                    enum cut_log_command command, struct effects *fx)
{
    const struct cut_driver *d = &s->jobs->cuts;
    struct archive_cut cut = {.sequence = d->sequence, .number = d->number,
                              .id = d->id};
    struct operation o = {.op = OP_CUT_LOG,
                          .argument = cut_log_argument(command, d->role_epoch)};
    struct buf groups = {0}, value = {0};
    bool begins = command == CUT_LOG_BEGIN, proposed;

    for (unsigned i = 0; begins && i < d->n_members; i++)
        buf_u32(&groups, d->members[i].group);
    cut.groups = buf_slice(&groups);
    archive_cut_encode(&cut, &value);
    o.value = buf_slice(&value);
    /* BEGIN's result is not needed: if it fails, so does COMMIT. */
    proposed = propose_own_now(
        s, r, &o, begins ? RECEIVER_NONE : RECEIVER_CUT_DRIVER, d->id, fx);
    buf_release(&groups);
    buf_release(&value);
    return proposed;
}

/* Returns true if the confirmed cut need not be listed. */
static bool skips_commit(struct cut_driver *d, const struct cluster_map *map)
{
    const uint64_t interval_ms = map->archive_interval_ms;
    const uint64_t idle_ms = archive_idle_interval(interval_ms);

    d->idle = !d->changed && d->map_epoch == map->epoch &&
              map->role.kind == CLUSTER_PRIMARY && idle_ms >= 2 * interval_ms;
    /* Attempts start a little late, hence the allowance. */
    return d->idle && instant_since(d->began, d->listed_at).ms + interval_ms <=
                          idle_ms + interval_ms / 8;
}

/* Enters the next phase, after all members have answered. */
static void advance(struct shard *s, struct replica *r, struct effects *fx)
{
    struct cut_driver *d = &s->jobs->cuts;
    bool holding = d->phase == CUT_HOLDING;

    if (holding) {
        d->changed |= d->map_epoch != r->machine.map->epoch;
        d->map_epoch = r->machine.map->epoch;
    } else {
        role_driver_on_closed_group(s, r, d->closed_epoch, fx);
        if (skips_commit(d, r->machine.map)) {
            d->phase = CUT_IDLE;
            d->next = s->now;
            set_blocker(d, BLOCKER_NONE, (struct cut_member){0});
            return;
        }
    }
    if (!propose(s, r, holding ? CUT_LOG_BEGIN : CUT_LOG_COMMIT, fx)) {
        fail(s, BLOCKER_REFUSED, meta_member(s));
        return;
    }
    d->phase = holding ? CUT_CONFIRMING : CUT_COMMITTING;
    if (!holding)
        return;
    broadcast(s, (struct cut_message){.type = CUT_RELEASE});
    note_answer_time(d, s->now);
    set_hold(d, MAX_OF(HOLD_MARGIN * d->answer_ms[0], d->hold_ms * 15 / 16));
}

static void check_progress(struct shard *s)
{
    struct cut_driver *d = &s->jobs->cuts;
    bool holding = d->phase == CUT_HOLDING;
    struct cut_member late = meta_member(s);

    if (!check_members(s)) {
        fail(s, d->blocker, d->blocking);
        return;
    }
    if (instant_since(s->now, d->began).ms <
        (holding ? ANSWER_MS : ATTEMPT_MS))
        return;
    for (unsigned i = d->n_members; i-- > 0;)
        if (!d->members[i].answered)
            late = d->members[i];
    if (holding)
        note_answer_time(d, s->now);
    fail(s, holding ? BLOCKER_SILENT : BLOCKER_UNCONFIRMED, late);
}

static void step(struct shard *s, struct effects *fx)
{
    struct cut_driver *d = &s->jobs->cuts;
    struct replica *r = meta_leader(s);
    bool drives = r && !s->stopping && r->machine.map->archive_interval_ms &&
                  role_allows_cut(s, &r->machine);

    d->next = drives ? instant_add(s->now, MS(POLL_MS)) : INSTANT_NEVER;
    if (r && r->machine.map->role.epoch != d->role_epoch)
        cancel(s);
    if (d->phase != CUT_IDLE && (!drives || r->term != d->term))
        fail(s, BLOCKER_NO_LEADER, meta_member(s));
    if (!drives) {
        d->failures = 0;
        d->idle = false;
        set_blocker(d, BLOCKER_NONE, (struct cut_member){0});
    } else if (d->phase == CUT_IDLE) {
        start_if_due(s, r);
    } else if (d->phase != CUT_COMMITTING && !d->n_waiting) {
        advance(s, r, fx);
    } else {
        check_progress(s);
    }
}

/* ---- messages ---- */

static int compare_group(const void *key, const void *element)
{
    uint32_t group = *(const uint32_t *)key;
    const struct cut_member *member = element;

    return (group > member->group) - (group < member->group);
}

static void on_answer(struct shard *s, const struct cut_message *m)
{
    struct cut_driver *d = &s->jobs->cuts;
    bool holding = d->phase == CUT_HOLDING;
    struct cut_member *member;

    if (m->id != d->id || (!holding && d->phase != CUT_CONFIRMING))
        return;
    member = bsearch(&m->group, d->members, d->n_members, sizeof *member,
                     compare_group);
    if (!member)
        return;
    if (m->type == CUT_FAILED) {
        /* A rival driver or a wrong clock may have used higher numbers. */
        d->number = MAX_OF(d->number, m->number);
        if (m->blocker == BLOCKER_SLOW)
            set_hold(d, d->hold_ms * 3 / 2);
        fail(s, m->blocker, m->blocker == BLOCKER_SLOW ? d->slowest : *member);
    } else if (!member->answered && holding == (m->type == CUT_HELD)) {
        member->answered = true;
        if (holding)
            d->slowest = *member;
        d->changed |= !m->idle;
        d->closed_epoch = MAX_OF(d->closed_epoch, m->closed_epoch);
        if (!--d->n_waiting)
            d->next = s->now;
    }
}

static void deliver(struct shard *s, uint32_t node, const struct cut_message *m,
                    struct effects *fx)
{
    if (cut_message_is_reply(m))
        on_answer(s, m);
    else
        cut_hold_on_message(s, node, m, fx);
}

bool cut_driver_on_item(struct shard *s, const struct peer *p,
                        struct slice body, struct effects *fx)
{
    struct cut_message m;

    if (!cut_message_decode(body, &m))
        return false;
    deliver(s, p->node, &m, fx);
    return true;
}

void cut_driver_turn(struct shard *s, struct effects *fx)
{
    struct cut_driver *d = &s->jobs->cuts;
    struct cut_message m;

    while (instant_reached(s->now, d->next)) {
        /* Delivering a message may append another. */
        for (size_t at = 0; at < d->loopback.size; at += sizeof m) {
            memcpy(&m, d->loopback.data + at, sizeof m);
            deliver(s, s->o.node, &m, fx);
        }
        buf_clear(&d->loopback);
        step(s, fx);
        INVARIANT(d->phase == CUT_IDLE || d->n_waiting <= d->n_members);
        INVARIANT(d->phase != CUT_COMMITTING || !d->n_waiting);
    }
}

bool cut_driver_status(const struct shard *s, struct archive_status *out)
{
    const struct cut_driver *d = &s->jobs->cuts;
    const struct replica *r = meta_leader(s);

    if (!r)
        return false;
    cut_log_status(&r->machine, MAX_OF(shard_clock(s), r->applied_clock_ms),
                   out);
    out->valid_cuts = d->valid_cuts;
    out->void_cuts = d->void_cuts;
    out->hold_ms = d->hold_ms;
    out->blocker = d->blocker;
    out->blocker_group = d->blocking.group;
    out->blocker_node = d->blocking.node;
    return true;
}
