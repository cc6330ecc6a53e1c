/* machine_once.h - applies OPERATION_ONCE (proto/op/guard.h). An operation
 * without that flag passes all of these untouched. */
#ifndef NODE_MACHINE_OPS_MACHINE_ONCE_H
#define NODE_MACHINE_OPS_MACHINE_ONCE_H

#include "node/machine/machine_state.h"
#include "node/machine/state/guard_record.h"

/* Returns true if `o` is to run. Otherwise `r` is its first reply, REUSED, a
 * claim's CROSS_GROUP, READONLY, or a refusal of machine_may_use().
 * machine_fence_need() must have named its record. */
bool machine_once_first(struct doing *d, const struct operation *o,
                        struct result *r);
/* Keeps `r`, the result of `o`, if once_keeps() says so. */
void machine_once_keep(struct doing *d, const struct operation *o,
                       const struct result *r);
/* Stores the record that an item of a COMMIT or EXEC carries: a GET with ONCE,
 * whose key is the record's name and whose value is an encoded reply. The
 * record need not have been named. */
void machine_once_item(struct doing *d, const struct operation *item);

#endif
