/* memory_share.h - how a node's memory is divided among what may fill it.
 *
 * Records that nobody has read lately cost several times as much to read from a
 * file as from memory, on each replica that needs them. So all memory that the
 * node may take goes to caches, but for what has not been flushed yet. Pure. */
#ifndef NODE_SHELL_RESOURCES_MEMORY_SHARE_H
#define NODE_SHELL_RESOURCES_MEMORY_SHARE_H

#include <stdbool.h>
#include <stdint.h>

enum {
    MEMORY_MIB_MIN = 64,        /* of the stores */
    MEMORY_LIMIT_MIB_MIN = 256, /* of a process with one event loop */
    MEMORY_LOOP_MIB = 64,       /* more for each further loop */
};

struct memory_share {
    uint64_t tables; /* bytes that are not flushed; twice that while flushes
                      * lag */
    uint64_t blocks; /* cache of the files' blocks */
    uint64_t rows;   /* cache of single values: most, once there is much */
};

/* What a node takes that is told nothing: an eighth of the machine's memory,
 * `machine` bytes, as several nodes may live there; 448 MiB at least, 16 GiB at
 * most. */
uint64_t memory_usual(uint64_t machine);

/* The size of the largest transaction (proto/limits.h). It needs several times
 * that while it runs. An eighth of the memory that the node was `told`, or if
 * that is 0 a 32nd of the machine's; at least 16 MiB. */
uint64_t memory_for_transaction(uint64_t told, uint64_t machine);

/* Divide `total` bytes, at least MEMORY_MIB_MIN. */
struct memory_share memory_share_of(uint64_t total);

/* Sizes are in bytes. */
struct memory_inputs {
    uint64_t machine;
    uint64_t limit;         /* of the cgroup; `machine` or more: none */
    uint64_t store, blocks; /* memory-mib and cache-mib; 0: not set */
    unsigned loops;
};

struct memory_plan {
    bool limited;    /* by a cgroup */
    uint64_t limit;  /* otherwise the machine's memory */
    uint64_t needed; /* the lowest limit that this plan fits into */
    uint64_t spare;  /* for budgets_fit() in node/core/budget.h */
    uint64_t transaction;
    uint64_t clients; /* bounds the default of connections-max */
    struct memory_share store;
};

/* Under a limit the stores get a quarter of it, but never more than they would
 * get without one. Explicit settings always win. */
struct memory_plan memory_plan_of(const struct memory_inputs *in);

struct script_memory {
    unsigned threads;      /* for quick scripts, and as many for slow ones */
    uint64_t lua, scratch; /* bytes of a slow script: its heap, its records */
};

/* Divide BUDGET_SCRIPTS. */
struct script_memory memory_for_scripts(uint64_t total);

/* Is the process so near its limit that freed memory must be returned to the
 * system at once? */
bool memory_is_tight(uint64_t limit, uint64_t resident, bool was_tight);

/* Is there room for `size` more bytes of a large value? */
bool memory_has_room(uint64_t limit, uint64_t resident, uint64_t size);

/* What large requests must leave for work that cannot be rejected: flushes,
 * compactions and the writes of other leaders each hold several values. It is
 * part of a plan's `spare`, so that full caches alone never reach it. */
uint64_t memory_for_background(uint64_t spare);

#endif
