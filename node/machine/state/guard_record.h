/* guard_record.h - what a guard record (proto/op/guard.h) means for a write.
 * The state machine and the script engine both decide by these functions.
 *
 * The record of an ID is a second format of a fence's (node/store/layout.h),
 * under the fence key of its name. So it is moved, swept and copied like one. A
 * key that equals such a name is FENCED, and such an ID is REUSED.
 *
 * A `record` is empty if it is absent. Pure. */
#ifndef NODE_MACHINE_STATE_GUARD_RECORD_H
#define NODE_MACHINE_STATE_GUARD_RECORD_H

#include "node/store/layout.h"
#include "proto/op/guard.h"

enum { ONCE_HEAD_BYTES = LAYOUT_FENCE_BYTES + ONCE_DIGEST_BYTES };

/* Returns true if the key has seen a higher token. Reads LAYOUT_FENCE_BYTES. */
bool fence_refuses(struct slice record, uint64_t token, uint64_t clock_ms);

/* Returns RAN if the write is to run, REPEATED or REUSED. Reads
 * ONCE_HEAD_BYTES. */
enum guard_verdict once_verdict(struct slice record, const struct once *once,
                                uint64_t clock_ms);
/* Gets the reply in a whole record, with `repeated`. It borrows. BAD_MESSAGE */
enum status once_record_reply(struct slice record, struct operation_reply *out);

/* Returns true if a write that ended with `st` leaves a record. */
bool once_keeps(const struct once *once, enum status st, bool changed);

static inline size_t once_record_bytes(const struct operation_reply *reply)
{
    return ONCE_HEAD_BYTES + operation_reply_bytes(reply);
}

/* Writes the record of a write that ran at `clock_ms`. */
void once_record_write(uint8_t *at, const struct once *once,
                       const struct operation_reply *reply, uint64_t clock_ms);

#endif
