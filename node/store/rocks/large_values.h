/* large_values.h - large values lie apart from small records in RocksDB's
 * files.
 *
 * RocksDB reads whole blocks, and a value lies in one: beside a small record it
 * would be read with it, by each scan that comes by, and written again with it,
 * by each compaction. So a data record above APART_BYTES becomes two when a
 * flush writes it:
 *
 *   key              its HEAD: u8 format | u32 size | its first bytes
 *   APART_KIND key   the whole record as it was put, its BODY
 *
 * Bodies stand in files of their own. In memory a record is one; and whoever
 * reads a store sees one record, whatever lies below (store_read.c).
 *
 * The first bytes can change without the rest (WRITE_PATCH): then the head is
 * written again, and what it says counts. Whatever else becomes of the key ends
 * the body: a flush knows when there is one (sst_writer.c).
 *
 * Large records that a program before this one wrote are one in the files, too,
 * until they are written or patched.
 *
 * Pure. */
#ifndef NODE_STORE_ROCKS_LARGE_VALUES_H
#define NODE_STORE_ROCKS_LARGE_VALUES_H

#include <stdbool.h>

#include "node/store/layout.h"
#include "node/store/write_set.h"
#include "proto/base/bytes.h"

enum {
    APART_KIND = 1, /* before all letters: walks begin behind it */
    APART_BYTES = 8 * 1024,
    APART_BEGIN_BYTES = 84, /* header and number, or what is left of a record
                               that is cut off (fetched.h) */
    APART_HEAD_BYTES = 5 + APART_BEGIN_BYTES,
};
_Static_assert((int)WRITE_PATCH_BYTES_MAX <= (int)APART_BEGIN_BYTES,
               "a patch changes the head alone");

/* Does this record become two? */
static inline bool apart_is_large(struct slice key, struct slice record)
{
    return record.size > APART_BYTES && key.data[0] == LAYOUT_DATA;
}

/* Write the head of a large record to `at`, of APART_HEAD_BYTES. `begin` has
 * its first bytes, APART_BEGIN_BYTES at least. */
void apart_head_write(uint8_t *at, size_t size, struct slice begin);

/* Is what stands in a file under `key` a head? Then `*size` is the record's,
 * and `*begin` its first APART_BEGIN_BYTES, borrowed. No other data record
 * begins like one. */
static inline bool apart_head_parse(struct slice key, struct slice value,
                                    size_t *size, struct slice *begin)
{
    if (value.size != APART_HEAD_BYTES || key.data[0] != LAYOUT_DATA ||
        value.data[0] != LAYOUT_VALUE_APART)
        return false;
    *size = get_u32(value.data + 1);
    *begin = slice_of(value.data + 5, APART_BEGIN_BYTES);
    return true;
}

/* The body's key, in place of what `out` has. */
void apart_key(struct buf *out, struct slice key);

/* The first key behind all bodies: static bytes. */
struct slice apart_end(void);

#endif
