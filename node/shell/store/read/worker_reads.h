/* worker_reads.h - point reads that need the disk, on the read pool.
 *
 * A worker first looks up the size of the value. Large values then wait in a
 * queue until they fit into BUDGET_LARGE_READS, or until no other is being
 * read. The shard's limit on reads bounds the queue. While views are scarce, a
 * queue that pins flushed memtables refuses further reads with BUSY. */
#ifndef NODE_SHELL_STORE_READ_WORKER_READS_H
#define NODE_SHELL_STORE_READ_WORKER_READS_H

#include <stddef.h>
#include <sys/queue.h>

struct effect;
struct loop;
struct store;

/* Per-loop state. It must outlive the loop's jobs. */
struct worker_reads {
    struct loop *l;
    size_t reserved; /* bytes of the large values that are being read */
    STAILQ_HEAD(, worker_read) waiting;
};

void worker_reads_init(struct worker_reads *r, struct loop *l);

/* Reads the first `want` bytes of a value on a worker. EVENT_READ follows. */
void worker_reads_start(struct worker_reads *r, struct store *store,
                        const struct effect *e, size_t want);

#endif
