/* progress.c - see progress.h. */
#include "node/core/txn/progress.h"

#include "node/core/request/read/read_queue.h"
#include "node/core/txn/coordinator_private.h"
#include "proto/codec/report.h"

enum {
    LONG_ROUND_MS = 500,
    FRESH_MS = 2000, /* a report counts this long */
    STUCK_MS = 500,  /* for a commit, or for a participant's reply */
};

#define ALL_KEYSPACES UINT32_MAX

/* Records that the keyspace's transactions have just made progress. A new
 * keyspace replaces the oldest report. */
static void remember(struct shard *s, uint32_t keyspace)
{
    struct progress_report *all = s->coordinators->reports, *place = all;

    for (unsigned i = 1; i < TXN_REPORTS_MAX && place->keyspace != keyspace;
         i++)
        if (all[i].keyspace == keyspace || all[i].at.ms < place->at.ms)
            place = &all[i];
    *place = (struct progress_report){keyspace, s->now};
}

static instant last_report(const struct shard *s, uint32_t keyspace)
{
    for (unsigned i = 0; i < TXN_REPORTS_MAX; i++)
        if (s->coordinators->reports[i].keyspace == keyspace)
            return s->coordinators->reports[i].at;
    return (instant){0};
}

static instant last_of_group(const struct shard *s, uint32_t group)
{
    const int place = shard_place_of(s, group);

    if (PLANTED(ANY_PROGRESS_COUNTS))
        return last_report(s, ALL_KEYSPACES);
    return place == NO_PLACE ? (instant){0} : s->hints[place].progress;
}

static instant reported_since(const struct shard *s, struct slice keyspace,
                              instant backlog)
{
    const struct map_keyspace *k = map_keyspace_named(s->map, keyspace);

    return (instant){k ? MAX_OF(last_report(s, k->id).ms, backlog.ms) : 0};
}

instant progress_reported(const struct shard *s, struct slice keyspace)
{
    return reported_since(s, keyspace, last_report(s, ALL_KEYSPACES));
}

instant progress_of_owner(const struct shard *s, uint16_t slot)
{
    return last_of_group(s, slot_hints_group(s, slot));
}

instant progress_reported_for(const struct shard *s, struct slice keyspace,
                              uint16_t slot)
{
    return reported_since(s, keyspace, progress_of_owner(s, slot));
}

static bool is_fresh(const struct shard *s, instant at)
{
    return at.ms && instant_since(s->now, at).ms < FRESH_MS;
}

bool progress_in_group(const struct shard *s, uint32_t group)
{
    return is_fresh(s, last_of_group(s, group));
}

bool progress_at_former_leader(const struct shard *s, const struct replica *r)
{
    const struct proposals *p = &r->proposals;

    return r->role != GROUP_LEADER && is_fresh(s, r->apply.advanced_at) &&
           (r->apply.n_settled ||
            (p->count && p->flight[p->head].index <= r->committed));
}

bool progress_of_former_leader(const struct shard *s, const struct peer *p)
{
    return p && is_fresh(s, p->former_progress);
}

bool progress_in_rounds(const struct shard *s, uint32_t keyspace)
{
    return is_fresh(s, last_report(s, keyspace));
}

/* A client has other nodes to turn to, so only the latest reports count. */
static bool is_current(const struct shard *s, instant at)
{
    return at.ms && instant_since(s->now, at).ms / PROGRESS_EVERY_MS < 2;
}

void progress_list_groups(const struct shard *s, struct buf *out)
{
    for (unsigned i = 0; i < TXN_REPORTS_MAX; i++) {
        const struct progress_report *r = &s->coordinators->reports[i];
        if (r->keyspace != ALL_KEYSPACES && is_current(s, r->at))
            buf_u32(out, slot_hints_group(s, round_slot(r->keyspace)));
    }
    if (!is_current(s, last_report(s, ALL_KEYSPACES)))
        return;
    for (unsigned i = 0; i < s->map->n_groups; i++) {
        const struct map_group *g = &s->map->groups[i];
        const int place = shard_place_of(s, g->id);
        const bool leads = is_current(s, s->hints[place].progress);
        if (leads)
            buf_u32(out, g->id);
        if (map_replica_on(g, s->o.node)
                ? is_current(s, s->hints[place].reading)
                : leads)
            buf_u32(out, g->id | PROGRESS_STALE);
    }
}

bool progress_on_report(struct shard *s, struct peer *p, struct slice body)
{
    struct reader in = reader_of(body);
    uint32_t keyspace = reader_u32(&in);

    if (in.failed)
        return false;
    remember(s, keyspace);
    while (reader_left(&in) >= sizeof(uint32_t)) {
        const uint32_t group = reader_u32(&in);
        const int place = shard_place_of(s, group & ~PROGRESS_STALE);
        if (place == NO_PLACE)
            continue;
        if (group & PROGRESS_STALE) {
            s->hints[place].reading = s->now;
            continue;
        }
        s->hints[place].progress = s->now;
        if (p && p->node != shard_leader_node(s, group))
            p->former_progress = s->now;
    }
    return true;
}

static bool is_recent(const struct shard *s, instant at)
{
    return instant_since(s->now, at).ms < TXN_PATIENCE_MAX_MS;
}

