/* call_flags.h - operation flags that make a JSON command on one key work like
 * SET or GET (operation.h). They cannot be combined with other flags, or used
 * in a transaction.
 *
 * On a CALL:
 *   IF_ABSENT, IF_PRESENT, IF_VERSION  NOT_MET unless the key meets them
 *   TTL      if the call writes the key, it also sets this time to live
 *   PERSIST  likewise with the keyspace's default, which may be none
 *
 * On a LOOK:
 *   META     u64 version | u64 deadline | u64 clock follow the answer. It may
 *            be combined with STALE. */
#ifndef PROTO_CALL_CALL_FLAGS_H
#define PROTO_CALL_CALL_FLAGS_H

#include "proto/op/operation_table.h"

enum {
    CALL_CONDITIONS =
        OPERATION_IF_ABSENT | OPERATION_IF_PRESENT | OPERATION_IF_VERSION,
    CALL_EXPIRY = OPERATION_TTL | OPERATION_PERSIST,
};

#endif
