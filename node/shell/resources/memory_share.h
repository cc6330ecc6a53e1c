/* memory_share.h - how a node's memory is divided among what may fill it.
 *
 * Records that nobody has read lately cost several times as much to read from a
 * file as from memory, on each replica that needs them. So all memory that the
 * node may take goes to caches, but for what has not been flushed yet. Pure. */
#ifndef NODE_SHELL_RESOURCES_MEMORY_SHARE_H
#define NODE_SHELL_RESOURCES_MEMORY_SHARE_H

#include <stdint.h>

enum { MEMORY_MIB_MIN = 64 };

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

#endif