static bool sends_chunks(const struct shard *s, const struct coordinator *c)
{
    for (unsigned i = 0; i < c->n_participants; i++) {
        const struct txn_participant *p = &c->participants[i];
        if (p->state >= PARTICIPANT_LOOKING_UP && p->commit.chunks > 1 &&
            is_recent(s, p->progress))
            return true;
    }
    return false;
}

/* Returns true if a group that the lanes use is busy, and none seems down. */
static bool uses_busy_group(const struct shard *s, const struct txn_lanes *l)
{
    const struct coordinator *const both[] = {&l->quick, &l->slow};
    bool busy = progress_in_group(s, l->quick.group);

    for (unsigned lane = 0; lane < TXN_LANES; lane++)
        for (unsigned i = 0; i < both[lane]->n_participants; i++) {
            const struct txn_participant *p = &both[lane]->participants[i];
            if (progress_in_group(s, p->group))
                busy = true;
            else if (p->state >= PARTICIPANT_LOOKING_UP &&
                     instant_since(s->now, p->progress).ms >= STUCK_MS)
                return false;
        }
    return busy && !PLANTED(BUSY_GROUP_IS_DOWN);
}

bool progress_fills_logs(const struct shard *s, const struct txn_lanes *l)
{
    const struct txn_round *slow = l->slow.round;

    return sends_chunks(s, &l->quick) || sends_chunks(s, &l->slow) ||
           (slow && slow->state >= TXN_STAGING &&
            is_recent(s, l->slow.progress)) ||
           uses_busy_group(s, l);
}

/* Returns true if transactions are slow, but making progress. Running on a
 * worker always counts, because that has its own time limit. */
static bool is_advancing(const struct shard *s, const struct coordinator *c)
{
    const struct txn_round *round = c->round;
    const struct txn *first = TAILQ_FIRST(&c->lanes->queue);

    if (sends_chunks(s, c))
        return true;
    if (!coordinator_leader(s, c))
        return false;
    if (first && instant_since(s->now, first->queued).ms >= LONG_ROUND_MS &&
        (uses_busy_group(s, c->lanes) ||
         (round && round->has_backlog && is_fresh(s, c->progress))))
        return true;
    return round && instant_since(s->now, round->began).ms >= LONG_ROUND_MS &&
           (round->state == TXN_RUNNING || is_recent(s, c->progress));
}

/* Other nodes get only the first `shared` bytes. */
static void report(struct shard *s, struct slice body, size_t shared)
{
    (void)progress_on_report(s, NULL, body);
    for (unsigned i = 0; i < s->n_peers; i++)
        peers_tell(&s->peers[i], ITEM_PROGRESS,
                   s->peers[i].node == s->o.node ? body
                                                 : slice_of(body.data, shared));
}

void progress_report(struct shard *s, struct coordinator *c)
{
    bool due = instant_reached(s->now, c->next_report);
    uint8_t body[4];

    if (due)
        c->next_report = instant_add(s->now, MS(PROGRESS_EVERY_MS));
    shard_wake_by(&s->coordinators->next, c->next_report);
    put_u32(body, c->keyspace);
    if (due && is_advancing(s, c))
        report(s, slice_of(body, sizeof body), sizeof body);
}

/* Returns when the oldest batch in flight began, if it is `committed` or not,
 * as asked. Otherwise returns INSTANT_NEVER. */
static instant oldest_batch(const struct replica *r, bool committed)
{
    const struct batch *b = &r->proposals.flight[r->proposals.head];

    return r->proposals.count && b->begun.ms &&
                   (b->index <= r->committed) == committed
               ? b->begun
               : INSTANT_NEVER;
}

/* A former leader without a successor is silent: its group may be down. */
static bool answers_writes(const struct shard *s, const struct replica *r)
{
    return r->role == GROUP_LEADER ||
           (r->leader && progress_at_former_leader(s, r));
}

void progress_report_entry(struct shard *s, instant began)
{
    struct buf body = {0};
    size_t shared;

    if (instant_since(s->now, began).ms < PROGRESS_EVERY_MS ||
        !instant_reached(s->now, s->next_progress))
        return;
    s->next_progress = instant_add(s->now, MS(PROGRESS_EVERY_MS));
    buf_u32(&body, ALL_KEYSPACES);
    for (unsigned i = 0; i < s->n_replicas; i++) {
        const struct replica *r = s->replicas[i];
        if (r->raft && answers_writes(s, r) &&
            r->apply.state != APPLY_STALLED &&
            instant_since(s->now, oldest_batch(r, false)).ms < STUCK_MS)
            buf_u32(&body, r->group);
    }
    shared = body.size;
    for (unsigned i = 0; i < s->n_replicas && read_queue_advances(s); i++)
        buf_u32(&body, s->replicas[i]->group | PROGRESS_STALE);
    report(s, buf_slice(&body), shared);
    buf_release(&body);
}

void progress_report_log(struct shard *s, const struct replica *r)
{
    if (answers_writes(s, r))
        progress_report_entry(
            s, instant_min(oldest_batch(r, true), r->apply.state == APPLY_PAUSED
                                                      ? r->apply.paused_at
                                                      : INSTANT_NEVER));
}
