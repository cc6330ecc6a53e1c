/* stored_calls.h - runs Redis commands directly on a simulated store, so that
 * workloads can check its contents. */
#ifndef TESTS_SIM_ROWS_STORED_CALLS_H
#define TESTS_SIM_ROWS_STORED_CALLS_H

#include "node/machine/calls/scratch_host.h"
#include "tests/sim/rows/rows.h"

struct stored_calls {
    struct rows *of;
    const struct mem_table *t;
    struct scratch_host *scratch;
    unsigned pages;    /* number of distinct pages read */
    struct buf answer;
};

/* Prepares to run commands on the store of the group that owns `key`. */
void stored_calls_begin(struct stored_calls *s, struct rows *r,
                        uint32_t keyspace, struct slice key);
/* Returns the command's reply, which is valid until the next call. Fails the
 * trial if the command cannot complete. */
struct slice stored_calls_run(struct stored_calls *s,
                              const struct call_words *w);
void stored_calls_end(struct stored_calls *s);

#endif
