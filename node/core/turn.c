/* turn.c - see turn.h. Begin with the table of steps at the end. */
#include "node/core/turn.h"

#include <assert.h>

#include "node/core/backup_barrier.h"
#include "node/core/control/controller.h"
#include "node/core/jobs/fitness/fitness.h"
#include "node/core/jobs/jobs.h"
#include "node/core/jobs/leader_transfer.h"
#include "node/core/jobs/recover.h"
#include "node/core/order/admission.h"
#include "node/core/order/parked.h"
#include "node/core/order/recount.h"
#include "node/core/order/wait_script.h"
#include "node/core/order/wait_slot.h"
#include "node/core/peer/failover.h"
#include "node/core/peer/quiesce.h"
#include "node/core/replica/prefetch.h"
#include "node/core/replica/retention.h"
#include "node/core/replica_removal.h"
#include "node/core/request/blocked.h"
#include "node/core/request/forward/forwarding.h"
#include "node/core/request/large_write.h"
#include "node/core/request/propose.h"
#include "node/core/request/read/read_queue.h"
#include "node/core/request/read/readpath.h"
#include "node/core/request/read/snapshot_reads.h"
#include "node/core/request/script/script_queue.h"
#include "node/core/request/unlogged.h"
#include "node/core/shard_state.h"
#include "node/core/txn/coordinator.h"
#include "node/core/txn/participant.h"
#include "node/core/txn/progress.h"
#include "node/core/watch/remember.h"
#include "node/core/watch/watches.h"

enum {
    APPLY_TURN_BYTES = 1 << 20, /* about 2 ms of applying */
    SWEEP_EVERY_MS = 50,
    CHORES_AT_ONCE = 128,
};

/* ---- steps ---- */

static void detect_failures(struct shard *s)
{
    if (!detector_turn(s))
        return;
    /* A suspicion of some peer has begun or ended. */
    failover_review(s);
    s->next_sweep = s->now;
    blocked_peers_changed(s);
}

static void fire_timers(struct shard *s, struct effects *fx)
{
    if (!instant_reached(s->now, s->next_deadline))
        return;
    s->next_deadline = INSTANT_NEVER;
    for (unsigned i = 0; i < s->n_replicas; i++) {
        struct replica *r = s->replicas[i];
        if (!replica_takes_part(s, r))
            continue;
        if (!instant_reached(s->now, r->deadline) || quiesce_timer(s, r)) {
            shard_wake_by(&s->next_deadline, r->deadline);
            continue;
        }
        group_timeout(r->raft, s->now, &s->raft_fx);
        replica_carry(s, r, fx);
    }
}

static instant retries_wake_at(const struct shard *s)
{
    return instant_min(s->next_hedge, s->next_stall);
}

static void hedge_and_retry(struct shard *s, struct effects *fx)
{
    if (!instant_reached(s->now, retries_wake_at(s)))
        return;
    readpath_hedge(s);
    if (!instant_reached(s->now, s->next_stall))
        return;
    s->next_stall = INSTANT_NEVER;
    for (unsigned i = 0; i < s->n_replicas; i++)
        apply_retry(s, s->replicas[i], fx);
}

/* Also runs the controller and the leader transfers, which use its reports. */
static void gossip(struct shard *s, struct effects *fx)
{
    const bool due = instant_reached(s->now, s->next_gossip);

    if (!due && !s->gossip_now)
        return;
    s->gossip_now = false;
    if (due) {
        s->next_gossip = fanout_next(s, MS(GOSSIP_EVERY_MS));
        fitness_report(s);
        leader_transfer_turn(s, fx);
        peers_forget(s);
        tenancy_turn(s, true);
        controller_turn(s, fx);
    }
    peers_gossip(s);
}

/* Also waits for the results of its own entries, because only this shard can
 * publish their scripts' messages. */
static void hand_over(struct shard *s, struct effects *fx)
{
    bool leads = false, applies = false;

    for (unsigned i = 0; i < s->n_replicas; i++) {
        struct replica *r = s->replicas[i];
        applies |= r->raft && (r->proposals.count || r->apply.n_settled);
        if (!r->raft || r->role != GROUP_LEADER)
            continue;
        if (group_transfer(r->raft, s->now, 0, &s->raft_fx) !=
            STATUS_INVALID)
            leads = true;
        replica_carry(s, r, fx);
    }
    if ((leads || applies) && !instant_reached(s->now, s->stop_at_most))
        return;
    s->stopped = true;
    effects_add(fx, EFFECT_STOPPED, 0);
}

