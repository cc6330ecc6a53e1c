/* generated.h - makes a command from its syntax in the command table. */
#ifndef TESTS_SIM_REDIS_APPS_GENERATED_H
#define TESTS_SIM_REDIS_APPS_GENERATED_H

#include "proto/call/table/command_docs.h"

enum { GENERATED_KEYS = 3 };

/* Appends a text for app_send(), with its NUL. The arguments are random, and
 * may be invalid. Uses `keys` in turn, and returns how often. */
unsigned generated_command(const struct command_doc *doc,
                           const char *const keys[GENERATED_KEYS],
                           struct buf *out);

#endif
