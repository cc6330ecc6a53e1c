/* readahead.h - has workers read the records that will probably be needed soon.
 *
 * Applying reads the records of a step only once its entries are committed and
 * the step before is done. When such reads have to wait for the disk
 * (inline_reads.h), each replica has workers read the records in parallel as
 * soon as it logs the entry. Applying then finds them in the cache. This is
 * only an optimization: a record that is skipped or read too late is fetched as
 * usual. */
#ifndef NODE_SHELL_STORE_READAHEAD_H
#define NODE_SHELL_STORE_READAHEAD_H

#include <stdatomic.h>
#include <uv.h>

#include "node/store/store.h"

enum {
    READAHEAD_JOB_KEYS = 32,
    READAHEAD_JOBS_MAX = 8, /* of a loop: others want the workers too */
};

/* One for each loop, on its thread. Zero-initialised is ready; it has to stay
 * while there are jobs, or a piece is being read. */
struct readahead {
    atomic_uint jobs;
    bool preloads; /* a piece is being read; */
    bool loaded;   /* ... one has been since readahead_preload() was called */
};

/* `entry`: a payload of commands for the group of `store`, whose owner calls
 * this; borrowed. */
void readahead_read(struct readahead *a, struct store *store,
                    struct slice entry);

/* Have the next piece of `store` read into memory, if it wants that
 * (store_preload_begin) and none is being read. From a timer, and when one is
 * `loaded`. */
void readahead_preload(struct readahead *a, uv_loop_t *uv, struct store *store);

#endif
