/* page_bits.h - the bits that were set in a page, as the archive stores them.
 *
 *   run  u16 offset | u16 size | bytes, to be ORed into the page there
 *
 * Runs can be applied repeatedly, in any order, and to a later state of the
 * page. They take at most four bytes more than the page. Little-endian.
 * Pure. */
#ifndef PROTO_BACKUP_PAGE_BITS_H
#define PROTO_BACKUP_PAGE_BITS_H

#include "proto/base/bytes.h"

enum { PAGE_BITS_PAGE_MAX = UINT16_MAX };

/* Appends the runs that turn `was` into `now`. `was` has as many bytes, or is
 * NULL for zeroes. Returns false, and appends nothing, if a bit was cleared or
 * the page is too large. */
bool page_bits_encode(const uint8_t *was, struct slice now, struct buf *out);

/* Returns the size of the smallest page that these runs fit, or 0 if they are
 * empty or malformed. */
size_t page_bits_end(struct slice runs);
/* `page` has at least page_bits_end() bytes, which is not 0. */
void page_bits_apply(struct slice runs, uint8_t *page);

#endif
