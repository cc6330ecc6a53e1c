/* coordinator_private.h - shared by the files that implement coordinator.h.
 *
 *   coordinator.c  lifecycle and queue
 *   states.c       the states of rounds and participants, and their invariants
 *   lanes.c        which transactions may run beside a slow round
 *   gather.c       a round until it is decided: locks, records, passes
 *   peek.c         which fetches take locks
 *   optimistic.c   rounds that write nothing, and need no locks
 *   pass_time.c    the time of a pass; groups with wrong clocks
 *   staging.c      pages of large collections, before the decision
 *   decide.c       the decision in the group's log, and the replies
 *   commit.c       COMMITs, including those of earlier coordinators
 *   receipts.c     replies that wait for the versions of their writes
 *   flushall.c     rounds that wait for those of other databases
 *   progress.c     reports about long rounds
 *   upload.c       requests that arrive in parts
 *   download.c     replies that are fetched in pieces */
#ifndef NODE_CORE_TXN_COORDINATOR_PRIVATE_H
#define NODE_CORE_TXN_COORDINATOR_PRIVATE_H

#include <assert.h>
#include <sys/queue.h>

#include "node/core/order/deferred.h"
#include "node/core/order/message_window.h"
#include "node/core/request/fair_queue.h"
#include "node/core/request/replies.h"
#include "node/core/shard_state.h"
#include "node/core/txn/coordinator.h"
#include "node/core/txn/staging.h"
#include "node/machine/host/spill.h"
#include "node/machine/txn/remote.h"
#include "node/machine/txn/txn_run.h"

enum {
    TXN_ROUND_MAX = ENTRY_COMMANDS_MAX - 1, /* the DECIDE is a command too */
    /* Polling interval for conditions that raise no event. */
    TXN_AGAIN_MS = 5,
    TXN_PATIENCE_MS = 250, /* minimum timeout for a participant */
    TXN_PATIENCE_MAX_MS = 4000,
    /* Chunks of a large commit logged or sent per awaited reply. */
    TXN_BURST_CHUNKS = 8,
    TXN_BURST_BYTES = 1 << 20, /* a burst also ends at this size */
    TXN_QUICK_BYTES = 1 << 20, /* total request size of a normal round */
    TXN_REPORTS_MAX = 64,  /* keyspaces whose progress reports are kept */
};

/* A transaction in the queue. It stays there until it is answered. */
struct txn {
    struct deferred_request request;
    TAILQ_ENTRY(txn) in_queue;
    struct fair_item turn;
    instant queued;
    instant postponed; /* when first postponed; 0 if not postponed */
    instant again;     /* earliest time of the next attempt */
    bool in_round;
    /* It must be refused to keep the order, because an earlier transaction from
     * its sender was refused. */
    bool must_refuse;
    bool slow;         /* large or long-running, so it must run alone */
    bool outgrown;     /* needs the slow lane, even without being `slow` */
    uint64_t blocker;  /* number of the slow round that has its slots, or 0 */
    struct message_claim messages; /* if it had to wait for their window */
};

/* Bounds on a clock's offset from this node's monotonic clock, in ms. */
struct offset_range {
    int64_t least, most;
};

/* See states.c. */
enum txn_participant_state {
    PARTICIPANT_IDLE,
    PARTICIPANT_LOCKING,
    PARTICIPANT_LOOKING_UP,
    PARTICIPANT_SENDING,
};

/* The coordinator's state for a current or recent participant group. */
struct txn_participant {
    uint32_t group;
    enum txn_participant_state state;
    uint64_t ticket;        /* ID of the request in flight; 0 if none */
    instant sent, again;
    instant progress;       /* when the COMMIT began or last advanced */
    duration patience;
    bool has_garbage;       /* its commit decision may still be stored */
    /* A large commit's chunks are stored; delete them without delay. */
    bool has_staged;
    /* Has held no locks since its stored commit decision, which can thus be
     * deleted. */
    bool is_finished;
    bool is_struggling;     /* last request failed; send single chunks */
    bool is_awaited;        /* the next round waits for its COMMIT */
    struct round_id aborted; /* round to abort after the COMMIT */

    /* The COMMIT to send, without its operations. commit.chunk is the next
     * chunk. */
    struct commit commit;
    uint64_t time_us;       /* for its handover */
    struct buf segments;    /* writes to commit; empty after a lookup */
    size_t segment;         /* offset of the next chunk in `segments` */
    struct buf found;       /* the COMMIT that was looked up */

