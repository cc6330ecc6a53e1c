/* backup_barrier.c - see backup_barrier.h. */
#include "node/core/backup_barrier.h"

#include "node/core/request/read/readpath.h"
#include "node/core/request/replies.h"
#include "node/core/request/requests.h"
#include "node/core/shard_state.h"
#include "node/core/txn/coordinator.h"
#include "node/core/txn/participant.h"
#include "proto/backup/backup.h"
#include "proto/base/planted.h"

enum {
    PAUSE_SHARE = 10,     /* snapshots pause a group for 1 ms in so many */
    PAUSE_SAVED_MS = 150, /* unused pause time that they can save up */
    BACKUP_TURN_MS = 250, /* longer than a backup waits between attempts */
};
#define SNAPSHOTS_HOLD UINT64_MAX /* the ID of their pause */

static bool is_held(const struct shard *s, const struct replica *r)
{
    return r->hold.id && r->hold.term == r->term &&
           !instant_reached(s->now, r->hold.until);
}

bool backup_barrier_blocks(struct shard *s, struct replica *r)
{
    if (!r->hold.id || r->proposals.open.seq <= r->hold.last)
        return false;
    if (!is_held(s, r)) {
        r->hold.id = 0;
        return false;
    }
    shard_wake_by(&s->next_release, r->hold.until);
    return true;
}

void backup_barrier_turn(struct shard *s)
{
    if (!instant_reached(s->now, s->next_release))
        return;
    s->next_release = INSTANT_NEVER;
    for (unsigned i = 0; i < s->n_replicas; i++)
        if (s->replicas[i]->hold.id)
            /* Schedule the replica, so that propose_submit() checks whether its
             * write pause is over. */
            shard_mark(s, s->replicas[i]);
}

/* Returns true if the entry with `version` is the last committed one, as far as
 * this leader knows. */
static bool is_at_version(const struct replica *r, uint64_t version)
{
    uint64_t index;

    return group_read_index(r->raft, &index) && index == r->applied &&
           machine_version(&r->machine, index) == version;
}

bool backup_barrier_is_at(const struct replica *r, uint64_t version)
{
    return (is_at_version(r, version) || PLANTED(HOLD_EXPIRED_UNSEEN)) &&
           (!locks_overlap(&r->machine.locks, NULL) ||
            PLANTED(BACKUP_WITH_LOCK));
}

static void end(struct shard *s, struct replica *r, uint64_t id)
{
    if (r->hold.id != id)
        return;
    r->hold.id = 0;
    shard_mark(s, r);
}

void backup_barrier_read_failed(struct shard *s, const struct read *x)
{
    struct backup_request ask;
    struct replica *r;

    if (x->op != OP_SCAN || !x->backup ||
        backup_request_decode(slice_of(x->key, x->key_size), &ask) !=
            STATUS_OK ||
        ask.what != BACKUP_HOLD)
        return;
    r = shard_find(s, x->group);
    if (r)
        end(s, r, ask.view);
}

void backup_barrier_confirm(struct shard *s, struct replica *r,
                            const struct request *q, uint64_t version,
                            struct effects *fx)
{
    if (!backup_barrier_is_at(r, version))
        replies_refuse(s, q->from, OP_BACKUP, r->group, STATUS_NOT_MET, fx);
    else if (PLANTED(HOLD_UNCONFIRMED))
        replies_refuse(s, q->from, OP_BACKUP, r->group, STATUS_OK, fx);
    else
        readpath_confirm(s, r, q, false, fx);
}

/* Pauses the coordinators. Returns false if a transaction is still running. */
static bool drain(struct shard *s, struct replica *r)
{
    return (coordinator_pause(s, r) && !participant_is_locked(r)) ||
           PLANTED(BACKUP_WITH_LOCK);
}

static void begin(struct shard *s, struct replica *r, uint64_t id)
{
    r->hold.id = id;
    r->hold.term = r->term;
    /* Pause writes only after the batch that is being filled. Holding that
     * batch back could stall the backup: its read waits for earlier reads,
     * which may wait for the batch. */
    r->hold.last =
        r->proposals.open.seq - proposals_open_empty(&r->proposals);
    r->hold.until = instant_add(s->now, MS(BACKUP_HOLD_MS));
}

bool backup_barrier_serve(struct shard *s, struct replica *r,
                          const struct routed *q, struct effects *fx)
{
    const struct request read = {.from = q->from, .operation = *q->operation,
                                 .deadline = q->deadline};
    struct backup_request ask;

    if (backup_request_decode(q->operation->value, &ask) != STATUS_OK ||
        (ask.what != BACKUP_HOLD && ask.what != BACKUP_RELEASE))
        return false;
    r->hold.backup_until = instant_add(s->now, MS(BACKUP_TURN_MS));
    if (ask.what == BACKUP_RELEASE) {
        if (r->hold.id == ask.view && ask.known)
            coordinator_resume(s, r);
        end(s, r, ask.view);
        backup_barrier_confirm(s, r, &read, ask.known, fx);
        return true;
    }
    if (!drain(s, r)) {
        replies_refuse(s, q->from, OP_BACKUP, r->group, STATUS_NOT_MET, fx);
        return true;
    }
    begin(s, r, ask.view);
    if (!readpath_submit(s, r, &read, q->keyspace, 0, r->hold.last, false, fx))
        end(s, r, ask.view);
    return true;
}

/* ---- snapshots ---- */

/* Charges the time for which they have paused writes or coordinators. */
static void charge(const struct shard *s, struct replica *r)
{
    const duration paused = instant_since(
        instant_min(s->now, r->hold.paused_until), r->hold.charged);

    r->hold.repaid.ms = MAX_OF(r->hold.repaid.ms, r->hold.charged.ms) +
                        PAUSE_SHARE * paused.ms;
    r->hold.charged = s->now;
}

static bool backup_has_turn(const struct shard *s, const struct replica *r)
{
    return !instant_reached(s->now, r->hold.backup_until) ||
           (is_held(s, r) && r->hold.id != SNAPSHOTS_HOLD);
}

bool backup_barrier_join(struct shard *s, struct replica *r, uint64_t *wait_ms)
{
    /* A pause that has begun may borrow time. If it ended before the running
     * transactions do, each would be in vain, and use up the next one's. */
    const bool begins = instant_reached(s->now, r->hold.paused_until);
    const instant limit = instant_add(
        s->now, MS((uint64_t)PAUSE_SHARE *
                   (PAUSE_SAVED_MS + (begins ? 0 : BACKUP_HOLD_MS))));

    charge(s, r);
    *wait_ms = backup_has_turn(s, r) ? BACKUP_TURN_MS
                                     : instant_since(r->hold.repaid, limit).ms;
    if (*wait_ms)
        return false;
    r->hold.paused_until = instant_add(s->now, MS(BACKUP_HOLD_MS));
    if (!drain(s, r))
        return false;
    if (!is_held(s, r))
        begin(s, r, SNAPSHOTS_HOLD);
    return true;
}

void backup_barrier_leave(struct shard *s, struct replica *r, bool resume)
{
    end(s, r, SNAPSHOTS_HOLD);
    if (!resume || instant_reached(s->now, r->hold.paused_until))
        return;
    r->hold.paused_until = s->now;
    if (!backup_has_turn(s, r))
        coordinator_resume(s, r);
}
