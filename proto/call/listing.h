/* listing.h - KEYS, SCAN, DBSIZE or RANDOMKEY as a step of a MULTI
 * (proto/call/eval.h), from feature level 11. Only the MULTI's result is
 * logged. The step is an OP_SCAN without a key:
 *
 *   argument  the tag of a node's share, which SCAN's cursors carry; or 0
 *   value     strings: the slots outside that share (slot_set.h), and then the
 *             command's name and arguments
 *
 * Pure. */
#ifndef PROTO_CALL_LISTING_H
#define PROTO_CALL_LISTING_H

#include "proto/op/operation.h"

/* The user of the snapshots (snapshot.h) that the Redis frontend takes for its
 * listings. It reads them at once. */
#define LISTING_USER UINT64_MAX

static inline bool listing_is_step(const struct operation *o)
{
    /* The lower half stays 0, which is no call's number. */
    return o->op == OP_SCAN && !o->key.size && !(uint32_t)o->argument;
}

static inline struct slice listing_name(const struct operation *step)
{
    struct reader r = reader_of(step->value);

    reader_bytes(&r, reader_u32(&r));
    return reader_bytes(&r, reader_u32(&r));
}

#endif