    /* ---- only while LOCKING ---- */
    /* The request ID of the previous round's COMMIT while it may need
     * resending, else 0. */
    uint64_t commit_ticket;
    unsigned number;        /* index in the round; see remote.h */
    struct buf rows;        /* pointers to the remote_rows to fetch */
    /* Byte offsets in `rows` up to which records have arrived, and have been
     * requested. */
    size_t fetched, asked;
    /* The participant has granted this round's locks, which proves that it has
     * finished every earlier round. */
    bool has_granted;
    struct offset_range offset; /* clock offset; valid if `has_granted` */
    bool has_all;           /* it has locked all its slots */
    bool asked_all;
    /* On a standby: the cut of its last grant, or the least for the next. */
    uint64_t shown;
};

/* See states.c. Comparisons rely on this order. */
enum txn_round_state {
    TXN_GATHERING,
    TXN_RUNNING,
    TXN_HELD,
    TXN_STAGING,
    TXN_READY,
    TXN_DECIDING,
    TXN_COMMITTING,
    TXN_ENDED,
};

/* The check that an optimistic round's keys are unchanged. */
struct version_check {
    /* Of struct remote_key. An absent key gets its token as `deadline`. */
    struct buf keys;
    uint64_t due_ms;       /* their earliest deadline */
    uint64_t first_ticket; /* the keys' reads have consecutive IDs */
    size_t waiting;
    bool again, failed;
};

struct txn_round {
    struct txn_round *next; /* link in the list of ended rounds */
    enum txn_round_state state;
    struct round_id id;
    instant began;
    instant waits_since;    /* the last LOCK, or the last reply to one */
    uint64_t delayed_ms;    /* spent waiting for busy groups */
    unsigned busy_waits;    /* how often it has waited for one */
    bool slow;
    bool is_full;           /* had no room for more transactions */
    bool has_backlog;       /* ... and left some waiting */
    bool locks_all;
    /* The slots wanted so far; only if `slow`, or in the slow lane. */
    struct slot_set slots;
    /* Number of a round of the other lane, or 0. For a quick round, the one
     * whose slots it has met; for a slow round, the one that it waits for. */
    uint64_t blocker;
    /* The current pass (a run of all its transactions) has finished. */
    bool ran;
    unsigned passes;
    size_t fetched;         /* bytes of records */
    struct remote *remote;
    struct spill spill;     /* see txn_round_spill() */
    struct script_run run;  /* the last pass */
    /* Group clock time at which the last pass ran, which the next pass may
     * reuse; 0 if it must not. */
    uint64_t time_ms;
    uint64_t time_us;       /* TIME of that pass's first script */
    char skew[160];         /* why a participant was excluded; empty: none */
    struct {
        /* The round's fetch, counted from 1, that takes the locks because all
         * slots should be known by then. 0: every fetch takes locks. */
        unsigned lock_at;
        bool active;        /* records are being read without locks */
        bool optimistic;    /* the round may end without locks */
        bool failed;        /* the unlocked records are unusable */
        size_t bytes;
        struct slot_set slots; /* slots of the fetches so far */
    } peek;
    struct version_check check;
    struct staging pages;
    uint64_t holder;        /* the sender that it waits for; see flushall.c */
    instant held_until;

    uint64_t ticket;        /* ID of the entry in flight; 0 if none */
    /* Unanswered log entries that store a large commit's writes ahead of its
     * decision. They all use `ticket`. */
    unsigned in_flight;
    unsigned staging;       /* participant whose writes are being logged */
    size_t staged;          /* bytes of those writes proposed so far */
    uint64_t clock_ms;      /* timestamp of the deciding entry */
    uint64_t cut;           /* highest cut number of the grants and DECIDE */
    uint64_t shown;         /* on a standby: the latest cut of the grants */
    /* Estimate of the clients that this round answered and that have not sent
     * their next transaction yet. */
    unsigned returning;
    unsigned n_results;     /* transactions whose log result has arrived */
    uint8_t results[TXN_ROUND_MAX]; /* enum status */

    unsigned n;
    struct txn *members[TXN_ROUND_MAX];
};

struct coordinator {
    struct coordinator *next;
    struct txn_lanes *lanes;
    enum txn_lane lane;
    uint32_t keyspace, group;
    uint64_t replica, term;
    /* The replica's count of slot ownership changes (replica.given) at
     * creation. A further change deposes this coordinator. */
    uint32_t given;
    uint8_t tag[2];           /* a hash tag that maps to round_slot() */
    struct txn_round *round;  /* the current round, or NULL */
    /* Of the latest transaction. Participants count it for the round. */
    uint32_t entry_node;
    unsigned members_max;     /* transaction limit of the next round */
    unsigned members_fit;     /* estimate of how many one entry can decide */
    /* Time in rounds with a backlog: in the current window, and as a share of
     * the previous one. */
    instant window_began;
    uint64_t busy_ms;
    unsigned busy_percent;
    /* How many fetches each of the last two rounds with scripts needed to find
     * all its slots; see peek.c. */
    unsigned depths[2];
    instant idle_since;
    instant progress;         /* when a request of its own last succeeded */
    instant next_report;
    struct txn_participant *participants;
    unsigned n_participants;
    /* ID of the pending deletion of old decisions, or 0. */
    uint64_t cleaning;
};

