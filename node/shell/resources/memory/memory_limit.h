/* memory_limit.h - fits the process into its cgroup's memory limit.
 *
 * memory_share.h makes the plan. This module reads the limit, applies the plan
 * and watches the actual use, because the floors of all budgets together exceed
 * a small limit. Without a limit it rejects nothing, and large commands spill
 * (node/machine/host/spill.h) only near the machine's memory. */
#ifndef NODE_SHELL_RESOURCES_MEMORY_MEMORY_LIMIT_H
#define NODE_SHELL_RESOURCES_MEMORY_MEMORY_LIMIT_H

#include <stddef.h>

#include "node/shell/resources/memory/memory_share.h"

struct node_options;

/* Returns the planning inputs for this process. */
struct memory_inputs memory_limit_inputs(const struct node_options *o);

/* Call once, before the event loops are created. Returns false, with a message
 * in `error`, if the node `is_new` and the limit is too low for it. */
bool memory_limit_start(const struct node_options *o, bool is_new, char *error,
                        size_t error_size);

/* Constant after memory_limit_start(); any thread. */
const struct memory_plan *memory_limit_plan(void);

/* Call on the main loop, with every tick. */
void memory_limit_tick(void);

/* Call from each thread of a large pool. Under a memory limit, it disables the
 * allocator's thread cache, which can hold a megabyte. */
void memory_limit_small_thread(void);

/* Enclose a large read on a worker. Near the limit these run one at a time, so
 * that each measures what the previous one has allocated. Pass the result of
 * the first call to the second. */
bool memory_limit_lock(void);
void memory_limit_unlock(bool locked);

/* Returns false if a client's request or reply of `size` bytes must fail with
 * BUSY for lack of memory. Small sizes are always admitted. Any thread. */
bool memory_limit_admits(size_t size);

/* Returns memory_value_steps() for this node. */
uint8_t memory_limit_value_steps(void);

#endif
