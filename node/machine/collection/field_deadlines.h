/* field_deadlines.h - the deadlines of a hash's fields, in either shape; for
 * collection.c.
 *
 * A field's deadline stands in its cell (cell.h). A packed hash is searched
 * from end to end; a paged one has an index (deadline_index.h). Each function
 * takes both shapes: `paged` is NULL if the hash is packed. */
#ifndef NODE_MACHINE_COLLECTION_FIELD_DEADLINES_H
#define NODE_MACHINE_COLLECTION_FIELD_DEADLINES_H

#include "node/machine/collection/packed.h"
#include "node/machine/collection/paged.h"

/* As layout.h has them in front of the body; both 0: no field expires. */
struct field_bounds {
    uint64_t due, end;
};
struct field_bounds field_bounds_of(struct packed *packed, struct paged *paged);

/* Also of a field that has expired; 0: none. False: there is no such field. */
bool field_deadline_of(struct packed *packed, struct paged *paged,
                       struct slice name, uint64_t *out);

/* How many have expired by the call's clock; at most as many as there are. */
uint32_t field_count_expired(struct packed *packed, struct paged *paged);
/* Remove `n` of those. */
void field_remove_expired(struct packed *packed, struct paged *paged,
                          uint32_t n);

#endif
