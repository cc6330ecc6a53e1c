/* functions.h - the function of each call in proto/call/table/. One
 * function may serve several rows: it looks at its call's `kind`. */
#ifndef NODE_MACHINE_CALLS_FUNCTIONS_H
#define NODE_MACHINE_CALLS_FUNCTIONS_H

#include "node/machine/calls/call.h"

/* Returns NULL for an unknown call number. */
call_function *call_function_of(unsigned number);

#define CALL(name, number, text, function, ...) call_function call_##function;
#define INTERNAL CALL
#include "proto/call/table/commands.def"

#endif
