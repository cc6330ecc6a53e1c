/* spill.h - moves a large command's memory to a file when the node is short.
 *
 * The limits of a command are equal on all replicas, so they cannot follow a
 * node's memory. Instead, what a command allocates beyond the node's free
 * memory comes from a mapped file, whose pages the kernel can write out and
 * reclaim. Such memory is used and freed like any other, by any thread, and no
 * result depends on it. It may outlive its command.
 *
 * A struct spill follows one piece of work, such as an apply step. The first
 * SPILL_CHECK_BYTES always come from the heap, so ordinary commands measure
 * nothing. Without spill_start(), as in the simulator, nothing spills. */
#ifndef NODE_MACHINE_HOST_SPILL_H
#define NODE_MACHINE_HOST_SPILL_H

#include <stddef.h>

enum { SPILL_CHECK_BYTES = 2 << 20 }; /* allocated between two measurements */

/* Both are called on any thread. */
struct spill_host {
    /* Measures how many more bytes the heap may take. */
    size_t (*room)(void);
    /* Like realloc(), into the file. After NULL, the heap is used anyway. */
    void *(*allocate)(void *old, size_t size);
};

/* Private; initially zero. */
struct spill {
    struct spill *outer;
    size_t unchecked; /* allocated since the last measurement */
    /* Large blocks on the heap. A measurement misses them until they are
     * written, so they count against the room of all threads. */
    size_t reserved;
    bool on; /* small blocks spill too */
};

/* Call before threads start. */
void spill_start(struct spill_host host);

/* Between these, the thread's xmalloc(), xcalloc() and xrealloc() belong to the
 * work of `s`. They may nest and be repeated. */
void spill_enter(struct spill *s);
void spill_leave(const struct spill *s);

/* Leaves, and ends the work: releases its reservation and zeroes `s`. */
void spill_end(struct spill *s);

#endif
