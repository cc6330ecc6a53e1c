/* memory_limit.h - fits the process into its cgroup's memory limit.
 *
 * memory_share.h makes the plan. This module reads the limit, applies the plan
 * and watches the actual use, because the floors of all budgets together exceed
 * a small limit. Without a limit it measures and rejects nothing. */
#ifndef NODE_SHELL_RESOURCES_MEMORY_LIMIT_H
#define NODE_SHELL_RESOURCES_MEMORY_LIMIT_H

#include <stddef.h>

#include "node/shell/resources/memory_share.h"

struct node_options;

/* Those of this process. */
struct memory_inputs memory_limit_inputs(const struct node_options *o);

/* Call once, before the event loops are made. False, with the cause in `error`:
 * the limit is too low for a node that `is_new`. */
bool memory_limit_start(const struct node_options *o, bool is_new, char *error,
                        size_t error_size);

/* Constant after memory_limit_start(); any thread. */
const struct memory_plan *memory_limit_plan(void);

/* Call on the main loop, with every tick. */
void memory_limit_tick(void);

/* The calling thread is one of many. Under a limit, it gives up the allocator's
 * cache, which can hold a megabyte per thread. */
void memory_limit_small_thread(void);

/* Enclose a large read on a worker. Near the limit these run one at a time, so
 * that each measures what the previous one has allocated. Pass the result of
 * the first call to the second. */
bool memory_limit_lock(void);
void memory_limit_unlock(bool locked);

/* May a client's request or reply of `size` bytes proceed? If not, it fails
 * with BUSY. Small ones always may. Any thread. */
bool memory_limit_admits(size_t size);

#endif
