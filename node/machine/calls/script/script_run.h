/* script_run.h - runs scripts on a scratch host over a group's records. Each
 * script yields an EXEC for the log, or only a reply.
 *
 * The evaluations (proto/call/eval.h) of one run execute in order, and each
 * sees the writes of the earlier ones. Their EXECs go into ONE entry in the
 * same order. Each EXEC checks the keys that no earlier one has read, and
 * FOLLOWS its predecessor. So all of them are executed up to the first whose
 * keys have changed meanwhile.
 *
 * Scripts change nothing here, so a script can be aborted and run again.
 *
 * Pure, except for what its tools do. Any thread may run it, and needs
 * exclusive use of the struct meanwhile. */
#ifndef NODE_MACHINE_CALLS_SCRIPT_SCRIPT_RUN_H
#define NODE_MACHINE_CALLS_SCRIPT_SCRIPT_RUN_H

#include <stdatomic.h>

#include "node/machine/calls/script/script_context.h"
#include "node/machine/state/keyspaces.h"
#include "proto/base/time.h"
#include "proto/slot_set.h"

enum {
    SCRIPT_RUN_QUICK_BYTES = 16 << 20, /* memory for a run's records */
    SCRIPT_RUN_SLOW_BYTES = 128 << 20,
    SCRIPT_RUN_BATCH_MS = 30, /* after so long, a run starts no further task */
};

struct remote;
struct transfer;

enum task_verdict {
    TASK_DECIDED,
    TASK_DEFERRED,  /* left for the next batch of transactions */
    TASK_POSTPONED, /* waits until a participant is available */
};

/* One script or transaction in a run. */
struct script_task {
    const struct operation *operation; /* must pass eval_decode() */
    bool logged; /* the reply must come from a log entry */
    /* Instead of waiting for a locked slot, return CROSS_GROUP, which sends the
     * task to the transaction coordinator. Needs EVAL_MAY_CROSS. */
    bool impatient;
    /* Do not run the task, but return CROSS_GROUP, which sends it to the
     * transaction coordinator. Needs EVAL_MAY_CROSS. */
    bool outdated;
    uint64_t sender; /* cross-group: one sender's tasks stay in order */
    const char *fault; /* cross-group: error to fail with, or NULL */

    /* Results: */
    uint64_t spent_ms; /* even if it did not finish */
    /* Set only for cross-group transactions (txn_run.h), where `exec` holds the
     * task's reply. */
    enum task_verdict verdict;
    /* CROSS_GROUP if the task needs the transaction coordinator, or READONLY.
     * `exec` then holds only a reply with that status. Otherwise OK. */
    enum status refusal;
    /* Missing rights (enum call_use), plus the flag EXEC_PUBLISHED. */
    unsigned denied;
    /* The task's read checks, writes and reply, encoded for the log
     * (OP_EXEC). */
    struct buf exec;
    size_t answer;     /* size of the reply at the end of `exec` */
    /* The entry's time must be before this deadline, at which data that the
     * task read expires. See scratch_host_relied(). */
    uint64_t lasts;
    /* The task has listed keys. Version checks cannot detect a new key, so its
     * log entry must directly follow the state that it read. */
    bool lists;
    /* Messages to publish after the commit: u8 sharded, then channel and
     * message, encoded like arguments in proto/call/eval.h. */
    struct buf messages;
    struct buf long_answer; /* cross-group: a reply too long for `exec` */
};

struct script_run {
    uint32_t keyspace;
    unsigned database;             /* copy_database_of() the keyspace */
    uint32_t scope;                /* of its messages; set by the shell */
    uint64_t default_ttl_ms;
    uint8_t slots[SLOT_COUNT / 8]; /* bitmap of the group's slots */
    bool replays;                  /* the view may have an open slot */
    bool has_locks;
    struct slot_set locked;        /* valid only if `has_locks` */
    uint64_t clock_ms;             /* the time that the commands see */
    uint64_t time_us;              /* see struct script_context */
    uint64_t applied_clock_ms;     /* group clock of the state being read */
    uint64_t seed;
    unsigned level;                /* the cluster's; 0: the latest */
    struct value_limit limit;
    /* Size limit of an entry with several commands. */
    size_t bytes_max;
    bool disk_full;                /* nothing may be added */
    bool read_only;                /* a write command gets READONLY */
    /* The run has a single task, which gets the full time and memory limits. */
    bool slow;
    /* When the first task times out. Only the caller checks this. */
    instant deadline;
    const atomic_bool *cancelled; /* true: nobody wants the result; or NULL */
    struct script_task *tasks;
    unsigned n;

    /* Results. The first `done` tasks have finished and have `exec` set. */
    unsigned done;
    uint64_t next_us; /* see struct script_context */
    bool logged;      /* the results must be logged before replying */
    bool
        /* Not all tasks are read-only scripts, so a read lease must not be
         * used. */
        needs_read_round;
    /* The status of the first unfinished task. OK: it is left for another run.
     * INCOMPLETE: it needs the full limits (`slow`), or a thread if it ran on
     * the event loop. BUSY: it hit a slot lock. Any other status rejects it. */
    enum status next;
    /* The key of another group that caused CROSS_GROUP. Set only for requests
     * with EVAL_ANYWHERE. */
    struct buf elsewhere;

    /* Only for transactions across groups (txn/txn_run.h): */
    struct remote *remote; /* NULL for a run within one group */
    size_t writes_max;     /* byte limit on writes if `slow` is set */
    bool quick_lane;       /* stop a task that would hold up the others */
    bool outgrown;         /* if `next` is INCOMPLETE: that was the reason */
    /* The quotas that refuse writes, or 0. All is free after a flush. */
    uint64_t quota_keys, quota_bytes;
    struct round_room {    /* see core/order/recount.h */
        struct amount reserve;
        bool is_reserved, is_exclusive;
        struct amount net, gross; /* the decided tasks' highest growth */
        struct amount needs;      /* `net` with a task that `lacks` room */
        bool lacks;
        bool refills;             /* it adds keys after a flush */
    } room;
    bool lacks;            /* tasks[done] ran with records missing */
    bool killed;           /* tasks[done] also received a SCRIPT KILL */
    bool large;            /* one task's writes need several entries */
    struct buf *writes;    /* encoded writes (proto/op/round.h), per group */
    unsigned n_writes;
    /* Pages to stage first (txn/transfer.h). If any, the run is `large`. */
    struct transfer *transfers;
};

/* Runs the tasks in order and stores the results in `r`. `tools` are borrowed
 * until return. */
void script_run_run(struct script_run *r,
                    const struct script_context_tools *tools);
/* Frees the run's results. */
void script_run_release(struct script_run *r);
/* Discards the results of a run within one group, so that it can run again. */
void script_run_reset(struct script_run *r);

static inline struct slice script_task_answer(const struct script_task *t)
{
    return slice_of(t->exec.data + t->exec.size - t->answer, t->answer);
}

#endif
