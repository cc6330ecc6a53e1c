/* flat_record.h - the record that a paged string would have if it were flat,
 * for readers that want the whole value. Pure. */
#ifndef NODE_MACHINE_FLAT_RECORD_H
#define NODE_MACHINE_FLAT_RECORD_H

#include "node/machine/paged_string.h"
#include "proto/base/blob.h"

/* Is this the beginning of a paged string's data record? */
static inline bool record_is_paged(struct slice record)
{
    return record.size >= LAYOUT_VALUE_HEADER_BYTES &&
           record.data[1] == LAYOUT_TYPE_PAGED;
}

/* Gives the first `want` bytes, at least the header, of the flat form of a
 * whole paged `record`. `source` must read from the state that `record` came
 * from. Fails as paged_string_read() does, and then gives NULL. */
MUST_CHECK enum status flat_record_new(struct slice record, size_t want,
                                       paged_string_source *source, void *arg,
                                       struct blob **out);

#endif
