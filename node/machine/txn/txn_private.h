/* txn_private.h - the state of one run of a round's transactions
 * (txn_run.h). */
#ifndef NODE_MACHINE_TXN_TXN_PRIVATE_H
#define NODE_MACHINE_TXN_TXN_PRIVATE_H

#include "node/machine/txn/deferred.h"
#include "node/machine/txn/remote.h"
#include "node/machine/txn/txn_run.h"
#include "proto/base/planted.h"

/* The open segment (size-limited run of commands) in a participant's writes. */
struct segment {
    size_t at;      /* offset of the segment's header */
    size_t began;   /* offset of its transaction's first segment */
    unsigned task;  /* index of its transaction plus 1; 0: none yet */
    uint64_t work;
    uint32_t first_step, step; /* of the transaction here; 0: none yet */
    uint64_t mark;  /* the participant's latest (proto/op/round.h), or 0 */
};

struct pass {
    struct script_context context; /* context of the current task */
    struct script_run *r;
    struct scratch_host *nothing;  /* empty store, for guessing replies */
    struct predictor *predictor;   /* NULL until it is needed */
    struct deferred deferred;
    struct segment *segments;      /* by participant */
    /* The current transaction's index among all (`task`), and among those that
     * have a result in this round (`place`). */
    unsigned task, place;
    uint32_t steps;                /* of that one (proto/op/watch.h) */
    bool spans;                    /* it or an earlier one has several groups */
    size_t bytes;                  /* logged size of all writes */
    size_t bytes_before;           /* ... before the current task */
    size_t replayed;               /* ... of those that were not replaced */
    size_t messages;               /* size of all pub/sub messages */
    uint64_t work, work_before;    /* pages that the writes touch */
    size_t cost;                   /* of the current task's reads, in bytes */
    uint32_t calls;                /* writing calls of the current task */
    /* How many of `calls` consume or trim a stream, and so may exceed the
     * quota. */
    uint32_t drains;
    /* A transaction reports versions, so its segments and all later ones begin
     * with marks. */
    bool marks;
    bool adds;                     /* the current call may add data */
    int64_t keys, weight;          /* growth of the keyspace so far */
    struct buf name, value, discarded;
};

/* Returns the limit on `bytes`. `replayed` is limited by `writes_max`. */
static inline size_t pass_bytes_max(const struct pass *x)
{
    return MAX_OF(x->r->writes_max, remote_data_max(x->r->remote));
}

/* ---- txn_run.c ---- */

/* Gets a record as the current task sees it. Returns false if it is absent or
 * the context has stopped. */
bool pass_record(struct pass *x, struct slice key, uint32_t want,
                 struct scratch_host_found *out);

/* ---- predict.c ---- */

/* Like split_call(), but a call that lacks a record may get a predicted
 * reply. */
enum status predict_call(struct script_context *c, const struct call_words *w,
                         uint32_t chance, struct buf *answer);
void predict_free(struct predictor *p);

/* ---- split.c ---- */

/* Implements the context's `run_call`: runs a call and records its writes for
 * the participants. */
enum status split_call(struct script_context *c, const struct call_words *w,
                       uint32_t chance, struct buf *answer);

/* Add an operation to the writes of its key's participant. */
void split_record(struct pass *x, const struct operation *o, uint64_t work);

/* Returns the mark of the task's last segment for the key's participant, which
 * gets an empty one if necessary. Returns 0 if the task does not count. */
uint64_t split_mark(struct pass *x, struct slice key);

/* Records the key's whole value for its participant, without key events. */
enum status split_assign(struct pass *x, struct slice key);

/* Replaces the writes recorded for the current task with a flush. */
void split_flush(struct pass *x);

/* Records the task's guard items, which refer to its `answer`. */
void split_guards(struct pass *x, struct slice answer);

/* Puts the first step before each participant's part of the current task. */
void split_finish(struct pass *x);

/* Removes the writes recorded for the current task. */
void split_rollback(struct pass *x);

/* ---- split_pages.c ---- */

/* Not after a flush, which would delete the pages that go ahead of it. */
static inline bool pass_moves_pages(const struct pass *x)
{
    return !x->context.flushed && !PLANTED(SPLIT_NOT_REPLAYED);
}

/* Records a changed key's whole value for its participant. Returns NOT_MET if
 * that must be done without pages: it is no collection, or only its elements
 * fit into the writes. Otherwise returns a status like a call's. */
enum status split_pages(struct pass *x,
                        const struct scratch_host_change *change);

/* ---- transact.c ---- */

/* Runs an OP_TRANSACT and appends the reply's value to `value`. Returns false
 * if the result depends on a version that is not assigned yet. */
bool transact_run(struct pass *x, const struct operation *o, struct buf *value,
                  struct operation_reply *reply);

#endif
