/* replica.h - one group's replica on this node, inside a shard.
 *
 * Ties together what the concepts around it know separately: the Raft group
 * (raft/group.h), the writes and reads that wait for it, the applying of
 * committed entries, the flushing of its store, snapshots.
 *
 *   SERVING <----> INSTALLING          (a snapshot replaces the store)
 *      |
 *      v
 *   QUARANTINED | LOST | FAILED | REFUSED | DROPPED
 *                                       (neither votes nor answers) */
#ifndef NODE_CORE_REPLICA_REPLICA_H
#define NODE_CORE_REPLICA_REPLICA_H

#include "node/core/event.h"
#include "node/core/replica/apply.h"
#include "node/core/replica/clock.h"
#include "node/core/replica/inspect.h"
#include "node/core/replica/proposals.h"
#include "node/core/replica/reads.h"
#include "node/core/replica/snapshots.h"
#include "node/core/shard.h"
#include "node/core/txn/hashed_keys.h"
#include "node/core/vitals.h"
#include "node/machine/machine.h"
#include "raft/group.h"

enum replica_mode {
    REPLICA_SERVING,
    REPLICA_INSTALLING,
    REPLICA_QUARANTINED, /* its log or store is damaged */
    REPLICA_LOST,        /* ACTIVE in the map, missing on disk */
    REPLICA_FAILED,      /* stopped itself: see the reason */
    REPLICA_REFUSED,     /* of an older copy of the node's data directory */
    REPLICA_DROPPED,     /* the map has it no more: see replica_removal.c */
};

/* A replica's part in transactions across groups: txn/participant.h. */
struct participant {
    struct lane_locks *lanes; /* txn/lane_locks.h */
    unsigned n_lanes;
    uint64_t followed; /* the applied index that `lanes` are of */
    uint32_t releases; /* locks.releases, when reads were last looked at */
    struct hashed_keys waiters; /* the connections and slots of reads.locked */
    struct slot_set locked; /* room for participant_check_read()'s result */
};

/* The data of a quarantined or lost replica, for jobs/recover.h. */
struct remains {
    uint64_t last_index, last_term; /* 0: a recovery cannot continue from it */
    uint64_t applied;               /* the store's last entry */
    uint64_t last_clock_ms, entries_lost; /* as in struct replica_status */
    bool store_damaged;
};

struct replica {
    uint32_t group;
    uint64_t id;               /* the Raft server id */
    unsigned number;           /* of this shard's replicas; given again when it
                                  has gone */
    enum replica_mode mode;
    char reason[96];           /* of the last four modes */
    struct group *raft;        /* NULL in the last four modes */
    char trouble[96];          /* while it takes part; empty: none */
    bool sealed;               /* it takes no part, and what it has stays as it
                                  is; as the map says, and so is this: */
    uint64_t settle;           /* map_group.settle */

    instant deadline;          /* of its Raft group's timer */
    struct {                   /* quiesce.h; from the last change of role on */
        instant heartbeat;     /* the last real one, got or sent; 0: none */
        uint32_t node;         /* which it came from */
        instant named;         /* its gossip said last that it leads */
        uint64_t last;         /* as leader: the log has ended here */
        instant quiet_since;   /* ... and nothing has happened since */
        bool rests;            /* ... it has left its last heartbeat out */
    } rest;
    struct {                   /* lease.h: as follower */
        uint64_t number, term; /* of the support, 0: none; of the leader */
        uint32_t node;         /* of the leader */
    } bound;

    enum group_role role;
    uint64_t term;
    uint64_t leader;           /* replica id, 0 unknown */
    uint64_t lead_floor;       /* as leader: no stamp before this is applied */
    uint64_t lead_seq;         /* as leader: batches before this one are of an
                                  earlier leadership */
    uint64_t moved_seq;        /* the last batch from before the map gave slots
                                  to other groups */
    instant led_since;
    struct {                   /* vitals.h */
        uint64_t led_term;     /* the last one whose leader it knew */
        uint64_t commit;       /* as its leader told last */
    } seen;

