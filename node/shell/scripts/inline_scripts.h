/* inline_scripts.h - lets an event loop run a batch of quick scripts itself,
 * which saves two thread switches and a view of the store.
 *
 * The loop cannot know in advance whether a batch is quick, so it tries. If a
 * script exceeds a limit (of time or stack here, or of `on_loop` in
 * script_context.h), all results are discarded and a thread runs the batch.
 * Leaky buckets limit the time that such attempts waste, for each source and in
 * total. See docs/decisions/0098.
 *
 * Each loop has one, used on its thread. */
#ifndef NODE_SHELL_SCRIPTS_INLINE_SCRIPTS_H
#define NODE_SHELL_SCRIPTS_INLINE_SCRIPTS_H

#include "node/machine/calls/script/script_run.h"

enum {
    INLINE_SCRIPTS_BATCH_US = 1000,
    /* The time budget of one loop iteration, in multiples of a batch's
     * budget. */
    INLINE_SCRIPTS_TURN_BATCHES = 4,
};

enum inline_outcome {
    INLINE_DONE,
    INLINE_SKIPPED, /* not tried */
    INLINE_ABORTED, /* tried, and all results were discarded */
};

struct inline_scripts;
struct subscribers;

/* Creates a loop's script runner. A batch of scripts may take `batch_us` of CPU
 * time. */
struct inline_scripts *inline_scripts_new(uint64_t batch_us);
/* Borrows the table from which PUBLISH gets its reply. */
void inline_scripts_use(struct inline_scripts *s, struct subscribers *t);
/* Accepts NULL. */
void inline_scripts_free(struct inline_scripts *s);

/* Tries to run `r` on this thread. `read` must return INCOMPLETE instead of
 * blocking on the disk. */
enum inline_outcome inline_scripts_run(struct inline_scripts *s,
                                       struct script_run *r, uint64_t now_us,
                                       scratch_host_read *read, void *arg);

/* Runs task `i` alone, only to discover what it reads; `r` is unchanged.
 * Returns false if the task was skipped or did not finish. A worker may keep
 * its own `s` for trials. */
bool inline_scripts_trial(struct inline_scripts *s, const struct script_run *r,
                          unsigned i, scratch_host_read *read, void *arg);

/* Resets the time budget. Call at the end of each loop iteration. */
void inline_scripts_turn(struct inline_scripts *s);

#endif
