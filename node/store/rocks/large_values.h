/* large_values.h - keeps large values separate from small records in RocksDB's
 * files.
 *
 * RocksDB reads whole blocks, and a value is stored in a single block. A large
 * value next to a small record would be read with it by every scan, and
 * rewritten with it by every compaction. So a flush splits a data record above
 * LARGE_VALUES_BYTES in two:
 *
 *   key                     its HEAD: u8 format | u32 size | its first bytes
 *   LARGE_VALUES_KIND key   its BODY: the whole record as it was put
 *
 * Bodies have their own files. In memory a record is not split, and readers of
 * a store always see one record (store_read.c).
 *
 * The first bytes can change without the rest (WRITE_PATCH). Only the head is
 * then rewritten, and it overrides the body. Any other change to the key ends
 * the body; a flush knows whether there is one (sst_writer.c).
 *
 * Large records that an earlier release wrote stay unsplit in the files until
 * they are written or patched.
 *
 * Pure. */
#ifndef NODE_STORE_ROCKS_LARGE_VALUES_H
#define NODE_STORE_ROCKS_LARGE_VALUES_H

#include <stdbool.h>

#include "node/store/layout.h"
#include "node/store/write_set.h"
#include "proto/base/bytes.h"

enum {
    LARGE_VALUES_KIND = 1, /* before all letters: walks begin behind it */
    LARGE_VALUES_BYTES = 8 * 1024,
    LARGE_VALUES_BEGIN_BYTES = 84, /* header and number, or what is left of a
                                      record
                               that is cut off (fetched.h) */
    LARGE_VALUES_HEAD_BYTES = 5 + LARGE_VALUES_BEGIN_BYTES,
};
_Static_assert((int)WRITE_PATCH_BYTES_MAX <= (int)LARGE_VALUES_BEGIN_BYTES,
               "a patch changes the head alone");

/* Does this record become two? */
static inline bool large_values_is_large(struct slice key, struct slice record)
{
    return record.size > LARGE_VALUES_BYTES && key.data[0] == LAYOUT_DATA;
}

/* Write the head of a large record to `at`, of LARGE_VALUES_HEAD_BYTES. `begin`
 * has its first bytes, LARGE_VALUES_BEGIN_BYTES at least. */
void large_values_head_write(uint8_t *at, size_t size, struct slice begin);

/* Is what stands in a file under `key` a head? Then `*size` is the record's,
 * and `*begin` its first LARGE_VALUES_BEGIN_BYTES, borrowed. No other data
 * record begins like one. */
static inline bool large_values_head_parse(struct slice key, struct slice value,
                                           size_t *size, struct slice *begin)
{
    if (value.size != LARGE_VALUES_HEAD_BYTES || key.data[0] != LAYOUT_DATA ||
        value.data[0] != LAYOUT_VALUE_APART)
        return false;
    *size = get_u32(value.data + 1);
    *begin = slice_of(value.data + 5, LARGE_VALUES_BEGIN_BYTES);
    return true;
}

/* The body's key, in place of what `out` has. */
void large_values_key(struct buf *out, struct slice key);

/* The first key behind all bodies: static bytes. */
struct slice large_values_end(void);

#endif
