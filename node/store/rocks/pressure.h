/* pressure.h - how close a node's stores are to rejecting writes.
 *
 * Pressure runs from 0 (flushes and compactions keep up) to PRESSURE_MAX
 * (writes are about to stall). Leaders turn it into a write rate:
 * node/core/jobs/fitness/slowdown.h. Pure. */
#ifndef NODE_STORE_ROCKS_PRESSURE_H
#define NODE_STORE_ROCKS_PRESSURE_H

#include <stdint.h>

enum { PRESSURE_MAX = 1000 };

struct compaction_backlog {
    unsigned tables_l0;
    unsigned stall_tables; /* number of L0 tables at which flushes stop */
    uint64_t debt_bytes;   /* bytes that compactions still have to rewrite */
    uint64_t file_bytes;
};

unsigned pressure_of_backlog(const struct compaction_backlog *b);

/* Returns the pressure of `bytes` unflushed, if writes stall at
 * `stall_bytes`. */
unsigned pressure_of_memory(uint64_t bytes, uint64_t stall_bytes);

/* Returns the smoothed pressure, which rises to `measured` immediately and
 * decays gradually. Call ten times a second. `in_debt` is true while
 * compactions have work left. */
unsigned pressure_smooth(unsigned previous, unsigned measured, bool in_debt);

#endif
