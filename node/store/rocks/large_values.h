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

#include "node/store/layout.h"
#include "node/store/write_set.h"
#include "proto/base/bytes.h"

enum {
    LARGE_VALUES_KIND = 1, /* key prefix; sorts first, so scans skip it */
    LARGE_VALUES_BYTES = 8 * 1024,
    /* How much of a large record is also stored under its own key. It is enough
     * for the record's header and a number, or for a truncated record
     * (fetched.h). */
    LARGE_VALUES_BEGIN_BYTES = 84,
    LARGE_VALUES_HEAD_BYTES = 5 + LARGE_VALUES_BEGIN_BYTES,
};
_Static_assert((int)WRITE_PATCH_BYTES_MAX <= (int)LARGE_VALUES_BEGIN_BYTES,
               "a patch changes the head alone");

/* Returns true if a flush stores this record in two parts: a small head under
 * its key, and the whole record (the body) under a separate key. */
static inline bool large_values_is_large(struct slice key, struct slice record)
{
    return record.size > LARGE_VALUES_BYTES && key.data[0] == LAYOUT_DATA;
}

/* Writes a large record's head, of LARGE_VALUES_HEAD_BYTES, to `at`. `begin`
 * holds at least the record's first LARGE_VALUES_BEGIN_BYTES. */
void large_values_head_write(uint8_t *at, size_t size, struct slice begin);

/* Returns true if `value`, read from a file, is the head of a large record; no
 * other data record starts like one. Then sets `*size` to the record's size,
 * and points `*begin` at its first LARGE_VALUES_BEGIN_BYTES within `value`. */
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

/* Sets `out` to the separate key under which the large value of `key` is
 * stored. */
void large_values_key(struct buf *out, struct slice key);

/* Returns the first key after all large values, in static memory. */
struct slice large_values_end(void);

#endif
