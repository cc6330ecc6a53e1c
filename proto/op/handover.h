/* handover.h - what a group and a transaction coordinator report to each other
 * when slot locks pass between them (round.h).
 *
 * Both run scripts on the same keys. A handover lets the receiver continue the
 * sender's TIME, and order its pub/sub messages after the sender's.
 *
 *   handover  u8 'O' | u64 time | mark
 *   mark      u32 node | u32 shard | u64 number
 *
 * It is never logged. Pure. */
#ifndef PROTO_OP_HANDOVER_H
#define PROTO_OP_HANDOVER_H

#include "proto/base/bytes.h"

enum { HANDOVER_TAG = 'O', MESSAGE_MARK_BYTES = 16, HANDOVER_BYTES = 25 };

/* A position in the messages that one shard publishes for its commits. */
struct message_mark {
    uint32_t node, shard;
    uint64_t number; /* increasing, and close to the time in us; 0: none */
};

/* A message no longer waits for one that is this much older. */
enum { MESSAGE_MARK_LIFE_MS = 60000 };

struct handover {
    uint64_t time_us; /* the earliest TIME of the next script */
    struct message_mark published;
};

static inline bool message_mark_same_source(struct message_mark a,
                                            struct message_mark b)
{
    return a.node == b.node && a.shard == b.shard;
}

static inline void message_mark_put(uint8_t *at, struct message_mark m)
{
    put_u32(at, m.node);
    put_u32(at + 4, m.shard);
    put_u64(at + 8, m.number);
}

static inline struct message_mark message_mark_get(const uint8_t *at)
{
    return (struct message_mark){get_u32(at), get_u32(at + 4), get_u64(at + 8)};
}

/* Encodes `h` in `room`. A zeroed handover takes no bytes. */
static inline struct slice handover_encode(struct handover h,
                                           uint8_t room[HANDOVER_BYTES])
{
    room[0] = HANDOVER_TAG;
    put_u64(room + 1, h.time_us);
    message_mark_put(room + 9, h.published);
    return slice_of(room, h.time_us || h.published.number ? HANDOVER_BYTES : 0);
}

/* Removes and returns the handover that `bytes` begins with; zeroed if none. */
static inline struct handover handover_take(struct slice *bytes)
{
    const uint8_t *at = bytes->data;

    if (bytes->size < HANDOVER_BYTES || at[0] != HANDOVER_TAG)
        return (struct handover){0};
    *bytes = slice_of(at + HANDOVER_BYTES, bytes->size - HANDOVER_BYTES);
    return (struct handover){get_u64(at + 1), message_mark_get(at + 9)};
}

#endif
