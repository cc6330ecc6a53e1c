/* receivers.h - the modules that get the replies to a shard's own requests.
 *
 * Such a request has an origin whose `conn` is ORIGIN_SELF and whose `tag` is
 * its receiver. The origin stays in the shard if the request is forwarded, so
 * these numbers are never sent or stored. */
#ifndef NODE_CORE_RECEIVERS_H
#define NODE_CORE_RECEIVERS_H

#include "node/core/event.h"

struct shard;

enum receiver {
    RECEIVER_NONE, /* the reply is dropped */
    RECEIVER_CONTROLLER,
    RECEIVER_COORDINATOR,
    RECEIVER_CUT_DRIVER,
    RECEIVER_CUT_HOLD,
    RECEIVER_EVICTOR,
    RECEIVER_FIELD_SWEEP,
    RECEIVER_KEY_SWEEP,
    RECEIVER_LARGE_WRITE,
    RECEIVER_MOVER,
    RECEIVER_PARKED,
    RECEIVER_PURGE,
    RECEIVER_RECLAIMER,
    RECEIVER_RECOUNT,
    RECEIVER_REMEMBER,
    RECEIVER_SCRIPT_QUEUE,
    RECEIVER_SPREAD,
    RECEIVER_UNLOGGED,
};

typedef void receivers_fn(struct shard *s, struct origin to, enum op op,
                          const struct reply *r, struct effects *fx);

/* Passes `r` to the receiver that `to` names. The reply path calls this through
 * shard.deliver, so that it does not depend on the receivers. */
receivers_fn receivers_deliver;

#endif
