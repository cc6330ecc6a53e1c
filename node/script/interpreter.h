/* interpreter.h - runs scripts in Lua 5.1 with the API of Redis 7.0.
 *
 * One thread uses an interpreter at a time. It caches a few MiB of compiled
 * scripts, and function libraries with their local variables. No other state
 * carries over from one script to the next. */
#ifndef NODE_SCRIPT_INTERPRETER_H
#define NODE_SCRIPT_INTERPRETER_H

#include "node/machine/calls/script/library_set.h"
#include "node/machine/calls/script/script_context.h"

/* Stack size that an interpreter's thread needs, unless its
 * script_context_tools check the stack depth. */
enum { INTERPRETER_STACK_BYTES = 16 << 20 };

struct interpreter;
struct interpreter *interpreter_new(void);
void interpreter_free(struct interpreter *i);

/* Returns the memory that all Lua states kept after their last scripts. Any
 * thread. */
size_t interpreter_total_bytes(void);

/* Sets the libraries for FCALL. Borrows `set` for as long as scripts run.
 * Different sets must have different versions. With NULL, FCALL stops with
 * UNAVAILABLE. */
void interpreter_use_libraries(struct interpreter *i,
                               const struct library_set *set);

/* Sets the interpreter and its callbacks in `tools`. */
void interpreter_set_tools(struct interpreter *i,
                           struct script_context_tools *tools);

#endif