/* A keyspace's two coordinators, which begin and end together. They follow each
 * other in the shard's list. */
struct txn_lanes {
    struct coordinator quick, slow;
    TAILQ_HEAD(, txn) queue; /* oldest first */
    struct fair_queue *turns;
    bool has_slow;       /* the quick lane has met a transaction of the other */
    uintptr_t slow_kind; /* the fair_kind of the latest slow round */
    bool was_by_age;     /* it was given by age, not by kind */
    instant next_sweep;
    instant ends;        /* when to exit, once deposed; else 0 */
    duration last_round; /* duration of the previous transaction round */
    instant pause_ends;  /* latest end of the pause for a backup, or 0 */
    instant next_pause;  /* earliest start of the next pause */
};

struct download;
struct upload;

struct coordinators {
    struct coordinator *first;
    unsigned n_txns;
    size_t bytes;
    uint64_t tickets, last_round;
    /* The running round of a large or long transaction, or NULL. Only one runs
     * at a time, to limit memory. */
    const struct txn_round *slow;
    /* Rounds that ended in this loop iteration. Effects may borrow from
     * them. */
    struct txn_round *spent;
    struct deferred_queue answered;
    struct deferred_queue held;   /* see receipts.c */
    /* The latest end of a session whose write was cancelled here, by a hash of
     * that write's ID. */
    uint64_t cancelled_until[1024];
    struct upload *uploads;
    struct download *downloads;
    struct progress_report {
        uint32_t keyspace;
        instant at;
    } reports[TXN_REPORTS_MAX];
    /* Consecutive calls that wrote nothing, by a hash of their first key. */
    uint8_t idle_writes[1024];
    struct buf value;             /* scratch */
    instant next;
};

static inline void coordinator_wake(struct shard *s, unsigned ms)
{
    shard_wake_by(&s->coordinators->next, instant_add(s->now, MS(ms)));
}

/* Returns the origin for a new request and stores its ID in `*ticket`. */
static inline struct origin coordinator_origin(struct shard *s,
                                               uint64_t *ticket)
{
    *ticket = ++s->coordinators->tickets;
    return (struct origin){.conn = ORIGIN_SELF, .id = *ticket,
                           .tag = RECEIVER_COORDINATOR};
}

/* Lets the allocations between these spill. `step` starts at zero. The round
 * carries the count from step to step, but reserves no memory in between. */
static inline void txn_round_spill(struct txn_round *round, struct spill *step)
{
    spill_enter(&round->spill);
    spill_enter(step);
}

static inline void txn_round_spill_end(struct txn_round *round,
                                       struct spill *step)
{
    spill_end(step);
    spill_leave(&round->spill);
}

static inline uint64_t txn_sender(const struct txn *x)
{
    struct origin from = x->request.q.from;

    return from.conn * 31 + origin_sender(from);
}

static inline uint64_t *txn_cancelled_until(const struct shard *s,
                                            const struct session *id)
{
    struct coordinators *all = s->coordinators;

    return &all->cancelled_until[(get_u64(id->client) + id->sequence) %
                                 ARRAY_LEN(all->cancelled_until)];
}

/* ---- coordinator.c ---- */

/* Returns the coordinator's leader replica, or NULL if `c` is deposed. */
struct replica *coordinator_leader(const struct shard *s,
                                   const struct coordinator *c);

/* Queues a copy of the request, or refuses it. */
void txn_queue(struct shard *s, struct replica *r, const struct routed *q,
               struct effects *fx);

/* Replies to `x` and dequeues it. If the reply permits a retry, later
 * transactions from the same sender are refused too, to keep their order. */
void txn_answer(struct shard *s, struct coordinator *c, struct txn *x,
                const struct reply *reply, struct effects *fx);
void txn_refuse(struct shard *s, struct coordinator *c, struct txn *x,
                enum status why, struct effects *fx);

/* Puts the round's transactions from index `from` on back to waiting. */
void txn_round_dismiss(struct txn_round *round, unsigned from);

