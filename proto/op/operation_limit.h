/* operation_limit.h - checks a request against its cluster's value limit.
 * operation_check() knows only the highest limit that a cluster can have. */
#ifndef PROTO_OP_OPERATION_LIMIT_H
#define PROTO_OP_OPERATION_LIMIT_H

#include "proto/op/operation.h"
#include "proto/value_limit.h"

#define VALUE_LIMIT_ADVICE "see `coatcheck value-limit`"
/* Precedes a statement of the default limit. */
#define VALUE_LIMIT_UNLESS "unless `coatcheck value-limit` allows more, "
#define VALUE_LIMIT_EXCEEDED                                                   \
    "a value exceeds the cluster's limit: " VALUE_LIMIT_ADVICE

/* Returns true if a cluster with this limit accepts `o`, which has passed
 * operation_check(). */
bool operation_fits_limit(const struct operation *o, struct value_limit limit);

#endif
