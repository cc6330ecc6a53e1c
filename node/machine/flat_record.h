/* flat_record.h - the record that a paged string would have if it were flat,
 * for readers that want the whole value. Pure. */
#ifndef NODE_MACHINE_FLAT_RECORD_H
#define NODE_MACHINE_FLAT_RECORD_H

#include "node/machine/paged_string.h"
#include "proto/base/blob.h"

/* Returns true if `record`, which may be a prefix, holds a paged string. */
static inline bool record_is_paged(struct slice record)
{
    return record.size >= LAYOUT_VALUE_HEADER_BYTES &&
           record.data[1] == LAYOUT_TYPE_PAGED;
}

/* Like layout_weight(), but returns a sparse string's length. */
size_t record_length(struct slice record, size_t size);

/* Returns true if `record` holds a paged string of at most `most` bytes, which
 * flat_record_new() joins whole if `want` is SIZE_MAX. */
static inline bool record_flattens(struct slice record, size_t most)
{
    return record_is_paged(record) &&
           record_length(record, record.size) <= most;
}

/* Joins a string that is stored in pages into an ordinary record, and returns
 * its first `want` bytes, at least the header. `record` must be whole, and
 * `source` must read from the state that it came from. Fails like
 * paged_string_read(), and then sets `*out` to NULL. */
enum status flat_record_new(struct slice record, size_t want,
                            paged_string_source *source, void *arg,
                            struct blob **out);

#endif
