/* machine_stage.h - applies a COMMIT that stages pages (proto/op/staging.h). */
#ifndef NODE_MACHINE_OPS_MACHINE_STAGE_H
#define NODE_MACHINE_OPS_MACHINE_STAGE_H

#include "node/machine/machine_state.h"
#include "proto/op/staging.h"

/* `k` has the locks of the commit's round, or is NULL if it holds none. May end
 * with step.waits, and is called again then. */
void machine_stage(struct doing *d, const struct commit *c,
                   const struct lock *k, struct result *r);

#endif