    uint64_t committed;
    uint64_t applied, applied_term;
    uint64_t applied_clock_ms; /* the highest stamp applied; replicas agree */
    instant applied_clock_at;  /* since when it is this one */
    uint64_t change_index;
    struct buf members;        /* as that CHANGE set them, encoded */
    uint64_t flushed;          /* the store's durable record's index */
    uint64_t store_bytes;      /* as of the last flush; 0: unknown */
    uint64_t unflushed_bytes;  /* of log, applied since the last flush began */
    duration unflushed_work;   /* of those entries: raft/group_work.h */
    bool flushing;
    instant flush_again;       /* a flush was refused: not before this */
    bool flush_fails;          /* the last one did, by an error of the disk */
    struct {
        instant in_checkpoint; /* when; 0: none, or a later one was sound */
        bool in_digest;        /* ... and no pass has read all of it since */
    } bad_block;               /* that was found in this store */
    unsigned damage_noted;     /* what a later start knows of that */

    unsigned restarts;         /* after failures, without success between */
    instant restart_at;        /* INSTANT_NEVER: stays as it is, */
    bool restarting;           /* ... or it is being begun again */
    bool reopen;               /* ... for which its store has to be opened */
    unsigned reopens;          /* since a flush has worked */
    unsigned disk_errors;      /* that have stopped it in close succession */
    instant disk_error_at;     /* the last of them */
    instant read_errors_until; /* a tolerated one is reported until then */
    uint32_t era;              /* its store is another one in the next: opened
                                  anew, or a snapshot */
    uint64_t switching;        /* stopped while an INSTALL_* with this token was
                                  under way: not before its answer; 0: none */
    struct snapshot_file *switching_files; /* which that effect points to */

    struct machine machine;
    uint8_t slots[SLOT_TABLE_BYTES]; /* that it owns by what is applied; what
                                  the machine says may not be in the store */
    uint32_t given;            /* how often slots have come for good, or gone */
    struct applying apply;
    struct group_clock clock;
    struct handover handover; /* order/script_order.h */
    struct proposals proposals;
    uint64_t done_seq;         /* proposals up to it are decided and applied */
    struct reads reads;
    struct {
        uint64_t id;           /* a backup's; 0: none */
        uint64_t term;
        uint64_t last;         /* the batch behind which nothing is submitted */
        instant until;
        instant backup_until;  /* snapshots give way to a backup */
        instant charged, paused_until; /* snapshots' pause, not yet charged */
        instant repaid;        /* when writers have made up for those pauses */
    } hold;                    /* backup_barrier.h */
    struct participant participant;
    instant rounds_paused;     /* its coordinators begin none before */
    instant staging_until;     /* it has staged a large round lately */
    uint64_t removals_from;    /* txn/removals.h: earlier tokens do not hold */
    struct watched *watched;   /* see watch/watches.h */
    struct group_jobs *jobs;   /* see jobs/jobs.h */
    struct snapshot_send send;
    struct snapshot_damage damage;
    unsigned send_errors;      /* disk errors since it last handed over */
    struct snapshot_receive receive;
    struct inspect inspect;
    struct remains remains;
    uint64_t version_offset;   /* the machine's, as of `applied` */
    struct binding {           /* lease.h: as leader, by place in the members */
        uint64_t replica, term, number;
        uint32_t node;
    } bindings[MEMBERS_MAX];
    instant bind_again;
    unsigned checkpointing;    /* asked for and not answered */

    bool dirty;                /* on the shard's list for this turn */
    struct replica *dirty_next;
    /* The last batch with a forwarded write, by a hash of its sender. */
    uint64_t forwarded_seqs[251];
};

/* What replicas tell the shard that uses them: replica/ itself calls nobody
 * above it. None may be NULL; who gets `fx` may add effects. */
struct replica_events {
    /* A write that was proposed here has its result, was refused, or has an
     * unknown outcome. `arg` is a struct answering. */
    proposals_answer *decided;
    /* Entries up to r->applied are in the store; `changes` are what they
     * changed, borrowed until return. Then their writes are answered, ... */
    void (*changed)(struct shard *s, struct replica *r,
                    const struct change *changes, unsigned n);
    /* ... and, if the group has got slots with their keys, or given some: */
    void (*moved)(struct shard *s, struct replica *r, struct effects *fx);
    /* ... and, if it goes on from an earlier state (jobs/recover.h): */
    void (*anew)(struct shard *s, struct replica *r, struct effects *fx);
    /* ... and then: */
    void (*applied)(struct shard *s, struct replica *r, struct effects *fx);
    /* It takes part from now on, with what its store has; or it leads from now
     * on, or no longer. */
    void (*role)(struct shard *s, struct replica *r);
    /* It does not lead any more, or stops: what it did not submit, and what
     * waits to be read, is not done here. */
    void (*deposed)(struct shard *s, struct replica *r, struct effects *fx);
    /* Its state is another one, of which no changes were told. */
    void (*reset)(struct replica *r);
    /* It is about to be freed. */
    void (*released)(struct shard *s, struct replica *r);
};

