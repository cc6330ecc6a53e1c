/* read_batches.h - turns the uncached reads of a call into concurrent batches.
 *
 * A call that misses a record continues and requests the others (calls/call.h).
 * In each attempt, the call runs on cached records and its misses are
 * collected. They are then prefetched together, and the call runs again from
 * the start. Only a run without a miss counts, so the result equals that of
 * reading in order.
 *
 * A key misses once; later reads of it block on the disk. A run may miss as
 * many records as it has already read, so a long traversal takes a logarithmic
 * number of attempts, and one that ends early reads at most about twice what it
 * needs.
 *
 * One thread uses it at a time. A zeroed struct is ready for use. */
#ifndef NODE_SHELL_COLD_READ_BATCHES_H
#define NODE_SHELL_COLD_READ_BATCHES_H

#include "node/shell/cold/prefetch.h"
#include "node/shell/store/read/inline_reads.h"

enum { READ_BATCHES_MAX = 32, READ_BATCH_KEYS_MAX = 2048 };

struct read_batches {
    /* Batching pays off only if reads block on the disk. Unless the caller sets
     * this flag, records are read in order until a read has blocked. */
    bool cold;
    bool in_order; /* batching is off for the rest of this command */
    struct read_run {
        bool missed;      /* a read missed the cache, so discard the result */
        unsigned before;  /* reads before the first miss */
        unsigned after;   /* reads from the first miss on */
        unsigned added;   /* keys added to the batch */
    } run;                /* zero it between two runs that share a batch */
    unsigned attempt;
    /* Private. */
    struct inline_reads timer;
    struct prefetch batch;
    struct missed_key *missed; /* a hash table */
    unsigned slots, used;
};

/* Like store_get_some() with STORE_ANY, but may also return:
 *
 * STATUS_INCOMPLETE  a miss; the run may continue.
 * STATUS_BUSY        too many misses; the run must stop. */
enum status read_batches_get(struct read_batches *r,
                             const struct store_view *view, struct slice key,
                             size_t want, struct store_value *out);

/* Ends an attempt and prefetches its misses, blocking on the disk. Returns
 * false if there were none. */
bool read_batches_next(struct read_batches *r, const struct store_view *view);

/* Prepares for another command, but remembers whether reads hit the disk. */
void read_batches_reset(struct read_batches *r);

void read_batches_release(struct read_batches *r);

#endif