/* Of many replicas a part each time: they seldom have any, and none hurries. */
static void chores(struct shard *s, struct effects *fx)
{
    unsigned end = MIN_OF(s->chores_at + CHORES_AT_ONCE, s->n_replicas);

    if (!s->chores_at || s->flush_more)
        s->flush_more = replica_flush_due(s, fx);
    for (unsigned i = s->chores_at; i < end; i++) {
        snapshots_send_tick(s, s->replicas[i], fx);
        snapshots_receive_tick(s, s->replicas[i], fx);
        retention_tick(s, s->replicas[i], fx);
        log_pacing_watch(s, s->replicas[i]);
        replica_restart_if_due(s, s->replicas[i], fx);
        recover_turn(s, s->replicas[i], fx);
        readpath_run(s, s->replicas[i], fx);
        inspect_note_damage(s->replicas[i], fx);
    }
    s->chores_at = end < s->n_replicas ? end : 0;
}

/* Deadlines are coarse, and must not wake an idle node for nothing. */
static instant sweep_wake_at(const struct shard *s)
{
    return s->earliest.ms != UINT64_MAX || s->stopping ? s->next_sweep
                                                       : INSTANT_NEVER;
}

/* Times out requests, looks after snapshots and logs, and ends a shutdown. */
static void sweep(struct shard *s, struct effects *fx)
{
    if (!instant_reached(s->now, s->next_sweep))
        return;
    s->next_sweep = instant_add(s->now, MS(SWEEP_EVERY_MS));
    if (instant_reached(s->now, s->earliest))
        requests_sweep(s, fx);
    chores(s, fx);
    if (s->stopping && !s->stopped)
        hand_over(s, fx);
}

static void update_self(struct shard *s, struct effects *fx)
{
    const bool returning = s->o.self.state == NODE_DRAINING;

    if (!instant_reached(s->now, s->next_update))
        return;
    s->next_update =
        instant_add(s->now, MS(returning ? RETURN_EVERY_MS : UPDATE_EVERY_MS));
    requests_publish_self(s, fx);
    leader_transfer_return(s, fx);
}

static instant apply_wake_at(const struct shard *s)
{
    return s->apply_waiting ? s->now : s->next_apply;
}

/* What was left when the last turn had applied enough, or has gathered. */
static void apply_on(struct shard *s, struct effects *fx)
{
    s->turns++;
    s->apply_left = APPLY_TURN_BYTES;
    if (!s->apply_waiting && !instant_reached(s->now, s->next_apply))
        return;
    s->apply_waiting = false;
    s->next_apply = INSTANT_NEVER;
    for (unsigned i = 0; i < s->n_replicas; i++) {
        struct replica *r = s->replicas[i];
        if (r->apply.state == APPLY_PAUSED && r->role == GROUP_LEADER)
            admission_sample(s, r);
        apply_turn(s, r, fx);
        if (r->apply.state == APPLY_PAUSED && r->role == GROUP_LEADER)
            readpath_run(s, r, fx);
        if (r->apply.state == APPLY_PAUSED)
            progress_report_log(s, r);
    }
}

static instant reaper_wake_at(const struct shard *s)
{
    return instant_min(s->jobs->reaper.next_look, s->jobs->reaper.next_purge);
}

/* Only here have all effects been carried out. Any later step may end a batch
 * or a round, whose memory its replies then borrow until the turn is over. */
static void bury(struct shard *s)
{
    script_queue_bury(s);
    coordinator_bury(s);
    large_write_bury(s);
    blocked_bury(s);
    replica_bury(s);
}

static void evict(struct shard *s, struct effects *fx)
{
    if (evictor_turn(s, fx))
        wait_slot_wake(s);
}

static instant forwards_wake_at(const struct shard *s)
{
    return s->forwards.count ? s->next_follow : INSTANT_NEVER;
}

static instant submit_wake_at(const struct shard *s)
{
    return s->dirty ? s->now : INSTANT_NEVER;
}

