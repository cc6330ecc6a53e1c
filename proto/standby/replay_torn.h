/* replay_torn.h - ends a group's replay within a run that cannot be finished.
 *
 * ARCHIVE_TORN reads the group's state, and lists the keys of its open slot
 * whose trees may be torn. The repair consists of pages (replay.h). The first
 * takes the group to an ABANDONED position, which is above those of all files,
 * so that the list no longer grows. The next ones delete the keys, and the last
 * closes the slot. An abandoned group answers OK only to a page that it applies
 * now; after NOT_MET, read its state again.
 *
 *   reply  position | u16 open slot | u32 size, counter | u32 size, deletions |
 *          next
 *
 * Little-endian. Pure. */
#ifndef PROTO_STANDBY_REPLAY_TORN_H
#define PROTO_STANDBY_REPLAY_TORN_H

#include "proto/standby/replay.h"

static inline bool replay_is_abandoned(struct replay_position p)
{
    return p.generation == UINT32_MAX;
}

struct replay_torn {
    struct replay_position position;
    uint16_t open_slot;     /* or REPLAY_NO_SLOT */
    struct slice counter;   /* the item of its tree counter, if it has one */
    struct slice deletions; /* a COPY_GONE item for each key of this batch */
    struct slice next;      /* `at` for the next batch; empty after the last */
};
void replay_torn_encode(const struct replay_torn *t, struct buf *out);
/* Borrows from `bytes`. Fails with BAD_MESSAGE. */
enum status replay_torn_decode(struct slice bytes, struct replay_torn *out);

/* How far a group got in the archive. The repair does not change this. */
struct replay_reach {
    uint64_t sequence; /* of the first file that it has not finished, or 0 */
    bool within;       /* it has begun that file */
    uint16_t slot;     /* that it was in the middle of, or REPLAY_NO_SLOT */
};
struct replay_reach replay_torn_reach(const struct replay_torn *t);

/* Returns the span of the repair's next page, which leaves the slot open. */
struct replay_span replay_torn_span(const struct replay_torn *t,
                                    uint64_t epoch);

#endif
