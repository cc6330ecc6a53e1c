/* memory_share.h - divides a node's memory among its consumers.
 *
 * Reading a record from a file costs several times as much as reading it from
 * memory, on every replica that needs it. So all of the stores' memory goes to
 * caches, except for the share of unflushed writes. Pure. */
#ifndef NODE_SHELL_RESOURCES_MEMORY_MEMORY_SHARE_H
#define NODE_SHELL_RESOURCES_MEMORY_MEMORY_SHARE_H

#include <stdint.h>

enum {
    MEMORY_MIB_MIN = 64,        /* least memory for the stores */
    MEMORY_LIMIT_MIB_MIN = 256, /* least limit for a process with one loop */
    MEMORY_LOOP_MIB = 64,       /* added for each further loop */
};

struct memory_share {
    uint64_t tables; /* unflushed bytes; may double while flushes lag */
    uint64_t blocks; /* cache of the files' blocks */
    /* Cache of single values; the largest share on big nodes. */
    uint64_t rows;
    uint64_t uses; /* the most of `rows` that the evictors may borrow */
};

/* Returns the default store memory: an eighth of the `machine` bytes, since
 * several nodes may share a machine, clamped to between 448 MiB and 16 GiB. */
uint64_t memory_default(uint64_t machine);

/* Returns the transaction size limit (proto/limits.h): 1/8 of the configured
 * memory `configured` or, if that is 0, 1/32 of the machine's, and at least 16
 * MiB. A running transaction needs several times its size. */
uint64_t memory_for_transaction(uint64_t configured, uint64_t machine);

/* Divide `total` bytes, at least MEMORY_MIB_MIN. */
struct memory_share memory_share_of(uint64_t total);

/* Sizes are in bytes. */
struct memory_inputs {
    uint64_t machine;
    uint64_t limit;         /* cgroup limit; ignored unless below `machine` */
    uint64_t store, blocks; /* memory-mib and cache-mib; 0: not set */
    unsigned loops;
};

struct memory_plan {
    bool limited;    /* a cgroup limit applies */
    uint64_t limit;  /* the cgroup limit, or else the machine's memory */
    uint64_t needed; /* the lowest limit that this plan fits into */
    uint64_t spare;  /* `limit` minus `needed`; see budgets_fit() */
    uint64_t transaction;
    uint64_t clients; /* clients that fit; caps connections-max's default */
    struct memory_share store;
};

/* Divides the node's memory. Under a cgroup limit the stores get a quarter of
 * it, but never more than they would get without one. Explicit settings always
 * win. */
struct memory_plan memory_plan_of(const struct memory_inputs *in);

/* Returns the highest value limit (proto/value_limit.h), in steps, for a node
 * with `limit` bytes of memory, of which one command may read `read_bytes`. */
uint8_t memory_value_steps(uint64_t limit, uint64_t read_bytes);

struct script_memory {
    unsigned threads;      /* per pool: for quick and for slow scripts */
    /* Byte limits for a slow script's Lua heap and for its records. */
    uint64_t lua, scratch;
};

/* Divides the `total` bytes of BUDGET_SCRIPTS among script threads. */
struct script_memory memory_for_scripts(uint64_t total);

/* Returns true if the process is so near its limit that freed memory must be
 * returned to the system immediately. */
bool memory_is_tight(uint64_t limit, uint64_t resident, bool was_tight);

/* Returns the bytes that large commands may still take from the heap before
 * they spill. What it leaves of the limit is for other work, and for the pages
 * of the spill file that are in use. */
uint64_t memory_for_commands(uint64_t limit, uint64_t resident);

/* Returns true if a large value of `size` bytes fits under the limit. */
bool memory_has_room(uint64_t limit, uint64_t resident, uint64_t size);

/* Returns the bytes that large requests must leave free for work that cannot be
 * rejected: flushes, compactions and replicated writes each hold several
 * values. The reserve comes out of a plan's `spare`, so full caches alone never
 * use it. */
uint64_t memory_for_background(uint64_t spare);

#endif
