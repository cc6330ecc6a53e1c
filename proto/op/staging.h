/* staging.h - the COMMIT that stages pages before a round is decided (level 9).
 *
 * Its `chunks` is STAGING_CHUNKS, its clock is 0, and `chunk` is an enum
 * staging_step. Its operations are ASSIGN_PAGES calls of one key
 * (node/machine/calls/assign.h). It changes no key and no lock, and may be
 * repeated or reordered. Replies:
 *
 *   OK        `argument` is not 0, unless the keyspace has been dropped
 *   NOT_MET   the round does not hold the key's slot, or is committing
 *   DISK_FULL, READONLY
 *
 * Pure. */
#ifndef PROTO_OP_STAGING_H
#define PROTO_OP_STAGING_H

#include "proto/op/round.h"

#define STAGING_CHUNKS UINT32_MAX

enum staging_step {
    STAGING_NEW_TREE, /* runs no call; `argument` is the ID of an empty tree */
    STAGING_PAGES,
};

static inline bool commit_is_staging(const struct commit *c)
{
    return c->chunks == STAGING_CHUNKS;
}

#endif
