/* key_tally.h - exact numbers of keys, without reading them all.
 *
 * A TALLY holds a keyspace's number of data records in each slot, as of one
 * state of the store. The first count builds it, by a walk in short pieces.
 * Later counts compare the memtable with the view that the tally has kept of
 * it, and look up only the keys that were added or removed there. Each flush
 * does the same before its table goes. Writes do nothing for it. Until a flush,
 * the comparison also leads back to an earlier view, such as a snapshot's.
 *
 * Tallies exist only in memory. A tally is dropped when a range of its keys is
 * deleted, or when it costs more than it saves; the next count builds it again.
 * See docs/internals/storage.md. */
#ifndef NODE_STORE_KEYS_KEY_TALLY_H
#define NODE_STORE_KEYS_KEY_TALLY_H

#include <pthread.h>
#include <stdint.h>

#include "proto/base/macros.h"
#include "proto/base/status.h"
#include "proto/limits.h"

struct store;
struct store_view;

/* Counts the view's data records of `keyspace`, expired or not, in the slots
 * whose bits are set in `slots`. The view must come from store_view_take(). Any
 * thread; WAITS for the disk.
 *
 * STATUS_INCOMPLETE  not known yet: call again with a new view.
 * STATUS_TOO_LARGE   keys change faster than they can be looked up: walk them.
 * STATUS_CORRUPT, STATUS_IO_ERROR, STATUS_STALLED */
enum status key_tally_count(struct store_view *view, uint32_t keyspace,
                            const uint8_t slots[SLOT_COUNT / 8],
                            uint64_t *keys);

/* ---- private to node/store ---- */

/* A store's tallies. Its tables are numbered like the bases that they lie on,
 * and its states are named by their `written_bytes`. */
struct key_tallies {
    uint64_t frozen_state; /* at the end of the immutable table */
    pthread_mutex_t lock;  /* guards the rest; held while the disk works */
    struct key_tally *first;
    uint64_t table, state; /* the first unsettled table, and where it begins */
    uint64_t keys_read;    /* by walks and lookups */
};

/* Advances all tallies past the immutable table. For the flush's thread, before
 * it writes that table. */
void key_tallies_settle(struct store *s);
void key_tallies_release(struct store *s);

#endif