/* Ends the round. Participants without a pending COMMIT are sent an abort. */
void txn_round_end(struct shard *s, struct coordinator *c);

/* ---- states.c ---- */

/* Every change of state goes through these, which assert that it is legal. */
void txn_round_move(struct txn_round *round, enum txn_round_state to);
void txn_participant_move(struct txn_participant *p,
                          enum txn_participant_state to);

/* ---- lanes.c ---- */

enum txn_lane lanes_choose(const struct shard *s, const struct txn *x);

/* Begins a pass over the queue, which must not be empty. */
void lanes_begin(const struct shard *s, const struct coordinator *c);
/* Returns the next transaction that may run in the lane of `c`, or NULL. */
struct txn *lanes_next(struct shard *s, const struct coordinator *c);
/* Returns false if the round must do without `w`, because the slow lane has its
 * slot. Otherwise, records the slot as the round's. */
bool lanes_claim(struct coordinator *c, const struct remote_wanted *w);
/* Returns true if the round must not send its LOCKs yet. */
bool lanes_delay_locks(const struct coordinator *c);
/* Returns true if `x`, which the round has postponed, now waits for the end of
 * the slow round. */
bool lanes_block(const struct txn_round *round, struct txn *x);

/* ---- gather.c ---- */

/* Starts a round (a batch of transactions), if any queued one can run. */
void gather_begin(struct shard *s, struct coordinator *c, struct replica *r,
                  struct effects *fx);
/* Advances a round that is GATHERING or RUNNING. */
void gather_advance(struct shard *s, struct coordinator *c, struct replica *r,
                    struct effects *fx);
void gather_on_reply(struct shard *s, struct coordinator *c,
                     struct txn_participant *p, const struct reply *r);
/* Call after a round's last pass. */
void gather_size_next_round(struct coordinator *c);
/* Fills the rows requested from `p`. Returns false if `records` is
 * malformed. */
bool gather_records(struct remote *remote, struct txn_participant *p,
                    struct slice records);

/* ---- peek.c ---- */

/* These set `peek.active`, which means to read without locks, for the round's
 * first fetch and for each later one. */
void peek_begin(const struct shard *s, struct coordinator *c);
void peek_plan(struct coordinator *c);
/* Makes all further fetches take locks, starting with the records that were
 * read without. peek_give_up() also advises later rounds to lock from the
 * start. No fetch may be in flight. */
void peek_end(struct coordinator *c);
void peek_give_up(struct coordinator *c);
/* Handles a successful reply to a fetch without locks. */
void peek_on_reply(struct txn_round *round, struct txn_participant *p,
                   const struct reply *r);

/* ---- optimistic.c ---- */

/* Returns true if the round is expected to write nothing, and its replies need
 * not be cached. optimistic_note() records the outcomes that it goes by. */
bool optimistic_is_possible(const struct shard *s, const struct coordinator *c);
void optimistic_note(const struct shard *s, const struct txn *x, bool wrote);
/* Call after the last pass, until the round has ended. Returns false if the
 * round must take locks. */
bool optimistic_advance(struct shard *s, struct coordinator *c,
                        struct effects *fx);
/* Handles the reply to a version check, and ignores other tickets. */
void optimistic_on_reply(struct version_check *v, uint64_t ticket,
                         const struct reply *r);

/* ---- pass_time.c ---- */

/* Records the group clock that `p` reported with its locks. Call it before
 * setting `has_granted`. */
void pass_time_granted(const struct shard *s, struct txn_participant *p,
                       uint64_t clock_ms);
/* Returns the time at which the round's transactions are run next. `own_ms` is
 * the coordinator's group clock. Participants whose clocks are too far off are
 * dropped from the round and sent an abort. Also sets the round's `time_us`. */
uint64_t pass_time_choose(struct shard *s, struct coordinator *c,
                          uint64_t own_ms);

/* ---- decide.c ---- */

bool txn_round_has_writes(const struct txn_round *round);
/* Advances a round that is HELD, STAGING, READY or COMMITTING. */
void decide_advance(struct shard *s, struct coordinator *c, struct effects *fx);
/* Handles the result of a command in the round's entry; NULL if unknown. */
void decide_on_reply(struct shard *s, struct coordinator *c,
                     const struct reply *r, struct effects *fx);

/* A participant's commit decision is stored under two keys in an internal
 * keyspace: a string for the first chunk of its COMMIT, and a list (`staged`)
 * for the further chunks of a large one. */
enum { DECISION_KEY_BYTES = 13 };
struct slice decision_key(const struct coordinator *c, uint32_t group,
                          bool staged, uint8_t room[DECISION_KEY_BYTES]);

