/* cells.h - keys that come and go, and the history of all that is done to them.
 *
 * A write stores its operation's number. The first CELLS_SHARED cells take
 * concurrent sets, whose order follows from their versions. Each other cell has
 * one write at a time, which may also delete it. If that write's outcome is
 * unknown, it is the cell's last one, and a new cell comes into use.
 *
 * All reads, listings and counts must be strictly serializable. Everybody must
 * be told the same version of a write, and a cell's versions must rise. */
#ifndef TESTS_SIM_REDIS_CELLS_H
#define TESTS_SIM_REDIS_CELLS_H

#include "tests/sim/checks/serial.h"
#include "tests/sim/redis/app.h"

enum {
    CELLS = SERIAL_KEYS_MAX,
    CELLS_SHARED = 2,
    CELL_OPS_MAX = 6000,
    CELL_WRITES_MAX = 3, /* of one operation */
    CELL_EXISTS = CELL_OPS_MAX, /* a value that was not read */
};

struct cell_write {
    unsigned op, value; /* value 0 deletes */
    uint64_t version;   /* 0: nobody has been told */
};

extern struct cells {
    struct serial history;
    unsigned used; /* the others have never been written */
    struct cell {
        unsigned n;
        bool is_taken; /* its last write may still take effect */
        /* From 1. After cells_check(), the index is the write's place. */
        struct cell_write writes[CELL_OPS_MAX];
    } v[CELLS];
    struct cell_op {
        unsigned n, written[CELL_WRITES_MAX];
        uint64_t found; /* a bit for each of `values` */
        bool has_count;
        unsigned values[CELLS], count_min, count_max;
    } ops[CELL_OPS_MAX];
} cells;

/* Returns the number of a new operation, or 0 if the history is full. */
unsigned cells_begin(void);
enum cells_outcome { CELLS_DONE, CELLS_REFUSED, CELLS_UNKNOWN };
void cells_end(unsigned op, enum cells_outcome outcome);

/* Returns a random unshared cell that nobody is writing, or 0. */
unsigned cells_idle(bool exists);
unsigned cells_last_value(unsigned cell);
void cells_write(unsigned op, unsigned cell, unsigned value);
/* Returns the index of the write of `op` to `cell`, or 0. */
unsigned cells_place(unsigned cell, unsigned op);

/* These two describe the state before the writes of `op`. Report a cell's
 * value before its mere existence. */
void cells_found(unsigned op, unsigned cell, unsigned value);
void cells_counted(unsigned op, unsigned min, unsigned max);
/* Somebody was told this version for the write of `op`. */
void cells_version(unsigned cell, unsigned op, uint64_t version);

void cells_check(void);

#endif
