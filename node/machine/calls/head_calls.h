/* head_calls.h - the calls that need only the head of a key's record.
 *
 * The HEAD is a record's first LAYOUT_HEADS_BYTES: its type, version and
 * deadlines, and a collection's size and tree. For these calls, hosts may omit
 * the rest, and no limit counts it. Pure. */
#ifndef NODE_MACHINE_CALLS_HEAD_CALLS_H
#define NODE_MACHINE_CALLS_HEAD_CALLS_H

#include "proto/call/calls.h"

/* Scripts often read a key that they have declared, or tested with EXISTS. To
 * save a second read, a request's scripts get the values of this many such keys
 * at once. */
enum { HEAD_CALLS_SPECULATED = 64 };

static inline bool call_deletes(const struct call_kind *k)
{
    return k->number == CALL_DEL || k->number == CALL_UNLINK;
}

static inline bool call_needs_only_heads(const struct call_kind *k)
{
    switch (k->number) {
    case CALL_EXISTS:
    case CALL_TOUCH:
    case CALL_TYPE:
    case CALL_EXPIRE:
    case CALL_PEXPIRE:
    case CALL_EXPIREAT:
    case CALL_PEXPIREAT:
    case CALL_PERSIST:
    case CALL_TTL:
    case CALL_PTTL:
    case CALL_EXPIRETIME:
    case CALL_PEXPIRETIME:
        return true;
    default:
        return call_deletes(k);
    }
}

#endif
