/* cut_message.h - the messages between the driver of cuts and the groups.
 *
 * They use the control channel, so that they do not queue behind entries while
 * clients wait. None is resent: a lost message voids the cut.
 *
 *   ITEM_CUT  u8 type | u8 blocker | u16 hold ms | u32 group | u64 id |
 *             u64 number | u64 archived | u64 closed epoch | u8 idle */
#ifndef NODE_CORE_HISTORY_CUT_MESSAGE_H
#define NODE_CORE_HISTORY_CUT_MESSAGE_H

#include "proto/archive/archive.h"

struct shard;

enum { CUT_MESSAGE_BYTES = 41 };

enum cut_message_type {
    /* From the driver to a group's leader. */
    CUT_HOLD = 1, /* answered by HELD or FAILED */
    CUT_RELEASE,  /* answered by CONFIRMED or FAILED */
    CUT_CANCEL,   /* not answered */
    /* To the driver. */
    CUT_HELD,
    CUT_CONFIRMED,
    CUT_FAILED,
};

struct cut_message {
    enum cut_message_type type;
    enum archive_blocker blocker; /* FAILED: the reason */
    uint16_t hold_ms;             /* HOLD: the longest delay for clients */
    uint32_t group;
    uint64_t id;
    uint64_t number;   /* HOLD: the cut's. FAILED: the group's highest */
    uint64_t archived; /* HOLD: the number of the last archived cut, or 0 */
    /* In HELD and CONFIRMED: */
    uint64_t closed_epoch; /* of the group's gate, if that is closed */
    bool idle;             /* the group has recorded no change for a while */
};

static inline bool cut_message_is_reply(const struct cut_message *m)
{
    return m->type >= CUT_HELD;
}

void cut_message_encode(const struct cut_message *m,
                        uint8_t out[CUT_MESSAGE_BYTES]);
/* Returns false if `bytes` is malformed. */
bool cut_message_decode(struct slice bytes, struct cut_message *out);

/* Returns true unless the shard of `node` that runs `group` seems to be
 * down. */
bool cut_message_can_reach(const struct shard *s, uint32_t node,
                           uint32_t group);
/* Sends `m` to the right shard of `node`. If that is `s`, cut_driver_turn()
 * delivers it. */
void cut_message_send(struct shard *s, uint32_t node,
                      const struct cut_message *m);

#endif
