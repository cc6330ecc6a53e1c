/* progress.c - see progress.h. */
#include "node/core/txn/progress.h"

#include "node/core/txn/coordinator_private.h"

enum { LONG_ROUND_MS = 500 };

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

instant progress_reported(const struct shard *s, struct slice keyspace)
{
    const struct map_keyspace *k = map_keyspace_named(s->map, keyspace);
    instant at = {0};

    for (unsigned i = 0; k && i < TXN_REPORTS_MAX; i++) {
        const struct progress_report *r = &s->coordinators->reports[i];
        if (r->keyspace == k->id || r->keyspace == ALL_KEYSPACES)
            at.ms = MAX_OF(at.ms, r->at.ms);
    }
    return at;
}

bool progress_on_report(struct shard *s, struct slice body)
{
    struct reader in = reader_of(body);
    uint32_t keyspace = reader_u32(&in);

    if (!in.failed)
        remember(s, keyspace);
    return !in.failed;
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

bool progress_fills_logs(const struct shard *s, const struct txn_lanes *l)
{
    const struct txn_round *slow = l->slow.round;

    return sends_chunks(s, &l->quick) || sends_chunks(s, &l->slow) ||
           (slow && slow->state >= TXN_STAGING &&
            is_recent(s, l->slow.progress));
}

/* Returns true if a long transaction is making progress. Running on a worker
 * always counts, because that has its own time limit. */
static bool is_advancing(const struct shard *s, const struct coordinator *c)
{
    const struct txn_round *round = c->round;

    if (sends_chunks(s, c))
        return true;
    return round && coordinator_leader(s, c) &&
           instant_since(s->now, round->began).ms >= LONG_ROUND_MS &&
           (round->state == TXN_RUNNING || is_recent(s, c->progress));
}

/* Peers learn of it only from feature level `level` on. */
static void report(struct shard *s, uint32_t keyspace, unsigned level)
{
    uint8_t body[4];

    remember(s, keyspace);
    if (s->map->level < level)
        return;
    put_u32(body, keyspace);
    for (unsigned i = 0; i < s->n_peers; i++)
        peers_tell(&s->peers[i], ITEM_PROGRESS, slice_of(body, sizeof body));
}

void progress_report(struct shard *s, struct coordinator *c)
{
    bool due = instant_reached(s->now, c->next_report);

    if (due)
        c->next_report = instant_add(s->now, MS(PROGRESS_EVERY_MS));
    shard_wake_by(&s->coordinators->next, c->next_report);
    if (due && is_advancing(s, c))
        report(s, c->keyspace, LEVEL_OF_PROGRESS);
}

void progress_report_entry(struct shard *s, instant began)
{
    if (instant_since(s->now, began).ms < PROGRESS_EVERY_MS ||
        !instant_reached(s->now, s->next_progress))
        return;
    s->next_progress = instant_add(s->now, MS(PROGRESS_EVERY_MS));
    report(s, ALL_KEYSPACES, LEVEL_OF_LONG_ENTRIES);
}
