/* move_message.h - the messages between the two leaders of a slot move.
 *
 * The target asks and the source replies. The target also reports progress to
 * the meta group. Replies may be lost: the sender then asks again.
 *
 * The peer message MOVE:
 *
 *   u32 to group | u32 from group | u8 about | u8 answers | u16 0 |
 *   u32 status | body
 *
 * Pure. */
#ifndef NODE_CORE_MOVE_MOVE_MESSAGE_H
#define NODE_CORE_MOVE_MOVE_MESSAGE_H

#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/status.h"

enum move_about {
    MOVE_ABOUT_HALF = 1, /* get the source's state; reply: move_encode() */
    MOVE_ABOUT_STEP, /* body: move_step_encode(); reply: the source's state */
    MOVE_ABOUT_PAGE, /* body: copy_request_encode(); reply: the page */
    MOVE_ABOUT_MAP,  /* map_change_encode(), to the meta group; no reply */
    MOVE_ABOUT_LAST = MOVE_ABOUT_MAP,
};

struct move_message {
    enum move_about about;
    bool answers;
    uint32_t to, from;   /* group IDs */
    enum status status;  /* only in replies */
    struct slice body;   /* borrowed */
};

void move_message_encode(const struct move_message *m, struct buf *out);
/* Returns false if the message is malformed. */
MUST_CHECK bool move_message_decode(struct slice bytes,
                                    struct move_message *out);

#endif
