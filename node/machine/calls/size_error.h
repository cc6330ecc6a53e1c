/* size_error.h - errors of calls that the cluster's value limit causes. */
#ifndef NODE_MACHINE_CALLS_SIZE_ERROR_H
#define NODE_MACHINE_CALLS_SIZE_ERROR_H

#include "node/machine/calls/call.h"
#include "proto/op/operation_limit.h"

/* Returns true if an error may name the setting. Replicas cache a logged
 * command's reply, so below level 9 it keeps the text of earlier releases. */
static inline bool size_error_advises(struct call *c)
{
    return !c->host->applies || call_allows(c, SINCE_9);
}

static inline void size_error(struct call *c, const char *error)
{
    call_error(c, "%s%s", error,
               size_error_advises(c) ? "; " VALUE_LIMIT_ADVICE : "");
}

#endif
