/* invariant.c - see invariant.h. */
#include "proto/base/invariant.h"

bool invariants_enabled = COAT_SANITIZED;
