/* serial.h - checks that a history on several keys is strictly serializable.
 *
 * The writes of a key have the places 1, 2 and so on, in the order in which
 * they took effect; place 0 is its first state. The caller says which places
 * each operation wrote or saw. These, real time and the order of each session
 * form a graph, which must have no cycle.
 *
 * Call serial_begin() and serial_end() as things happen, and the rest at any
 * time. Keys are small numbers. A zeroed struct is an empty history.
 * Source: Adya's thesis, chapter 3 (direct serialization graphs). */
#ifndef TESTS_SIM_CHECKS_SERIAL_H
#define TESTS_SIM_CHECKS_SERIAL_H

#include "proto/base/bytes.h"

enum { SERIAL_KEYS_MAX = 64 };

enum serial_kind {
    SERIAL_STRICT, /* takes effect between its beginning and its end */
    SERIAL_STALE,  /* a read of one moment, which may precede its beginning */
};

/* Returns true if the result of `op` allows `key` to be at its place, given the
 * places of the lower keys that it has read. */
typedef bool serial_fits(unsigned op, unsigned key, const unsigned *places);

struct serial {
    unsigned n_ops; /* operations are numbered from 1 */
    /* private */
    struct buf vertices, sights, searches, order, writers[SERIAL_KEYS_MAX];
    char error[240];
};

/* Returns the number of a new operation. */
unsigned serial_begin(struct serial *s, enum serial_kind kind);
/* `op` has succeeded, so it precedes all strict operations that begin later.
 * One with an unknown outcome never ends. */
void serial_end(struct serial *s, unsigned op);
/* Requires this order, as a session does. Ignored if either is 0. */
void serial_order(struct serial *s, unsigned first, unsigned second);

void serial_wrote(struct serial *s, unsigned op, unsigned key, unsigned place);
/* `op` found `key` as the write at `place` had left it. */
void serial_saw(struct serial *s, unsigned op, unsigned key, unsigned place);
/* For a result that names no places, such as a count: `op` has read `keys`,
 * which has a bit for each. The check searches for a state that fits. */
void serial_saw_some(struct serial *s, unsigned op, uint64_t keys,
                     serial_fits *fits);

/* Returns what is wrong, or NULL. Call it once, when each place up to the last
 * one that was written or seen has its write. */
const char *serial_check(struct serial *s);
void serial_release(struct serial *s);

#endif
