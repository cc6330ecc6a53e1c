/* invariant.h - assertions that run only in the simulator and in sanitized
 * builds. In a release's apply path, a failure would stop every replica. */
#ifndef PROTO_BASE_INVARIANT_H
#define PROTO_BASE_INVARIANT_H

#include <assert.h>

/* True at first only in a sanitized build. Set it before any thread starts. */
extern bool invariants_enabled;

#define INVARIANT(condition) assert(!invariants_enabled || (condition))

#endif
