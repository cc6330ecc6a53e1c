/* interpreter.h - Lua 5.1 as Redis 7.0 has it, for script contexts.
 *
 * One thread at a time. It keeps the scripts that it has compiled, within some
 * MiB; nothing else of one script stays for the next. It also keeps function
 * libraries, with their local variables. */
#ifndef NODE_SCRIPT_INTERPRETER_H
#define NODE_SCRIPT_INTERPRETER_H

#include "node/machine/calls/library_set.h"
#include "node/machine/calls/script_context.h"

/* Of the thread that runs it, unless its tools watch the stack. */
enum { INTERPRETER_STACK_BYTES = 16 << 20 };

struct interpreter;
struct interpreter *interpreter_new(void);
void interpreter_free(struct interpreter *i);

/* FCALL uses this set, which is borrowed for as long as scripts run. Sets that
 * differ have different versions. With NULL, FCALL stops with UNAVAILABLE. */
void interpreter_use_libraries(struct interpreter *i,
                               const struct library_set *set);

/* Set the fields of `tools` that are about it. */
void interpreter_lend(struct interpreter *i,
                      struct script_context_tools *tools);

#endif
