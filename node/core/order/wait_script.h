/* wait_script.h - nothing overtakes a connection's scripts.
 *
 * A script has its place in the log only when it has run. So what the same
 * connection asks of that group meanwhile waits, here, at the shard whose door
 * took it; it goes on when the scripts are answered, and is refused if one of
 * them may have to be sent again. Further scripts need not wait while they take
 * the same way: their leader keeps them in order, by who sends them.
 *
 * What waits is bounded by the shard's pending_bytes_max. It may outlast its
 * deadline by as much as the script before it may take. */
#ifndef NODE_CORE_ORDER_WAIT_SCRIPT_H
#define NODE_CORE_ORDER_WAIT_SCRIPT_H

#include "node/core/event.h"

struct wait_script;
struct routed;
struct shard;

struct wait_script *wait_script_new(void);
void wait_script_free(struct wait_script *o);

/* Is this request of a door's a script, or behind one? Then it has been sent on
 * its way, copied or refused. */
bool wait_script_takes(struct shard *s, const struct routed *q,
                            struct effects *fx);
/* A door is told how its script ended. */
void wait_script_answered(struct shard *s, struct origin to,
                               enum status st);
void wait_script_turn(struct shard *s, struct effects *fx);
instant wait_script_wake_at(const struct shard *s);

#endif
