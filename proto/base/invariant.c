/* invariant.c - see invariant.h. */
#include "proto/base/invariant.h"

#ifdef COAT_SANITIZED
bool invariants_enabled = true;
#else
bool invariants_enabled;
#endif