/* What `decided` is told. */
struct answering {
    struct shard *shard;
    struct replica *replica;
    struct effects *fx;
};

/* The shard adds it to s->replicas, with what those above keep of it, before it
 * starts. */
struct replica *replica_new(struct shard *s, const struct replica_restore *r);
void replica_free(struct shard *s, struct replica *r);
/* Begin, or begin again, from what is on disk. */
void replica_start(struct shard *s, struct replica *r,
                   const struct replica_restore *restore, struct effects *fx);
/* The state is what the store has. */
static inline void replica_reown(struct replica *r)
{
    memcpy(r->slots, r->machine.slots, sizeof r->slots);
}
/* Carry s->raft_fx over; call after every call on r->raft that fills it. */
void replica_carry(struct shard *s, struct replica *r, struct effects *fx);
/* The map is another one: what does it say of the group? */
void replica_follow_map(struct shard *s, struct replica *r);
/* It must not go on: say why, answer everybody, keep nothing running. */
void replica_stop(struct shard *s, struct replica *r, enum replica_mode mode,
                  const char *reason, struct effects *fx);
/* Returns true, and notes any damage, if the replica should serve on after a
 * read failed with `st`. Stopping a group's only voter would take its intact
 * keys away too. */
bool replica_tolerates(const struct shard *s, struct replica *r,
                       enum status st);
/* Stops the replica after a disk error. It reopens its store and restarts, with
 * backoff, for as long as that takes. */
void replica_retry(struct shard *s, struct replica *r, const char *reason,
                   struct effects *fx);
/* The same after a failed write or flush. */
void replica_unwritable(struct shard *s, struct replica *r, struct effects *fx);
/* The same after a read failed with IO_ERROR. Any other `st` means that the
 * bytes were wrong, and quarantines the replica. */
void replica_unreadable(struct shard *s, struct replica *r, enum status st,
                        const char *reason, struct effects *fx);
/* Reopens the store of a stopped replica now. Returns false if that cannot
 * bring the replica back. */
bool replica_reopen(struct shard *s, struct replica *r);
/* Returns true if the cluster should replace the replica: its data is damaged
 * or missing, or its disk errors have lasted for about a minute. */
enum { REPLICA_DISK_ERRORS_MAX = 12 };
static inline bool replica_is_broken(const struct replica *r)
{
    return r->mode == REPLICA_QUARANTINED || r->mode == REPLICA_LOST ||
           (r->mode == REPLICA_FAILED &&
            r->disk_errors >= REPLICA_DISK_ERRORS_MAX);
}
/* EVENT_REFUSED: none may go on. */
void replica_refuse_all(struct shard *s, bool removed, struct effects *fx);
/* Free what stopped in earlier turns: its effects have been carried out. */
void replica_bury(struct shard *s);
void replica_restart_if_due(struct shard *s, struct replica *r,
                            struct effects *fx);

/* Make what is applied durable in the store, so that the log can be cut; unless
 * that runs already, or there is nothing to flush. */
void replica_flush(struct shard *s, struct replica *r, enum flush_cause cause,
                   struct effects *fx);
/* ... of those that have applied much since, and of the one with most if all
 * together have. True: it came to that, and more may be due soon. Also bounds
 * the work that the shard would repeat after a crash. */
bool replica_flush_due(struct shard *s, struct effects *fx);
/* It serves, but its store is known to have a bad block. */
static inline bool replica_has_bad_block(const struct replica *r)
{
    return r->bad_block.in_checkpoint.ms || r->bad_block.in_digest;
}
/* The store is another one, or works again. */
void replica_forget_failures(struct replica *r);
void replica_on_flushed(struct shard *s, const struct event *e,
                        struct effects *fx);
void replica_on_flush_wanted(struct shard *s, const struct event *e,
                             struct effects *fx);

#endif
