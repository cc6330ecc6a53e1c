/* replay_state.h - how far a standby's group has replayed its archive.
 *
 * A page that ends within a slot leaves that slot OPEN: its keys are between
 * two cuts, and its trees may be torn. Nothing may read an open slot. It is
 * stored in the slot table's record, so that workers find it in their view.
 * A flush changes all slots, so nothing may be read until its file has ended.
 *
 * From a run's first page until all groups have that run, the group is HELD,
 * and serves only stale reads. Thus the groups that are not held are all at the
 * same cut. If that takes long, the hold is EASED: reads of one slot go on.
 *
 *   '~Kp'  u8 format | u64 first epoch | u64 stream version | position |
 *          in format 2 (level 8): the fields of torn_trees
 *
 * Little-endian. Pure. Needs feature level 7. */
#ifndef NODE_MACHINE_STANDBY_REPLAY_STATE_H
#define NODE_MACHINE_STANDBY_REPLAY_STATE_H

#include "node/store/write_set.h"
#include "proto/base/time.h"
#include "proto/standby/replay.h"

/* Which trees of the open slot may be torn. A cut's records precede its trees,
 * which arrive in the order of keyspace and ID. A zeroed struct covers all
 * trees, and stays so if the slot was opened below level 8. */
struct torn_trees {
    uint64_t version; /* keys below it are intact; UINT64_MAX: all are */
    uint32_t keyspace;
    uint64_t tree; /* those before this one are complete */
};

/* A zeroed struct is the state of a group without the record. */
struct replay_state {
    struct replay_position position;
    uint64_t first_epoch; /* pages of earlier role epochs are refused */
    /* This group's version when it last imported a Redis stream. Records keep
     * the primary's versions, which may be lower. */
    uint64_t stream_version;
    struct torn_trees torn;
    instant held; /* since when this replica sees OPEN_HELD, or 0; not stored */
};

struct slice replay_state_key(void);
void replay_state_store(const struct replay_state *state,
                        struct write_set *set);
/* Fails with CORRUPT or WRONG_VERSION. */
enum status replay_state_load(struct replay_state *state, struct slice record);

enum {
    OPEN_FLUSH = 0x8000,
    OPEN_HELD = 0x10000,
    OPEN_EASED = 0x20000,
    OPEN_HOLDS = OPEN_HELD | OPEN_EASED,
};

/* Slots are given as their number plus 1, so a zeroed struct has none.
 * OPEN_FLUSH is added within a file that has a flush (level 9), and one of
 * OPEN_HOLDS within a run (level 11). */
struct open_slot {
    uint32_t now;
    uint32_t before; /* before the entry at `index`; not stored */
    uint64_t index;  /* of the last applied page, or 0; not stored */
};

/* Returns what a reader must avoid if the store has the entries up to
 * `applied`, and possibly the step that is being written. */
static inline struct open_slot open_slot_at(struct open_slot o,
                                            uint64_t applied)
{
    if (o.index <= applied)
        o.before = 0;
    return o;
}

static inline bool open_slot_any(struct open_slot o)
{
    return o.now || o.before;
}

/* Returns the part that even a stale read must avoid. */
static inline struct open_slot open_slot_torn(struct open_slot o)
{
    return (struct open_slot){o.now % OPEN_HELD, o.before % OPEN_HELD, o.index};
}

static inline bool open_slot_holds(struct open_slot o)
{
    return (o.now | o.before) & OPEN_HOLDS;
}

/* Returns true if a request that was routed by the key `route` must not read
 * `key`. */
bool open_slot_hides(struct open_slot o, uint32_t keyspace, struct slice route,
                     struct slice key);

/* Returns the slot within which the last page ended, or REPLAY_NO_SLOT. */
static inline uint16_t open_slot_number(struct open_slot o)
{
    const unsigned n = o.now % OPEN_FLUSH;

    return (uint16_t)(n ? n - 1 : REPLAY_NO_SLOT);
}

/* Returns the open slot in a slot table's record, of which the first
 * OPEN_SLOT_RECORD_BYTES suffice. */
enum { OPEN_SLOT_OFFSET = 2, OPEN_SLOT_RECORD_BYTES = 6 };
static inline struct open_slot open_slot_stored(struct slice record)
{
    return (struct open_slot){.now = record.size < OPEN_SLOT_RECORD_BYTES
                                         ? 0
                                         : get_u32(record.data +
                                                   OPEN_SLOT_OFFSET)};
}

#endif