static void submit(struct shard *s, struct effects *fx)
{
    prefetch_submits(s);
    while (s->dirty) {
        struct replica *r = s->dirty;
        s->dirty = r->dirty_next;
        r->dirty = false;
        propose_submit(s, r, fx);
        readpath_start(s, r, fx);
    }
}

/* Replies may have come while the last turn's effects were carried out. */
static instant send_wake_at(const struct shard *s)
{
    return peers_are_dirty(s) ? s->now : INSTANT_NEVER;
}

/* ---- the table ---- */

#define NEVER INSTANT_NEVER
#define ANY 0
#define AFTER(name) (UINT64_C(1) << STEP_##name)
#define JOBS                                                                   \
    (AFTER(REAPER) | AFTER(RECLAIMER) | AFTER(EVICTOR) | AFTER(REMEMBER) |     \
     AFTER(SPREAD) | AFTER(LEAVING) | AFTER(MEMBERS) | AFTER(VERIFY) |         \
     AFTER(MOVER) | AFTER(ROLE) | AFTER(CUTS))
#define QUEUES (AFTER(PARKED) | AFTER(BEHIND_SCRIPTS) | AFTER(PARTS))

/* Every turn runs all steps, in this order, and each returns at once if it has
 * nothing to do. Columns: the name, the call, the time at which the step needs
 * a turn even if no event arrives, and the steps that must come before it.
 *
 * Most of a request's way lies between turns. It joins a batch or a queue of
 * reads when it arrives, and SUBMIT and SEND start its round trip. The events
 * that follow (shard_step()) commit and apply the entry, or confirm the read,
 * and send the reply. APPLY only continues what those had to leave. */
