/* locks.h - the slots that transactions across groups have locked.
 *
 * Each group's locks are those of its leader. Without one, they are those of
 * the replica that has applied the most. Locks younger than `age_ms` are left
 * out. */
#ifndef CLIENT_VIEW_LOCKS_H
#define CLIENT_VIEW_LOCKS_H

#include "client/view/json.h"
#include "client/view/survey.h"

typedef void lock_visit(void *arg, const struct cluster_map *map,
                        const struct lock_status *k);

/* Calls `visit` for each lock, and returns their count. */
unsigned slot_locks_each(const struct survey *s, uint64_t age_ms,
                         lock_visit *visit, void *arg);
/* Returns the name of the lock's keyspace, or "?". */
const char *lock_keyspace(const struct cluster_map *map,
                          const struct lock_status *k);

/* Returns the locks as an array, each with its full list of slots. */
json_t *slot_locks_json(const struct survey *s, uint64_t age_ms);

#endif
