/* read_queue.h - bounds the time that a loop iteration spends on reads, and
 * shares that time among clients.
 *
 * Reads run at once until the iteration has spent READ_QUEUE_TURN_US on them.
 * The rest wait here, and so does every later read until the queue is empty.
 * A page of a scan also waits while READ_QUEUE_PAGES_MAX of its kind are being
 * read. A waiting read stays confirmed, like one that a frontend holds back
 * (SAFETY, Reads). It outlives its deadline, unless its client gives up then.
 *
 * A read's cost is known only afterward, so the next read is chosen by what
 * earlier ones have cost:
 *
 * 1. Each kind of read (GET, a Redis command, a sort of scan) gets equal time.
 * 2. Within a kind, connections get equal time, by deficit round robin. A
 *    forwarded read counts for the connection that first sent it.
 * 3. Once that round is slow, the newest connections get half of the kind's
 *    time, unless their last read was expensive or they have many waiting.
 *
 * A connection's reads keep their order, and so do its scans. The reads of
 * transactions and of the shard itself never wait, nor do inline scripts. They
 * are charged, but the queue always gets half a budget.
 *
 * Long reads and slow scripts are JOBS for worker threads. They wait in a
 * second queue with the same rules, but connections take turns job by job, and
 * a kind may only start READ_QUEUE_JOBS_MIN at once. That leaves a worker to
 * the other kinds. Cheap jobs, which mostly wait for the disk, may be more.
 *
 * Pure: the shell measures the time. The shard's read pool bounds the queue. */
#ifndef NODE_CORE_REQUEST_READ_READ_QUEUE_H
#define NODE_CORE_REQUEST_READ_READ_QUEUE_H

#include <stdatomic.h>
#include <sys/queue.h>

#include "node/core/event.h"
#include "node/core/vitals.h"

enum {
    READ_QUEUE_TURN_US = 2000,
    READ_QUEUE_PAGES_MAX = 8, /* keeps a loop's four workers busy */
    READ_QUEUE_JOBS_MIN = 3,
    READ_QUEUE_JOBS_MAX = 32,
};

struct read;
struct shard;

/* Part of its owner's request. Zero it, and set the first three fields. */
struct read_job {
    struct origin from;
    bool writes; /* it is never cancelled */
    /* Must not call back into the queue. A cancelled job is started at once. */
    void (*start)(struct shard *s, struct read_job *j);
    atomic_bool cancelled; /* its client has left; any thread may look */
    enum { JOB_IDLE, JOB_WAITING, JOB_STARTED } state;
    /* Private. */
    TAILQ_ENTRY(read_job) link;
    unsigned kind;
    instant queued; /* or when it started */
    instant useless; /* when its client gives up */
};

/* ---- for the shell and the frontends ---- */

/* Call before carrying out an EFFECT_READ. Returns true if the read must wait:
 * drop the effect, which read_queue_resume() will emit again. */
bool read_queue_defers(struct shard *s, const struct effect *e);
/* Call after a read, a scan or a script has kept the loop busy for `us`. */
void read_queue_charge(struct shard *s, uint64_t us);
/* Call once after each iteration's EVENT_TURN, with `fx` empty. While it
 * returns true, carry out `fx` and call it again. When it returns false, the
 * next iteration's budget begins. */
bool read_queue_resume(struct shard *s, struct effects *fx);
/* Returns true if a frontend may run a read that it has held back. Such reads
 * get half of the budget. */
bool read_queue_may_release(const struct shard *s);
/* Starts `j` now or later, for the read of an EFFECT_READ, or for a script if
 * `x` is NULL. */
void read_queue_submit(struct shard *s, struct read_job *j,
                       const struct read *x);
/* Ends a job that has cost `us`, or withdraws one that is waiting. */
void read_queue_finish(struct shard *s, struct read_job *j, uint64_t us);
/* Cancels the waiting reads and the jobs of a client that has left, also where
 * they were forwarded. `sender` is 0 for a frontend's connection. */
void read_queue_forget(struct shard *s, uint64_t conn, uint32_t sender);
/* Returns the reply to a cancelled request. `sender` is only a hash, so a
 * forwarder must retry unless its client has really left. */
enum status read_queue_cancel_status(struct origin from);
struct queue_waits read_queue_waits(const struct shard *s);
/* Call with every tick. Views are SCARCE while the flushed memtables that they
 * pin exceed the node's budget. Whoever would keep another one must then wait
 * (docs/internals/overload.md, Views). */
void read_queue_note_views(struct shard *s, uint64_t pinned_bytes,
                           uint64_t node_bytes);
bool read_queue_views_are_scarce(const struct shard *s);

/* ---- for the shard ---- */

struct read_queue *read_queue_new(void);
/* The read pool frees the reads. */
void read_queue_free(struct read_queue *q);
/* Returns true, and takes `x`, if this page of a scan must wait. Otherwise the
 * page counts as being read until read_queue_scanned(). */
bool read_queue_defers_scan(struct shard *s, struct read *x);
void read_queue_scanned(struct shard *s, const struct read *x);
/* Adds up the waiting time. */
void read_queue_turn(struct shard *s);
/* Returns true if waiting reads are being served, and no job may be stuck. */
bool read_queue_advances(const struct shard *s);
instant read_queue_wake_at(const struct shard *s);
/* Counts the waiting reads one by one, to check `queue_waits.waiting`. */
unsigned read_queue_recount(const struct shard *s);

#endif
