/* hash_fields.h - a whole hash with the deadlines of its fields, for calls that
 * export or import one.
 *
 * collection_live_count() tells how many fields a walk visits, and
 * collection_has_deadlines() whether any of them may have a deadline. */
#ifndef NODE_MACHINE_TYPES_HASH_FIELDS_H
#define NODE_MACHINE_TYPES_HASH_FIELDS_H

#include "node/machine/collection/collection.h"

/* Visit the fields that have not expired. An element's `deadline` is in ms
 * since 1970; 0: it has none. */
void hash_fields_walk(struct call *c, struct collection *k,
                      collection_visit *visit, void *arg);

/* As collection_put() of a field with any deadline: one that has passed puts
 * nothing, and one beyond the limit counts as that. False: it replaced one. */
bool hash_fields_put(struct call *c, struct collection *k,
                     const struct element *field);

#endif
