/* slot_locks.h - the slots that transactions across groups have locked, shown.
 *
 * Each group's locks are those of its leader. Without one, they are those of
 * the replica that has applied the most. Nodes of feature level 5 report none.
 * Locks younger than `age_ms` are left out. */
#ifndef CLIENT_CLI_ADMIN_SLOT_LOCKS_H
#define CLIENT_CLI_ADMIN_SLOT_LOCKS_H

#include <jansson.h>

#include "client/cli/admin/survey.h"

/* `before`, then a table that has the first slots of each. Nothing if there are
 * no locks. */
void slot_locks_print(const struct survey *s, uint64_t age_ms,
                      const char *before, FILE *out);

/* An array, with all slots. */
json_t *slot_locks_json(const struct survey *s, uint64_t age_ms);

#endif
