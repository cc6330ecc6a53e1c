/* machine_flush.h - what others must know of a participant's part in a flush
 * (proto/op/flushdb.h).
 *
 * A range deletion names no keys. It lists one change instead: a DELETE of the
 * empty key. It also stores the keyspace's flush mark, a record 'u'
 * (store/layout.h). Pure. */
#ifndef NODE_MACHINE_OPS_MACHINE_FLUSH_H
#define NODE_MACHINE_OPS_MACHINE_FLUSH_H

#include "node/machine/machine.h"

struct doing;

/* Returns true if the holder of the locks `k` may delete its keyspace as a
 * range: nothing in the state needs to see each key. */
bool machine_may_flush_range(const struct machine *m, const struct lock *k);

/* Deletes the keys and trees of d->keyspace, and resets its usage and eviction
 * index. `version` is above those of the deleted keys. */
void machine_flush_range(struct doing *d, uint64_t version);

static inline bool change_is_flush(enum change_kind kind, struct slice key)
{
    return kind == CHANGE_DELETE && !key.size;
}

/* A BOUND is a short step, only for node/front/redis/feed/event_order.h. */
static inline bool change_is_bound(enum change_kind kind, size_t value_size)
{
    return kind == CHANGE_STEP && value_size < WATCH_STEP_BYTES;
}

static inline struct slice
flush_mark_key(uint8_t room[LAYOUT_DATA_PREFIX_BYTES], uint32_t keyspace)
{
    room[0] = LAYOUT_FLUSH;
    put_be32(room + 1, keyspace);
    return slice_of(room, LAYOUT_DATA_PREFIX_BYTES);
}

#endif