/* Appends a Redis command on the keys that store commit decisions to
 * `calls`. */
void decision_call(unsigned number, const struct slice *words, uint32_t n,
                   struct buf *calls);

/* Proposes the `n` Redis commands in `calls` as one entry and frees `calls`.
 * The reply carries the ID `*ticket`, which is allocated if it is 0. Returns
 * false, leaving `*ticket` unchanged, if the caller must retry later. */
bool decision_propose(struct shard *s, struct coordinator *c, struct buf *calls,
                      uint32_t n, uint64_t *ticket, struct effects *fx);

/* ---- commit.c ---- */

/* Finds or creates a participant. Creating one invalidates earlier pointers. */
struct txn_participant *txn_participant_of(struct coordinator *c,
                                           uint32_t group);
void txn_participant_release(struct txn_participant *p);

/* Sends `op` to `p` under a new request ID, with s->coordinators->value as its
 * value. The reply may arrive synchronously. */
void txn_participant_send(struct shard *s, const struct coordinator *c,
                          struct txn_participant *p, enum op op, duration wait,
                          struct effects *fx);

/* These schedule a message for `p`: the COMMIT `c` with `p->segments`, an abort
 * of `round`, or whichever of the two the stored decision calls for. */
void txn_participant_commit(struct shard *s, struct txn_participant *p,
                            const struct commit *c);
void txn_participant_abort(struct shard *s, struct txn_participant *p,
                           struct round_id round);
void txn_participant_resolve(struct shard *s, struct txn_participant *p,
                             struct round_id round);

/* Returns true if `p` may be sent a LOCK before it has answered its COMMIT. */
bool txn_participant_may_overlap(const struct shard *s,
                                 const struct txn_participant *p);
/* Records that `p` has applied the COMMIT sent at `sent`. */
void txn_participant_committed(const struct shard *s, struct txn_participant *p,
                               instant sent);
/* Removes `p` from the current round, and resends the previous round's COMMIT
 * if that is still unconfirmed. */
void txn_participant_leave(struct shard *s, struct txn_participant *p);

/* These delete obsolete decisions and send the requests that are due. Each
 * returns false if it has nothing left to do. */
bool txn_participants_clean(struct shard *s, struct coordinator *c,
                            struct effects *fx);
bool txn_participants_advance(struct shard *s, struct coordinator *c,
                              struct effects *fx);
/* Handles a reply for a participant that is not LOCKING. */
void txn_participant_on_reply(struct shard *s, struct txn_participant *p,
                              const struct reply *r);

/* ---- receipts.c ---- */

/* Call with every reply, before its ticket is cleared. */
void receipts_on_reply(struct shard *s, uint64_t ticket, const struct reply *r);
/* Sends the held replies that are complete or overdue, and reads receipts. */
void receipts_turn(struct shard *s, struct effects *fx);

/* ---- flushall.c ---- */

/* These hold the round if its transaction asks for that. */
void flushall_after_pass(struct shard *s, struct coordinator *c,
                         const struct replica *r, struct effects *fx);
void flushall_after_decision(struct shard *s, struct txn_round *round);
/* `round` may be NULL. */
bool flushall_is_held(struct shard *s, const struct txn_round *round);
/* Call when `x` was queued. If it is a PART or RELEASE, this may add it to a
 * round or answer it. */
void flushall_receive(struct shard *s, struct coordinator *c,
                      const struct replica *r, struct txn *x,
                      struct effects *fx);

/* ---- progress.c ---- */

/* Returns true if a large transaction is being staged, decided or committed,
 * possibly one of an earlier coordinator, or if a participant is busy. */
bool progress_fills_logs(const struct shard *s, const struct txn_lanes *l);

/* Sends a progress report if due. Call while `c` has a round or COMMITs. */
void progress_report(struct shard *s, struct coordinator *c);

/* ---- upload.c ---- */

/* Handles a part of a large transaction, or the request that completes it. */
void upload_receive(struct shard *s, struct replica *r, const struct routed *q,
                    struct effects *fx);
/* Frees the uploads that have timed out by `now`. */
void uploads_expire(struct coordinators *all, instant now);

/* ---- download.c ---- */

/* Returns true if a long reply of `bytes` can be kept until it is fetched. No
 * reservation is needed, because a shard runs only one transaction with a long
 * reply at a time. */
bool download_has_room(const struct shard *s, size_t bytes);
/* Keeps `answer` for download under `id`, and takes ownership of it. */
void download_keep(struct shard *s, uint64_t id, struct buf *answer);
/* Frees the downloads that were released or have timed out. */
void downloads_expire(struct coordinators *all, instant now);

#endif