#define STEPS(X)                                                               \
    /* First learn what has changed. */                                        \
    X(BURY, bury(s), NEVER, ANY)                                               \
    X(CLOCK, timekeeper_turn(s, wall_ms), NEVER, ANY)                          \
    X(REJOIN, rejoin_review(s), rejoin_wake_at(s), ANY)                        \
    X(STARTUP, startup_wait_turn(s), NEVER, AFTER(CLOCK))                      \
    X(DETECTOR, detect_failures(s), s->detector.due, ANY)                      \
    X(PULSES, quiesce_turn(s), quiesce_wake_at(s), ANY)                        \
    X(UNLOGGED, unlogged_turn(s), NEVER, ANY)                                  \
    /* Timers. A suspicion brings elections and the sweep forward. */          \
    X(RAFT, fire_timers(s, fx), s->next_deadline,                              \
      AFTER(BURY) | AFTER(DETECTOR))                                           \
    X(RETRIES, hedge_and_retry(s, fx), retries_wake_at(s), ANY)                \
    X(GOSSIP, gossip(s, fx), s->next_gossip, AFTER(CLOCK))                     \
    X(TENANCY, tenancy_turn(s, false), s->jobs->tenancy.next, AFTER(GOSSIP))   \
    X(SWEEP, sweep(s, fx), sweep_wake_at(s), AFTER(DETECTOR))                  \
    X(ADDRESSES, update_self(s, fx), s->next_update, ANY)                      \
    X(APPLY, apply_on(s, fx), apply_wake_at(s), ANY)                           \
    /* Background jobs, in any order. They add to the open batches. */         \
    X(REAPER, reaper_turn(s, fx), reaper_wake_at(s), ANY)                      \
    X(RECLAIMER, reclaimer_turn(s, fx), s->jobs->reclaimer.next, ANY)          \
    X(EVICTOR, evict(s, fx), s->jobs->evictor.next, ANY)                       \
    X(REMEMBER, remember_turn(s, fx), s->watches->next_remember, ANY)          \
    X(SPREAD, spread_turn(s, fx), s->jobs->spread.next, ANY)                   \
    X(LEAVING, leaving_turn(s, fx), s->jobs->leaving.next, ANY)                \
    X(MEMBERS, members_turn(s, fx), s->jobs->members.next, ANY)                \
    X(VERIFY, verify_turn(s, fx), s->jobs->verify.next, ANY)                   \
    X(MOVER, mover_turn(s, fx), s->jobs->mover.next, ANY)                      \
    X(USERS, users_turn(s, fx), s->jobs->users.next, ANY)                      \
    X(RAISE, raise_turn(s, fx), raise_wake_at(s), AFTER(USERS))                \
    X(MAP, map_sync_turn(s), s->jobs->map_sync.next, ANY)                      \
    X(ROLE, role_driver_turn(s, fx), s->jobs->role.next, ANY)                  \
    X(CUTS, cut_driver_turn(s, fx), s->jobs->cuts.next, ANY)                   \
    X(ARCHIVE, archive_replies_turn(&s->jobs->archive_replies), NEVER, ANY)    \
    /* Requests that have waited continue. Those that waited for a round's     \
     * locks go before the next round, which would lock their slots again. */  \
    X(FORWARDS, forwarding_turn(s, fx), forwards_wake_at(s), AFTER(DETECTOR))  \
    X(PARKED, requests_turn(s, fx), parked_wake_at(s), ANY)                    \
    X(BEHIND_SCRIPTS, wait_script_turn(s, fx), wait_script_wake_at(s), ANY)    \
    X(RECOUNT, recount_turn(s, fx), s->jobs->tenancy.next_recount, ANY)        \
    X(SLOTS, wait_slot_turn(s, fx), wait_slot_wake_at(s),                      \
      AFTER(APPLY) | AFTER(EVICTOR) | AFTER(RECOUNT))                          \
    X(READS, read_queue_turn(s), read_queue_wake_at(s), ANY)                   \
    X(PARTS, large_write_turn(s, fx), large_write_wake_at(s), ANY)             \
    X(BARRIER, backup_barrier_turn(s), s->next_release, ANY)                   \
    X(VIEWS, snapshot_reads_turn(s, fx), snapshot_reads_wake_at(s), ANY)       \
    X(SCRIPTS, script_queue_turn(s, fx), script_queue_wake_at(s),              \
      AFTER(APPLY))                                                            \
    X(COORDINATOR, coordinator_turn(s, fx), coordinator_wake_at(s),            \
      AFTER(FORWARDS) | AFTER(SLOTS) | AFTER(SCRIPTS))                         \
    X(PARTICIPANT, participant_turn(s, fx), s->next_resolve,                   \
      AFTER(COORDINATOR))                                                      \
    X(PACING, log_pacing_turn(s), s->jobs->pacing.next, ANY)                   \
    /* One log entry and one ReadIndex round per group serve all that. */      \
    X(SUBMIT, submit(s, fx), submit_wake_at(s),                                \
      JOBS | QUEUES | AFTER(BARRIER) | AFTER(PARTICIPANT) | AFTER(PACING))     \
    /* Output. A replica is removed only after its last messages. */           \
    X(WATCHES, watches_turn(s, fx), watches_wake_at(s), AFTER(APPLY))          \
    X(BLOCKED, blocked_turn(s, fx), blocked_wake_at(s), AFTER(APPLY))          \
    X(FANOUT, fanout_turn(s), fanout_wake_at(s),                               \
      AFTER(GOSSIP) | AFTER(TENANCY))                                          \
    X(SEND, peers_flush(s, fx), send_wake_at(s),                               \
      AFTER(SUBMIT) | AFTER(BLOCKED) | AFTER(FANOUT))                          \
    X(REMOVAL, replica_removal_turn(s, fx), NEVER, AFTER(SEND))

enum step {
#define X(name, call, timer, follows) STEP_##name,
    STEPS(X)
#undef X
};

#define X(name, call, timer, follows)                                          \
    static_assert((follows) < AFTER(name), #name " is too early");
STEPS(X)
#undef X

/* These steps rest until the cluster has raised its level. */
static uint64_t resting(const struct shard *s)
{
    return shard_level_serves(s)
               ? 0
               : JOBS | AFTER(TENANCY) | AFTER(ADDRESSES) | AFTER(COORDINATOR) |
                     AFTER(PARTICIPANT);
}

void turn_run(struct shard *s, uint64_t wall_ms, struct effects *fx)
{
    const uint64_t rest = resting(s);

#define X(name, call, timer, follows)                                          \
    if (!(rest & AFTER(name)))                                                 \
        (call);
    STEPS(X)
#undef X
}

instant shard_wake_at(const struct shard *s)
{
    const uint64_t rest = resting(s);
    instant t = INSTANT_NEVER;

#define X(name, call, timer, follows)                                          \
    if (!(rest & AFTER(name)))                                                 \
        t = instant_min(t, timer);
    STEPS(X)
#undef X
    return t;
}
